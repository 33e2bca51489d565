// Returns the memory that a burst of requests has left behind.
#pragma once

namespace ashlar::idle_memory {

/// Sets the function that returns the calling thread's free heap memory to the system. Only a
/// program may call this, because a library does not know the allocator.
void set_heap_trimmer(void (*trim)());

/// Frees the spare I/O buffers, and makes trim_heap_if_due() act once more on each thread.
void release();
/// Whether trim_heap_if_due() would act on the calling thread.
bool is_trim_due();
void trim_heap_if_due();

}  // namespace ashlar::idle_memory
