// Removes trusted.ec.dirty when it is zero, so that a fragment's xattrs can fit in its inode. A
// missing counter reads as zero.
//
// The removal frees the block of the xattrs. XFS commits its journal before it reuses such a block,
// so a removal after each file would make the next files wait for the disk. The brick therefore
// removes the counters in batches. A crash only leaves them in place.
#include <chrono>
#include <mutex>
#include <set>

#include "core/runtime/reached.h"
#include "protocol/encoding/zeros.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// The descriptor keeps both steps on one file, even if heal creates the gfid again meanwhile.
Errno remove_if_zero(Node file, Object& object) {
  if (const Errno opened = file.open_for_xattrs(); opened != Errno::ok) return opened;
  const std::lock_guard lock(object.update);
  const Result<std::string> value = file.get_xattr(names::disperse_counter);
  if (!value) return value.error().code;
  if (!has_only_zeros(*value)) return Errno::ok;
  reached("posix: a dirty counter of zero is removed");
  return file.remove_xattr(names::disperse_counter);
}

}  // namespace

/// Without features.ctime, programs would see the removal as a change of the file.
void Posix::queue_zero_counter(const Inode& inode, const Dict& operands, const Dict& results) {
  const auto operand = operands.get_bytes(disperse_keys::dirty);
  const auto result = results.get_bytes(disperse_keys::dirty);
  const bool has_become_zero =
      operand && result && !has_only_zeros(*operand) && has_only_zeros(*result);
  if (!has_become_zero || inode.type() != S_IFREG || !settings_->options.ctime) return;
  if (zero_counters_.empty() && !nursery_.is_closing())
    nursery_.spawn([this] {
      if (this_fiber::sleep_for(std::chrono::seconds(10)) != Wake::canceled) remove_zero_counters();
    });
  zero_counters_.push_back(inode.gfid());
}

/// cost  4 syscalls for each file. Suspends.
void Posix::remove_zero_counters() {
  const std::set<Gfid> files(zero_counters_.begin(), zero_counters_.end());
  zero_counters_.clear();
  for (const Gfid& gfid : files) {
    const InodePtr inode = inodes().intern(gfid);
    Object& object = object_of(*inode);
    const Errno outcome =
        offload([&] { return remove_if_zero(brick_->handle(gfid), object); }, Priority::low);
    if (outcome != Errno::ok && outcome != Errno::noent && outcome != Errno::nodata)
      log_.info("<gfid:{}> keeps a dirty counter of zero: {}", gfid.text(), describe(outcome));
  }
}

}  // namespace ashlar::posix
