// Pools of page-aligned I/O buffers, and the slabs from which they can be allocated.
#include "core/iobuf.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/mman.h>
#include <unistd.h>

#include <array>
#include <atomic>
#include <bit>
#include <cstdlib>
#include <cstring>
#include <mutex>
#include <new>

#include "core/check.h"
#include "core/runtime/io_slabs.h"

namespace ashlar {
namespace {

/// An address range that is divided into slabs, and those into chunks. The system allocates memory
/// only for pages that are written.
class SlabRange {
 public:
  static constexpr std::size_t chunk_bytes = 2 << 20;
  static constexpr std::size_t range_bytes = std::size_t{16} << 30;
  enum class Kind : std::uint8_t { owned, shared };

  void reserve(Kind kind) {
    if (begin_.load() != nullptr) return;
    void* range = ::mmap(nullptr, range_bytes + io_slabs::slab_bytes, PROT_READ | PROT_WRITE,
                         MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (range == MAP_FAILED) return;  // buffers continue to come from the heap
    const std::size_t beyond = reinterpret_cast<std::uintptr_t>(range) % io_slabs::slab_bytes;
    std::byte* begin = static_cast<std::byte*>(range) + (io_slabs::slab_bytes - beyond);
    if (kind == Kind::shared) map_file_at(begin);
    begin_ = begin;
  }
  bool is_in_use() const { return begin_.load(std::memory_order_relaxed) != nullptr; }
  /// Returns an unused chunk; null if none is left. Not thread-safe.
  std::byte* take_chunk() {
    if (!is_in_use() || taken_bytes_ == range_bytes) return nullptr;
    return begin_.load() + std::exchange(taken_bytes_, taken_bytes_ + chunk_bytes);
  }
  /// Where the address lies in the range, or nothing.
  std::optional<std::size_t> offset_of(const void* data) const {
    const std::byte* begin = begin_.load(std::memory_order_relaxed);
    const auto offset =
        reinterpret_cast<std::uintptr_t>(data) - reinterpret_cast<std::uintptr_t>(begin);
    if (begin == nullptr || offset >= range_bytes) return std::nullopt;
    return offset;
  }
  std::byte* begin() const { return begin_.load(std::memory_order_relaxed); }
  /// -1: the memory is this process's own.
  int descriptor() const { return begin_.load() == nullptr ? -1 : descriptor_; }

 private:
  /// The file is sealed, so that a reader never finds it shorter. On failure the memory stays
  /// private.
  void map_file_at(std::byte* begin) {
    const int file = ::memfd_create("ashlar-buffers", MFD_CLOEXEC | MFD_ALLOW_SEALING);
    if (file < 0) return;
    if (::ftruncate(file, range_bytes) != 0 ||
        ::fcntl(file, F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0 ||
        ::mmap(begin, range_bytes, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_FIXED, file, 0) ==
            MAP_FAILED) {
      ::close(file);
      return;
    }
    // A core dump would have the system fill all of it with zeros.
    ::madvise(begin, range_bytes, MADV_DONTDUMP);
    descriptor_ = file;
  }

  std::atomic<std::byte*> begin_ = nullptr;
  std::size_t taken_bytes_ = 0;
  int descriptor_ = -1;
};

SlabRange slab_range;

}  // namespace

/// Free blocks by power-of-two capacity, from a page to 4 MiB; what is larger is not kept. The
/// largest blocks receive the writes of streams. They never lie in slabs, and are kept only while
/// they are in demand.
struct IoBlockPools {
  static constexpr std::size_t page = 4096;
  static constexpr std::size_t classes = 11;
  static constexpr std::size_t largest = classes - 1;
  static constexpr std::size_t kept_largest_max = 64 << 20;
  static constexpr std::size_t kept_bytes_max = 8 << 20;  ///< Per class.
  /// Other processes map these blocks too, so releasing and reallocating them costs each of them.
  static constexpr std::size_t kept_in_slabs_max = 32 << 20;

  const std::size_t system_page_bytes = static_cast<std::size_t>(::getpagesize());
  std::mutex mutex;
  std::array<std::vector<IoBlock*>, classes> free;
  /// Places in slabs whose memory went back to the system.
  std::array<std::vector<IoBlock*>, classes> emptied;
  bool may_empty = false;  ///< No network card has registered the slabs.
  std::atomic<bool> keeps_largest = false;
  bool was_largest_used = false;  ///< Since `largest_due` was set.
  std::chrono::nanoseconds largest_due{0};

