// features/index: presents the index as virtual directories, which heal lists and cleans.
#include <fcntl.h>
#include <sys/stat.h>

#include <climits>

#include "index.h"

namespace ashlar {
namespace {

constexpr std::int64_t type_regular = 1, type_directory = 2;
constexpr std::uint32_t size_default = 128 * 1024;

/// An open virtual directory.
struct OpenIndex final : Slot {
  VirtualDirectory shown;
  std::unique_ptr<IndexDirectory> directory;
};

FileTime time_of(const timespec& time) {
  return {time.tv_sec, static_cast<std::uint32_t>(time.tv_nsec)};
}

Iatt attributes_of(const struct stat& st, const Gfid& gfid) {
  Iatt iatt{.gfid = gfid, .flags = Iatt::has_all_but_btime, .ino = gfid.ino()};
  iatt.mode = st.st_mode;
  iatt.nlink = static_cast<std::uint32_t>(st.st_nlink);
  iatt.size = static_cast<std::uint64_t>(st.st_size);
  iatt.blocks = static_cast<std::uint64_t>(st.st_blocks);
  iatt.blksize = static_cast<std::uint32_t>(st.st_blksize);
  iatt.atime = time_of(st.st_atim);
  iatt.mtime = time_of(st.st_mtim);
  iatt.ctime = time_of(st.st_ctim);
  return iatt;
}

}  // namespace

const VirtualDirectory* Index::virtual_of(const InodePtr& inode) const {
  if (!inode) return nullptr;
  for (std::size_t i = 0; i < index_kinds; ++i)
    if (inode->gfid() == gfids_[i]) return &tops_[i];
  const auto* state = inode->slots().get<IndexedInode>(index());
  return state && state->shows ? &*state->shows : nullptr;
}

Result<Void> Index::check_name(const std::string& entry) const {
  const bool is_name = !entry.empty() && entry != "." && entry != ".." &&
                       entry.find('/') == std::string::npos &&
                       entry.find('\0') == std::string::npos && entry.size() <= NAME_MAX;
  if (!is_name)
    return raise(Errno::inval,
                 "invalid index entry name: it is empty, too long, \".\" or \"..\", or contains "
                 "\"/\" or NUL");
  return Void{};
}

/// Returns the attributes of an entry under the identity `gfid`. An empty name means the directory.
Result<Iatt> Index::attributes(const Gfid& gfid, const IndexPlace& place) {
  struct stat st{};
  const Errno found = offload_brief([&] { return store_.stat(place, st); });
  if (found != Errno::ok) return raise(found);
  return attributes_of(st, gfid);
}

// --- Looking ------------------------------------------------------------------------------------

Result<Lookup::Reply> Index::fop(Call& call, Lookup& op) {
  if (const VirtualDirectory* parent = virtual_of(op.loc.parent)) return lookup_entry(*parent, op);
  if (!op.loc.parent)
    if (const VirtualDirectory* shown = virtual_of(op.loc.inode))
      return lookup_directory(*shown, op);
  return with_recovery_state(op, [&] { return next_with_link_count(call, op); });
}

Result<Lookup::Reply> Index::lookup_directory(const VirtualDirectory& shown, Lookup& op) {
  const bool asks_type = op.xdata.contains(index_keys::type_request);
  const VirtualDirectory own = shown;  // the inode may be dropped meanwhile
  Lookup::Reply reply;
  TRY(reply.stat, attributes(op.loc.gfid(), {own.kind, own.below, {}}));
  if (asks_type)
    reply.xdata.set_int(
        index_keys::type_answer,
        own.kind == IndexKind::entry_changes && own.below.empty() ? type_directory : type_regular);
  return reply;
}

/// A directory of entry-changes gets an inode of its own, by which its names can be listed.
Result<Lookup::Reply> Index::lookup_entry(const VirtualDirectory& parent, Lookup& op) {
  TRY_VOID(check_name(op.loc.name));
  const VirtualDirectory own = parent;
  const Gfid gfid = lane().new_gfid();
  Lookup::Reply reply;
  TRY(reply.postparent, attributes(op.loc.pargfid(), {own.kind, own.below, {}}));
  TRY(reply.stat, attributes(gfid, {own.kind, own.below, op.loc.name}));
  if (!reply.stat.is_dir()) return reply;
  const InodePtr inode = inodes().intern(reply.stat);
  state_of(*inode).shows = VirtualDirectory{.kind = own.kind, .below = op.loc.name};
  return reply;
}

Result<Opendir::Reply> Index::fop(Call& call, Opendir& op) {
  const VirtualDirectory* shown = virtual_of(op.loc.inode);
  if (!shown) return next(call, op);
  auto open = std::make_unique<OpenIndex>();
  open->shown = *shown;
  auto opened = offload_brief([&] { return store_.open(open->shown.kind, open->shown.below); });
  if (!opened) return raise(opened.error().code, std::move(opened.error().detail));
  open->directory = std::move(*opened);
  FdPtr fd(new Fd(op.loc.inode, O_RDONLY | O_DIRECTORY, call.pid));
  fd->slots().put(index(), std::move(open));
  return Opendir::Reply{.fd = std::move(fd)};
}

Result<Readdir::Reply> Index::fop(Call& call, Readdir& op) { return list(call, op); }
Result<Readdirp::Reply> Index::fop(Call& call, Readdirp& op) { return list(call, op); }

template <class F>
Result<Readdir::Reply> Index::list(Call& call, F& op) {
  auto* open = op.fd ? op.fd->slots().template get<OpenIndex>(index()) : nullptr;
  if (!open) return next(call, op);
  const Gfid token = tokens_[static_cast<std::size_t>(open->shown.kind)];
  const std::uint64_t budget = op.size > 0 ? op.size : size_default;
  const FdPtr keep = op.fd;
  Result<IndexListing> listed = offload([&] {
    return store_.list(open->shown.kind, open->shown.below, *open->directory, op.offset, budget,
                       token);
  });
  if (!listed) return raise(listed.error().code, std::move(listed.error().detail));
  Readdir::Reply reply{.entries = std::move(listed->entries), .at_end = listed->at_end};
  if (op.xdata.get_int(keys::get_gfid_type).value_or(0) != 0) look_up_types(call, reply.entries);
  return reply;
}

/// Sets the type of each entry to that of the object it names, or to DT_UNKNOWN if that is gone.
void Index::look_up_types(const Call& call, std::vector<DirEntry>& entries) {
  Call own = call;
  for (DirEntry& entry : entries) {
    const std::optional<Gfid> gfid = Gfid::parse(entry.name);
    if (!gfid || gfid->is_null()) continue;
    Lookup lookup{.loc = Loc::of(inodes().intern(*gfid))};
    Result<Lookup::Reply> found = next(own, lookup);
    entry.d_type = found ? IFTODT(found->stat.mode) : std::uint32_t{DT_UNKNOWN};
    lookup.loc = {};
    if (!found) inodes().forget(*gfid);
  }
}

// --- Cleaning -----------------------------------------------------------------------------------

Result<Unlink::Reply> Index::fop(Call& call, Unlink& op) {
  peer_counts_.record_change();
  const VirtualDirectory* parent = virtual_of(op.loc.parent);
  if (!parent) return next(call, op);
  const VirtualDirectory own = *parent;
  TRY_VOID(check_name(op.loc.name));
  Unlink::Reply reply;
  const IndexPlace above{own.kind, own.below, {}};
  TRY(reply.preparent, attributes(op.loc.pargfid(), above));
  TRY_VOID(remove_entry(own, op.loc.name));
  TRY(reply.postparent, attributes(op.loc.pargfid(), above));
  return reply;
}

/// An entry that is absent counts as removed.
Result<Void> Index::remove_entry(const VirtualDirectory& parent, const std::string& entry) {
  const std::optional<Gfid> gfid = Gfid::parse(entry);
  if (parent.kind != IndexKind::entry_changes && gfid && !gfid->is_null()) {
    const bool was_known = static_cast<bool>(inodes().find(*gfid));
    Result<Void> removed;
    {
      const InodePtr inode = inodes().intern(*gfid);
      IndexedInode& state = state_of(*inode);
      std::lock_guard lock(state.mutex);
      state.presence[static_cast<std::size_t>(parent.kind)] = IndexedInode::Presence::unknown;
      removed = remove(*gfid, static_cast<std::size_t>(parent.kind), state);
    }
    if (!was_known) inodes().forget(*gfid);
    return removed;
  }
  const IndexPlace place{parent.kind, parent.below, entry};
  const Errno removed = offload_brief([&] { return store_.remove(place); });
  if (removed != Errno::ok && removed != Errno::noent) return raise(removed);
  return Void{};
}

Result<Rmdir::Reply> Index::fop(Call& call, Rmdir& op) {
  peer_counts_.record_change();
  const VirtualDirectory* parent = virtual_of(op.loc.parent);
  if (!parent) return next(call, op);
  const VirtualDirectory own = *parent;
  if (own.kind != IndexKind::entry_changes || !own.below.empty()) return raise(Errno::notdir);
  TRY_VOID(check_name(op.loc.name));
  Rmdir::Reply reply;
  const IndexPlace above{own.kind, {}, {}};
  TRY(reply.preparent, attributes(op.loc.pargfid(), above));
  const Errno removed =
      offload([&] { return store_.remove_directory(op.loc.name, op.xflags != 0); });
  if (removed != Errno::ok && removed != Errno::noent) return raise(removed);
  TRY(reply.postparent, attributes(op.loc.pargfid(), above));
  return reply;
}

}  // namespace ashlar
