// The brick's side of peer_counts in protocol/recovery/requests.h.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/xlator.h"

namespace ashlar {

/// Keeps two counts for each other brick of the set, in the file "peer-counts" of the index.
///
/// Promise  a count leaves this brick only when the disk has one that is at least as high, and it
///          never falls. A peer can therefore have seen a higher count only if the disk or the
///          memory has gone back in time.
class PeerCounts {
 public:
  /// `on_reverted` makes the brick unverified before it first suspends, and returns the result of
  /// storing that state.
  PeerCounts(Lane& lane, const Log& log, std::function<Errno()> on_reverted)
      : lane_(lane), log_(log), on_reverted_(std::move(on_reverted)) {}

  /// Reads the file. Must precede Recovery::start(), whose record shows that a brick is not new.
  /// Suspends.
  /// has_served  a brick process of any product has used the directory before
  /// replicas    the names of the set's bricks, separated by commas; empty if they cannot change
  void load(const std::string& directory, bool has_served, const std::string& replicas);

  static bool is_request(const Ipc& op);
  /// Whether the request belongs to a client's handshake, and not to a self-heal daemon's routine.
  static bool is_handshake(const Ipc& op);
  /// Makes the next exchange with each peer raise the count, however recent the last raise is.
  void outdate();
  /// To be called for each change that heal would undo if it took an earlier snapshot of the disk
  /// for one that has only lost power. The daemon's steps then raise the counts soon.
  void record_change() { changed_at_ = lane_.now(); }

  struct Answer {
    Ipc::Reply reply;
    bool is_new_absence = false;  ///< It is the first report since the bricks have last met.
  };
  /// Suspends. errors  inval: the request is malformed · nosys: load() has not been called
  Result<Answer> answer(const Ipc& op);

 private:
  struct Counts {
    std::int64_t own = 0;  ///< The end of the reserved range; 0 until the bricks have first met.
    std::int64_t seen = 0;
  };
  enum class Occasion : std::uint8_t { handshake, renewal, step };
  struct Pair {
    Counts stored, wanted;
    std::int64_t steps_left = 0;  ///< The brick shows a count that is this far below `stored.own`.
    Nanos stepped_at{0};
    std::optional<Nanos> raised_at;  ///< By this process.
    bool is_outdated = false;        ///< See outdate().
    bool has_shown_revert = false;   ///< Until the count has caught up with the peer's.
    bool is_revert_unrecorded = false;

    bool needs_store() const;
  };

  bool decode(const std::string& text);
  std::string encode(const std::map<std::string, Pair>& pairs) const;
  bool may_inherit_count(std::string_view name) const;
  std::optional<std::int64_t> own_count(std::string_view name, const Pair& pair) const;
  bool is_raise_due(const Pair& pair, Occasion occasion) const;
  bool is_step_due(const Pair& pair, Occasion occasion) const;
  void update(const std::string& name, Pair& pair, Counts of_peer, Occasion occasion);
  void store();

  Lane& lane_;
  const Log& log_;
  const std::function<Errno()> on_reverted_;
  std::string path_;
  /// The brick has served before it had this file. A new brick, in contrast, may have replaced
  /// another one, and continues the counts that its peers have seen of that one.
  bool predates_counts_ = false;
  /// The replicas at the brick's first start. A peer that has joined later knows no other brick.
  std::string first_set_;
  bool has_store_failed_ = false;
  std::map<std::string, Pair> pairs_;
  std::set<std::string> absent_;  ///< The pairs whose other brick has been reported as absent.
  Nanos changed_at_ = Nanos::min();
  Mutex storing_;
};

}  // namespace ashlar
