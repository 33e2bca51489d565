// Applies the directories and rules of storage classes to the entries of a crawl.
#include "xlators/cluster/distribute/rebalance/destinations.h"

#include "protocol/names/reserved_names.h"
#include "protocol/quota_charge.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/layout/placement.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {
namespace {

/// The size that applications see. A sharded file has it at the start of an xattr.
std::uint64_t whole_size_of(const DirEntry& entry) {
  const auto sizes = entry.dict.get_bytes(quota::shard_size_xattr);
  if (!sizes || sizes->size() < sizeof(std::uint64_t)) return entry.stat.size;
  return from_big_endian(*sizes);
}

}  // namespace

Result<Void> Destinations::load() {
  TRY(policy_, classes::Policy::decode(options_.class_policy));
  return Void{};
}

Destinations::Scope Destinations::enter(const Scope& parent, const Loc& name,
                                        const Gfid& gfid) const {
  using enum Scope::Kind;
  Scope scope{.kind = parent.kind, .policy = policy_.enter(parent.policy, gfid)};
  const ReservedName* reserved =
      name.is_named() && name.parent->is_root() ? find_reserved_name(name.name) : nullptr;
  const bool is_reserved = reserved != nullptr && !reserved->is_reported &&
                           (reserved->gfid_prefix.empty() || reserved->is_own(gfid));
  if (gfid == shard::directory_gfid)
    scope.kind = shards;
  else if (recycle::is_bin(gfid))
    scope.kind = bin;
  else if (gfid == ashlar::trash::folder_gfid)
    scope.kind = Scope::Kind::trash;
  else if (is_reserved || parent.kind == shards)
    scope.kind = internal;
  return scope;
}

Result<Destinations::Scope> Destinations::scope_of(Call& call, const InodePtr& directory) {
  InodePtr reached = inodes().root();
  Scope scope = enter({}, Loc::of(reached), reached->gfid());
  if (directory->is_root()) return scope;
  TRY(const Child child, heal_.any_copy(call, directory));
  TRY(const std::vector<std::string> steps, heal_.path_on(call, child, directory));
  for (const std::string& step : steps) {
    const Loc name = Loc::of(reached, step);
    TRY(const Place place, lookup_.find(call, name, {}));
    if (!place.is_dir()) break;
    reached = inodes().intern(place.stat);
    scope = enter(scope, name, reached->gfid());
  }
  if (reached->gfid() == directory->gfid()) return scope;
  return raise(Errno::again, "the directory or one of its ancestors has just been renamed");
}

bool Destinations::has_staying_member(const ClassSet& classes) const {
  return std::ranges::any_of(
      all_, [&](Child child) { return classes[child] && !is_decommissioned_[child]; });
}

ClassSet Destinations::of_directory(const Scope& scope) const {
  const StorageClasses& known = placement_.classes();
  if (scope.kind == Scope::Kind::bin) return known.all();
  const std::string& set = scope.policy.class_name;
  ClassSet classes = set.empty() ? known.of_root() : known.named(set);
  if (scope.kind == Scope::Kind::shards) classes = placement_.classes_of_shards(classes);
  return has_staying_member(classes) ? classes : placement_.successors_of(classes);
}

ClassSet Destinations::of_resident(const Scope& scope, Child child) const {
  ClassSet classes = placement_.classes().of(child);
  if (has_staying_member(classes)) return classes;
  return scope.has_deleted_files() ? placement_.successors_of(classes) : of_directory(scope);
}

Result<ClassSet> Destinations::of_file(Call& call, const Scope& scope, Child child,
                                       const DirEntry& entry) {
  if (scope.has_deleted_files()) return of_resident(scope, child);
  if (scope.kind == Scope::Kind::shards) return of_shard(call, scope, child, entry.name);
  if (scope.kind == Scope::Kind::internal || !entry.stat.is_regular()) return of_directory(scope);
  const classes::Rule* rule =
      policy_.match(scope.policy, {.name = entry.name,
                                   .bytes = whole_size_of(entry),
                                   .age_s = lane().wall_time().sec - entry.stat.mtime.sec});
  if (rule == nullptr) return of_directory(scope);
  const ClassSet classes = placement_.classes().named(rule->class_name);
  return has_staying_member(classes) ? classes : of_directory(scope);
}

/// The name of a shard is GFID.INDEX. One whose file is gone stays until shard removes it.
Result<ClassSet> Destinations::of_shard(Call& call, const Scope& scope, Child child,
                                        const std::string& shard) {
  constexpr std::size_t cached_max = 1 << 16;
  const std::optional<Gfid> file = Gfid::parse(shard.substr(0, shard.find('.')));
  if (!file || file->is_null()) return of_resident(scope, child);
  if (const auto moved = assumed_.find(*file); moved != assumed_.end()) return moved->second;
  if (const auto known = first_blocks_.find(*file); known != first_blocks_.end())
    return of_resident(scope, known->second);
  const Result<Child> first = lookup_.relocate(call, inodes().intern(*file));
  if (!first && is_absent(first.error().code)) return of_resident(scope, child);
  if (!first) return std::unexpected(first.error());
  if (first_blocks_.size() >= cached_max) first_blocks_.clear();
  first_blocks_[*file] = *first;
  return of_resident(scope, *first);
}

void Destinations::add_keys(Dict& xdata) const {
  if (placement_.classes().are_several())
    xdata.set_int(DictKey(std::string(quota::shard_size_xattr)), std::int64_t{32});
}

void Destinations::assume_moved(const DirEntry& entry, const ClassSet& classes) {
  if (whole_size_of(entry) > entry.stat.size) assumed_[entry.stat.gfid] = classes;
}

}  // namespace ashlar::distribute
