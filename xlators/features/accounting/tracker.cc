// Loads the charge of an object before a fop, and enters the difference after it.
#include "xlators/features/accounting/tracker.h"

#include <fcntl.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <mutex>

namespace ashlar::quota {
namespace {

/// A changed sparse file is read again after 5 seconds, 40 more, and 320 more.
constexpr Nanos recheck_delay_min = std::chrono::seconds(5),
                recheck_delay_max = std::chrono::seconds(320);
constexpr int recheck_delay_factor = 8;

}  // namespace

Tracker::Change::Change(Tracker& tracker, InodePtr inode, Intent intent)
    : tracker_(tracker),
      inode_(std::move(inode)),
      state_(tracker.state_of(*inode_)),
      began_alone_(state_.changes++ == 0),
      number_(++state_.changes_begun) {
  tracker_.changing_.push_back(inode_.get());
  if (intent == Intent::change) {
    ++tracker_.changes_;
    tracker_.discard_saved_count();
  }
  if (Count* const count = tracker_.count_; count && count->is_in_batch(gfid()))
    count->touched.emplace(gfid(), inode_);
  if (state_.is_loaded) return;
  const std::lock_guard lock(state_.reading);
  if (state_.is_loaded) return;
  const bool is_new = inode_->type() == 0 && tracker_.lacks_handle(gfid());
  const Result<Charge> found = is_new ? Charge{} : tracker_.read(gfid(), inode_->is_dir());
  state_.charge = found.value_or(Charge{});
  state_.is_loaded = found.has_value();
  if (!found) {
    tracker_.report_unreadable(gfid(), found.error());
    loaded_ = std::unexpected(found.error());
  }
  if (!tracker_.is_exact_) tracker_.ledger_.assume_entered(gfid(), state_.charge);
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

void Tracker::Change::expect(const Charge& charge) {
  if (loaded_) tracker_.enter(gfid(), state_, charge);
}

/// An object that cannot be read keeps the charge that it has in the ledger.
void Tracker::Change::finish(const std::optional<Charge>& known) {
  if (!state_.is_loaded) return;
  if (known && loaded_ && began_alone_ && state_.changes_begun == number_) return expect(*known);
  const std::lock_guard lock(state_.reading);
  const Result<Charge> found =
      tracker_.read(gfid(), state_.charge.is_directory(), std::move(new_names_));
  if (!found) return tracker_.report_unreadable(gfid(), found.error());
  tracker_.enter(gfid(), state_, *found);
}

void Tracker::enter(const Gfid& gfid, InodeState& state, const Charge& charge) {
  ledger_.enter(gfid, state.charge, charge);
  if (count_ && gfid.bytes[0] < count_->group) count_->ledger.enter(gfid, state.charge, charge);
  const bool is_resized =
      charge.length != state.charge.length || charge.allocated != state.charge.allocated;
  if (!charge.exists()) {
    rechecks_.erase(gfid);
    unrecorded_.erase(gfid);
  } else if (is_resized && (charge.hole_bytes() != 0 || state.charge.hole_bytes() != 0)) {
    rechecks_[gfid] = {owner_.lane().now() + recheck_delay_min, recheck_delay_min};
  }
  state.charge = charge;
}

void Tracker::update_allocations() {
  const Nanos now = owner_.lane().now();
  std::vector<Gfid> due;
  for (auto at = rechecks_.begin(); at != rechecks_.end();) {
    Recheck& recheck = at->second;
    if (recheck.due <= now) {
      due.push_back(at->first);
      recheck.delay *= recheck_delay_factor;
      recheck.due = now + recheck.delay;
    }
    at = recheck.delay > recheck_delay_max ? rechecks_.erase(at) : std::next(at);
  }
  for (const Gfid& gfid : due) {
    if (this_fiber::stopping()) return;
    Change(*this, owner_.inodes().intern(gfid)).finish(std::nullopt);
  }
}

/// A cheaper test than read() for an object that is about to be created: the kernel does not walk
/// the brick's own path.
bool Tracker::lacks_handle(const Gfid& gfid) const {
  const std::string path = handle_path(".", gfid);
  return root_ && offload_brief([&] {
           struct stat st{};
           return ::fstatat(root_.get(), path.c_str(), &st, AT_SYMLINK_NOFOLLOW) != 0 &&
                  errno == ENOENT;
         });
}

/// Does not suspend after it has read a directory, so the result cannot be overtaken by a rename.
Result<Charge> Tracker::read(const Gfid& gfid, bool is_directory,
                             std::vector<std::string> new_names) {
  if (!is_directory) {
    TRY(Charge charge, read_file(gfid, std::move(new_names)));
    if (!charge.is_directory()) {
      if (!is_exact_)
        for (const Gfid& parent : charge.parents()) load_ancestry(parent);
      return charge;
    }
  }
  load_ancestry(gfid);
  return read_directory(gfid);
}

/// The first time that a file's xattrs cannot be read, this searches the brick for its names.
Result<Charge> Tracker::read_file(const Gfid& gfid, std::vector<std::string> new_names) {
  const auto known = unrecorded_.find(gfid);
  const bool is_known = known != unrecorded_.end();
  std::vector<std::string> names = std::move(new_names);
  if (is_known) names.insert(names.end(), known->second.begin(), known->second.end());
  TRY(Charge charge, read_handle(gfid, names));
  const bool lacks_xattrs = charge.xattr_error != Errno::ok;
  if (lacks_xattrs && charge.has_unknown_names && !is_known) {
    TRY(Names found, search_names({gfid}));
    names = std::move(found[gfid]);
    TRY(charge, read_handle(gfid, names));
  }
  if (charge.exists() && !charge.is_directory() && (lacks_xattrs || !names.empty()))
    unrecorded_[gfid] = std::move(names);
  else
    unrecorded_.erase(gfid);
  return charge;
}

Result<Charge> Tracker::read_handle(const Gfid& gfid, std::vector<std::string>& unrecorded) {
  TRY(Charge charge, offload_brief([&] {
        return read_charge(BrickXattrs::of_served_brick(), brick_, handle_path(brick_, gfid),
                           unrecorded);
      }));
  // Too many xattrs do not make the charge uncertain, because the relevant ones are read by name.
  if (charge.xattr_error != Errno::ok && charge.xattr_error != static_cast<Errno>(E2BIG))
    report_unreadable(gfid, Error(charge.xattr_error));
  return charge;
}

/// storage/posix reads the owner, because it can follow handles to any depth.
Result<Charge> Tracker::read_directory(const Gfid& gfid) {
  const std::lock_guard lock(directory_renames_);
  std::vector<std::string> none;
  TRY(Charge charge, read_handle(gfid, none));
  if (!charge.is_directory()) return charge;
  Call call;
  Stat op{.loc = Loc::of(owner_.inodes().intern(gfid))};
  const Result<Stat::Reply> reply = owner_.next(call, op);
  if (!reply && (reply.error() == Errno::noent || reply.error() == Errno::stale)) return Charge{};
  // Without its owner the directory still connects its contents to the limits above it.
  if (reply)
    charge.set_attributes(reply->stat);
  else
    report_unreadable(gfid, reply.error());
  return charge;
}

void Tracker::report_unreadable(const Gfid& gfid, const Error& error) {
  ++unreadable_;
  log_.warning("cannot read <gfid:{}>, so its quota usage may be wrong: {}", gfid.text(),
               describe(error));
}

/// An exact ledger knows all directories. An estimate learns those that fops need.
void Tracker::load_ancestry(Gfid directory) {
  for (; !is_exact_ && !directory.is_null() && !directory.is_root();
       directory = ledger_.parent_of(directory)) {
    if (!ledger_.parent_of(directory).is_null()) continue;
    const std::lock_guard lock(directory_renames_);
    std::vector<std::string> none;
    const Result<Charge> charge = read_handle(directory, none);
    if (!charge)
      report_unreadable(directory, charge.error());
    else if (!is_exact_ && charge->is_directory() && !charge->is_internal)
      ledger_.set_parent(directory, charge->parent);
  }
}

}  // namespace ashlar::quota
