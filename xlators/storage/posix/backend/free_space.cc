#include "xlators/storage/posix/backend/free_space.h"

#include <sys/statvfs.h>

#include <algorithm>
#include <optional>

#include "core/storage/usable_space.h"

namespace ashlar::posix {
namespace {

/// The usable free space beyond storage.reserve, or nothing if it cannot be read. Blocks.
std::optional<std::int64_t> measure_room(int fd, const Settings& settings, const Log& log) {
  struct statvfs st{};
  if (::fstatvfs(fd, &st) != 0) {
    log.warning("cannot read the brick's free space, so storage.reserve is not enforced: {}",
                describe(last_errno()));
    return std::nullopt;
  }
  const std::uint64_t usable = (st.f_bfree - unusable_blocks(st)) * st.f_bsize;
  const auto share = static_cast<std::uint64_t>(static_cast<double>(st.f_blocks * st.f_bsize) *
                                                settings.reserve_percent / 100);
  const std::uint64_t reserve = settings.reserve_bytes > 0 ? settings.reserve_bytes : share;
  return static_cast<std::int64_t>(usable - std::min(usable, reserve));
}

}  // namespace

bool is_reserve_reached(int fd, const Settings& settings, const Log& log) {
  return (settings.reserve_bytes > 0 || settings.reserve_percent > 0) &&
         measure_room(fd, settings, log) == 0;
}

/// A measurement serves for a tenth of a second, less what requests have taken since, unless little
/// room is left.
std::int64_t RoomMeter::room_after(std::uint64_t taken, int fd, const Settings& settings,
                                   const Log& log) {
  constexpr Nanos age_max = std::chrono::milliseconds(100);
  constexpr std::int64_t plenty = std::int64_t{1} << 30;
  room_ -= static_cast<std::int64_t>(taken);
  if (const Nanos now = Lane::current().now(); room_ < plenty || now - measured_at_ > age_max) {
    measured_at_ = now;
    room_ = offload_brief([&] { return measure_room(fd, settings, log); }).value_or(0);
  }
  return std::max<std::int64_t>(room_, 0);
}

}  // namespace ashlar::posix
