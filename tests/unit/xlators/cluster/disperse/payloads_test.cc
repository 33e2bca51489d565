// Coding of payloads: the result does not depend on how the bytes are divided into buffers, and
// only large payloads leave the lane.
#include "xlators/cluster/disperse/coding/payloads.h"

#include <gtest/gtest.h>

#include <functional>
#include <string>
#include <vector>

#include "core/runtime/sim_lane.h"
#include "core/sync.h"

namespace ashlar::disperse {
namespace {

using cluster::ChildSet;

void on_lane(const std::function<void()>& body) {
  SimLane lane(1);
  lane.spawn([&] { body(); });
  lane.run();
}

std::string random_bytes(std::size_t size) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(Lane::current().random());
  return bytes;
}

Payload in_pieces(std::string_view bytes, std::size_t piece_bytes) {
  Payload payload;
  for (std::size_t at = 0; at < bytes.size(); at += piece_bytes)
    payload.append(IoBuf::copy_of(bytes.substr(at, piece_bytes)));
  return payload;
}

std::string fragment_of(const Codec& codec, const std::string& data, std::size_t number) {
  std::string fragment(data.size() / codec.width(), '\0');
  std::vector<std::byte*> out(number + 1, reinterpret_cast<std::byte*>(fragment.data()));
  codec.encode(reinterpret_cast<const std::byte*>(data.data()), data.size() / codec.stripe_bytes(),
               ChildSet::of(number), out);
  return fragment;
}

TEST(Payloads, BuffersOfAnySizeGiveTheSameFragmentsAndDecodeAgain) {
  on_lane([] {
    const Codec codec(3);
    const ChildSet numbers = ChildSet::from_bits(0b11010);
    for (const std::size_t stripes : {1, 2, 9, 100})
      for (const std::size_t piece_bytes : {100, 1536, 1537, 4096, 1 << 20}) {
        const std::string data = random_bytes(stripes * codec.stripe_bytes());
        const std::vector<IoBuf> fragments =
            encode_payload(codec, in_pieces(data, piece_bytes), numbers, Priority::normal);
        std::vector<Payload> replies(fragments.size());
        for (const std::size_t number : numbers) {
          ASSERT_TRUE(fragments.at(number).text() == fragment_of(codec, data, number))
              << stripes << " stripes in pieces of " << piece_bytes;
          replies[number] = in_pieces(fragments[number].text(), piece_bytes);
        }
        EXPECT_TRUE(decode_payloads(codec, replies, numbers, Priority::normal).text() == data);
      }
  });
}

/// In the simulator, another fiber runs during a call only if the call offloads its work.
TEST(Payloads, OnlyLargeOnesAreOffloaded) {
  on_lane([] {
    const Codec codec(4);
    const ChildSet numbers = ChildSet::first_of(4);
    const auto suspends = [](const std::function<void()>& call) {
      bool has_run = false;
      Nursery other;
      other.spawn([&] { has_run = true; });
      call();
      const bool has_suspended = has_run;
      other.join();
      return has_suspended;
    };
    for (const std::size_t bytes : {62 << 10, 64 << 10}) {
      const Payload data(IoBuf::copy_of(random_bytes(bytes)));
      const std::vector replies(4, data.slice(0, bytes / 4));
      const bool is_large = bytes == 64 << 10;
      EXPECT_EQ(suspends([&] { encode_payload(codec, data, numbers, Priority::normal); }),
                is_large);
      EXPECT_EQ(suspends([&] { decode_payloads(codec, replies, numbers, Priority::normal); }),
                is_large);
    }
  });
}

}  // namespace
}  // namespace ashlar::disperse
