// Counts a brick while it is in use. The count walks the gfid handles instead of the directory
// tree, because a rename cannot move a handle past the walk.
#include <sys/stat.h>

#include <algorithm>
#include <mutex>
#include <span>

#include "core/storage/brick_xattrs.h"
#include "protocol/brick/handle_walk.h"
#include "protocol/names/reserved_names.h"
#include "xlators/features/accounting/tracker.h"

namespace ashlar::quota {
namespace {

/// A batch ends with the group in which it reaches this size, or with every 64th group.
constexpr std::size_t count_batch_handles = 32768;
constexpr unsigned count_batch_groups = 64;
/// So many objects are read between two pauses.
constexpr std::size_t count_step_handles = 256;
/// The count of an idle brick is saved after so many groups, unless they took no time.
constexpr unsigned groups_between_saves = 16;
constexpr Nanos time_between_saves = std::chrono::seconds(1);

}  // namespace

Result<Void> Tracker::count(std::uint32_t version, const bool& is_obsolete) {
  // The disk may have changed without a fop, which is one reason to count.
  owner_.inodes().for_each([this](Inode& inode) {
    InodeState* const state = inode.slots().get<InodeState>(owner_.index());
    if (state && state->changes == 0) state->is_loaded = false;
  });
  unreadable_ = 0;
  Count count;
  count.pacer = qos::Pacer::above(owner_);
  resume(count, version);
  count.ledger.defer_links();
  count.first_group = count.end_group = count.group;
  count.began_at = owner_.lane().now();
  count_ = &count;
  Result<Void> outcome;
  Nanos saved_at = count.began_at;
  for (unsigned saved = count.group; outcome && count.group < HandleWalk::fan_out;) {
    const std::uint64_t changes_before = changes_;
    outcome = count_batch(count);
    const bool is_idle = changes_ == changes_before &&
                         count.group >= saved + groups_between_saves &&
                         owner_.lane().now() >= saved_at + time_between_saves;
    if (is_obsolete || (!is_idle && !this_fiber::stopping())) continue;
    save(count, version);
    saved = count.group;
    saved_at = owner_.lane().now();
  }
  count_ = nullptr;
  if (!outcome) return outcome;
  count.ledger.add_deferred_links();
  ledger_ = std::move(count.ledger);
  is_exact_ = true;
  discard_saved_count();
  TRY(const Names found, search_names(count.with_unknown_names, count.pacer));
  for (const auto& [gfid, names] : found) {
    Change change(*this, owner_.inodes().intern(gfid));
    for (const std::string& name : names) change.add_name(name);
    change.finish(std::nullopt);
  }
  return Void{};
}

std::optional<Tracker::Progress> Tracker::count_progress() const {
  if (count_ == nullptr) return std::nullopt;
  const double groups = count_->group + count_->batch_done * (count_->end_group - count_->group);
  const double own_groups = groups - count_->first_group;
  const double seconds =
      std::chrono::duration<double>(owner_.lane().now() - count_->began_at).count();
  const double left_s = own_groups > 0 ? seconds * (HandleWalk::fan_out - groups) / own_groups : 0;
  return Progress{.permille = static_cast<std::uint64_t>(groups * 1000 / HandleWalk::fan_out),
                  .seconds_left = static_cast<std::uint64_t>(left_s)};
}

// --- The saved count ----------------------------------------------------------------------------

void Tracker::find_saved_count() {
  is_count_saved_ = offload([&] { return ::access(count_file_.path().c_str(), F_OK) == 0; });
}

void Tracker::discard_saved_count() {
  if (!is_count_saved_) return;
  const std::lock_guard turn(using_count_file_);
  if (!is_count_saved_) return;
  if (const Result<Void> removed = offload([&] { return count_file_.remove(); }); !removed)
    log_.error("{}; run 'gluster volume quota VOLUME recount' after the brick's next start",
               describe(removed.error()));
  is_count_saved_ = false;
}

/// Changes wait meanwhile, because they discard the file first. Suspends.
void Tracker::resume(Count& count, std::uint32_t version) {
  const std::lock_guard turn(using_count_file_);
  if (!is_count_saved_) return;
  Result<SavedState> saved = offload([&] { return count_file_.read(); });
  if (!saved || !saved->is_exact || saved->quota_version != version ||
      saved->counted_groups >= HandleWalk::fan_out)
    return;
  count.ledger = std::move(saved->ledger);
  count.group = saved->counted_groups;
  log_.info("the count continues at {}%", count.group * 100 / HandleWalk::fan_out);
}

/// Does nothing unless the ledger is all that the count knows. Changes wait meanwhile. Suspends.
void Tracker::save(Count& count, std::uint32_t version) {
  const std::lock_guard turn(using_count_file_);
  if (count.group == 0 || count.group == HandleWalk::fan_out || !changing_.empty() ||
      unreadable_ > 0 || !unrecorded_.empty() || !count.with_unknown_names.empty())
    return;
  is_count_saved_ = true;
  SavedState state{.quota_version = version, .is_exact = true, .counted_groups = count.group};
  state.ledger = std::move(count.ledger);
  if (const Result<Void> saved = offload([&] { return count_file_.write(state); }); !saved)
    log_.warning("the count would start again after a restart: {}", describe(saved.error()));
  count.ledger = std::move(state.ledger);
}

// --- Batches ------------------------------------------------------------------------------------

Result<Void> Tracker::count_batch(Count& count) {
  count.end_group = HandleWalk::fan_out;  // until the listing has found the end
  for (Inode* const inode : changing_)
    if (count.is_in_batch(inode->gfid())) count.touched.emplace(inode->gfid(), InodePtr(inode));
  TRY(const Charges charges, read_batch(count));
  // An object whose charge is still being loaded has not changed yet.
  std::erase_if(count.touched, [&](const auto& one) { return !state_of(*one.second).is_loaded; });
  for (const auto& [gfid, charge] : charges)
    if (!count.touched.contains(gfid)) count.ledger.enter(gfid, {}, charge);
  for (const auto& [gfid, inode] : count.touched)
    count.ledger.enter(gfid, {}, state_of(*inode).charge);
  count.touched.clear();
  count.group = count.end_group;
  count.batch_done = 0;
  return Void{};
}

/// Sets the end of the batch, and returns its handles in the order of the disk.
Result<std::vector<HandleWalk::Handle>> Tracker::list_batch(Count& count) {
  std::vector<HandleWalk::Handle> handles;
  HandleWalk walk(
      brick_ + "/.glusterfs", count.group * HandleWalk::fan_out,
      (count.group / count_batch_groups + 1) * count_batch_groups * HandleWalk::fan_out);
  while (!walk.is_done() &&
         (handles.size() < count_batch_handles || walk.cursor() % HandleWalk::fan_out != 0)) {
    count.pacer.pause();
    if (this_fiber::stopping()) return fail(Errno::canceled);
    TRY_VOID(offload([&] { return walk.append_next(handles); }, Priority::low));
  }
  count.end_group = walk.cursor() / HandleWalk::fan_out;
  std::erase_if(count.touched, [&](const auto& one) { return !count.is_in_batch(one.first); });
  offload([&] { std::ranges::sort(handles); }, Priority::low);
  return handles;
}

Result<Tracker::Charges> Tracker::read_batch(Count& count) {
  using Reads = std::vector<std::pair<Gfid, Result<Charge>>>;
  TRY(const std::vector<HandleWalk::Handle> handles, list_batch(count));
  Charges charges;
  charges.reserve(handles.size());
  for (std::span<const HandleWalk::Handle> left = handles; !left.empty();) {
    count.pacer.pause();
    if (this_fiber::stopping()) return fail(Errno::canceled);
    const auto step = left.first(std::min(count_step_handles, left.size()));
    left = left.subspan(step.size());
    const auto read_all = [&] {
      Reads reads;
      for (const HandleWalk::Handle& handle : step)
        reads.emplace_back(handle.gfid, read_charge(BrickXattrs::of_served_brick(), brick_,
                                                    handle_path(brick_, handle.gfid)));
      return reads;
    };
    for (const auto& [gfid, charge] : offload(read_all, Priority::low))
      charges.emplace_back(gfid, complete(count, gfid, charge));
    count.batch_done = static_cast<double>(charges.size()) / static_cast<double>(handles.size());
  }
  return charges;
}

/// Adds what the handle alone does not tell: the owner of a directory, or the names of a file.
Charge Tracker::complete(Count& count, const Gfid& gfid, Result<Charge> charge) {
  if (charge && charge->is_directory()) {
    charge = read_directory(gfid);
  } else if (charge && (charge->has_unknown_names || charge->xattr_error != Errno::ok)) {
    // The entry keeps fops from searching for the file; one search at the end finds all of them.
    if (charge->xattr_error != Errno::ok) unrecorded_.try_emplace(gfid);
    std::vector<std::string> names;
    if (const auto known = unrecorded_.find(gfid); known != unrecorded_.end())
      names = known->second;
    charge = read_handle(gfid, names);
    if (charge && charge->has_unknown_names) count.with_unknown_names.push_back(gfid);
  }
  if (!charge) report_unreadable(gfid, charge.error());
  return charge.value_or(Charge{});
}

/// Walks the brick's directory tree, unless `files` is empty. It can miss a name whose directory is
/// renamed meanwhile. A search for which a fop waits has the default `pacer`, which never pauses.
/// Suspends.
Result<Tracker::Names> Tracker::search_names(const std::vector<Gfid>& files,
                                             qos::Pacer pacer) const {
  Names found;
  if (files.empty()) return found;
  std::unordered_map<ino_t, Gfid> wanted;
  offload([&] {
    for (const Gfid& gfid : files)
      if (struct stat st{}; ::lstat(handle_path(brick_, gfid).c_str(), &st) == 0)
        wanted.emplace(st.st_ino, gfid);
  });
  std::vector<std::string> pending = {brick_};
  const auto search_last = [&]() -> Result<Void> {
    const std::string directory = std::move(pending.back()) + "/";
    pending.pop_back();
    Gfid parent;
    if (BrickXattrs::of_served_brick().get(directory, "trusted.gfid", parent.bytes.data(),
                                           parent.bytes.size()) < 0)
      return Void{};  // it is gone, or is not part of the volume
    TRY(const std::vector<std::string> names, list_directory(directory));
    for (const std::string& name : names) {
      struct stat st{};
      if (parent.is_root() && name == root_names::private_dir) continue;
      if (::lstat((directory + name).c_str(), &st) != 0) continue;
      if (S_ISDIR(st.st_mode))
        pending.push_back(directory + name);
      else if (const auto file = wanted.find(st.st_ino); file != wanted.end())
        found[file->second].push_back(parent.text() + "/" + name);
    }
    return Void{};
  };
  while (!pending.empty()) {
    pacer.pause();
    if (this_fiber::stopping()) return fail(Errno::canceled);
    if (const Result<Void> searched = offload(search_last, Priority::low); !searched)
      log_.warning("files may count in the wrong directory: {}", describe(searched.error()));
  }
  return found;
}

}  // namespace ashlar::quota
