// Restores files, then hard links, then the attributes of directories.
#include "client/recycle/restore.h"

#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <ranges>
#include <utility>

#include "protocol/recycle.h"

namespace ashlar::recycle {
namespace {

Result<ino_t> inode_at(int directory, const std::string& name) {
  struct stat file{};
  if (::fstatat(directory, name.c_str(), &file, AT_SYMLINK_NOFOLLOW) != 0) return system_error();
  return file.st_ino;
}

std::unexpected<Error> name_is_taken() {
  return fail(Errno::exist, {}, "the name is taken; rename what is there, or use --to");
}

/// An interrupted deletion can leave the file itself and then a record of a hard link to it.
bool is_link_to(const Contents& contents, const Item& link, const Item& file) {
  return link.entry.kind == Entry::Kind::link && file.entry.kind == Entry::Kind::file &&
         inode_at(AT_FDCWD, contents.entry_path(file)) == link.record.stat.gfid.ino();
}

/// Asks features/recycle to use the record of `removal`. Returns false if it leaves the work to
/// this program: the mount is one of GlusterFS, or the caller may not put the directory there.
Result<bool> ask_mount(const Directory& directory, KeyName request, const Contents& contents,
                       const Item& removal) {
  const std::string record = contents.path_in_bin(removal), name(request.text);
  if (::setxattr(directory.path().c_str(), name.c_str(), record.data(), record.size(), 0) == 0)
    return true;
  if (errno == EOPNOTSUPP || errno == EPERM || errno == EEXIST) return false;
  return system_error(removal.entry.name);
}

bool has_unfinished_mode(const Directory& directory) {
  struct stat now{};
  return ::fstat(directory.fd(), &now) == 0 && (now.st_mode & 01777) == unfinished_mode;
}

}  // namespace

Restore::Counts Restore::run(const std::vector<const Item*>& items) {
  std::map<std::string_view, const Item*> newest;
  for (const Item* item : items) {
    const Item*& chosen = newest[item->path];
    if (chosen == nullptr || !is_link_to(contents_, *item, *chosen)) chosen = item;
  }
  choose_records(items);
  Progress progress("restoring", newest.size());
  for (const bool is_for_links : {false, true}) {
    for (const Item* item : items) {
      if (newest[item->path] != item || (item->entry.kind == Entry::Kind::link) != is_for_links)
        continue;
      if (item->is_directory())
        report(*item, add_directory(*item));
      else
        report(*item, is_for_links ? make_link(*item) : move_file(*item));
      progress.step();
    }
  }
  // Subdirectories come first, because their parent's mode may deny access.
  Progress attributes("setting attributes", unfinished_.size());
  const std::map<std::string, const Item*> directories = unfinished_;
  for (const auto& [path, removal] : std::views::reverse(directories)) {
    report(*removal, finish_directory(*removal));
    ++counts_.directories;
    attributes.step();
  }
  for (const Item& item : contents_.items())
    if (const auto found = has_succeeded_.find(&item);
        found != has_succeeded_.end() && found->second)
      counts_.restored.push_back(&item);
  return counts_;
}

void Restore::report(const Item& item, const Result<Void>& outcome) {
  has_succeeded_.try_emplace(&item, true).first->second &= outcome.has_value();
  if (outcome) return;
  complain(plan_.mount_path + item.path, outcome.error());
  ++counts_.failures;
}

// --- Directories --------------------------------------------------------------------------------

/// A directory that is created elsewhere only to hold an older file gets no record, because it
/// would take the quota limits away from the directory that is still in the bin.
void Restore::choose_records(const std::vector<const Item*>& items) {
  const auto choose = [&](const Item& removal) {
    const Item*& newest = records_[removal.path];
    if (newest != nullptr && newest->entry.time_ns >= removal.entry.time_ns) return false;
    newest = &removal;
    return true;
  };
  for (const Item* item : items) {
    if (item->is_directory()) choose(*item);
    const Item* above = plan_.elsewhere ? nullptr : contents_.parent_of(*item).removal;
    while (above != nullptr && choose(*above)) above = contents_.parent_of(*above).removal;
  }
}

Result<Restore::Shared> Restore::open_parent(const Item& item) {
  constexpr std::size_t open_max = 256;
  if (const auto found = open_.find(item.entry.parent); found != open_.end()) return found->second;
  const Parent& parent = contents_.parent_of(item);
  if (parent.is_orphan && !plan_.elsewhere)
    return fail(Errno::noent, {}, "its directory is unknown; use --to");
  const bool is_needed = !plan_.elsewhere || is_within(parent.path, plan_.top);
  TRY(Directory directory, parent.removal != nullptr && is_needed
                               ? make_directory(*parent.removal)
                               : open_existing(item.entry.parent, parent.path));
  if (open_.size() >= open_max) open_.clear();
  return open_[item.entry.parent] = std::make_shared<const Directory>(std::move(directory));
}

/// For a directory without a record. Its counterpart elsewhere is private to the caller.
Result<Directory> Restore::open_existing(const Gfid& gfid, const std::string& path) {
  if (!plan_.elsewhere) {
    TRY(Directory directory, mount_.child(path));
    if (directory.gfid() != gfid)
      return fail(Errno::again, {}, "its directory has just been renamed; try again");
    return directory;
  }
  TRY(Directory at, plan_.elsewhere->child(""));
  if (!is_within(path, plan_.top)) return at;
  const std::string below = path.substr(plan_.top.empty() ? 0 : plan_.top.rfind('/'));
  for (const auto part : std::views::split(below, '/')) {
    const std::string name(part.begin(), part.end());
    if (!name.empty() && ::mkdirat(at.fd(), name.c_str(), 0700) != 0 && errno != EEXIST)
      return system_error(name);
    TRY(at, at.child(name));
  }
  return at;
}

/// Opens the directory that has the name now. If another client has just removed the directory,
/// this mount may still have it in its caches.
Result<Directory> Restore::open_current(const Directory& parent, const Item& removal) const {
  TRY(Directory directory, parent.child(removal.entry.name));
  const auto newest = records_.find(removal.path);
  const Gfid& removed = (newest == records_.end() ? removal : *newest->second).record.stat.gfid;
  struct stat now{};
  if (::fstat(directory.fd(), &now) != 0 && errno != ESTALE)
    return system_error(removal.entry.name);
  if (now.st_nlink != 0) {
    if (now.st_ino != removed.ino()) return directory;
    TRY(const std::string path, contents_.paths_of(removed));
    if (!path.empty()) return directory;
  }
  errno = ENOENT;
  return system_error(removal.entry.name);
}

/// Waits until the cached name no longer leads to the removed directory.
Result<Directory> Restore::open_new(const Directory& parent, const Item& removal) const {
  constexpr int attempts_max = 100;
  constexpr useconds_t pause_us = 50'000;
  for (int attempt = 1;; ++attempt) {
    Result<Directory> directory = open_current(parent, removal);
    if (directory || directory.error() != Errno::noent || attempt == attempts_max) return directory;
    ::usleep(pause_us);
  }
}

/// Uses a directory that has the name already, and leaves its attributes alone.
Result<Directory> Restore::make_directory(const Item& removal) {
  TRY(const Shared parent, open_parent(removal));
  const std::string& name = removal.entry.name;
  Result<Directory> directory = open_current(*parent, removal);
  const bool is_new = !directory && directory.error() == Errno::noent;
  const auto record = records_.find(removal.path);
  const bool is_resumed =
      directory && !unfinished_.contains(removal.path) && has_unfinished_mode(*directory);
  bool is_from_record = false;
  if ((is_new || is_resumed) && record != records_.end()) {
    TRY(is_from_record, ask_mount(*parent, make_directory_xattr, contents_, *record->second));
  }
  if (is_from_record) unfinished_[removal.path] = record->second;
  // If the mount has created the directory, this makes the kernel forget that the name was missing.
  if (is_new && ::mkdirat(parent->fd(), name.c_str(), unfinished_mode) != 0 && !is_from_record)
    return system_error(name);
  if (is_new) directory = open_new(*parent, removal);
  if (!directory)
    return directory.error() == Errno::notdir ? name_is_taken() : std::move(directory);
  if (is_from_record) return directory;
  struct stat now{};
  if (::fstat(directory->fd(), &now) != 0) return system_error(name);
  const bool has_old_owner = now.st_uid == removal.record.stat.uid;
  const mode_t mark = is_new || unfinished_.contains(removal.path) ? S_ISVTX : S_ISVTX | 0777;
  if ((has_old_owner || now.st_uid == ::geteuid()) &&
      (now.st_mode & mark) == (unfinished_mode & mark)) {
    const Item*& newest = unfinished_[removal.path];
    if (newest == nullptr || newest->entry.time_ns < removal.entry.time_ns) newest = &removal;
  } else if (plan_.is_for_other_user && !has_old_owner) {
    return fail(Errno::exist, {}, name + " now belongs to another user; use --to");
  }
  return directory;
}

Result<Void> Restore::add_directory(const Item& removal) {
  TRY_VOID(make_directory(removal));
  return Void{};
}

Result<Void> Restore::finish_directory(const Item& removal) {
  TRY(const Directory directory, make_directory(removal));
  const Result<bool> is_finished = ask_mount(directory, finish_directory_xattr, contents_, removal);
  // The caller has put nothing into another user's directory, so it has its times already.
  if (!is_finished && is_finished.error() == Errno::acces && !has_unfinished_mode(directory))
    return Void{};
  if (!is_finished) return std::unexpected(is_finished.error());
  return *is_finished ? Void{} : set_attributes(directory, removal);
}

/// For a directory that this program has created. Sets as much as it can, and returns the first
/// error. A caller who may not give the directory away keeps it.
Result<Void> Restore::set_attributes(const Directory& directory, const Item& removal) {
  struct stat now{};
  if (::fstat(directory.fd(), &now) != 0) return system_error();
  if ((now.st_mode & S_ISVTX) == 0) return fail(Errno::again, {}, "it was replaced or changed");
  const std::string path = directory.path();
  const Iatt& stat = removal.record.stat;
  const Dict& xattrs = removal.record.xattrs;
  Result<Void> outcome;
  const auto check = [&](int result, std::string_view what) {
    if (result != 0 && outcome) outcome = system_error(what);
  };
  if (::chown(path.c_str(), stat.uid, stat.gid) != 0) {
    check(errno == EPERM ? 0 : -1, "cannot set the owner");
    if (::chown(path.c_str(), static_cast<uid_t>(-1), stat.gid) != 0 && errno != EPERM)
      check(-1, "cannot set the group");
  }
  for (const KeyName acl : {keys::acl_default, keys::acl_access})  // which it may have inherited
    if (!xattrs.contains(acl) && ::removexattr(path.c_str(), acl.text.data()) != 0)
      check(errno == ENODATA || errno == EOPNOTSUPP ? 0 : -1, "cannot remove an inherited ACL");
  const auto set = [&](const Dict::Entry& xattr) {
    const std::string name(xattr.first.text()), value = on_disk(xattr.second);
    const bool is_acl = name.starts_with("system.");
    check(::setxattr(path.c_str(), name.c_str(), value.data(), value.size(), 0),
          is_acl ? "cannot set its ACL (which needs the mount option acl)" : "cannot set " + name);
  };
  for (const Dict::Entry& xattr : xattrs)
    if (xattr.first != keys::acl_access) set(xattr);
  const std::array<timespec, 2> times = {
      {{stat.atime.sec, stat.atime.nsec}, {stat.mtime.sec, stat.mtime.nsec}}};
  check(::utimensat(AT_FDCWD, path.c_str(), times.data(), 0), "cannot set the times");
  // The ACL may take away the permission to set the other xattrs.
  for (const Dict::Entry& xattr : xattrs)
    if (xattr.first == keys::acl_access) set(xattr);
  // Without its ACL, the group would get the rights of the mask.
  const bool lacks_acl = !outcome && xattrs.contains(keys::acl_access);
  check(::chmod(path.c_str(), stat.mode & (lacks_acl ? 07700 : 07777)), "cannot set the mode");
  return outcome;
}

// --- Files --------------------------------------------------------------------------------------

Result<Void> Restore::move_file(const Item& item) {
  TRY(const Shared parent, open_parent(item));
  const std::string kept = contents_.entry_path(item);
  const std::string& name = item.entry.name;
  if (::renameat2(AT_FDCWD, kept.c_str(), parent->fd(), name.c_str(), RENAME_NOREPLACE) != 0) {
    if (errno != EEXIST) return system_error();
    // An interrupted deletion or restore leaves both names.
    TRY(const ino_t file, inode_at(AT_FDCWD, kept));
    if (inode_at(parent->fd(), name) != file) return name_is_taken();
    if (::unlink(kept.c_str()) != 0) return system_error();
  }
  ++counts_.files;
  return Void{};
}

/// Links the file under a name that it has now, which may be in the bin.
Result<Void> Restore::make_link(const Item& item) {
  TRY(const Shared parent, open_parent(item));
  const ino_t file = item.record.stat.gfid.ino();
  const std::string& name = item.entry.name;
  if (const Result<ino_t> there = inode_at(parent->fd(), name))
    return *there == file ? Result<Void>() : name_is_taken();
  TRY(const std::filesystem::path other, contents_.paths_of(item.record.stat.gfid));
  const Result<Directory> from = mount_.child(other.parent_path().string());
  if (other.empty() || !from || inode_at(from->fd(), other.filename()) != file)
    return fail(Errno::noent, {}, "it was a hard link to a file that is gone or out of reach");
  if (::linkat(from->fd(), other.filename().c_str(), parent->fd(), name.c_str(), 0) != 0)
    return system_error();
  ++counts_.files;
  return Void{};
}

}  // namespace ashlar::recycle
