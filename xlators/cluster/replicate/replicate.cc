// cluster/replicate: life, options, children coming and going, what bricks tell.
#include "xlators/cluster/replicate/replicate.h"

#include "xlators/cluster/common/location_xattrs.h"

namespace ashlar::replicate {
namespace {

/// More would not be of more use, and GlusterFS takes none.
constexpr std::size_t replicas_max = 16;
constexpr Nanos startup_timeout = std::chrono::seconds(10);

Result<Void> refuse_unbuilt(const std::string& name, const Options& options) {
  auto refuse = [&](std::string_view what, std::string_view remedy) -> Result<Void> {
    return fail(Errno::inval, {}, fmt::format("{}: {} not built; {}", name, what, remedy));
  };
  if (options.halo_enabled)
    return refuse("option halo-enabled is on, but halo replication is",
                  "switch it off (volume key cluster.halo-enabled)");
  if (!options.thin_arbiter.empty())
    return refuse("option thin-arbiter is set, but thin arbiters are",
                  "use a third brick as arbiter (replica 3 arbiter 1)");
  return Void{};
}

}  // namespace

Replicate::Replicate(Setup setup, Options options)
    : EveryFopXlator<Replicate>(std::move(setup)),
      DirectoryReader(group_),
      options_(std::move(options)),
      group_(*this, children()),
      replicas_(group_),
      locks_(group_, replicas_, nursery_),
      engine_{group_, locks_, replicas_, pending_heal_},
      healer_(engine_),
      daemon_(group_, healer_, nursery_),
      heals_(nursery_) {}

Result<Void> Replicate::init() {
  if (children().size() < 2 || children().size() > replicas_max)
    return raise(Errno::inval, fmt::format("{} has {} subvolumes: replicate needs 2 to {}", name(),
                                           children().size(), replicas_max));
  TRY_VOID(refuse_unbuilt(name(), options_));
  TRY_VOID(group_.configure(options_));
  replicas_.heal_first = std::bind_front(&Replicate::heal_first, this);
  nursery_.spawn([this] { wait_for_children(); });
  if (!options_.is_heal_daemon) return Void{};
  if (options_.node_uuid.empty())
    return raise(Errno::inval,
                 "option node-uuid is missing: the heal daemon looks after the bricks of its node");
  daemon_.start();
  return Void{};
}

void Replicate::catch_up() {
  locks_.close_all();
  locks_.await_released();
}

void Replicate::fini() { catch_up(); }

Result<Void> Replicate::reconfigure(const OptionMap& map) {
  TRY(const Options fresh, load_options<Options>(map, name()));
  TRY_VOID(refuse_unbuilt(name(), fresh));
  TRY_VOID(group_.configure(fresh));
  options_ = fresh;
  return Void{};
}

// --- Coming and going ---------------------------------------------------------------------------

void Replicate::notify(Xlator& from, const Event& event) {
  const std::optional<std::size_t> child = group_.find(from);
  if (!child) return;
  if (std::holds_alternative<ChildUp>(event)) return child_changed(*child, true);
  // One that tries to come back has lost what was locked on it, just as one that is down.
  if (std::holds_alternative<ChildDown>(event) || std::holds_alternative<ChildConnecting>(event))
    return child_changed(*child, false);
  if (const auto* refused = std::get_if<AuthFailed>(&event)) {
    child_changed(*child, false);
    if (group_.have_all_reported() && group_.up().empty()) notify_parents(*refused);
    return;
  }
  if (const auto* waits = std::get_if<InodelkContention>(&event)) {
    const bool is_metadata = waits->flock.start == std::numeric_limits<std::int64_t>::max() - 1;
    if (waits->domain == name() || waits->domain == name() + ":metadata")
      return locks_.on_contention(waits->gfid,
                                  is_metadata ? ChangeType::metadata : ChangeType::data);
  }
  if (const auto* waits = std::get_if<EntrylkContention>(&event))
    if (waits->domain == name()) return locks_.on_contention(waits->gfid, ChangeType::entry);
  if (const auto* changed = std::get_if<CacheInvalidation>(&event)) {
    // Another client blames somebody.
    const InodePtr inode = inodes().find(changed->gfid);
    if (inode)
      for (const std::string& counter : group_.names().pending)
        if (changed->xdata.contains(counter)) replicas_.forget(*inode);
  }
  notify_parents(event);
}

void Replicate::child_changed(std::size_t child, bool is_up) {
  group_.set_child_up(child, is_up);
  clean_.remove(child);
  locks_.close_all();
  if (is_up) nursery_.spawn([this, child] { find_out_if_local(child); });
  if (group_.have_all_reported()) waits_for_all_ = false;
  if (is_up && !waits_for_all_) daemon_.wake();
  tell_parents();
}

void Replicate::wait_for_children() {
  if (this_fiber::sleep_for(startup_timeout) == Wake::canceled) return;
  waits_for_all_ = false;
  daemon_.wake();
  tell_parents();
}

void Replicate::tell_parents() {
  if (waits_for_all_) return;
  const bool is_up = !group_.up().empty();
  if (has_told_ && is_up == is_up_) return;
  has_told_ = true;
  is_up_ = is_up;
  if (is_up)
    notify_parents(ChildUp{});
  else
    notify_parents(ChildDown{});
}

/// For choose-local. cost  1 round trip
void Replicate::find_out_if_local(std::size_t child) {
  if (!options_.choose_local || group_.arbiters().contains(child)) return;
  Call call;
  if (is_on_this_host(group_, call, child)) group_.set_local(child);
}

void Replicate::dump(StateDump& out) const {
  out.section("xlator.cluster.replicate." + name());
  out.value("child_count", group_.size());
  for (std::size_t child = 0; child < group_.size(); ++child) {
    out.value(fmt::format("child_up[{}]", child), group_[child].is_up ? 1 : 0);
    out.value(fmt::format("pending_key[{}]", child), group_.names().pending[child]);
  }
  out.value("event_generation", group_.generation());
  out.value("eager_locks", locks_.size());
  out.value("heal_crawls", daemon_.counts().crawls);
  out.value("healed", daemon_.counts().healed);
  out.value("heal_failed", daemon_.counts().failed);
  out.value("split_brain", daemon_.counts().split_brain);
  out.value("quorum_met", group_.quorum().is_met(group_.up()) ? 1 : 0);
}

}  // namespace ashlar::replicate
