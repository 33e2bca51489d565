#pragma once

#include <optional>
#include <string_view>

#include "client/libgfapi/request/caller.h"
#include "client/libgfapi/instance/open_file.h"
#include "client/libgfapi/instance/volume.h"
#include "core/lease.h"
#include "xlators/mount/front/gone.h"

namespace ashlar::gfapi {

using front::is_gone;

/// Where a path leads: a name in a directory, and what has it.
struct ResolvedPath {
  Gfid directory = Gfid::root();
  std::string name;  ///< Empty: the path names `directory` itself, as "/", "." and ".." do.
  std::optional<Iatt> object;
  Trail trail;  ///< To `directory`.
};

/// One call of a program, from its arrival on the lane to its outcome. Lives on the call's fiber.
class Request {
 public:
  /// Waits while the graph changes, then counts as under way on the graph in force. Suspends.
  Request(Volume& volume, const Caller& caller);
  ~Request();
  Request(const Request&) = delete;
  Request& operator=(const Request&) = delete;

  Volume& volume() const { return volume_; }
  Graph& graph() const { return *use_->graph; }
  Call& call() { return call_; }
  /// Goes on on the graph in force, when it is another than the one that it began with. Suspends.
  void change_graph();

  /// Sends the fop to the top of the graph. Suspends.
  template <class F>
  Result<typename F::Reply> send(F& op) {
    return send_as(call_, op);
  }
  template <class F>
  Result<typename F::Reply> send_as(Call& call, F& op) {
    if (lease_id_)
      op.xdata.set_bytes(lease_id_key, std::string(lease_id_->begin(), lease_id_->end()));
    TRY_VOID(volume_.setid_files.before(graph().top(), call, op));
    Result<typename F::Reply> reply = graph().top().fop(call, op);
    if (reply) volume_.setid_files.learn_from(*reply);
    return reply;
  }

  InodePtr inode(const Gfid& gfid, std::uint32_t type = 0) const {
    return graph().inodes().intern(gfid, type);
  }
  /// The file on this request's graph; the request is its lock owner's from now on.
  /// errors  badf: it is closed · badfd: it was lost when the graph changed
  Result<FdPtr> use(const glfs_fd& file);
  /// xdata with a fresh gfid for an object that may be made.
  Dict new_gfid_xdata() const;

  // paths.cc

  /// What becomes of the path's last name: it is looked up, and followed if it is a link; looked up; left alone.
  enum class Last : std::uint8_t { follow, look, leave };
  /// Walks the path. What is missing at its end is no error. Suspends.
  /// errors  inval: an empty path · noent, notdir, nametoolong, loop · as lookup
  /// cost    1 round trip for each name, and 1 for each link
  Result<ResolvedPath> find(const char* path, Last last);
  /// As above from a directory, which an absolute path does not leave either.
  Result<ResolvedPath> find_from(const Gfid& directory, const char* path, Last last);
  /// As find; what is missing is an error.
  Result<Iatt> object_at(const char* path, bool follow);
  /// The path's last name in its directory, for what makes, moves or removes it.
  /// errors  `nameless`, when the path has no last name, as "/"
  Result<Loc> name_at(const char* path, Errno nameless);
  Loc loc_of(const ResolvedPath& place) const;
  /// The final object, or the symbolic link, that a path led to most recently; null if none.
  const Gfid& last_found() const { return last_found_; }
  /// The way to a directory that is known by its gfid only. Suspends.
  Result<Trail> trail_of(const Gfid& directory);

 private:
  class Walk;
  Result<Iatt> attributes_of(const Gfid& gfid);

  Volume& volume_;
  front::GraphUse* use_;
  Call call_;
  Gfid last_found_;
  std::optional<LeaseId> lease_id_;  ///< Of the calling thread, where it matters.
};

}  // namespace ashlar::gfapi
