// Keeps .glusterfs/indices/name-changes, and completes the changes that it lists after a crash.
#include "xlators/storage/posix/backend/name_changes.h"

#include <fcntl.h>
#include <unistd.h>

#include <array>
#include <bit>
#include <climits>
#include <cstring>
#include <span>
#include <vector>

#include "core/process/single_user.h"
#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/backend/back_refs.h"

namespace ashlar::posix {
namespace {

constexpr const char* name_changes_path = "indices/name-changes";

struct ListedName {
  Gfid gfid, parent;
  std::uint8_t is_new = 0;
  std::array<char, NAME_MAX + 1> name{};

  /// A power loss can leave parts of different records.
  bool is_valid() const {
    if (name.back() != '\0' || gfid.is_null()) return false;
    const std::string_view text = name.data();
    return !text.empty() && text != "." && text != ".." && !text.contains('/');
  }
};

struct NameSlot {
  std::uint8_t count = 0;
  std::array<ListedName, 3> names;
};
static_assert(sizeof(NameSlot) == 868, "the slot has no padding");
/// A slot lies within one page, so a process cannot die after writing only a part of it.
constexpr std::size_t name_slot_bytes = 1024;

/// No client has seen an object without a gfid. One with content is not that of a creation.
Result<Void> remove_unfinished(const Node& node, const struct stat& st) {
  const bool is_dir = S_ISDIR(st.st_mode);
  if (!is_dir && (st.st_nlink > 1 || (S_ISREG(st.st_mode) && st.st_size > 0))) return Void{};
  if (::unlinkat(node.dirfd(), node.name(), is_dir ? AT_REMOVEDIR : 0) != 0)
    return fail(last_errno());
  reached("posix: a start removes an unfinished object");
  return Void{};
}

/// Gives the object that has the name its handle and its back references.
Result<Void> confirm_name(const Brick& brick, const BrickConfig& config, const Gfid& parent,
                          const Node& node, const Gfid& gfid, const struct stat& st) {
  if (S_ISDIR(st.st_mode)) {
    const Result<SharedFd> found = brick.open_directory(gfid);
    if (found) return Void{};
    if (is_storage_error(found.error().code)) return std::unexpected(found.error());
    return brick.link_directory_handle(gfid, parent, node.name());
  }
  TRY_VOID(brick.link_handle(node.dirfd(), node.name(), gfid, st.st_dev, st.st_ino));
  if (config.has_gfid2path && st.st_nlink <= gfid2path_links_max + 1)
    TRY_VOID(as_result(add_gfid2path(brick, node, parent, node.name())));
  return as_result(config.has_pgfid ? recount_pgfid(brick, node, parent, st) : Errno::ok);
}

/// Removes the handle or the back references that lead from the object to a name that it lacks.
Result<Void> retract_name(const Brick& brick, const BrickConfig& config, const ListedName& listed) {
  const Node handle = brick.handle(listed.gfid);
  struct stat st{};
  const Errno found = handle.stat(st);
  if (found != Errno::ok) return as_result(found == Errno::noent ? Errno::ok : found);
  if (is_directory_handle(st))
    return as_result(brick.remove_directory_handle(listed.gfid, listed.parent, listed.name.data()));
  const Errno removed =
      handle.remove_xattr(gfid2path(listed.parent, listed.name.data()).key.c_str());
  if (removed != Errno::nodata) TRY_VOID(as_result(removed));
  return as_result(config.has_pgfid ? recount_pgfid(brick, handle, listed.parent, st) : Errno::ok);
}

/// The outcome depends only on what has the name now, so an outdated record does no harm.
Result<Void> recover_name(const Brick& brick, const BrickConfig& config, const ListedName& listed) {
  TRY(const SharedFd parent, brick.open_directory(listed.parent));
  const Node node = Node::of_name(parent->get(), listed.name.data());
  struct stat st{};
  const Errno found = node.stat(st);
  const Result<Gfid> holder = found == Errno::ok ? read_gfid(node) : fail(found);
  if (holder) {
    TRY_VOID(confirm_name(brick, config, listed.parent, node, *holder, st));
    if (*holder == listed.gfid) return Void{};
  } else if (holder.error() == Errno::nodata) {
    if (listed.is_new != 0) TRY_VOID(remove_unfinished(node, st));
  } else if (holder.error() != Errno::noent) {
    return std::unexpected(holder.error());
  }
  return retract_name(brick, config, listed);
}

/// Returns the new names of the directories whose rename has begun and not ended. The file system
/// journals the new handle ahead of the rename, so this list also covers a power loss. An entry
/// with invalid content is removed. One that cannot be read stays for the next start.
std::vector<ListedName> names_of_directory_moves(const Brick& brick, const Log& log) {
  std::vector<ListedName> names;
  const Result<std::vector<std::string>> entries = list_directory(".", brick.unlink_dir());
  if (!entries) {
    log.warning("cannot list {}/.glusterfs/unlink: {}; run a volume check", brick.path(),
                describe(entries.error()));
    return names;
  }
  for (const std::string& entry : *entries) {
    const std::optional<Gfid> gfid = Brick::moving_directory(entry);
    if (!gfid) continue;
    const Result<EntryLocation> to = brick.read_directory_move(*gfid);
    ListedName listed{.gfid = *gfid};
    if (to) {
      listed.parent = to->parent;
      to->name.copy(listed.name.data(), NAME_MAX);
    }
    if (to && listed.is_valid()) {
      names.push_back(listed);
      continue;
    }
    const Errno code = to ? Errno::inval : to.error().code;
    log.warning("cannot complete the rename in {}/.glusterfs/unlink/{}: {}; run a volume check",
                brick.path(), entry, describe(code));
    if (!is_storage_error(code)) brick.cancel_directory_move(*gfid);
  }
  return names;
}

}  // namespace

void NameChanges::recover(const BrickConfig& config) {
  ::mkdirat(brick_.private_dir(), "indices",
            record_directory_mode());  // if it stays missing, the open fails
  const Result<std::vector<std::byte>> content =
      file_.open(brick_.private_dir(), name_changes_path, slots_max * name_slot_bytes, true);
  if (!content)
    log_.warning("cannot use {}/.glusterfs/{}: {}; run a volume check if the brick crashes",
                 brick_.path(), name_changes_path, describe(content.error()));
  std::vector<ListedName> moves = names_of_directory_moves(brick_, log_);
  std::vector<ListedName> left = moves;
  std::vector<std::size_t> used;
  for (std::size_t at = 0; content && at < slots_max; ++at) {
    NameSlot slot;
    std::memcpy(&slot, content->data() + (at * name_slot_bytes), sizeof slot);
    if (slot.count != 0) used.push_back(at);
    for (std::size_t i = 0; i < slot.count && i < slot.names.size(); ++i)
      if (slot.names[i].is_valid()) left.push_back(slot.names[i]);
  }
  // A name below a directory that was being renamed can be reached only after that directory.
  const auto recovers = [&](const ListedName& listed) {
    return recover_name(brick_, config, listed).has_value();
  };
  while (std::erase_if(left, recovers) > 0) reached("posix: a start completes a change of names");
  for (const ListedName& listed : left) {
    const Result<Void> done = recover_name(brick_, config, listed);
    const auto is_its_move = [&](const ListedName& move) { return move.gfid == listed.gfid; };
    // The record can be older than the removal of its directory.
    if (done || (done.error() == Errno::noent && std::ranges::none_of(moves, is_its_move)))
      continue;
    log_.warning("cannot complete the interrupted change of <gfid:{}>/{}: {}; run a volume check",
                 listed.parent.text(), listed.name.data(), describe(done.error()));
    if (is_storage_error(done.error().code))  // the next start tries this rename again
      std::erase_if(moves, is_its_move);
  }
  for (const std::size_t at : used) erase(at);
  for (const ListedName& move : moves) brick_.cancel_directory_move(move.gfid);
}

void NameChanges::erase_finished() {
  const std::lock_guard lock(mutex_);
  if (file_.is_open() && (taken_ & 1) == 0) erase(0);
}

void NameChanges::erase(std::size_t slot) const {
  constexpr std::byte no_names{0};
  file_.write(slot * name_slot_bytes, {&no_names, 1});  // otherwise the next start checks the names
}

NameChange::NameChange(const Brick& brick, std::initializer_list<Name> names)
    : changes_(brick.name_changes()) {
  if (!changes_.file_.is_open()) return;
  NameSlot slot;
  for (const Name& one : names) {
    if (one.gfid.is_null()) continue;
    ListedName& listed = slot.names.at(slot.count++);
    listed = {
        .gfid = one.gfid, .parent = one.parent, .is_new = static_cast<std::uint8_t>(one.is_new)};
    one.name.copy(listed.name.data(), NAME_MAX);
  }
  {
    const std::lock_guard lock(changes_.mutex_);
    slot_ = static_cast<std::size_t>(std::countr_one(changes_.taken_));
    invariant(slot_ < NameChanges::slots_max, "every change of names in progress has a record");
    if (slot_ == NameChanges::slots_max) return;
    changes_.taken_ |= std::uint64_t{1} << slot_;
  }
  const Errno stored =
      changes_.file_.write(slot_ * name_slot_bytes, std::as_bytes(std::span(&slot, 1)));
  if (stored != Errno::ok)
    changes_.log_.warning(
        "cannot write {}/.glusterfs/{}: {}; run a volume check if the brick crashes", brick.path(),
        name_changes_path, describe(stored));
}

/// If another request has taken the name since the lookup, its object has a gfid by now.
NameChange NameChange::of_creation(const Brick& brick, int dirfd, Name name, const Dict& xdata) {
  struct stat st{};
  name.is_new = xdata.get_gfid(replace_condition::key) == Gfid::null() ||
                Node::of_name(dirfd, name.name).stat(st) == Errno::noent;
  return NameChange(brick, {name});
}

NameChange::~NameChange() {
  if (slot_ == NameChanges::slots_max) return;
  if (slot_ != 0) changes_.erase(slot_);  // the next change overwrites the first slot
  const std::lock_guard lock(changes_.mutex_);
  changes_.taken_ &= ~(std::uint64_t{1} << slot_);
}

}  // namespace ashlar::posix
