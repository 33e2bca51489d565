// The calls of GlusterFS 11 that resolve a path from an open directory, as openat(2) and its
// relatives do. Samba uses them if it was built for that release.
#include <fcntl.h>
#include <unistd.h>

#include <string>
#include <type_traits>
#include <utility>

#include "client/libgfapi/calls/attributes.h"
#include "client/libgfapi/calls/names.h"
#include "client/libgfapi/calls/opening.h"

namespace ashlar::gfapi {
namespace {

/// A path, and the open directory at which it starts unless it is absolute.
struct RelativePath {
  glfs_fd_t* directory;
  const char* path;

  /// errors  badf: the directory was closed · as Request::find
  Result<ResolvedPath> find(Request& request, Request::Last last) const {
    if (path == nullptr || *path == '/') return request.find(path, last);
    if (*path == '\0') return fail(Errno::noent);
    TRY(const FdPtr fd, request.use(*directory));
    if (!directory->is_dir) return fail(Errno::notdir);
    return request.find_from(fd->gfid(), path, last);
  }

  /// `flags` may have AT_SYMLINK_NOFOLLOW and AT_EMPTY_PATH.
  Result<Iatt> object(Request& request, int flags) const {
    if ((flags & AT_EMPTY_PATH) != 0 && path != nullptr && *path == '\0') {
      TRY(const FdPtr fd, request.use(*directory));
      return attributes_of(request, fd);
    }
    const bool follows = (flags & AT_SYMLINK_NOFOLLOW) == 0;
    TRY(const ResolvedPath place,
        find(request, follows ? Request::Last::follow : Request::Last::look));
    if (!place.object) return fail(Errno::noent);
    return *place.object;
  }

  /// As Request::name_at.
  Result<Loc> name(Request& request, Errno nameless) const {
    TRY(const ResolvedPath place, find(request, Request::Last::leave));
    if (place.name.empty()) return fail(nameless);
    return request.loc_of(place);
  }

  /// Runs `body(Request&)` as a call on a path, and keeps the directory open meanwhile.
  template <class F>
  std::invoke_result_t<F&, Request&> serve(F&& body) const {
    const FileUse file(directory);
    if (!file) return fail(Errno::badf);
    return file->instance->serve_name(body);
  }

  /// Runs `body(Request&, Loc)` on the last component.
  template <class F>
  int with_name(Errno nameless, F&& body) const {
    return status_of(serve([&](Request& request) -> Result<Void> {
      TRY(Loc loc, name(request, nameless));
      TRY_VOID(body(request, std::move(loc)));
      return Void{};
    }));
  }

