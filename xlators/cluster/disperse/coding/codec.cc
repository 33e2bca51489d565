// Encodes and decodes stripes with the best kernel that the processor and the options allow.
#include "xlators/cluster/disperse/coding/codec.h"

#include <algorithm>
#include <array>
#include <cstring>

#include "core/iobuf.h"

namespace ashlar::disperse {
namespace {

/// The size of a working block, chosen to fit in the processor's L1 cache.
constexpr std::size_t block_bytes = 16384;

const Kernel* choose_kernel([[maybe_unused]] std::string_view extensions) {
#if defined(__x86_64__)
  const bool is_free = extensions == "auto" || extensions.empty();
  if (is_free && __builtin_cpu_supports("avx512f")) return &kernel_64;
  if ((is_free || extensions == "avx") && __builtin_cpu_supports("avx2")) return &kernel_32;
#endif
  return &kernel_16;
}

}  // namespace

Codec::Codec(std::size_t width, std::string_view extensions)
    : width_(width), kernel_(choose_kernel(extensions)) {}

std::string_view Codec::variant() const {
#if defined(__x86_64__)
  if (kernel_ == &kernel_64) return "AVX-512";
  if (kernel_ == &kernel_32) return "AVX2";
#endif
  return "portable";
}

void Codec::encode(const std::byte* stripes, std::size_t count, cluster::ChildSet numbers,
                   std::span<std::byte* const> out) const {
  const std::size_t block = std::max<std::size_t>(1, block_bytes / stripe_bytes());
  for (std::size_t done = 0; done < count; done += block) {
    const std::size_t now = std::min(block, count - done);
    for (const std::size_t number : numbers)
      kernel_->evaluate[number + 1](stripes + done * stripe_bytes(), width_, now,
                                    out[number] + done * chunk_bytes);
  }
}

/// Uses Newton's divided differences. Every factor and divisor is a fragment's evaluation point or
/// the sum of two, so no matrix has to be inverted.
void Codec::decode(cluster::ChildSet numbers, std::span<const std::byte* const> fragments,
                   std::size_t count, std::byte* stripes) const {
  std::array<std::size_t, width_max> number{};
  std::array<unsigned, width_max> place{};  // the evaluation points
  std::size_t known = 0;
  for (const std::size_t one : numbers) {
    number[known] = one;
    place[known++] = static_cast<unsigned>(one + 1);
  }
  const std::size_t last = width_ - 1;
  const std::size_t block = std::max<std::size_t>(1, block_bytes / stripe_bytes());
  const IoBuf scratch = IoBuf::allocate(width_ * block * chunk_bytes);
  const auto room = [&](std::size_t i) { return scratch.data() + i * block * chunk_bytes; };
  for (std::size_t done = 0; done < count; done += block) {
    const std::size_t now = std::min(block, count - done);
    std::array<const std::byte*, width_max> term{};
    for (std::size_t i = 0; i < width_; ++i) term[i] = fragments[number[i]] + done * chunk_bytes;
    for (std::size_t step = 1; step < width_; ++step)
      for (std::size_t i = last; i >= step; --i) {
        kernel_->add_and_divide[place[i] ^ place[i - step]](room(i), chunk_bytes, term[i],
                                                            term[i - 1], now);
        term[i] = room(i);
      }
    for (std::size_t step = last - 1; step > 0; --step)
      for (std::size_t i = step; i < last; ++i)
        kernel_->add_multiple[place[step]](room(i), chunk_bytes, term[i], term[i + 1], now);
    // The last round returns the coefficients: the chunks, from the last one to the first.
    std::byte* out = stripes + done * stripe_bytes();
    for (std::size_t i = 0; i < last; ++i)
      kernel_->add_multiple[place[0]](out + (last - i) * chunk_bytes, stripe_bytes(), term[i],
                                      term[i + 1], now);
    for (std::size_t stripe = 0; stripe < now; ++stripe)
      std::memcpy(out + stripe * stripe_bytes(), term[last] + stripe * chunk_bytes, chunk_bytes);
  }
}

}  // namespace ashlar::disperse
