// The vectorized arithmetic of the erasure code, compiled once for each vector width. VECTOR_BYTES
// is the register width, and KERNEL the name of the result. A multiplication by a constant is a few
// XORs of bit planes, see field.h.
#include "xlators/cluster/disperse/coding/kernel.h"

#include "xlators/cluster/disperse/coding/field.h"

#ifndef VECTOR_BYTES  // for tools that do not know the build flags
#define VECTOR_BYTES 16
#define KERNEL kernel_16
#endif

namespace ashlar::disperse {
namespace {

#define ALWAYS_INLINE [[gnu::always_inline]] inline

using Vector [[gnu::vector_size(VECTOR_BYTES), gnu::aligned(1), gnu::may_alias]] =
    unsigned long long;
using Register [[gnu::vector_size(VECTOR_BYTES)]] = unsigned long long;

constexpr std::size_t plane_bytes = 64;
constexpr std::size_t parts = plane_bytes / VECTOR_BYTES;

/// The same part of all eight planes of a chunk.
struct Planes {
  Register bits[8];
};

ALWAYS_INLINE Planes load(const std::byte* chunk, std::size_t part) {
  Planes planes;
#pragma GCC unroll 8
  for (std::size_t i = 0; i < 8; ++i)
    planes.bits[i] =
        *reinterpret_cast<const Vector*>(chunk + i * plane_bytes + part * VECTOR_BYTES);
  return planes;
}

ALWAYS_INLINE void store(const Planes& planes, std::byte* chunk, std::size_t part) {
#pragma GCC unroll 8
  for (std::size_t i = 0; i < 8; ++i)
    *reinterpret_cast<Vector*>(chunk + i * plane_bytes + part * VECTOR_BYTES) = planes.bits[i];
}

ALWAYS_INLINE void add(Planes& planes, const Planes& other) {
#pragma GCC unroll 8
  for (std::size_t i = 0; i < 8; ++i) planes.bits[i] ^= other.bits[i];
}

template <field::Chain::Step step>
ALWAYS_INLINE void take(Planes& planes, const Planes& start) {
  auto& b = planes.bits;
  if constexpr (step == field::Chain::doubles) {
    const Register top = b[7];
    planes = {{top, b[0], b[1] ^ top, b[2] ^ top, b[3] ^ top, b[4], b[5], b[6]}};
  } else if constexpr (step == field::Chain::halves) {
    const Register low = b[0];
    planes = {{b[1], b[2] ^ low, b[3] ^ low, b[4] ^ low, b[5], b[6], b[7], low}};
  } else {
    add(planes, start);
  }
}

/// A variable, so that the compiler builds each chain once, and not again for every step.
template <unsigned factor>
constexpr field::Chain chain = field::chain_to(factor);

template <unsigned factor, int done = 0>
ALWAYS_INLINE void follow(Planes& planes, const Planes& start) {
  if constexpr (done < chain<factor>.length) {
    take<chain<factor>.steps[done]>(planes, start);
    follow<factor, done + 1>(planes, start);
  }
}

template <unsigned factor>
ALWAYS_INLINE void multiply(Planes& planes) {
  const Planes start = planes;
  follow<factor>(planes, start);
}

/// Uses Horner's rule; the sum stays in registers.
template <unsigned number>
void evaluate(const std::byte* stripes, std::size_t width, std::size_t count, std::byte* fragment) {
  for (std::size_t stripe = 0; stripe < count; ++stripe) {
    for (std::size_t part = 0; part < parts; ++part) {
      const std::byte* chunk = stripes;
      Planes sum = load(chunk, part);
      for (std::size_t i = 1; i < width; ++i) {
        chunk += chunk_bytes;
        multiply<number>(sum);
        add(sum, load(chunk, part));
      }
      store(sum, fragment, part);
    }
    stripes += width * chunk_bytes;
    fragment += chunk_bytes;
  }
}

template <unsigned number>
void add_and_divide(std::byte* to, std::size_t step, const std::byte* a, const std::byte* b,
                    std::size_t count) {
  for (; count > 0; --count, to += step, a += chunk_bytes, b += chunk_bytes)
    for (std::size_t part = 0; part < parts; ++part) {
      Planes sum = load(a, part);
      add(sum, load(b, part));
      multiply<field::inverse(number)>(sum);
      store(sum, to, part);
    }
}

template <unsigned number>
void add_multiple(std::byte* to, std::size_t step, const std::byte* a, const std::byte* b,
                  std::size_t count) {
  for (; count > 0; --count, to += step, a += chunk_bytes, b += chunk_bytes)
    for (std::size_t part = 0; part < parts; ++part) {
      Planes sum = load(b, part);
      multiply<number>(sum);
      add(sum, load(a, part));
      store(sum, to, part);
    }
}

template <unsigned number>
consteval void fill(Kernel& kernel) {
  if constexpr (number <= number_max) {
    kernel.evaluate[number] = evaluate<number>;
    kernel.add_and_divide[number] = add_and_divide<number>;
    kernel.add_multiple[number] = add_multiple<number>;
    fill<number + 1>(kernel);
  }
}

consteval Kernel make() {
  Kernel kernel{};
  fill<1>(kernel);
  return kernel;
}

}  // namespace

constinit const Kernel KERNEL = make();

}  // namespace ashlar::disperse
