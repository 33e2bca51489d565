// The life cycle of cluster/disperse: options, events from the children, and the statedump.
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {

Disperse::Disperse(Setup setup, Options options)
    : EveryFopXlator<Disperse>(std::move(setup)),
      ledger::Set(group_),
      DirectoryReader(group_),
      options_(std::move(options)),
      group_(*this, children()),
      good_bricks_(group_),
      locks_(group_, good_bricks_, nursery_),
      io_(group_),
      healer_(group_, good_bricks_, locks_, io_, name_agreement_),
      daemon_(group_, healer_, nursery_),
      heals_(nursery_),
      status_(group_, {.is_available = [this](ChildSet up) { return group_.is_enough(up); },
                       .can_work_with = [this](ChildSet up) { return lagging_.can_work_with(up); },
                       .child_changed = std::bind_front(&Disperse::child_changed, this),
                       .start_heal = [this] { daemon_.wake(); },
                       .notify_parents = [this](const Event& event) { notify_parents(event); }}) {}

Result<Void> Disperse::init() {
  TRY_VOID(group_.configure(options_));
  hedges_.set_enabled(options_.hedges_reads);
  log_.debug("{}+{} fragments, coded with {}", group_.needed(), options_.redundancy,
             group_.codec().variant());
  name_agreement_.set_recording(options_.has_atomic_names);
  if (options_.is_heal_daemon) name_agreement_.start_collecting();
  status_.start(nursery_);
  if (options_.is_heal_daemon) daemon_.start();
  return Void{};
}

void Disperse::catch_up() {
  locks_.close_all();
  locks_.await_released();
  name_agreement_.catch_up();
}

void Disperse::fini() {
  hedges_.set_enabled(false);
  catch_up();
}

Result<Void> Disperse::reconfigure(const OptionMap& map) {
  TRY(const Options fresh, load_options<Options>(map, name()));
  const HealWork::Policy before = healer_.heal_policy();
  TRY_VOID(group_.configure(fresh));
  options_ = fresh;
  name_agreement_.set_recording(options_.has_atomic_names);
  daemon_.follow_policy(before);
  hedges_.set_enabled(options_.hedges_reads);
  return Void{};
}

void Disperse::notify(Xlator& from, const Event& event) {
  const std::optional<std::size_t> child = group_.find(from);
  if (!child || status_.handle(*child, event) || lagging_.handle(*child, event)) return;
  if (const auto* waits = std::get_if<InodelkContention>(&event))
    if (waits->domain == name()) return locks_.on_contention(waits->gfid);
  notify_parents(event);
}

void Disperse::child_changed(std::size_t child, bool) {
  locks_.close_all();
  lagging_.child_changed(child);
  posix_locks_.child_changed();
  children_event_.update(*this, group_.is_enough(group_.up()));
}

bool Disperse::needs_lagging(const Answers<Lookup>& answers, ChildSet lagging) const {
  std::vector<EcXattrs> xattrs(group_.size());
  for (const std::size_t child : succeeded(answers))
    xattrs[child] = EcXattrs::read((*answers[child])->xdata);
  const ChildSet consistent = most_that_fit(succeeded(answers), xattrs);
  return !group_.is_quorum(consistent) && group_.is_quorum(consistent | lagging);
}

void Disperse::dump(StateDump& out) const {
  std::string mask;  // the first child is the rightmost digit
  for (const std::size_t child : group_.all()) mask.insert(0, group_[child].is_up ? "1" : "0");
  out.section("cluster/disperse." + name());
  out.value("up", group_.is_enough(group_.up()) ? 1 : 0);
  out.value("nodes", group_.size());
  out.value("redundancy", options_.redundancy);
  out.value("fragment_size", group_.stripe_bytes() / group_.needed());
  out.value("stripe_size", group_.stripe_bytes());
  out.value("childs_up", group_.up().size());
  out.value("childs_up_mask", mask);
  out.value("background-heals", options_.background_heals_max);
  out.value("heal-wait-qlength", options_.waiting_heals_max);
  out.value("self-heal-window-size", options_.heal_window);
  out.value("healers", heals_.running());
  out.value("heal-waiters", heals_.waiting());
  out.value("read-policy", options_.read_policy);
  out.value("quorum-count", options_.quorum_count);

  // The section above is GlusterFS's, and this one Ashlar's own. Scripts read both.
  out.section("xlator.cluster.disperse." + name());
  out.value("nodes", group_.size());
  out.value("redundancy", options_.redundancy);
  out.value("fragments", group_.needed());
  out.value("stripe_size", group_.stripe_bytes());
  out.value("childs_up", group_.up().size());
  out.value("coded_with", group_.codec().variant());
  out.value("locks_kept", locks_.size());
  hedges_.dump(out);
}

}  // namespace ashlar::disperse
