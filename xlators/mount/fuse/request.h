// One FUSE request, and the adapter that turns a handler into a libfuse callback.
#pragma once

#include <fcntl.h>

#include <optional>
#include <string_view>
#include <vector>

#include "core/graph.h"
#include "protocol/fops/gone.h"
#include "xlators/mount/front/lost_writes.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/identity/caller.h"

namespace ashlar::fuse {

/// One request of the kernel, from its arrival to its reply. Lives on the request's fiber.
class Request {
 public:
  /// Waits for a graph switch to end, then counts as in flight on the current graph. Suspends.
  explicit Request(fuse_req_t request);
  ~Request();
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  Bridge& bridge() const { return bridge_; }
  const MountOptions& options() const { return bridge_.options_; }
  Graph& graph() const { return *use_->graph; }
  Call& call() { return call_; }
  Caller& caller() { return caller_; }
  std::uint32_t umask() const { return umask_; }
  /// The thread that made the system call.
  pid_t thread() const { return thread_; }
  fuse_req_t raw() const { return request_; }
  /// The request as the kernel has sent it.
  const IoBuf& received() const { return received_; }
  /// The time of arrival, in lane time.
  Nanos began() const { return began_; }
  /// Declares that the reply's attributes were requested at `asked`, before this request arrived.
  void set_asked_at(Nanos asked) { asked_ = asked; }

  /// Locks and data operations use the kernel's lock owner instead of the process id.
  void set_lock_owner(std::uint64_t owner) { call_.lk_owner = LkOwner::from_number(owner); }
  /// Runs `work` on a fiber that may outlive this request. It counts as in flight on the graph.
  Fiber& spawn_background(Task work);
  /// Moves the request to the current graph after a graph switch. Suspends.
  void change_graph();

  /// Returns the inode of a nodeid. Suspends if the current graph has not looked it up yet.
  /// errors  stale: no such node · perm: a virtual directory
  Result<InodePtr> inode(fuse_ino_t id);
  /// Suspends if the handle awaits its brick.
  /// errors  badf · Handle::refusal()
  Result<FdPtr> fd(const fuse_file_info* info) const;
  /// Whether the kernel has opened the file without asking the mount, see ImplicitOpens.
  bool lacks_handle(const fuse_file_info* info) const;
  /// As fd(), but opens such a file. May suspend.
  Result<FdPtr> fd_to_read(fuse_ino_t id, const fuse_file_info* info);
  /// Some fd that the kernel has open on the node, see Bridge::find_handle_of; null: none.
  FdPtr open_fd(fuse_ino_t id, std::optional<int> flags) const;
  /// A name in a directory. errors  as inode(); nametoolong
  Result<Loc> loc(fuse_ino_t parent, std::string_view name);
  /// Returns the directory that the kernel knows under this name, or null.
  InodePtr directory_at(fuse_ino_t parent, std::string_view name) const;

  /// Sends the fop to the top of the graph. A fop without a payload is retried once after ESTALE,
  /// following a new lookup, and once after a refusal if Caller::reconsider allows it. Suspends.
  template <class F>
  Result<typename F::Reply> send(F& op) {
    // A remount can make the kernel regard the mount as writable.
    if constexpr (InodeWrite<F> || EntryWrite<F>)
      if (options().immutable) return ashlar::fail(Errno::rofs);
    if constexpr (InodeWrite<F> || EntryWrite<F>) TRY_VOID(check_caller_has_lost_no_lock());
    caller_.prepare(graph().top(), op);
    Result<typename F::Reply> reply = send_once(op);
    if constexpr (!requires { op.data; }) {
      if (!reply && (reply.error() == Errno::acces || reply.error() == Errno::perm) &&
          caller_.reconsider(graph().top(), op))
        reply = send_once(op);
      if (!reply && reply.error() == Errno::stale && revalidate(target_inode(op)))
        return send_once(op);
    }
    return reply;
  }
  /// As send(op), but if the object is unlinked and still open, sends `by_fd(fd)` for one of its
  /// fds instead. The kernel passes no handle even for fstat(2) and fchmod(2). Suspends.
  template <class F, class ByFd>
  Result<typename F::Reply> send(fuse_ino_t id, F& op, ByFd by_fd) {
    Result<typename F::Reply> reply = send(op);
    if (!is_gone(reply)) return reply;
    FdPtr fd = open_fd(id, AnyOf<F, Truncate> ? std::optional(O_WRONLY) : std::nullopt);
    if (!fd) return std::unexpected(gone_error(id, std::move(reply).error()));
    auto other = by_fd(std::move(fd));
    return send(other);
  }
  /// Returns the error for a node whose object no longer exists. That is ESTALE, which makes the
  /// kernel look up the path again, or `error` if that retry led to the same directory, as "."
  /// does.
  Error gone_error(fuse_ino_t id, Error error) const;
  /// Returns xdata with a new gfid, for an object that the fop may create.
  Dict new_gfid_xdata() const;

