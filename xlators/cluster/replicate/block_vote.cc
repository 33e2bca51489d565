// Compares the replicas of unconfirmed blocks.
#include "xlators/cluster/replicate/block_vote.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "core/runtime/reached.h"
#include "xlators/cluster/replicate/unverified.h"

namespace ashlar::replicate {
namespace {

/// What the replicas have in one block.
struct Ballots {
  std::array<std::string_view, children_max> content{};
  ChildSet good, equals;  ///< Only replicas whose block is as long as that of the chosen one.
  ChildSet verified;      ///< Their content matches its checksum.

  ChildSet agreeing_with(std::size_t child) const {
    return (good | equals).where([&](std::size_t other) {
      return content[other] == content[child];
    });
  }
};

/// Whether `longer` has all data of `shorter`, and more in the zeros at its end. That is what an
/// append or a write into a hole leaves if only one disk keeps it.
bool continues(std::string_view longer, std::string_view shorter) {
  return longer.starts_with(shorter.substr(0, shorter.find_last_not_of('\0') + 1));
}

/// Returns the replica whose content a checksum or a second replica vouches for. Each candidate has
/// every change that was promised, so the choice can cost only one that was not.
std::optional<std::size_t> confirmed_winner(const Ballots& ballots, std::size_t chosen) {
  if (ballots.verified.contains(chosen)) return chosen;
  if (const ChildSet verified = ballots.good & ballots.verified; !verified.empty())
    return verified.front();
  std::size_t best = chosen;
  for (const std::size_t child : ballots.good)
    if (ballots.agreeing_with(child).size() > ballots.agreeing_with(best).size()) best = child;
  if (ballots.agreeing_with(best).size() > 1) return best;
  for (const std::size_t child : ballots.equals)
    if ((ballots.verified.contains(child) || ballots.agreeing_with(child).size() > 1) &&
        !continues(ballots.content[chosen], ballots.content[child])) {
      reached("replicate: a replica that was not chosen after a power loss supplies a block");
      return child;
    }
  return std::nullopt;
}

}  // namespace

ChildSet BlockVote::differing() const {
  ChildSet all;
  for (const Block& block : blocks) all |= block.differing;
  return all;
}

ChildSet BlockVote::outvoted() const {
  ChildSet all;
  for (const Block& block : blocks) all |= block.outvoted;
  return all;
}

Payload BlockVote::bytes(std::uint64_t offset, std::uint64_t size) const {
  std::string all;
  for (const Block& block : blocks) all += block.content;
  const std::uint64_t skipped = std::min(offset - first * bitrot::block_bytes, all.size());
  return Payload(IoBuf::copy_of(std::string_view(all).substr(skipped, size)));
}

Result<BlockVote> vote_on_blocks(Group& group, Call& call, const FdPtr& fd,
                                 const ReplicaStates& seen, std::size_t chosen,
                                 bitrot::Blocks blocks) {
  using bitrot::block_bytes;
  const ChildSet good = assess(seen, group.arbiters()).data | ChildSet::of(chosen);
  const ChildSet equals = equals_after_power_loss(seen, group.arbiters(), chosen) - good;
  const Read op{.fd = fd,
                .offset = blocks.first * block_bytes,
                .size = static_cast<std::uint32_t>(blocks.count() * block_bytes)};
  const auto answers = group.ask_all<Read>(
      good | equals, [&](std::size_t child) { return group.read(child, call, op); });
  if (!*answers[chosen]) return std::unexpected(answers[chosen]->error());
  const ChildSet intact = succeeded(answers).where(
      [&](std::size_t child) { return lost_writes::loss_in((*answers[child])->xdata) == 0; });
  // A replica whose write-back has failed has a vote only if the chosen one is no better.
  const ChildSet readable = intact.contains(chosen) ? intact : succeeded(answers);
  std::array<std::string, children_max> data;
  std::array<bitrot::Unconfirmed, children_max> unconfirmed;
  for (const std::size_t child : readable) {
    data[child] = (*answers[child])->data.to_string();
    unconfirmed[child] = bitrot::Unconfirmed::in((*answers[child])->xdata);
  }
  // After a power loss or an interrupted write, a block is expected to differ from its checksum.
  const Witnesses witnesses = witnesses_of(seen);
  const ChildSet absent = group.all() - group.arbiters() - answered(seen);
  const bool can_wait = !(absent - accused(witnesses, ChangeType::data)).empty() &&
                        !has_unverified(seen) && !has_dirty(witnesses, ChangeType::data);
  BlockVote vote{.first = blocks.first, .blocks = {}, .voters = good & readable};
  for (const std::size_t child : vote.voters)
    vote.has_unchecked_past |= unconfirmed[child].differs(bitrot::whole_file_block.first);
  for (std::size_t at = 0; at < data[chosen].size(); at += block_bytes) {
    Ballots ballots;
    for (const std::size_t child : readable) {
      ballots.content[child] =
          std::string_view(data[child]).substr(std::min(at, data[child].size()), block_bytes);
      if (ballots.content[child].size() != std::min(data[chosen].size() - at, block_bytes))
        continue;
      (good.contains(child) ? ballots.good : ballots.equals).add(child);
      if (!unconfirmed[child].has(blocks.first + at / block_bytes)) ballots.verified.add(child);
    }
    const std::optional<std::size_t> winner = confirmed_winner(ballots, chosen);
    if (!winner && can_wait && unconfirmed[chosen].differs(blocks.first + at / block_bytes))
      return group.raise(Errno::io,
                         fmt::format("<gfid:{}> may be corrupt at offset {}, and the replica that "
                                     "could show that is down; start or replace its brick",
                                     fd->gfid().text(), op.offset + at));
    const std::size_t source = winner.value_or(chosen);
    const ChildSet differing = ballots.good - ballots.agreeing_with(source);
    vote.blocks.push_back({.content = std::string(ballots.content[source]),
                           .differing = differing,
                           .outvoted = differing - ballots.verified,
                           .is_confirmed = winner.has_value()});
  }
  return vote;
}

Result<ChildSet> confirm_read(Group& group, GoodReplicas& replicas, Call& call, std::size_t child,
                              const Read& op, Read::Reply& reply) {
  if (!reply.xdata.erase(bitrot::unconfirmed_key)) return ChildSet();
  TRY(const ReplicaStates seen, replicas.look(call, op.fd->inode()));
  TRY(const BlockVote vote, vote_on_blocks(group, call, op.fd, seen, child,
                                           bitrot::Blocks::of_bytes(op.offset, reply.data.size())));
  if (vote.outvoted().contains(child)) reached("replicate: a read leaves an unconfirmed block");
  const std::size_t expected = reply.data.size();
  reply.data = vote.bytes(op.offset, expected);
  reply.at_end = reply.at_end || reply.data.size() < expected;
  return vote.outvoted();
}

}  // namespace ashlar::replicate
