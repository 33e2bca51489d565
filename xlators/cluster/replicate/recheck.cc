// Finds the blame that other clients have recorded on an object since its replicas were assessed.
#include <memory>

#include "core/runtime/reached.h"
#include "xlators/cluster/replicate/replicate.h"

namespace ashlar::replicate {
namespace {

/// The progress of a check. It is shared with the fiber that asks, which can outlive the caller.
struct BlameCheck {
  ChildSet answered;
  bool is_finished = false;
  Condition changed;
};

bool blames_readable(const Witness& witness, const Readable& readable, bool is_dir) {
  for (const std::size_t child : readable.data)
    if (witness.pending[child][is_dir ? ChangeType::entry : ChangeType::data] != 0) return true;
  for (const std::size_t child : readable.metadata)
    if (witness.pending[child][ChangeType::metadata] != 0) return true;
  return false;
}

}  // namespace

/// A reader with an open descriptor makes no lookups, and its own connections may be intact while
/// another client's change misses a replica. This function discards a cached assessment that such a
/// change has outdated. The blame is on a quorum, so it does not wait for a slow minority.
/// cost  0; 1 round trip once a second. Suspends.
void Replicate::recheck_blame(const Call& call, const InodePtr& inode) {
  InodeState& known = replicas_.state(*inode);
  const Nanos asked_at = lane().now();
  if (!replicas_.is_known(known) || known.known_until != never) return;
  if (asked_at - known.checked_at < clean_for || are_indices_empty()) return;
  const auto progress = std::make_shared<BlameCheck>();
  nursery_.spawn([this, inode, progress, asked_at, pid = call.pid] {
    Call own{.pid = pid};
    Lookup request = request_of({.loc = Loc::of(inode)});
    request.xdata.set_int(keys::unlinked_lookup, 1);
    const Sessions sessions = group_.sessions();
    const auto answers = group_.ask_all<Lookup>(group_.up(), [&](std::size_t child) {
      Result<Lookup::Reply> reply = group_.wind(child, own, request);
      if (!reply) return reply;
      const Witness witness = replicas_.read(*reply).witness;
      Readable& readable = replicas_.state(*inode).readable;
      const bool needs_heal = reply->xdata.get_int(keys::link_count).value_or(0) != 0;
      readable.has_dirty_attributes |= witness.dirty[ChangeType::metadata] != 0;
      if (needs_heal && !readable.rivals.empty()) replicas_.forget(*inode);  // heal may have ended
      // After an interrupted change of the size, only the longest replicas may be read.
      if (needs_heal && readable.data.contains(child) && witness.dirty[ChangeType::data] != 0 &&
          !locks_.is_locked(*inode, ChangeType::data))
        replicas_.forget(*inode);
      if (blames_readable(witness, readable, inode->is_dir())) {
        reached("replicate: a reader finds another client's blame");
        replicas_.forget(*inode);
      }
      // The caller may continue before all children have answered.
      if (needs_heal) clean_.remove(child);
      progress->answered.add(child);
      progress->changed.notify_all();
      return reply;
    });
    record_indices(answers, sessions, asked_at);
    progress->is_finished = true;
    progress->changed.notify_all();
  });
  const auto is_decided = [&] {
    return progress->is_finished || group_.quorum().is_needed(progress->answered);
  };
  if (progress->changed.wait_until(is_decided) == Wake::signaled) known.checked_at = asked_at;
}

}  // namespace ashlar::replicate
