// Finds wrong fragments by decoding a range and encoding it again.
#include "xlators/cluster/disperse/compare.h"

#include <algorithm>
#include <cstring>
#include <optional>

#include "core/runtime/reached.h"
#include "protocol/bitrot.h"

namespace ashlar::disperse {
namespace {

/// Decodes from the first fragments of `sources`, and finds the fragments in `there` that agree.
Comparison compare_with(const Group& group, const std::vector<std::string_view>& there,
                        ChildSet children, ChildSet sources, std::uint64_t bytes) {
  ChildSet used;
  std::vector<const std::byte*> in(group.size());
  for (const std::size_t child : sources) {
    if (group.is_enough(used)) break;
    used.add(child);
    in[child] = reinterpret_cast<const std::byte*>(there[child].data());
  }
  const IoBuf data = IoBuf::allocate(bytes * group.needed());
  group.codec().decode(used, in, bytes / chunk_bytes, data.data());
  Comparison result{.right = {}, .fragments = std::vector<IoBuf>(group.size())};
  std::vector<std::byte*> out(group.size());
  for (const std::size_t child : children) {
    result.fragments[child] = IoBuf::allocate(bytes);
    out[child] = result.fragments[child].data();
  }
  group.codec().encode(data.data(), bytes / chunk_bytes, children, out);
  for (const std::size_t child : children)
    if (result.fragments[child].text() == there[child]) result.right.add(child);
  return result;
}

/// `confirmed` is the part of `readable` that matches its checksums.
std::optional<Comparison> find_right(const Group& group, const std::vector<std::string_view>& there,
                                     ChildSet children, ChildSet readable, ChildSet confirmed,
                                     std::uint64_t bytes) {
  std::vector<ChildSet> candidates = {
      group.prefer_verified(group.is_enough(confirmed) ? confirmed : readable)};
  if (readable.size() > group.needed() + 1)
    for (const std::size_t child : readable) candidates.push_back(readable - ChildSet::of(child));
  for (const ChildSet sources : candidates)
    if (Comparison result = compare_with(group, there, children, sources, bytes);
        result.right.contains(sources))
      return result;
  return std::nullopt;
}

/// As find_right(), but for each block by itself, because each has other unconfirmed fragments.
std::optional<Comparison> find_right_by_block(const Group& group, const Answers<Read>& answers,
                                              const std::vector<std::string_view>& there,
                                              ChildSet children, ChildSet readable,
                                              std::uint64_t offset, std::uint64_t bytes) {
  Comparison all{.right = readable, .fragments = std::vector<IoBuf>(group.size())};
  all.outvoted.resize(group.size());
  std::vector<bitrot::Unconfirmed> unconfirmed(group.size());
  for (const std::size_t child : children) all.fragments[child] = IoBuf::allocate(bytes);
  for (const std::size_t child : readable)
    unconfirmed[child] = bitrot::Unconfirmed::in((*answers[child])->xdata);
  for (std::uint64_t at = 0; at < bytes;) {
    const std::uint64_t block = (offset + at) / bitrot::block_bytes;
    const std::uint64_t size = std::min((block + 1) * bitrot::block_bytes - offset, bytes) - at;
    std::vector<std::string_view> parts(group.size());
    for (const std::size_t child : readable) parts[child] = there[child].substr(at, size);
    const ChildSet confirmed =
        readable.where([&](std::size_t child) { return !unconfirmed[child].has(block); });
    const std::optional<Comparison> part =
        find_right(group, parts, children, readable, confirmed, size);
    if (!part) return std::nullopt;
    for (const std::size_t child : readable - confirmed - part->right) {
      reached("disperse: other fragments correct an unconfirmed block");
      all.outvoted[child].push_back(block);
    }
    all.right &= part->right;
    for (const std::size_t child : children)
      std::memcpy(all.fragments[child].data() + at, part->fragments[child].data(), size);
    at += size;
  }
  return all;
}

}  // namespace

Result<Comparison> compare_fragments(Group& group, Call& call, const FdPtr& fd, ChildSet children,
                                     std::uint64_t offset, std::uint64_t bytes) {
  Read op{.fd = fd, .offset = offset, .size = static_cast<std::uint32_t>(bytes)};
  op.xdata.set_text(bitrot::unconfirmed_key, "");  // computed checksums prove nothing
  const Answers<Read> answers = group.wind_all(children, call, op);
  if (failed(answers) != failed_with(answers, Errno::io))
    return std::unexpected(group.relevant_error(answers));
  std::vector<std::string> data(group.size());
  std::vector<std::string_view> there(group.size());
  ChildSet readable;
  for (const std::size_t child : succeeded(answers)) {
    there[child] = data[child] = (*answers[child])->data.to_string();
    if (there[child].size() == bytes) readable.add(child);
  }
  const std::string gfid = fd->inode()->gfid().text();
  if (!group.is_enough(readable))
    return group.raise(Errno::io, fmt::format("<gfid:{}>: only {} fragments can be read at offset "
                                              "{}, and {} are needed",
                                              gfid, readable.size(), offset, group.needed()));
  std::optional<Comparison> result =
      succeeded_with(answers, bitrot::unconfirmed_key).empty()
          ? find_right(group, there, children, readable, readable, bytes)
          : find_right_by_block(group, answers, there, children, readable, offset, bytes);
  if (result) return *std::move(result);
  return group.raise(
      Errno::inval,
      fmt::format("<gfid:{}>: the fragments are inconsistent after offset {}", gfid, offset));
}

}  // namespace ashlar::disperse
