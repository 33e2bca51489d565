#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ashlar::stripe {

/// How a file lies on the children, one piece on each: chunk after chunk in turn.
/// source  `spec/cluster.md` §6
struct Layout {
  std::uint64_t chunk_size = 0;  ///< Bytes.
  std::uint64_t count = 0;       ///< Of children.
  /// Chunks lie in their piece one behind the other; else each at the offset that it has in the file.
  bool coalesces = false;

  std::size_t child_of(std::uint64_t offset) const { return offset / chunk_size % count; }
  /// Where the file's byte is in its piece.
  std::uint64_t offset_in_piece(std::uint64_t offset) const;
  /// The file's byte that is at this place of a piece.
  std::uint64_t offset_of(std::size_t child, std::uint64_t place) const {
    return file_size(child, place + 1) - 1;
  }
  /// The first byte of the file from `offset` on that lies on this child.
  std::uint64_t next_on(std::size_t child, std::uint64_t offset) const;
  /// How long the piece of a file of this size is.
  std::uint64_t piece_size(std::size_t child, std::uint64_t file_size) const;
  /// Where the file ends as far as this piece tells; the furthest end counts.
  std::uint64_t file_size(std::size_t child, std::uint64_t piece_size) const;
  friend bool operator==(const Layout&, const Layout&) = default;
};

/// A request to one child.
struct Extent {
  std::size_t child = 0;
  std::uint64_t offset = 0, size = 0;  ///< In the piece.
};
/// What of a range lies in one chunk.
struct Part {
  std::uint64_t start = 0, size = 0;  ///< In the file.
  std::size_t extent = 0;              ///< Index of its request.
  std::uint64_t place = 0;            ///< In the request's data.
};
struct Plan {
  std::vector<Extent> extents;
  std::vector<Part> parts;  ///< In the file's order.
};
/// The fewest requests for a range. `offset + size` does not overflow.
Plan plan(const Layout& layout, std::uint64_t offset, std::uint64_t size);

}  // namespace ashlar::stripe
