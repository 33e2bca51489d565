// Objects of which too few bricks fit together, as heal has made them anew on others.
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/listing.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// Who has what of an object that heal has made anew on some.
struct Healer::RecreatedObject {
  ChildSet answered;  ///< Said what they have.
  ChildSet right;     ///< Have the latest state.
  ChildSet fresh;     ///< Got it from heal, and nothing else yet.
  std::uint64_t size = 0;
};

/// Nothing is in the latest state of the object, nor in what heal made: it may have begun to fill directories. Where all
/// tell, a directory may have something in its latest state: a brick removes it only when it has no name in it, so that no
/// answer told of what too few others have. Heal of the names decides by who has the objects.
Result<bool> Healer::is_empty(Call& call, const InodePtr& inode, const RecreatedObject& found) {
  // A brick that does not tell may have a later one.
  if (inode->type() == S_IFREG) return found.size == 0 && found.answered == group_.all();
  if (!inode->is_dir()) return true;
  const bool may_have_names = found.answered == group_.all();
  for (const std::size_t child : may_have_names ? found.fresh : found.right | found.fresh) {
    TRY(const std::vector<std::string> names, names_on(group_, call, inode, child));
    if (!names.empty()) return false;
  }
  return true;
}

/// A creation or removal was cut short: a few bricks have the object, and those that lacked it got an empty one from heal.
/// If there is nothing in it, these are told the attributes and the version, and count from then on.
/// cost  3 round trips, and about 10 where there is something to do. Suspends. errors  the bricks'
Result<Void> Healer::adopt_recreated(Call& call, const InodePtr& inode) {
  Shield shield;
  BrickLock lock = BrickLock::make(group_, inode, Extent::whole(ChangeType::data), call);
  const LockOutcome got = wait_lock(group_, lock, group_.up());
  const auto work = [&]() -> Result<Void> {
    Lookup look{.loc = Loc::of(inode), .xdata = request_attributes()};
    EcXattrs::request(look.xdata);
    const Answers<Lookup> answers = group_.wind_all(got.granted, call, look);
    const ChildSet answered = succeeded(answers);
    if (!group_.is_enough(answered)) return Void{};
    const auto xattrs = [&](std::size_t child) { return EcXattrs::read((*answers[child])->xdata); };
    EcXattrs latest;
    for (const std::size_t child : answered)
      if (xattrs(child).version > latest.version) latest = xattrs(child);
    RecreatedObject found{.answered = answered, .right = {}, .fresh = {}, .size = latest.size};
    for (const std::size_t child : answered) {
      if (xattrs(child).fits(latest)) found.right.add(child);
      if (xattrs(child).version.is_zero()) found.fresh.add(child);
    }
    const bool can_help =
        !group_.is_enough(found.right) && group_.is_enough(found.right | found.fresh);
    if (!can_help || latest.is_healing()) return Void{};
    TRY(const bool has_nothing, is_empty(call, inode, found));
    if (!has_nothing) return Void{};
    const std::size_t source = found.right.front();
    Xattrop count{.loc = Loc::of(inode), .flags = XattropFlags::add64};
    count.dict.set_bytes(keys::version, encode(latest.version));
    for (const std::size_t child : found.fresh) {
      TRY_VOID(
          copy_all_attributes(group_, call, inode, **answers[source], child, **answers[child]));
      TRY_VOID(group_.wind(child, call, count));
    }
    return Void{};
  };
  const Result<Void> outcome = work();
  unlock(group_, lock, got.granted);
  return outcome;
}

}  // namespace ashlar::disperse
