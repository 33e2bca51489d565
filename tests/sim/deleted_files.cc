// Takes deleted open files through a rolling restart, new disks and a reset of all connections.
#include "tests/sim/deleted_files.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <filesystem>
#include <string>
#include <vector>

#include "core/runtime/reached.h"
#include "protocol/brick/deleted_files.h"
#include "tests/sim/check.h"
#include "tests/sim/history.h"
#include "tests/sim/session.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

class DeletedFiles {
 public:
  explicit DeletedFiles(Cluster& cluster)
      : cluster_(cluster),
        shape_(cluster.shape()),
        random_(cluster.streams().races.fork()),
        user_(cluster.client(0)),
        other_(cluster.client(1)) {}

  void run() {
    if (cluster_.may_be_behind && !settle(cluster_)) return;
    if (const Result<Void> played = play(); !played)
      cluster_.trace().wrong("a deleted file that is open misbehaves: {}",
                             describe(played.error()));
  }

 private:
  struct File {
    std::string path;
    OpenFilePtr open;
    Object content;
    bool is_idle = false;  ///< It is used again only in the end.
  };
  enum class Fault : std::uint8_t { stop, kill, lose_disk };
  static constexpr std::uint64_t owner = 41;

  Result<Void> play() {
    for (const char* path : {"unlinked", "replaced", "unlinked-late"}) TRY_VOID(create(path));
    TRY_VOID(remove(*user_, files_[0].path));
    TRY_VOID(replace(files_[1].path));
    files_[random_.below(2)].is_idle = random_.one_in(2);
    ++cluster_.fault_phases;
    const bool resets_first = random_.one_in(2);
    if (resets_first) TRY_VOID(reset_connections());
    const std::size_t first = random_.below(shape_.replica);
    for (std::size_t turn = 0; turn < shape_.replica; ++turn)
      TRY_VOID(fail_member((first + turn) % shape_.replica, turn == 0));
    reached("a deleted file stays open while every brick fails in turn");
    if (!resets_first) TRY_VOID(reset_connections());
    return close_all();
  }

  Result<Void> create(const std::string& path) {
    Session session(cluster_, *user_, owner);
    TRY(const Session::Place place, session.find(path));
    TRY(const Create::Reply made, session.make(place.loc, new_gfid(random_),
                                               Create{.flags = O_CREAT | O_RDWR, .mode = 0644}));
    files_.push_back({.path = path, .open = user_->adopt(made.fd), .content = {}});
    return write(session, files_.back());
  }

  Result<Void> remove(Process& process, const std::string& path) {
    Session session(cluster_, process, owner);
    TRY(const Session::Place place, session.find(path));
    TRY_VOID(session.send(Unlink{.loc = place.loc}));
    return session.sync_directory(session.root());
  }

  /// Another client renames a file over it, and then removes that file.
  Result<Void> replace(const std::string& path) {
    {
      Session session(cluster_, *other_, owner);
      TRY(const Session::Place place, session.find(path + "-new"));
      TRY_VOID(session.make(place.loc, new_gfid(random_), Mknod{.mode = S_IFREG | 0644}));
      TRY(const Session::Place from, session.find(path + "-new"));
      TRY(const Session::Place to, session.find(path));
      TRY_VOID(session.send(Rename{.from = from.loc, .to = to.loc}));
    }
    return remove(*other_, path);
  }

  Result<Void> write(Session& session, File& file) {
    const std::size_t block = random_.below(Object::blocks_max);
    const std::uint64_t number = owner * 1000 + ++numbers_;
    TRY_VOID(session.write(file.open->fd, block, number));
    file.content.content.at(block) = number;
    file.content.blocks = std::max(file.content.blocks, block + 1);
    return session.fsync(*file.open, false);
  }

  Result<Void> use_files() {
    Session session(cluster_, *user_, owner);
    for (File& file : files_) {
      if (file.is_idle) continue;
      cluster_.trace().add(Trace::operation, "{} uses {} {}", user_->name, file.path,
                           file.open->gfid.text().substr(0, 8));
      TRY(const Object found, session.read(file.open->fd));
      if (found.blocks != file.content.blocks || found.content != file.content.content)
        return fail(
            Errno::proto, "sim",
            fmt::format("{} has {} in place of {}", file.path, fmt::join(found.content, ","),
                        fmt::join(file.content.content, ",")));
      TRY_VOID(write(session, file));
    }
    return Void{};
  }

