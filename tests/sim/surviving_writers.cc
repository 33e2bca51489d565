#include "tests/sim/surviving_writers.h"

#include <fmt/ranges.h>

#include <array>
#include <chrono>
#include <string>
#include <vector>

#include "core/graph/graph_walk.h"
#include "core/runtime/reached.h"
#include "tests/sim/history.h"
#include "tests/sim/session.h"
#include "xlators/cluster/common/sync_ledger.h"
#include "xlators/mount/front/volume_sync.h"

namespace ashlar::sim {
namespace {

constexpr std::uint64_t surviving_owner = 33;
constexpr std::uint32_t changed_mode = 0640;
/// Longer than the interval of the bricks' checkpoints.
constexpr Nanos checkpoint_time = std::chrono::seconds(65);

/// One file of one application. Block N of the file is filled with the number N + 1.
class SurvivingWriter {
 public:
  SurvivingWriter(Cluster& cluster, std::string path)
      : cluster_(cluster),
        random_(cluster.streams().phases),
        process_(cluster.client(0)),
        session_(cluster, *process_, surviving_owner),
        path_(std::move(path)) {}

  Result<Void> copy_through_power_loss();
  Result<Void> copy_through_failures_in_turn();
  Result<Void> sync_lost_attributes();
  Result<Void> sync_after_uneven_checkpoints();
  Result<Void> sync_closed_file();
  Result<Void> end_before_power_loss();
  Result<Void> close_before_write_back();
  Result<Void> append_to_full_disks();

  Result<Void> create();
  Result<Void> remove();

 private:
  Result<Void> write_next();
  Result<Void> close() {
    return session_.send(Flush{.fd = fd_}).transform([](const auto&) { return Void{}; });
  }
  void expect_power_loss();
  void cut_power(const std::vector<std::size_t>& bricks);
  Result<Void> check_content(std::string_view promise);

