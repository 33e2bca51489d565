// readdir and readdirp.
#include <dirent.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>
#include <xxhash.h>

#include <algorithm>
#include <ranges>

#include "protocol/cluster/listings.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// GlusterFS 10 counts this much for each entry; doing the same keeps replies at the size that
/// clients expect.
constexpr std::uint64_t entry_bytes = 208;
constexpr std::uint32_t size_default = 128 * 1024;
constexpr std::size_t kernel_buffer_bytes = 32 * 1024;
/// Looking at more entries than this takes longer than a switch of threads.
constexpr std::size_t brief_entries_max = 32;

/// A directory's names from some position on.
struct Names {
  std::vector<DirEntry> entries;
  bool at_end = false;
};

struct NameRequest {
  std::uint64_t offset = 0;
  std::uint64_t budget = 0;
  bool is_root = false;
  bool skips_directories = false;
};

std::uint32_t type_of(int dirfd, const char* name) {
  struct stat st;
  if (::fstatat(dirfd, name, &st, AT_SYMLINK_NOFOLLOW) != 0) return DT_UNKNOWN;
  return IFTODT(st.st_mode);
}

/// What getdents64 fills in.
struct KernelEntry {
  std::uint64_t d_ino;
  std::int64_t d_off;
  std::uint16_t d_reclen;
  std::uint8_t d_type;
  char d_name[];
};

/// Appends the entry unless it is filtered out. Returns false if it does not fit.
bool take_entry(const NameRequest& request, int dirfd, const KernelEntry& entry,
                std::uint64_t& used, Names& names) {
  const std::string_view name = entry.d_name;
  if (request.is_root && name == names::private_dir) return true;
  std::uint32_t type = entry.d_type;
  if (type == DT_UNKNOWN) type = type_of(dirfd, entry.d_name);
  if (request.skips_directories && type == DT_DIR) return true;
  const std::uint64_t cost = entry_bytes + name.size() + 1;
  if (used + cost > request.budget) return false;
  used += cost;
  names.entries.push_back({.d_ino = entry.d_ino,
                           .d_off = static_cast<std::uint64_t>(entry.d_off),
                           .d_type = type,
                           .name = std::string(name)});
  return true;
}

/// cost  2 to 3 syscalls for each 32 KiB of names: getdents until the budget is spent or the end
///       is there, and a seek when the descriptor stands elsewhere
Errno read_names(OpenFile& directory, const NameRequest& request, Names& names) {
  std::lock_guard lock(directory.reading);
  const int fd = directory.fd();
  auto seek = [&](std::uint64_t position) {
    if (directory.position == position) return true;
    if (::lseek(fd, static_cast<off_t>(position), SEEK_SET) < 0) return false;
    directory.position = position;
    return true;
  };
  // Offset 0 always rewinds, so that the listing shows changes since the last one.
  if (request.offset == 0) directory.position = ~std::uint64_t{0};
  if (!seek(request.offset)) return last_errno();
  std::unique_ptr<char[]> buffer(new char[kernel_buffer_bytes]);
  std::uint64_t used = 0;
  std::uint64_t position = request.offset;
  for (;;) {
    const long got = ::syscall(SYS_getdents64, fd, buffer.get(), kernel_buffer_bytes);
    if (got < 0) {
      directory.position = ~std::uint64_t{0};
      return last_errno();
    }
    if (got == 0) {
      names.at_end = true;
      return Errno::ok;
    }
    for (long at = 0; at < got;) {
      const auto& entry = *reinterpret_cast<const KernelEntry*>(buffer.get() + at);
      if (!take_entry(request, fd, entry, used, names)) {
        // The descriptor has moved past the last entry of the reply.
        directory.position = ~std::uint64_t{0};
        return seek(position) ? Errno::ok : last_errno();
      }
      position = static_cast<std::uint64_t>(entry.d_off);
      at += entry.d_reclen;
    }
    directory.position = position;
    // Only a call that returns no entries proves that the end is reached.
  }
}

