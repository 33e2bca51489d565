// Parks, creates, links and moves objects on the secondary.
#include "xlators/features/georep/names.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/text/name_text.h"

namespace ashlar::georep {
namespace {

constexpr std::int64_t vanished_keep_s = std::int64_t{7} * 24 * 3600;
/// With the gfid and the time, a name must fit into 255 bytes.
constexpr std::size_t former_name_bytes_max = 180;

std::unexpected<Error> postponed(std::string reason) {
  return fail(Errno::inprogress, "georep", std::move(reason));
}

Scope scope_of(const Site::Found& wanted, const Site::Found& present) {
  if (!present) return Scope::additions;
  if (!wanted) return Scope::removals;
  return wanted->is_dir() || present->is_dir() ? Scope::directories : Scope::additions;
}

}  // namespace

/// Serializes the changes to the names of one object. Only the holder of a sharded file's lock
/// waits for further locks, namely those of the shards and their directory.
class Names::ObjectLock {
 public:
  ObjectLock(Names& names, const Gfid& gfid) : names_(names), gfid_(gfid) {
    const Shield shield;
    names_.unlocked_.wait_until([this] { return names_.locked_.insert(gfid_).second; });
  }
  ~ObjectLock() {
    names_.locked_.erase(gfid_);
    names_.unlocked_.notify_all();
  }
  ObjectLock(const ObjectLock&) = delete;
  ObjectLock& operator=(const ObjectLock&) = delete;

