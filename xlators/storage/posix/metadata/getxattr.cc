// getxattr and fgetxattr: stored xattrs, listings and virtual xattrs.
#include <dirent.h>
#include <fcntl.h>
#include <unistd.h>

#include "core/process.h"
#include "protocol/local_file.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/backend/inventory.h"
#include "xlators/storage/posix/metadata/acl_text.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

constexpr std::string_view real_filename = "glusterfs.get_real_filename:";

/// The arguments of the offloaded part of one getxattr.
struct XattrQuery {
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

/// Returns the first name in the directory that matches, ignoring case.
Result<std::string> find_real_filename(const XattrQuery& query) {
  if (!query.target.is_dir()) return fail(Errno::notdir);
  const std::string wanted(query.name.substr(real_filename.size()));
  const OpenDir dir = open_dir_stream(".", query.target.fd());
  if (!dir) return fail(last_errno());
  for (errno = 0; const dirent* entry = ::readdir(dir.get()); errno = 0)
    if (::strcasecmp(entry->d_name, wanted.c_str()) == 0) return std::string(entry->d_name);
  return fail(errno == 0 ? Errno::nodata : last_errno());
}

/// Returns the object's path on the backend, or the path of its handle if no name is known.
std::string backend_path(const XattrQuery& query) {
  const Target& target = query.target;
  Result<std::string> path =
      gfid_to_path(query.brick, target.node(), target.before(), target.gfid(), "\n");
  if (!path) return query.brick.handle_path(target.gfid());
  return query.brick.path() + path->substr(0, path->find('\n'));
}

std::string pathinfo(const XattrQuery& query) {
  const Options& options = query.settings.options;
  const std::string& host = options.node_uuid_pathinfo && !options.glusterd_uuid.empty()
                                ? options.glusterd_uuid
                                : query.settings.hostname;
  return "<POSIX(" + query.brick.path() + "):" + host + ":" + backend_path(query) + ">";
}

/// Returns the value of a virtual xattr, or nothing if the name is that of an ordinary xattr.
std::optional<Result<DictValue>> read_virtual(const XattrQuery& query) {
  const std::string_view name = query.name;
  const Target& target = query.target;
  auto text = [](Result<std::string> value) -> Result<DictValue> {
    if (!value) return std::unexpected(value.error());
    return DictText{*std::move(value)};
  };
  if (name.starts_with("glusterfs.posix.default_acl"))
    return text(read_acl_text(target.node(), true));
  if (name.starts_with("glusterfs.posix.acl")) return text(read_acl_text(target.node(), false));
  if (name.starts_with(real_filename)) return text(find_real_filename(query));
  if (name == keys::open_fd_count.text)
    return DictValue(std::uint64_t{query.open_fds > 0 ? 1u : 0u});
  if (name == cache_epoch_keys::epoch.text) return text(query.brick.cache_epoch());
  if (name == locked_objects::disk_ctime.text)
    return text(std::to_string(target.before().st_ctime));
  if (is_pathinfo(name)) return text(pathinfo(query));
  if (name == "trusted.glusterfs.node-uuid") {
    if (query.settings.options.glusterd_uuid.empty()) return text(fail(Errno::nodata));
    return text(query.settings.options.glusterd_uuid);
  }
  if (name == "glusterfs.gfidtopath" || name == "glusterfs.gfid2path") {
    if (!query.settings.options.gfid2path && !target.is_dir()) return text(fail(Errno::nodata));
    return text(gfid_to_path(query.brick, target.node(), target.before(), target.gfid(),
                             query.settings.options.gfid2path_separator));
  }
  if (name == "glusterfs.ancestry.path")
    return text(ancestry_path(query.brick, target.node(), target.before(), target.gfid()));
  return {};
}

/// Reads a stored xattr. For mdata, returns the times that are still waiting to be written.
Result<std::string> read_stored(const Target& target, const std::string& name) {
  if (name == names::mdata)
    if (const std::optional<Mdata> times = target.object().times.unwritten())
      return times->encode();
  return target.node().get_xattr(name.c_str());
}

Result<Dict> read_one(const XattrQuery& query) {
  Dict dict;
  const bool is_hidden = (is_georep(query.name) && query.pid != pids::gsyncd) ||
                         is_gfid2path(query.name) || is_identity(query.name) ||
                         (query.name == names::mdata && !Call{.pid = query.pid}.is_internal());
  if (is_hidden) return fail(Errno::nodata);
  if (auto answer = read_virtual(query)) {
    if (!*answer) return std::unexpected(answer->error());
    dict.set(DictKey(query.name), **std::move(answer));
    return dict;
  }
  const std::string name(query.name);
  TRY(std::string value, read_stored(query.target, name));
  dict.set_bytes(DictKey(name), std::move(value));
  return dict;
}

Result<Dict> read_all(const XattrQuery& query) {
  TRY(std::vector<std::string> present, query.target.node().list_xattrs());
  if (query.target.object().times.is_dirty()) present.emplace_back(names::mdata);
  Dict dict;
  for (const std::string& name : present) {
    if (is_hidden_in_list(name, query.pid)) continue;
    if (Result<std::string> value = read_stored(query.target, name); value)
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
  const XattrQuery query{*brick_, settings, target, op.name_, call.pid, target.inode().open_fds()};
  return offload_brief([&]() -> Result<DictReply> {
    TRY_VOID(target.resolve());
    Result<Dict> dict = op.name_.empty() ? read_all(query) : read_one(query);
    if (!dict) return fail(dict.error().code, name(), std::move(dict.error().detail));
    DictReply reply{.dict = *std::move(dict)};
    if (has_request_keys(op.xdata)) {
      Node node = target.node().borrow();
      TRY(reply.xdata, answer({*brick_, settings, op.xdata}, node, target.before(), target.gfid(),
                              target.object().times.value()));
    }
    // This tells a client that the file has migrated, and that the xattrs are those left behind.
    if (is_linkto(target.before())) reply.xdata.set_iatt(keys::iatt_in_xattr, target.iatt());
    return reply;
  });
}

/// cost  2 syscalls; a listing 2 and 1 for each xattr; get_real_filename reads the directory
Result<Getxattr::Reply> Posix::serve(Call& call, Getxattr& op) {
  if (call.pid == pids::rebalance && op.name_.starts_with(inventory_keys::prefix)) {
    Result<std::string> inventory = offload([&] { return read_inventory(*brick_, op.name_); });
    if (!inventory) return raise(inventory.error().code);
    Getxattr::Reply reply;
    reply.dict.set_text(DictKey(op.name_), *std::move(inventory));
    return reply;
  }
  TRY(InodePtr inode, inode_of(call, op.loc));
  Target target(*this, std::move(inode), call);
  return get_xattrs(call, op, target);
}

/// Returns the process and descriptor through which a client on this host can read the open file.
Result<Fgetxattr::Reply> Posix::describe_local_file(Target& target) {
  if (!target.file()) return raise(Errno::opnotsupp);
  TRY_VOID(offload_brief([&] { return target.resolve_open(); }));
  check_write_back(target.gfid());
  if (!S_ISREG(target.before().st_mode) || writeback_errors_.loss_of(target.gfid()) != 0)
    return raise(Errno::opnotsupp);
  const LocalFile file{.pid = process_number(lane()),
                       .descriptor = target.fd(),
                       .device = target.before().st_dev,
                       .ino = target.before().st_ino};
  if (brick_->checksums().epochs().is_enabled()) return describe_checked_file(target, file);
  Fgetxattr::Reply reply;
  reply.dict.set_text(LocalFile::key, file.text());
  return reply;
}

/// cost  as getxattr
Result<Fgetxattr::Reply> Posix::serve(Call& call, Fgetxattr& op) {
  if (!op.fd) return raise(Errno::badf);
  Target target(*this, op.fd);
  if (op.name_ == LocalFile::key.text) return describe_local_file(target);
  return get_xattrs(call, op, target);
}

}  // namespace ashlar::posix
