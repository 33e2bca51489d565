// Loads the charge of an object before a fop, and enters the difference after it.
#include "xlators/features/accounting/tracker.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <mutex>

namespace ashlar::quota {

Tracker::Change::Change(Tracker& tracker, InodePtr inode)
    : tracker_(tracker),
      inode_(std::move(inode)),
      state_(tracker.state_of(*inode_)),
      began_alone_(state_.changes++ == 0),
      number_(++state_.changes_begun) {
  tracker_.changing_.push_back(inode_.get());
  if (Count* const count = tracker_.count_; count && gfid().bytes[0] == count->group)
    count->touched.emplace(gfid(), inode_);
  if (state_.is_loaded) return;
  const std::lock_guard lock(state_.reading);
  if (state_.is_loaded) return;
  const bool is_new = inode_->type() == 0 && tracker_.lacks_handle(gfid());
  state_.charge = is_new ? Charge{} : tracker_.read(gfid(), inode_->is_dir());
  state_.is_loaded = true;
}

Tracker::Change::~Change() {
  --state_.changes;
  tracker_.changing_.erase(std::ranges::find(tracker_.changing_, inode_.get()));
  if (state_.charge.exists()) return;
  // Our reference has kept storage/posix from dropping the inode of a failed creation.
  const Gfid gone = gfid();
  inode_ = {};
  tracker_.owner_.inodes().forget(gone);
}

void Tracker::Change::finish(const std::optional<Charge>& known) {
  if (known && began_alone_ && state_.changes_begun == number_) return expect(*known);
  const std::lock_guard lock(state_.reading);
  expect(tracker_.read(gfid(), state_.charge.is_directory()));
}

void Tracker::enter(const Gfid& gfid, InodeState& state, const Charge& charge) {
  if (charge == state.charge) return;
  ledger_.enter(gfid, state.charge, charge);
  if (count_ && gfid.bytes[0] < count_->group) count_->ledger.enter(gfid, state.charge, charge);
  state.charge = charge;
}

/// A cheaper test than read() for an object that is about to be created: the kernel does not walk
/// the brick's own path.
bool Tracker::lacks_handle(const Gfid& gfid) const {
  const std::string path = handle_path(".", gfid);
  return root_ && offload_brief([&] {
           struct stat st{};
           return ::fstatat(::dirfd(root_.get()), path.c_str(), &st, AT_SYMLINK_NOFOLLOW) != 0 &&
                  errno == ENOENT;
         });
}

/// Does not suspend after it has read a directory, so the result cannot be overtaken by a rename.
Charge Tracker::read(const Gfid& gfid, bool is_directory) {
  if (!is_directory) {
    const Charge charge = read_handle(gfid);
    if (!charge.is_directory()) {
      load_ancestry(charge.parent);
      return charge;
    }
  }
  load_ancestry(gfid);
  return read_directory(gfid);
}

Charge Tracker::read_handle(const Gfid& gfid) {
  const Result<Charge> charge =
      offload_brief([&] { return read_charge(brick_, handle_path(brick_, gfid)); });
  return charge ? *charge : treat_as_absent(gfid, charge.error());
}

/// storage/posix reads the owner, because it can follow handles to any depth.
Charge Tracker::read_directory(const Gfid& gfid) {
  const std::lock_guard lock(directory_renames_);
  Charge charge = read_handle(gfid);
  if (!charge.is_directory()) return charge;
  Call call;
  Stat op{.loc = Loc::of(owner_.inodes().intern(gfid))};
  const Result<Stat::Reply> reply = owner_.next(call, op);
  if (!reply && (reply.error() == Errno::noent || reply.error() == Errno::stale)) return {};
  if (!reply) return treat_as_absent(gfid, reply.error());
  charge.set_attributes(reply->stat);
  return charge;
}

Charge Tracker::treat_as_absent(const Gfid& gfid, const Error& error) {
  ++unreadable_;
  log_.warning("cannot read <gfid:{}>, so it is missing from the quota usage: {}", gfid.text(),
               describe(error));
  return {};
}

/// An exact ledger knows all directories. An estimate learns those that fops need.
void Tracker::load_ancestry(Gfid directory) {
  for (; !is_exact_ && !directory.is_null() && !directory.is_root();
       directory = ledger_.parent_of(directory)) {
    if (!ledger_.parent_of(directory).is_null()) continue;
    const std::lock_guard lock(directory_renames_);
    const Charge charge = read_handle(directory);
    if (!is_exact_ && charge.is_directory() && !charge.is_internal)
      ledger_.set_parent(directory, charge.parent);
  }
}

}  // namespace ashlar::quota
