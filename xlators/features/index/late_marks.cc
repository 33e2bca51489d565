// Keeps the dirty marks of interrupted changes that the brick cannot store yet, as on a full disk.
#include <chrono>
#include <iterator>
#include <string>
#include <utility>

#include "core/reached.h"
#include "index.h"
#include "protocol/fops/gone.h"

namespace ashlar {
namespace {

constexpr Nanos late_mark_interval = std::chrono::seconds(2);

bool may_succeed_later(const Error& error) { return !is_gone(error) && error != Errno::inval; }

}  // namespace

/// A replica's metadata mark also survives a restart, in held-locks. Suspends.
void Index::postpone_mark(const Xattrop& mark, const Error& cause) {
  if (!may_succeed_later(cause) || nursery_.is_closing()) return;
  const Gfid gfid = mark.loc.gfid();
  const bool is_of_metadata = mark.dict.get_bytes(keys::afr_dirty) == one_metadata_change;
  std::string content(mark.xdata.get_text(index_keys::entry_create).value_or(""));
  for (const auto& [key, operand] : mark.dict) content += on_disk(operand);
  const bool is_first = late_marks_.empty();
  if (!late_marks_.try_emplace({gfid, std::move(content)}, mark).second) return;
  if (is_first) {
    log_.warning(
        "cannot flag <gfid:{}> for heal after an interrupted change: {}; the brick keeps trying, "
        "so free some space or check the disk",
        gfid.text(), describe(cause));
    nursery_.spawn([this] { store_late_marks(); });
  }
  if (is_of_metadata) record_metadata_lock(gfid, {});
}

/// Returns when no mark is left. Only this function removes marks.
void Index::store_late_marks() {
  while (!late_marks_.empty() && this_fiber::sleep_for(late_mark_interval) != Wake::canceled)
    for (auto mark = late_marks_.begin(); mark != late_marks_.end();) {
      Call call{.pid = pids::translator};
      Xattrop op = mark->second;
      const Result<Xattrop::Reply> stored = fop(call, op);
      if (stored) reached("index: a postponed dirty mark is stored");
      mark =
          stored || !may_succeed_later(stored.error()) ? late_marks_.erase(mark) : std::next(mark);
    }
}

}  // namespace ashlar
