// Slabs: large, fixed regions for I/O buffers that RDMA registers or another process maps.
#pragma once

#include <cstddef>
#include <optional>
#include <span>

namespace ashlar::io_slabs {

inline constexpr std::size_t slab_bytes = 8 << 20;

/// From now on, IoBufs of up to 2 MiB are allocated from slabs. A slab keeps its address for the
/// life of the process, so a network card needs to register it only once. Callable from any thread;
/// further calls have no effect.
/// cost  memory that IoBufs have used is not returned to the system
void use();
/// As use(), but in memory that other processes can map; see shared(). Has no effect if slabs are
/// in use already. The process must not fork and continue in the child, because both would write to
/// the same buffers.
void share();

/// The memfd that holds all slabs, and its mapping; empty if the slabs are private. Any thread.
struct SharedSlabs {
  int descriptor;
  std::span<const std::byte> memory;
};
std::optional<SharedSlabs> shared();

/// The slab that contains all of these bytes; empty if there is none. Any thread.
struct Slab {
  std::size_t number;
  std::span<std::byte> memory;
};
std::optional<Slab> find(const void* data, std::size_t size);

/// Returns the memory of the unused buffers to the system, whether or not they lie in slabs.
void release_spare_blocks();

}  // namespace ashlar::io_slabs
