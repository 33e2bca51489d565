// The heal and split-brain requests that the heal tool, operators and glusterd send as xattrs.
#include "xlators/cluster/replicate/faults.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

constexpr std::string_view status = "replica.split-brain-status",
                           choice = "replica.split-brain-choice",
                           choice_timeout = "replica.split-brain-choice-timeout",
                           finalize = "replica.split-brain-heal-finalize";
constexpr std::string_view add_brick = "trusted.add-brick", replace_brick = "trusted.replace-brick";
constexpr const char* root_only = "only root may resolve a split brain";
constexpr Nanos default_choice_time = std::chrono::seconds(300);

std::string yes_no(bool value) { return value ? "yes" : "no"; }

}  // namespace

/// Returns nothing if `wanted` is not a heal request.
std::optional<Result<DictReply>> Replicate::answer_heal_question(Call& call, const InodePtr& inode,
                                                                 std::string_view wanted,
                                                                 const Dict& xdata) {
  DictReply reply;
  if (wanted == heal_names::info) {
    TRY(std::string state, healer_.describe_state(call, inode));
    reply.dict.set_text(DictKey(heal_names::state), std::move(state));
    return reply;
  }
  if (wanted == status) {
    TRY(std::string text, split_brain_status(call, inode));
    reply.dict.set_text(DictKey(wanted), std::move(text));
    return reply;
  }
  if (wanted == heal_names::split_brain) {
    if (call.uid != 0) return raise(Errno::perm, root_only);
    const std::string failure = resolve(call, inode, HealRequest::read(group_, xdata));
    if (!failure.empty()) reply.dict.set_text(DictKey(heal_names::failure), failure);
    return reply;
  }
  if (wanted.starts_with(heal_names::of_daemon)) return ask_daemon(wanted);
  return std::nullopt;
}

Result<DictReply> Replicate::ask_daemon(std::string_view wanted) {
  if (!group_.options().is_heal_daemon)
    return group_.raise(Errno::opnotsupp, "only a self-heal daemon answers this");
  Result<DictReply> reply = daemon_.answer(wanted);
  if (reply && wanted == HealProgress::xattr && group_.thin_arbiter())
    reply->dict.set_uint(DictKey("thin_arbiter"), group_.thin_arbiter()->state_for_report());
  return reply;
}

/// Resolves a split brain as the operator requests. Returns GlusterFS's text for the failure, or an
/// empty string on success.
std::string Replicate::resolve(Call& call, const InodePtr& inode, const HealRequest& request) {
  if (group_.up() != group_.all())
    return "Failed to obtain replies from all bricks of the replica (are they up?). Cannot resolve "
           "split-brain.";
  if (request.op == HealOp::source_brick && !request.child) return "Invalid brick name";
  const Result<ReplicaStates> seen = replicas_.look(call, inode);
  if (!seen) return describe(seen.error());
  const bool is_data = is_split(*seen, ChangeType::data);
  const bool is_metadata = is_split(*seen, ChangeType::metadata);
  if (!is_data && !is_metadata) {
    // The cause of a directory's mark may be gone by now. If it is not, the tool names it.
    const bool is_marked = has_fault(witnesses_of(*seen), ChangeType::entry);
    if (is_marked && healer_.heal(call, inode) == Healed::healed) return {};
    return "File not in split-brain";
  }
  const Result<Healed> healed = healer_.heal(call, inode, request);
  if (!healed) return describe(healed.error());
  if (*healed == Healed::incomplete) return "Not all bricks of the replica took part; try again";
  if (*healed != Healed::split_brain) return {};
  if (request.op == HealOp::source_brick) return "An arbiter has no data; choose another brick";
  if (is_metadata) return "Use source-brick option to heal metadata split-brain";
  return request.op == HealOp::bigger_file ? "No bigger file" : "No difference in mtime";
}

bool Replicate::is_split(const ReplicaStates& seen, ChangeType type) const {
  const auto direction = direction_of(group_, witnesses_of(seen), type);
  return direction && direction->is_split_brain();
}

