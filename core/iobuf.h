// Reference-counted I/O buffers, and the payload of a read or a write.
#pragma once

#include <sys/uio.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace ashlar {

/// Counted, page-aligned memory for payloads. Blocks come from pools by size class, so a hot path
/// allocates none. May be held and dropped on any thread.
class IoBlock {
 public:
  std::byte* data() const { return data_; }
  std::size_t capacity() const { return capacity_; }

 private:
  friend class IoBuf;
  friend class ForeignBlock;
  friend struct IoBlockPools;
  std::atomic<int> references_ = 0;
  bool is_foreign_ = false;
  std::byte* data_ = nullptr;
  std::size_t capacity_ = 0;
};

/// Read-only memory that another process has lent. The destructor returns it, on any thread.
class ForeignBlock : public IoBlock {
 public:
  explicit ForeignBlock(std::span<std::byte> memory);
  virtual ~ForeignBlock() = default;
  ForeignBlock(const ForeignBlock&) = delete;
  ForeignBlock& operator=(const ForeignBlock&) = delete;
};

/// A piece of an IoBlock: counted reference, start and length. Copies share the bytes.
class IoBuf {
 public:
  IoBuf() = default;
  /// `size` bytes of uninitialised memory, page-aligned.
  static IoBuf allocate(std::size_t size);
  /// Frees the largest spare blocks if none was needed for a second. Returns the time at which to
  /// call it again, or the maximum. Any thread.
  static std::chrono::nanoseconds release_idle_blocks(std::chrono::nanoseconds now);
  static IoBuf copy_of(std::span<const std::byte> bytes);
  static IoBuf copy_of(std::string_view text) { return copy_of(std::as_bytes(std::span(text))); }
  /// All of a block that was lent.
  static IoBuf of_foreign(std::unique_ptr<ForeignBlock> block);
  IoBuf(const IoBuf& other);
  IoBuf(IoBuf&& other) noexcept
      : block_(std::exchange(other.block_, nullptr)),
        data_(other.data_),
        size_(std::exchange(other.size_, 0)) {}
  IoBuf& operator=(IoBuf other) noexcept {
    std::swap(block_, other.block_);
    std::swap(data_, other.data_);
    std::swap(size_, other.size_);
    return *this;
  }
  ~IoBuf();

  std::byte* data() const { return data_; }
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  /// True when no other IoBuf shares the block, so that its memory may be used for something else.
  bool is_only_reference() const {
    return block_ && !block_->is_foreign_ &&
           block_->references_.load(std::memory_order_acquire) == 1;
  }
  std::span<std::byte> bytes() const { return {data_, size_}; }
  std::string_view text() const { return {reinterpret_cast<const char*>(data_), size_}; }
  /// Part of it, sharing the bytes; `offset + size` within this.
  IoBuf slice(std::size_t offset, std::size_t size) const;

 private:
  IoBlock* block_ = nullptr;
  std::byte* data_ = nullptr;
  std::size_t size_ = 0;
};

/// The data of a read or a write: buffers one after the other.
class Payload {
 public:
  Payload() = default;
  explicit Payload(IoBuf buffer) { append(std::move(buffer)); }

  void append(IoBuf buffer) {
    if (buffer.empty()) return;
    size_ += buffer.size();
    buffers_.push_back(std::move(buffer));
  }
  void append(const Payload& other) {
    for (const IoBuf& buffer : other.buffers_) append(buffer);
  }
  /// Bytes in all buffers.
  std::size_t size() const { return size_; }
  bool empty() const { return size_ == 0; }
  const std::vector<IoBuf>& buffers() const { return buffers_; }
  /// Adds one iovec for each buffer.
  void append_iovecs(std::vector<iovec>& out) const;
  /// Bytes [offset, offset + size), clipped to what is there, sharing them.
  Payload slice(std::size_t offset, std::size_t size) const;
  /// A copy in one piece.
  std::string to_string() const;

 private:
  std::vector<IoBuf> buffers_;
  std::size_t size_ = 0;
};

}  // namespace ashlar
