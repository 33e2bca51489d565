// The handle calls (glfs_h_*), for file servers whose clients use handles instead of paths.
#include "client/libgfapi/calls/objects.h"

#include <cstring>

#include "client/libgfapi/abi/memory.h"
#include "client/libgfapi/calls/attributes.h"
#include "client/libgfapi/calls/directories.h"
#include "client/libgfapi/calls/io.h"
#include "client/libgfapi/calls/names.h"
#include "client/libgfapi/calls/opening.h"
#include "client/libgfapi/calls/xattrs.h"
#include "client/libgfapi/instance/held_objects.h"
#include "protocol/names/replace_condition.h"
#include "xlators/mount/front/posix_forms.h"

struct glfs_xreaddirp_stat {
  std::uint32_t flags = 0;  ///< Which of `stat` and `object` are valid.
  struct stat stat{};
  glfs_object object;
};

namespace ashlar::gfapi {
namespace {

using Last = Request::Last;

/// Returns a new handle that the program owns, and fills `stat`. On failure, sets errno and returns
/// null.
glfs_object* return_object(glfs_t* fs, const Result<Iatt>& found, struct stat* stat) {
  if (!found) return failed(found.error()), nullptr;
  if (stat) *stat = stat_for_caller(fs->volume_name(), *found);
  return new_object(glfs_object::of(fs, *found));
}

Gfid directory_of(const glfs_object* parent) { return parent ? parent->gfid : Gfid::root(); }

/// Resolves `path` relative to `parent` and runs `body(Request&, const ResolvedPath&)`.
template <class F>
auto at_place(glfs_t* fs, const glfs_object* parent, const char* path, Last last, F&& body)
    -> std::invoke_result_t<F&, Request&, const ResolvedPath&> {
  if (!fs || !path) return fail(Errno::inval);
  const bool is_itself = std::string_view(path).find_first_not_of("./") == std::string_view::npos;
  if (parent && parent->type != 0 && parent->type != S_IFDIR && !is_itself)
    return fail(Errno::notdir);
  return fs->serve_name(
      [&](Request& request) -> std::invoke_result_t<F&, Request&, const ResolvedPath&> {
        TRY(const ResolvedPath place, request.find_from(directory_of(parent), path, last));
        return body(request, place);
      });
}

/// Creates an object under a new name with `make(Request&, Loc)`.
template <class F>
glfs_object* make_at(glfs_t* fs, const glfs_object* parent, const char* path, struct stat* stat,
                     F&& make) {
  return return_object(fs,
                       at_place(fs, parent, path, Last::leave,
                                [&](Request& request, const ResolvedPath& place) -> Result<Iatt> {
                                  if (place.name.empty()) return fail(Errno::exist);
                                  return make(request, request.loc_of(place));
                                }),
                       stat);
}

/// Looks the object up and returns its current attributes.
/// errors  noent, stale: the object no longer exists
Result<Iatt> look(Request& request, const Iatt& object) {
  Lookup look{.loc = Loc::of(request.inode(object.gfid, object.type()))};
  TRY(const Lookup::Reply found, request.send(look));
  return found.stat;
}

/// An open by path refreshes what the translators have cached of the file with its lookups. An open
/// by handle needs a lookup of its own for that.
Result<glfs_fd*> open_handle(Instance& instance, Request& request, const Iatt& object, int flags) {
  if (object.is_regular()) TRY_VOID(look(request, object));
  TRY(glfs_fd * file, open_object(instance, request, object, flags));
  file->is_from_handle = true;
  return file;
}

/// As look(), but also works for an open file that has lost its last name.
Result<Iatt> attributes_now(Request& request, const Iatt& object) {
  Stat ask{.loc = Loc::of(request.inode(object.gfid, object.type()))};
  TRY(const Stat::Reply reply, request.send(ask));
  return reply.stat;
}

int return_attributes(glfs_t* fs, const Result<Iatt>& found, struct stat* stat) {
  if (!found) return failed(found.error());
  if (stat) *stat = stat_for_caller(fs->volume_name(), *found);
  return 0;
}

Change change_of(const struct stat& to, int valid, FileTime now) {
  Change change{.to = {.uid = to.st_uid, .gid = to.st_gid, .mode = to.st_mode & 07777}};
  if (valid & GFAPI_SET_ATTR_MODE) change.valid |= setattr_valid::mode;
  if (valid & GFAPI_SET_ATTR_UID) change.valid |= setattr_valid::uid;
  if (valid & GFAPI_SET_ATTR_GID) change.valid |= setattr_valid::gid;
  timespec times[2] = {to.st_atim, to.st_mtim};
  if (!(valid & GFAPI_SET_ATTR_ATIME)) times[0].tv_nsec = UTIME_OMIT;
  if (!(valid & GFAPI_SET_ATTR_MTIME)) times[1].tv_nsec = UTIME_OMIT;
  const Change dated = change_of_times(times, now);
  change.to.atime = dated.to.atime;
  change.to.mtime = dated.to.mtime;
  change.valid |= dated.valid;
  return change;
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

// --- Lookup, creation and removal ---------------------------------------------------------------

glfs_object_t* glfs_h_lookupat(glfs_t* fs, glfs_object_t* parent, const char* path,
                               struct stat* stat, int follow) noexcept {
  const Last last = follow ? Last::follow : Last::look;
  return return_object(fs,
                       at_place(fs, parent, path, last,
                                [](Request&, const ResolvedPath& place) -> Result<Iatt> {
                                  if (!place.object) return fail(Errno::noent);
                                  return *place.object;
                                }),
                       stat);
}

glfs_object_t* glfs_h_creat_open(glfs_t* fs, glfs_object_t* parent, const char* path, int flags,
                                 mode_t mode, struct stat* sb, glfs_fd_t** out_fd) noexcept {
  if (!out_fd) return failed(EINVAL), nullptr;
  // Bricks interpret flags of 0 in this way, and NFS-Ganesha relies on it.
  if (flags == 0) flags = O_RDWR | O_EXCL;
  const Result<Created> made =
      at_place(fs, parent, path, Last::look, [&](Request& request, const ResolvedPath& place) {
        return create_at(*fs, request, place, flags, mode);
      });
  if (!made) return failed(made.error()), nullptr;
  made->file->is_from_handle = true;
  *out_fd = made->file;
  return return_object(fs, made->object, sb);
}

glfs_object_t* glfs_h_creat(glfs_t* fs, glfs_object_t* parent, const char* path, int flags,
                            mode_t mode, struct stat* sb) noexcept {
  glfs_fd_t* file = nullptr;
  glfs_object_t* object = glfs_h_creat_open(fs, parent, path, flags, mode, sb, &file);
  if (object && close_file(file) != 0) {
    delete_object(object);
    return nullptr;
  }
  return object;
}

glfs_object_t* glfs_h_mkdir(glfs_t* fs, glfs_object_t* parent, const char* path, mode_t mode,
                            struct stat* sb) noexcept {
  return make_at(fs, parent, path, sb, [&](Request& request, Loc loc) {
    return make_directory(request, std::move(loc), mode);
  });
}
glfs_object_t* glfs_h_mknod(glfs_t* fs, glfs_object_t* parent, const char* path, mode_t mode,
                            dev_t dev, struct stat* sb) noexcept {
  return make_at(fs, parent, path, sb, [&](Request& request, Loc loc) {
    return make_node(request, std::move(loc), mode, dev);
  });
}
glfs_object_t* glfs_h_symlink(glfs_t* fs, glfs_object_t* parent, const char* name, const char* data,
                              struct stat* stat) noexcept {
  return make_at(fs, parent, name, stat, [&](Request& request, Loc loc) {
    return make_symlink(request, std::move(loc), data);
  });
}

int glfs_h_unlink(glfs_t* fs, glfs_object_t* parent, const char* path) noexcept {
  return status_of(at_place(fs, parent, path, Last::look,
                            [](Request& request, const ResolvedPath& place) -> Result<Void> {
                              if (place.name.empty()) return fail(Errno::inval);
                              if (!place.object) return fail(Errno::noent);
                              const Loc loc = request.loc_of(place);
                              return place.object->is_dir() ? remove_directory(request, loc)
                                                            : remove_file(request, loc);
                            }));
}

int glfs_h_link(glfs_t* fs, glfs_object_t* linksrc, glfs_object_t* parent,
                const char* name) noexcept {
  if (!linksrc) return failed(EINVAL);
  return status_of(at_place(fs, parent, name, Last::leave,
                            [&](Request& request, const ResolvedPath& place) -> Result<Void> {
                              const Iatt object{.gfid = linksrc->gfid, .mode = linksrc->type};
                              return make_link(request, object, request.loc_of(place));
                            }));
}

int glfs_h_rename(glfs_t* fs, glfs_object_t* olddir, const char* oldname, glfs_object_t* newdir,
                  const char* newname) noexcept {
  return status_of(at_place(
      fs, olddir, oldname, Last::leave,
      [&](Request& request, const ResolvedPath& from) -> Result<Void> {
        TRY(const ResolvedPath to, request.find_from(directory_of(newdir), newname, Last::leave));
        if (from.name.empty() || to.name.empty()) return fail(Errno::inval);
        return gfapi::rename(request, request.loc_of(from), request.loc_of(to));
      }));
}

int glfs_h_replace(glfs_t* fs, glfs_object_t* olddir, const char* oldname, glfs_object_t* newdir,
                   const char* newname, glfs_object_t* expected) noexcept {
  if (!newname || (expected && expected->gfid.is_null())) return failed(EINVAL);
  if (expected && expected->type == S_IFDIR) return failed(EISDIR);
  const Result<Void> replaced = at_place(
      fs, olddir, oldname, Last::look,
      [&](Request& request, const ResolvedPath& from) -> Result<Void> {
        TRY(const ResolvedPath to, request.find_from(directory_of(newdir), newname, Last::leave));
        if (!from.object) return fail(Errno::noent);
        if (from.object->is_dir() || to.name.empty()) return fail(Errno::isdir);
        Rename move{.from = request.loc_of(from), .to = request.loc_of(to)};
        move.from.inode = request.inode(from.object->gfid, from.object->type());
        if (expected) move.to.inode = request.inode(expected->gfid, expected->type);
        move.xdata.set_gfid(replace_condition::key, expected ? expected->gfid : Gfid::null());
        TRY_VOID(request.send(move));
        return Void{};
      });
  if (expected && !replaced && replace_condition::is_refusal(replaced.error()))
    return failed(ESTALE);
  return status_of(replaced);
}

// --- Handles ------------------------------------------------------------------------------------

int glfs_h_close(glfs_object_t* object) noexcept {
  delete_object(object);
  return 0;
}
glfs_object_t* glfs_object_copy(glfs_object_t* src) noexcept {
  return src ? new_object(*src) : (failed(EINVAL), nullptr);
}

ssize_t glfs_h_extract_handle(glfs_object_t* object, unsigned char* handle, int len) noexcept {
  if (!object) return failed(EINVAL);
  if (!handle || len == 0) return GFAPI_HANDLE_LENGTH;
  if (len < GFAPI_HANDLE_LENGTH) return failed(ERANGE);
  std::memcpy(handle, object->gfid.bytes.data(), GFAPI_HANDLE_LENGTH);
  return GFAPI_HANDLE_LENGTH;
}

glfs_object_t* glfs_h_create_from_handle(glfs_t* fs, unsigned char* handle, int len,
                                         struct stat* stat) noexcept {
  if (!fs || !handle || len != GFAPI_HANDLE_LENGTH) return failed(EINVAL), nullptr;
  glfs_object wanted;
  std::memcpy(wanted.gfid.bytes.data(), handle, GFAPI_HANDLE_LENGTH);
  if (wanted.gfid.is_null()) return failed(EINVAL), nullptr;
  return return_object(fs, serve_object(fs, &wanted, look), stat);
}

// --- Attributes ---------------------------------------------------------------------------------

int glfs_h_stat(glfs_t* fs, glfs_object_t* object, struct stat* stat) noexcept {
  return return_attributes(fs, serve_object(fs, object, attributes_now), stat);
}
int glfs_h_getattrs(glfs_t* fs, glfs_object_t* object, struct stat* stat) noexcept {
  return return_attributes(fs, serve_object(fs, object, look), stat);
}
int glfs_h_setattrs(glfs_t* fs, glfs_object_t* object, struct stat* sb, int valid) noexcept {
  if (!sb) return failed(EINVAL);
  return status_of(serve_object(fs, object, [&](Request& request, const Iatt& target) {
    return apply(request, target, change_of(*sb, valid, request.volume().lane().wall_time()));
  }));
}
int glfs_h_truncate(glfs_t* fs, glfs_object_t* object, off_t offset) noexcept {
  if (offset < 0) return failed(EINVAL);
  return status_of(serve_object(fs, object, [&](Request& request, const Iatt& target) {
    return apply(
        request, target,
        {.to = {.size = static_cast<std::uint64_t>(offset)}, .valid = setattr_valid::size});
  }));
}
int glfs_h_access(glfs_t* fs, glfs_object_t* object, int mask) noexcept {
  return status_of(
      serve_object(fs, object, [&](Request& request, const Iatt& target) -> Result<Void> {
        Access ask{.loc = Loc::of(request.inode(target.gfid, target.type())),
                   .mask = static_cast<std::uint32_t>(mask)};
        TRY_VOID(request.send(ask));
        return Void{};
      }));
}
int glfs_h_statfs(glfs_t* fs, glfs_object_t* object, struct statvfs* stat) noexcept {
  if (!stat) return failed(EINVAL);
  return status_of(
      serve_object(fs, object, [&](Request& request, const Iatt& target) -> Result<Void> {
        Statfs ask{.loc = Loc::of(request.inode(target.gfid, target.type()))};
        TRY(const Statfs::Reply reply, request.send(ask));
        *stat = front::to_statvfs(reply.statfs);
        return Void{};
      }));
}
int glfs_h_readlink(glfs_t* fs, glfs_object_t* object, char* buf, size_t bufsiz) noexcept {
  return static_cast<int>(copy_text_out(serve_object(fs, object, link_text), buf, bufsiz));
}

int glfs_h_getxattrs(glfs_t* fs, glfs_object_t* object, const char* name, void* value,
                     size_t size) noexcept {
  return static_cast<int>(copy_out(serve_object(fs, object,
                                                [&](Request& request, const Iatt& target) {
                                                  return name ? xattr(request, target, name)
                                                              : xattr_names(request, target);
                                                }),
                                   value, size));
}
int glfs_h_setxattrs(glfs_t* fs, glfs_object_t* object, const char* name, const void* value,
                     size_t size, int flags) noexcept {
  return status_of(serve_object(fs, object, [&](Request& request, const Iatt& target) {
    return set_xattr(request, target, name, value, size, flags);
  }));
}
int glfs_h_removexattrs(glfs_t* fs, glfs_object_t* object, const char* name) noexcept {
  return status_of(serve_object(fs, object, [&](Request& request, const Iatt& target) {
    return remove_xattr(request, target, name);
  }));
}

// --- Data ---------------------------------------------------------------------------------------

glfs_fd_t* glfs_h_open(glfs_t* fs, glfs_object_t* object, int flags) noexcept {
  if (object && object->type == S_IFLNK) return failed(EINVAL), nullptr;
  return value_of<glfs_fd*>(serve_object(fs, object,
                                         [&](Request& request, const Iatt& target) {
                                           return open_handle(*fs, request, target, flags);
                                         }),
                            nullptr);
}
glfs_fd_t* glfs_h_opendir(glfs_t* fs, glfs_object_t* object) noexcept {
  return value_of<glfs_fd*>(serve_object(fs, object,
                                         [&](Request& request, const Iatt& target) {
                                           return open_directory(*fs, request, target);
                                         }),
                            nullptr);
}

ssize_t glfs_h_anonymous_read(glfs_t* fs, glfs_object_t* object, const void* buf, size_t count,
                              off_t offset) noexcept {
  if (offset < 0) return failed(EINVAL);
  if (object && (S_ISLNK(object->type) || S_ISFIFO(object->type) || S_ISSOCK(object->type)))
    return failed(EBADF);
  const auto reply = serve_object(fs, object, [&](Request& request, const Iatt& target) {
    const FdPtr fd = Fd::anonymous(request.inode(target.gfid, target.type()), O_RDONLY);
    return read_range(request, fd, static_cast<std::uint64_t>(offset), count);
  });
  if (!reply) return failed(reply.error());
  const iovec one{.iov_base = const_cast<void*>(buf), .iov_len = count};
  return static_cast<ssize_t>(scatter(reply->data, {&one, 1}));
}
size_t glfs_h_anonymous_write(glfs_t* fs, glfs_object_t* object, const void* buf, size_t count,
                              off_t offset) noexcept {
  if (offset < 0) return static_cast<size_t>(failed(EINVAL));
  const iovec one{.iov_base = const_cast<void*>(buf), .iov_len = count};
  const Payload data = gather({&one, 1});
  const auto written = serve_object(fs, object, [&](Request& request, const Iatt& target) {
    const FdPtr fd = Fd::anonymous(request.inode(target.gfid, target.type()), O_RDWR);
    return write_range(request, fd, static_cast<std::uint64_t>(offset), data);
  });
  return written ? written->bytes : static_cast<size_t>(failed(written.error()));
}

// --- Directories with handles -------------------------------------------------------------------

int glfs_xreaddirplus_r(glfs_fd_t* fd, uint32_t flags, glfs_xreaddirp_stat_t** xstat,
                        struct dirent* ext, struct dirent** res) noexcept {
  const FileUse directory(fd);
  if (!directory) return failed(EBADF);
  if (!xstat || !res) return failed(EINVAL);
  *res = nullptr;
  *xstat = nullptr;
  const auto entry = next_entry(*directory, flags != 0);
  if (!entry) return failed(entry.error());
  errno = 0;
  if (!*entry) return 0;
  if (!ext) ext = &directory->listing.last;
  fill(**entry, *ext);
  *res = ext;
  auto* found = make_freeable<glfs_xreaddirp_stat>();
  *xstat = found;
  const Iatt& stat = (*entry)->stat;
  if (!stat.is_valid()) return 0;
  const bool is_dot = (*entry)->name == "." || (*entry)->name == "..";
  found->flags =
      flags & (is_dot ? GFAPI_XREADDIRP_STAT : GFAPI_XREADDIRP_STAT | GFAPI_XREADDIRP_HANDLE);
  found->stat = stat_for_caller(directory->instance->volume_name(), stat);
  found->object = glfs_object::of(static_cast<glfs_t*>(directory->instance), stat);
  return static_cast<int>(found->flags);
}

struct stat* glfs_xreaddirplus_get_stat(glfs_xreaddirp_stat_t* xstat) noexcept {
  if (!xstat) return failed(EINVAL), nullptr;
  return xstat->flags & GFAPI_XREADDIRP_STAT ? &xstat->stat : nullptr;
}
glfs_object_t* glfs_xreaddirplus_get_object(glfs_xreaddirp_stat_t* xstat) noexcept {
  if (!xstat) return failed(EINVAL), nullptr;
  return xstat->flags & GFAPI_XREADDIRP_HANDLE ? &xstat->object : nullptr;
}

}  // extern "C"
