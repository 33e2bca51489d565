// Moves a deleted file into the recycle bin as cheaply as an unlink would remove it.
//
// A link on the file's own subvolume takes no lock, and neither does an unlink on the hashed
// subvolume. If the name in the bin hashes to that same subvolume, one rename does both, with the
// conditions of both: the bin's directory still has its range, and the file is neither a linkto
// file nor migrating. Nobody else knows the new name. A migrator checks the name after it has
// flagged the file.
//
// Any other file is renamed under the locks of an unlink.
#include "xlators/cluster/distribute/namespace/recycle.h"

#include "core/runtime/invariant.h"
#include "protocol/lock_keys.h"
#include "protocol/recycle.h"
#include "xlators/cluster/distribute/components.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"

namespace ashlar::distribute {

bool BinRename::choose_salt(std::string& name, const Layout& layout, Child child) const {
  const std::size_t salts = std::min<std::size_t>(32 * all_.size(), 0x10000);
  for (std::size_t salt = 0; salt < salts && layout[child].range.takes_part(); ++salt) {
    recycle::set_salt(name, static_cast<std::uint16_t>(salt));
    if (layout.child_at(rules_.hash(name)) == child) return true;
  }
  return false;
}

void BinRename::add_conditions(Dict& xdata) {
  xdata.set_int(unlink_keys::no_linkto, 1);
  file_lock::yield_to_holder(xdata);  // it may be renaming the file, and links it by its gfid
}

Result<Rename::Reply> BinRename::fop(Call& call, Rename& op) {
  if (!op.from.parent || !op.to.parent) return raise(Errno::inval);
  return recycle::is_unexamined(op.xdata) ? rename_unlocked(call, op) : rename_locked(call, op);
}

Result<Rename::Reply> BinRename::rename_unlocked(Call& call, Rename op) {
  const Result<LayoutPtr> source = directories_.complete_layout(call, op.from.parent);
  const Result<LayoutPtr> bin = directories_.complete_layout(call, op.to.parent);
  // Under earlier ranges, another subvolume may have got a file of this name.
  if (!source || !bin || (*source)->commit() == Range::changed) return raise(Errno::busy);
  const std::optional<Child> hashed = (*source)->child_at(rules_.hash(op.from.name));
  if (!hashed || !is_up_[*hashed] || hints_.find(op.from) == NameHints::Kind::linked ||
      !choose_salt(op.to.name, **bin, *hashed))
    return raise(Errno::busy);
  add_conditions(op.xdata);
  Result<Rename::Reply> reply = rename_on(*hashed, call, op, **bin);
  if (!reply) return is_stale_layout(reply.error()) ? raise(Errno::busy) : std::move(reply);
  if (!reply->stat.is_dir() && phase_of(reply->stat) == Phase::normal) return reply;
  // A brick of an earlier release ignores the conditions.
  Call root = as_root(call);
  Rename back{.from = op.to, .to = Loc::of(op.from.parent, op.from.name)};
  hints_.forget(op.to);
  TRY_VOID(at(*hashed, root, back));
  return raise(Errno::busy);
}

Result<Rename::Reply> BinRename::rename_locked(Call& call, Rename& op) {
  const auto unsent = [](Error error) {
    error.xdata.set_int(rename_keys::not_sent, 1);
    return std::unexpected(std::move(error));
  };
  const Result<LayoutPtr> bin = directories_.complete_layout(call, op.to.parent);
  if (!bin) return unsent(bin.error());
  Unlink unlink{.loc = op.from};
  unlink.xdata.set_gfid(replace_condition::key, op.from.gfid());
  std::optional<Result<Rename::Reply>> moved;
  bool has_range = true;
  const auto move = [&](const Place& place) -> Result<Unlink::Reply> {
    Rename own = op;
    has_range = choose_salt(own.to.name, **bin, *place.cached);
    if (!has_range) return raise(Errno::canceled);
    file_lock::ignore_holder(own.xdata);
    moved = rename_on(*place.cached, call, std::move(own), **bin);
    // ENOENT can concern the bin, and must not cost the file its linkto file.
    if (!*moved) return raise(Errno::canceled);
    return Unlink::Reply{};
  };
  const Result<Unlink::Reply> removed = parts_.remove.remove_locked(call, unlink, move);
  if (!has_range) return parts_.rename.fop(call, op);
  if (!moved) return unsent(removed.error());
  if (*moved && !removed)
    return raise(
        removed.error() == Errno::notconn ? Errno::notconn : Errno::io,
        "the file is in the recycle bin, but its linkto file stays: " + describe(removed.error()));
  if (!*moved && is_stale_layout(moved->error())) return raise(Errno::stale);
  return *std::move(moved);
}

Result<Rename::Reply> BinRename::rename_on(Child child, Call& call, Rename op, const Layout& bin) {
  const Loc old_name = op.from, kept = op.to;
  invariant(bin.child_at(rules_.hash(kept.name)) == child,
            "a deleted file's new name hashes to the file's own subvolume");
  const bool is_durable = op.xdata.erase(s3_keys::durable_name);
  Result<Rename::Reply> reply = parts_.create.at_checked(child, call, op, kept, bin[child].range);
  hints_.forget(old_name);
  if (!reply) return reply;
  if (is_durable) TRY_VOID(durability_.sync_new_name(call, kept, reply->stat.gfid, child));
  hints_.record(kept, NameHints::Kind::at_hashed);
  normalise(reply->preoldparent);
  normalise(reply->postoldparent);
  reply->xdata.set_bytes(recycle::name_key, kept.name);
  return reply;
}

}  // namespace ashlar::distribute
