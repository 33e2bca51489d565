// The code, against fragments that GlusterFS 10.3 wrote.
#include "xlators/cluster/disperse/coding/codec.h"

#include <gtest/gtest.h>
#include <openssl/evp.h>

#include <array>
#include <random>
#include <vector>

#include "core/iobuf.h"

namespace ashlar::disperse {
namespace {

using cluster::ChildSet;
using Bytes = std::vector<std::byte>;

constexpr std::array<std::string_view, 3> all_extensions = {"none", "avx", "auto"};

std::string sha256(const Bytes& bytes) {
  std::array<unsigned char, 32> digest{};
  EVP_Digest(bytes.data(), bytes.size(), digest.data(), nullptr, EVP_sha256(), nullptr);
  std::string hex;
  for (const unsigned char byte : digest) {
    hex += "0123456789abcdef"[byte >> 4];
    hex += "0123456789abcdef"[byte & 15];
  }
  return hex;
}

std::vector<Bytes> fragments_of(const Codec& codec, Bytes data, std::size_t bricks) {
  const std::size_t stripes = (data.size() + codec.stripe_bytes() - 1) / codec.stripe_bytes();
  data.resize(stripes * codec.stripe_bytes());
  std::vector<Bytes> fragments(bricks, Bytes(stripes * chunk_bytes));
  std::vector<std::byte*> out;
  for (Bytes& fragment : fragments) out.push_back(fragment.data());
  codec.encode(data.data(), stripes, ChildSet::first_of(bricks), out);
  return fragments;
}

Bytes periodic() {
  Bytes bytes(4096);
  for (std::size_t i = 0; i < bytes.size(); ++i) bytes[i] = static_cast<std::byte>(7 * i + 3);
  return bytes;
}

Bytes unaligned() {
  Bytes bytes(5000);
  std::uint32_t x = 1;
  for (std::byte& byte : bytes) {
    x = (1103515245u * x + 12345u) & 0x7fffffff;
    byte = static_cast<std::byte>(x >> 16);
  }
  return bytes;
}

struct Vector {
  std::size_t data, redundancy, fragment;
  const char* hash;
};

void expect_vectors(const Bytes& input, const std::vector<Vector>& vectors) {
  for (const std::string_view extensions : all_extensions)
    for (const Vector& vector : vectors) {
      const Codec codec(vector.data, extensions);
      EXPECT_EQ(
          sha256(fragments_of(codec, input, vector.data + vector.redundancy)[vector.fragment]),
          vector.hash)
          << codec.variant() << ": fragment " << vector.fragment << " of " << vector.data << "+"
          << vector.redundancy;
    }
}

TEST(Codec, WritesTheFragmentsOfGlusterFS) {
  expect_vectors(periodic(),
                 {{2, 1, 0, "e5a00aa9991ac8a5ee3109844d84a55583bd20572ad3ffcd42792f3c36b183ad"},
                  {2, 1, 1, "87c42aa1d3f7be3a7f6800d085ce8d22e2ba2c355ae4bc6b7efe80528326855f"},
                  {2, 1, 2, "7c65d33ed7609e471f0324331e198a91717ca668f197584d0f80d42e2af44a93"},
                  {4, 2, 0, "5f70bf18a086007016e948b04aed3b82103a36bea41755b6cddfaf10ace3c6ef"},
                  {4, 2, 1, "684630d9a62b81f0e6fa8283f1f14613820d4395ec52c870687a557edccc92c7"},
                  {4, 2, 2, "b99ad351de6e2b51598a1a820b433caf677cfd01275e96dfd707139363a6ba1b"},
                  {4, 2, 3, "93c47a81b86531521db9b66420f5d48bcaab47e2164f85ca03f0d8359a8143db"},
                  {4, 2, 4, "26d7060fb4ed3d2ad3cb82573978d64f91cd2c1de4a9ba402ddacd441edaadf6"},
                  {4, 2, 5, "123ad48fab22a2188ec881abecdca76fdefd675949fcd3229475ba92f86ffc9f"}});
  expect_vectors(unaligned(),
                 {{2, 1, 0, "a6708f5551415dac96f7fe0d47f3cc8820c8d8c176c077b236768dbdaca54d56"},
                  {2, 1, 1, "22c5ebcb1088f9ab11ebb74f8152825effcf54ebdabdeb5b4e28705604ab461e"},
                  {2, 1, 2, "243ded1e3c6e8a445cde9b9ef380d536e4c5fc9b7e8f8fc0517a9210e9e8bb84"},
                  {4, 2, 0, "0c189d0d51f426f42a63e06e3f61a6dd7e090c42026ab3c7a20965f8a43fff04"},
                  {4, 2, 5, "0bc0328d2ecbe01b5cf252ef3b188aea4eb54a2ffdf07de452ebffad100a9049"},
                  {8, 3, 0, "2876935bb7a81099c26efe16b987b30bf758470664bbf1bd2589f62b64cfa445"},
                  {8, 3, 10, "d45787a016cde5128f7209c6e40bcaaf4b816c3790ccadc4500d5b67cd26e8b9"}});
}

TEST(Codec, GetsTheDataBackFromAnyFragmentsThatAreEnough) {
  std::mt19937 random(7);
  for (const auto& [data, redundancy] :
       {std::pair{2, 1}, {3, 1}, {4, 2}, {5, 4}, {8, 3}, {8, 4}, {16, 4}, {16, 15}}) {
    const auto width = static_cast<std::size_t>(data);
    const auto bricks = static_cast<std::size_t>(data + redundancy);
    for (const std::string_view extensions : all_extensions) {
      const Codec codec(width, extensions);
      Bytes input(codec.stripe_bytes() * 37);
      for (std::byte& byte : input) byte = static_cast<std::byte>(random());
      const std::vector<Bytes> fragments = fragments_of(codec, input, bricks);
      std::vector<const std::byte*> in;
      for (const Bytes& fragment : fragments) in.push_back(fragment.data());
      for (int round = 0; round < 20; ++round) {
        ChildSet chosen = ChildSet::first_of(bricks);
        while (chosen.size() > width) chosen.remove(random() % bricks);
        Bytes output(input.size());
        codec.decode(chosen, in, 37, output.data());
        ASSERT_EQ(input, output) << codec.variant() << " " << data << "+" << redundancy;
      }
    }
  }
}

}  // namespace
}  // namespace ashlar::disperse
