// Finds the zeros in rebuilt data, and the extents of the sink that they must overwrite.
#include "xlators/cluster/disperse/heal/sparse_write.h"

#include <algorithm>

#include "protocol/encoding/zeros.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {
namespace {

/// Shorter holes of a fragment are filled, which bounds the number of requests.
constexpr std::uint64_t hole_bytes_min = 64 << 10;

}  // namespace

std::vector<FragmentRun> fragment_runs(const Group& group, const IoBuf& data) {
  const std::uint64_t step = hole_bytes_min * group.needed();
  std::vector<FragmentRun> runs;
  for (std::uint64_t at = 0; at < data.size(); at += step) {
    const std::uint64_t bytes = std::min<std::uint64_t>(step, data.size() - at);
    const bool is_zeros = has_only_zeros(data.slice(at, bytes).text());
    if (runs.empty() || runs.back().is_zeros != is_zeros)
      runs.push_back({.begin = group.in_fragment(at), .is_zeros = is_zeros});
    runs.back().end = group.in_fragment(at + bytes);
  }
  return runs;
}

Result<Void> SparseWrite::send(Group& group, const Call& call,
                               const std::vector<FragmentRun>& runs) const {
  const std::vector<Result<Void>> outcomes = parallel(runs, [&](const FragmentRun& run) {
    Call own = call;
    const std::uint64_t begin = offset + run.begin, end = offset + run.end;
    return run.is_zeros ? clear(group, own, begin, end) : write(group, own, begin, end);
  });
  for (const Result<Void>& outcome : outcomes) TRY_VOID(outcome);
  return Void{};
}

Result<Void> SparseWrite::write(Group& group, Call& call, std::uint64_t begin,
                                std::uint64_t end) const {
  const Write op{
      .fd = fd, .offset = begin, .data = Payload(part.slice(begin - offset, end - begin))};
  TRY(const Write::Reply reply, group.wind(sink, call, op));
  if (reply.written != end - begin) return group.raise(Errno::nospc);
  return Void{};
}

/// A sink that cannot tell where its holes are gets all the zeros.
Result<Void> SparseWrite::clear(Group& group, Call& call, std::uint64_t begin,
                                std::uint64_t end) const {
  while (begin < std::min(end, old_length)) {
    const auto data = group.wind(sink, call, Seek{.fd = fd, .offset = begin});
    if (data ? data->offset >= end : data.error() == Errno::nxio) break;
    if (!data) return write(group, call, begin, end);
    begin = std::max(begin, data->offset);
    const auto hole =
        group.wind(sink, call, Seek{.fd = fd, .offset = begin, .what = SeekWhat::hole});
    const std::uint64_t stop =
        hole ? std::min(end, std::max(hole->offset, begin + hole_bytes_min)) : end;
    TRY_VOID(write(group, call, begin, stop));
    begin = stop;
  }
  return Void{};
}

}  // namespace ashlar::disperse
