// Counts a brick while it is in use. The count walks the gfid handles instead of the directory
// tree, because a rename cannot move a handle past the walk.
#include <sys/stat.h>
#include <sys/xattr.h>

#include "protocol/brick/handle_walk.h"
#include "protocol/names/reserved_names.h"
#include "xlators/features/accounting/tracker.h"

namespace ashlar::quota {

Result<Void> Tracker::count() {
  // The disk may have changed without a fop, which is one reason to count.
  owner_.inodes().for_each([this](Inode& inode) {
    InodeState* const state = inode.slots().get<InodeState>(owner_.index());
    if (state && state->changes == 0) state->is_loaded = false;
  });
  unreadable_ = 0;
  Count count;
  count.pacer = qos::Pacer::above(owner_);
  count.ledger.defer_links();
  count_ = &count;
  Result<Void> outcome;
  while (outcome && count.group < HandleWalk::fan_out) outcome = count_group(count);
  count_ = nullptr;
  if (!outcome) return outcome;
  count.ledger.add_deferred_links();
  ledger_ = std::move(count.ledger);
  is_exact_ = true;
  TRY(const Names found, search_names(count.with_unknown_names, count.pacer));
  for (const auto& [gfid, names] : found) {
    Change change(*this, owner_.inodes().intern(gfid));
    for (const std::string& name : names) change.add_name(name);
    change.finish(std::nullopt);
  }
  return Void{};
}

Result<Void> Tracker::count_group(Count& count) {
  for (Inode* const inode : changing_)
    if (inode->gfid().bytes[0] == count.group)
      count.touched.emplace(inode->gfid(), InodePtr(inode));
  TRY(const Charges charges, read_group(count));
  // An object whose charge is still being loaded has not changed yet.
  std::erase_if(count.touched, [&](const auto& one) { return !state_of(*one.second).is_loaded; });
  for (const auto& [gfid, charge] : charges)
    if (!count.touched.contains(gfid)) count.ledger.enter(gfid, {}, charge);
  for (const auto& [gfid, inode] : count.touched)
    count.ledger.enter(gfid, {}, state_of(*inode).charge);
  count.touched.clear();
  ++count.group;
  return Void{};
}

Result<Tracker::Charges> Tracker::read_group(Count& count) {
  using Reads = std::vector<std::pair<Gfid, Result<Charge>>>;
  HandleWalk walk(brick_ + "/.glusterfs", count.group * HandleWalk::fan_out,
                  (count.group + 1) * HandleWalk::fan_out);
  Charges charges;
  while (!walk.is_done()) {
    count.pacer.pause();
    if (this_fiber::stopping()) return fail(Errno::canceled);
    const auto read_all = [&]() -> Result<Reads> {
      TRY(const std::vector<Gfid> gfids, walk.next());
      Reads reads;
      for (const Gfid& gfid : gfids)
        reads.emplace_back(gfid, read_charge(brick_, handle_path(brick_, gfid)));
      return reads;
    };
    TRY(const Reads reads, offload(read_all, Priority::low));
    for (const auto& [gfid, charge] : reads)
      charges.emplace_back(gfid, complete(count, gfid, charge));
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
    if (::getxattr(directory.c_str(), "trusted.gfid", parent.bytes.data(), parent.bytes.size()) < 0)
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