/// Gives each entry its type and gfid. A directory's gfid is always read, because the inode number
/// in its entry is not its own if it is a mount point. Suspends.
/// cached  returns the Object with this backend inode number, or null
/// cost    1 syscall for each directory, and for each other entry that is not cached
template <class Cached>
void add_gfids(const Call& call, int dirfd, std::vector<DirEntry>& entries, Cached cached) {
  std::vector<DirEntry*> unknown;
  for (DirEntry& entry : entries) {
    if (entry.name == "." || entry.name == "..") continue;
    entry.stat.mode = DTTOIF(entry.d_type);
    if (const Object* object = entry.d_type == DT_DIR ? nullptr : cached(entry.d_ino))
      entry.stat.gfid = object->gfid();
    else
      unknown.push_back(&entry);
  }
  auto read = [&] {
    for (DirEntry* entry : unknown)
      entry->stat.gfid = read_gfid(Node::of_name(dirfd, entry->name)).value_or(Gfid::null());
  };
  if (unknown.size() > brief_entries_max)
    offload(read, call.priority);
  else
    offload_brief(read);
}

/// See listing_keys::digest. The root's private entries differ between bricks, and are left out.
/// cost  4 syscalls, 1 for each 32 KiB of names, and with sizes 1 for each regular file
Result<std::uint64_t> digest_of_directory(int dirfd, bool is_root, listing_keys::Digest digest) {
  const OpenDir dir = open_dir_stream(".", dirfd, O_NOATIME);
  if (!dir) return fail(last_errno());
  std::uint64_t sum = 0;
  for (errno = 0; const dirent* entry = ::readdir(dir.get()); errno = 0) {
    const std::string_view name = entry->d_name;
    if (is_root && (name.starts_with(names::private_dir) || name == root_names::landfill)) continue;
    struct stat st{};
    const bool has_size = digest == listing_keys::Digest::names_and_sizes &&
                          (entry->d_type == DT_REG || entry->d_type == DT_UNKNOWN) &&
                          ::fstatat(dirfd, entry->d_name, &st, AT_SYMLINK_NOFOLLOW) == 0 &&
                          S_ISREG(st.st_mode);
    sum += XXH64(name.data(), name.size(), has_size ? static_cast<std::uint64_t>(st.st_size) : 0);
  }
  if (errno != 0) return fail(last_errno());
  return sum;
}

/// The last two entries of a directory's ancestry, without attributes.
/// cost  1 syscall
Result<Readdirp::Reply> locate_directory(const Brick& brick, const Gfid& gfid) {
  TRY(EntryLocation place, offload_brief([&] { return brick.directory_location(gfid); }));
  Readdirp::Reply reply{.entries = std::vector<DirEntry>(2), .at_end = true};
  reply.entries.front().stat.gfid = place.parent;
  reply.entries.back().stat.gfid = gfid;
  reply.entries.back().name = std::move(place.name);
  return reply;
}

/// The facts that the lane has cached about an entry.
struct Known {
  Gfid gfid;
  std::optional<Mdata> mdata;
  bool is_mdata_known = false;
};

/// cost  a known entry without request keys 1 syscall; an unknown file or directory 5, others 3
Result<Void> examine(const XattrRequest& request, int dirfd, const DirEntry& entry,
                     const Known& known, Found& found) {
  Node node = Node::of_name(dirfd, entry.name);
  found.gfid = known.gfid;
  found.mdata = known.mdata;
  found.is_mdata_known = known.is_mdata_known;
  const bool reads_mdata = request.settings.options.ctime && !found.is_mdata_known;
  const bool needs_more = found.gfid.is_null() || reads_mdata || has_request_keys(request.keys);
  const bool can_open = entry.d_type == DT_REG || entry.d_type == DT_DIR;
  Errno outcome = needs_more && can_open ? node.open_and_stat(found.st) : node.stat(found.st);
  if (outcome != Errno::ok) return fail(outcome);
  // Only a lookup checks the handle of a directory.
  found.may_lack_handle =
      lacks_handle(found.st) || (S_ISDIR(found.st.st_mode) && found.gfid.is_null());
  if (lacks_handle(found.st)) ++found.st.st_nlink;
  if (found.gfid.is_null()) {
    // An object without a gfid is listed without attributes. The client's lookup then heals it.
    TRY(found.gfid, read_gfid(node));
  }
  outcome = request.brick.checksums().check_length(found.gfid, node, found.st);
  if (outcome != Errno::ok) return fail(outcome);
  if (reads_mdata) {
    TRY(found.mdata, read_mdata(node));
    found.is_mdata_known = true;
  }
  if (!request.keys.empty()) {
    TRY(found.xattrs, answer(request, node, found.st, found.gfid, found.mdata));
  }
  return Void{};
}

