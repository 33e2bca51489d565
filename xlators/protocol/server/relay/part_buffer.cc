// Stores, hands out and expires the parts of relayed payloads.
#include "xlators/protocol/server/relay/part_buffer.h"

#include <algorithm>
#include <utility>

namespace ashlar::server {

void PartBuffer::add(const PartId& id, Payload data, std::size_t readers) {
  bytes_ += data.size();
  parts_.push_back({id, std::move(data), readers, lane_.now() + lifetime});
  while (bytes_ > bytes_max || parts_.size() > parts_max) drop(parts_.begin());
  added_.notify_all();
  if (!std::exchange(is_expiring_, true)) expiry_.spawn([this] { expire_until_empty(); });
}

Result<Payload> PartBuffer::take(const PartId& id) {
  auto part = parts_.end();
  const auto has_arrived = [&] {
    part = std::ranges::find(parts_, id, &Part::id);
    return part != parts_.end();
  };
  const Wake wake = added_.wait_until(has_arrived, lane_.now() + relay_wait_max);
  if (wake != Wake::signaled) return fail(wake == Wake::canceled ? Errno::canceled : Errno::noent);
  Payload data = part->data;
  if (--part->readers == 0) drop(part);
  return data;
}

void PartBuffer::drop(std::list<Part>::iterator part) {
  bytes_ -= part->data.size();
  parts_.erase(part);
}

/// Suspends.
void PartBuffer::expire_until_empty() {
  while (!parts_.empty()) {
    const Nanos left = parts_.front().expires - lane_.now();
    if (left <= Nanos(0))
      drop(parts_.begin());
    else if (this_fiber::sleep_for(left) == Wake::canceled)
      break;
  }
  is_expiring_ = false;
}

}  // namespace ashlar::server
