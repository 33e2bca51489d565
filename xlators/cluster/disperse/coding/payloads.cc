// Allocates the buffers for the codec, and chooses the thread on which it runs. The codec is passed
// by value, because a change of options may replace the group's while the pool is at work.
#include "xlators/cluster/disperse/coding/payloads.h"

#include <algorithm>
#include <array>

namespace ashlar::disperse {
namespace {

using cluster::children_max;
using cluster::ChildSet;

/// Fragments below this size share one buffer, because each buffer takes a page or more.
constexpr std::size_t own_buffer_bytes_min = 4096;

std::vector<IoBuf> allocate_fragments(ChildSet numbers, std::size_t bytes) {
  const IoBuf shared = IoBuf::allocate(bytes < own_buffer_bytes_min ? numbers.size() * bytes : 0);
  std::vector<IoBuf> fragments;
  fragments.reserve(numbers.size());
  std::size_t taken = 0;
  for (const std::size_t number : numbers) {
    fragments.resize(number);
    fragments.push_back(shared.empty() ? IoBuf::allocate(bytes)
                                       : shared.slice(bytes * taken++, bytes));
  }
  return fragments;
}

std::vector<IoBuf> encode_here(const Codec& codec, const Payload& stripes, ChildSet numbers) {
  const std::size_t stripe_bytes = codec.stripe_bytes();
  std::vector<IoBuf> fragments = allocate_fragments(numbers, stripes.size() / codec.width());
  std::array<std::byte*, children_max> out{};
  for (const std::size_t number : numbers) out[number] = fragments[number].data();
  const auto encode = [&](const std::byte* data, std::size_t count) {
    codec.encode(data, count, numbers, out);
    for (const std::size_t number : numbers) out[number] += count * chunk_bytes;
  };
  IoBuf joined;  // a stripe that spans several buffers
  std::size_t joined_bytes = 0;
  for (const IoBuf& buffer : stripes.buffers()) {
    for (std::span<const std::byte> rest = buffer.bytes(); !rest.empty();) {
      if (joined_bytes == 0 && rest.size() >= stripe_bytes) {
        encode(rest.data(), rest.size() / stripe_bytes);
        rest = rest.last(rest.size() % stripe_bytes);
        continue;
      }
      if (joined.empty()) joined = IoBuf::allocate(stripe_bytes);
      const std::size_t taken = std::min(rest.size(), stripe_bytes - joined_bytes);
      std::copy_n(rest.data(), taken, joined.data() + joined_bytes);
      rest = rest.subspan(taken);
      joined_bytes = (joined_bytes + taken) % stripe_bytes;
      if (joined_bytes == 0) encode(joined.data(), 1);
    }
  }
  return fragments;
}

/// Returns the payload as one buffer. That of a reply usually is one already.
IoBuf as_one_buffer(const Payload& data) {
  if (data.buffers().size() == 1) return data.buffers().front();
  IoBuf flat = IoBuf::allocate(data.size());
  copy_payload(data, flat.data());
  return flat;
}

IoBuf decode_here(const Codec& codec, std::span<const Payload> fragments, ChildSet numbers) {
  std::array<IoBuf, children_max> buffers;
  std::array<const std::byte*, children_max> in{};
  for (const std::size_t number : numbers) {
    buffers[number] = as_one_buffer(fragments[number]);
    in[number] = buffers[number].data();
  }
  const std::size_t bytes = fragments[numbers.front()].size();
  IoBuf stripes = IoBuf::allocate(bytes * codec.width());
  codec.decode(numbers, in, bytes / chunk_bytes, stripes.data());
  return stripes;
}

}  // namespace

void copy_payload(const Payload& data, std::byte* to) {
  for (const IoBuf& part : data.buffers()) to = std::copy_n(part.data(), part.size(), to);
}

std::vector<IoBuf> encode_payload(Codec codec, const Payload& stripes, ChildSet numbers,
                                  Priority priority) {
  const auto work = [&] { return encode_here(codec, stripes, numbers); };
  return stripes.size() < offloaded_bytes_min ? work() : offload(work, priority);
}

IoBuf decode_payloads(Codec codec, std::span<const Payload> fragments, ChildSet numbers,
                      Priority priority) {
  const auto work = [&] { return decode_here(codec, fragments, numbers); };
  const std::size_t bytes = fragments[numbers.front()].size() * codec.width();
  return bytes < offloaded_bytes_min ? work() : offload(work, priority);
}

}  // namespace ashlar::disperse