  /// Clears set-user-ID and set-group-ID before the file's data changes, unless the caller has
  /// CAP_FSETID. The kernel leaves this to the mount; see Bridge::process_init. Suspends.
  /// cost  nothing for files without these bits
  Result<Void> drop_setid(fuse_ino_t id);

  // Replies. Each request gets exactly one. A reply that hands out references drops them again if
  // the kernel has abandoned the request.
  void fail(Errno code);
  void done() { fail(Errno::ok); }
  Result<Void> entry(const Iatt& stat, fuse_ino_t parent, std::string_view name);
  Result<Void> created(const Iatt& stat, fuse_ino_t parent, std::string_view name, FdPtr fd,
                       fuse_file_info& info);
  void attributes(const Iatt& stat, fuse_ino_t id);
  /// With the last known attributes of an object that was removed, and a link count of 0.
  void attributes_of_removed(const Node& node);
  /// With a negative entry, or with ENOENT if the kernel is not to cache it.
  void no_entry(fuse_ino_t parent, std::string_view name);
  /// With a directory's attributes from RecentParents. Returns false, without a reply, on a miss.
  bool reply_from_recent_parents(fuse_ino_t id);
  /// With the handle `info.fh`.
  void opened(const fuse_file_info& info);
  /// Suspends if the payload is large.
  void data(const Payload& payload);
  void bytes(std::string_view text);
  /// For replies that have no function here: calls fuse_reply_…(raw(), …).
  template <class Reply>
  void with(Reply reply) {
    replied_ = true;
    reply(request_);
  }

  /// Fills an entry for the kernel and counts its lookup. `parent` is 0 for an object that was
  /// found by its file handle.
  /// errors  io: the attributes are not valid
  Result<fuse_entry_param> enter(const Iatt& stat, fuse_ino_t parent, std::string_view name);

