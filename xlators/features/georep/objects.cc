// Copies objects and the shards of files in an order that is safe for a fail-over.
#include "xlators/features/georep/objects.h"

#include <algorithm>
#include <optional>

#include "xlators/features/georep/concurrently.h"
#include "xlators/features/georep/shards.h"

namespace ashlar::georep {
namespace {

constexpr std::size_t concurrent_shards = 16;
/// The shards of a file with more blocks are found by a listing, because most may be holes.
constexpr std::uint64_t probed_shards_max = 16384;

bool looks_equal(const Iatt& a, const Iatt& b) { return a.size == b.size && a.mtime == b.mtime; }

}  // namespace

void Objects::begin_round(bool is_caught_up) {
  completed_.clear();
  if (is_caught_up) doubtful_.clear();
}

Result<Void> Objects::make_name_equal(const Name& name, Scope scope, Names::Effects& effects,
                                      bool is_scanned) {
  if (scope == Scope::removals) TRY_VOID(prepare_shard_change(name, true));
  const auto fill = [&](const Source& source, const Iatt& target) -> Result<Void> {
    TRY_VOID(complete(source, target));  // the item of the object reports omitted xattrs
    return prepare_shard_change(name, false);
  };
  return names_.make_equal(name, scope, is_scanned, fill, effects);
}

/// A shard that appears or disappears changes its file in place. The shards of a file that is gone
/// from the primary stay as long as that file has a name on the secondary.
Result<Void> Objects::prepare_shard_change(const Name& name, bool is_removal) {
  const std::optional<Gfid> gfid = is_sharded_ ? shards::file_of(name) : std::nullopt;
  if (!gfid || names_.is_incomplete(*gfid)) return Void{};
  TRY(const Site::Found file, secondary_.find(*gfid));
  if (!file || (names_.is_parked(*gfid) && file->nlink == 1)) return Void{};
  TRY(const Site::Found source, is_removal ? primary_.find(*gfid) : file);
  if (!source)
    return fail(Errno::inprogress, "georep",
                "its file still has a name on the secondary; if that lasts, run 'start force'");
  return flags_.set({*gfid, Flag::Kind::changing});
}

Result<Copied> Objects::make_equal(Request request) {
  const Gfid& gfid = request.gfid;
  if (completed_.contains(gfid)) return Copied{};
  TRY(Site::Found target, secondary_.find(gfid));
  TRY(const Site::Found stat, primary_.find(gfid));
  if (!stat || (!target && stat->is_dir())) return Copied{};  // its name creates a directory
  TRY(const std::optional<Source> source, Source::open(primary_, *stat));
  if (!source) return Copied{};
  const Dict& xattrs = source->xattrs.values;
  const std::uint64_t last = is_sharded_ ? shards::last_block(xattrs) : 0;
  if (last > 0 && !request.are_shards_done)
    return fail(Errno::inprogress, "georep", "it waits for its shards");
  if (!target) {
    std::vector<Gfid> created;  // it is completed here
    TRY(target, names_.provide(*source, created));
  }
  if (names_.is_incomplete(gfid)) return complete(*source, *target);
  if (last > 0) {
    TRY(const Xattrs present, Xattrs::read(secondary_, *target));
    if (shards::number_in(present.values, shard::sizes_key.text) <
        shards::number_in(xattrs, shard::sizes_key.text))
      TRY_VOID(complete_shards(gfid, shards::last_block(present.values), last));
  }
  if (!looks_equal(source->stat, *target)) {
    const auto& ends = request.ranges.ends();
    const bool is_whole = ends.contains(0) && ends.at(0) >= source->stat.size;
    if (stat->is_regular() && !is_whole) doubtful_.insert(gfid);
  } else if (std::max(source->stat.ctime.sec, target->ctime.sec) < request.unchanged_before_s) {
    request.ranges = {};
  }
  return copy(*source, *target, std::move(request.ranges));
}

/// Any write after the last copy has changed the mtime.
bool Objects::is_up_to_date(const Iatt& source, const Iatt& target) const {
  const Gfid& gfid = source.gfid;
  return looks_equal(source, target) &&
         (completed_.contains(gfid) || (!has_changed_data_(gfid) && !doubtful_.contains(gfid)));
}

/// Makes the file equal, including the changes that the backlog does not know yet.
Result<Copied> Objects::complete(const Source& source, const Iatt& target) {
  const Gfid& gfid = source.stat.gfid;
  if (is_sharded_) TRY_VOID(complete_shards(gfid, 1, shards::last_block(source.xattrs.values)));
  Ranges ranges;
  if (!is_up_to_date(source.stat, target)) ranges.add(0, Ranges::infinity);
  TRY(Copied copied, copy(source, target, std::move(ranges)));
  doubtful_.erase(gfid);
  if (!copied.omission) completed_.insert(gfid);
  return copied;
}

Result<Copied> Objects::copy(const Source& source, const Iatt& target, Ranges ranges) {
  const Flag flag{target.gfid, Flag::Kind::changing};
  bool has_written = false;
  const auto before_write = [&]() -> Result<Void> {
    has_written = true;
    return names_.is_incomplete(flag.object) ? Void{} : flags_.set(flag);
  };
  const bool was_interrupted = names_.is_incomplete(flag.object) || flags_.all().contains(flag);
  TRY(Copied copied,
      copier_.copy(source, target, std::move(ranges), before_write, was_interrupted));
  // Other shards of the same file may still be old. The end of the round clears those flags.
  if (has_written && !is_sharded_) TRY_VOID(flags_.clear(flag));
  return copied;
}

/// Makes the shards of the blocks from `first` to `last` equal, and syncs their names.
Result<Void> Objects::complete_shards(const Gfid& file, std::uint64_t first, std::uint64_t last) {
  if (last == 0) return Void{};
  Names::Effects effects;  // the records of /.shard lead to its attributes
  TRY_VOID(make_name_equal({Gfid::root(), std::string(shards::directory_name)}, Scope::additions,
                           effects));
  if (!effects.wanted) return Void{};
  TRY(const std::vector<Name> names, shard_names(file, std::max<std::uint64_t>(first, 1), last));
  Result<Void> outcome = Void{};
  for_each_concurrently(names, concurrent_shards, [&](const Name& name) {
    if (!outcome) return;
    if (Result<Void> done = complete_shard(name); !done) outcome = std::move(done);
  });
  if (this_fiber::stopping()) return fail(Errno::canceled, "georep");
  TRY_VOID(outcome);
  return secondary_.sync(directory_of(shards::directory_gfid));
}

Result<std::vector<Name>> Objects::shard_names(const Gfid& file, std::uint64_t first,
                                               std::uint64_t last) {
  std::set<Name> names;
  if (last < first + probed_shards_max) {
    for (std::uint64_t block = first; block <= last; ++block)
      names.insert(shards::name_of(file, block));
  } else {
    for (Site* site : {&primary_, &secondary_}) {
      TRY(const Site::Listing listing, site->list(shards::directory_gfid));
      for (const auto& entry : listing)
        if (Name name{shards::directory_gfid, entry.first}; shards::file_of(name) == file)
          names.insert(std::move(name));
    }
  }
  return std::vector<Name>(names.begin(), names.end());
}

Result<Void> Objects::complete_shard(const Name& name) {
  Names::Effects effects;
  Result<Void> named = make_name_equal(name, Scope::additions, effects);
  if (effects.scope == Scope::removals) return make_name_equal(name, Scope::removals, effects);
  if (!named || !effects.wanted || !effects.present || !effects.was_equal()) return named;
  const Iatt &wanted = *effects.wanted, &present = *effects.present;
  if (is_up_to_date(wanted, present)) return Void{};
  TRY(const std::optional<Source> source, Source::open(primary_, wanted));
  if (!source) return fail(Errno::inprogress, "georep", "its shards keep changing on the primary");
  TRY_VOID(complete(*source, present));
  return Void{};
}

}  // namespace ashlar::georep