/// Returns false if the entry must be listed without attributes. One unreadable object does not
/// fail the listing; the client's lookup of that name gets the error.
bool look_at(const XattrRequest& request, const Log& log, int dirfd, const DirEntry& entry,
             const Known& known, Found& found) {
  const Result<Void> examined = examine(request, dirfd, entry, known, found);
  if (!examined && is_storage_error(examined.error().code))
    log.error("readdirp cannot read the attributes of {} on {}: {}", entry.name,
              request.brick.path(), describe(examined.error()));
  return examined.has_value();
}

/// See sorted_window::from. The root has names that clients must not see, and is no bucket.
/// Suspends.
Readdir::Reply read_window(SortedDirectories& sorted, const Log& log, const Readdir& op,
                           int dirfd) {
  if (op.offset != 0 || op.fd->inode()->is_root()) return {.at_end = true};
  const std::string from(op.xdata.get_bytes(sorted_window::from).value_or(""));
  Result<SortedDirectories::Window> window =
      sorted.read(dirfd, from, std::min(op.size, size_default) / entry_bytes);
  if (!window) {
    log.warning("cannot keep the names of <gfid:{}> sorted: {}; S3 listings read all of them",
                op.fd->gfid().text(), describe(window.error()));
    return {.at_end = true};
  }
  Readdir::Reply reply{.entries = std::move(window->entries), .at_end = true};
  reply.xdata.set_bytes(sorted_window::last, std::move(window->last));
  return reply;
}

/// See listing_keys::listed_names. An entry that cannot be examined is left out.
/// cost  1 syscall for each name
Readdir::Reply find_listed_names(int dirfd, bool is_root, std::string_view list) {
  Readdir::Reply reply{.at_end = true};
  reply.xdata.set_int(listing_keys::listed_names, 1);
  for (const auto part : std::views::split(list, '/')) {
    if (reply.entries.size() > size_default / entry_bytes) break;
    std::string name(part.begin(), part.end());
    if (name == ".." || name.contains('\0') || (is_root && name == names::private_dir)) continue;
    struct stat st{};
    if (::fstatat(dirfd, name.c_str(), &st, AT_SYMLINK_NOFOLLOW) == 0)
      reply.entries.push_back(
          {.d_ino = st.st_ino, .d_type = IFTODT(st.st_mode), .name = std::move(name)});
  }
  return reply;
}

/// Adds to the last reply of a listing the names that migrations have removed, if `op` asks.
void report_removals(RemovalLog& log, const Readdir& op, Nanos now, Readdir::Reply& reply) {
  const auto period = op.xdata.get_int(removed_names::key);
  if (!period || (*period >= 0 && !reply.at_end && !reply.entries.empty())) return;
  const Nanos length(std::abs(std::max(*period, -INT64_MAX)));
  reply.xdata.set_bytes(removed_names::key, log.report(op.fd->gfid(), length, now).encode());
}

/// Erases the entries that were removed before they could be examined, and returns whether there
/// were any. Without its attributes, a client would take a linkto file for a real one. Suspends.
/// cost  1 syscall for each entry without attributes
bool erase_removed(int dirfd, std::vector<DirEntry>& entries) {
  const auto is_unexamined = [](const DirEntry& entry) {
    return !entry.stat.is_valid() && entry.name != "." && entry.name != "..";
  };
  const auto is_removed = [&](const DirEntry& entry) {
    struct stat st{};
    return is_unexamined(entry) && Node::of_name(dirfd, entry.name).stat(st) == Errno::noent;
  };
  return std::ranges::any_of(entries, is_unexamined) &&
         offload_brief([&] { return std::erase_if(entries, is_removed) > 0; });
}

/// GlusterFS's sharding lists a directory through an fd that it never opened.
Result<FdPtr> opened(Xlator& storage, Call& call, const FdPtr& fd) {
  if (!fd || !fd->is_anonymous()) return fd;
  Opendir open{.loc = Loc::of(fd->inode())};
  TRY(Opendir::Reply reply, storage.fop(call, open));
  return std::move(reply.fd);
}

}  // namespace

