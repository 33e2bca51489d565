#pragma once

#include <fcntl.h>

#include <optional>
#include <string>

#include "core/graph.h"
#include "tests/sim/model.h"

namespace ashlar::sim {

/// What an application does through a client graph, in the steps that a kernel makes of it.
class Session {
 public:
  Session(Graph& graph, std::uint64_t owner, std::size_t block_bytes, std::uint32_t user = 0)
      : graph_(graph), owner_(owner), block_bytes_(block_bytes), user_(user) {}

  /// Where a path leads: the parent and, when it is there, the object.
  struct Place {
    Loc loc;
    std::optional<Iatt> stat;
  };

  template <class F>
  Result<typename F::Reply> send(F op) {
    Call call{.uid = user_,
              .gid = user_,
              .pid = static_cast<std::int32_t>(owner_),
              .lk_owner = LkOwner::from_number(owner_)};
    return graph_.top().fop(call, op);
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
  Result<std::vector<DirEntry>> list(const InodePtr& directory);
  Result<Open::Reply> open(const Place& place, std::int32_t flags);
  Write write_request(const FdPtr& fd, std::size_t block, std::uint64_t number,
                      std::size_t blocks = 1) const;
  /// Reads the whole file with one request.
  Result<std::string> read_bytes(const FdPtr& fd);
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
  InodePtr root() const { return graph_.inodes().root(); }
  InodePtr inode(const Iatt& iatt) const { return graph_.inodes().intern(iatt); }

 private:
  Result<Void> look_at(const std::string& path, State& state);
  Result<Void> look_into(const std::string& path, const std::string& prefix, State& state);

  Graph& graph_;
  const std::uint64_t owner_;
  const std::size_t block_bytes_;
  const std::uint32_t user_;
};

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
