// Lookups that one child answers alone, while no brick has anything to heal.
//
// Another client that does not reach that child may have changed the object meanwhile, and blamed it on the others. So
// only two kinds of callers get such an answer: who believes it for a second anyway, as the kernel does, and who asks
// for a name that is absent while this client has all names of the directory for itself. After some of these the
// directory is listed, and nobody is asked for absent names any more.
#include "protocol/lookup_keys.h"
#include "xlators/cluster/common/read_key.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

/// How long it is believed that no brick blames another.
constexpr Nanos clean_for = std::chrono::seconds(1);

}  // namespace

/// Learns from the answers of all children, whatever they were asked for, whether anything waits for heal.
void Replicate::note_clean(const Answers<Lookup>& answers, const Sessions& sessions,
                           Nanos asked_at) {
  ChildSet clean, with_times;
  for (std::size_t child = 0; child < answers.size(); ++child) {
    if (!answers[child]) continue;
    const Dict& xdata = xdata_of(*answers[child]);
    const auto has_index = xdata.get_int(keys::link_count);
    if (has_index == 0) clean.add(child);
    if (has_index && has_index != 0) {
      clean_.remove(child);
      owing_.add(child);
    }
    if (xdata.contains(keys::mdata)) with_times.add(child);
  }
  clean = group_.same_session(clean, sessions);
  clean_ |= clean;
  owing_ -= clean;
  if (clean == group_.all()) clean_at_ = asked_at;
  finds_names_ = !succeeded(answers).empty();
  if (finds_names_) has_times_ = with_times.contains(succeeded(answers));
}

/// No other client can change names in the directory, and none that did before has blamed a brick.
TenurePtr Replicate::tenure_of_names(const Loc& loc) const {
  // A brick that has just taken the place of another has an empty root.
  if (!loc.is_named() || loc.parent->is_root()) return {};
  TenurePtr tenure = locks_.held(*loc.parent, ChangeType::entry);
  if (!tenure || tenure->members() != group_.all() || clean_at_ <= tenure->began_at()) return {};
  return tenure;
}

/// Names are mostly there, or mostly not, as the last one was.
bool Replicate::may_ask_one(const Call& call, const Lookup& op) const {
  const Options& options = group_.options();
  if (clean_ != group_.all() || lane().now() - clean_at_ >= clean_for) return false;
  if (options.consistent_metadata || options.metadata_heal || call.is_internal()) return false;
  if (op.xdata.contains(heal_names::op)) return false;
  if (op.loc.is_named() && !finds_names_) return tenure_of_names(op.loc) != nullptr;
  return has_times_ && op.xdata.contains(lookup_keys::may_be_old);
}

/// Lists the directory, so that further names are known to be absent without asking.
/// cost  2 round trips. Suspends.
void Replicate::learn_names(Call& call, Tenure& tenure, std::size_t child) {
  constexpr std::uint32_t bytes_max = 131072;
  const auto opened = group_.wind(child, call, Opendir{.loc = Loc::of(tenure.inode())});
  if (!opened) return tenure.known_names.give_up();
  Readdir list{.fd = opened->fd, .size = bytes_max};
  const auto listed = group_[child].xlator->fop(call, list);
  if (!listed || !listed->at_end) return tenure.known_names.give_up();
  tenure.known_names.complete(listed->entries);
}

/// Empty when that child's word is not enough.
/// cost  1 round trip; none for a name that is absent from a directory which only this client changes. Suspends.
std::optional<Result<Lookup::Reply>> Replicate::ask_one(Call& call, const Lookup& op) {
  const ChildSet copies = group_.all() - group_.arbiters();
  const std::uint64_t asked_at = copies_.epoch();
  const TenurePtr tenure = tenure_of_names(op.loc);
  if (tenure && tenure->known_names.lack(op.loc.name)) return raise(Errno::noent);
  const std::size_t child = copies_.choose(copies, key_of(op.loc), false);
  Result<Lookup::Reply> reply = group_.wind(child, call, request_of(op));
  const Dict& xdata = xdata_of(reply);
  if (asked_at != copies_.epoch() || xdata.get_int(keys::link_count) != 0) return {};
  if (!reply) {
    const bool is_absent = reply.error() == Errno::noent && tenure;
    if (!is_absent || tenure_of_names(op.loc) != tenure) return {};
    if (tenure->known_names.note_miss()) learn_names(call, *tenure, child);
    return reply;
  }
  finds_names_ = true;
  if (!op.xdata.contains(lookup_keys::may_be_old) || !xdata.contains(keys::mdata)) return {};
  const Seen seen = copies_.read(*reply);
  if (seen.witness.has_any() || seen.is_bad) return {};
  if (op.loc.inode && op.loc.gfid() != seen.stat.gfid) return {};
  const InodePtr inode = inodes().intern(seen.stat);
  if (!copies_.believe_all(*inode, clean_at_ + clean_for)) return {};
  for (const std::string& counter : group_.names().pending) reply->xdata.erase(counter);
  reply->xdata.erase(group_.names().dirty);
  return reply;
}

}  // namespace ashlar::replicate
