// One libgfapi call while it runs on the lane: its credentials, its graph and path resolution.
#pragma once

#include <fcntl.h>

#include <optional>
#include <string_view>

#include "client/libgfapi/instance/open_file.h"
#include "client/libgfapi/instance/volume.h"
#include "client/libgfapi/request/caller.h"
#include "core/fops/lease.h"
#include "protocol/fops/gone.h"
#include "xlators/mount/front/lost_writes.h"

namespace ashlar::gfapi {

/// The result of resolving a path: a name in a directory, and the object if the name exists.
struct ResolvedPath {
  Gfid directory = Gfid::root();
  std::string name;  ///< Empty if the path names `directory` itself, as "/", "." and ".." do.
  std::optional<Iatt> object;
  Trail trail;  ///< The directories that lead to `directory`.
};

/// One call of a program, from its arrival on the lane to its result. It lives on the call's fiber.
class Request {
 public:
  /// Waits for a graph switch to end, then counts as in flight on the current graph. Suspends.
  Request(Volume& volume, const Caller& caller);
  ~Request();
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  Volume& volume() const { return volume_; }
  Graph& graph() const { return *use_->graph; }
  Call& call() { return call_; }
  /// Moves the request to the current graph after a graph switch. Suspends.
  void change_graph();

  /// Sends the fop to the top of the graph. Suspends.
  template <class F>
  Result<typename F::Reply> send(F& op) {
    return send_as(call_, op);
  }
  template <class F>
  Result<typename F::Reply> send_as(Call& call, F& op) {
    // No brick checks this for a shard, or for the anonymous fd of O_PATH.
    if constexpr (AnyOf<F, Ftruncate, Fallocate, Discard, Zerofill>)
      if (const int flags = op.fd->flags(); (flags & O_ACCMODE) == O_RDONLY || (flags & O_PATH))
        return fail(std::same_as<F, Ftruncate> && !(flags & O_PATH) ? Errno::inval : Errno::badf);
    if constexpr (std::same_as<F, CopyFileRange>)
      if ((op.from->flags() | op.to->flags()) & O_PATH) return fail(Errno::badf);
    if (lease_id_) {
      op.xdata.set_bytes(lease_id_key, std::string(lease_id_->begin(), lease_id_->end()));
      TRY_VOID(volume_.held_leases.await_other(graph().top(), call, *lease_id_, op));
    }
    TRY_VOID(volume_.setid_files.before(graph().top(), call, op));
    Result<typename F::Reply> reply = front::send(graph(), call, op);
    if (reply) volume_.setid_files.learn_from(*reply);
    return reply;
  }

  InodePtr inode(const Gfid& gfid, std::uint32_t type = 0) const {
    return graph().inodes().intern(gfid, type);
  }
  /// Returns the file's descriptor on this request's graph, and adopts the file's lock owner.
  /// errors  badf: the file is closed · badfd: it could not be reopened after a graph switch or a
  ///         fork · notconn: it can be once its bricks are back. Suspends to try that
  Result<FdPtr> use(const glfs_fd& file);
  /// Returns xdata with a new gfid, for an object that the fop may create.
  Dict new_gfid_xdata() const;

  // paths.cc

  /// The treatment of a path's last component. follow: look it up and follow a symbolic link. look:
  /// look it up only. leave: do not look it up.
  enum class Last : std::uint8_t { follow, look, leave };
  /// Resolves a path. A missing last component is not an error. Suspends.
  /// errors  inval: an empty path · noent, notdir, nametoolong, loop · those of LOOKUP
  /// cost    1 round trip for each component, and 1 for each symbolic link
  Result<ResolvedPath> find(const char* path, Last last);
  /// As find(), but relative to `directory`, even if the path begins with a slash.
  Result<ResolvedPath> find_from(const Gfid& directory, const char* path, Last last);
  /// As find(), but a missing last component is an error.
  Result<Iatt> object_at(const char* path, bool follow);
  /// Returns the path's last component and its directory, for a create, rename or removal.
  /// errors  `nameless`, if the path has no last component, such as "/"
  Result<Loc> name_at(const char* path, Errno nameless);
  Loc loc_of(const ResolvedPath& place) const;
  /// The final object, or the symbolic link, that a path led to most recently; null if none.
  const Gfid& last_found() const { return last_found_; }
  /// Returns the directories that lead to a directory of which only the gfid is known. Suspends.
  Result<Trail> trail_of(const Gfid& directory);

 private:
  class Walk;
  Result<Iatt> attributes_of(const Gfid& gfid);

  Volume& volume_;
  front::GraphUse* use_;
  Call call_;
  Gfid last_found_;
  std::optional<LeaseId> lease_id_;  ///< The calling thread's, once the program has taken a lease.
};

}  // namespace ashlar::gfapi
