// Changes old files without a sync, and cuts the power of one brick of each group or of all.
#include "tests/sim/old_files.h"

#include <fmt/ranges.h>

#include <array>
#include <chrono>
#include <vector>

#include "core/runtime/reached.h"
#include "tests/sim/check.h"
#include "tests/sim/history.h"
#include "tests/sim/session.h"
#include "tests/sim/synced_file.h"

namespace ashlar::sim {
namespace {

constexpr std::uint64_t old_files_owner = 32;
constexpr const char* old_directory = "old";
constexpr std::array old_paths = {"old/overwritten", "old/appended", "old/truncated",
                                  "old/labeled"};

Result<Void> write_old_file(Session& session, const char* path, std::size_t block,
                            std::uint64_t number) {
  TRY(const Session::Place place, session.find(path));
  TRY(const Open::Reply opened, session.open(place, O_RDWR));
  TRY_VOID(session.write(opened.fd, block, number));
  TRY_VOID(session.send(Flush{.fd = opened.fd}));
  return Void{};
}

Result<Void> create_old_files(Cluster& cluster) {
  const Using process(cluster.client(0));
  Session session(cluster, *process, old_files_owner);
  RandomStream& random = cluster.streams().phases;
  TRY(const Session::Place top, session.find(old_directory));
  TRY_VOID(session.make(top.loc, new_gfid(random), Mkdir{.mode = 0755}));
  for (const char* path : old_paths) {
    TRY(const Session::Place place, session.find(path));
    TRY_VOID(session.make(place.loc, new_gfid(random), Mknod{.mode = S_IFREG | 0644}));
    TRY_VOID(write_old_file(session, path, 0, 1));
  }
  return Void{};
}

Result<Void> change_old_files(Cluster& cluster) {
  const Using process(cluster.client(0));
  Session session(cluster, *process, old_files_owner);
  TRY_VOID(write_old_file(session, old_paths[0], 0, 2));
  TRY_VOID(write_old_file(session, old_paths[1], 1, 2));
  TRY(const Session::Place truncated, session.find(old_paths[2]));
  TRY_VOID(session.send(Truncate{.loc = Loc::of(truncated.loc.inode), .offset = 0}));
  TRY(const Session::Place labeled, session.find(old_paths[3]));
  Setxattr label{.loc = Loc::of(labeled.loc.inode)};
  label.dict.set_bytes(DictKey(sim_xattr), "1");
  TRY_VOID(session.send(label));
  return Void{};
}

Result<Void> overwrite_old_files(Cluster& cluster) {
  const Using process(cluster.client(0));
  Session session(cluster, *process, old_files_owner);
  const std::size_t count = 1 + cluster.streams().phases.below(old_paths.size());
  for (std::size_t i = 0; i < count; ++i) TRY_VOID(write_old_file(session, old_paths.at(i), 0, 2));
  return Void{};
}

Result<Void> check_overwritten_files(Cluster& cluster) {
  const Using process(cluster.client(1));
  Session session(cluster, *process, old_files_owner);
  SyncedContent content;
  content.synced({{0, 1}});
  content.may_write(0, 2);
  for (const char* path : old_paths) {
    TRY(const Session::Place place, session.find(path));
    if (!place.stat) return fail(Errno::noent, "sim", path);
    TRY(const Open::Reply opened, session.open(place, O_RDONLY));
    TRY(const std::string data, session.read_bytes(opened.fd));
    if (const auto objection = content.objection(data, cluster.volume().block_bytes()))
      cluster.trace().wrong("{} after the power loss: {}", path, *objection);
  }
  return Void{};
}

/// Returns the paths of new files whose handles share a directory.
Result<std::vector<std::string>> create_neighbors(Cluster& cluster, Session& session) {
  constexpr const char* directory = "neighbors";
  const std::size_t count = 6 * cluster.volume().groups().size();
  RandomStream& random = cluster.streams().phases;
  TRY(const Session::Place top, session.find(directory));
  TRY_VOID(session.make(top.loc, new_gfid(random), Mkdir{.mode = 0755}));
  // Otherwise another application's sync of the root would report that this name was at risk.
  TRY(const Opendir::Reply root, session.send(Opendir{.loc = Loc::of(top.loc.parent)}));
  TRY_VOID(session.send(Fsyncdir{.fd = root.fd}));
  std::vector<std::string> paths;
  while (paths.size() < count) {
    paths.push_back(fmt::format("{}/{}", directory, paths.size()));
    Gfid gfid = new_gfid(random);
    gfid.bytes[0] = gfid.bytes[1] = 1;
    TRY(const Session::Place place, session.find(paths.back()));
    TRY_VOID(session.make(place.loc, gfid, Mknod{.mode = S_IFREG | 0644}));
    TRY_VOID(write_old_file(session, paths.back().c_str(), 0, 1));
  }
  return paths;
}

/// The files stay open, because replicate syncs a file when it is closed.
Result<Void> overwrite_neighbors_and_cut_power(Cluster& cluster) {
  const Using process(cluster.client(0));
  Session session(cluster, *process, old_files_owner);
  TRY(const std::vector<std::string> paths, create_neighbors(cluster, session));
  this_fiber::sleep_for(aging_time);
  std::vector<std::size_t> bricks;
  for (const std::size_t group : cluster.volume().groups())
    for (std::size_t member = 0; member < cluster.shape().replica; ++member)
      bricks.push_back(group * cluster.shape().replica + member);
  for (const std::size_t brick : bricks) cluster.file_system(brick).expect_power_loss(0);
  std::vector<FdPtr> open_files;
  for (const std::string& path : paths) {
    TRY(const Session::Place place, session.find(path));
    TRY(const Open::Reply opened, session.open(place, O_RDWR));
    open_files.push_back(opened.fd);
    TRY_VOID(session.write(opened.fd, 0, 2));
    TRY_VOID(session.send(Fstat{.fd = opened.fd}));  // waits for write-behind
  }
  reached("all bricks lose power after overwrites of old files");
  cluster.trace().add(Trace::fault, "* all bricks lose power");
  ++cluster.fault_phases;
  cluster.may_be_behind = true;
  cluster.lock_model.expect_losses();
  Nursery together;
  for (const std::size_t brick : bricks)
    together.spawn([&cluster, brick] { cluster.cut_power(brick); });
  together.join();
  for (const std::size_t brick : bricks) cluster.start_brick(brick);
  return Void{};
}

}  // namespace

void lose_overwrites_of_old_fragments(Cluster& cluster) {
  constexpr std::uint64_t changes_max = 40;
  RandomStream& random = cluster.streams().phases;
  const std::vector<std::size_t> bricks = cluster.volume().bricks();
  Result<Void> done = create_old_files(cluster);
  this_fiber::sleep_for(aging_time);
  for (const std::size_t brick : bricks)
    cluster.file_system(brick).expect_power_loss(random.below(changes_max));
  if (done) done = overwrite_old_files(cluster);
  reached("all bricks lose power after overwrites of old fragments");
  cluster.trace().add(Trace::fault, "* bricks {} lose power", fmt::join(bricks, ", "));
  ++cluster.fault_phases;
  cluster.may_be_behind = true;
  Nursery at_once;
  for (const std::size_t brick : bricks)
    at_once.spawn([&cluster, brick] { cluster.cut_power(brick); });
  at_once.join();
  for (const std::size_t brick : bricks) cluster.start_brick(brick);
  if (!settle(cluster)) return cluster.trace().wrong("recovery does not finish");
  if (done) done = check_overwritten_files(cluster);
  if (!done) cluster.trace().wrong("the old files cannot be used: {}", describe(done.error()));
}

void lose_entries_of_overwritten_files(Cluster& cluster) {
  if (const Result<Void> done = overwrite_neighbors_and_cut_power(cluster); !done)
    return cluster.trace().wrong("the old files cannot be written: {}", describe(done.error()));
  if (!settle(cluster)) return cluster.trace().wrong("recovery does not finish");
  check_copies(cluster);
}

std::set<std::string> lose_changes_of_old_files(Cluster& cluster) {
  std::set<std::string> paths(old_paths.begin(), old_paths.end());
  paths.insert(old_directory);
  const std::size_t member = cluster.streams().phases.below(cluster.shape().replica);
  std::vector<std::size_t> bricks;
  for (const std::size_t group : cluster.volume().groups())
    bricks.push_back(group * cluster.shape().replica + member);
  Result<Void> done = create_old_files(cluster);
  this_fiber::sleep_for(aging_time);
  for (const std::size_t brick : bricks) cluster.file_system(brick).expect_power_loss(0);
  if (done) done = change_old_files(cluster);
  if (!done) cluster.trace().wrong("the old files cannot be written: {}", describe(done.error()));
  this_fiber::sleep_for(std::chrono::seconds(3));  // clients send their delayed updates
  reached("bricks lose power after changes of old files");
  cluster.trace().add(Trace::fault, "* bricks {} lose power", fmt::join(bricks, ", "));
  ++cluster.fault_phases;
  cluster.may_be_behind = true;
  cluster.lock_model.expect_losses();
  for (const std::size_t brick : bricks) {
    cluster.cut_power(brick);
    cluster.start_brick(brick);
  }
  if (settle(cluster))
    check_copies(cluster);
  else
    cluster.trace().wrong("recovery does not finish");
  return paths;
}

}  // namespace ashlar::sim
