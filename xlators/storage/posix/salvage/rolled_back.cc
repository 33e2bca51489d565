// Copies a fragment into salvage before it is rolled back.
#include "xlators/storage/posix/salvage/rolled_back.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <string>
#include <vector>

#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/backend/file_copy.h"
#include "xlators/storage/posix/metadata/xattrs.h"
#include "xlators/storage/posix/salvage/kept_fragment.h"
#include "xlators/storage/posix/salvage/salvage.h"

namespace ashlar::posix {
namespace {

/// Clients wait for the copy, so it includes no more than this of what the rollback leaves alone.
constexpr std::uint64_t unchanged_bytes_max = std::uint64_t{64} << 20;

/// The copy has neither an undo log nor checksums, and once it is restored it must not be suspect.
bool belongs_in_salvage(std::string_view name) {
  return name != disperse_keys::sync_mark.text && !is_georep(name);
}

Result<Void> fill_salvaged_copy(const Node& file, const struct stat& st,
                                const std::vector<write_ranges::Range>& ranges,
                                CopiedContents& contents) {
  const Node copy = Node::of_fd(contents.copy.get());
  if (::ftruncate(copy.fd(), st.st_size) != 0) return fail(last_errno());
  for (const write_ranges::Range& range : ranges)
    TRY_VOID(copy_data(contents, range.offset, range.end()));
  TRY(std::vector<std::string> all, file.list_xattrs());
  std::erase_if(all, [](const std::string& name) { return !belongs_in_salvage(name); });
  TRY(const XattrList xattrs, read_named_xattrs(file, std::move(all)));
  TRY_VOID(apply_attributes(copy, st, xattrs));
  return as_result(copy.sync(false));
}

}  // namespace

Result<Void> salvage_before_rollback(const Brick& brick, const Gfid& gfid, const Node& file,
                                     const SyncPoint& target) {
  struct stat st{};
  if (const Errno found = file.stat(st); found != Errno::ok) return fail(found);
  const auto length = static_cast<std::uint64_t>(st.st_size);
  TRY(std::vector<write_ranges::Range> ranges, brick.undo_logs().saved_ranges(gfid, target));
  if (length > target.length) ranges.push_back({target.length, length - target.length});
  // Even if no new data has reached this disk, the copy tells the administrator of the loss.
  TRY(const std::uint64_t file_bytes, read_fragment_number(file, disperse_keys::size));
  if ((ranges.empty() && file_bytes <= target.size) || !brick.salvage().is_enabled()) return Void{};
  TRY(const std::uint64_t capacity, brick.salvage().capacity_bytes());
  // Whole copies of a few files must not evict the only copies of the others' data.
  if (target.length <= unchanged_bytes_max && brick.salvage().bytes() + length <= capacity / 2)
    ranges = {{.offset = 0, .size = length}};
  const auto allocated = static_cast<std::uint64_t>(st.st_blocks) * S_BLKSIZE;
  const std::uint64_t bytes = std::min(write_ranges::total_size(ranges), allocated);
  brick.salvage().make_room(bytes);

  const Node unfinished = Node::of_name(brick.unlink_dir(), gfid.text() + ".rollback");
  CopiedContents contents;
  contents.source = brick.open_file(gfid, O_RDONLY | O_CLOEXEC | O_NOATIME);
  if (!contents.source) return fail(last_errno());
  contents.copy = Descriptor(::openat(unfinished.dirfd(), unfinished.name(),
                                      O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC | O_NOFOLLOW, 0600));
  if (!contents.copy) return fail(last_errno());
  Result<Void> kept = fill_salvaged_copy(file, st, ranges, contents);
  if (kept) kept = brick.salvage().keep_rolled_back(unfinished, gfid, st.st_ctime);
  if (!kept) {
    ::unlinkat(unfinished.dirfd(), unfinished.name(), 0);  // the next start removes a leftover
    return kept;
  }
  reached("salvage: a brick keeps a fragment that it rolls back");
  // An ordered journal makes the name durable together with the first step of the rollback.
  return as_result(brick.has_ordered_journal() ? Errno::ok : brick.commit_metadata());
}

}  // namespace ashlar::posix
