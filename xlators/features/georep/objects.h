// Objects: decides what must be copied, so that a file of the secondary is whole whenever it gets a
// name, and a sharded file grows only when its new shards are there.
//
// A lookup on the primary can show changes whose records the worker has not read yet. The backlog
// therefore does not suffice to tell whether a file is up to date.
#pragma once

#include <cstdint>
#include <functional>
#include <set>
#include <utility>
#include <vector>

#include "xlators/features/georep/copier.h"
#include "xlators/features/georep/flags.h"
#include "xlators/features/georep/names.h"

namespace ashlar::georep {

/// All members that return a Result suspend, and may run concurrently.
class Objects {
 public:
  /// has_changed_data  whether the backlog has changed ranges of the file
  Objects(Site& primary, Site& secondary, Names& names, Flags& flags, bool is_sharded,
          std::function<bool(const Gfid&)> has_changed_data)
      : primary_(primary),
        secondary_(secondary),
        names_(names),
        flags_(flags),
        is_sharded_(is_sharded),
        has_changed_data_(std::move(has_changed_data)) {}

  /// is_caught_up  the backlog has the records of all changes before this round
  void begin_round(bool is_caught_up);

  /// As Names::make_equal. It brings a file up to date before the file gets the name.
  Result<Void> make_name_equal(const Name& name, Scope scope, Names::Effects& effects,
                               bool is_scanned = false);

  struct Request {
    Gfid gfid;
    Ranges ranges;
    /// The data is taken to be equal if size and mtime are, and both ctimes are earlier than this.
    std::int64_t unchanged_before_s = 0;
    bool are_shards_done = false;  ///< The round has worked on the items of all shards.
  };
  /// errors  inprogress: the file has shards, which must be copied first
  Result<Copied> make_equal(Request request);

  std::uint64_t bytes_sent() const { return copier_.bytes_sent(); }

 private:
  bool is_up_to_date(const Iatt& source, const Iatt& target) const;
  Result<Copied> complete(const Source& source, const Iatt& target);
  Result<Copied> copy(const Source& source, const Iatt& target, Ranges ranges);
  Result<Void> complete_shards(const Gfid& file, std::uint64_t first, std::uint64_t last);
  Result<std::vector<Name>> shard_names(const Gfid& file, std::uint64_t first, std::uint64_t last);
  Result<Void> complete_shard(const Name& name);
  Result<Void> prepare_shard_change(const Name& name, bool is_removal);

  Site& primary_;
  Site& secondary_;
  Names& names_;
  Flags& flags_;
  const bool is_sharded_;
  const std::function<bool(const Gfid&)> has_changed_data_;
  Copier copier_{primary_, secondary_};
  /// These files were made entirely equal in this round, which finishes their items.
  std::set<Gfid> completed_;
  /// These files may have got the size and the mtime of changes whose records are still unread.
  std::set<Gfid> doubtful_;
};

}  // namespace ashlar::georep
