// Searches an object that heal is about to remove for changes that the other replica lacks.
#include "xlators/cluster/replicate/heal/name/contested_removal.h"

#include <vector>

#include "core/runtime/reached.h"
#include "protocol/cluster/lead.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/encoding/layout_commit.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/listing.h"

namespace ashlar::replicate {
namespace {

/// A replica that blames itself is incomplete, and only repeats the blame of others.
bool has_own_change(const Witness& changelog, std::size_t child) {
  return changelog.pending[child].is_zero() && !changelog.pending[1 - child].is_zero();
}

/// Only a brick that has led can have acknowledged a change alone. Recovery leaves blame on other
/// bricks too, and that must not undo a removal.
Result<bool> may_have_own_changes(Group& group, Call& call, std::size_t child) {
  Ipc ask{.op = lead::state_ipc};
  const Result<Ipc::Reply> state = group[child].xlator->fop(call, ask);
  if (!state && lead::is_unknown_request(state.error().code)) return false;
  if (!state) return std::unexpected(state.error());
  return state->xdata.contains(lead::has_led);
}

/// Skips what the other child has moved out of the directory, because heal keeps that.
Result<bool> has_own_change_below(Group& group, AnonymousInodes& anonymous, Call& call,
                                  std::size_t child, const InodePtr& top) {
  for (std::vector<InodePtr> directories = {top}; !directories.empty();) {
    const InodePtr directory = directories.back();
    directories.pop_back();
    TRY(const std::vector<std::string> names, names_on(group, call, directory, child));
    for (const std::string& name : names) {
      Lookup look{.loc = Loc::of(directory, name)};
      look.xdata.set_int(keys::gfidless_lookup, 1);
      group.names().request(look.xdata);
      TRY(const auto found, unless_gone(group.wind(child, call, look)));
      if (!found || found->stat.gfid.is_null()) continue;
      const bool is_changed = has_own_change(Witness::read(group.names(), found->xdata), child);
      if (!is_changed && !found->stat.is_dir()) continue;
      const InodePtr object = group.inodes().intern(found->stat);
      TRY(const bool is_moved, anonymous.has_name(call, 1 - child, object));
      if (is_moved) continue;
      if (is_changed) return true;
      directories.push_back(object);
    }
  }
  return false;
}

}  // namespace

Result<bool> is_removal_contested(Group& group, AnonymousInodes& anonymous, Call& call,
                                  std::size_t child, const Iatt& object, const Witness& changelog) {
  if (group.voter() != &group.lead() || object.gfid.is_null()) return false;
  bool is_changed = has_own_change(changelog, child);
  if (!is_changed && !object.is_dir()) return false;
  TRY(const bool is_possible, may_have_own_changes(group, call, child));
  if (!is_possible) return false;
  const InodePtr inode = group.inodes().intern(object);
  TRY(const bool is_renamed, anonymous.has_name(call, 1 - child, inode));
  if (is_renamed) return false;
  if (!is_changed) {
    TRY(is_changed, has_own_change_below(group, anonymous, call, child, inode));
  }
  if (is_changed) reached("replicate heal: one of two replicas has changed what the other removed");
  return is_changed;
}

Result<Void> remove_commit_hash(Group& group, Call& call, const InodePtr& directory) {
  for (const std::size_t child : group.all()) {
    const Result<Getxattr::Reply> stored = group.wind(
        child, call,
        Getxattr{.loc = Loc::of(directory), .name_ = std::string(keys::dht_layout.text)});
    if (!stored && stored.error() == Errno::nodata) continue;
    if (!stored) return std::unexpected(stored.error());
    std::string layout(stored->dict.get_bytes(keys::dht_layout).value_or(""));
    if (layout.size() < layout_commit::bytes) continue;
    const std::uint64_t commit = from_big_endian(layout, layout_commit::bytes);
    if (commit == layout_commit::none || commit == layout_commit::changed) continue;
    layout.replace(0, layout_commit::bytes,
                   to_big_endian(layout_commit::none, layout_commit::bytes));
    Setxattr change{.loc = Loc::of(directory)};
    change.dict.set_bytes(keys::dht_layout, layout);
    TRY_VOID(group.wind(child, call, change));
  }
  return Void{};
}

}  // namespace ashlar::replicate
