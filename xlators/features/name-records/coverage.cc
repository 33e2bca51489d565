// A change without a record ends the coverage, and heal indices without a directory restore it.
#include "xlators/features/name-records/coverage.h"

#include <dirent.h>
#include <sys/stat.h>

#include <algorithm>
#include <chrono>

#include "core/runtime/reached.h"
#include "protocol/keys.h"

namespace ashlar::name_votes {
namespace {

/// The directory of an interrupted change enters an index only when the client has given up, or
/// when the brick has dropped that client's locks.
constexpr Nanos marking_time = std::chrono::minutes(5);
/// This is room for about 130 entries. A longer index counts as one that lists a directory.
constexpr std::uint32_t listing_bytes_max = 32 << 10;

}  // namespace

void Coverage::interrupt() {
  resumes_after_ = owner_.lane().now() + marking_time;
  if (std::exchange(is_complete_, false)) store_(entry());
}

void Coverage::resume_if_healed() {
  const Nanos due = resumes_after_;
  if (is_complete_ || owner_.lane().now() < due) return;
  for (const KeyName index : {KeyName(index_keys::dirty_list), KeyName(index_keys::pending_list)})
    if (may_list_directory(index).value_or(true)) return;
  if (resumes_after_ != due) return;
  reached("name records: a brick finds that its records cover all unhealed changes");
  is_complete_ = true;
  store_(entry());
}

bool Coverage::load(const Record& record) {
  if (record.change.id != 0 || !record.is_obsolete()) return false;
  is_complete_ = record.change.sequence == 1;
  return true;
}

/// An object whose type cannot be read may be a directory. Suspends.
Result<bool> Coverage::may_list_directory(KeyName index) const {
  Xlator& child = *owner_.children().front();
  Call call{.pid = pids::translator};
  Getxattr find_index{.loc = Loc::of(owner_.inodes().root()), .name_ = std::string(index.text)};
  TRY(const Getxattr::Reply found, child.fop(call, find_index));
  const std::optional<Gfid> gfid = found.dict.get_gfid(index);
  if (!gfid || gfid->is_null()) return true;
  Opendir open{.loc = Loc::of(owner_.inodes().intern(*gfid, S_IFDIR))};
  const Result<Opendir::Reply> opened = child.fop(call, open);
  // The brick of a dispersed volume has only the other index.
  if (!opened && opened.error() == Errno::noent) return index.text != index_keys::dirty_list.text;
  if (!opened) return std::unexpected(opened.error());
  Readdir list{.fd = opened->fd, .size = listing_bytes_max};
  list.xdata.set_int(keys::get_gfid_type, 1);
  TRY(const Readdir::Reply listed, child.fop(call, list));
  return !listed.at_end || std::ranges::any_of(listed.entries, [](const DirEntry& one) {
    return one.d_type == DT_DIR || one.d_type == DT_UNKNOWN;
  });
}

}  // namespace ashlar::name_votes
