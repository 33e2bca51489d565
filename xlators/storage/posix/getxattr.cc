// getxattr: names on disk, listings, and names that exist only as questions (spec/brick.md §13.2).
#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "core/process.h"
#include "protocol/local_file.h"
#include "protocol/rebalance_keys.h"
#include "protocol/recovery_keys.h"
#include "xlators/storage/posix/acl_text.h"
#include "xlators/storage/posix/back_refs.h"
#include "xlators/storage/posix/census.h"
#include "xlators/storage/posix/posix.h"
#include "xlators/storage/posix/xattrs.h"

namespace ashlar::posix {
namespace {

constexpr std::string_view real_filename = "glusterfs.get_real_filename:";

/// One getxattr in its offloaded part.
struct XattrQuestion {
  const Brick& brick;
  const Settings& settings;
  const Target& target;
  std::string_view name;
  std::int32_t pid;
  std::uint32_t open_fds;
};

bool is_pathinfo(std::string_view name) {
  return name.starts_with("trusted.glusterfs.pathinfo") || name.starts_with("glusterfs.pathinfo");
}

/// The first name in the directory that differs in case only.
Result<std::string> find_real_filename(const XattrQuestion& question) {
  if (!question.target.is_dir()) return fail(Errno::notdir);
  const std::string wanted(question.name.substr(real_filename.size()));
  const int fd = ::openat(question.target.fd(), ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
  if (fd < 0) return fail(last_errno());
  OpenDir dir(::fdopendir(fd));
  if (!dir) {
    ::close(fd);
    return fail(Errno::nomem);
  }
  for (errno = 0; const dirent* entry = ::readdir(dir.get()); errno = 0)
    if (::strcasecmp(entry->d_name, wanted.c_str()) == 0) return std::string(entry->d_name);
  return fail(errno == 0 ? Errno::nodata : last_errno());
}

/// Where the object lies on the backend: below the brick by its path if one is known, else by its
/// handle.
std::string backend_path(const XattrQuestion& question) {
  const Target& target = question.target;
  Result<std::string> path =
      gfid_to_path(question.brick, target.node(), target.before(), target.gfid(), "\n");
  if (!path) return question.brick.handle_path(target.gfid());
  return question.brick.path() + path->substr(0, path->find('\n'));
}

std::string pathinfo(const XattrQuestion& question) {
  const Options& options = question.settings.options;
  const std::string& host = options.node_uuid_pathinfo && !options.glusterd_uuid.empty()
                                ? options.glusterd_uuid
                                : question.settings.hostname;
  return "<POSIX(" + question.brick.path() + "):" + host + ":" + backend_path(question) + ">";
}

/// The answer to a name that is not on the disk; nothing when it is an ordinary one.
std::optional<Result<DictValue>> ask_virtual(const XattrQuestion& question) {
  const std::string_view name = question.name;
  const Target& target = question.target;
  auto text = [](Result<std::string> value) -> Result<DictValue> {
    if (!value) return std::unexpected(value.error());
    return DictText{*std::move(value)};
  };
  if (name.starts_with("glusterfs.posix.default_acl"))
    return text(read_acl_text(target.node(), true));
  if (name.starts_with("glusterfs.posix.acl")) return text(read_acl_text(target.node(), false));
  if (name.starts_with(real_filename)) return text(find_real_filename(question));
  if (name == keys::open_fd_count.text)
    return DictValue(std::uint64_t{question.open_fds > 0 ? 1u : 0u});
  if (name == cache_epoch_keys::epoch.text) return text(question.brick.cache_epoch());
  if (is_pathinfo(name)) return text(pathinfo(question));
  if (name == "trusted.glusterfs.node-uuid") {
    if (question.settings.options.glusterd_uuid.empty()) return text(fail(Errno::nodata));
    return text(question.settings.options.glusterd_uuid);
  }
  if (name == "glusterfs.gfidtopath" || name == "glusterfs.gfid2path") {
    if (!question.settings.options.gfid2path && !target.is_dir()) return text(fail(Errno::nodata));
    return text(gfid_to_path(question.brick, target.node(), target.before(), target.gfid(),
                             question.settings.options.gfid2path_separator));
  }
  if (name == "glusterfs.ancestry.path")
    return text(ancestry_path(question.brick, target.node(), target.before(), target.gfid()));
  return {};
}

/// Times that are due to be written count as written.
Result<std::string> read_stored(const Target& target, const std::string& name) {
  if (name == names::mdata)
    if (const std::optional<Mdata> times = target.object().times.unwritten())
      return times->encode();
  return target.node().get_xattr(name.c_str());
}

Result<Dict> read_one(const XattrQuestion& question) {
  Dict dict;
  const bool is_hidden = (is_georep(question.name) && question.pid != pids::gsyncd) ||
                         is_gfid2path(question.name) || is_identity(question.name) ||
                         (question.name == names::mdata && question.pid >= 0);
  if (is_hidden) return fail(Errno::nodata);
  if (auto answer = ask_virtual(question)) {
    if (!*answer) return std::unexpected(answer->error());
    dict.set(DictKey(question.name), **std::move(answer));
    return dict;
  }
  const std::string name(question.name);
  Result<std::string> value = read_stored(question.target, name);
  if (!value) return std::unexpected(value.error());
  dict.set_bytes(DictKey(name), *std::move(value));
  return dict;
}

Result<Dict> read_all(const XattrQuestion& question) {
  TRY(std::vector<std::string> present, question.target.node().list_xattrs());
  if (question.target.object().times.is_dirty()) present.emplace_back(names::mdata);
  Dict dict;
  for (const std::string& name : present) {
    if (is_hidden_in_list(name, question.pid)) continue;
    if (Result<std::string> value = read_stored(question.target, name); value)
      dict.set_bytes(DictKey(name), *std::move(value));
    else if (value.error().code != Errno::nodata)
      return std::unexpected(value.error());
  }
  return dict;
}

}  // namespace

template <class F>
Result<DictReply> Posix::get_xattrs(Call& call, F& op, Target& target) {
  const Settings& settings = *settings_;
  const XattrQuestion question{*brick_,  settings, target,
                               op.name_, call.pid, target.inode().open_fds()};
  return offload_brief([&]() -> Result<DictReply> {
    TRY_VOID(target.resolve());
    Result<Dict> dict = op.name_.empty() ? read_all(question) : read_one(question);
    if (!dict) return fail(dict.error().code, name(), std::move(dict.error().detail));
    DictReply reply{.dict = *std::move(dict)};
    if (has_questions(op.xdata)) {
      Node node = target.node().borrow();
      TRY(reply.xdata, answer({*brick_, settings, op.xdata}, node, target.before(), target.gfid(),
                              target.object().times.value()));
    }
    return reply;
  });
}

/// cost  2 syscalls; a listing 2 and 1 for each xattr; get_real_filename reads the directory
Result<Getxattr::Reply> Posix::serve(Call& call, Getxattr& op) {
  if (call.pid == pids::rebalance && op.name_.starts_with(inventory_keys::prefix)) {
    Result<std::string> told = offload([&] { return take_census(*brick_, op.name_); });
    if (!told) return raise(told.error().code);
    Getxattr::Reply reply;
    reply.dict.set_text(DictKey(op.name_), *std::move(told));
    return reply;
  }
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode));
  return get_xattrs(call, op, target);
}

/// Where a client on this host finds the open file.
Result<Fgetxattr::Reply> Posix::tell_near_file(Target& target) {
  if (!target.file()) return raise(Errno::opnotsupp);
  TRY_VOID(offload_brief([&] { return target.resolve_open(); }));
  if (!S_ISREG(target.before().st_mode)) return raise(Errno::opnotsupp);
  const LocalFile file{.pid = process_number(lane()),
                       .descriptor = target.fd(),
                       .device = target.before().st_dev,
                       .ino = target.before().st_ino};
  Fgetxattr::Reply reply;
  reply.dict.set_text(LocalFile::key, file.text());
  return reply;
}

/// cost  as getxattr
Result<Fgetxattr::Reply> Posix::serve(Call& call, Fgetxattr& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  if (op.name_ == LocalFile::key.text) return tell_near_file(target);
  return get_xattrs(call, op, target);
}

}  // namespace ashlar::posix