  static std::size_t class_of(std::size_t capacity) {
    return static_cast<std::size_t>(std::countr_zero(capacity / page));
  }

  IoBlock* take(std::size_t size) {
    const std::size_t capacity = std::max(page, std::bit_ceil(size));
    if (const std::size_t index = class_of(capacity); index < classes) {
      std::lock_guard lock(mutex);
      if (index != largest && free[index].empty() && emptied[index].empty())
        cut_chunk(free[index], capacity);
      for (std::vector<IoBlock*>* list : {&free[index], &emptied[index]}) {
        if (list->empty()) continue;
        IoBlock* block = list->back();
        list->pop_back();
        return block;
      }
    }
    auto* block = new IoBlock;
    block->capacity_ = capacity;
    block->data_ = static_cast<std::byte*>(std::aligned_alloc(page, capacity));
    if (!block->data_) throw std::bad_alloc();
    return block;
  }

  /// Fills the empty list with blocks from a slab, if slabs are in use.
  static void cut_chunk(std::vector<IoBlock*>& list, std::size_t capacity) {
    std::byte* chunk = slab_range.take_chunk();
    if (chunk == nullptr) return;
    for (std::size_t at = SlabRange::chunk_bytes; at > 0; at -= capacity) {
      list.push_back(new IoBlock);
      list.back()->capacity_ = capacity;
      list.back()->data_ = chunk + at - capacity;
    }
  }

  void give(IoBlock* block) {
    if (block->is_foreign_) {
      delete static_cast<ForeignBlock*>(block);
      return;
    }
    if (const std::size_t index = class_of(block->capacity_); index < classes) {
      std::lock_guard lock(mutex);
      const bool is_in_slab = slab_range.offset_of(block->data_).has_value();
      const std::size_t kept_bytes = (free[index].size() + 1) * block->capacity_;
      if (index == largest && kept_bytes <= kept_largest_max) {
        free[index].push_back(block);
        keeps_largest = was_largest_used = true;
        return;
      }
      const bool fits = kept_bytes <= kept_bytes_max;
      if (is_in_slab && kept_bytes > kept_in_slabs_max && try_to_empty(block)) return;
      if (is_in_slab || (fits && !slab_range.is_in_use())) {
        free[index].push_back(block);
        return;
      }
    }
    std::free(block->data_);
    delete block;
  }

  /// Returns the memory of a block in a slab to the system, and lists the block as emptied.
  bool try_to_empty(IoBlock* block) {
    // The kernel would round the length of a smaller block up, and clear its neighbors too.
    const bool has_own_pages = block->capacity_ >= system_page_bytes;
    if (!may_empty || !has_own_pages || ::madvise(block->data_, block->capacity_, MADV_REMOVE) != 0)
      return false;
    emptied[class_of(block->capacity_)].push_back(block);
    return true;
  }

  void release_spare() {
    const std::lock_guard lock(mutex);
    for (std::size_t index = 0; index < largest; ++index) {
      if (slab_range.is_in_use())
        std::erase_if(free[index], [this](IoBlock* block) { return try_to_empty(block); });
      else
        release_all(free[index]);
    }
  }

  static void release_all(std::vector<IoBlock*>& heap_blocks) {
    for (IoBlock* block : heap_blocks) {
      std::free(block->data_);
      delete block;
    }
    heap_blocks.clear();
  }

  std::chrono::nanoseconds release_idle(std::chrono::nanoseconds now) {
    constexpr std::chrono::seconds idle_time(1);
    if (!keeps_largest.load(std::memory_order_relaxed)) return std::chrono::nanoseconds::max();
    const std::lock_guard lock(mutex);
    if (now < largest_due) return largest_due;
    if (std::exchange(was_largest_used, false)) return largest_due = now + idle_time;
    release_all(free[largest]);
    keeps_largest = false;
    return std::chrono::nanoseconds::max();
  }

  /// Switches to slabs. Blocks from the heap are not reused.
  void use_slabs(SlabRange::Kind kind) {
    std::lock_guard lock(mutex);
    if (kind == SlabRange::Kind::owned) may_empty = false;
    if (slab_range.is_in_use()) return;
    slab_range.reserve(kind);
    if (!slab_range.is_in_use()) return;
    may_empty = slab_range.descriptor() >= 0;
    for (std::vector<IoBlock*>& list : free) release_all(list);
  }

