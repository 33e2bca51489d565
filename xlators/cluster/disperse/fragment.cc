// Derives a fragment's condition from its sync mark, undo log and length.
#include "xlators/cluster/disperse/fragment.h"

#include "protocol/disperse/checkpoint.h"
#include "protocol/disperse_keys.h"
#include "protocol/recovery_keys.h"

namespace ashlar::disperse {

Fragment Fragment::read(const Dict& xdata, const SyncPoint& claimed) {
  const auto number = [&](KeyName key) {
    return static_cast<std::uint64_t>(xdata.get_int(key).value_or(0));
  };
  Fragment fragment;
  fragment.is_unverified = recovery_keys::unverified_in(xdata).has_value();
  if (!xdata.contains(disperse_keys::fragment_length)) return fragment;
  const std::uint64_t length = number(disperse_keys::fragment_length);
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
  if (logged && logged == mark.synced) {
    // The log has reached the disk and the new mark has not. The write itself may have.
    fragment.base = logged;
    fragment.is_suspect = true;
  } else if (mark.synced) {
    // GlusterFS's clients write without touching the mark.
    fragment.durable = mark.synced->size == claimed.size ? *mark.synced : claimed;
    fragment.is_rolled_back = mark.is_rolled_back && mark.synced == claimed;
  } else {
    const std::uint64_t now_s = number(disperse_keys::brick_time);
    fragment.first_write_age_s = now_s - std::min(now_s, mark.first_write_s);
    fragment.last_write_age_s = now_s - std::min(now_s, mark.last_write_s);
    // After a power loss, the test below must agree, even if the clock has gone back a little.
    constexpr std::uint64_t clock_margin_s = 60;
    fragment.is_checkpointed =
        mark.last_write_s + clock_margin_s < number(disperse_keys::checkpointed_at);
    const bool has_overwrites = logged && logged == mark.base;
    if (fragment.is_unverified && mark.token != number(recovery_keys::token)) {
      // An overwrite may have reached the disk without the time in the mark.
      fragment.is_suspect =
          claimed.size > 0 &&
          (has_overwrites || mark.last_write_s >= number(recovery_keys::unverified_since));
      if (!fragment.is_suspect) fragment.durable = claimed;
    }
  }
  if (!fragment.is_sound()) fragment.durable.reset();
  if (fragment.base && length < fragment.base->length) fragment.base.reset();
  return fragment;
}

}  // namespace ashlar::disperse
