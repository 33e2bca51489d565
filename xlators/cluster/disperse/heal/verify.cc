// Checks the objects whose changes an unverified brick may have lost, and repairs fragments in
// place.
#include <fcntl.h>

#include "core/runtime/reached.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/common/heal/holes.h"
#include "xlators/cluster/disperse/compare.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// Puts the object into the index of each brick that has it. cost  1 round trip. Suspends.
Result<Void> Healer::add_to_heal_index(Call& call, const InodePtr& inode, const Inspection& found) {
  // The data counter of a file that a brick lacks is evidence; see Group::is_being_removed().
  const bool has_content =
      (found.type == S_IFREG && found.lacking.empty()) || found.type == S_IFDIR;
  Xattrop op{.loc = Loc::of(inode), .flags = XattropFlags::add64};
  op.dict.set_bytes(keys::dirty, encode(Counters{.data = has_content ? 1u : 0u, .metadata = 1}));
  const Answers<Xattrop> answers = group_.wind_all(found.having, call, op);
  if (!failed(answers).empty()) return std::unexpected(group_.relevant_error(answers));
  return Void{};
}

/// Heals entries and attributes at once: the versions do not show what a brick has lost of them,
/// and after verification nothing shows which brick to distrust.
Result<Void> Healer::verify_object(const Call& caller, const InodePtr& inode) {
  Call call = own_call(caller);
  const Inspection found = inspect(call, inode);
  if ((found.having | found.lacking) != group_.all())
    return std::unexpected(group_.relevant_error(found.answers));
  if (found.type == S_IFDIR) {
    inode->set_type(found.type);
    TRY_VOID(recover_directory(call, inode, found));
  }
  // The heal of its directory decides whether such an object stays.
  if (!group_.is_enough(found.having)) return Void{};
  inode->set_type(found.type);
  TRY_VOID(add_to_heal_index(call, inode, found));
  if (found.type == S_IFREG) TRY_VOID(verify_file(call, inode, found.having));
  HeldLock held(group_, inode, {}, call);
  const Result<Void> begun = held.begin(false);
  if (!begun && (begun.error() != Errno::io || held.answered() != found.having)) return begun;
  if (begun) {
    const Result<Void> marked = mark_differences(call, held);
    held.end();
    TRY_VOID(marked);
  }
  // The object is in the index, so the daemon retries whatever fails here.
  if (const Result<Healed> healed = heal(call, inode); !healed)
    group_.log().warning("<gfid:{}> is not healed: {}", inode->gfid().text(),
                         describe(healed.error()));
  return Void{};
}

/// Unverified members that differ from enough verified ones fall behind, so that the difference is
/// still known when they are verified. cost  1 to 4 round trips. Suspends.
Result<Void> Healer::mark_differences(Call& call, HeldLock& held) {
  const ChildSet members = held.members(), verified = group_.prefer_verified(members);
  if (verified == members) return Void{};
  const Answers<Lookup> answers = ask_attributes(call, held);
  if (!succeeded(answers).contains(members)) return std::unexpected(group_.relevant_error(answers));
  const Lookup::Reply& right = **answers[verified.front()];
  bool differs = false;
  for (const std::size_t child : members - verified)
    differs |= !have_same_attributes(right, **answers[child]) ||
               !have_same_status(right, **answers[child]);
  const bool is_dir = held.inode()->is_dir();
  if (is_dir && !differs) {
    TRY(differs, has_differing_names(call, held.inode(), members));
  }
  if (!differs) return Void{};
  return held.confirm(verified, is_dir ? ChangeType::entry : ChangeType::metadata);
}

/// Taking the lock rolls the file back if that is necessary. Suspect fragments are then
/// marked as failed, and the others are compared.
Result<Void> Healer::verify_file(Call& call, const InodePtr& inode, ChildSet having) {
  HeldLock held(group_, inode, {}, call);
  const Result<Void> begun = held.begin(false);
  // Recovery may be waiting for a brick that has just gone down, and needs the suspects then.
  if (!begun && (begun.error() != Errno::io || !held.answered().contains(having))) return begun;
  const Result<Void> marked = held.mark_suspects();
  if (begun) held.end();
  if (!marked || !begun) return marked;
  const Result<Void> scrubbed = scrub(call, inode);
  // After such an error the fragments are marked, and the file stays in the index.
  return scrubbed || scrubbed.error() == Errno::io ? Void{} : scrubbed;
}

Result<Void> Healer::accept_fragments(const InodePtr& inode) {
  if (inode->type() != S_IFREG) return group_.raise(Errno::inval, "it is not a regular file");
  if (group_.up() != group_.all())
    return group_.raise(Errno::notconn,
                        "a brick that is down may have a good fragment; start or replace it first");
  const Call call{.pid = pids::self_heal};
  HeldLock held(group_, inode, {}, call);
  held.permit_accepting_fragments();
  const Result<Void> begun = held.begin(false);
  if (!begun && begun.error() == Errno::io)
    return group_.raise(Errno::io,
                        "too few bricks have a usable fragment; check their disks, or restore the "
                        "file from a backup");
  TRY_VOID(begun);
  held.end();
  if (!held.has_accepted_fragments())
    return group_.raise(Errno::inval, "the file has enough good fragments");
  TRY_VOID(heal(call, inode));
  return Void{};
}

// --- Repair in place -----------------------------------------------------------------------------