  static IoBlockPools& get() {
    static auto* pools = make();  // never destroyed: buffers may outlive static objects
    return *pools;
  }
  /// A process that forks while another of its threads takes a block would leave its child without
  /// blocks.
  static IoBlockPools* make() {
    ::pthread_atfork([] { get().mutex.lock(); }, [] { get().mutex.unlock(); },
                     [] { get().mutex.unlock(); });
    return new IoBlockPools;
  }
};

void io_slabs::use() { IoBlockPools::get().use_slabs(SlabRange::Kind::owned); }
void io_slabs::share() { IoBlockPools::get().use_slabs(SlabRange::Kind::shared); }

void io_slabs::release_spare_blocks() { IoBlockPools::get().release_spare(); }

std::optional<io_slabs::SharedSlabs> io_slabs::shared() {
  const int descriptor = slab_range.descriptor();
  if (descriptor < 0) return std::nullopt;
  return SharedSlabs{.descriptor = descriptor,
                     .memory = {slab_range.begin(), SlabRange::range_bytes}};
}

std::optional<io_slabs::Slab> io_slabs::find(const void* data, std::size_t size) {
  const std::optional<std::size_t> offset = slab_range.offset_of(data);
  if (!offset || *offset % slab_bytes + size > slab_bytes) return std::nullopt;
  const std::size_t number = *offset / slab_bytes;
  return Slab{.number = number, .memory = {slab_range.begin() + number * slab_bytes, slab_bytes}};
}

IoBuf IoBuf::allocate(std::size_t size) {
  IoBuf buffer;
  if (size == 0) return buffer;
  buffer.block_ = IoBlockPools::get().take(size);
  buffer.block_->references_.store(1, std::memory_order_relaxed);
  buffer.data_ = buffer.block_->data();
  buffer.size_ = size;
  return buffer;
}

std::chrono::nanoseconds IoBuf::release_idle_blocks(std::chrono::nanoseconds now) {
  return IoBlockPools::get().release_idle(now);
}

IoBuf IoBuf::copy_of(std::span<const std::byte> bytes) {
  IoBuf buffer = allocate(bytes.size());
  if (!bytes.empty()) std::memcpy(buffer.data(), bytes.data(), bytes.size());
  return buffer;
}

ForeignBlock::ForeignBlock(std::span<std::byte> memory) {
  is_foreign_ = true;
  data_ = memory.data();
  capacity_ = memory.size();
}

IoBuf IoBuf::of_foreign(std::unique_ptr<ForeignBlock> block) {
  IoBuf buffer;
  buffer.block_ = block.release();
  buffer.block_->references_.store(1, std::memory_order_relaxed);
  buffer.data_ = buffer.block_->data();
  buffer.size_ = buffer.block_->capacity();
  return buffer;
}

IoBuf::IoBuf(const IoBuf& other) : block_(other.block_), data_(other.data_), size_(other.size_) {
  if (block_) block_->references_.fetch_add(1, std::memory_order_relaxed);
}

IoBuf::~IoBuf() {
  if (block_ && block_->references_.fetch_sub(1, std::memory_order_acq_rel) == 1)
    IoBlockPools::get().give(block_);
}

IoBuf IoBuf::slice(std::size_t offset, std::size_t size) const {
  check(offset <= size_ && size <= size_ - offset, "a slice lies within its buffer");
  IoBuf part = *this;
  part.data_ += offset;
  part.size_ = size;
  return part;
}

void Payload::append_iovecs(std::vector<iovec>& out) const {
  for (const IoBuf& buffer : buffers_) out.push_back({buffer.data(), buffer.size()});
}

Payload Payload::slice(std::size_t offset, std::size_t size) const {
  Payload part;
  for (const IoBuf& buffer : buffers_) {
    if (offset >= buffer.size()) {
      offset -= buffer.size();
      continue;
    }
    const std::size_t count = std::min(buffer.size() - offset, size - part.size());
    part.append(buffer.slice(offset, count));
    offset = 0;
    if (part.size() == size) break;
  }
  return part;
}

std::string Payload::to_string() const {
  std::string text;
  text.reserve(size_);
  for (const IoBuf& buffer : buffers_) text += buffer.text();
  return text;
}

}  // namespace ashlar
