// The life cycle of cluster/replicate: options, events from the children, and the statedump.
#include "xlators/cluster/replicate/replicate.h"

#include "core/graph.h"
#include "protocol/cluster/thin_arbiter_link.h"
#include "xlators/cluster/common/location_xattrs.h"

namespace ashlar::replicate {
namespace {

/// The same limit as in GlusterFS; more replicas would add nothing.
constexpr std::size_t replicas_max = 16;

Result<Void> refuse_unbuilt(const std::string& name, const Options& options) {
  auto refuse = [&](std::string_view what, std::string_view remedy) -> Result<Void> {
    return fail(Errno::inval, {}, fmt::format("{}: {} not built; {}", name, what, remedy));
  };
  if (options.halo_enabled)
    return refuse("option halo-enabled is on, but halo replication is",
                  "switch it off (volume key cluster.halo-enabled)");
  return Void{};
}

/// A volfile has the thin arbiter as the third subvolume. Clients replace it with a link.
bool has_thin_child(const std::vector<Xlator*>& children, const Options& options) {
  return !options.thin_arbiter.empty() && children.size() == 3;
}

std::vector<Xlator*> replicas_among(std::vector<Xlator*> children, const Options& options) {
  if (has_thin_child(children, options)) children.pop_back();
  return children;
}

}  // namespace

Replicate::Replicate(Setup setup, Options options)
    : EveryFopXlator<Replicate>(std::move(setup)),
      ledger::Set(group_),
      DirectoryReader(group_),
      options_(std::move(options)),
      group_(*this, replicas_among(children(), options_)),
      replicas_(group_),
      locks_(group_, replicas_, nursery_),
      engine_{group_, locks_, replicas_, pending_heal_, clean_, writes_, name_agreement_},
      healer_(engine_),
      daemon_(group_, healer_, nursery_),
      heals_(nursery_),
      status_(group_, {.is_available = [](ChildSet up) { return !up.empty(); },
                       .can_work_with = [this](ChildSet up) { return lagging_.can_work_with(up); },
                       .child_changed = std::bind_front(&Replicate::child_changed, this),
                       .start_heal = [this] { daemon_.wake(); },
                       .notify_parents = [this](const Event& event) { notify_parents(event); }}) {}

Result<Void> Replicate::init() {
  if (children().size() < 2 || children().size() > replicas_max)
    return raise(Errno::inval, fmt::format("{} has {} subvolumes: replicate needs 2 to {}", name(),
                                           children().size(), replicas_max));
  TRY_VOID(refuse_unbuilt(name(), options_));
  TRY_VOID(group_.configure(options_, has_thin_child(children(), options_)
                                          ? children().back()
                                          : graph().find(thin_arbiter_link::name_for(name()))));
  if (ThinArbiter* arbiter = group_.thin_arbiter()) arbiter->start(nursery_);
  group_.lead().start(nursery_, [this] { return posix_locks_.holders(); });
  hedges_.set_enabled(options_.hedges_reads);
  replicas_.heal_first = std::bind_front(&Replicate::heal_first, this);
  replicas_.heal_if_missing = std::bind_front(&Replicate::heal_if_missing, this);
  replicas_.on_pending_heal = [this](std::size_t child) { clean_.remove(child); };
  name_agreement_.set_recording(options_.has_atomic_names && have_quorums_a_brick_in_common());
  status_.start(nursery_);
  if (!options_.is_heal_daemon) return Void{};
  if (options_.node_uuid.empty())
    return raise(Errno::inval,
                 "option node-uuid is missing: the heal daemon looks after the bricks of its node");
  name_agreement_.start_collecting();
  daemon_.start();
  return Void{};
}

void Replicate::catch_up() {
  locks_.close_all();
  locks_.await_released();
  name_agreement_.catch_up();
}

void Replicate::fini() {
  hedges_.set_enabled(false);
  catch_up();
}

Result<Void> Replicate::reconfigure(const OptionMap& map) {
  TRY(const Options fresh, load_options<Options>(map, name()));
  TRY_VOID(refuse_unbuilt(name(), fresh));
  const HealWork::Policy before = healer_.heal_policy();
  if (fresh.thin_arbiter != options_.thin_arbiter)
    return raise(Errno::inval, "option thin-arbiter of a running replica set cannot change");
  TRY_VOID(group_.configure(fresh, nullptr));
  options_ = fresh;
  name_agreement_.set_recording(options_.has_atomic_names && have_quorums_a_brick_in_common());
  daemon_.follow_policy(before);
  hedges_.set_enabled(options_.hedges_reads);
  return Void{};
}

// --- Events from the children --------------------------------------------------------------------

void Replicate::notify(Xlator& from, const Event& event) {
  if (ThinArbiter* arbiter = group_.thin_arbiter(); arbiter && arbiter->handle(from, event)) {
    if (group_.have_all_reported()) quorum_event_.update(*this, group_.may_get_quorum(group_.up()));
    return;
  }
  const std::optional<std::size_t> child = group_.find(from);
  if (!child || status_.handle(*child, event) || lagging_.handle(*child, event)) return;
  if (const auto* waits = std::get_if<InodelkContention>(&event)) {
    const bool is_metadata = waits->flock.start == std::numeric_limits<std::int64_t>::max() - 1;
    if (waits->domain == name() || waits->domain == name() + ":metadata")
      return locks_.on_contention(waits->gfid,
                                  is_metadata ? ChangeType::metadata : ChangeType::data);
  }
  if (const auto* waits = std::get_if<EntrylkContention>(&event))
    if (waits->domain == name()) return locks_.on_contention(waits->gfid, ChangeType::entry);
  if (const auto* changed = std::get_if<CacheInvalidation>(&event)) {
    // Another client has recorded blame.
    const InodePtr inode = inodes().find(changed->gfid);
    if (inode)
      for (const std::string& counter : group_.names().pending)
        if (changed->xdata.contains(counter)) replicas_.forget(*inode);
  }
  notify_parents(event);
}

void Replicate::child_changed(std::size_t child, bool is_up) {
  if (is_up && group_.thin_arbiter() != nullptr) group_.thin_arbiter()->child_connected(child);
  group_.lead().child_changed();
  clean_.remove(child);
  group_.connected_at[child] = lane().now();
  lagging_.child_changed(child);
  posix_locks_.child_changed();
  replicas_.outdate_hints();
  quorum_event_.update(*this, group_.may_get_quorum(group_.up()));
  children_event_.update(*this, !group_.up().empty());
  locks_.close_all();
  if (is_up) nursery_.spawn([this, child] { find_out_if_local(child); });
}

/// A lagging replica that is blamed too, or that is the arbiter, would not help.
bool Replicate::needs_lagging(const Answers<Lookup>& answers, ChildSet lagging) const {
  ReplicaStates seen(group_.size());
  for (const std::size_t child : succeeded(answers)) seen[child] = replicas_.read(**answers[child]);
  const bool is_dir = seen[succeeded(answers).front()]->stat.is_dir();
  const Readable readable = assess(seen, group_.arbiters());
  return std::ranges::any_of(
      std::array{is_dir ? ChangeType::entry : ChangeType::data, ChangeType::metadata},
      [&](ChangeType type) {
        return readable.of(type).empty() &&
               !(lagging - group_.arbiters() - accused(witnesses_of(seen), type)).empty();
      });
}

/// Without a vote, a ballot needs a majority, whatever the volume's quorum is now.
NameAgreement::Rules Replicate::name_rules() {
  const auto is_quorum = [this](ChildSet children) {
    if (group_.voter() == nullptr) return group_.quorum().is_majority(children);
    return !children.empty() && group_.quorum().is_met(children);
  };
  return {.is_quorum = is_quorum,
          .blame_others = std::bind_front(&Replicate::blame_for_name_change, this),
          .seek_vote = [this](ChildSet children) { group_.seek_quorum(children); }};
}

/// For choose-local. cost  1 round trip
void Replicate::find_out_if_local(std::size_t child) {
  if (!options_.choose_local || group_.arbiters().contains(child)) return;
  Call call;
  if (is_on_this_host(group_, call, child)) group_.set_local(child);
}

void Replicate::dump(StateDump& out) const {
  const auto dump_children = [&] {
    out.value("child_count", group_.size());
    for (std::size_t child = 0; child < group_.size(); ++child) {
      out.value(fmt::format("child_up[{}]", child), group_[child].is_up ? 1 : 0);
      out.value(fmt::format("pending_key[{}]", child), group_.names().pending[child]);
    }
  };
  out.section("cluster/replicate." + name());
  dump_children();
  for (std::size_t child = 0; child < group_.size(); ++child)
    out.value(fmt::format("pending_reads[{}]", child), group_[child].reading);
  out.value("data_self_heal", options_.heals_data() ? 1 : 0);
  out.value("metadata_self_heal", options_.metadata_heal ? 1 : 0);
  out.value("entry_self_heal", options_.entry_heal ? 1 : 0);
  out.value("heal-wait-queue-length", options_.waiting_heals_max);
  out.value("heal-waiters", heals_.waiting());
  out.value("background-self-heal-count", options_.background_heals_max);
  out.value("healers", heals_.running());
  out.value("read-hash-mode", options_.read_hash_mode);
  out.value("use-anonymous-inode", options_.use_anonymous_inode ? 1 : 0);
  out.value("quorum-type", group_.quorum().type_name());
  if (options_.quorum_type == "fixed") out.value("quorum-count", options_.quorum_count);
  out.value("up", group_.may_get_quorum(group_.up()) ? 1 : 0);

  // The section above is GlusterFS's, and this one Ashlar's own. Scripts read both.
  out.section("xlator.cluster.replicate." + name());
  dump_children();
  out.value("event_generation", group_.generation());
  out.value("eager_locks", locks_.size());
  hedges_.dump(out);
  writes_.dump(out);
  out.value("heal_crawls", daemon_.counts().crawls);
  out.value("healed", daemon_.counts().healed);
  out.value("heal_failed", daemon_.counts().failed);
  out.value("split_brain", daemon_.counts().split_brain);
  if (const ThinArbiter* arbiter = group_.thin_arbiter()) {
    out.value("thin_arbiter_up", arbiter->is_up() ? 1 : 0);
    for (const std::size_t child : arbiter->last_stale()) out.value("thin_arbiter_stale", child);
  }
  for (const std::size_t child : group_.lead().vote().leader) out.value("leader", child);
  out.value("quorum_met", group_.may_get_quorum(group_.up()) ? 1 : 0);
}

}  // namespace ashlar::replicate
