// Holders, waiters and testers of the locks on a few bytes of one file, and the checks on them.
#include "tests/sim/lock_users.h"

#include <array>
#include <chrono>
#include <functional>
#include <map>
#include <vector>

#include "core/runtime/reached.h"
#include "tests/sim/history.h"
#include "tests/sim/session.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

class LockUsers {
 public:
  static constexpr const char* path = "locked";

  explicit LockUsers(Cluster& cluster)
      : cluster_(cluster), trace_(cluster.trace()), random_(cluster.streams().locks.fork()) {}

  void run() {
    const bool had_silent_cut = cluster_.had_silent_cut;
    if (const Result<Void> made = create(); !made)
      return trace_.wrong("the file for locks cannot be created: {}", describe(made.error()));
    Nursery programs;
    for (std::uint64_t i = 0; i < lockers + Cluster::clients; ++i)
      programs.spawn([this, i, random = random_.fork()]() mutable {
        if (const Result<Void> done = run_program(i, random); !done)
          trace_.wrong("lock user {} notices a single failure: {}", i, describe(done.error()));
      });
    for (std::uint64_t turns = 3 + random_.below(3); turns > 0; --turns) fail_one_brick();
    is_over_ = true;
    event_.notify_all();
    programs.join();
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
    cluster_.had_silent_cut = had_silent_cut;  // those connections have ended
  }

 private:
  static constexpr std::uint64_t first_owner = 40, lockers = 5, bytes = 3;
  enum class Fault : std::uint8_t { killed, unreachable, lagging, replaced };
  /// The locks that programs hold, by the number of their grant.
  using Grants = std::map<std::uint64_t, Flock>;

  static bool are_in_conflict(const Flock& a, const Flock& b) {
    return a.start == b.start && (a.type == Flock::write || b.type == Flock::write);
  }
  static Nanos short_time(RandomStream& random) {
    return Nanos(random.below(1ULL << (18 + random.below(15))));
  }

  // --- Programs ---------------------------------------------------------------------------------

  Result<Void> create() {
    const Using process(cluster_.client(0));
    Session session(cluster_, *process, first_owner);
    gfid_ = new_gfid(random_);
    TRY(const Session::Place place, session.find(path));
    TRY_VOID(session.make(place.loc, gfid_, Mknod{.mode = S_IFREG | 0644}));
    return Void{};
  }

  /// Programs mostly act around the beginning and the end of a fault.
  void pause(RandomStream& random) {
    if (!is_over_ && !random.one_in(3)) event_.wait();
    this_fiber::sleep_for(short_time(random));
  }

  Result<Void> run_program(std::uint64_t number, RandomStream& random) {
    const std::uint64_t owner = first_owner + number;
    const Using process(cluster_.client(number % Cluster::clients));
    Session session(cluster_, *process, owner);
    pause(random);
    TRY(const Session::Place place, session.find(path));
    TRY(const Open::Reply opened, session.open(place, O_RDWR));
    for (; !is_over_; pause(random)) {
      const Lk request{.fd = opened.fd,
                       .cmd = random.one_in(2) ? LockCmd::setlkw : LockCmd::setlk,
                       .flock = {.type = random.one_in(3) ? Flock::read : Flock::write,
                                 .start = static_cast<std::int64_t>(random.below(bytes)),
                                 .len = 1,
                                 .pid = static_cast<std::uint32_t>(owner),
                                 .lk_owner = LkOwner::from_number(owner)}};
      TRY_VOID(number < lockers ? hold(session, request, random) : test(session, request));
    }
    // A grant that a request has left behind would end with the descriptor.
    if (const auto left = find_on_bricks(owner))
      trace_.wrong("brick {} has a lock that user {} does not hold", *left, number);
    return Void{};
  }

  Result<Void> hold(Session& session, Lk request, RandomStream& random) {
    const std::size_t faults = cluster_.fault_phases;
    const Result<Lk::Reply> granted = session.send(request);
    if (!granted && granted.error() == Errno::again && request.cmd == LockCmd::setlk) return Void{};
    if (!granted) return std::unexpected(granted.error());
    if (cluster_.fault_phases > faults + 1) reached("a lock is awaited through several failures");
    for (const auto& [number, held] : held_)
      if (are_in_conflict(held, request.flock))
        trace_.wrong("{} is granted the lock that {} holds", request.flock.pid, held.pid);
    const std::uint64_t grant = ++grants_;
    held_[grant] = request.flock;
    const Result<Void> used = use(session, request.fd, random);
    held_.erase(grant);
    TRY_VOID(used);
    request.cmd = LockCmd::setlk;
    request.flock.type = Flock::unlock;
    if (random.one_in(3)) {
      TRY_VOID(session.send(Flush{.fd = request.fd}));
    } else {
      TRY_VOID(session.send(request));
    }
    return Void{};
  }

  Result<Void> use(Session& session, const FdPtr& fd, RandomStream& random) {
    for (std::uint64_t steps = random.below(1U << random.below(6)); steps > 0; --steps) {
      pause(random);
      if (!random.one_in(4)) continue;
      TRY_VOID(session.write(fd, 0, 1));
      TRY_VOID(session.send(Fsync{.fd = fd}));
    }
    return Void{};
  }