  Result<Void> reset_connections() {
    cluster_.trace().add(Trace::fault, "* all connections of {} break", user_->name);
    cluster_.may_be_behind = true;
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.part(Cluster::link(*user_, brick), false);
    this_fiber::sleep_for(random_.one_in(2) ? 1s : 8min);
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.reunite(Cluster::link(*user_, brick));
    this_fiber::sleep_for(20s);
    TRY_VOID(use_files());
    reached("a deleted file stays open through a reset of all connections");
    return await_heal();
  }

  /// The same member of each group fails, returns, and is healed.
  Result<Void> fail_member(std::size_t member, bool is_first) {
    constexpr std::array names = {"stops", "is killed", "loses its disk or its power"};
    const auto fault = static_cast<Fault>(random_.below(shape_.has_redundancy() ? 4 : 2) % 3);
    std::vector<std::size_t> bricks;
    for (const std::size_t group : cluster_.volume().groups())
      bricks.push_back(group * shape_.replica + member);
    const bool loses_power = fault == Fault::lose_disk && shape_.has_disk_faults();
    if (loses_power) {
      for (const std::size_t brick : bricks) cluster_.file_system(brick).expect_power_loss(0);
      TRY_VOID(use_files());
    }
    cluster_.trace().add(Trace::fault, "* brick {} of each group {}", member,
                         names[static_cast<std::size_t>(fault)]);
    cluster_.may_be_behind = true;
    for (const std::size_t brick : bricks)
      loses_power            ? cluster_.cut_power(brick)
      : fault == Fault::stop ? cluster_.stop_brick(brick)
                             : cluster_.kill_brick(brick);
    const bool stays_usable = shape_.has_redundancy() && shape_.spares_any_brick();
    if (stays_usable) {
      this_fiber::sleep_for(5s);
      if (is_first) TRY_VOID(remove(*user_, files_[2].path));
      TRY_VOID(use_files());
    }
    if (stays_usable && random_.one_in(4)) this_fiber::sleep_for(deleted_files::keep_time + 1min);
    for (const std::size_t brick : bricks) {
      if (fault != Fault::lose_disk || loses_power)
        cluster_.start_brick(brick);
      else if (!cluster_.renew_brick(brick))
        return fail(Errno::proto, "sim", "a brick cannot be made new");
    }
    this_fiber::sleep_for(5s);
    TRY_VOID(await_heal());
    if (is_first && !stays_usable) TRY_VOID(remove(*user_, files_[2].path));
    TRY_VOID(use_files());
    return await_heal();
  }

  std::size_t copies_in(std::size_t group, const File& file) const {
    std::size_t copies = 0;
    for (std::size_t member = 0; member < shape_.replica; ++member)
      copies += std::filesystem::exists(cluster_.path(group * shape_.replica + member) +
                                        "/.glusterfs/unlink/" + file.open->gfid.text());
    return copies;
  }

  bool lacks_copy() const {
    for (const std::size_t group : cluster_.volume().groups())
      for (const File& file : files_)
        if (copies_in(group, file) % shape_.replica != 0) return true;
    return false;
  }

  /// An administrator starts heal, and waits until heal info is empty.
  Result<Void> await_heal() {
    constexpr int attempts_max = 5;
    if (!shape_.has_redundancy()) return Void{};
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      for (const std::size_t brick : cluster_.volume().bricks())
        cluster_.network.cut(Cluster::link(*cluster_.daemon(), brick));
      if (!settle(cluster_)) break;
      if (!lacks_copy()) return Void{};
    }
    return fail(Errno::proto, "sim", "heal does not restore its copies");
  }

  Result<Void> close_all() {
    const bool is_ordinary = random_.one_in(2);
    if (is_ordinary) this_fiber::sleep_for(deleted_files::keep_time + 1min);
    for (File& file : files_) file.is_idle = false;
    TRY_VOID(use_files());
    for (File& file : files_) TRY_VOID(Session(cluster_, *user_, owner).close(*file.open));
    this_fiber::sleep_for(is_ordinary ? 10s : deleted_files::keep_time + 1min);
    for (const std::size_t group : cluster_.volume().groups())
      for (const File& file : files_)
        if (copies_in(group, file) > 0)
          return fail(Errno::proto, "sim", file.path + " is closed, but keeps its space");
    if (shape_.has_redundancy() && !settle(cluster_))
      return fail(Errno::proto, "sim", "recovery does not finish");
    return Void{};
  }

  Cluster& cluster_;
  const Shape& shape_;
  RandomStream random_;
  const Using user_, other_;
  std::vector<File> files_;
  std::uint64_t numbers_ = 0;
};

}  // namespace

void keep_deleted_files_open(Cluster& cluster) { DeletedFiles(cluster).run(); }

}  // namespace ashlar::sim
