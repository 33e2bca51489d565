// Compares and copies file data, attributes and xattrs.
#include "xlators/features/georep/copier.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <vector>

#include "protocol/keys.h"
#include "xlators/features/georep/digests.h"

namespace ashlar::georep {
namespace {

/// A run of zeros becomes a hole if it covers an aligned block of this size.
constexpr std::size_t hole_bytes = std::size_t{16} << 10;

/// A part of a window that must be written or punched.
struct Extent {
  std::size_t begin = 0, end = 0;
  bool is_hole = false;
};

/// `digests` are those of the secondary. It has zeros in the chunks that they do not cover.
std::vector<Extent> differing_extents(std::string_view data, std::string_view digests) {
  std::vector<Extent> extents;
  for (std::size_t chunk = 0; chunk < data.size(); chunk += chunk_bytes) {
    const std::string_view theirs =
        digests.substr(std::min(chunk / chunk_bytes * digest_bytes, digests.size()), digest_bytes);
    const bool has_data = !is_zeros(theirs);
    if (has_data && theirs == digest_of(data.substr(chunk, chunk_bytes))) continue;
    for (std::size_t at = chunk; at < std::min(chunk + chunk_bytes, data.size());
         at += hole_bytes) {
      const std::string_view block = data.substr(at, hole_bytes);
      const bool is_hole = is_zeros(block);
      if (is_hole && !has_data) continue;
      if (extents.empty() || extents.back().end != at || extents.back().is_hole != is_hole)
        extents.push_back({.begin = at, .is_hole = is_hole});
      extents.back().end = at + block.size();
    }
  }
  return extents;
}

bool has_same_attributes(const Iatt& a, const Iatt& b) {
  return a.mode == b.mode && a.uid == b.uid && a.gid == b.gid && a.mtime == b.mtime;
}

}  // namespace

bool exceeds_limit(const Error& error) {
  return error == Errno::toobig || error == Errno::range || error == Errno::fbig ||
         error == Errno::mlink || error == Errno::nametoolong;
}

Result<Copied> Copier::copy(const Source& source, const Iatt& target, Ranges ranges,
                            const BeforeWrite& before_write, bool was_interrupted) {
  const Iatt& stat = source.stat;
  if (stat.type() != target.type())
    return fail(Errno::inval, "georep",
                "the secondary has an object of another type with this gfid");
  bool is_changed = !has_same_attributes(stat, target);
  if (stat.is_regular()) {
    if (target.size < stat.size) ranges.add(target.size, stat.size);
    is_changed = is_changed || !ranges.ends().empty() || stat.size != target.size;
    const Files files{.source = source.file,
                      .target = secondary_.fd(target, O_RDWR),
                      .target_bytes = std::min(target.size, stat.size),
                      .before_write = before_write,
                      .was_interrupted = was_interrupted};
    TRY_VOID(copy_data(files, stat, target, ranges));
  }
  using namespace setattr_valid;
  if (is_changed)
    TRY_VOID(secondary_.send(Setattr{
        .loc = secondary_.loc(target), .stbuf = stat, .valid = mode | uid | gid | atime | mtime}));
  // The xattrs come last, because a write or a chown removes file capabilities.
  TRY(Copied copied, copy_xattrs(source));
  // An object that looks equal may have been changed by a worker that died before its sync.
  if (stat.is_regular() || stat.is_dir()) TRY_VOID(secondary_.sync(target));
  return copied;
}

Result<Void> Copier::copy_data(const Files& files, const Iatt& source, const Iatt& target,
                               const Ranges& ranges) {
  if (target.size != source.size) TRY_VOID(files.before_write());
  const Ftruncate resize{.fd = files.target, .offset = source.size};
  if (target.size > source.size) TRY_VOID(secondary_.send(resize));
  bool ends_with_data = false;
  std::uint64_t offset = 0;
  for (const auto& [begin, end] : ranges.ends()) {
    offset = std::max(offset, begin - begin % chunk_bytes);
    while (offset < std::min(end, source.size)) {
      const std::uint64_t left = std::min(end, source.size) - offset;
      const std::uint64_t chunks = (left + chunk_bytes - 1) / chunk_bytes;
      const auto size =
          std::min<std::uint64_t>({chunks * chunk_bytes, window_bytes, source.size - offset});
      const bool is_large = size > chunk_bytes;
      if (this_fiber::stopping() || (is_large && large_windows_.acquire() != Wake::signaled))
        return fail(Errno::canceled, "georep");
      Result<bool> copied = copy_window(files, offset, size);
      if (is_large) large_windows_.release();
      TRY(ends_with_data, std::move(copied));
      offset += size;
      if (!ends_with_data && offset < std::min(end, source.size))
        offset = skip_holes(files, offset);
    }
  }
  if (target.size < source.size && !ends_with_data) TRY_VOID(secondary_.send(resize));
  return Void{};
}

/// Returns whether the secondary's file now reaches the end of the window, as far as that is
/// certain from a write to its last block.
Result<bool> Copier::copy_window(const Files& files, std::uint64_t offset, std::size_t size) {
  // If the file has shrunk meanwhile, the journal reports it again.
  TRY(const std::string data, primary_.read(files.source, offset, size));
  std::string digests;
  if (offset < files.target_bytes) {
    Rchecksum ask{.fd = files.target, .offset = offset, .len = static_cast<std::uint32_t>(size)};
    if (files.was_interrupted) ask.xdata.set_int(keys::rewrite, 1);
    TRY(const Rchecksum::Reply reply, secondary_.send(std::move(ask)));
    const auto found = reply.xdata.get_bytes(keys::digests);
    if (!found) return fail(Errno::proto, "georep", "the receiver has sent no digests");
    digests = *found;
  }
  const std::vector<Extent> extents = differing_extents(data, digests);
  if (!extents.empty()) TRY_VOID(files.before_write());
  const auto send = [&](const Extent& extent) -> Result<Void> {
    const std::size_t bytes = extent.end - extent.begin;
    if (extent.is_hole) {
      const Result<Discard::Reply> punched = secondary_.send(
          Discard{.fd = files.target, .offset = offset + extent.begin, .size = bytes});
      if (punched) return Void{};
      if (punched.error() != Errno::opnotsupp) return std::unexpected(punched.error());
    }
    bytes_sent_ += bytes;
    return secondary_.write(files.target, offset + extent.begin,
                            std::string_view(data).substr(extent.begin, bytes));
  };
  for (const Result<Void>& sent : parallel(extents, send)) TRY_VOID(sent);
  return !extents.empty() && !extents.back().is_hole && extents.back().end == size;
}

/// Returns the first chunk from `offset` on in which either file may have data.
std::uint64_t Copier::skip_holes(const Files& files, std::uint64_t offset) {
  const auto next_data = [offset](Site& site, const FdPtr& file) {
    const Result<Seek::Reply> found = site.send(Seek{.fd = file, .offset = offset});
    if (found) return std::max(offset, found->offset - found->offset % chunk_bytes);
    return found.error() == Errno::nxio ? Ranges::infinity : offset;  // reading works too
  };
  const std::uint64_t ours = next_data(primary_, files.source);
  if (ours == offset || offset >= files.target_bytes) return ours;
  return std::min(ours, next_data(secondary_, files.target));
}

Result<Copied> Copier::copy_xattrs(const Source& source) {
  const Xattrs& wanted = source.xattrs;
  const Loc loc = secondary_.loc(source.stat);
  TRY(const Xattrs present, Xattrs::read(secondary_, source.stat));
  for (const auto& [key, value] : present.values)
    if (is_copied_xattr(key.text()) && !wanted.values.contains(key.text()) &&
        (wanted.is_complete || is_essential_xattr(key.text())))
      TRY_VOID(secondary_.send(Removexattr{.loc = loc, .name_ = std::string(key.text())}));
  Dict essential, others;
  for (const auto& [key, value] : wanted.values) {
    const DictValue* theirs = present.values.find(key.text());
    if (is_copied_xattr(key.text()) && (!theirs || on_disk(*theirs) != on_disk(value)))
      (is_essential_xattr(key.text()) ? essential : others).set(key, value);
  }
  TRY_VOID(set_xattrs(loc, essential));
  const Result<Void> set = set_xattrs(loc, others);
  if (!set && !exceeds_limit(set.error())) return std::unexpected(set.error());
  if (!set) return Copied{.omission = set.error()};
  if (wanted.is_complete && present.is_complete) return Copied{};
  return Copied{
      .omission = Error(Errno::toobig, "georep",
                        fmt::format("its xattrs are not copied, because it has more of them on the "
                                    "{} than can be listed; remove some, or copy the file",
                                    wanted.is_complete ? "secondary" : "primary"))};
}

/// File systems report the limit on the xattrs of one object with various errors.
/// errors  toobig: they do not fit
Result<Void> Copier::set_xattrs(const Loc& loc, const Dict& xattrs) {
  if (xattrs.empty()) return Void{};
  const Result<Setxattr::Reply> set = secondary_.send(Setxattr{.loc = loc, .dict = xattrs});
  if (set) return Void{};
  const Error& error = set.error();
  if (!exceeds_limit(error) && error != Errno::nospc && error != Errno::opnotsupp &&
      error != Errno::inval)
    return std::unexpected(error);
  return fail(Errno::toobig, "georep", "the secondary cannot store its xattrs: " + describe(error));
}

}  // namespace ashlar::georep