/// cost  see read_names and add_gfids
Result<Readdir::Reply> Posix::serve(Call& call, Readdir& op) {
  TRY(op.fd, opened(*this, call, op.fd));
  if (!op.fd) return raise(Errno::badf);
  auto* directory = op.fd->slots().get<OpenFile>(index());
  if (!directory) return raise(Errno::badf, "readdir of a directory that was not opened");
  if (const auto wanted = op.xdata.get_int(listing_keys::digest)) {
    const auto hash = [&, is_root = op.fd->inode()->is_root()] {
      return digest_of_directory(directory->fd(), is_root,
                                 static_cast<listing_keys::Digest>(*wanted));
    };
    TRY(const std::uint64_t digest, offload(hash, call.priority));
    Readdir::Reply reply;
    reply.xdata.set_uint(listing_keys::digest, digest >> 1);
    return reply;
  }
  if (const auto list = op.xdata.get_bytes(listing_keys::listed_names))
    return offload_brief([&, is_root = op.fd->inode()->is_root()] {
      return find_listed_names(directory->fd(), is_root, *list);
    });
  if (op.xdata.contains(sorted_window::from))
    return read_window(sorted_directories_, log_, op, directory->fd());
  const NameRequest request{
      .offset = op.offset,
      .budget = op.size == 0 || op.size > size_default ? size_default : op.size,
      .is_root = op.fd->inode()->is_root(),
      .skips_directories = op.xdata.get_int(keys::readdir_filter_directories).value_or(0) != 0};
  Names names;
  const std::uint64_t before = ino_generation_;
  const Errno outcome = offload_brief([&] { return read_names(*directory, request, names); });
  if (outcome != Errno::ok) return raise(outcome);
  if (op.xdata.contains(listing_keys::gfids_only))
    add_gfids(call, directory->fd(), names.entries, [&](std::uint64_t ino) {
      struct stat st{};
      st.st_dev = brick_->device();
      st.st_ino = ino;
      return find_by_ino(st, before);
    });
  Readdir::Reply reply{.entries = std::move(names.entries), .at_end = names.at_end};
  report_removals(removal_log_, op, lane().now(), reply);
  return reply;
}

/// Heal compares listings and then addresses objects by their gfids, so it would never repair a
/// missing handle. A lookup by name does. The lookup logs its failure, and the next listing tries
/// again.
void Posix::repair_handle(Call& call, const Loc& name) {
  Lookup look{.loc = name};
  (void)lookup_named(call, look);
}

Result<Readdirp::Reply> Posix::serve(Call& call, Readdirp& op) {
  if (op.fd && op.xdata.contains("glusterfs.ancestry.dentry")) return list_ancestry(call, op);
  TRY(op.fd, opened(*this, call, op.fd));
  for (Readdir plain{.fd = op.fd, .offset = op.offset, .size = op.size, .xdata = op.xdata};;) {
    TRY(Readdirp::Reply reply, serve(call, plain));
    const int dirfd = op.fd->slots().get<OpenFile>(index())->fd();
    examine_entries(call, op, dirfd, reply);
    if (!reply.entries.empty()) plain.offset = reply.entries.back().d_off;
    if (!erase_removed(dirfd, reply.entries)) return reply;
    if (reply.entries.empty() && !reply.at_end) continue;  // an empty reply would end the listing
    report_removals(removal_log_, plain, lane().now(), reply);
    return reply;
  }
}

