// Reader: reads and merges the change journals of all bricks of a volume, and scans the bricks
// whose records are missing. See docs/internals/change-journal.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "core/xlator.h"
#include "protocol/journal.h"

namespace ashlar::journal {

/// How far a reader has come. Its owner stores it when it has dealt with the changes so far.
/// The default value stands before everything: the reader begins with a scan of all objects.
struct Position {
  struct Brick {
    Cursor cursor;
    /// The next step of the scan that comes before the records at the cursor.
    std::uint32_t scan_step = scan_steps;
    std::int64_t scan_since_s = 0;
    bool is_scanning() const { return scan_step < scan_steps; }
    friend bool operator==(const Brick&, const Brick&) = default;
  };

  std::int64_t since_s = 0;             ///< Where to begin if `bricks` is empty.
  std::map<std::string, Brick> bricks;  ///< By the name of the brick's protocol/client.

  /// Returns one line of printable text.
  std::string encode() const;
  /// errors  inval
  static Result<Position> decode(std::string_view text);
  friend bool operator==(const Position&, const Position&) = default;
};

/// What to look at. The same change can appear several times, in one batch and in later ones.
struct Batch {
  /// Records are missing on a brick, and the other bricks of its set do not make up for them.
  struct Gap {
    std::string brick;  ///< HOST:PATH
    /// `since_s` is 0 if any object may differ, whatever its times: the position is new, the brick
    /// has another journal (it was restored from a snapshot), or a brick has left the volume.
    std::int64_t since_s = 0, until_s = 0;
  };

  std::vector<NameChange> names;  ///< Once for each brick that has made the change.
  /// The ranges are offsets in the file, also on dispersed and striped volumes. They can extend
  /// beyond its end. Shards are files of their own. A scan gives the range [0, infinity).
  ObjectChanges objects;
  /// From a scan: any name in these directories may have been added or removed, and their
  /// attributes may have changed. A scan gives all directories before its other objects.
  std::set<Gfid> directories;
  std::vector<Gap> gaps;  ///< The scans that begin after this batch.
  /// The bricks that answer have nothing more at present.
  bool at_end = false;
};

class Reader {
 public:
  struct Options {
    bool scans = true;                        ///< If false, a gap is only reported.
    std::int64_t until_s = Cursor::latest_s;  ///< Later records are not wanted.
    /// An arbiter stands in for a data brick of its set that fails. It cannot tell which data has
    /// changed, so the owner must treat a file that it reports as unfinished until it can be read.
    bool reads_arbiters = false;
  };
  struct Failure {
    std::string brick;  ///< HOST:PATH
    Error error;        ///< notconn: down · nodata: the journal is off · perm: not trusted
    /// The other bricks of the set do not have every acknowledged change.
    bool is_needed = false;
  };

  /// `top` is a translator of a started client graph, at or above distribute. The graph must have
  /// the volume's credentials and outlive the reader. After a change of the graph, make a new
  /// reader with the old position.
  Reader(Xlator& top, Position position, Options options);
  Reader(Xlator& top, Position position);

  /// Returns the next changes, about a megabyte of records or a few thousand objects from each
  /// brick. A brick that fails keeps its place, and appears in failures(). A brick syncs its
  /// journal for each call, so wait about a second after a batch with `at_end`. Suspends.
  /// cost  1 round trip
  Batch read();
  /// Skips all that the bricks have recorded so far, and all scans. Suspends.
  void skip_to_end();

  /// The position after the batches that read() has returned.
  const Position& position() const { return position_; }
  /// Those batches cover every acknowledged change before this time, in seconds since 1970 by the
  /// bricks' clocks. It is 0 until a first scan has ended.
  std::int64_t complete_until_s() const;
  /// The progress of the slowest scan, from 0 to 1; empty if there is none.
  std::optional<double> scan_progress() const;
  /// The bricks that have failed in the last call.
  std::vector<Failure> failures() const;

 private:
  struct Brick {
    Xlator* xlator = nullptr;
    std::string label;
    Position::Brick* position = nullptr;
    /// The bytes of a file for each byte on the brick; 0 if the offsets cannot be converted.
    std::uint64_t width = 1;
    std::optional<Error> error;
    bool at_end = false;
    /// A reply with a gap, until the rest of the set has shown whether a scan is needed.
    std::optional<ReadReply> gap;
    bool is_gap_new = false;
  };
  /// The bricks [first, end) hold the same files. Every acknowledged change is on more than
  /// `spare` of them.
  struct Set {
    std::size_t first = 0, end = 0, spare = 0;
    bool has_all_on_first = false;  ///< No change is acknowledged without the first brick.
    Xlator* arbiter = nullptr;
    /// Reads the arbiter while one data brick fails.
    std::shared_ptr<Reader> stand_in = {};
    std::int64_t stand_in_until_s = 0;
  };

  void find_bricks(Xlator& xlator, std::uint64_t width);
  void add_brick(Xlator& xlator, std::uint64_t width);
  void place_bricks();
  void read_records(Brick& brick, Batch& batch);
  void scan(Batch& batch);
  void read_arbiter(Set& set, Batch& batch);
  bool can_do_without_failed(const Set& set) const;
  void resolve_gaps(const Set& set, Batch& batch);

  Position position_;
  Options options_;
  std::vector<Brick> bricks_;
  std::vector<Set> sets_;
};

}  // namespace ashlar::journal
