// Finds the bricks in a graph, and asks them about their state.
#include "client/check/volume.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/check.h"
#include "core/graph.h"
#include "protocol/heal.h"
#include "protocol/recovery/requests.h"

namespace ashlar::fsck {

Volume::Volume(Xlator& top)
    : top_(top),
      distribute_(&top),
      call_{.pid = pids::translator},
      lock_owner_(LkOwner::from_number(top.lane().random())) {
  while (distribute_->type() != "cluster/distribute" && distribute_->type() != "cluster/nufa") {
    check(!distribute_->children().empty(), "the graph of a check has distribute");
    is_sharded_ |= distribute_->type() == "features/shard";
    distribute_ = distribute_->children().front();
  }
  for (Xlator* subvolume : distribute_->children())
    add_bricks(*subvolume, {.subvolume = subvolume});
}

void Volume::add_bricks(Xlator& xlator, Brick above) {
  if (xlator.type() == "cluster/replicate" || xlator.type() == "cluster/disperse")
    above.set = sets_.emplace_back(&xlator);
  if (xlator.type() == "cluster/stripe") stripes_.push_back(&xlator);
  for (Xlator* child : xlator.children()) add_bricks(*child, above);
  if (!xlator.children().empty()) return;
  above.xlator = &xlator;
  above.name = option(xlator, "remote-host") + ':' + option(xlator, "remote-subvolume");
  bricks_.push_back(std::move(above));
}

std::string Volume::option(const Xlator& xlator, std::string_view key) const {
  const OptionMap& options =
      std::ranges::find(top_.graph().spec(), xlator.name(), &XlatorSpec::name)->options;
  const auto found = options.find(key);
  return found == options.end() ? std::string() : found->second;
}

bool Volume::has_all_bricks() const { return std::ranges::all_of(bricks_, &Brick::is_usable); }

/// The detail of an error is a complete sentence for the user.
Result<Void> Volume::look_at(Brick& brick, const Call& call) {
  constexpr KeyName commit_hash_xattr{"trusted.glusterfs.dht.commithash"};
  const auto refuse = [&](Errno code, std::string_view why) {
    return fail(code, {}, fmt::format("brick {} {}", brick.name, why));
  };
  Lookup look{.loc = Loc::of(top_.inodes().root())};
  look.xdata.set_int(commit_hash_xattr, 16);
  recovery_keys::request(look.xdata);
  const Result<Lookup::Reply> root = send(*brick.xlator, call, std::move(look));
  const Ipc question{.op = probe_ipc, .xdata = to_xdata(Gfid::root())};
  const Result<Ipc::Reply> reply =
      root ? send(*brick.xlator, call, question) : std::unexpected(root.error());
  const Result<Probe> probe =
      reply ? from_xdata<Probe>(reply->xdata) : std::unexpected(reply.error());
  if (!probe && (probe.error() == Errno::notconn || probe.error() == Errno::timedout))
    return refuse(Errno::notconn, brick.is_usable ? "has gone down; repeat the check when it is up"
                                                  : "is down; start it");
  if (root && !probe && (probe.error() == Errno::opnotsupp || probe.error() == Errno::badmsg))
    return refuse(Errno::opnotsupp, "runs an earlier release; upgrade and restart it");
  if (!probe) return refuse(probe.error().code, "cannot be checked: " + describe(probe.error()));
  is_read_only_ |= probe->is_read_only;
  const std::int64_t commit_hash = root->xdata.get_int(commit_hash_xattr).value_or(0);
  if (!brick.is_usable) brick.started_ns = reply->xdata.get_int(started_key).value_or(0);
  if (std::exchange(brick.is_usable, true) && commit_hash != brick.commit_hash)
    return fail(Errno::busy, {}, "a rebalance has begun; repeat the check after it");
  brick.commit_hash = commit_hash;
  // A brick without peers stays unverified, because nothing can be compared with it.
  if (brick.set && recovery_keys::unverified_in(root->xdata))
    return refuse(Errno::again, "may have lost changes in a crash; wait until self-heal has ended");
  return Void{};
}

std::vector<std::string> Volume::connect() {
  // The volume comes up as soon as enough of its bricks have.
  constexpr Nanos answer_wait = std::chrono::seconds(10), pause = std::chrono::milliseconds(200);
  constexpr int attempts_max = 5;
  const Call call{.pid = call_.pid, .deadline = top_.lane().now() + answer_wait};
  const auto outcomes = parallel(bricks_, [&](Brick& brick) {
    Result<Void> seen = look_at(brick, call);
    for (int i = 1; i < attempts_max && !seen && seen.error() == Errno::notconn; ++i) {
      this_fiber::sleep_for(pause);
      seen = look_at(brick, call);
    }
    return seen;
  });
  std::vector<std::string> obstacles;
  for (const Result<Void>& outcome : outcomes)
    if (!outcome) obstacles.push_back(outcome.error().detail);
  if (!option(*distribute_, "decommissioned-bricks").empty())
    obstacles.emplace_back("bricks are being removed; commit or stop remove-brick");
  return obstacles;
}

Result<Void> Volume::confirm_bricks() {
  for (const Result<Void>& seen :
       parallel(bricks_, [&](Brick& one) { return look_at(one, call_); }))
    TRY_VOID(seen);
  if (is_read_only_) return fail(Errno::rofs, {}, "the volume has become read-only");
  return Void{};
}

Result<Void> Volume::send_lock(const Brick& brick, std::uint32_t type) {
  const Inodelk lock{.loc = Loc::of(top_.inodes().root()),
                     .volume = std::string(lock_domain),
                     .flock = {.type = type, .lk_owner = lock_owner_}};
  Call call = call_;
  call.lk_owner = lock_owner_;
  TRY_VOID(send(*brick.xlator, std::move(call), lock));
  return Void{};
}

Result<Void> Volume::lock() {
  // A brick may not have noticed yet that the previous check was killed.
  constexpr int attempts_max = 10;
  for (const Brick& brick : bricks_) {
    if (!brick.is_usable) continue;
    Result<Void> locked = send_lock(brick, Flock::write);
    for (int i = 1; i < attempts_max && !locked && locked.error() == Errno::again; ++i) {
      this_fiber::sleep_for(std::chrono::milliseconds(200));
      locked = send_lock(brick, Flock::write);
    }
    if (!locked && locked.error() == Errno::again)
      return fail(Errno::busy, {}, "another check of this volume is running; wait for its end");
    if (!locked)
      return fail(locked.error().code, {},
                  fmt::format("cannot lock brick {}: {}", brick.name, describe(locked.error())));
    locked_.push_back(&brick);
  }
  return Void{};
}

void Volume::unlock() {
  // A lock that cannot be released goes with its connection.
  for (const Brick* brick : std::exchange(locked_, {})) (void)send_lock(*brick, Flock::unlock);
}

Result<std::vector<Probe>> Volume::probe(const Gfid& gfid) {
  auto answers = parallel(bricks_, [&](const Brick& brick) {
    return brick.is_usable ? ask<Probe>(*brick.xlator, call_, probe_ipc, gfid) : Probe{};
  });
  std::vector<Probe> probes;
  for (Result<Probe>& answer : answers) {
    TRY(Probe probe, std::move(answer));
    probes.push_back(std::move(probe));
  }
  return probes;
}

Result<bool> Volume::awaits_heal(const Gfid& gfid) {
  Call call = call_;
  call.pid = pids::heal_info;
  const Getxattr question{.loc = Loc::of(top_.inodes().intern(gfid)),
                          .name_ = std::string(heal_names::info)};
  const auto replies = parallel(sets_, [&](Xlator* set) { return send(*set, call, question); });
  for (std::size_t i = 0; i < sets_.size(); ++i) {
    if (!replies[i] && is_gone(replies[i].error())) continue;
    if (!replies[i]) return std::unexpected(replies[i].error());
    const std::string_view state = replies[i]->dict.get_text(heal_names::state).value_or("");
    // Replicate says "heal", without "-pending", for an object that is only dirty.
    const bool is_only_dirty = state == "heal" && sets_[i]->type() == "cluster/replicate";
    if (state != "no-heal" && !is_only_dirty) return true;
  }
  return false;
}

}  // namespace ashlar::fsck
