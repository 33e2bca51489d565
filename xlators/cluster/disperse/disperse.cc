// cluster/disperse: life, options, children coming and going, what bricks tell.
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

constexpr Nanos startup_timeout = std::chrono::seconds(10);

}  // namespace

Disperse::Disperse(Setup setup, Options options)
    : EveryFopXlator<Disperse>(std::move(setup)),
      DirectoryReader(group_),
      options_(std::move(options)),
      group_(*this, children()),
      locks_(group_, nursery_),
      io_(group_),
      healer_(group_, locks_, io_),
      daemon_(group_, healer_, nursery_),
      heals_(nursery_) {}

Result<Void> Disperse::init() {
  TRY_VOID(group_.configure(options_));
  log_.debug("{}+{} fragments, coded with {}", group_.needed(), options_.redundancy,
             group_.codec().variant());
  nursery_.spawn([this] { wait_for_children(); });
  if (options_.is_heal_daemon) daemon_.start();
  return Void{};
}

void Disperse::catch_up() {
  locks_.close_all();
  locks_.await_released();
}

void Disperse::fini() { catch_up(); }

Result<Void> Disperse::reconfigure(const OptionMap& map) {
  TRY(const Options fresh, load_options<Options>(map, name()));
  TRY_VOID(group_.configure(fresh));
  options_ = fresh;
  return Void{};
}

void Disperse::notify(Xlator& from, const Event& event) {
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
  if (const auto* waits = std::get_if<InodelkContention>(&event))
    if (waits->domain == name()) return locks_.on_contention(waits->gfid);
  notify_parents(event);
}

void Disperse::child_changed(std::size_t child, bool is_up) {
  group_.set_child_up(child, is_up);
  locks_.close_all();
  if (group_.have_all_reported()) waits_for_all_ = false;
  if (is_up && !waits_for_all_) daemon_.wake();
  tell_parents();
}

void Disperse::wait_for_children() {
  if (this_fiber::sleep_for(startup_timeout) == Wake::canceled) return;
  waits_for_all_ = false;
  daemon_.wake();
  tell_parents();
}

void Disperse::tell_parents() {
  if (waits_for_all_) return;
  const bool is_up = group_.is_enough(group_.up());
  if (has_told_ && is_up == is_up_) return;
  has_told_ = true;
  is_up_ = is_up;
  if (is_up)
    notify_parents(ChildUp{});
  else
    notify_parents(ChildDown{});
}

void Disperse::dump(StateDump& out) const {
  out.section("xlator.cluster.disperse." + name());
  out.value("nodes", group_.size());
  out.value("redundancy", options_.redundancy);
  out.value("fragments", group_.needed());
  out.value("stripe_size", group_.stripe_bytes());
  out.value("childs_up", group_.up().size());
  out.value("coded_with", group_.codec().variant());
  out.value("locks_kept", locks_.size());
}

}  // namespace ashlar::disperse