/// Compares the members' fragments, and rewrites the ranges that are wrong or cannot be read. The
/// rest of such a fragment stays in use, since another brick may have a bad sector there. Clients
/// have their turn between the ranges.
/// errors  io: some range has too few good fragments · the bricks'
Result<Void> Healer::scrub(Call& call, const InodePtr& inode) {
  Shield shield;
  ChildSet checked = group_.all();
  const Sessions sessions = group_.sessions();
  Result<Void> outcome = Void{};
  cluster::HoleSkipper holes(group_, Fd::anonymous(inode, O_RDWR), compare_bytes_max);
  for (std::uint64_t offset = 0;; offset += compare_bytes_max) {
    if (is_stopping()) return group_.raise(Errno::canceled);
    HeldLock held(group_, inode, {}, call);
    TRY_VOID(held.begin(false));
    checked &= group_.same_session(held.members(), sessions);
    const std::uint64_t length = group_.fragment_bytes(held.size());
    if (group_.is_enough(held.members())) offset = holes.skip(call, held.members(), offset, length);
    const bool is_last = offset + compare_bytes_max >= length;
    Result<Void> done = Void{};
    if (offset < length)
      done = scrub_range(call, held, offset, std::min(compare_bytes_max, length - offset));
    if (done && outcome && is_last) done = clear_unreadable(call, held, checked);
    held.end();
    if (!done && done.error() != Errno::io) return done;
    if (!done) outcome = done;
    if (is_last) return outcome;
  }
}

Result<Void> Healer::repair_range(const Call& caller, const InodePtr& inode, std::size_t child,
                                  std::uint64_t offset, std::uint32_t bytes) {
  Shield shield;
  Call call = own_call(caller);
  HeldLock held(group_, inode, {}, call);
  TRY_VOID(held.begin(false));
  const std::uint64_t length = group_.fragment_bytes(held.size());
  Result<Void> done = Void{};
  if (offset < length && held.members().contains(child))
    done = scrub_range(call, held, offset, std::min<std::uint64_t>(bytes, length - offset));
  held.end();
  return done;
}

Result<Void> Healer::scrub_range(Call& call, HeldLock& held, std::uint64_t offset,
                                 std::uint64_t bytes) {
  const FdPtr fd = Fd::anonymous(held.inode(), O_RDWR);
  const ChildSet members = held.members();
  if (!group_.is_enough(members))
    return group_.raise(Errno::notconn, "the lock was lost on too many bricks");
  const Result<Comparison> compared = compare_fragments(group_, call, fd, members, offset, bytes);
  if (!compared && compared.error() == Errno::inval) {
    // Reading must fail rather than return what happens to be decoded.
    group_.log().error("{}; unless the file can be rolled back, restore it from a backup",
                       compared.error().detail);
    TRY_VOID(held.mark_inconsistent(members & group_.unverified()));
    return group_.raise(Errno::io, compared.error().detail);
  }
  if (!compared) {
    // So that heal tries again.
    if (compared.error() == Errno::io && held.unreadable().empty())
      held.report_unreadable(members.front());
    return std::unexpected(compared.error());
  }
  return correct_range(call, held, offset, *compared);
}

Result<Void> Healer::correct_range(Call& call, HeldLock& held, std::uint64_t offset,
                                   const Comparison& compared) {
  const FdPtr fd = Fd::anonymous(held.inode(), O_RDWR);
  const ChildSet members = held.members(), wrong = members - compared.right;
  const auto answers = group_.ask_all<Fsync>(wrong, [&](std::size_t child) -> Result<Fsync::Reply> {
    TRY_VOID(rewrite(call, held, child, offset, compared.fragments[child]));
    return group_.wind(child, call, Fsync{.fd = fd});
  });
  group_.log_disk_errors("heal", held.inode()->gfid(), answers);
  if (!succeeded(answers).empty())
    reached("disperse heal: a range of a fragment is rewritten in place");
  if (failed(answers).empty()) return Void{};
  // These get a whole new fragment.
  return held.confirm(members - failed(answers), ChangeType::data);
}

/// A file system reads a block before it changes a part of it, so a bad last block is cut off
/// first.
Result<Void> Healer::rewrite(Call& call, const HeldLock& held, std::size_t child,
                             std::uint64_t offset, const IoBuf& data) {
  constexpr std::uint64_t block_bytes = 4096;
  const FdPtr fd = Fd::anonymous(held.inode(), O_RDWR);
  const auto put = [&](std::uint64_t begin, std::uint64_t end) -> Result<Void> {
    if (begin == end) return Void{};
    const Write op{
        .fd = fd, .offset = offset + begin, .data = Payload(data.slice(begin, end - begin))};
    TRY(const Write::Reply reply, group_.wind(child, call, op));
    if (reply.written != end - begin) return group_.raise(Errno::nospc);
    return Void{};
  };
  const std::uint64_t whole_blocks = data.size() - data.size() % block_bytes;
  TRY_VOID(put(0, whole_blocks));
  if (put(whole_blocks, data.size())) return Void{};
  TRY_VOID(group_.wind(child, call, Ftruncate{.fd = fd, .offset = offset + whole_blocks}));
  return put(whole_blocks, data.size());
}

/// `repaired` have been read or rewritten from beginning to end. cost  0 or 1 round trip. Suspends.
Result<Void> Healer::clear_unreadable(Call& call, HeldLock& held, ChildSet repaired) {
  Fxattrop op{.fd = Fd::anonymous(held.inode(), O_RDWR), .flags = XattropFlags::add64};
  op.dict.set_bytes(keys::dirty, encode(Counters{}));
  op.xdata.set_int(keys::mark_readable, 1);
  const auto answers = group_.wind_all(held.unreadable() & held.members() & repaired, call, op);
  if (!failed(answers).empty()) return std::unexpected(group_.relevant_error(answers));
  return Void{};
}

}  // namespace ashlar::disperse
