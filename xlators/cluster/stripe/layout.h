// The layout of a striped file, and the requests that a byte range needs.
#pragma once

#include <cstddef>
#include <cstdint>
#include <vector>

namespace ashlar::stripe {

/// A file is divided into chunks, which go to the children round-robin. The chunks of one child
/// form one file on its brick, called a piece. See docs/internals/striping.md.
struct Layout {
  std::uint64_t chunk_size = 0;  ///< In bytes.
  std::uint64_t count = 0;       ///< The number of children.
  /// If true, a piece holds its chunks contiguously. Otherwise each chunk keeps its file offset.
  bool coalesces = false;

  std::size_t child_of(std::uint64_t offset) const { return offset / chunk_size % count; }
  /// Converts a file offset to the offset in the piece that holds it.
  std::uint64_t offset_in_piece(std::uint64_t offset) const;
  /// Converts an offset in a child's piece to the file offset.
  std::uint64_t offset_of(std::size_t child, std::uint64_t place) const {
    return file_size(child, place + 1) - 1;
  }
  /// The first file offset at or after `offset` that this child holds.
  std::uint64_t next_on(std::size_t child, std::uint64_t offset) const;
  /// The size of a child's piece for a file of this size.
  std::uint64_t piece_size(std::size_t child, std::uint64_t file_size) const;
  /// The file size that one piece implies. The largest value over all pieces is the file's size.
  std::uint64_t file_size(std::size_t child, std::uint64_t piece_size) const;
  friend bool operator==(const Layout&, const Layout&) = default;
};

/// A contiguous range of one piece, served by one request.
struct Extent {
  std::size_t child = 0;
  std::uint64_t offset = 0, size = 0;  ///< In the piece.
};
/// The part of a range that lies within one chunk.
struct Part {
  std::uint64_t start = 0, size = 0;  ///< In the file.
  std::size_t extent = 0;             ///< Index into Plan::extents.
  std::uint64_t place = 0;            ///< Offset in the extent's data.
};
struct Plan {
  std::vector<Extent> extents;
  std::vector<Part> parts;  ///< In the file's order.
};
/// Returns the fewest requests that cover a range. `offset + size` must not overflow.
Plan plan(const Layout& layout, std::uint64_t offset, std::uint64_t size);

}  // namespace ashlar::stripe
