// Moves a deleted file into the recycle bin as cheaply as an unlink would remove it.
//
// A link on the file's own subvolume takes no lock, and neither does an unlink on the hashed
// subvolume. If the name in the bin hashes to that same subvolume, one rename does both, with the
// conditions of both: the bin's directory still has its range, and the file is neither a linkto
// file nor migrating. Nobody else knows the new name. A migrator checks the name after it has
// flagged the file.
#include "protocol/recycle.h"

#include "protocol/cluster/file_lock.h"
#include "protocol/entry_keys.h"
#include "protocol/s3/keys.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/durability.h"
#include "xlators/cluster/distribute/namespace/create.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

bool CreateFops::choose_salt(std::string& name, const Layout& layout, Child child) const {
  const std::size_t salts = std::min<std::size_t>(32 * all_.size(), 0x10000);
  for (std::size_t salt = 0; salt < salts && layout[child].range.takes_part(); ++salt) {
    recycle::set_salt(name, static_cast<std::uint16_t>(salt));
    if (layout.child_at(rules_.hash(name)) == child) return true;
  }
  return false;
}

Result<Rename::Reply> CreateFops::rename_into_bin(Call& call, Rename& op) {
  if (!op.from.parent || !op.to.parent) return raise(Errno::inval);
  const Result<LayoutPtr> source = directories_.complete_layout(call, op.from.parent);
  const Result<LayoutPtr> bin = directories_.complete_layout(call, op.to.parent);
  if (!source || !bin) return raise(Errno::busy);
  const std::optional<Child> hashed = (*source)->child_at(rules_.hash(op.from.name));
  Rename own = op;
  if (!hashed || !is_up_[*hashed] || hints_.find(op.from) == NameHints::Kind::linked ||
      !choose_salt(own.to.name, **bin, *hashed))
    return raise(Errno::busy);
  const Loc kept = own.to;
  own.xdata.set_int(unlink_keys::no_linkto, 1);
  file_lock::yield_to_holder(own.xdata);  // it may be renaming the file, and links it by its gfid
  const bool is_durable = own.xdata.erase(s3_keys::durable_name);
  Result<Rename::Reply> reply = at_checked(*hashed, call, own, kept, (**bin)[*hashed].range);
  hints_.forget(op.from);
  if (!reply) return is_stale_layout(reply.error()) ? raise(Errno::busy) : std::move(reply);
  // A brick of an earlier release ignores the conditions.
  if (reply->stat.is_dir() || phase_of(reply->stat) != Phase::normal) {
    Call root = as_root(call);
    Rename back{.from = kept, .to = Loc::of(op.from.parent, op.from.name)};
    TRY_VOID(at(*hashed, root, back));
    return raise(Errno::busy);
  }
  if (is_durable) TRY_VOID(durability_.sync_new_name(call, kept, reply->stat.gfid, *hashed));
  hints_.record(kept, NameHints::Kind::at_hashed);
  normalise(reply->preoldparent);
  normalise(reply->postoldparent);
  reply->xdata.set_bytes(recycle::name_key, kept.name);
  return reply;
}

Result<Link::Reply> CreateFops::link_into_bin(Call& call, Link& op) {
  if (!op.from.inode || !op.to.parent) return raise(Errno::inval);
  TRY(const Child cached, lookup_.cached_of(call, op.from.inode));
  TRY(const LayoutPtr bin, directories_.complete_layout(call, op.to.parent));
  Link own = op;
  choose_salt(own.to.name, *bin, cached);  // otherwise the name gets a linkto file
  const std::string name = own.to.name;
  TRY(Link::Reply reply, fop(call, own));
  reply.xdata.set_bytes(recycle::name_key, name);
  return reply;
}

}  // namespace ashlar::distribute
