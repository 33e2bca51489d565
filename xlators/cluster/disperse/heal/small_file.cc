// Healing files that fit in one piece: all that one needs, while it is locked once.
#include <fcntl.h>

#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {
namespace {

/// Of a fragment that comes along with a lookup; a longer one is read.
constexpr std::uint64_t content_max = 32 << 10;

}  // namespace

/// What the bricks have of a file, under its lock.
struct Healer::Fragments {
  Answers<Lookup> answers;
  ChildSet right;           ///< Have the data.
  std::uint64_t bytes = 0;  ///< How long a fragment should be.
  IoBuf data;               ///< Of the file, in whole stripes; empty where all have it.
};

/// Empty: it takes the long way, as some fragment is damaged or has a loose end, or another healer fills the file in pieces.
/// Whoever begins to do so now looks anew once it has the lock.
/// cost  1 round trip, 2 where the file is not that small. Suspends. errors  as StripeIo::read
Result<std::optional<Healer::Fragments>> Healer::look_at_fragments(Call& call, HeldLock& held) {
  const InodePtr& inode = held.inode();
  const std::uint64_t data_bytes = group_.align_up(held.size());
  Fragments there{.bytes = group_.in_fragment(data_bytes)};
  const ChildSet up_to_date = with_data(held);
  // Such a fragment has the right version, so it must be marked before it is written to.
  for (const std::size_t child : held.damaged())
    if (held.xattrs_of(child).version.data == held.version().data) return std::nullopt;
  if (!(held.unreadable() - up_to_date).empty()) return std::nullopt;
  const bool is_wanted = there.bytes > 0 && up_to_date != held.locked();
  const ChildSet senders = is_wanted && there.bytes <= content_max
                               ? group_.choose(held.members(), group_.needed(), inode->gfid())
                               : ChildSet();
  Lookup look{.loc = Loc::of(inode), .xdata = request_attributes()};
  look.xdata.set_text(
      ashlar::keys::inodelk_dom_count,
      BrickLock::of_healers(group_, inode, Extent::whole(ChangeType::data), call).domain);
  there.answers = group_.ask_all<Lookup>(held.locked(), [&](std::size_t child) {
    Lookup part = look;
    if (senders.contains(child)) part.xdata.set_uint(ashlar::keys::content, there.bytes);
    return group_.wind(child, call, std::move(part));
  });
  for (const std::size_t child : succeeded(there.answers)) {
    const Lookup::Reply& reply = **there.answers[child];
    if (reply.xdata.get_int(ashlar::keys::inodelk_count).value_or(0) > 0) return std::nullopt;
    if (!up_to_date.contains(child)) continue;
    if (reply.stat.size != there.bytes) return std::nullopt;
    there.right.add(child);
  }
  if (!group_.is_enough(there.right)) return std::nullopt;
  if (!is_wanted) return there;
  if (!senders.empty()) {
    there.data = IoBuf::allocate(data_bytes);
    if (io_.decode_inline(there.answers, there.right, there.bytes, there.data.data())) return there;
  }
  TRY(StripeIo::ReadResult got, io_.read(call, held, Fd::anonymous(inode, O_RDWR), 0, data_bytes));
  there.data = std::move(got.data);
  return there;
}

/// Gives each of `sinks` its whole fragment, on its disk. One that fails in the middle is behind as before: nobody reads
/// there. Gives those that have it. cost  1 round trip; 1 more where the fragment was longer. Suspends.
ChildSet Healer::fill(Call& call, const InodePtr& inode, const Fragments& there, ChildSet sinks) {
  const FdPtr fd = Fd::anonymous(inode, O_RDWR);
  std::vector<IoBuf> fragments(group_.size());
  std::vector<std::byte*> out(group_.size());
  for (const std::size_t sink : sinks) {
    if (there.bytes > 0) fragments[sink] = IoBuf::allocate(there.bytes);
    out[sink] = fragments[sink].data();
  }
  if (there.bytes > 0)
    group_.codec().encode(there.data.data(), there.bytes / chunk_bytes, sinks, out);
  // A hole is one of the file, though a fragment may be all zeros where the file is not.
  const bool is_empty = is_all_zeros(there.data);
  const Answers<Write> answers =
      group_.ask_all<Write>(sinks, [&](std::size_t sink) -> Result<Write::Reply> {
        const IoBuf& fragment = fragments[sink];
        const std::uint64_t length = (*there.answers[sink])->stat.size;
        const bool is_hole = length == 0 && is_empty, has_data = !is_hole && there.bytes > 0;
        if (length > there.bytes || (is_hole && there.bytes > 0))
          TRY_VOID(group_.wind(sink, call, Ftruncate{.fd = fd, .offset = there.bytes}));
        if (!has_data && length != there.bytes) TRY_VOID(group_.wind(sink, call, Fsync{.fd = fd}));
        if (!has_data) return Write::Reply{};
        TRY(Write::Reply put,
            group_.wind(sink, call, Write{.fd = fd, .flag = O_SYNC, .data = Payload(fragment)}));
        if (put.written != there.bytes) return group_.raise(Errno::nospc);
        return put;
      });
  group_.log_disk_errors("heal", inode->gfid(), answers);
  return succeeded(answers);
}

/// Content and attributes. Empty: it takes the long way.
/// cost  about 7 round trips, 3 where only marks are left to take away. Suspends.
Result<std::optional<Healed>> Healer::heal_small_file(Call& call, const InodePtr& inode,
                                                      const Inspection& found) {
  const std::size_t known = found.alike.empty() ? found.having.front() : found.alike.front();
  if (!group_.options().heals_at_once || found.xattrs[known].size > window()) return std::nullopt;
  Shield shield;
  HeldLock held(group_, inode, {}, call);
  TRY_VOID(held.begin(false));
  const auto work = [&]() -> Result<std::optional<Healed>> {
    if (held.size() > window()) return std::nullopt;
    if (was_healed(held, found)) return Healed::clean;
    TRY(std::optional<Fragments> there, look_at_fragments(call, held));
    if (!there) return std::nullopt;
    const ChildSet sinks = succeeded(there->answers) - there->right;
    const ChildSet filled = sinks.empty() ? sinks : fill(call, inode, *there, sinks);
    for (const std::size_t sink : sinks - filled) there->answers[sink].reset();
    TRY(const Healed healed,
        finish(call, held, there->answers, {.right = there->right | filled, .filled = filled}));
    return healed;
  };
  const Result<std::optional<Healed>> outcome = work();
  held.end();
  return outcome;
}

}  // namespace ashlar::disperse