/// cost  examine for each entry; in the thread pool for more than 32 entries
void Posix::examine_entries(Call& call, const Readdirp& op, int dirfd, Readdirp::Reply& reply) {
  const Settings& settings = *settings_;
  const std::uint64_t before = ino_generation_;
  std::vector<Known> known(reply.entries.size());
  for (std::size_t i = 0; i < known.size(); ++i) {
    auto object = by_ino_.find(reply.entries[i].d_ino);
    if (object == by_ino_.end()) continue;
    known[i] = {.gfid = object->second->gfid(),
                .mdata = object->second->times.value(),
                .is_mdata_known = object->second->times.is_known()};
  }
  std::vector<Found> found(reply.entries.size());
  std::vector<char> is_there(reply.entries.size());
  const bool is_root = op.fd->inode()->is_root();
  Gfid parent;
  auto look = [&] {
    const XattrRequest request{*brick_, settings, op.xdata};
    for (std::size_t i = 0; i < found.size(); ++i) {
      const DirEntry& entry = reply.entries[i];
      if (entry.name == "..") {  // a subdirectory mount must not see its attributes
        parent =
            is_root ? Gfid::root() : read_gfid(Node::of_name(dirfd, "..")).value_or(Gfid::null());
        continue;
      }
      is_there[i] = look_at(request, log_, dirfd, entry, known[i], found[i]);
      // The entry may be the mount point of another file system, or the name may belong to another
      // object by now.
      const bool is_another = found[i].st.st_dev != brick_->device() ||
                              found[i].st.st_ino != static_cast<ino_t>(entry.d_ino);
      if (is_there[i] && is_another && !known[i].gfid.is_null())
        is_there[i] = look_at(request, log_, dirfd, entry, {}, found[i]);
    }
  };
  if (found.size() > brief_entries_max)
    offload(look, call.priority);
  else
    offload_brief(look);
  // An inode number may belong to another object by now.
  auto is_outdated = [&](std::size_t i) {
    if (!is_there[i] || known[i].gfid.is_null() || found[i].gfid != known[i].gfid) return false;
    const Object* still = find_by_ino(found[i].st, before);
    return !still || still->gfid() != known[i].gfid;
  };
  std::vector<std::size_t> outdated;
  for (std::size_t i = 0; i < found.size(); ++i)
    if (is_outdated(i)) outdated.push_back(i);
  if (!outdated.empty())
    offload_brief([&] {
      const XattrRequest request{*brick_, settings, op.xdata};
      for (std::size_t i : outdated)
        is_there[i] = look_at(request, log_, dirfd, reply.entries[i], {}, found[i]);
    });
  for (std::size_t i = 0; i < found.size(); ++i) {
    DirEntry& entry = reply.entries[i];
    if (entry.name == ".." && !parent.is_null()) entry.d_ino = parent.ino();
    if (!is_there[i]) continue;
    if (found[i].may_lack_handle && call.pid == pids::self_heal && entry.name != ".")
      repair_handle(call, Loc::of(op.fd->inode(), entry.name));
    entry.stat = cache_found(found[i]);
    entry.d_ino = entry.stat.ino;
    entry.d_type = IFTODT(entry.stat.mode);
    entry.dict = std::move(found[i].xattrs);
    if (op.xdata.contains(keys::open_fd_count) || op.xdata.contains(keys::open_active_fd_count))
      add_fd_counts(op.xdata, inodes().find(entry.stat.gfid).get(), entry.dict);
  }
}

/// Lists the path from the root to the fd's object, one entry for each level.
Result<Readdirp::Reply> Posix::list_ancestry(Call& call, Readdirp& op) {
  if (op.xdata.contains(listing_keys::gfids_only)) return locate_directory(*brick_, op.fd->gfid());
  Target target(*this, op.fd);
  const Settings& settings = *settings_;
  const XattrRequest request{*brick_, settings, op.xdata};
  Readdirp::Reply reply{.at_end = true};
  auto add = [&](const Gfid& gfid, const std::string& entry_name, Node node) -> Result<Void> {
    struct stat st;
    if (const Errno found = node.stat(st); found != Errno::ok) return fail(found, name());
    DirEntry entry{.d_ino = gfid.ino(), .d_type = IFTODT(st.st_mode), .name = entry_name};
    entry.stat = attributes_of(st, gfid);
    entry.d_off = reply.entries.size() + 1;
    if (settings.options.ctime) {
      TRY(const std::optional<Mdata> mdata, read_mdata(node));
      if (mdata) mdata->show_in(entry.stat);
    }
    TRY(entry.dict, answer(request, node, st, gfid, {}));
    reply.entries.push_back(std::move(entry));
    return Void{};
  };
  auto add_directories = [&](const Gfid& gfid) -> Result<Void> {
    TRY(const std::vector<Ancestor> chain, ancestors_of_directory(*brick_, gfid));
    SharedFd directory;  // a deep directory is opened from its parent, if that is still open
    for (const Ancestor& step : chain) {
      TRY(directory, brick_->open_directory(step.gfid));
      TRY_VOID(add(step.gfid, step.name, Node::of_fd(directory->get())));
    }
    return Void{};
  };
  auto work = [&]() -> Result<Void> {
    TRY_VOID(target.resolve());
    if (target.is_dir()) return add_directories(target.gfid());
    TRY(const std::vector<EntryLocation> places,
        locations_by_pgfid(*brick_, target.node(), target.before()));
    for (std::size_t i = 0; i < places.size(); ++i) {
      if (i == 0 || places[i].parent != places[i - 1].parent)
        TRY_VOID(add_directories(places[i].parent));
      TRY_VOID(add(target.gfid(), places[i].name, target.node().borrow()));
    }
    return Void{};
  };
  TRY_VOID(offload(work, call.priority));
  return reply;
}

}  // namespace ashlar::posix
