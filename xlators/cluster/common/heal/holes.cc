// Asks the bricks for the next data of a file.
#include "xlators/cluster/common/heal/holes.h"

#include "core/check.h"

namespace ashlar::cluster {

Result<std::optional<std::uint64_t>> find_data(ChildGroup& group, Call& call, const FdPtr& fd,
                                               ChildSet children, std::uint64_t offset) {
  check(!children.empty(), "only a brick can tell that a range is a hole");
  const auto answers =
      group.wind_all(children, call, Seek{.fd = fd, .offset = offset, .what = SeekWhat::data});
  std::optional<std::uint64_t> lowest;
  for (const std::size_t child : children - failed_with(answers, Errno::nxio)) {
    TRY(const Seek::Reply found, *answers[child]);
    lowest = std::min(lowest.value_or(found.offset), found.offset);
  }
  return lowest.transform([&](std::uint64_t data) { return std::max(data, offset); });
}

/// Within a run of data, the next question comes when the run has grown by an eighth. So the pass
/// works through little of the hole that follows, and a dense file costs few questions.
std::uint64_t HoleSkipper::skip(Call& call, ChildSet children, std::uint64_t offset,
                                std::uint64_t length) {
  constexpr std::uint64_t unasked_bytes_max = 64 << 20;
  if (offset < ask_from_ || offset + step_bytes_ >= length) return offset;
  // The step itself meets the error again, unless the brick merely cannot seek.
  const auto data = find_data(group_, call, fd_, children, offset).value_or(offset);
  const std::uint64_t steps = (std::min(data.value_or(length), length - 1) - offset) / step_bytes_;
  offset += steps * step_bytes_;
  if (steps > 0) run_begin_ = offset;
  ask_from_ = offset + std::min((offset - run_begin_) / 8, unasked_bytes_max);
  return offset;
}

}  // namespace ashlar::cluster
