// The calls that create, rename and remove names by path, and those for the working directory.
#include "client/libgfapi/calls/names.h"

#include <algorithm>
#include <climits>
#include <cstring>

#include "client/libgfapi/abi/memory.h"

namespace ashlar::gfapi {

Result<Iatt> make_directory(Request& request, Loc loc, mode_t mode) {
  Mkdir make{.loc = std::move(loc), .mode = mode & 07777, .xdata = request.new_gfid_xdata()};
  TRY(const Mkdir::Reply reply, request.send(make));
  return reply.stat;
}

Result<Iatt> make_node(Request& request, Loc loc, mode_t mode, dev_t device) {
  if ((mode & S_IFMT) == 0) mode |= S_IFREG;
  Mknod make{.loc = std::move(loc), .dev = device, .mode = mode, .xdata = request.new_gfid_xdata()};
  TRY(const Mknod::Reply reply, request.send(make));
  return reply.stat;
}

Result<Iatt> make_symlink(Request& request, Loc loc, const char* text) {
  if (!text || *text == '\0') return fail(Errno::noent);
  Symlink make{.loc = std::move(loc), .linkname = text, .xdata = request.new_gfid_xdata()};
  TRY(const Symlink::Reply reply, request.send(make));
  return reply.stat;
}

Result<Void> make_link(Request& request, const Iatt& object, Loc to) {
  if (object.is_dir()) return fail(Errno::isdir);
  to.inode = request.inode(object.gfid, object.type());
  Link make{.from = Loc::of(to.inode), .to = std::move(to)};
  TRY_VOID(request.send(make));
  return Void{};
}

Result<Void> remove_file(Request& request, Loc loc) {
  Unlink remove{.loc = std::move(loc)};
  TRY_VOID(request.send(remove));
  return Void{};
}

Result<Void> remove_directory(Request& request, Loc loc) {
  Rmdir remove{.loc = std::move(loc)};
  TRY_VOID(request.send(remove));
  return Void{};
}

Result<Void> rename(Request& request, Loc from, Loc to) {
  Rename move{.from = std::move(from), .to = std::move(to)};
  TRY(const Rename::Reply moved, request.send(move));
  Trail& working = request.volume().working_directory;
  if (std::ranges::none_of(working, [&](const auto& step) { return step.gfid == moved.stat.gfid; }))
    return Void{};
  // The rename has succeeded even if the new path is unknown. Relative paths then still work.
  const Gfid directory = working.back().gfid;
  Result<Trail> now = request.trail_of(directory);
  if (now && !working.empty() && working.back().gfid == directory) working = *std::move(now);
  return Void{};
}

Result<std::string> link_text(Request& request, const Iatt& object) {
  if (!object.is_link()) return fail(Errno::inval);
  Readlink read{.loc = Loc::of(request.inode(object.gfid, object.type())), .size = PATH_MAX};
  TRY(Readlink::Reply reply, request.send(read));
  return std::move(reply.path);
}

ssize_t copy_text_out(const Result<std::string>& text, char* buffer, std::size_t size) {
  if (!text) return failed(text.error());
  if (!buffer) return failed(EINVAL);
  return static_cast<ssize_t>(text->copy(buffer, size));
}

namespace {

/// Runs `body(Request&, Loc)` on the last component of the path. `nameless` is the error for a path
/// without one, such as "/".
template <class F>
int at_name(glfs_t* fs, const char* path, Errno nameless, F&& body) {
  if (!fs) return failed(EINVAL);
  return status_of(fs->serve_name([&](Request& request) -> Result<Void> {
    TRY(Loc loc, request.name_at(path, nameless));
    TRY_VOID(body(request, std::move(loc)));
    return Void{};
  }));
}

std::string text_of(const Trail& trail) {
  std::string path;
  for (const Step& step : trail) path += "/" + step.name;
  return path.empty() ? "/" : path;
}

/// Returns the directories from the root down to and including the one that `path` names.
Result<Trail> trail_to(Request& request, const char* path) {
  TRY(ResolvedPath place, request.find(path, Request::Last::follow));
  if (!place.object) return fail(Errno::noent);
  if (!place.object->is_dir()) return fail(Errno::notdir);
  if (!place.name.empty())
    place.trail.push_back({.gfid = place.object->gfid, .name = std::move(place.name)});
  return std::move(place.trail);
}

Result<std::string> real_path(glfs_t* fs, const char* path) {
  if (!fs) return fail(Errno::inval);
  return fs->serve_name([&](Request& request) -> Result<std::string> {
    TRY(ResolvedPath place, request.find(path, Request::Last::follow));
    if (!place.object) return fail(Errno::noent);
    if (!place.name.empty())
      place.trail.push_back({.gfid = place.object->gfid, .name = std::move(place.name)});
    return text_of(place.trail);
  });
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

int glfs_mkdir(glfs_t* fs, const char* path, mode_t mode) noexcept {
  return at_name(fs, path, Errno::exist, [&](Request& request, Loc loc) {
    return make_directory(request, std::move(loc), mode);
  });
}
int glfs_mknod(glfs_t* fs, const char* path, mode_t mode, dev_t dev) noexcept {
  return at_name(fs, path, Errno::exist, [&](Request& request, Loc loc) {
    return make_node(request, std::move(loc), mode, dev);
  });
}
int glfs_symlink(glfs_t* fs, const char* oldpath, const char* newpath) noexcept {
  return at_name(fs, newpath, Errno::exist, [&](Request& request, Loc loc) {
    return make_symlink(request, std::move(loc), oldpath);
  });
}
int glfs_unlink(glfs_t* fs, const char* path) noexcept {
  return at_name(fs, path, Errno::isdir, remove_file);
}
int glfs_rmdir(glfs_t* fs, const char* path) noexcept {
  return at_name(fs, path, Errno::inval, remove_directory);
}
int glfs_rename(glfs_t* fs, const char* oldpath, const char* newpath) noexcept {
  return at_name(fs, oldpath, Errno::busy, [&](Request& request, Loc from) -> Result<Void> {
    TRY(Loc to, request.name_at(newpath, Errno::busy));
    return rename(request, std::move(from), std::move(to));
  });
}
int glfs_link(glfs_t* fs, const char* oldpath, const char* newpath) noexcept {
  return at_name(fs, newpath, Errno::exist, [&](Request& request, Loc to) -> Result<Void> {
    TRY(const Iatt object, request.object_at(oldpath, false));
    return make_link(request, object, std::move(to));
  });
}

ssize_t glfs_readlink(glfs_t* fs, const char* path, char* buf, size_t bufsiz) noexcept {
  if (!fs) return failed(EINVAL);
  return copy_text_out(fs->serve_name([&](Request& request) -> Result<std::string> {
    TRY(const Iatt object, request.object_at(path, false));
    return link_text(request, object);
  }),
                       buf, bufsiz);
}

int glfs_chdir(glfs_t* fs, const char* path) noexcept {
  if (!fs) return failed(EINVAL);
  return status_of(fs->serve_name([&](Request& request) -> Result<Void> {
    TRY(request.volume().working_directory, trail_to(request, path));
    return Void{};
  }));
}

int glfs_fchdir(glfs_fd_t* fd) noexcept {
  return status_of(serve_file(fd, [&](Request& request, const FdPtr& open) -> Result<Void> {
    if (!open->inode()->is_dir()) return fail(Errno::notdir);
    TRY(request.volume().working_directory, request.trail_of(open->gfid()));
    return Void{};
  }));
}

char* glfs_getcwd(glfs_t* fs, char* buf, size_t size) noexcept {
  if (!fs || !buf || size < 2) return failed(EINVAL), nullptr;
  const Result<std::string> path = fs->serve([&](Request& request) -> Result<std::string> {
    return text_of(request.volume().working_directory);
  });
  if (!path) return failed(path.error()), nullptr;
  if (path->size() >= size) return failed(ERANGE), nullptr;
  std::memcpy(buf, path->c_str(), path->size() + 1);
  return buf;
}

char* glfs_realpath(glfs_t* fs, const char* path, char* resolved_path) noexcept {
  const Result<std::string> found = real_path(fs, path);
  if (!found) return failed(found.error()), nullptr;
  if (found->size() > PATH_MAX) return failed(ENAMETOOLONG), nullptr;
  if (!resolved_path) return make_freeable_text(*found);
  std::memcpy(resolved_path, found->c_str(), found->size() + 1);
  return resolved_path;
}

}  // extern "C"
