// Derives a fragment's condition from its sync mark, undo log and length.
#include "xlators/cluster/disperse/fragment.h"

#include "protocol/recovery/requests.h"

namespace ashlar::disperse {
namespace {

std::uint64_t number_in(const Dict& xdata, KeyName key) {
  return static_cast<std::uint64_t>(xdata.get_int(key).value_or(0));
}

WriteState write_state_in(const Dict& xdata) {
  if (!xdata.contains(disperse_keys::write_state)) return WriteState::unknown;
  const std::uint64_t number = number_in(xdata, disperse_keys::write_state);
  return number <= std::to_underlying(WriteState::lost) ? static_cast<WriteState>(number)
                                                        : WriteState::unknown;
}

}  // namespace

Fragment Fragment::read(const Dict& xdata, const SyncPoint& claimed) {
  Fragment fragment;
  fragment.is_unverified = recovery_keys::unverified_in(xdata).has_value();
  fragment.has_unknown_losses = xdata.contains(disperse_keys::unknown_losses);
  if (!xdata.contains(disperse_keys::fragment_length)) return fragment;
  const std::uint64_t length = number_in(xdata, disperse_keys::fragment_length);
  fragment.length = length;
  fragment.is_short = length < claimed.length;
  fragment.is_long = length > claimed.length;

  const auto bytes = xdata.get_bytes(disperse_keys::sync_mark);
  const SyncMark mark = bytes ? SyncMark::decode(*bytes) : SyncMark{.base = {}, .synced = claimed};
  const auto logged = SyncPoint::decode(xdata.get_bytes(disperse_keys::undo_base));
  fragment.has_failed = mark.has_failed;
  fragment.is_unreadable = mark.is_unreadable;
  fragment.has_undo_log = logged.has_value();
  fragment.base = mark.base;
  const std::optional<SyncPoint>& last_sync =
      mark.synced && !mark.is_rolled_back ? mark.synced : mark.base;
  fragment.last_synced_version = last_sync.value_or(claimed).version;
  if (mark.left_behind)
    fragment.left_behind =
        cluster::ChildSet::from_bits(static_cast<std::uint32_t>(*mark.left_behind));
  if (logged && logged == mark.synced) {
    // The log has reached the disk and the new mark has not. The write itself may have.
    fragment.base = logged;
    fragment.is_suspect = true;
  } else if (mark.synced) {
    // GlusterFS's clients write without touching the mark.
    fragment.durable = mark.synced->size == claimed.size ? *mark.synced : claimed;
    fragment.is_rolled_back = mark.is_rolled_back && mark.synced == claimed;
  } else {
    const WriteState state = with_undo_log(write_state_in(xdata), mark, logged);
    fragment.writes = state;
    fragment.is_checkpointed =
        is_on_disk(state) && number_in(xdata, disperse_keys::checkpointed_at) != 0;
    // Where the brick has no record, only the fragment's length can prove a loss.
    const bool is_lost =
        state == WriteState::lost || (state == WriteState::unknown && fragment.is_short);
    fragment.is_suspect = is_lost && claimed.size > 0;
    // A rollback must spare what a checkpoint has covered as it spares synced data.
    if (!is_in_cache(state)) fragment.durable = claimed;
  }
  if (!fragment.is_sound()) fragment.durable.reset();
  if (fragment.base && length < fragment.base->length) fragment.base.reset();
  return fragment;
}

}  // namespace ashlar::disperse
