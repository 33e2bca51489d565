// Tells each thread when to trim its heap.
#include "core/runtime/idle_memory.h"

#include <atomic>
#include <cstdint>

#include "core/runtime/io_slabs.h"

namespace ashlar::idle_memory {
namespace {

std::atomic<void (*)()> heap_trimmer = nullptr;
std::atomic<std::uint64_t> releases = 0;
thread_local std::uint64_t releases_seen = 0;

}  // namespace

void set_heap_trimmer(void (*trim)()) { heap_trimmer = trim; }

void release() {
  io_slabs::release_spare_blocks();
  if (heap_trimmer.load() != nullptr) ++releases;
}

bool is_trim_due() { return releases_seen != releases.load(std::memory_order_relaxed); }

void trim_heap_if_due() {
  if (!is_trim_due()) return;
  releases_seen = releases;
  heap_trimmer.load()();
}

}  // namespace ashlar::idle_memory