 private:
  /// Refuses the changes of a process, and of its children, from the loss of its lock until it
  /// closes the locked file. May suspend.
  Result<Void> check_caller_has_lost_no_lock();
  /// Makes a change of the directory's names durable, if the mount promises that. May suspend.
  Result<Void> sync_names_in(const InodePtr& directory);
  template <class F>
  Result<Void> sync_changed_names(const F& op) {
    if constexpr (std::same_as<F, Rename>)
      if (op.from.parent != op.to.parent) TRY_VOID(sync_names_in(op.from.parent));
    if constexpr (AnyOf<F, Rename, Link>)
      return sync_names_in(op.to.parent);
    else
      return sync_names_in(op.loc.parent);
  }
  template <class F>
  Result<typename F::Reply> send_once(F& op) {
    Result<typename F::Reply> reply = front::send(graph(), call_, op);
    if constexpr (InodeWrite<F>) changed(op);
    if constexpr (EntryWrite<F>) record_parents(op, reply);
    if constexpr (EntryWrite<F>)
      if (reply) TRY_VOID(sync_changed_names(op));
    if (!reply && reply.error() == Errno::io) name_fop(op, reply.error());
    return reply;
  }
  /// Adds the fop and its object to the error's text, for the log.
  template <class F>
  static void name_fop(const F& op, Error& error) {
    std::string what(F::name);
    if constexpr (FdFop<F>) {
      if (op.fd) what += " of <gfid:" + op.fd->gfid().text() + '>';
    } else if constexpr (LocFop<F>) {
      what += " of " + describe(op.loc);
    } else if constexpr (AnyOf<F, Rename, Link>) {
      what += " of " + describe(op.from) + " to " + describe(op.to);
    }
    error.detail = error.detail.empty() ? what : what + ": " + error.detail;
  }
  template <class F>
  void record_parents(const F& op, const Result<typename F::Reply>& reply) {
    if constexpr (std::same_as<F, Rename>) {
      record_parent(op.from.pargfid(), reply ? &reply->postoldparent : nullptr);
      if (op.from.pargfid() != op.to.pargfid())
        record_parent(op.to.pargfid(), reply ? &reply->postnewparent : nullptr);
    } else if constexpr (std::same_as<F, Link>) {
      record_parent(op.to.pargfid(), reply ? &reply->postparent : nullptr);
    } else {
      record_parent(op.loc.pargfid(), reply ? &reply->postparent : nullptr);
    }
  }
  void record_parent(const Gfid& parent, const Iatt* stat);
  /// The kernel's attributes of what the fop changed, or tried to change, are out of date.
  template <class F>
  void changed(const F& op) {
    const Inode* inode = target_inode(op);
    if constexpr (std::same_as<F, CopyFileRange>) inode = op.to->inode().get();
    bridge_.outdate(inode->gfid());
  }
  void join_graph();
  void leave_graph();
  bool revalidate(Inode* inode);
  double record_attributes(Node& node, const Iatt& stat) const;

  const fuse_req_t request_;
  Bridge& bridge_;
  const IoBuf& received_;
  const pid_t thread_;
  const Nanos began_;
  Nanos asked_;  ///< The earliest time at which the reply's attributes were requested.
  GraphUse* use_ = nullptr;
  Call call_;
  Caller caller_{bridge_.credentials_, bridge_.options_, call_};
  std::uint32_t umask_ = 0;
  bool replied_ = false;
};

namespace detail {

template <auto handler, class Signature>
struct Operation;
template <auto handler, class... Args>
struct Operation<handler, Result<Void> (*)(Request&, Args...)> {
  static void run(fuse_req_t raw, Args... args) {
    Request request(raw);
    if (Result<Void> outcome = handler(request, args...); !outcome) {
      if (outcome.error() == Errno::io)
        request.bridge().log_.warning("returning an error to the application: {}",
                                      describe(outcome.error()));
      else if (!outcome.error().detail.empty())
        request.bridge().log_.debug("{}", describe(outcome.error()));
      request.fail(outcome.error().code);
    }
  }
};

}  // namespace detail

/// Makes a libfuse callback of a handler `Result<Void> handler(Request&, …)`: an Error becomes the
/// reply; on success the handler has replied.
template <auto handler>
inline constexpr auto operation = &detail::Operation<handler, decltype(handler)>::run;

/// The flags with which the bricks open a file that a program opens with `flags`.
int flags_for_bricks(const MountOptions& options, int flags);
/// Decides whether the reads and writes of the new handle `info.fh` bypass the page cache.
void choose_caching(Bridge& bridge, fuse_file_info& info);

/// These functions fill the table of operations, one for each file in ops/.
void add_open_operation(fuse_lowlevel_ops& ops);
void add_entry_operations(fuse_lowlevel_ops& ops);
void add_attr_operations(fuse_lowlevel_ops& ops);
void add_file_operations(fuse_lowlevel_ops& ops);
void add_range_operations(fuse_lowlevel_ops& ops);
void add_dir_operations(fuse_lowlevel_ops& ops, bool use_readdirp);
void add_xattr_operations(fuse_lowlevel_ops& ops);
void add_lock_operations(fuse_lowlevel_ops& ops);

}  // namespace ashlar::fuse
