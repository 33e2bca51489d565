// Adds up the size of an object that moves under a quota, and bounds what statfs shows of a quota.
#include "xlators/cluster/distribute/quota.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "core/sync.h"
#include "protocol/quota/move.h"
#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

Result<Void> check_quota_move(Xlator& distribute, const Call& caller, const Loc& object,
                              const InodePtr& directory) {
  Call call = as_root(caller);
  Lookup look{.loc = object.is_named() ? Loc::of(object.parent, object.name) : object};
  TRY(const Lookup::Reply found, distribute.fop(call, look));
  const auto answers = parallel(distribute.children(), [&](Xlator* child) {
    Call own = call;
    Getxattr ask{.loc = Loc::of(directory), .name_ = std::string(quota_keys::move_xattr.text)};
    ask.xdata.set_gfid(quota_keys::moved_object, found.stat.gfid);
    return child->fop(own, ask);
  });
  std::string reports;
  bool is_complete = true;  // a brick of an earlier version, for example, has no answer
  for (const Result<Getxattr::Reply>& answer : answers) {
    is_complete = is_complete && answer;
    if (!answer) continue;
    if (!reports.empty()) reports += quota::between_parts;
    reports += answer->dict.get_text(quota_keys::move_xattr).value_or("");
  }
  TRY(const quota::MoveVerdict verdict, quota::judge_move(reports));
  if (verdict == quota::MoveVerdict::exceeds) return fail(Errno::dquot, distribute.name());
  if (!found.stat.is_dir() || (is_complete && verdict == quota::MoveVerdict::fits)) return Void{};
  return fail(Errno::xdev, distribute.name(),
              describe(object) + " cannot move under a quota until all bricks know its size");
}

void fit_to_disks(Statvfs& quota, const Statvfs& disks) {
  const auto fit = [](std::uint64_t& total, std::uint64_t& free, std::uint64_t& available,
                      std::uint64_t disk_total, std::uint64_t disk_available) {
    if (disk_total == 0) return;  // btrfs reports no number of inodes
    const std::uint64_t used = total - std::min(free, total);
    total = std::min(total, disk_total);
    free = total - std::min(used, total);
    available = std::min({available, free, disk_available});
  };
  if (quota.frsize == 0) return;
  const auto scaled = [&](std::uint64_t blocks) { return blocks * disks.frsize / quota.frsize; };
  fit(quota.blocks, quota.bfree, quota.bavail, scaled(disks.blocks), scaled(disks.bavail));
  fit(quota.files, quota.ffree, quota.favail, disks.files, disks.favail);
}

}  // namespace ashlar::distribute
