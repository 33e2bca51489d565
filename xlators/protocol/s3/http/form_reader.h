// Decodes the multipart/form-data body of an upload from an HTML form (RFC 7578).
#pragma once

#include <optional>

#include "xlators/protocol/s3/http/source.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::s3 {

/// What a form has before the contents of its field `file`.
struct Form {
  Fields fields;         ///< The names are lowercase. Repeated fields are joined by commas.
  std::string filename;  ///< Of the file, without directories.
};

/// Returns the boundary of a Content-Type, or nothing if the type is not that of a form.
std::optional<std::string> form_boundary(std::string_view content_type);

/// As a Source, it returns the contents of the field `file`. Later fields are ignored.
class FormReader final : public Source {
 public:
  static constexpr std::size_t fields_bytes_max = 20 << 10;

  FormReader(Source& body, std::string_view boundary);

  /// Must be called first.
  /// errors  MalformedPOSTRequest · MaxPostPreDataLengthExceededError · InvalidArgument: no file
  Result<Form> read_fields();
  /// errors  MalformedPOSTRequest: the body ends within the file
  Result<std::size_t> read(std::span<char> into) override;

 private:
  /// Consumes the input up to and including `end`, and returns the bytes before `end`.
  Result<std::string> read_until(std::string_view end);
  Result<Void> skip_rest();

  Lookahead input_;
  const std::string delimiter_;  ///< CRLF, two dashes and the boundary.
  std::size_t fields_bytes_ = 0;
  bool is_done_ = false;
};

}  // namespace ashlar::s3
