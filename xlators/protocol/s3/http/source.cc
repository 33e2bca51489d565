// Buffers a stream of bytes.
#include "xlators/protocol/s3/http/source.h"

#include <cstring>

namespace ashlar::s3 {

Result<std::size_t> Source::read_fully(std::span<char> into) {
  std::size_t filled = 0;
  while (filled < into.size()) {
    TRY(const std::size_t bytes, read(into.subspan(filled)));
    if (bytes == 0) break;
    filled += bytes;
  }
  return filled;
}

Result<bool> Lookahead::fill() {
  if (begin_ > 0) std::memmove(buffer_.data(), buffer_.data() + begin_, end_ - begin_);
  end_ -= std::exchange(begin_, 0);
  if (buffer_.size() < end_ + step_bytes_) buffer_.resize(end_ + step_bytes_);
  TRY(const std::size_t bytes, below_.read({buffer_.data() + end_, step_bytes_}));
  end_ += bytes;
  return bytes > 0;
}

Result<std::size_t> Lookahead::read(std::span<char> into) {
  if (view().empty()) return below_.read(into);
  const std::size_t bytes = view().copy(into.data(), into.size());
  consume(bytes);
  return bytes;
}

}  // namespace ashlar::s3
