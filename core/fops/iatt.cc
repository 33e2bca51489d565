// Formats times and converts device numbers.
#include "core/iatt.h"

#include <fmt/format.h>
#include <sys/sysmacros.h>
#include <time.h>

namespace ashlar {

std::string utc_text(FileTime time) {
  const time_t seconds = time.sec;
  tm utc{};
  ::gmtime_r(&seconds, &utc);
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}.{:06} +0000", utc.tm_year + 1900,
                     utc.tm_mon + 1, utc.tm_mday, utc.tm_hour, utc.tm_min, utc.tm_sec,
                     time.nsec / 1000);
}

std::uint64_t Iatt::device() const {
  return gnu_dev_makedev(static_cast<unsigned>(rdev >> 32), static_cast<unsigned>(rdev));
}

}  // namespace ashlar
