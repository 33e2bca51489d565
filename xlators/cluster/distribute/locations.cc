// Finds the ranges of a file that have data, and asks its subvolume for the hosts.
#include "xlators/cluster/distribute/locations.h"

#include <fcntl.h>

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>

#include "protocol/cluster/locations.h"
#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {
namespace {

/// Returns `size` if the file has no such position.
Result<std::uint64_t> seek_within(Xlator& distribute, Call& call, Seek op, std::uint64_t size) {
  if (op.offset >= size) return size;
  const Result<Seek::Reply> found = distribute.fop(call, op);
  if (found) return std::min(found->offset, size);
  if (found.error() == Errno::nxio) return size;
  return std::unexpected(found.error());
}

}  // namespace

// The requests enter distribute from the top, so that they follow a file that migrates.
Result<DictReply> list_locations(Xlator& distribute, const Call& caller, std::string_view name,
                                 const InodePtr& file) {
  TRY(std::uint64_t offset, locations::offset_in(name, distribute.name()));
  Call call = as_root(caller);
  Stat look{.loc = Loc::of(file)};
  TRY(const Stat::Reply found, distribute.fop(call, look));
  if (!found.stat.is_regular()) return fail(Errno::nodata, distribute.name());
  Getxattr ask{.loc = Loc::of(file), .name_ = std::string(locations::holders.text)};
  TRY(const DictReply answer, distribute.fop(call, ask));
  const auto holders = answer.dict.get_text(locations::holders);
  if (!holders) return fail(Errno::nodata, distribute.name());
  const FdPtr fd = Fd::anonymous(file, O_RDONLY);
  const std::uint64_t size = found.stat.size;
  locations::Lines lines;
  while (offset < size && !lines.is_full()) {
    TRY(const std::uint64_t begin,
        seek_within(distribute, call, {.fd = fd, .offset = offset, .what = SeekWhat::data}, size));
    TRY(const std::uint64_t end,
        seek_within(distribute, call, {.fd = fd, .offset = begin, .what = SeekWhat::hole}, size));
    // Another client may have punched a hole between the two requests.
    if (end > begin) lines.add({.offset = begin, .bytes = end - begin, .holders = *holders});
    offset = std::max(end, offset + 1);
  }
  return std::move(lines).reply(name);
}

}  // namespace ashlar::distribute
