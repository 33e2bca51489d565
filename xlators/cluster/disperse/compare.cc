// Finds wrong fragments by decoding a range and encoding it again.
#include "xlators/cluster/disperse/compare.h"

#include <cstring>

namespace ashlar::disperse {
namespace {

/// Decodes from the first fragments of `sources`, and finds the fragments in `there` that agree.
Comparison compare_with(const Group& group, const std::vector<std::string>& there,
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

}  // namespace

Result<Comparison> compare_fragments(Group& group, Call& call, const FdPtr& fd, ChildSet children,
                                     std::uint64_t offset, std::uint64_t bytes) {
  const Answers<Read> answers = group.wind_all(
      children, call, Read{.fd = fd, .offset = offset, .size = static_cast<std::uint32_t>(bytes)});
  if (failed(answers) != failed_with(answers, Errno::io))
    return std::unexpected(group.relevant_error(answers));
  std::vector<std::string> there(group.size());
  ChildSet readable;
  for (const std::size_t child : succeeded(answers)) {
    there[child] = (*answers[child])->data.to_string();
    if (there[child].size() == bytes) readable.add(child);
  }
  const std::string gfid = fd->inode()->gfid().text();
  if (!group.is_enough(readable))
    return group.raise(Errno::io, fmt::format("<gfid:{}>: only {} fragments can be read at offset "
                                              "{}, and {} are needed",
                                              gfid, readable.size(), offset, group.needed()));
  std::vector<ChildSet> candidates = {group.prefer_verified(readable)};
  if (readable.size() > group.needed() + 1)
    for (const std::size_t child : readable) candidates.push_back(readable - ChildSet::of(child));
  for (const ChildSet sources : candidates)
    if (Comparison result = compare_with(group, there, children, sources, bytes);
        result.right.contains(sources))
      return result;
  return group.raise(
      Errno::inval,
      fmt::format("<gfid:{}>: the fragments are inconsistent after offset {}", gfid, offset));
}

}  // namespace ashlar::disperse
