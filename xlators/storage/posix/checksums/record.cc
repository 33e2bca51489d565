// Encodes and decodes the checksum xattr, and folds the checksums of the first blocks.
#include "xlators/storage/posix/checksums/record.h"

#include <algorithm>
#include <cstring>
#include <functional>
#include <span>

namespace ashlar::posix {
namespace {

/// The two highest bits of the stored epoch tell the forms apart. The long form with a length has
/// the highest, and may have both. The short form has only the second highest.
constexpr std::uint32_t long_form_with_length = 1u << 31, short_form = 1u << 30;

namespace record_flags {
constexpr std::uint8_t has_file = 2, unconfirmed = 4, has_hints = 8, partial = 16, has_tail = 32,
                       folded = 64, all_sums = 128;
}

/// Reads numbers in the host's byte order. The bytes beyond the end are zeros.
class RecordReader {
 public:
  explicit RecordReader(std::string_view bytes) : bytes_(bytes) {}
  template <class Value>
  Value take() {
    Value value{};
    const std::size_t count = bytes_.copy(reinterpret_cast<char*>(&value), sizeof value);
    bytes_.remove_prefix(count);
    return value;
  }

 private:
  std::string_view bytes_;
};

void append_raw(std::string& bytes, const auto& value) {
  bytes.append(reinterpret_cast<const char*>(&value), sizeof value);
}

void decode_long_form(RecordReader& in, ChecksumRecord& record) {
  if ((record.stamp.epoch & long_form_with_length) != 0)
    record.length_plus_one = in.take<std::uint64_t>();
  record.stamp.epoch &= ~(long_form_with_length | short_form);
  record.is_long_form = true;
  record.sums = in.take<HeadSums>();
  record.has_file = in.take<std::uint64_t>() != 0;
  record.renewed_up_to = in.take<std::uint64_t>();
}

void decode_short_form(RecordReader& in, ChecksumRecord& record) {
  const auto has = [flags = in.take<std::uint8_t>()](std::uint8_t flag) {
    return (flags & flag) != 0;
  };
  record.stamp.epoch &= ~short_form;
  record.has_file = has(record_flags::has_file);
  record.is_confirmed = !has(record_flags::unconfirmed);
  record.has_hints = has(record_flags::has_hints);
  record.stays_unfolded = has(record_flags::all_sums);
  if (has(record_flags::all_sums))
    record.sums = in.take<HeadSums>();
  else if (has(record_flags::folded))
    record.folded = in.take<FoldedSums>();
  else
    record.sums[0] = in.take<std::uint32_t>();
  if (has(record_flags::has_tail)) record.tail_sum = in.take<std::uint32_t>();
  (has(record_flags::partial) ? record.renewed_up_to : record.length_plus_one) =
      in.take<std::uint64_t>();
}

}  // namespace

FoldedSums FoldedSums::of(const HeadSums& sums) {
  return {.parity = std::ranges::fold_left(sums, 0u, std::bit_xor()),
          .check = crc32c(std::as_bytes(std::span(sums)), 0)};
}

std::optional<HeadSums> FoldedSums::unfold(const HeadSums& found) const {
  const std::uint32_t difference = of(found).parity ^ parity;
  for (std::size_t block = 0; block < found.size(); ++block) {
    HeadSums sums = found;
    sums[block] ^= difference;
    if (of(sums).check == check) return sums;
  }
  return std::nullopt;
}

std::optional<std::uint64_t> ChecksumRecord::tail_block() const {
  const std::uint64_t length = length_plus_one - 1, block = length / bitrot::block_bytes;
  if (length_plus_one == 0 || length % bitrot::block_bytes == 0 || block < sums.size())
    return std::nullopt;
  return block;
}

ChecksumRecord ChecksumRecord::decode(std::string_view bytes) {
  RecordReader in(bytes);
  ChecksumRecord record{.stamp = in.take<Stamp>()};
  if ((record.stamp.epoch & (long_form_with_length | short_form)) == short_form)
    decode_short_form(in, record);
  else
    decode_long_form(in, record);
  return record;
}

std::string ChecksumRecord::encode(bool may_fold) const {
  const bool has_one_sum =
      !folded && std::ranges::all_of(std::span(sums).subspan(1), [](auto sum) { return sum == 0; });
  const bool is_folded = folded || (may_fold && !stays_unfolded && !has_one_sum);
  const bool has_all_sums = !is_folded && !has_one_sum, has_tail = tail_sum && tail_block();
  std::uint8_t flags = 0;
  for (const auto& [is_set, flag] : {std::pair(has_file, record_flags::has_file),
                                     {!is_confirmed, record_flags::unconfirmed},
                                     {has_hints, record_flags::has_hints},
                                     {renewed_up_to != 0, record_flags::partial},
                                     {has_tail, record_flags::has_tail},
                                     {is_folded, record_flags::folded},
                                     {has_all_sums, record_flags::all_sums}})
    if (is_set) flags |= flag;
  std::string bytes;
  append_raw(bytes, Stamp{stamp.generation, stamp.epoch | short_form});
  append_raw(bytes, flags);
  if (has_all_sums)
    append_raw(bytes, sums);
  else if (is_folded)
    append_raw(bytes, folded ? *folded : FoldedSums::of(sums));
  else
    append_raw(bytes, sums[0]);
  if (has_tail) append_raw(bytes, *tail_sum);
  append_raw(bytes, renewed_up_to != 0 ? renewed_up_to : length_plus_one);
  bytes.resize(bytes.find_last_not_of('\0') + 1);
  return bytes;
}

}  // namespace ashlar::posix
