// Counts a brick while it is in use. The count walks the gfid handles instead of the directory
// tree, because a rename cannot move a handle past the walk.
#include <fmt/format.h>

#include <filesystem>
#include <system_error>

#include "xlators/features/accounting/tracker.h"

namespace ashlar::quota {
namespace {

constexpr unsigned group_count = 256;

/// Blocks.
Result<std::vector<std::string>> names_below(const std::string& directory) {
  std::vector<std::string> names;
  std::error_code error;
  for (std::filesystem::directory_iterator at(directory, error), end; !error && at != end;
       at.increment(error))
    names.push_back(at->path().filename());
  if (error && error != std::errc::no_such_file_or_directory && error != std::errc::not_a_directory)
    return fail(static_cast<Errno>(error.value()), "quota", "cannot list " + directory);
  return names;
}

}  // namespace

Result<Void> Tracker::count() {
  // The disk may have changed without a fop, which is one reason to count.
  owner_.inodes().for_each([this](Inode& inode) {
    InodeState* const state = inode.slots().get<InodeState>(owner_.index());
    if (state && state->changes == 0) state->is_loaded = false;
  });
  unreadable_ = 0;
  Count count;
  count_ = &count;
  Result<Void> outcome;
  while (outcome && count.group < group_count) outcome = count_group(count);
  count_ = nullptr;
  if (!outcome) return outcome;
  ledger_ = std::move(count.ledger);
  is_exact_ = true;
  return Void{};
}

Result<Void> Tracker::count_group(Count& count) {
  for (Inode* const inode : changing_)
    if (inode->gfid().bytes[0] == count.group)
      count.touched.emplace(inode->gfid(), InodePtr(inode));
  TRY(const Charges charges, read_group(count.group));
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

Result<Tracker::Charges> Tracker::read_group(unsigned group) {
  using Reads = std::vector<std::pair<Gfid, Result<Charge>>>;
  const std::string top = fmt::format("{}/.glusterfs/{:02x}/", brick_, group);
  TRY(const std::vector<std::string> directories,
      offload([&] { return names_below(top); }, Priority::low));
  Charges charges;
  for (const std::string& directory : directories) {
    if (this_fiber::stopping()) return fail(Errno::canceled);
    const auto read_all = [&]() -> Result<Reads> {
      TRY(const std::vector<std::string> names, names_below(top + directory));
      Reads reads;
      for (const std::string& name : names)
        if (const std::optional<Gfid> gfid = Gfid::parse(name))
          reads.emplace_back(*gfid, read_charge(brick_, handle_path(brick_, *gfid)));
      return reads;
    };
    TRY(const Reads reads, offload(read_all, Priority::low));
    for (const auto& [gfid, charge] : reads)
      charges.emplace_back(gfid, !charge                  ? treat_as_absent(gfid, charge.error())
                                 : charge->is_directory() ? read_directory(gfid)
                                                          : *charge);
  }
  return charges;
}

}  // namespace ashlar::quota
