// Reads and writes a file of gfids, such as held-marks. See docs/internals/on-disk-format.md.
#include "xlators/features/index/deferred_entries.h"

#include <fcntl.h>

#include <cstring>
#include <mutex>

namespace ashlar {

static_assert(sizeof(Gfid) == 16, "the file is an array of gfids");

Result<Void> DeferredEntries::open(const std::string& path) {
  const Result<std::vector<std::byte>> content =
      file_.open(AT_FDCWD, path.c_str(), slots_max * sizeof(Gfid), true);
  if (!content) return fail(content.error().code, {}, "cannot use " + path);
  left_.resize(slots_max);
  std::memcpy(left_.data(), content->data(), content->size());
  std::erase(left_, Gfid::null());
  left_.shrink_to_fit();
  return Void{};
}

Errno DeferredEntries::store(std::size_t slot, std::span<const Gfid> gfids) {
  std::lock_guard lock(writing_);
  return offload_brief([&] { return file_.write(slot * sizeof(Gfid), std::as_bytes(gfids)); });
}

// A gfid that cannot be erased is harmless: it gets an index entry at the next start, and heal
// removes that entry.
void DeferredEntries::clear() {
  if (!left_.empty()) store(0, std::vector<Gfid>(slots_max));
  left_.clear();
  free_.clear();
  for (std::uint32_t slot = slots_max; slot > 0; --slot) free_.push_back(slot - 1);
}

std::optional<std::uint32_t> DeferredEntries::add(const Gfid& gfid) {
  if (free_.empty()) return {};
  const std::uint32_t slot = free_.back();
  free_.pop_back();
  if (store(slot, {&gfid, 1}) == Errno::ok) return slot;
  free_.push_back(slot);
  return {};
}

void DeferredEntries::remove(std::uint32_t slot) {
  const Gfid none = Gfid::null();
  store(slot, {&none, 1});
  free_.push_back(slot);
}

}  // namespace ashlar
