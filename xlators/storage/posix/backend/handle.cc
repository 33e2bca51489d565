// gfid handles: the links below .glusterfs that lead from a gfid to its object. See
// docs/internals/on-disk-format.md.
#include <fcntl.h>
#include <unistd.h>

#include <climits>
#include <ranges>
#include <set>

#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/checksums/checksums.h"
#include "xlators/storage/posix/salvage/salvage.h"

namespace ashlar::posix {
namespace {

constexpr std::size_t handle_text_max = 512;
constexpr std::size_t handle_prefix = 12;  // "../../aa/bb/"
constexpr int directory_flags = O_RDONLY | O_DIRECTORY | O_CLOEXEC;

void write_hex(char* out, std::uint8_t byte) {
  constexpr char digits[] = "0123456789abcdef";
  out[0] = digits[byte >> 4];
  out[1] = digits[byte & 15];
}

std::string next_handle_name(const Gfid& gfid) { return gfid.text() + ".next"; }

/// The text of the symbolic link, at most handle_text_max long.
Result<std::string> read_link(int dirfd, const char* name) {
  char text[handle_text_max + 1];
  const ssize_t length = ::readlinkat(dirfd, name, text, sizeof text);
  if (length < 0) return fail(last_errno());
  if (length > static_cast<ssize_t>(handle_text_max)) return fail(Errno::inval);
  return std::string(text, static_cast<std::size_t>(length));
}

}  // namespace

HandleName::HandleName(const Gfid& gfid) {
  write_hex(text.data(), gfid.bytes[1]);
  text[2] = '/';
  gfid.write_text(text.data() + 3);
  text[39] = '\0';
}

std::string directory_handle_text(const Gfid& parent, std::string_view name) {
  std::string text = "../../aa/bb/";
  write_hex(&text[6], parent.bytes[0]);
  write_hex(&text[9], parent.bytes[1]);
  return text.append(parent.text()).append("/").append(name);
}

Result<EntryLocation> parse_directory_handle(std::string_view text) {
  constexpr std::size_t name_at = handle_prefix + Gfid::text_length + 1;
  const bool is_shaped = text.size() > name_at && text.size() < handle_text_max &&
                         text.starts_with("../../") && text[8] == '/' && text[11] == '/' &&
                         text[name_at - 1] == '/';
  if (!is_shaped) return fail(Errno::inval);
  const auto parent = Gfid::parse(text.substr(handle_prefix, Gfid::text_length));
  if (!parent || parent->is_null()) return fail(Errno::inval);
  const std::string_view name = text.substr(name_at);
  if (name.find('/') != std::string_view::npos) return fail(Errno::inval);
  return EntryLocation{.parent = *parent, .name = std::string(name)};
}

Node Brick::handle(const Gfid& gfid) const {
  return Node::of_name(first_level(gfid), HandleName(gfid).c_str(),
                       &first_level_path_[gfid.bytes[0]]);
}

std::string Brick::handle_path(const Gfid& gfid) const {
  return first_level_path_[gfid.bytes[0]] + HandleName(gfid).c_str();
}

Descriptor Brick::open_file(const Gfid& gfid, int flags) const {
  const int fd = ::openat(first_level(gfid), HandleName(gfid).c_str(), flags, 0);
  if (fd >= 0 || errno != ENOENT) return Descriptor(fd);
  return Descriptor(::openat(unlink_dir(), gfid.text().c_str(), flags, 0));
}

Node Brick::unlinked(const Gfid& gfid) const {
  return Node::of_name(unlink_dir(), gfid.text(), &unlink_path_);
}

Node Brick::file(const Gfid& gfid) const {
  struct stat st{};
  return handle(gfid).stat(st) == Errno::noent ? unlinked(gfid) : handle(gfid);
}

/// The retired source of a migration has the mode of a linkto file.
bool Brick::has_deleted(const Gfid& gfid) const {
  struct stat st{};
  return unlinked(gfid).stat(st) == Errno::ok && S_ISREG(st.st_mode) && st.st_nlink == 1 &&
         !is_linkto(st) && handle(gfid).stat(st) == Errno::noent;
}

Errno Brick::make_second_level(const Gfid& gfid) const {
  const std::string name = HandleName(gfid).second_level();
  if (::mkdirat(first_level(gfid), name.c_str(), 0700) == 0 || errno == EEXIST) return Errno::ok;
  return last_errno();
}

Result<Void> Brick::link_handle(int dirfd, const char* name, const Gfid& gfid, dev_t dev,
                                ino_t ino) const {
  const HandleName handle_name(gfid);
  auto link = [&] { return ::linkat(dirfd, name, first_level(gfid), handle_name.c_str(), 0); };
  int outcome = link();
  if (outcome != 0 && errno == ENOENT) {
    if (const Errno made = make_second_level(gfid); made != Errno::ok) return fail(made);
    outcome = link();
  }
  if (outcome == 0) return Void{};
  if (errno != EEXIST) return fail(last_errno());
  struct stat st;
  if (::fstatat(first_level(gfid), handle_name.c_str(), &st, AT_SYMLINK_NOFOLLOW) != 0)
    return fail(last_errno());
  if (st.st_dev == dev && st.st_ino == ino) return Void{};
  if (st.st_nlink == 1 && !S_ISLNK(st.st_mode)) {
    TRY_VOID(salvage_->keep(handle(gfid), gfid));
    if (const Errno removed = remove_handle(gfid); removed != Errno::ok) return fail(removed);
    if (link() != 0) return fail(last_errno());
    return Void{};
  }
  return fail(Errno::exist, "the handle of gfid " + gfid.text() +
                                " belongs to another object than " + name +
                                ": two objects carry one gfid; remove trusted.gfid of the copy");
}

Result<Void> Brick::link_directory_handle(const Gfid& gfid, const Gfid& parent,
                                          std::string_view name) const {
  const std::string text = directory_handle_text(parent, name);
  if (text.size() >= handle_text_max) return fail(Errno::nametoolong);
  const HandleName handle_name(gfid);
  auto link = [&] {
    return ::symlinkat(text.c_str(), first_level(gfid), handle_name.c_str()) == 0 ? Errno::ok
                                                                                  : last_errno();
  };
  Errno outcome = link();
  if (outcome == Errno::noent) {
    if (const Errno made = make_second_level(gfid); made != Errno::ok) return fail(made);
    outcome = link();
  }
  if (outcome == Errno::exist) {
    Result<std::string> present = read_link(first_level(gfid), handle_name.c_str());
    if (present && *present == text) return Void{};
    if (!present && is_storage_error(present.error().code)) return fail(present.error().code);
    // The old handle dangles, or predates a rename on another brick. The directory is here now.
    if (const Errno removed = remove_handle(gfid); removed != Errno::ok) return fail(removed);
    outcome = link();
  }
  if (outcome != Errno::ok) return fail(outcome);
  directory_changes_.record_change();
  return Void{};
}

Errno Brick::begin_directory_move(const Gfid& gfid, const Gfid& parent,
                                  std::string_view name) const {
  const std::string text = directory_handle_text(parent, name);
  if (text.size() >= handle_text_max) return Errno::nametoolong;
  const std::string next = next_handle_name(gfid);
  const auto create = [&] { return ::symlinkat(text.c_str(), unlink_dir(), next.c_str()) == 0; };
  if (!create() && (errno != EEXIST || ::unlinkat(unlink_dir(), next.c_str(), 0) != 0 || !create()))
    return last_errno();
  return Errno::ok;
}

void Brick::cancel_directory_move(const Gfid& gfid) const {
  ::unlinkat(unlink_dir(), next_handle_name(gfid).c_str(), 0);  // the next start removes leftovers
}

std::optional<Gfid> Brick::moving_directory(const std::string& entry) {
  const std::optional<Gfid> gfid = Gfid::parse(entry.substr(0, Gfid::text_length));
  return gfid && entry == next_handle_name(*gfid) ? gfid : std::nullopt;
}

Result<EntryLocation> Brick::read_directory_move(const Gfid& gfid) const {
  TRY(const std::string text, read_link(unlink_dir(), next_handle_name(gfid).c_str()));
  return parse_directory_handle(text);
}

Result<Void> Brick::end_directory_move(const Gfid& gfid, const Gfid& parent,
                                       std::string_view name) const {
  const std::string next = next_handle_name(gfid);
  if (::renameat(unlink_dir(), next.c_str(), first_level(gfid), HandleName(gfid).c_str()) == 0) {
    directory_changes_.record_change();
    return Void{};
  }
  // The directory may have had no handle, and then its second-level directory may be missing too.
  cancel_directory_move(gfid);
  return link_directory_handle(gfid, parent, name);
}

Errno Brick::remove_handle(const Gfid& gfid) const {
  if (::unlinkat(first_level(gfid), HandleName(gfid).c_str(), 0) != 0 && errno != ENOENT)
    return last_errno();
  checksums_->remove(gfid);
  return Errno::ok;
}

Errno Brick::retire_handle(const LastName& file, bool is_held) const {
  const Gfid& gfid = file.gfid;
  if (!is_held) return remove_handle(gfid);
  const std::string text = gfid.text();
  if (::renameat(first_level(gfid), HandleName(gfid).c_str(), unlink_dir(), text.c_str()) == 0 ||
      errno == ENOENT)
    return Errno::ok;
  // A full file system must still delete files. Open descriptors work without the handle.
  const bool is_full = errno == ENOSPC || errno == EDQUOT;
  return is_full && !file.must_be_kept ? remove_handle(gfid) : last_errno();
}

Result<Void> Brick::restore_handle(const LastName& file, bool is_held) const {
  const Gfid& gfid = file.gfid;
  if (is_held && ::renameat(unlink_dir(), gfid.text().c_str(), first_level(gfid),
                            HandleName(gfid).c_str()) == 0)
    return Void{};
  return link_handle(file.node.dirfd(), file.node.name(), gfid, file.st.st_dev, file.st.st_ino);
}

/// A crash between the steps leaves a name without a handle, which a lookup repairs, and never a
/// handle without a name, whose space would leak. A file passes through the unlink directory on its
/// way to salvage, because every release removes the further links there when it starts. A file
/// that keeps its name in a crash is thus left with no surplus link.
Errno Brick::remove_last_name(const LastName& file, const Log& log,
                              const std::function<int()>& remove_name) const {
  const Gfid& gfid = file.gfid;
  // An earlier file with this gfid may still be open, and would be replaced.
  if (!salvage_->collect(gfid)) return Errno::io;
  const Result<bool> is_kept = file.is_repair ? salvage_->mark(file.node, file.st, gfid) : false;
  if (!is_kept) return is_kept.error().code;
  if (*is_kept && lacks_handle(file.st))
    if (const Result<Void> linked = restore_handle(file, false); !linked)
      log.warning("cannot keep {} in salvage: {}", file.node.name(), describe(linked.error()));
  const bool is_held = file.is_open || *is_kept;
  Errno outcome = retire_handle(file, is_held);
  if (outcome == Errno::ok && remove_name() != 0) {
    outcome = last_errno();
    if (const Result<Void> undone = restore_handle(file, is_held); !undone)
      log.error("cannot restore the handle of {}: {}; the next lookup by name recreates it",
                file.node.name(), describe(undone.error()));
  }
  if (*is_kept && (outcome != Errno::ok || !file.is_open)) release_unlinked(gfid);
  return outcome;
}

void Brick::release_unlinked(const Gfid& gfid) const {
  if (salvage_->collect(gfid))
    ::unlinkat(unlink_dir(), gfid.text().c_str(), 0);  // the next start removes leftovers
  const bool has_checksums = checksums_->epochs().is_enabled();
  if (!has_checksums && !changes_->has(gfid) && !undo_logs_->has_log(gfid)) return;
  if (struct stat st{}; handle(gfid).stat(st) != Errno::noent) return;
  if (has_checksums) checksums_->remove(gfid);
  changes_->remove(gfid);
  undo_logs_->remove(gfid);
}

/// A crash between the steps leaves a name without a handle, which a lookup repairs. The brick
/// removes the other link when it starts.
Result<Void> Brick::relink(const Gfid& gfid, int dirfd, const std::string& name,
                           bool is_rollback) const {
  const Node unlinked_file = unlinked(gfid);
  struct stat st;
  if (const Errno found = unlinked_file.stat(st); found != Errno::ok) return fail(found);
  if (is_linkto(st) && !is_rollback) return fail(Errno::noent);
  remove_all_back_refs(unlinked_file);
  if (::linkat(unlinked_file.dirfd(), unlinked_file.name(), dirfd, name.c_str(), 0) != 0)
    return fail(last_errno());
  if (Result<Void> linked = link_handle(dirfd, name.c_str(), gfid, st.st_dev, st.st_ino); !linked) {
    ::unlinkat(dirfd, name.c_str(), 0);
    return linked;
  }
  release_unlinked(gfid);
  return Void{};
}

Errno Brick::remove_directory_handle(const Gfid& gfid, const Gfid& parent,
                                     std::string_view name) const {
  Result<std::string> text = read_link(first_level(gfid), HandleName(gfid).c_str());
  if (!text && is_storage_error(text.error().code)) return text.error().code;
  if (!text || *text != directory_handle_text(parent, name)) return Errno::ok;
  return remove_handle(gfid);
}

Result<EntryLocation> Brick::directory_location(const Gfid& gfid) const {
  Result<std::string> text = read_link(first_level(gfid), HandleName(gfid).c_str());
  if (!text) return fail(text.error().code);
  Result<EntryLocation> place = parse_directory_handle(*text);
  if (!place)
    return fail(Errno::inval, "the handle " + handle_path(gfid) + " holds \"" + *text +
                                  "\", which is not a directory handle; remove it, and the next "
                                  "lookup by name recreates it");
  return place;
}

Result<Void> Brick::walk_up(const Gfid& gfid,
                            const std::function<bool(const Gfid&, EntryLocation)>& visit) const {
  std::set<Gfid> seen;
  for (Gfid at = gfid; !at.is_root();) {
    if (!seen.insert(at).second) return fail(Errno::loop);
    TRY(EntryLocation place, directory_location(at));
    const Gfid directory = std::exchange(at, place.parent);
    if (!visit(directory, std::move(place))) break;
  }
  return Void{};
}

Result<SharedFd> Brick::open_directory(const Gfid& gfid) const {
  if (gfid.is_root()) return shared_root_;
  Descriptor directory(::openat(first_level(gfid), HandleName(gfid).c_str(), directory_flags));
  if (directory) return verify_directory(std::move(directory), gfid);
  if (errno != ELOOP && errno != ENAMETOOLONG) return fail(last_errno());
  return open_deep_directory(gfid);
}

/// A handle that an interrupted rename left behind may lead to another directory of that name.
Result<SharedFd> Brick::verify_directory(Descriptor directory, const Gfid& gfid) const {
  Result<Gfid> found = read_gfid(Node::of_fd(directory.get()));
  if (!found) return fail(found.error().code == Errno::nodata ? Errno::stale : found.error().code);
  if (*found != gfid)
    return fail(Errno::stale, "the handle of directory " + gfid.text() + " leads to " +
                                  found->text() + "; a lookup by name repairs it");
  return std::make_shared<const Descriptor>(std::move(directory));
}

/// The kernel follows at most 40 symbolic links. A program that descends has just used the parent,
/// and one that ascends a child. Either may have been moved or replaced since, so only the walk
/// from the root decides that the directory cannot be opened.
Result<SharedFd> Brick::open_deep_directory(const Gfid& gfid) const {
  TRY(const EntryLocation place, directory_location(gfid));
  Result<SharedFd> opened = fail(Errno::noent);
  if (const SharedFd child = deep_directories_.find_child(gfid))
    if (Descriptor above(::openat(child->get(), "..", directory_flags)); above)
      opened = verify_directory(std::move(above), gfid);
  if (!opened) opened = open_from_ancestor(gfid, true);
  if (!opened) opened = open_from_ancestor(gfid, false);
  if (opened) deep_directories_.add(gfid, place.parent, *opened);
  return opened;
}

/// Walks up by handles to the root or to an open directory, and then down by names.
Result<SharedFd> Brick::open_from_ancestor(const Gfid& gfid, bool uses_open_ones) const {
  std::vector<std::string> chain;
  SharedFd ancestor;
  TRY_VOID(walk_up(gfid, [&](const Gfid&, EntryLocation place) {
    chain.push_back(std::move(place.name));
    if (uses_open_ones) ancestor = deep_directories_.find(place.parent);
    return ancestor == nullptr;
  }));
  Descriptor at;
  for (const std::string& name : chain | std::views::reverse) {
    const int above = at ? at.get() : ancestor ? ancestor->get() : root();
    const int fd = ::openat(above, name.c_str(), directory_flags | O_NOFOLLOW);
    if (fd < 0) return fail(last_errno());
    at = Descriptor(fd);
  }
  return verify_directory(std::move(at), gfid);
}

Result<std::string> Brick::volume_path(const Gfid& gfid) const {
  std::vector<std::string> names;
  TRY_VOID(walk_up(gfid, [&](const Gfid&, EntryLocation place) {
    names.push_back(std::move(place.name));
    return true;
  }));
  std::string path;
  for (const std::string& name : names | std::views::reverse) path.append("/").append(name);
  return path.empty() ? std::string("/") : path;
}

}  // namespace ashlar::posix
