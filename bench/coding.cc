// How fast the code of disperse is: GB of user data for each second of processor time, from and to the
// cache. Where ISA-L is installed (libisal2) it is measured too: making all fragments, as GlusterFS's
// format asks, and making only the redundant ones, as a format with plain data would.
//
//   build/bench/coding [SECONDS PER FIGURE]
#include <dlfcn.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <ctime>
#include <random>
#include <string>
#include <vector>

#include "core/iobuf.h"
#include "xlators/cluster/disperse/coding/codec.h"

using ashlar::IoBuf;
using ashlar::cluster::ChildSet;
using ashlar::disperse::chunk_bytes;
using ashlar::disperse::Codec;

namespace {

template <class Work>
double rate(double seconds, std::size_t bytes, Work work) {
  const std::clock_t begin = std::clock();
  double passed = 0, done = 0;
  while (passed < seconds) {
    for (int i = 0; i < 20; ++i) work();
    done += 20 * static_cast<double>(bytes);
    passed = static_cast<double>(std::clock() - begin) / CLOCKS_PER_SEC;
  }
  return done / passed / 1e9;
}

/// 128 KiB of a file and its fragments, in buffers as clients have them.
struct Block {
  Block(std::size_t data_bricks, std::size_t redundant_bricks)
      : data(data_bricks), redundancy(redundant_bricks) {
    std::generate_n(input.data(), bytes, [random = std::minstd_rand()]() mutable {
      return static_cast<std::byte>(random());
    });
    for (std::size_t i = 0; i < data + redundancy; ++i)
      fragments.push_back(buffers.emplace_back(IoBuf::allocate(bytes / data)).data());
  }

  static constexpr std::size_t bytes = 128 << 10;
  const std::size_t data, redundancy;
  const IoBuf input = IoBuf::allocate(bytes);
  std::vector<IoBuf> buffers;
  std::vector<std::byte*> fragments;
};

void measure_codec(const Codec& codec, Block& block, double seconds) {
  const std::size_t stripes = Block::bytes / block.data / chunk_bytes;
  const IoBuf output = IoBuf::allocate(Block::bytes);
  const ChildSet all = ChildSet::first_of(block.data + block.redundancy);
  const ChildSet last = all - ChildSet::first_of(block.redundancy);
  const double encode = rate(seconds, Block::bytes, [&] {
    codec.encode(block.input.data(), stripes, all, block.fragments);
  });
  const double decode = rate(seconds, Block::bytes,
                             [&] { codec.decode(last, block.fragments, stripes, output.data()); });
  if (std::memcmp(output.data(), block.input.data(), Block::bytes) != 0) std::abort();
  std::printf("%2zu+%-3zu %-22s %8.1f %8.1f\n", block.data, block.redundancy,
              std::string(codec.variant()).c_str(), encode, decode);
}

/// Its speed does not depend on the coefficients.
void measure_isal(void* library, Block& block, std::size_t rows, const char* label,
                  double seconds) {
  const auto init = reinterpret_cast<void (*)(int, int, std::byte*, std::byte*)>(
      ::dlsym(library, "ec_init_tables"));
  const auto encode =
      reinterpret_cast<void (*)(int, int, int, std::byte*, std::byte**, std::byte**)>(
          ::dlsym(library, "ec_encode_data"));
  if (init == nullptr || encode == nullptr) std::abort();
  const std::size_t length = Block::bytes / block.data;
  const IoBuf tables = IoBuf::allocate(32 * block.data * rows);
  std::vector<std::byte*> sources;
  for (std::size_t i = 0; i < block.data; ++i) sources.push_back(block.input.data() + i * length);
  const int width = static_cast<int>(block.data), height = static_cast<int>(rows);
  init(width, height, block.input.data(), tables.data());
  const double speed = rate(seconds, Block::bytes, [&] {
    encode(static_cast<int>(length), width, height, tables.data(), sources.data(),
           block.fragments.data());
  });
  std::printf("%2zu+%-3zu %-22s %8.1f\n", block.data, block.redundancy, label, speed);
}

}  // namespace

int main(int count, char** words) {
  const double seconds = count > 1 ? std::atof(words[1]) : 0.2;
  void* const isal = ::dlopen("libisal.so.2", RTLD_NOW);
  if (isal == nullptr) std::puts("ISA-L is not measured: install libisal2");
  std::printf("%-6s %-22s %8s %8s\n", "code", "variant", "encode", "decode");
  for (const auto& [data, redundancy] :
       {std::pair<std::size_t, std::size_t>{2, 1}, {4, 2}, {8, 3}, {16, 4}}) {
    Block block(data, redundancy);
    std::string_view measured;
    for (const std::string_view extensions : {"none", "avx", "auto"}) {
      const Codec codec(data, extensions);
      if (codec.variant() != measured) measure_codec(codec, block, seconds);
      measured = codec.variant();
    }
    if (isal == nullptr) continue;
    measure_isal(isal, block, data + redundancy, "ISA-L, all fragments", seconds);
    measure_isal(isal, block, redundancy, "ISA-L, redundant ones", seconds);
  }
}
