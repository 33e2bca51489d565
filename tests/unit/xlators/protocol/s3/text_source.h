// Feeds a text to the gateway's decoders in pieces, as a network would.
#pragma once

#include <algorithm>
#include <string>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/http/source.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

class TextSource final : public Source {
 public:
  explicit TextSource(std::string_view text, std::size_t piece_bytes = SIZE_MAX)
      : text_(text), piece_bytes_(piece_bytes) {}

  Result<std::size_t> read(std::span<char> into) override {
    const std::size_t bytes = text_.copy(into.data(), std::min(into.size(), piece_bytes_), offset_);
    offset_ += bytes;
    return bytes;
  }

 private:
  const std::string text_;
  const std::size_t piece_bytes_;
  std::size_t offset_ = 0;
};

inline Result<std::string> read_all(Source& source, std::size_t piece_bytes = 1000) {
  std::string all, piece(piece_bytes, '\0');
  for (;;) {
    TRY(const std::size_t bytes, source.read(piece));
    if (bytes == 0) return all;
    all.append(piece, 0, bytes);
  }
}

/// S3's code for the outcome, or "ok".
template <class T>
std::string code(const Result<T>& outcome) {
  return outcome ? "ok" : std::string(code_of(outcome.error()).name);
}

inline Fields fields(std::initializer_list<Field> list) {
  Fields all;
  for (const Field& field : list) all.add(field.name, field.value);
  return all;
}

}  // namespace ashlar::s3
