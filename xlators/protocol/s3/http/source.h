// Streams of bytes. The decoders of a request's body are stacked by means of this interface.
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "core/result.h"

namespace ashlar::s3 {

class Source {
 public:
  virtual ~Source() = default;
  /// Fills the beginning of `into`, which is not empty, and returns the number of bytes. It returns
  /// 0 only at the end, after all checks of the stream have passed. May suspend.
  virtual Result<std::size_t> read(std::span<char> into) = 0;

  /// Reads until `into` is full or the stream ends, and returns the number of bytes.
  Result<std::size_t> read_fully(std::span<char> into);
};

/// Lets a decoder look at bytes before it consumes them.
class Lookahead final : public Source {
 public:
  /// step_bytes  how much one call of fill() asks for
  Lookahead(Source& below, std::size_t step_bytes) : below_(below), step_bytes_(step_bytes) {}

  /// The bytes that have been received but not consumed. Valid until the next fill().
  std::string_view view() const { return {buffer_.data() + begin_, end_ - begin_}; }
  void consume(std::size_t bytes) { begin_ += bytes; }
  /// Appends more bytes to view(). Returns false at the end of the stream. May suspend.
  Result<bool> fill();
  /// Consumes the bytes of view() first. Later bytes go straight to `into`.
  Result<std::size_t> read(std::span<char> into) override;

 private:
  Source& below_;
  const std::size_t step_bytes_;
  std::string buffer_;
  std::size_t begin_ = 0, end_ = 0;
};

}  // namespace ashlar::s3
