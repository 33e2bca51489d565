// Creates a copy of a brick, fills it with objects, and makes it durable.
#include "xlators/storage/posix/snapshots/brick_copy.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include <algorithm>
#include <climits>
#include <cstdio>
#include <utility>

#include "protocol/bitrot.h"
#include "protocol/snapshot.h"
#include "protocol/sync_mark.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/checksums/checksums.h"
#include "xlators/storage/posix/salvage/salvage.h"

namespace ashlar::posix {
namespace {

constexpr int copy_directory_flags = O_RDONLY | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
constexpr int copy_file_flags = O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC;

Result<Void> require(Errno code) { return code == Errno::ok ? Result<Void>() : fail(code); }
Result<Void> require_call(long outcome) { return require(outcome < 0 ? last_errno() : Errno::ok); }
Result<Descriptor> require_open(int fd) {
  if (fd < 0) return fail(last_errno());
  return Descriptor(fd);
}

void replace_xattr(XattrList& xattrs, std::string_view name, std::string value) {
  const auto xattr = std::ranges::find(xattrs, name, &XattrList::value_type::first);
  if (xattr == xattrs.end())
    xattrs.emplace_back(name, std::move(value));
  else
    xattr->second = std::move(value);
}

/// The copy is synced as a whole and has no undo logs. A fragment therefore keeps its sync state
/// only to record a failure, and then without a state to roll back to.
void reset_sync_mark(XattrList& xattrs) {
  const auto xattr =
      std::ranges::find(xattrs, disperse_keys::sync_mark.text, &XattrList::value_type::first);
  if (xattr == xattrs.end()) return;
  SyncMark mark = SyncMark::decode(xattr->second);
  mark.base.reset();
  if (mark.has_failed || mark.is_unreadable)
    xattr->second = mark.encode();
  else
    xattrs.erase(xattr);
}

}  // namespace

BrickCopy::BrickCopy(const Brick& source, const Settings& settings, Request request, const Log& log)
    : source_(source),
      reserve_percent_(settings.reserve_percent),
      reserve_bytes_(settings.reserve_bytes),
      request_(std::move(request)),
      log_(log) {}

std::string BrickCopy::unfinished_path() const {
  return directory() + std::string(capture::unfinished_suffix);
}

/// The copy stays clear of storage.reserve, at which the brick would refuse writes, and of the
/// limit at which the recycle bin would give up its entries. The margins cover the pieces that are
/// being copied.
Result<Void> BrickCopy::check_space() const {
  constexpr std::uint64_t free_percent_min = 5;
  struct statvfs st{};
  TRY_VOID(require_call(::fstatvfs(source_.root(), &st)));
  const double percent = static_cast<double>(st.f_blocks * st.f_frsize) / 100;
  const double reserve =
      reserve_bytes_ > 0 ? static_cast<double>(reserve_bytes_) : reserve_percent_ * percent;
  const double floor = std::max(free_percent_min * percent, reserve + percent);
  if (source_.salvage().files() > 0) {
    source_.salvage().make_room(static_cast<std::uint64_t>(floor));
    TRY_VOID(require_call(::fstatvfs(source_.root(), &st)));
  }
  const auto free_bytes =
      static_cast<double>(st.f_bavail * st.f_frsize + source_.salvage().bytes());
  const double kept = request_.keep_free_percent;
  if (kept > 0 &&
      (free_bytes < kept * percent + std::max(percent, 4.0 * piece_bytes) ||
       static_cast<double>(st.f_favail) < static_cast<double>(st.f_files) * (kept + 1) / 100))
    return fail(
        Errno::nospc, {},
        fmt::format("the recycle bin would lose entries if less than {} % of the file system "
                    "were free; free some space, delete snapshots or lower "
                    "features.recycle-min-free",
                    kept));
  if (free_bytes >= floor && st.f_favail >= st.f_files / 100 * free_percent_min) return Void{};
  return fail(Errno::nospc, {},
              "less than 5 % of the file system, or little more than storage.reserve, is free; "
              "free some space or delete snapshots");
}

// --- The directory ------------------------------------------------------------------------------

Result<Void> BrickCopy::create() {
  TRY_VOID(check_space());
  const std::string parent = directory().substr(0, directory().rfind('/'));
  if (::mkdir(parent.c_str(), 0700) != 0 && errno != EEXIST) return fail(last_errno());
  TRY(parent_, require_open(::open(parent.c_str(), copy_directory_flags)));
  if (::access(directory().c_str(), F_OK) == 0) return fail(Errno::exist);
  TRY_VOID(require_call(::mkdir(unfinished_path().c_str(), 0700)));
  created_ = unfinished_path();
  // Objects must not inherit an ACL that .glusterfs has inherited from the brick's root.
  TRY(const Descriptor root, require_open(::open(created_.c_str(), copy_directory_flags)));
  for (const char* acl : {names::acl_default, names::acl_access})
    if (const Errno removed = Node::of_fd(root.get()).remove_xattr(acl); is_storage_error(removed))
      return fail(removed);
  TRY(copy_, Brick::open({.name = std::string(source_.name()),
                          .directory = created_,
                          .volume_id = {},
                          .boot_id = request_.boot_id,
                          .checksum_generation = {},
                          .xattr_form = source_.xattr_form()},
                         log_));
  return Void{};
}

Result<Void> BrickCopy::write_back() const { return require_call(::syncfs(parent_.get())); }

Result<Void> BrickCopy::finish(const std::vector<Gfid>& unnamed,
                               const std::vector<Gfid>& without_gfid) {
  for (const Gfid& gfid : unnamed) {
    struct stat st{};
    TRY_VOID(require(copy_->handle(gfid).stat(st)));
    if (st.st_nlink == 1) TRY_VOID(require(copy_->remove_handle(gfid)));
  }
  for (const Gfid& gfid : without_gfid) TRY_VOID(require(copy_->remove_handle(gfid)));
  TRY_VOID(require(source_.checksums().epochs().copy_to(copy_->unlink_dir())));
  TRY_VOID(require(copy_->sync_for_stop()));
  copy_.reset();
  TRY_VOID(require_call(::rename(created_.c_str(), directory().c_str())));
  created_ = directory();
  return require_call(::fsync(parent_.get()));
}

Errno BrickCopy::discard() {
  copy_.reset();
  if (created_.empty()) return Errno::ok;
  // A directory with the final name must be complete.
  if (created_ == directory() && ::rename(created_.c_str(), unfinished_path().c_str()) != 0)
    return last_errno();
  const Errno removed = remove_tree(AT_FDCWD, unfinished_path().c_str(), true, {});
  return removed == Errno::noent ? Errno::ok : removed;
}

// --- Objects ------------------------------------------------------------------------------------

Result<std::optional<ObjectCopy>> BrickCopy::find(const Gfid& gfid) const {
  if (gfid.is_root()) return std::nullopt;  // its handle exists from the start
  ObjectCopy object{.gfid = gfid, .is_complete = true};
  const Errno found = copy_->handle(gfid).stat(object.st);
  if (found == Errno::noent) return std::nullopt;
  TRY_VOID(require(found));
  if (is_directory_handle(object.st)) object.st.st_mode = S_IFDIR;
  return object;
}

Result<ObjectCopy> BrickCopy::begin(const Gfid& gfid, Node source,
                                    const std::optional<Mdata>& times) const {
  TRY_VOID(check_space());
  ObjectCopy object{.gfid = gfid};
  TRY_VOID(require(source.stat(object.st)));
  if (S_ISREG(object.st.st_mode)) {
    TRY(object.data.source, require_open(::openat(source.dirfd(), source.name(),
                                                  O_RDONLY | O_NOFOLLOW | O_NOATIME | O_CLOEXEC)));
    source = Node::of_fd(object.data.source.get());
  }
  TRY(std::vector<std::string> listed, xattr_names(object, source));
  TRY(object.xattrs, read_named_xattrs(source, std::move(listed)));
  if (times) replace_xattr(object.xattrs, names::mdata, times->encode());
  if (const auto& id = request_.volume_id; id && gfid.is_root())
    replace_xattr(object.xattrs, names::volume_id, std::string(id->bytes.begin(), id->bytes.end()));
  reset_sync_mark(object.xattrs);
  const auto marked = marks.find(gfid);
  TRY_VOID(
      require(prepare_heal(source_, *copy_, gfid, object.is_directory(),
                           marked == marks.end() ? HealMarks{} : marked->second, object.xattrs)));
  TRY_VOID(copy_change_record(gfid));
  if (!object.is_directory()) TRY_VOID(create_at_handle(object, source));
  return object;
}

/// An object can have more names than listxattr(2) returns. That must not fail the snapshot of a
/// whole volume, because any user could arrange it.
Result<std::vector<std::string>> BrickCopy::xattr_names(ObjectCopy& object,
                                                        const Node& source) const {
  Result<std::vector<std::string>> listed = source.list_xattrs();
  if (listed || listed.error() != Errno::toobig) return listed;
  log_.warning("<gfid:{}> has too many xattrs to list; its copy in {} lacks those of its users",
               object.gfid.text(), directory());
  object.lacks_xattrs = true;
  std::vector<std::string> essential = request_.volume_xattrs;
  essential.insert(essential.end(), capture::essential_xattrs.begin(),
                   capture::essential_xattrs.end());
  if (!object.is_directory()) std::erase(essential, names::acl_default);
  return essential;
}

Result<Void> BrickCopy::copy_change_record(const Gfid& gfid) const {
  std::vector<std::byte> saved;
  TRY(std::optional<ChangeRecord> record, source_.changes().load(gfid, saved));
  return require(record ? copy_->changes().write(gfid, *record, saved) : Errno::ok);
}

Result<Void> BrickCopy::create_at_handle(ObjectCopy& object, const Node& source) const {
  const int parent = copy_->first_level(object.gfid);
  const HandleName name(object.gfid);
  if (::mkdirat(parent, name.second_level().c_str(), 0700) != 0 && errno != EEXIST)
    return fail(last_errno());
  if (S_ISLNK(object.st.st_mode)) {
    std::string target(PATH_MAX, '\0');
    TRY_VOID(require_call(::readlinkat(source.dirfd(), source.name(), target.data(), PATH_MAX)));
    return require_call(::symlinkat(target.c_str(), parent, name.c_str()));
  }
  if (!S_ISREG(object.st.st_mode))
    return require_call(
        ::mknodat(parent, name.c_str(), object.st.st_mode & S_IFMT, object.st.st_rdev));
  TRY(object.data.copy, require_open(::openat(parent, name.c_str(), copy_file_flags, 0600)));
  TRY_VOID(require_call(::ftruncate(object.data.copy.get(), object.st.st_size)));
  return open_checksums(object);
}

/// A checksum file that names another inode is not in use, and so is left out.
Result<Void> BrickCopy::open_checksums(ObjectCopy& object) const {
  const std::string path = Checksums::path_of(object.gfid);
  Descriptor source(
      ::openat(source_.private_dir(), path.c_str(), O_RDONLY | O_NOFOLLOW | O_NOATIME | O_CLOEXEC));
  if (!source) return require(errno == ENOENT ? Errno::ok : last_errno());
  std::uint64_t ino = 0;
  TRY_VOID(require_call(::pread(source.get(), &ino, sizeof ino, 0)));
  if (ino != object.st.st_ino) return Void{};
  object.checksums.source = std::move(source);
  TRY_VOID(require(copy_->checksums().make_directories(path)));
  TRY(object.checksums.copy,
      require_open(::openat(copy_->private_dir(), path.c_str(), copy_file_flags, 0600)));
  // A file that was shortened on the brick has checksums beyond its end, which no piece covers.
  // Without them, the lost blocks would pass for a hole.
  const std::uint64_t blocks = bitrot::Blocks::of_bytes(0, object.data_bytes()).end;
  TRY_VOID(copy_data(object.checksums, blocks * sizeof(std::uint32_t), UINT64_MAX));
  return Void{};
}

Result<std::uint64_t> BrickCopy::copy_piece(ObjectCopy& object, std::uint64_t offset,
                                            std::uint64_t limit) const {
  TRY_VOID(check_space());
  const std::uint64_t piece_end = std::min(offset + piece_bytes, limit);
  TRY(const std::uint64_t next_data, copy_data(object.data, offset, piece_end));
  const std::uint64_t end = next_data >= limit ? limit : next_data - next_data % piece_bytes;
  if (object.checksums.source) {
    const bitrot::Blocks blocks = bitrot::Blocks::of_bytes(offset, end - offset);
    // The file of checksums grows and gets holes where the data does not.
    object.checksums.data_end = 0;
    TRY_VOID(copy_data(object.checksums, blocks.first * sizeof(std::uint32_t),
                       blocks.end * sizeof(std::uint32_t)));
  }
  return end;
}

Result<Void> BrickCopy::complete(ObjectCopy& object, int directory) const {
  const int fd = object.is_directory() ? directory : object.data.copy.get();
  if (object.checksums.copy) {
    struct stat st{};
    TRY_VOID(require_call(::fstat(fd, &st)));
    const std::uint64_t ino = st.st_ino;
    TRY_VOID(require_call(::pwrite(object.checksums.copy.get(), &ino, sizeof ino, 0)));
  }
  TRY_VOID(apply_attributes(fd >= 0 ? Node::of_fd(fd) : copy_->handle(object.gfid), object.st,
                            object.xattrs));
  object.xattrs = XattrList();
  object.data = {};
  object.checksums = {};
  return Void{};
}

Result<Void> BrickCopy::link(const ObjectCopy& object, const Gfid& parent_gfid, int parent,
                             const std::string& name) const {
  struct stat st{};
  if (object.is_directory() && Node::of_name(parent, name).stat(st) != Errno::ok)
    return fail(Errno::exist, {}, "two directories have this gfid; remove trusted.gfid of one");
  if (object.is_directory()) return Void{};
  if (object.lacks_xattrs)
    TRY_VOID(require(add_gfid2path(*copy_, copy_->handle(object.gfid), parent_gfid, name)));
  const int linked = ::linkat(copy_->first_level(object.gfid), HandleName(object.gfid).c_str(),
                              parent, name.c_str(), 0);
  return require(linked == 0 || errno == EEXIST ? Errno::ok : last_errno());
}

Result<Descriptor> BrickCopy::make_directory(const Gfid& gfid, const Gfid& parent_gfid, int parent,
                                             const std::string& name) const {
  if (gfid.is_root()) return require_open(::openat(copy_->root(), ".", copy_directory_flags));
  TRY_VOID(require_call(::mkdirat(parent, name.c_str(), 0700)));
  TRY_VOID(copy_->link_directory_handle(gfid, parent_gfid, name));
  return require_open(::openat(parent, name.c_str(), copy_directory_flags));
}

}  // namespace ashlar::posix