  Cluster& cluster_;
  RandomStream& random_;
  const Using process_;
  Session session_;
  const std::string path_;
  FdPtr fd_;
  std::size_t blocks_ = 0;  ///< That have been acknowledged.
};

Result<Void> SurvivingWriter::create() {
  TRY(const Session::Place place, session_.find(path_));
  TRY(const Create::Reply made,
      session_.make(place.loc, new_gfid(random_), Create{.flags = O_CREAT | O_RDWR, .mode = 0644}));
  fd_ = made.fd;
  TRY_VOID(session_.send(Fsync{.fd = fd_}));
  return session_.sync_directory(place.loc.parent);
}

Result<Void> SurvivingWriter::remove() {
  fd_ = {};
  TRY(const Session::Place place, session_.find(path_));
  TRY_VOID(session_.send(Unlink{.loc = place.loc}));
  return session_.sync_directory(place.loc.parent);
}

/// The stat waits for the client's caches.
Result<Void> SurvivingWriter::write_next() {
  TRY_VOID(session_.write(fd_, blocks_, blocks_ + 1));
  ++blocks_;
  TRY_VOID(session_.send(Fstat{.fd = fd_}));
  return Void{};
}

void SurvivingWriter::expect_power_loss() {
  for (const std::size_t brick : cluster_.volume().bricks())
    cluster_.file_system(brick).expect_power_loss(random_.below(12));
}

/// Returns when the clients have connected again.
void SurvivingWriter::cut_power(const std::vector<std::size_t>& bricks) {
  cluster_.trace().add(Trace::fault, "* bricks {} lose power", fmt::join(bricks, ", "));
  ++cluster_.fault_phases;
  cluster_.may_be_behind = true;
  cluster_.lock_model.expect_losses();
  Nursery together;
  for (const std::size_t brick : bricks)
    together.spawn([this, brick] { cluster_.cut_power(brick); });
  together.join();
  for (const std::size_t brick : bricks) cluster_.start_brick(brick);
  this_fiber::sleep_for(std::chrono::seconds(5));
}

Result<Void> SurvivingWriter::check_content(std::string_view promise) {
  if (!settle(cluster_)) return fail(Errno::timedout, "sim", "recovery does not finish");
  const Using process(cluster_.client(1));
  Session other(cluster_, *process, surviving_owner);
  TRY(const Session::Place place, other.find(path_));
  if (!place.stat) return fail(Errno::noent, "sim", "the file is gone");
  TRY(const Open::Reply opened, other.open(place, O_RDONLY));
  const Result<Object> found = other.read(opened.fd);
  bool is_whole = found && found->blocks >= blocks_;
  for (std::size_t block = 0; is_whole && block < blocks_; ++block)
    is_whole = found->content.at(block) == block + 1;
  if (!is_whole) cluster_.trace().wrong("{} has lost data, although {}", path_, promise);
  return Void{};
}

Result<Void> SurvivingWriter::copy_through_power_loss() {
  expect_power_loss();
  TRY_VOID(write_next());
  TRY_VOID(write_next());
  const bool is_covered = random_.one_in(3), writes_on = !random_.one_in(3);
  if (is_covered) this_fiber::sleep_for(checkpoint_time);
  cut_power(cluster_.volume().bricks());
  if (random_.one_in(2)) std::ignore = settle(cluster_);  // check_content() waits again
  const Result<Void> written = writes_on ? write_next() : Void{};
  const Result<Void> closed = close();
  if (written && closed) return check_content("all writes and the close have succeeded");
  if (is_covered) return written ? closed : written;
  reached("a writer learns of a power loss from a write or a close");
  if (!settle(cluster_)) return fail(Errno::timedout, "sim", "recovery does not finish");
  if (write_next() || close())
    return fail(Errno::io, "sim", "a descriptor works again after it has lost writes");
  if (session_.send(Fsync{.fd = fd_}))
    return fail(Errno::io, "sim", "an fsync succeeds after a write has reported a loss");
  // A new descriptor repeats the copy.
  TRY(const Open::Reply again, session_.send(Open{.loc = Loc::of(fd_->inode()), .flags = O_RDWR}));
  fd_ = again.fd;
  blocks_ = 0;
  for (std::size_t block = 0; block < Object::blocks_max; ++block) TRY_VOID(write_next());
  TRY_VOID(close());
  return check_content("it was written again");
}

/// No call may fail, although each brick has missed or lost some of the writes.
Result<Void> SurvivingWriter::copy_through_failures_in_turn() {
  const Shape& shape = cluster_.shape();
  if (!shape.spares_any_brick()) return Void{};
  for (std::size_t member = 0; member < shape.replica; ++member) {
    std::vector<std::size_t> bricks;
    for (const std::size_t group : cluster_.volume().groups())
      bricks.push_back(group * shape.replica + member);
    blocks_ %= Object::blocks_max - 1;
    expect_power_loss();
    if (member + 1 < shape.replica && random_.one_in(2)) {
      for (const std::size_t brick : bricks) cluster_.stop_brick(brick);
      this_fiber::sleep_for(std::chrono::seconds(5));
      TRY_VOID(write_next());
      for (const std::size_t brick : bricks) cluster_.start_brick(brick);
    } else {
      TRY_VOID(write_next());
      cut_power(bricks);
    }
    if (!settle(cluster_)) return fail(Errno::timedout, "sim", "recovery does not finish");
    this_fiber::sleep_for(checkpoint_time);
  }
  reached("a writer outlives a failure of each server in turn");
  TRY_VOID(write_next());
  TRY_VOID(close());
  return check_content("only redundant bricks have failed");
}

Result<Void> SurvivingWriter::sync_lost_attributes() {
  expect_power_loss();
  const bool is_mode = random_.one_in(2);
  Fsetxattr label{.fd = fd_};
  label.dict.set_bytes(DictKey(sim_xattr), "1");
  if (is_mode)
    TRY_VOID(session_.send(
        Fsetattr{.fd = fd_, .stbuf = {.mode = changed_mode}, .valid = setattr_valid::mode}));
  else
    TRY_VOID(session_.send(label));
  cut_power(cluster_.volume().bricks());
  if (!settle(cluster_)) return fail(Errno::timedout, "sim", "recovery does not finish");
  if (!session_.send(Fsync{.fd = fd_})) {
    reached("an fsync reports a lost change of attributes");
    return Void{};
  }
  const Using process(cluster_.client(1));
  Session other(cluster_, *process, surviving_owner);
  TRY(const Session::Place place, other.find(path_));
  if (!place.stat) return fail(Errno::noent, "sim", "the file is gone");
  if (is_mode ? (place.stat->mode & 07777) != changed_mode
              : !other.send(Getxattr{.loc = Loc::of(place.loc.inode), .name_ = sim_xattr}))
    cluster_.trace().wrong("{} has lost an attribute, although its fsync has succeeded", path_);
  return Void{};
}

/// Of replicas that have lost power together, recovery prefers the longest.
Result<Void> SurvivingWriter::sync_after_uneven_checkpoints() {
  TRY_VOID(write_next());
  TRY_VOID(session_.send(Fsync{.fd = fd_}));
  expect_power_loss();
  TRY_VOID(session_.send(Ftruncate{.fd = fd_}));
  for (Xlator* xlator : translators_of(session_.graph()))
    if (auto* const brick = dynamic_cast<ledger::Brick*>(xlator); brick && random_.one_in(2))
      TRY_VOID(brick->take_checkpoint(never));
  cut_power(cluster_.volume().bricks());
  if (!settle(cluster_)) return fail(Errno::timedout, "sim", "recovery does not finish");
  reached("the power fails after the checkpoints of only some bricks");
  if (!session_.send(Fsync{.fd = fd_})) return Void{};
  const Using process(cluster_.client(1));
  TRY(const Session::Place place, Session(cluster_, *process, surviving_owner).find(path_));
  if (!place.stat || place.stat->size != 0)
    cluster_.trace().wrong("{} has lost a truncation, although its fsync has succeeded", path_);
  return Void{};
}

/// The client keeps no inode that it does not need.
Result<Void> SurvivingWriter::sync_closed_file() {
  expect_power_loss();
  TRY_VOID(write_next());
  TRY_VOID(close());
  fd_ = {};
  InodeTable& inodes = session_.graph().inodes();
  const std::size_t lru_max = inodes.lru_max();
  inodes.set_lru_max(0);
  cut_power(cluster_.volume().bricks());
  const bool is_recovered = settle(cluster_);
  inodes.set_lru_max(lru_max);
  if (!is_recovered) return fail(Errno::timedout, "sim", "recovery does not finish");
  TRY(const Session::Place place, session_.find(path_));
  if (!place.stat) return fail(Errno::noent, "sim", "the file is gone");
  TRY(const Open::Reply opened, session_.open(place, O_RDONLY));
  if (session_.send(Fsync{.fd = opened.fd})) return check_content("an fsync has succeeded");
  reached("an fsync reports the loss of writes to a file that was closed");
  return Void{};
}

Result<Void> SurvivingWriter::end_before_power_loss() {
  // This one reports what the other programs have lost.
  std::ignore = front::sync_volume(session_.graph(), process_->sync_errors, Log("sim"));
  expect_power_loss();
  TRY_VOID(write_next());
  TRY_VOID(session_.write(fd_, blocks_, blocks_ + 1));
  ++blocks_;
  if (cluster_.shape().has_idle_checkpoints && random_.one_in(2)) {
    TRY_VOID(close());
    this_fiber::sleep_for(std::chrono::seconds(3));
    reached("the power fails after a pause in the changes");
  } else {
    TRY_VOID(front::sync_volume(session_.graph(), process_->sync_errors, Log("sim")));
    reached("the power fails after a sync of the volume");
  }
  cut_power(cluster_.volume().bricks());
  TRY_VOID(check_content("a checkpoint should have covered it"));
  return close();
}

/// The kernels write the file back, but no brick takes a checkpoint.
Result<Void> SurvivingWriter::close_before_write_back() {
  if (cluster_.shape().has_write_delegations) return Void{};  // the client may still have the data
  expect_power_loss();
  TRY_VOID(write_next());
  TRY_VOID(write_next());
  TRY_VOID(close());
  for (const std::size_t brick : cluster_.volume().bricks())
    cluster_.file_system(brick).write_back();
  reached("the power fails after the write-back of a closed file");
  cut_power(cluster_.volume().bricks());
  return check_content("it was whole on all disks");
}

/// Like a shell, this ignores the result of the close.
Result<Void> SurvivingWriter::append_to_full_disks() {
  if (cluster_.shape().has_write_delegations) return Void{};  // such a client waits for space
  TRY_VOID(write_next());
  TRY_VOID(session_.send(Fsync{.fd = fd_}));
  for (const std::size_t brick : cluster_.volume().bricks()) cluster_.disk(brick).is_full = true;
  this_fiber::sleep_for(std::chrono::seconds(2));
  Result<Open::Reply> opened = Open::Reply{.fd = fd_};
  if (random_.one_in(2))
    opened = session_.send(Open{.loc = Loc::of(fd_->inode()), .flags = O_RDWR});
  if (opened && session_.write(opened->fd, blocks_, blocks_ + 1)) ++blocks_;
  if (opened) std::ignore = session_.send(Flush{.fd = opened->fd});
  for (const std::size_t brick : cluster_.volume().bricks()) cluster_.disk(brick).is_full = false;
  reached("a program appends to a full volume");
  return check_content("its writes have succeeded");
}

}  // namespace

void outlive_power_losses(Cluster& cluster) {
  constexpr std::array courses = {&SurvivingWriter::copy_through_power_loss,
                                  &SurvivingWriter::copy_through_failures_in_turn,
                                  &SurvivingWriter::sync_lost_attributes,
                                  &SurvivingWriter::sync_closed_file,
                                  &SurvivingWriter::end_before_power_loss,
                                  &SurvivingWriter::append_to_full_disks,
                                  &SurvivingWriter::sync_after_uneven_checkpoints,
                                  &SurvivingWriter::close_before_write_back};
  for (std::size_t course = 0; course < courses.size(); ++course) {
    const std::string path = fmt::format("survivor{}", course);
    if (!cluster.selection().admits(path)) continue;
    SurvivingWriter writer(cluster, path);
    Result<Void> done = writer.create();
    if (done) done = (writer.*courses.at(course))();
    if (done) done = writer.remove();
    if (!done)
      return cluster.trace().wrong("the writer of {} fails: {}", path, describe(done.error()));
  }
}

}  // namespace ashlar::sim
