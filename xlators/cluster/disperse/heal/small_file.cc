// Heals the data and attributes of a file that fits in one heal window, under a single lock.
#include <fcntl.h>

#include "protocol/encoding/zeros.h"
#include "xlators/cluster/common/heal/copy_attributes.h"
#include "xlators/cluster/disperse/coding/payloads.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {
namespace {

/// The longest fragment that is fetched with a lookup; a longer one is read.
constexpr std::uint64_t content_max = 32 << 10;

}  // namespace

/// The state of a file on the bricks, read under its lock.
struct Healer::Fragments {
  Answers<Lookup> answers;
  ChildSet right;           ///< The bricks that have the data.
  std::uint64_t bytes = 0;  ///< The correct length of a fragment.
  IoBuf data;               ///< The file's data in whole stripes; empty if no brick needs it.
};

/// Returns nothing if the file needs heal_data(): a fragment is damaged or has a stale tail, or
/// another healer is rebuilding the file by windows. A healer that starts later inspects the file
/// again once it has the lock.
/// cost  1 round trip, 2 for a longer fragment. Suspends.
/// errors  as StripeIo::read
Result<std::optional<Healer::Fragments>> Healer::look_at_fragments(Call& call, HeldLock& held) {
  const InodePtr& inode = held.inode();
  const std::uint64_t data_bytes = group_.align_up(held.size());
  Fragments there{.bytes = group_.in_fragment(data_bytes)};
  const ChildSet up_to_date = with_data(held);
  // Such a fragment has the right version, so it must get the healing bit before it is written.
  for (const std::size_t child : held.damaged())
    if (held.xattrs_of(child).version.data == held.version().data) return std::nullopt;
  // So must one with a higher version, to which a power loss would otherwise return it.
  for (const std::size_t child : held.answered() - held.healing())
    if (held.xattrs_of(child).version.data > held.version().data) return std::nullopt;
  if (!(held.unreadable() - up_to_date).empty()) return std::nullopt;
  const bool is_wanted = there.bytes > 0 && up_to_date != held.locked();
  const ChildSet senders = is_wanted && there.bytes <= content_max
                               ? group_.choose(held.members(), group_.needed(), inode->gfid())
                               : ChildSet();
  Lookup look{.loc = Loc::of(inode), .xdata = request_attributes()};
  look.xdata.set_text(
      ashlar::keys::inodelk_dom_count,
      BrickLock::of_healers(group_, inode, Extent::whole(ChangeType::data), call).domain);
  look.xdata.set_int(lost_writes::loss_key, 1);
  there.answers = group_.ask_all<Lookup>(held.locked(), [&](std::size_t child) {
    Lookup part = look;
    if (senders.contains(child)) {
      part.xdata.set_uint(ashlar::keys::content, there.bytes);
      part.xdata.set_text(bitrot::unconfirmed_key, "");
    }
    return group_.wind(child, call, std::move(part));
  });
  for (const std::size_t child : succeeded(there.answers)) {
    const Lookup::Reply& reply = **there.answers[child];
    if (reply.xdata.get_int(ashlar::keys::inodelk_count).value_or(0) > 0) return std::nullopt;
    if (lost_writes::loss_in(reply.xdata) != 0) return std::nullopt;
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

/// Writes the whole fragment to each of `sinks`, durably. A sink that fails halfway is still
/// behind, so no client reads from it. Returns the sinks that succeeded.
/// cost  1 round trip; 1 more if the fragment was longer. Suspends.
ChildSet Healer::fill(Call& call, const InodePtr& inode, const Fragments& there, ChildSet sinks) {
  const FdPtr fd = Fd::anonymous(inode, O_RDWR);
  const std::vector<IoBuf> fragments =
      encode_payload(group_.codec(), Payload(there.data), sinks, call.priority);
  // Only zeros in the file's data make a hole: a fragment can be all zeros where the file is not.
  const bool is_empty = has_only_zeros(there.data.text());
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

/// Heals data and attributes. Returns nothing if the file needs heal_data().
/// cost  about 7 round trips; 3 if only dirty counters remain to be cleared. Suspends.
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
    if (with_data(held) != held.locked()) TRY_VOID(held.sync_cached_writes());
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