Result<std::string> Replicate::split_brain_status(Call& call, const InodePtr& inode) {
  TRY(const ReplicaStates seen, replicas_.look(call, inode));
  const bool data = is_split(seen, ChangeType::data);
  const bool metadata = is_split(seen, ChangeType::metadata);
  if (!data && !metadata) return std::string("The file is not under data or metadata split-brain");
  std::string choices;
  for (const std::size_t child : group_.all() - group_.arbiters())
    choices += (choices.empty() ? "" : ",") + group_[child].xlator->name();
  return fmt::format("data-split-brain:{}    metadata-split-brain:{}    Choices:{}", yes_no(data),
                     yes_no(metadata), choices);
}

std::optional<Result<XdataReply>> Replicate::obey_heal_command(Call& call, const InodePtr& inode,
                                                               const Dict& dict) {
  for (const std::string_view key : {add_brick, replace_brick})
    if (const auto child = dict.get_text(key)) return blame_new_brick(call, inode, *child);
  const bool is_command =
      dict.contains(choice) || dict.contains(choice_timeout) || dict.contains(finalize);
  if (is_command && call.uid != 0) return raise(Errno::perm, root_only);
  InodeState& state = replicas_.state(*inode);
  if (const auto child = dict.get_text(choice)) {
    state.choice = *child == "none" ? std::nullopt : group_.find(*child);
    if (!state.choice && *child != "none")
      return raise(Errno::inval, fmt::format("{} is not a brick of {}", *child, name()));
    if (state.choice_ends <= lane().now()) state.choice_ends = lane().now() + default_choice_time;
    return XdataReply{};
  }
  if (const auto minutes = dict.get_int(choice_timeout)) {
    state.choice_ends = lane().now() + std::chrono::minutes(*minutes);
    return XdataReply{};
  }
  if (const auto child = dict.get_text(finalize)) {
    const HealRequest request{.op = HealOp::source_brick, .child = group_.find(*child)};
    if (!request.child)
      return raise(Errno::inval, fmt::format("{} is not a brick of {}", *child, name()));
    TRY(const Healed healed, healer_.heal(call, inode, request));
    if (healed > Healed::healed) return raise(Errno::io);
    return XdataReply{};
  }
  return std::nullopt;
}

/// Blames a new brick on the root, for a glusterd that does this through a mount: that of
/// GlusterFS, or one that has run since before an upgrade. The other bricks blame it first. Then it
/// blames itself, for bricks that are down now and may later be alone with it.
/// cost  8 round trips. Suspends.
Result<XdataReply> Replicate::blame_new_brick(Call& call, const InodePtr& root,
                                              std::string_view child) {
  if (call.pid != pids::add_replica_mount) return raise(Errno::perm);
  const auto added = group_.find(child);
  if (!added) return XdataReply{};
  // The new brick must not get the vote. If the replaced one had it, the other is all that is left.
  const auto record_with_thin_arbiter = [&]() -> Result<Void> {
    const ThinArbiter* arbiter = group_.thin_arbiter();
    if (!arbiter || group_.seek_quorum(group_.all() - ChildSet::of(*added)) ||
        !arbiter->vote().leader.empty())
      return Void{};
    return raise(Errno::notconn, "the thin arbiter cannot be reached; start it");
  };
  TRY_VOID(record_with_thin_arbiter());
  for (const ChangeType type : {ChangeType::metadata, ChangeType::entry}) {
    BrickLock lock = BrickLock::make(group_, root, Extent::whole(type), call);
    const LockOutcome locked = wait_lock(group_, lock, group_.up());
    Counter counter = Counter::of(type, 1);
    if (type == ChangeType::entry && group_.options().granular_entry_heal)
      counter[ChangeType::data] = 1;
    Xattrop op{.loc = Loc::of(root), .dict = group_.names().zeros()};
    group_.names().set_pending(op.dict, *added, counter);
    const ChildSet itself = locked.granted & ChildSet::of(*added);
    const auto answers = group_.wind_all(locked.granted - itself, lock.call, op);
    Answers<Xattrop> own;
    if (!succeeded(answers).empty()) own = group_.wind_all(itself, lock.call, op);
    unlock(group_, lock, locked.granted);
    if (succeeded(answers).empty()) return std::unexpected(most_relevant_error(answers));
    if (!failed(own).empty()) return std::unexpected(most_relevant_error(own));
  }
  TRY_VOID(record_with_thin_arbiter());
  replicas_.forget(*root);
  return XdataReply{};
}

}  // namespace ashlar::replicate
