// The heals that a client runs in the background, and the heal requests that arrive as xattrs.
#include "protocol/heal.h"
#include "xlators/cluster/disperse/disperse.h"

namespace ashlar::disperse {
namespace {

constexpr std::string_view heal_now = "trusted.ec.heal";

/// One digit for each brick, with the first brick rightmost.
std::string digits(const Group& group, ChildSet set) {
  std::string text;
  for (std::size_t child = group.size(); child > 0; --child)
    text += set.contains(child - 1) ? '1' : '0';
  return text;
}

}  // namespace

/// Returns nothing if `wanted` is not a heal request.
std::optional<Result<DictReply>> Disperse::answer_heal_question(Call& call, const InodePtr& inode,
                                                                std::string_view wanted,
                                                                const Dict& xdata) {
  DictReply reply;
  if (wanted == heal_names::info) {
    TRY(std::string state, healer_.describe_state(call, inode));
    reply.dict.set_text(DictKey(heal_names::state), std::move(state));
    return reply;
  }
  if (wanted == heal_now) {
    if (call.uid != 0) return raise(Errno::perm, "only root may start the heal of a file");
    TRY_VOID(healer_.heal(call, inode));
    good_bricks_.forget(*inode);
    TRY(const ChildSet good, good_children(call, inode));
    reply.dict.set_text(DictKey(wanted), fmt::format("Good: {}, Bad: {}", digits(group_, good),
                                                     digits(group_, group_.all() - good)));
    return reply;
  }
  if (wanted == heal_names::split_brain &&
      xdata.get_int(heal_names::op) == static_cast<int>(accept_fragments_op)) {
    if (call.uid != 0) return raise(Errno::perm, "only root may accept the fragments of a file");
    TRY_VOID(healer_.accept_fragments(inode));
    return reply;
  }
  if (!wanted.starts_with(heal_names::of_daemon)) return std::nullopt;
  if (!group_.options().is_heal_daemon)
    return raise(Errno::opnotsupp, "only a self-heal daemon answers this");
  return daemon_.answer(wanted);
}

void Disperse::heal_in_background(const InodePtr& inode) {
  const Options& options = group_.options();
  InodeState& state = good_bricks_.state(*inode);
  state.is_heal_requested = true;
  if (options.is_heal_daemon || state.waits_for_heal || lane().now() < state.heals_after) return;
  state.waits_for_heal = heals_.add(
      {.running = options.background_heals_max, .waiting = options.waiting_heals_max},
      [this, inode] {
        const Call call{.pid = pids::self_heal};
        good_bricks_.state(*inode).is_heal_requested = false;
        Result<Healed> healed = healer_.heal(call, inode);
        // A read may have reported damage that this heal had passed.
        if (healed && good_bricks_.state(*inode).is_heal_requested) {
          const Result<Healed> again = healer_.heal(call, inode);
          if (again != Healed::clean) healed = again;
        }
        if (!healed)
          log_.info("<gfid:{}> is not healed: {}", inode->gfid().text(), describe(healed.error()));
        InodeState& after = good_bricks_.state(*inode);
        after.waits_for_heal = false;
        // After a failure, leave the object to the self-heal daemon for a while.
        if (healed != Healed::healed) after.heals_after = lane().now() + std::chrono::seconds(10);
      });
}

void Disperse::heal_name_in_background(const Loc& place) {
  const Options& options = group_.options();
  if (options.is_heal_daemon) return;
  (void)heals_.add({.running = options.background_heals_max, .waiting = options.waiting_heals_max},
                   [this, place] {
                     const Call call{.pid = pids::self_heal};
                     const auto healed = healer_.heal_name(call, place.parent, place.name);
                     if (!healed)
                       log_.info("{} is not healed: {}", describe(place), describe(healed.error()));
                     if (healed != Healed::healed) return;
                     // The object that heal has just created is still empty. A lookup starts its
                     // heal.
                     Call own;
                     Lookup look{.loc = Loc::of(place.parent, place.name)};
                     (void)fop(own, look);
                   });
}

}  // namespace ashlar::disperse
