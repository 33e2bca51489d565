// Decodes the value of glusterfs.gfid.newfile, and sends the fop that creates the object.
#include "xlators/mount/fuse/ops/new_file.h"

#include <sys/stat.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "core/manual.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/keys.h"

namespace ashlar::fuse {
namespace {

struct NewFile {
  std::uint32_t uid = 0, gid = 0, type = 0, mode = 0, device = 0, umask = 0;
  Gfid gfid;
  std::string name, target;
};

/// Reads big-endian numbers and NUL-terminated strings.
struct NewFileReader {
  std::string_view rest;
  bool is_short = false;

  std::string_view take(std::size_t size) {
    is_short = is_short || size > rest.size();
    const std::string_view taken = rest.substr(0, size);
    rest.remove_prefix(taken.size());
    return taken;
  }
  std::uint32_t number() { return static_cast<std::uint32_t>(from_big_endian(take(4))); }
  std::string text() {
    std::string value(take(rest.find('\0')));
    take(1);
    return value;
  }
};

Result<NewFile> decode_new_file(std::string_view value) {
  NewFileReader in{value};
  NewFile file;
  file.uid = in.number();
  file.gid = in.number();
  file.gfid = Gfid::parse(in.text()).value_or(Gfid::null());
  file.type = in.number() & S_IFMT;
  file.name = in.text();
  if (S_ISLNK(file.type)) {
    file.target = in.text();
  } else {
    file.mode = in.number() & 07777;
    if (!S_ISDIR(file.type)) file.device = in.number();
    file.umask = in.number() & 0777;
  }
  constexpr std::uint32_t types[] = {S_IFREG, S_IFDIR, S_IFLNK, S_IFIFO,
                                     S_IFCHR, S_IFBLK, S_IFSOCK};
  const bool is_name = !file.name.empty() && file.name != "." && file.name != ".." &&
                       file.name.find('/') == std::string::npos;
  if (in.is_short || !in.rest.empty() || file.gfid.is_null() || !is_name ||
      std::ranges::count(types, file.type) == 0)
    return fail(Errno::inval, "fuse",
                "the value of glusterfs.gfid.newfile is malformed; see " ASHLAR_DOC_DIR
                "docs/guide/mounting.md");
  return file;
}

/// Two objects with one gfid would be taken for each other.
Result<Void> check_gfid_is_free(Request& request, const Gfid& gfid) {
  Lookup op{.loc = Loc::of(request.graph().inodes().intern(gfid))};
  const Result<Lookup::Reply> found = request.graph().top().fop(request.call(), op);
  if (is_gone(found)) return Void{};
  return std::unexpected(found ? Error(Errno::exist) : found.error());
}

template <class F>
Result<Void> send_new_file(Request& request, const NewFile& file, F op) {
  op.xdata.set_gfid(keys::gfid_req, file.gfid);
  // The object gets its owner from the call. That owner need not have access to the directory.
  Call call = request.call();
  call.uid = file.uid;
  call.gid = file.gid;
  call.time_flags |= caller_flags::privileges;
  TRY_VOID(request.graph().top().fop(call, op));
  return Void{};
}

}  // namespace

Result<Void> create_with_gfid(Request& request, fuse_ino_t parent, std::string_view value) {
  if (request.call().uid != 0) return fail(Errno::perm);
  TRY(const NewFile file, decode_new_file(value));
  TRY(const Loc loc, request.loc(parent, file.name));
  if (!loc.parent->is_dir()) return fail(Errno::notdir);
  TRY_VOID(check_gfid_is_free(request, file.gfid));
  const std::uint32_t mode = file.mode & ~file.umask;
  if (S_ISDIR(file.type))
    TRY_VOID(send_new_file(request, file, Mkdir{.loc = loc, .mode = mode}));
  else if (S_ISLNK(file.type))
    TRY_VOID(send_new_file(request, file, Symlink{.loc = loc, .linkname = file.target}));
  else
    TRY_VOID(send_new_file(request, file,
                           Mknod{.loc = loc, .dev = file.device, .mode = file.type | mode}));
  request.bridge().outdate(loc.pargfid());
  request.bridge().invalidator_.entry(parent, file.name);
  request.done();
  return Void{};
}

}  // namespace ashlar::fuse
