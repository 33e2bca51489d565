// Encodes the data of an atomic PUT. The bricks need no undo record, because a PUT that reached too
// few of them is undone by removing its name.
#include "xlators/cluster/disperse/put.h"

#include <algorithm>
#include <vector>

#include "protocol/sync_mark.h"
#include "xlators/cluster/disperse/ec_xattrs.h"

namespace ashlar::disperse {
namespace {

Answers<Put> encode_and_put(Group& group, ChildSet targets, Call& call, const Put& op) {
  if (op.data.empty()) return group.wind_all(targets, call, op);
  const std::uint64_t size = op.data.size();
  const IoBuf stripes = IoBuf::allocate(group.align_up(size));
  std::byte* end = stripes.data();
  for (const IoBuf& part : op.data.buffers()) end = std::copy_n(part.data(), part.size(), end);
  std::fill_n(end, stripes.size() - size, std::byte{0});
  std::vector<IoBuf> fragments(group.size());
  std::vector<std::byte*> out(group.size());
  for (const std::size_t child : targets) {
    fragments[child] = IoBuf::allocate(group.fragment_bytes(size));
    out[child] = fragments[child].data();
  }
  group.codec().encode(stripes.data(), stripes.size() / group.stripe_bytes(), targets, out);

  Put request = op;
  Counters version = first_version;
  version.data += group.random_step();
  request.xdata.set_bytes(keys::version, encode(version));
  request.xdata.set_bytes(keys::size, encode(size));
  request.xdata.set_bytes(keys::write_base, SyncPoint{.version = first_version.data}.encode());
  request.xdata.set_uint(keys::left_behind, (group.all() - targets).bits());
  return group.wind_each<Put>(targets, call, [&](std::size_t child) {
    Put part = request;
    part.data = Payload(fragments[child]);
    return part;
  });
}

}  // namespace

Answers<Put> put_fragments(Group& group, ChildSet targets, Call& call, const Put& op) {
  if (const Result<Void> possible = group.check_put(op, targets); !possible)
    return group.ask_all<Put>(targets, [&](std::size_t) {
      return Result<Put::Reply>(std::unexpected(possible.error()));
    });
  Answers<Put> answers = encode_and_put(group, targets, call, op);
  const ChildSet done = succeeded(answers);
  for (const std::size_t child : done) group.show_size((*answers[child])->stat, op.data.size());
  if (!done.empty())
    group.missed_changes(*group.inodes().intern((*answers[done.front()])->stat))
        ->add(group.all() - done);
  return answers;
}

}  // namespace ashlar::disperse
