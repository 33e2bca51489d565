// Resolves a request's nodeids and handles, sends its reply, and maintains the handle table.
#include "xlators/mount/fuse/request.h"

#include <fcntl.h>
#include <sys/sysmacros.h>

#include <algorithm>

#include "core/check.h"
#include "core/runtime/network_transfers.h"
#include "core/runtime/transfer.h"
#include "xlators/mount/front/posix_forms.h"
#include "xlators/mount/front/request_hold.h"
#include "xlators/mount/front/setid.h"
#include "xlators/mount/fuse/identity/ancestry.h"
#include "xlators/mount/fuse/open_reply.h"

namespace ashlar::fuse {
namespace {

constexpr std::size_t name_bytes_max = 255;

// The kernel drops a reply with an errno that it does not know, and the caller would hang.
int kernel_errno(Errno code) {
  const int value = static_cast<int>(code);
  return value >= 0 && value < 512 ? value : EIO;
}

/// Any thread.
void reply_with(fuse_req_t request, const Payload& payload) {
  const std::vector<IoBuf>& buffers = payload.buffers();
  if (buffers.size() <= 1) {
    fuse_reply_buf(request,
                   buffers.empty() ? nullptr : reinterpret_cast<const char*>(buffers[0].data()),
                   payload.size());
    return;
  }
  std::vector<iovec> segments;
  payload.append_iovecs(segments);
  fuse_reply_iov(request, segments.data(), static_cast<int>(segments.size()));
}

}  // namespace

Request::Request(fuse_req_t request)
    : request_(request),
      bridge_(*static_cast<Bridge*>(fuse_req_userdata(request))),
      received_(*bridge_.current_request_),
      thread_(fuse_req_ctx(request)->pid),
      began_(bridge_.lane_.now()),
      asked_(began_) {
  const fuse_ctx& context = *fuse_req_ctx(request);
  call_.uid = context.uid;
  call_.gid = context.gid;
  call_.pid = bridge_.options_.client_pid.value_or(context.pid);
  call_.lk_owner = LkOwner::from_number(static_cast<std::uint32_t>(context.pid));
  umask_ = context.umask;
  ++bridge_.request_count_;
  caller_.identify(context.pid);
  bridge_.retries_.request_began(thread_);
  join_graph();
  bridge_.split_appends_.await_parts_before(received_.text());
}

Request::~Request() {
  check(replied_, "every request is replied to");
  bridge_.retries_.request_ended(thread_, began_);
  leave_graph();
}

void Request::join_graph() {
  front::await_graph(bridge_.lane_, bridge_.switched_, bridge_.switching_, bridge_.held_until_,
                     [this] { return bridge_.mapped_writes_.may_wait_for(received_.text()); });
  use_ = bridge_.graph_.get();
  ++use_->in_flight;
}

void Request::leave_graph() { use_->left(); }

Fiber& Request::spawn_background(Task work) {
  ++use_->in_flight;
  return bridge_.requests_.spawn([use = use_, work = std::move(work)]() mutable {
    work();
    work = {};  // drop its references before the graph can be stopped
    use->left();
  });
}

void Request::change_graph() {
  leave_graph();
  join_graph();
}

Result<InodePtr> Request::inode(fuse_ino_t id) {
  if (MetaNodes::owns(id)) return ashlar::fail(Errno::perm);
  Node* node = bridge_.nodes_.find(id);
  if (!node) return ashlar::fail(Errno::stale, "fuse", fmt::format("unknown nodeid {}", id));
  if (node->kind == Node::Kind::aux_gfid_dir) return ashlar::fail(Errno::perm);
  InodePtr inode = node->inode;
  // A graph switch began while this request was in flight. The request completes on the old graph.
  if (&inode->table() != &graph().inodes())
    return graph().inodes().intern(inode->gfid(), inode->type());
  if (node->is_resolved) return inode;
  Lookup lookup{.loc = Loc::of(inode)};
  Result<Lookup::Reply> found = graph().top().fop(call_, lookup);
  // The request itself decides what a removed object means: it may still be open.
  if (is_gone(found)) return inode;
  if (!found) return std::unexpected(std::move(found).error());
  if (Node* still = bridge_.nodes_.find(id); still && still->inode == inode)
    still->is_resolved = true;
  return inode;
}

Result<FdPtr> Request::fd(const fuse_file_info* info) const {
  Handle* handle = info ? bridge_.find_handle(info->fh) : nullptr;
  if (handle && handle->awaits_brick) {
    bridge_.reopener_.reopen_now(graph(), handle->id);
    handle = bridge_.find_handle(info->fh);
  }
  // Of the requests for a file that the kernel has opened alone, only changes come here.
  if (!handle) return ashlar::fail(bridge_.skips_opens_ ? Errno::rofs : Errno::badf);
  if (handle->broken != Errno::ok) return ashlar::fail(handle->refusal());
  const Inode& inode = *handle->fd->inode();
  if (&inode.table() != &graph().inodes())
    return Fd::anonymous(graph().inodes().intern(inode.gfid(), inode.type()), handle->fd->flags());
  return handle->fd;
}

bool Request::lacks_handle(const fuse_file_info* info) const {
  return bridge_.skips_opens_ && info && info->fh == 0;
}

Result<FdPtr> Request::fd_to_read(fuse_ino_t id, const fuse_file_info* info) {
  return lacks_handle(info) ? bridge_.implicit_opens_.fd_for(*this, id) : fd(info);
}

Error Request::gone_error(fuse_ino_t id, Error error) const {
  const Node* node = bridge_.nodes_.find(id);
  if (node && node->is_dir() && bridge_.retries_.has(thread_)) return error;
  return Error(Errno::stale);
}

FdPtr Request::open_fd(fuse_ino_t id, std::optional<int> flags) const {
  const Handle* handle = bridge_.find_handle_of(id, flags);
  const bool is_usable =
      handle && handle->broken == Errno::ok && &handle->fd->inode()->table() == &graph().inodes();
  return is_usable ? handle->fd : nullptr;
}

Result<Loc> Request::loc(fuse_ino_t parent, std::string_view name) {
  if (name.size() > name_bytes_max) return ashlar::fail(Errno::nametoolong);
  TRY(InodePtr directory, inode(parent));
  return Loc::of(std::move(directory), name);
}

InodePtr Request::directory_at(fuse_ino_t parent, std::string_view name) const {
  const Node* node = bridge_.nodes_.find_directory(parent, name);
  return node ? graph().inodes().intern(node->inode->gfid(), S_IFDIR) : InodePtr();
}

bool Request::revalidate(Inode* inode) {
  if (!inode) return false;
  Lookup lookup{.loc = Loc::of(InodePtr(inode))};
  return graph().top().fop(call_, lookup).has_value();
}

/// The threads of an NFS server act for many programs.
Result<Void> Request::check_caller_has_lost_no_lock() {
  LockGuard* const guard = LockGuard::find(graph().inodes());
  if (guard == nullptr || options().nfs_export) return Void{};
  const std::vector<std::int32_t> holders = guard->former_holders();
  if (holders.empty() || !offload([&] { return descends_from(thread_, holders); })) return Void{};
  return std::unexpected(LockGuard::refusal());
}

/// The caller may lack the right to read the directory.
Result<Void> Request::sync_names_in(const InodePtr& directory) {
  if (!bridge_.syncs_names_) return Void{};
  Call call = caller_flags::for_housekeeping({.pid = call_.pid});
  Opendir open{.loc = Loc::of(directory)};
  Result<Opendir::Reply> opened = graph().top().fop(call, open);
  if (is_gone(opened)) return Void{};  // another client has removed it since
  if (!opened) return std::unexpected(std::move(opened).error());
  Fsyncdir sync{.fd = opened->fd};
  TRY_VOID(graph().top().fop(call, sync));
  return Void{};
}

Dict Request::new_gfid_xdata() const {
  Dict xdata;
  xdata.set_gfid(keys::gfid_req, bridge_.new_gfid());
  return xdata;
}

void Request::fail(Errno code) {
  // The kernel gives a search up after any error but that for a missing ACL.
  if (code != Errno::ok && code != Errno::nodata) bridge_.name_searches_.end(thread_);
  if (replied_) return;
  replied_ = true;
  if (code == Errno::stale) bridge_.retries_.begin(thread_);
  fuse_reply_err(request_, kernel_errno(code));
}

/// The kernel is about to learn these attributes. Returns how long it may cache them, in seconds.
double Request::record_attributes(Node& node, const Iatt& stat) const {
  const double timeout_s = bridge_.cache_.grant_attributes(node, stat, asked_);
  node.pages.observe(stat);
  node.stat = stat;
  node.had_short_read = false;
  const bool has_setid = stat.is_regular() && (stat.mode & (S_ISUID | S_ISGID)) != 0;
  if (std::exchange(node.has_setid, has_setid) != has_setid) bridge_.recorder_.node_changed(node);
  return timeout_s;
}

Result<Void> Request::drop_setid(fuse_ino_t id) {
  Node* node = bridge_.nodes_.find(id);
  if (!node || !node->has_setid || caller_.keeps_setid()) return Void{};
  TRY(const InodePtr inode, this->inode(id));
  const auto has_fsetid = [this](const Iatt& file) { return caller_.has_fsetid_over(file); };
  TRY(const bool is_changed, front::clear_setid(graph().top(), call_, inode, has_fsetid));
  if (is_changed) bridge_.invalidator_.attributes_at_once(id);
  return Void{};
}

Result<fuse_entry_param> Request::enter(const Iatt& stat, fuse_ino_t parent,
                                        std::string_view name) {
  if (!stat.is_valid())
    return ashlar::fail(Errno::io, "fuse",
                        fmt::format("the attributes of {} have no gfid or no type", name));
  Node& node = bridge_.nodes_.enter(bridge_.inodes_->intern(stat));
  if (node.id != NodeTable::root_id && parent != 0) bridge_.nodes_.place(node, parent, name);
  if (parent != 0) bridge_.name_searches_.named(stat.gfid);
  fuse_entry_param entry{};
  entry.ino = node.id;
  entry.generation = node.generation;
  entry.attr = bridge_.to_stat(stat, node.id == NodeTable::root_id);
  entry.attr_timeout = record_attributes(node, stat);
  if (parent != 0)
    entry.entry_timeout = bridge_.cache_.grant_name(node, {parent, std::string(name)}, asked_);
  return entry;
}

Result<Void> Request::entry(const Iatt& stat, fuse_ino_t parent, std::string_view name) {
  TRY(const fuse_entry_param entry, enter(stat, parent, name));
  replied_ = true;
  if (fuse_reply_entry(request_, &entry) != 0) bridge_.nodes_.forget(entry.ino, 1);
  bridge_.trim_nodes();
  return Void{};
}

void Request::no_entry(fuse_ino_t parent, std::string_view name) {
  fuse_entry_param nothing{};
  nothing.entry_timeout = bridge_.cache_.grant_absence({parent, std::string(name)}, asked_);
  if (nothing.entry_timeout <= 0) return fail(Errno::noent);
  replied_ = true;
  fuse_reply_entry(request_, &nothing);
}

Result<Void> Request::created(const Iatt& stat, fuse_ino_t parent, std::string_view name, FdPtr fd,
                              fuse_file_info& info) {
  TRY(const fuse_entry_param entry, enter(stat, parent, name));
  const Handle& handle = bridge_.add_handle(entry.ino, std::move(fd), false, graph());
  info.fh = handle.id;
  choose_caching(bridge_, info);
  bridge_.recorder_.handle_changed(handle);
  replied_ = true;
  if (reply_to_create(request_, entry, info) != 0) {
    bridge_.drop_handle(info.fh);
    bridge_.nodes_.forget(entry.ino, 1);
  }
  bridge_.trim_nodes();
  return Void{};
}

void Request::record_parent(const Gfid& parent, const Iatt* stat) {
  const Nanos now = bridge_.lane_.now();
  if (stat && stat->gfid == parent)
    bridge_.parents_.changed(*stat, began_, now);
  else
    bridge_.parents_.outdated(parent, now);
}

bool Request::reply_from_recent_parents(fuse_ino_t id) {
  Node* node = bridge_.nodes_.find(id);
  if (!node || !node->inode || !node->inode->is_dir()) return false;
  using Seconds = std::chrono::duration<double>;
  const auto timeout = std::chrono::duration_cast<Nanos>(Seconds(options().attribute_timeout_s));
  const Nanos oldest = std::max(began_ - timeout, bridge_.cache_.locked_at());
  const Iatt* stat = bridge_.parents_.find(node->inode->gfid(), oldest, asked_);
  if (!stat) return false;
  replied_ = true;
  const struct stat attributes = bridge_.to_stat(*stat, id == NodeTable::root_id);
  const double left_s = record_attributes(*node, *stat) - Seconds(began_ - asked_).count();
  fuse_reply_attr(request_, &attributes, std::max(0.0, left_s));
  return true;
}

void Request::attributes(const Iatt& stat, fuse_ino_t id) {
  replied_ = true;
  Node* node = bridge_.nodes_.find(id);
  const struct stat attributes = bridge_.to_stat(stat, id == NodeTable::root_id);
  fuse_reply_attr(request_, &attributes, node ? record_attributes(*node, stat) : 0);
}

void Request::attributes_of_removed(const Node& node) {
  replied_ = true;
  struct stat attributes = bridge_.to_stat(node.stat);
  attributes.st_nlink = 0;
  fuse_reply_attr(request_, &attributes, 0);
}

void Request::opened(const fuse_file_info& info) {
  if (const Handle* handle = bridge_.find_handle(info.fh))
    bridge_.recorder_.handle_changed(*handle);
  replied_ = true;
  if (reply_to_open(request_, info) != 0) bridge_.drop_handle(info.fh);
}

void Request::data(const Payload& payload) {
  replied_ = true;
  // A request that is alone would only wait longer, because the lane has nothing else to do.
  if (payload.size() >= transfer_bytes_min && bridge_.requests_.size() > 1 &&
      network_transfers::are_recent())
    offload_transfer([&] { reply_with(request_, payload); });
  else
    reply_with(request_, payload);
}

void Request::bytes(std::string_view text) {
  replied_ = true;
  fuse_reply_buf(request_, text.data(), text.size());
}

// --- Bridge: state that requests share ----------------------------------------------------------

namespace {

/// Whether a descriptor that is open with `has` can stand in for one that is open with `wanted`.
bool can_serve(int has, int wanted) {
  const int access = has & O_ACCMODE;
  if (access != O_RDWR && access != (wanted & O_ACCMODE)) return false;
  return (wanted & O_ACCMODE) == O_RDONLY || (has & O_APPEND) == 0 || (wanted & O_APPEND) != 0;
}

/// False also if the type is unknown.
bool is_file(const Node* node) { return node && node->inode && !node->inode->is_dir(); }

}  // namespace

void Bridge::outdate(const Gfid& gfid) {
  Node* node = nodes_.find(gfid);
  if (node) node->pages.outdated(lane_.now());
  if (!is_file(node)) parents_.outdated(gfid, lane_.now());
}

bool Bridge::is_unchanged_since(const Gfid& gfid, Nanos asked) const {
  const Node* node = nodes_.find(gfid);
  if (node && node->pages.is_outdated_since(asked)) return false;
  return is_file(node) || !parents_.is_outdated_since(gfid, asked);
}

Handle& Bridge::add_handle(std::uint64_t node, FdPtr fd, bool is_dir, Graph& graph) {
  std::uint64_t id;
  if (free_handles_.empty()) {
    handles_.emplace_back();
    id = handles_.size();
  } else {
    id = free_handles_.back();
    free_handles_.pop_back();
  }
  handles_[id - 1] = std::make_unique<Handle>(
      Handle{.id = id, .node = node, .fd = std::move(fd), .is_dir = is_dir});
  Handle& handle = *handles_[id - 1];
  count_open(handle);
  // A file that was opened during a graph switch moves to the new graph at once.
  if (&handle.fd->inode()->table() != inodes_) move_handle(graph, handle);
  return handle;
}

void Bridge::count_open(Handle& handle) {
  node_handles_.emplace(handle.node, handle.id);
  handle.is_readable = (handle.fd->flags() & O_ACCMODE) != O_WRONLY;
  if (Node* opened = nodes_.find(handle.node)) {
    ++opened->open_handles;
    if (handle.is_readable) ++opened->readable_handles;
  }
}

void Bridge::restore_handles(std::vector<Handle> handles) {
  for (Handle& handle : handles) {
    const std::uint64_t id = handle.id;
    if (id > handles_.size()) handles_.resize(id);
    handles_[id - 1] = std::make_unique<Handle>(std::move(handle));
    count_open(*handles_[id - 1]);
  }
  for (std::uint64_t id = handles_.size(); id > 0; --id)
    if (!handles_[id - 1]) free_handles_.push_back(id);
}

std::vector<front::LockRecord> Bridge::locks_of(const Handle& handle) const {
  const Node* node = nodes_.find(handle.node);
  if (!node || !node->locks) return {};
  std::vector<front::LockRecord> locks = node->locks->of_handle(handle.id);
  for (front::LockRecord& lock : locks) lock.is_kept = recorder_.can_reclaim_locks();
  return locks;
}

void Bridge::drop_locks_of(const Handle& handle) {
  Node* node = nodes_.find(handle.node);
  if (!node || !node->locks) return;
  node->locks->drop_handle(handle.id);
  if (node->locks->empty()) node->locks.reset();
  recorder_.locks_changed(*node);
}

const Handle* Bridge::find_handle_of(std::uint64_t id, std::optional<int> flags) const {
  const Node* node = nodes_.find(id);
  if (!node || node->open_handles == 0) return nullptr;
  for (auto at = node_handles_.lower_bound({id, 0}); at != node_handles_.end() && at->first == id;
       ++at) {
    const Handle& handle = *handles_[at->second - 1];
    if (!flags || can_serve(handle.fd->flags(), *flags)) return &handle;
  }
  return nullptr;
}

void Bridge::drop_handle(std::uint64_t id) {
  Handle* handle = find_handle(id);
  if (!handle) return;
  if (Node* opened = nodes_.find(handle->node)) {
    --opened->open_handles;
    if (handle->is_readable) --opened->readable_handles;
  }
  drop_locks_of(*handle);  // the kernel sends no unlock for those of an open file description
  recorder_.handle_dropped(id);
  node_handles_.erase({handle->node, id});
  // Remove it from the table first, because destroying the fd's slots runs translator code.
  std::unique_ptr<Handle> gone = std::move(handles_[id - 1]);
  free_handles_.push_back(id);
}

struct stat Bridge::to_stat(const Iatt& iatt, bool is_root) const {
  struct stat out = front::to_stat(iatt);
  if (is_root) out.st_ino = 1;  // the root may be a subdirectory of the volume
  if (options_.enable_ino32) out.st_ino = (out.st_ino ^ out.st_ino >> 32) & 0xffffffff;
  return out;
}

}  // namespace ashlar::fuse
