// Keeps the dirty marks of interrupted changes that the brick cannot store yet, as on a full disk.
#include <chrono>
#include <iterator>
#include <string>
#include <utility>

#include "core/runtime/reached.h"
#include "index.h"
#include "protocol/fops/gone.h"

namespace ashlar {
namespace {

constexpr Nanos late_mark_interval = std::chrono::seconds(2);

bool may_succeed_later(const Error& error) { return !is_gone(error) && error != Errno::inval; }

}  // namespace

/// The object also outlasts a restart, in a file that needs no free space. Suspends.
void Index::postpone_mark(const Xattrop& mark, const Error& cause) {
  if (!may_succeed_later(cause) || nursery_.is_closing()) return;
  const Gfid gfid = mark.loc.gfid();
  const bool is_of_metadata = mark.dict.get_bytes(keys::afr_dirty) == one_metadata_change;
  std::string content(mark.xdata.get_text(index_keys::entry_create).value_or(""));
  for (const auto& [key, operand] : mark.dict) content += on_disk(operand);
  const bool is_first = late_marks_.empty();
  const std::pair key(gfid, std::move(content));
  if (!late_marks_.try_emplace(key, LateMark{.op = mark}).second) return;
  if (is_first) {
    log_.warning(
        "cannot flag <gfid:{}> for heal after an interrupted change: {}; the brick keeps trying, "
        "so free some space or check the disk",
        gfid.text(), describe(cause));
    nursery_.spawn([this] { store_late_marks(); });
  }
  if (is_of_metadata) return record_metadata_lock(gfid, {});
  const std::optional<std::uint32_t> slot = unstored_.add(gfid);
  const auto waiting = late_marks_.find(key);
  if (!slot)
    log_.warning(
        "cannot record <gfid:{}> in late-marks; if the brick restarts before it has room, run "
        "\"gluster volume heal VOLNAME full\"",
        gfid.text());
  else if (waiting != late_marks_.end() && !waiting->second.slot)
    waiting->second.slot = slot;
  else
    unstored_.remove(*slot);  // the mark has been stored meanwhile
}

/// Returns when no mark is left. Only this function removes marks.
void Index::store_late_marks() {
  while (!late_marks_.empty() && this_fiber::sleep_for(late_mark_interval) != Wake::canceled)
    for (auto mark = late_marks_.begin(); mark != late_marks_.end();) {
      Call call{.pid = pids::translator};
      Xattrop op = mark->second.op;
      const Result<Xattrop::Reply> stored = fop(call, op);
      if (stored) reached("index: a postponed dirty mark is stored");
      if (!stored && may_succeed_later(stored.error())) {
        ++mark;
        continue;
      }
      if (const auto slot = std::exchange(mark->second.slot, {})) unstored_.remove(*slot);
      mark = late_marks_.erase(mark);
    }
}

/// The mark makes heal compare the object's attributes, and its data or all its names. Suspends.
Xattrop Index::mark_of_everything(const InodePtr& inode) {
  Call call{.pid = pids::translator};
  Lookup look{.loc = Loc::of(inode)};
  const Result<Lookup::Reply> found = next(call, look);
  const bool is_dir = found && found->stat.is_dir();
  const bool has_content = !found || is_dir || found->stat.is_regular();
  const auto counters = [](std::initializer_list<bool> words, std::size_t word_bytes) {
    std::string bytes;
    for (const bool word : words) bytes.append(word_bytes - 1, '\0').push_back(word ? '\1' : '\0');
    return bytes;
  };
  Xattrop mark{.loc = Loc::of(inode)};
  if (dirty_.includes(keys::afr_dirty.text)) {
    mark.dict.set_bytes(keys::afr_dirty, counters({has_content, true, is_dir}, 4));
  } else {
    mark.flags = XattropFlags::add64;
    mark.dict.set_bytes(disperse_keys::dirty, counters({has_content, true}, 8));
  }
  return mark;
}

/// Flags the objects whose marks the previous process could not store. A full brick must still
/// start, so it postpones what fails again. Suspends.
void Index::flag_unstored_marks() {
  const std::string path = options_.base + "/late-marks";
  if (const Result<Void> opened = offload([&] { return unstored_.open(path); }); !opened)
    return log_.warning(
        "{}: {}; if the brick restarts while its disk is full, self-heal may miss an interrupted "
        "change",
        opened.error().detail, describe(opened.error().code));
  std::vector<std::pair<Xattrop, Error>> failed;
  for (const Gfid& gfid : unstored_.left()) {
    reached("index: a dirty mark outlasts a restart");
    const Xattrop mark = mark_of_everything(inodes().intern(gfid));
    Call call{.pid = pids::translator};
    Xattrop op = mark;
    if (const auto flagged = fop(call, op); !flagged) failed.emplace_back(mark, flagged.error());
  }
  unstored_.clear();
  for (const auto& [mark, cause] : failed) postpone_mark(mark, cause);
}

}  // namespace ashlar