  Result<Void> test(Session& session, Lk request) {
    const Grants before = held_;
    request.cmd = LockCmd::getlk;
    TRY(const Lk::Reply found, session.send(request));
    for (const auto& [grant, held] : before) {
      if (!held_.contains(grant) || !are_in_conflict(held, request.flock)) continue;
      reached("a program tests a lock that is held");
      if (found.flock.type == Flock::unlock)
        trace_.wrong("F_GETLK overlooks the lock that {} holds", held.pid);
    }
    return Void{};
  }

  // --- Bricks -----------------------------------------------------------------------------------

  /// Also recalls a lock delegation. Suspends.
  bool has_lock_of(std::size_t brick, std::uint64_t owner) {
    bool is_found = false;
    cluster_.with_running_brick(brick, [&](Graph& graph) {
      const InodePtr file = graph.inodes().find(gfid_);
      if (!file) return;
      Call call;
      Getactivelk list{.loc = Loc::of(file)};
      const Result<Getactivelk::Reply> reply = graph.find("vol-locks")->fop(call, list);
      if (!reply)
        return trace_.wrong("brick {} lists no locks: {}", brick, describe(reply.error()));
      for (const ActiveLock& lock : reply->locks) is_found |= lock.flock.pid == owner;
    });
    return is_found;
  }

  std::optional<std::size_t> find_on_bricks(std::uint64_t owner) {
    for (const std::size_t brick : cluster_.volume().bricks())
      if (has_lock_of(brick, owner)) return brick;
    return std::nullopt;
  }

  void check_bricks_have_locks() {
    for (const auto& [grant, held] : Grants(held_)) {
      std::size_t count = 0;
      for (const std::size_t brick : cluster_.volume().bricks())
        if (has_lock_of(brick, held.pid)) ++count;
      if (held_.contains(grant) && count != cluster_.shape().replica)
        trace_.wrong("after recovery, only {} bricks have the lock of {}", count, held.pid);
    }
  }

  /// Wakes the programs shortly before it applies `change` to the same member of each group.
  void change_members(std::size_t member, const std::function<void(std::size_t)>& change) {
    event_.notify_all();
    this_fiber::sleep_for(short_time(random_));
    for (const std::size_t group : cluster_.volume().groups())
      change(group * cluster_.shape().replica + member);
    event_.notify_all();
  }

  void fail_one_brick() {
    constexpr std::array names = {"is killed", "loses one client", "lags", "gets a new disk"};
    const std::size_t member = random_.below(cluster_.shape().replica);
    const auto fault = static_cast<Fault>(random_.below(cluster_.shape().has_bad_disks ? 4 : 3));
    const auto lag = static_cast<Cluster::Lag>(random_.below(Cluster::kinds_of_lag));
    const Using client(cluster_.client(random_.below(Cluster::clients)));
    ++cluster_.fault_phases;
    cluster_.may_be_behind = true;
    change_members(member, [&](std::size_t brick) {
      trace_.add(Trace::fault, "* brick {} {}", brick, names[static_cast<std::size_t>(fault)]);
      if (fault == Fault::unreachable) return cluster_.part(Cluster::link(*client, brick), false);
      fault == Fault::lagging ? cluster_.begin_lag(brick, lag) : cluster_.kill_brick(brick);
    });
    if (!random_.one_in(4)) this_fiber::sleep_for(std::chrono::seconds(random_.below(60)));
    change_members(member, [&](std::size_t brick) {
      trace_.add(Trace::fault, "* brick {} is back", brick);
      if (fault == Fault::killed) cluster_.start_brick(brick);
      if (fault == Fault::unreachable) cluster_.reunite(Cluster::link(*client, brick));
      if (fault == Fault::lagging) cluster_.end_lag(brick, lag);
      if (fault == Fault::replaced && !cluster_.renew_brick(brick))
        trace_.wrong("brick {} cannot be made new", brick);
    });
    // The clients return to the brick, and a thin arbiter's record is cleared.
    this_fiber::sleep_for(fault == Fault::lagging ? 5min : 20s);
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
    event_.notify_all();
    this_fiber::sleep_for(cluster_.shape().has_thin_arbiter ? 150s : 10s);
    check_bricks_have_locks();
  }

  Cluster& cluster_;
  Trace& trace_;
  RandomStream random_;
  Gfid gfid_;
  Grants held_;
  std::uint64_t grants_ = 0;
  bool is_over_ = false;
  Condition event_;
};

}  // namespace

std::set<std::string> perhaps_lock_through_failures(Cluster& cluster) {
  const Shape& shape = cluster.shape();
  if (!shape.has_redundancy() || !shape.spares_any_brick() || cluster.may_be_behind ||
      !cluster.streams().locks.one_in(4) || !cluster.selection().admits("lock-users"))
    return {};
  LockUsers(cluster).run();
  return {LockUsers::path};
}

}  // namespace ashlar::sim