 private:
  Names& names_;
  const Gfid gfid_;
};

Result<Void> Names::load() {
  TRY(const Site::Listing listing, secondary_.list(parking_gfid));
  for (const auto& entry : listing) {
    const std::string_view name = entry.first;
    if (const std::optional<Gfid> gfid = Gfid::parse(name.substr(0, Gfid::text_length)))
      parked_[*gfid] = {.suffix = std::string(name.substr(Gfid::text_length))};
  }
  return Void{};
}

bool Names::is_incomplete(const Gfid& gfid) const {
  const auto found = parked_.find(gfid);
  return found != parked_.end() && found->second.suffix == incomplete_suffix;
}

Name Names::parking_name(const Gfid& gfid) const {
  const auto found = parked_.find(gfid);
  return {parking_gfid, gfid.text() + (found == parked_.end() ? "" : found->second.suffix)};
}

bool Names::is_kept(const Gfid& gfid) const {
  const std::string& suffix = parked_.at(gfid).suffix;
  std::int64_t until_s = 0;
  if (suffix.starts_with(vanished_suffix))
    std::from_chars(suffix.data() + vanished_suffix.size(), suffix.data() + suffix.size(), until_s);
  return keeps_vanished_ && Lane::current().wall_time().sec < until_s;
}

Result<Site::Found> Names::find_parked(const Gfid& gfid) {
  if (!is_parked(gfid)) return std::nullopt;
  return secondary_.find(parking_name(gfid));
}

Result<Void> Names::make_equal(const Name& name, Scope scope, bool is_scanned, const Fill& fill,
                               Effects& effects) {
  // The primary is asked last, so that its file is opened right after the lookup.
  TRY(effects.present, secondary_.find(name));
  TRY(effects.wanted, effects.present ? primary_.find_for_certain(name) : primary_.find(name));
  const Site::Found &wanted = effects.wanted, &present = effects.present;
  if (effects.was_equal()) return Void{};
  if (!wanted && !present) return confirm_absence(name);
  if (present && present->is_dir()) leaving_[present->gfid] = name;
  effects.scope = scope_of(wanted, present);
  if (effects.scope > scope) return postponed("it waits for the other names of its round");
  std::optional<Source> source;
  if (wanted && !wanted->is_dir()) {
    TRY(source, Source::open(primary_, *wanted));
    if (!source) return postponed("it keeps changing on the primary");
  }
  const bool is_replaced = source && present && !present->is_dir();
  if (is_replaced) TRY_VOID(keep_if_needed(*present));
  if (present && !is_replaced) TRY_VOID(take_away(name, present->gfid, is_scanned, effects));
  if (source) return give_to_file(name, *source, is_replaced ? *present : Iatt(), fill, effects);
  return wanted ? give_to_directory(name, *wanted, scope, effects) : Void{};
}

/// A receiver may have died with a brick while it removed the name. If that brick could bring the
/// name back, a removal that ends properly records that the brick is behind.
Result<Void> Names::confirm_absence(const Name& name) {
  const Result<Site::Found> found = secondary_.find_for_certain(name);
  if (found) return *found ? Result<Void>(fail(Errno::again, "georep")) : Void{};
  if (found.error() != Errno::notconn) return std::unexpected(found.error());
  TRY(const Iatt placeholder, secondary_.create(name, new_own_file()));
  return secondary_.remove(placeholder, name);
}

/// A file loses its last name only if a second lookup, by gfid, confirms that it is gone.
Result<Void> Names::take_away(const Name& name, const Gfid& gfid, bool is_scanned,
                              Effects& effects) {
  const ObjectLock lock(*this, gfid);
  TRY(const Site::Found present, secondary_.find(name));  // again, for the link count
  if (!present) return Void{};
  if (present->gfid != gfid) return fail(Errno::again, "georep");
  TRY(const Site::Found source, primary_.find(gfid));
  if (is_scanned && keeps_vanished_ && !source && !present->is_dir() && present->nlink == 1) {
    TRY_VOID(keep_vanished(*present, name));
  } else if (!present->is_dir() && (present->nlink > 1 || !source)) {
    TRY_VOID(secondary_.remove(*present, name));
  } else {
    parked_[gfid] = {};
    TRY_VOID(present->is_dir() ? move_directory(*present, name, parking_name(gfid))
                               : secondary_.rename(*present, name, parking_name(gfid)));
  }
  effects.has_displaced = source || present->is_dir();
  return Void{};
}

Result<Void> Names::keep_vanished(const Iatt& file, const Name& name) {
  const Getxattr get{.loc = secondary_.loc(file), .name_ = "glusterfs.gfidtopath"};
  const Result<Getxattr::Reply> paths = secondary_.send(get);  // fails without storage.gfid2path
  parked_[file.gfid] = {.suffix = fmt::format("{}{}-{}", vanished_suffix,
                                              Lane::current().wall_time().sec + vanished_keep_s,
                                              name.name.substr(0, former_name_bytes_max))};
  const Name parked = parking_name(file.gfid);
  TRY_VOID(secondary_.rename(file, name, parked));
  log_.warning(
      "the primary lacks {}, and has no record of its removal; it stays in /{}/parked/{} for a "
      "week",
      name_text::for_terminal(paths ? paths->dict.get_text(get.name_).value_or(name.name)
                                    : name.name),
      home_name, name_text::for_terminal(parked.name));
  return Void{};
}

/// Links a file that is about to be replaced into the parking directory, if the primary still has
/// it. Its other names do not keep it, because they may be replaced at the same time.
Result<Void> Names::keep_if_needed(const Iatt& file) {
  const ObjectLock lock(*this, file.gfid);
  TRY(const Site::Found source, primary_.find(file.gfid));
  if (!source) return Void{};
  TRY(const Site::Found parked, find_parked(file.gfid));
  if (parked) return Void{};
  parked_[file.gfid] = {};
  const Result<Void> linked = secondary_.link(file, parking_name(file.gfid));
  return linked || linked.error() == Errno::mlink ? Void{} : linked;
}

/// replaced  the file that has the name now, if there is one
Result<Void> Names::give_to_file(const Name& name, const Source& source, const Iatt& replaced,
                                 const Fill& fill, Effects& effects) {
  const Gfid& gfid = source.stat.gfid;
  if (!replaced.is_valid()) TRY_VOID(provide_directory(name.parent, effects));
  const ObjectLock lock(*this, gfid);
  TRY(const Site::Found parked, find_parked(gfid));
  TRY(Site::Found file, parked ? parked : secondary_.find(gfid));
  if (!parked) parked_.erase(gfid);
  if (!file && !source.stat.is_regular() && !replaced.is_valid()) {
    effects.created.push_back(gfid);
    TRY_VOID(secondary_.create(name, source.stat, source.link_target));  // it has no data
    return Void{};
  }
  if (!file) {
    TRY(file, create_parked(source, &name));
  }
  TRY_VOID(fill(source, *file));
  if (!is_parked(gfid)) {
    if (!replaced.is_valid()) return secondary_.link(*file, name);
    parked_[gfid] = {};
    TRY_VOID(secondary_.link(*file, parking_name(gfid)));
  }
  TRY_VOID(secondary_.rename(*file, parking_name(gfid), name, replaced));
  parked_.erase(gfid);
  return Void{};
}

Result<Void> Names::give_to_directory(const Name& name, const Iatt& source, Scope scope,
                                      Effects& effects) {
  TRY_VOID(provide_directory(name.parent, effects));
  const ObjectLock lock(*this, source.gfid);
  TRY(const Site::Found parked, find_parked(source.gfid));
  if (parked) {
    TRY_VOID(move_directory(*parked, parking_name(source.gfid), name));
    parked_.erase(source.gfid);
    return Void{};
  }
  TRY(const Site::Found present, secondary_.find(source.gfid));
  if (!present) {
    effects.created.push_back(source.gfid);
    TRY_VOID(secondary_.create(name, source));
    return Void{};
  }
  effects.scope = Scope::directories;
  if (scope >= effects.scope && leaving_.contains(source.gfid)) {
    const Name old_name = leaving_.at(source.gfid);
    TRY(const Site::Found there, secondary_.find(old_name));
    if (there && there->gfid == source.gfid) return move_directory(*there, old_name, name);
  }
  return postponed(
      "the directory has another name on the secondary; if that lasts, run 'start force'");
}

Result<Void> Names::provide_directory(const Gfid& gfid, Effects& effects) {
  // This lookup needs no lock, so that the names of one directory do not wait for each other.
  TRY(const Site::Found present, secondary_.find(gfid));
  if (!present) TRY_VOID(provide({.stat = directory_of(gfid)}, effects.created));
  return Void{};
}

Result<Iatt> Names::provide(const Source& source, std::vector<Gfid>& created) {
  const ObjectLock lock(*this, source.stat.gfid);
  TRY(const Site::Found present, secondary_.find(source.stat.gfid));
  if (present) return *present;
  created.push_back(source.stat.gfid);
  return create_parked(source, nullptr);
}

Result<Iatt> Names::create_parked(const Source& source, const Name* future_name) {
  const Gfid& gfid = source.stat.gfid;
  parked_[gfid] = {.suffix = std::string(source.stat.is_dir() ? "" : incomplete_suffix)};
  return secondary_.create(parking_name(gfid), source.stat, source.link_target, future_name);
}

/// Directories move one at a time, so that two moves cannot form a cycle together.
Result<Void> Names::move_directory(const Iatt& directory, const Name& from, const Name& to) {
  const std::lock_guard lock(moving_directory_);
  Result<Void> moved = secondary_.rename(directory, from, to);
  if (!moved && moved.error() == Errno::inval)
    return postponed("its new parent is still inside the directory");
  return moved;
}

std::vector<Gfid> Names::due(Nanos now) {
  constexpr Nanos first = std::chrono::seconds(1), longest = std::chrono::minutes(5);
  std::vector<Gfid> gfids;
  for (auto& [gfid, next] : parked_) {
    if (next.due > now) continue;
    next.interval = std::clamp(2 * next.interval, first, longest);
    next.due = now + next.interval;
    gfids.push_back(gfid);
  }
  return gfids;
}

Result<std::vector<Name>> Names::discard_if_obsolete(const Gfid& gfid) {
  const ObjectLock lock(*this, gfid);
  std::vector<Name> inside;
  TRY(const Site::Found parked, find_parked(gfid));
  if (parked && (parked->is_dir() || parked->nlink == 1)) {
    if (is_kept(gfid)) return inside;
    TRY(const Site::Found source, primary_.find(gfid));
    if (source) return inside;
  }
  if (parked && parked->is_dir()) {
    TRY(const Site::Listing listing, secondary_.list(gfid));
    for (const auto& entry : listing) inside.push_back({gfid, entry.first});
    if (!inside.empty()) return inside;
  }
  if (parked) TRY_VOID(secondary_.remove(*parked, parking_name(gfid)));
  parked_.erase(gfid);
  return inside;
}

}  // namespace ashlar::georep
