#pragma once

#include <fcntl.h>

#include <optional>
#include <string>

#include "core/graph.h"
#include "tests/sim/cluster.h"
#include "tests/sim/model.h"
#include "xlators/mount/front/lost_writes.h"

namespace ashlar::sim {

/// What an application does through a process's graph, in the steps that a kernel makes of it. A
/// graph switch waits while a session exists, so a fiber must not have two at once.
class Session {
 public:
  /// Suspends during a graph switch.
  Session(Cluster& cluster, Process& process, std::uint64_t owner, bool is_root = false)
      : cluster_(cluster),
        process_(process),
        graph_(process.join()),
        owner_(owner),
        block_bytes_(cluster.volume().block_bytes()),
        user_(is_root ? 0 : cluster.shape().user()) {}
  ~Session() { process_.leave(); }
  Session(const Session&) = delete;
  Session& operator=(const Session&) = delete;

  Process& process() const { return process_; }
  Graph& graph() const { return graph_; }
  const Shape& shape() const { return cluster_.shape(); }

  /// Where a path leads: the parent and, when it is there, the object.
  struct Place {
    Loc loc;
    std::optional<Iatt> stat;
  };

  template <class F>
  Result<typename F::Reply> send(F op) {
    return send_as(LkOwner::from_number(owner_), std::move(op));
  }
  template <class F>
  Result<typename F::Reply> send_as(const LkOwner& lock_owner, F op) {
    Call call{.uid = user_,
              .gid = user_,
              .pid = static_cast<std::int32_t>(owner_),
              .lk_owner = lock_owner};
    if constexpr (FdFop<F>) {
      TRY(op.fd, process_.usable(op.fd));
    } else if constexpr (std::same_as<F, CopyFileRange>) {
      TRY(op.from, process_.usable(op.from));
      TRY(op.to, process_.usable(op.to));
    }
    const Nanos began = graph_.lane().now();
    Result<typename F::Reply> reply = front::send(graph_, call, op);
    check_call_time(F::name, began);
    return reply;
  }
  template <class F>
  Result<typename F::Reply> make(const Loc& loc, const Gfid& gfid, F op) {
    op.loc = loc;
    op.xdata.set_gfid(keys::gfid_req, gfid);
    return send(std::move(op));
  }
  /// errors  noent, notdir: about the way there
  Result<Place> find(const std::string& path);
  /// Of a directory, dots left out; a name is there as often as it was listed.
  /// between  is called between two batches of about `batch_bytes`
  Result<std::vector<DirEntry>> list(const InodePtr& directory, std::uint32_t batch_bytes = 1024,
                                     const std::function<void()>& between = {});
  /// Requests or releases a write lock on the whole file, without waiting for it.
  Result<Void> lock(OpenFile& file);
  Result<Void> unlock(OpenFile& file);
  /// As the close of a duplicate by another process: it reports failed writes and keeps the lock.
  Result<Void> flush(OpenFile& file) { return flush_as(LkOwner::from_number(owner_), file); }
  /// Also releases the lock and the descriptor.
  Result<Void> close(OpenFile& file);
  Result<Void> fsync(OpenFile& file, bool is_datasync);
  Result<Void> sync_directory(const InodePtr& directory);
  Result<Open::Reply> open(const Place& place, std::int32_t flags);
  Write write_request(const FdPtr& fd, std::size_t block, std::uint64_t number,
                      std::size_t blocks = 1) const;
  /// Reads the whole file with one request. By default, it must be a file of the model.
  Result<std::string> read_bytes(const FdPtr& fd, std::uint32_t bytes_max = 0);
  /// A file's blocks. proto: it is torn.
  Result<Object> read(const FdPtr& fd);
  Result<Write::Reply> write(const FdPtr& fd, std::size_t block, std::uint64_t number,
                             std::size_t blocks = 1);
  /// A write of one block, and its outcome.
  struct BlockWrite {
    std::size_t block;
    std::uint64_t number;
    Result<Write::Reply> outcome = {};
  };
  /// Sends all of `writes` at once, and sets their outcomes.
  void write_in_parallel(const FdPtr& fd, std::vector<BlockWrite>& writes);
  /// Everything in a directory and below it whose path there begins with `prefix`.
  Result<State> look_at_all(const std::string& prefix);
  /// The line of the statedump that counts what features/recycle could not keep.
  std::string failures_to_keep() const {
    StateDump dump;
    if (const Xlator* recycle = graph_.find("vol-recycle")) recycle->dump(dump);
    return dump.text().substr(std::min(dump.text().find("failed="), dump.text().size()));
  }
  /// The line of the statedump that counts the logged changes which the bricks have refused.
  std::string failed_logged_changes() const {
    StateDump dump;
    if (const Xlator* delegations = graph_.find("vol-delegations")) delegations->dump(dump);
    const std::string& text = dump.text();
    const std::size_t begin = std::min(text.find("failed-changes="), text.size());
    return text.substr(begin, text.find('\n', begin) - begin);
  }
  InodePtr root() const { return graph_.inodes().root(); }
  InodePtr inode(const Iatt& iatt) const { return graph_.inodes().intern(iatt); }

 private:
  void check_call_time(std::string_view fop, Nanos began) const;

  Result<Void> flush_as(const LkOwner& lock_owner, OpenFile& file);
  Result<Void> look_at(const std::string& path, State& state);
  Result<Void> look_into(const std::string& path, const std::string& prefix, State& state);

  const Cluster& cluster_;
  Process& process_;
  Graph& graph_;
  const std::uint64_t owner_;
  const std::size_t block_bytes_;
  const std::uint32_t user_;
};

/// Whether the error leaves open what has become of the operation.
bool is_uncertain(Errno code);

/// Applications draw gfids from the workload's stream, because gfids decide where shards are placed
/// and which replica is read.
inline Gfid new_gfid(RandomStream& random) {
  const std::uint64_t first = random.next();
  return Gfid::from_random(first, random.next());
}

/// Two or more different blocks of a file, in random order.
std::vector<std::size_t> several_blocks(RandomStream& random);

inline constexpr const char* sim_xattr = "user.sim";

}  // namespace ashlar::sim