  /// Runs `body(Request&, const Iatt&)` on the object.
  template <class F>
  int with_object(int flags, F&& body) const {
    if ((flags & ~(AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH | AT_NO_AUTOMOUNT)) != 0)
      return failed(EINVAL);
    return status_of(serve([&](Request& request) -> Result<Void> {
      TRY(const Iatt found, object(request, flags));
      return body(request, found);
    }));
  }
};

/// errors  badf · xdev: the two directories belong to different instances
Result<Void> check_same_instance(const FileUse& one, glfs_fd_t* other) {
  const FileUse second(other);
  if (!one || !second) return fail(Errno::badf);
  if (one->instance != second->instance) return fail(Errno::xdev);
  return Void{};
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

glfs_fd_t* glfs_openat(glfs_fd_t* dir, const char* path, int flags, mode_t mode) noexcept {
  const RelativePath at{dir, path};
  const bool creates = (flags & (O_CREAT | O_PATH)) == O_CREAT;
  const bool follows = (flags & O_NOFOLLOW) == 0 && !(creates && (flags & O_EXCL) != 0);
  const auto open = [&](Request& request) -> Result<glfs_fd*> {
    TRY(const ResolvedPath place,
        at.find(request, follows ? Request::Last::follow : Request::Last::look));
    if (creates) {
      TRY(const Created made, create_at(*dir->instance, request, place, flags, mode));
      return made.file;
    }
    if (!place.object) return fail(Errno::noent);
    return open_object(*dir->instance, request, *place.object, flags);
  };
  return value_of<glfs_fd*>(at.serve(open), nullptr);
}

int glfs_fstatat(glfs_fd_t* dir, const char* path, struct stat* buf, int flags) noexcept {
  return RelativePath{dir, path}.with_object(
      flags, [&](Request& request, const Iatt& object) -> Result<Void> {
        if (buf != nullptr) *buf = stat_for_caller(request.volume(), object);
        return Void{};
      });
}

// A caller has only one identity here, so AT_EACCESS makes no difference.
int glfs_faccessat(glfs_fd_t* dir, const char* path, int mode, int flags) noexcept {
  return RelativePath{dir, path}.with_object(
      flags & ~AT_EACCESS, [&](Request& request, const Iatt& object) -> Result<Void> {
        Access ask{.loc = Loc::of(request.inode(object.gfid, object.type())),
                   .mask = static_cast<std::uint32_t>(mode)};
        if (mode != F_OK) TRY_VOID(request.send(ask));
        return Void{};
      });
}

int glfs_fchmodat(glfs_fd_t* dir, const char* path, mode_t mode, int flags) noexcept {
  return RelativePath{dir, path}.with_object(
      flags, [&](Request& request, const Iatt& object) -> Result<Void> {
        if (object.is_link()) return fail(Errno::opnotsupp);
        return apply(request, object, change_of_mode(mode));
      });
}

int glfs_fchownat(glfs_fd_t* dir, const char* path, uid_t uid, gid_t gid, int flags) noexcept {
  return RelativePath{dir, path}.with_object(flags, [&](Request& request, const Iatt& object) {
    return apply(request, object, change_of_owner(uid, gid));
  });
}

int glfs_readlinkat(glfs_fd_t* dir, const char* path, char* buf, size_t bufsiz) noexcept {
  const RelativePath at{dir, path};
  const Result<std::string> text = at.serve([&](Request& request) -> Result<std::string> {
    TRY(const Iatt object, at.object(request, AT_SYMLINK_NOFOLLOW | AT_EMPTY_PATH));
    return link_text(request, object);
  });
  return static_cast<int>(copy_text_out(text, buf, bufsiz));
}

int glfs_mkdirat(glfs_fd_t* dir, const char* path, mode_t mode) noexcept {
  return RelativePath{dir, path}.with_name(Errno::exist, [&](Request& request, Loc loc) {
    return make_directory(request, std::move(loc), mode);
  });
}

int glfs_mknodat(glfs_fd_t* dir, const char* path, mode_t mode, dev_t dev) noexcept {
  return RelativePath{dir, path}.with_name(Errno::exist, [&](Request& request, Loc loc) {
    return make_node(request, std::move(loc), mode, dev);
  });
}

int glfs_symlinkat(const char* text, glfs_fd_t* dir, const char* path) noexcept {
  return RelativePath{dir, path}.with_name(Errno::exist, [&](Request& request, Loc loc) {
    return make_symlink(request, std::move(loc), text);
  });
}

int glfs_unlinkat(glfs_fd_t* dir, const char* path, int flags) noexcept {
  if (flags == AT_REMOVEDIR)
    return RelativePath{dir, path}.with_name(Errno::inval, remove_directory);
  if (flags != 0) return failed(EINVAL);
  return RelativePath{dir, path}.with_name(Errno::isdir, remove_file);
}

int glfs_linkat(glfs_fd_t* olddir, const char* oldpath, glfs_fd_t* newdir, const char* newpath,
                int flags) noexcept {
  if ((flags & ~(AT_SYMLINK_FOLLOW | AT_EMPTY_PATH)) != 0) return failed(EINVAL);
  const FileUse source(olddir);
  if (const Result<Void> same = check_same_instance(source, newdir); !same)
    return failed(same.error());
  const int lookup_flags = (flags & AT_SYMLINK_FOLLOW) != 0 ? flags : flags | AT_SYMLINK_NOFOLLOW;
  return RelativePath{newdir, newpath}.with_name(
      Errno::exist, [&](Request& request, Loc to) -> Result<Void> {
        const RelativePath from{olddir, oldpath};
        TRY(const Iatt object, from.object(request, lookup_flags));
        return make_link(request, object, std::move(to));
      });
}

int glfs_renameat(glfs_fd_t* olddir, const char* oldpath, glfs_fd_t* newdir,
                  const char* newpath) noexcept {
  const FileUse source(olddir);
  if (const Result<Void> same = check_same_instance(source, newdir); !same)
    return failed(same.error());
  return RelativePath{newdir, newpath}.with_name(
      Errno::busy, [&](Request& request, Loc to) -> Result<Void> {
        const RelativePath from{olddir, oldpath};
        TRY(Loc loc, from.name(request, Errno::busy));
        return rename(request, std::move(loc), std::move(to));
      });
}

// The RENAME fop has no flags. For a file, glfs_h_replace does what RENAME_NOREPLACE would.
int glfs_renameat2(glfs_fd_t* olddir, const char* oldpath, glfs_fd_t* newdir, const char* newpath,
                   int flags) noexcept {
  return flags == 0 ? glfs_renameat(olddir, oldpath, newdir, newpath) : failed(EINVAL);
}

}  // extern "C"
