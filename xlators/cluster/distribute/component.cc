// The helpers that all components of distribute inherit.
#include "xlators/cluster/distribute/component.h"

#include <algorithm>

#include "protocol/keys.h"
#include "xlators/cluster/distribute/components.h"

namespace ashlar::distribute {

Dict Component::with_own_keys(const Dict& xdata, bool is_root) const {
  Dict keyed = xdata;
  keyed.erase(keys::gfid_req);
  keyed.set_int(DictKey(xattrs_.layout), static_cast<std::int64_t>(16));
  keyed.set_int(DictKey(xattrs_.mds), static_cast<std::int64_t>(4));
  keyed.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
  keyed.set_int(DictKey(xattrs_.move), static_cast<std::int64_t>(64));
  xattrs_.ask_for_rename(keyed);
  if (is_root) keyed.set_int(DictKey(xattrs_.commit), static_cast<std::int64_t>(4));
  return keyed;
}

Result<Void> Component::check_locks(const Call& call) const {
  const std::shared_ptr<const LockGuard> guard = context_.guard_of(call);
  const auto is_held = [&](const auto& lock) { return connections_[lock.first] == lock.second; };
  if (!guard || std::ranges::all_of(guard->connections, is_held)) return Void{};
  Error lost = raise(Errno::notconn, "a lock was lost with the connection to its brick").error();
  lost.xdata.set_int(lost_locks_key, 1);
  return std::unexpected(std::move(lost));
}

std::optional<RenameRecord> Component::rename_in(const Dict& xattrs) const {
  const std::optional<std::string_view> text = xattrs.get_bytes(xattrs_.rename);
  return text ? RenameRecord::decode(*text) : std::nullopt;
}

std::unexpected<Error> Component::unresolved(const Call& call, const RenameRecord& record) const {
  Error error =
      raise(Errno::notconn, "the rename of " + record.from.name + " to " + record.to.name +
                                " was interrupted; check that all bricks are up")
          .error();
  error.xdata.set_int(lost_locks_key, 1);
  error.xdata.set_bytes(found_rename::record_key, record.encode());
  error.xdata.set_int(found_rename::finder_key, call.pid);
  return std::unexpected(std::move(error));
}

Result<Void> Component::check_no_rename(const Call& call, const Loc& loc,
                                        const Answers<Lookup>& answers) const {
  for (const Result<Lookup::Reply>& answer : answers) {
    const std::optional<RenameRecord> record = rename_at(answer);
    if (record && record->has_name(loc) &&
        !context_.renames_being_resolved.contains(record->encode()))
      return unresolved(call, *record);
  }
  return Void{};
}

std::optional<RenameRecord> Component::rename_at(const Result<Lookup::Reply>& answer) const {
  if (!answer || is_linkto(answer)) return std::nullopt;
  std::optional<RenameRecord> record = rename_in(answer->xdata);
  return record && record->concerns(answer->stat.gfid) ? record : std::nullopt;
}

Result<bool> Component::resolve_rename_of(const Error& error) {
  const auto record =
      RenameRecord::decode(error.xdata.get_bytes(found_rename::record_key).value_or(""));
  if (!record) return false;
  const auto pid =
      static_cast<std::int32_t>(error.xdata.get_int(found_rename::finder_key).value_or(0));
  TRY_VOID(context_.resolve_rename({.pid = pid}, *record));
  return true;
}

Answers<Lookup> Component::ask_all(Call& call, const Loc& loc, const Dict& xdata) {
  Lookup op{.loc = loc, .xdata = xdata};
  // What should be there is for the caller to compare.
  if (op.loc.is_named()) op.loc.inode = {};
  return at_all(call, op);
}

void Component::cache_location(const Iatt& stat, Child cached) {
  state_of(*inodes().intern(stat)).cached = cached;
}

std::vector<Loc> Component::names_in(const Dict& xattrs) const {
  std::vector<Loc> names;
  for (const auto& [key, value] : xattrs) {
    if (!key.text().starts_with(lookup_keys::gfid2path_prefix)) continue;
    const std::string place = on_disk(value);
    const std::size_t slash = place.find('/');
    const auto parent = Gfid::parse(std::string_view(place).substr(0, slash));
    if (slash == std::string::npos || !parent) continue;
    std::string name = place.substr(slash + 1);
    if (!name.empty() && name.back() == '\0') name.pop_back();
    names.push_back(Loc::of(inodes().intern(*parent, S_IFDIR), name));
  }
  return names;
}

void Component::retry_in_background(const Call& caller, std::vector<Child> needed,
                                    std::function<Result<Void>(Call&)> work) {
  nursery_.spawn([this, call = as_root(caller), needed = std::move(needed),
                  work = std::move(work)]() mutable {
    call.locks_since = never;
    if (context_.guard_of(call)) call.lk_owner = {};
    constexpr Nanos pause_max = std::chrono::seconds(5);
    for (Nanos pause = std::chrono::milliseconds(1); this_fiber::sleep_for(pause) != Wake::canceled;
         pause = std::min(2 * pause, pause_max)) {
      if (!std::ranges::all_of(needed, [&](Child child) { return bool(is_up_[child]); })) continue;
      const Result<Void> done = work(call);
      if (done || !is_transient(done.error().code)) return;
    }
  });
}

std::vector<Child> Component::others_than(Child child) const {
  std::vector<Child> others;
  for (const Child other : all_)
    if (other != child) others.push_back(other);
  return others;
}

NameComponent::NameComponent(Components& parts)
    : Component(parts.context),
      durability_(parts.durability),
      evaluator_(parts.evaluator),
      directories_(parts.directories),
      heal_(parts.heal),
      name_locks_(parts.name_locks),
      lookup_(parts.lookup),
      linkto_(parts.linkto),
      steps_(parts.steps) {}

}  // namespace ashlar::distribute
