// Loads, appends to and replaces the journal file.
#include "glusterd/raft/journal.h"

#include <fmt/format.h>

#include <utility>

#include "glusterd/raft/codec.h"

namespace ashlar::raft {

Result<PersistentState> Journal::load() {
  TRY(const std::string text, read_file(path_));
  std::size_t intact_bytes = 0;
  Result<PersistentState> saved = decode_journal(text, intact_bytes);
  if (!saved) {
    return fail(
        Errno::inval, "pool",
        fmt::format("{}: {}; move it away, start glusterd, and bring this node back with 'gluster "
                    "peer replace', which keeps its bricks",
                    path_, saved.error().detail));
  }
  // Drop a torn last line now, because later records must not follow it. The disk may be full.
  if (intact_bytes < text.size()) TRY_VOID(ops_.truncate_file(path_, intact_bytes));
  pending_.clear();
  return saved;
}

void Journal::append(const Record& record) { pending_ += encode(record); }

Result<Void> Journal::sync() {
  if (pending_.empty()) return Void{};
  return ops_.append_file(path_, std::exchange(pending_, {}));
}

Result<Void> Journal::write() {
  if (pending_.empty()) return Void{};
  return ops_.append_unsynced(path_, std::exchange(pending_, {}));
}

Result<Void> Journal::replace(const PersistentState& saved) {
  std::string text = encode_head(saved);
  for (const Entry& entry : saved.entries) text += encode(Record(entry));
  text += encode(Record(Committed{saved.committed}));
  pending_.clear();
  return glusterd::replace_file(ops_, path_, text);
}

Result<Void> Journal::remove() {
  TRY_VOID(ops_.remove_file(path_));
  return ops_.sync_directory(path_.substr(0, path_.rfind('/')));
}

}  // namespace ashlar::raft
