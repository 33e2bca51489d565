// Configures a replica set: the names of its changelog xattrs, its arbiter and its quorum.
#include "xlators/cluster/replicate/group.h"

#include "core/text/text_parts.h"
#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {
namespace {

constexpr std::string_view counter_prefix = "trusted.afr.";

/// ENODATA is how a medium error reaches a reader that uses O_DIRECT.
Result<Read::Reply> with_medium_error(Result<Read::Reply> reply) {
  if (!reply && reply.error() == Errno::nodata) reply.error().code = Errno::io;
  return reply;
}

}  // namespace

Group::Group(Xlator& self, const std::vector<Xlator*>& xlators)
    : ChildGroup(self, xlators), quorum_(*Quorum::make("none", 0, xlators.size())) {}

Result<Void> Group::configure(const Options& options, Xlator* link) {
  TRY(const Quorum quorum, Quorum::make(options.quorum_type, options.quorum_count, size()));
  std::vector<std::string> ids;
  for (std::string_view rest = options.pending_xattr; !rest.empty();)
    ids.emplace_back(take_until(rest, ','));
  if (ids.empty())
    for (const std::size_t child : all()) ids.push_back((*this)[child].xlator->name());
  std::string id_file;
  if (!options.thin_arbiter.empty()) {
    if ((link == nullptr && !thin_arbiter_) || size() != 2 || ids.size() != 3)
      return raise(Errno::inval,
                   "option thin-arbiter needs two subvolumes with data, a third that leads to the "
                   "thin arbiter, and three names in option afr-pending-xattr");
    id_file = std::string(counter_prefix) + ids.back();
    ids.pop_back();
  }
  if (ids.size() != size())
    return raise(
        Errno::inval,
        fmt::format("option afr-pending-xattr has {} names for {} subvolumes: it needs one "
                    "for each",
                    ids.size(), size()));
  if (options.arbiter_count > 0 && size() != 3)
    return raise(Errno::inval, fmt::format("option arbiter-count is {} with {} subvolumes: only a "
                                           "group of three has an arbiter",
                                           options.arbiter_count, size()));
  quorum_ = quorum;
  options_ = options;
  names_ = {.pending = {}, .dirty = options.dirty_xattr};
  for (const std::string& id : ids) names_.pending.push_back(std::string(counter_prefix) + id);
  arbiters_ = options.arbiter_count > 0 ? ChildSet::of(2) : ChildSet();
  if (!id_file.empty() && !thin_arbiter_)
    thin_arbiter_ =
        std::make_unique<ThinArbiter>(*this, *link, id_file, names_, options.is_heal_daemon);
  const bool has_lead =
      options.has_lead && size() == 2 && !thin_arbiter_ && options.quorum_type.empty();
  lead_.configure(has_lead, options.is_heal_daemon);
  voter_ = has_lead ? static_cast<Voter*>(&lead_) : thin_arbiter_.get();
  examines_answers_ = voter_ != nullptr;
  if (has_lead) quorum_ = Quorum::with_lead([this] { return lead_.vote(); });
  if (thin_arbiter_) quorum_ = Quorum::arbitrated([this] { return thin_arbiter_->vote(); });
  return Void{};
}

bool Group::seek_quorum(ChildSet children) {
  if (voter_ != nullptr && children.size() == 1) voter_->request_vote(children.front());
  return quorum_.is_met(children);
}

bool Group::is_sole_holder(ChildSet children, Inode& object) const {
  const auto* known = thin_arbiter_ ? object.slots().get<InodeState>(index()) : nullptr;
  return known != nullptr && !children.empty() && children == known->sole_holder;
}

bool Group::may_get_quorum(ChildSet children) const {
  return quorum_.is_met(children) ||
         (voter_ != nullptr && children.size() == 1 && voter_->may_vote_for(children.front()));
}

/// Gives the caller the vote that it needs to judge the answers. If one child lacks an object, the
/// other may be stale, or a change may be under way; that is no reason to record either as stale.
/// An inquiry for the lead goes to both children, so it would wait for one that the caller avoids.
void Group::examine_answers(ChildSet working, ChildSet unusable, ChildSet lacking) {
  if (working.size() == 1 && unusable.size() == 1)
    voter_->request_vote(working.front());
  else if (lacking.size() == 1 && (thin_arbiter_ || working.contains(up())))
    voter_->inquire();
}

void Group::on_sync_without(ChildSet absent, const Fd& fd) {
  if (absent.empty()) return;
  SyncState& syncs = fd.inode()->slots().get_or_make<InodeState>(index()).syncs();
  syncs.absent = absent;
  syncs.absent_in = generation();
}

void Group::complete_sync(const Fd& fd) {
  SyncState* const syncs = fd.inode()->slots().get_or_make<InodeState>(index()).find_syncs();
  if (syncs && syncs->absent_in == generation())
    record_sync_elsewhere(std::exchange(syncs->absent, {}), fd);
}

Result<Read::Reply> Group::read(std::size_t child, Call& call, const Read& op) {
  return with_medium_error(
      read_whole(op, domain(), [&](const Read& part) { return wind(child, call, part); }));
}

Result<Read::Reply> Group::read_opened(std::size_t child, Call& call, const Read& op) {
  const std::uint32_t session = (*this)[child].session;
  return with_medium_error(read_whole(op, domain(), [&](Read& part) -> Result<Read::Reply> {
    if (!(*this)[child].is_up || (*this)[child].session != session) return raise(Errno::notconn);
    return wind_opened(child, call, part);
  }));
}

}  // namespace ashlar::replicate
