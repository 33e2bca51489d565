// Parks, creates, links and moves objects on the secondary.
#include "xlators/features/georep/names.h"

#include <algorithm>
#include <climits>
#include <mutex>
#include <string>

namespace ashlar::georep {
namespace {

Name parking_name(const Gfid& gfid) { return {parking_gfid, gfid.text()}; }

}  // namespace

/// Serializes the changes to the names of one object. A fiber holds one such lock at a time.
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
  for (const auto& entry : listing)
    if (const std::optional<Gfid> gfid = Gfid::parse(entry.first)) parked_[*gfid] = {};
  return Void{};
}

Result<Void> Names::make_equal(const Name& name, Effects& effects) {
  TRY(const Site::Found wanted, primary_.find(name));
  TRY(const Site::Found present, secondary_.find(name));
  if (wanted) effects.object = wanted->gfid;
  if (wanted && present && wanted->gfid == present->gfid) return Void{};
  if (present) TRY_VOID(take_away(name, present->gfid, effects));
  return wanted ? give(name, *wanted, effects) : Void{};
}

/// A file loses its last name only if a second lookup, by gfid, confirms that it is gone.
Result<Void> Names::take_away(const Name& name, const Gfid& gfid, Effects& effects) {
  const ObjectLock lock(*this, gfid);
  TRY(const Site::Found present, secondary_.find(name));  // again, for the link count
  if (!present) return Void{};
  if (present->gfid != gfid) return fail(Errno::again, "georep");
  TRY(const Site::Found source, primary_.find(gfid));
  const bool is_unlinked = !present->is_dir() && (present->nlink > 1 || !source);
  if (!is_unlinked) parked_[gfid] = {};
  TRY_VOID(is_unlinked ? secondary_.remove(*present, name)
                       : move(*present, name, parking_name(gfid)));
  effects.has_displaced = source || present->is_dir();
  return Void{};
}

Result<Void> Names::give(const Name& name, const Iatt& source, Effects& effects) {
  Result<Void> given;
  // The first attempt assumes that the parent exists, which saves a round trip.
  for (const bool provides_parent : {false, true}) {
    if (provides_parent) TRY_VOID(provide(directory_of(name.parent), effects.created));
    const ObjectLock lock(*this, source.gfid);
    TRY(const Site::Found parked,
        parked_.contains(source.gfid) ? secondary_.find(parking_name(source.gfid)) : std::nullopt);
    TRY(const Site::Found present, parked ? parked : secondary_.find(source.gfid));
    if (parked) {
      given = move(*parked, parking_name(source.gfid), name);
      if (given) parked_.erase(source.gfid);
      if (!given && given.error() == Errno::inval)
        return fail(Errno::inprogress, "georep", "its new parent is still inside the directory");
    } else if (!present) {
      given = create(name, source, effects.created);
    } else if (present->is_dir()) {
      return fail(
          Errno::inprogress, "georep",
          "the directory has another name on the secondary; if that lasts, run 'start force'");
    } else {
      given = secondary_.link(*present, name);
    }
    if (given || (given.error() != Errno::noent && given.error() != Errno::stale)) break;
  }
  return given;
}

Result<Iatt> Names::provide(const Iatt& source, std::vector<Gfid>& created) {
  const ObjectLock lock(*this, source.gfid);
  TRY(Site::Found present, secondary_.find(source.gfid));
  if (present) return *present;
  parked_[source.gfid] = {};
  TRY_VOID(create(parking_name(source.gfid), source, created));
  TRY(present, secondary_.find(source.gfid));
  if (!present) return fail(Errno::io, "georep", "the secondary has lost a new object");
  return *present;
}

Result<Void> Names::create(const Name& name, const Iatt& source, std::vector<Gfid>& created) {
  std::string target;
  if (source.is_link()) {
    TRY(Readlink::Reply link,
        primary_.send(Readlink{.loc = primary_.loc(source), .size = PATH_MAX}));
    target = std::move(link.path);
  }
  created.push_back(source.gfid);
  return secondary_.create(name, source, target);
}

/// Directories move one at a time, so that two moves cannot form a cycle together.
Result<Void> Names::move(const Iatt& object, const Name& from, const Name& to) {
  if (!object.is_dir()) return secondary_.rename(object, from, to);
  const std::lock_guard lock(moving_directory_);
  return secondary_.rename(object, from, to);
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
  TRY(const Site::Found parked, secondary_.find(parking_name(gfid)));
  if (parked && (parked->is_dir() || parked->nlink == 1)) {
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
