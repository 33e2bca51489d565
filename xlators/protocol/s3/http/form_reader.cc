// Splits a form at its boundaries. The file is streamed, and everything else is limited in size.
#include "xlators/protocol/s3/http/form_reader.h"

#include <algorithm>

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

std::unexpected<Error> form_malformed() {
  return refuse(codes::malformed_form, "The body is not well-formed multipart/form-data.");
}

/// Returns the parameters of a header such as `form-data; name="a"`, with lowercase names. Browsers
/// do not escape backslashes, and send a quote as %22.
Fields header_parameters(std::string_view value) {
  Fields parameters;
  for (std::size_t at = 0; (at = value.find(';')) != value.npos;) {
    value.remove_prefix(at + 1);
    const std::size_t sign = value.find_first_of("=;");
    if (sign == value.npos || value[sign] == ';') continue;
    const std::string name = lowercase(trim(value.substr(0, sign)));
    value = trim(value.substr(sign + 1));
    const bool is_quoted = value.starts_with('"');
    if (is_quoted) value.remove_prefix(1);
    const std::string_view text = value.substr(0, value.find(is_quoted ? '"' : ';'));
    parameters.add(name, is_quoted ? text : trim(text));
    value.remove_prefix(text.size());
  }
  return parameters;
}

}  // namespace

std::optional<std::string> form_boundary(std::string_view content_type) {
  constexpr std::size_t boundary_bytes_max = 200;
  if (lowercase(trim(split(content_type, ';').front())) != "multipart/form-data") return {};
  std::string boundary(header_parameters(content_type).get("boundary"));
  if (boundary.empty() || boundary.size() > boundary_bytes_max) return {};
  return boundary;
}

FormReader::FormReader(Source& body, std::string_view boundary)
    : input_(body, 16 << 10), delimiter_("\r\n--" + std::string(boundary)) {}

Result<std::string> FormReader::read_until(std::string_view end) {
  for (;;) {
    const std::size_t at = input_.view().find(end);
    const bool is_found = at != std::string_view::npos;
    const std::size_t bytes = is_found ? at + end.size() : input_.view().size();
    if (fields_bytes_ + bytes > fields_bytes_max)
      return refuse(codes::form_fields_too_large,
                    "The fields before the file may have at most 20 KiB.");
    if (is_found) {
      std::string text(input_.view().substr(0, at));
      input_.consume(bytes);
      fields_bytes_ += bytes;
      return text;
    }
    TRY(const bool has_more, input_.fill());
    if (!has_more) return form_malformed();
  }
}

Result<Form> FormReader::read_fields() {
  constexpr std::string_view disposition = "content-disposition:";
  Form form;
  TRY_VOID(read_until(std::string_view(delimiter_).substr(2)));
  for (;;) {
    TRY(std::string line, read_until("\r\n"));
    if (line.starts_with("--"))
      return refuse(codes::invalid_argument, "The form needs a field with the name file.");
    if (!trim(line).empty()) return form_malformed();
    Fields parameters;
    do {
      TRY(line, read_until("\r\n"));
      if (lowercase(line).starts_with(disposition)) parameters = header_parameters(line);
    } while (!line.empty());
    const std::string name = lowercase(parameters.get("name"));
    if (name.empty()) return form_malformed();
    if (name == "file") {
      const std::string_view path = parameters.get("filename");
      form.filename = path.substr(path.find_last_of("/\\") + 1);
      return form;
    }
    TRY(const std::string value, read_until(delimiter_));
    form.fields.combine(name, value);
  }
}

Result<std::size_t> FormReader::read(std::span<char> into) {
  while (!is_done_) {
    const std::string_view view = input_.view();
    const std::size_t end = view.find(delimiter_);
    if (end == 0) {
      TRY_VOID(skip_rest());
      break;
    }
    // The last bytes may be the beginning of the delimiter.
    const std::size_t certain =
        end != view.npos ? end : view.size() - std::min(view.size(), delimiter_.size() - 1);
    if (certain > 0) return input_.read(into.first(std::min(certain, into.size())));
    TRY(const bool has_more, input_.fill());
    if (!has_more) return form_malformed();
  }
  return 0;
}

Result<Void> FormReader::skip_rest() {
  constexpr std::size_t skipped_bytes_max = 1 << 20;
  for (std::size_t skipped = 0; !is_done_;) {
    skipped += input_.view().size();
    if (skipped > skipped_bytes_max)
      return refuse(codes::malformed_form, "At most 1 MiB may follow the file of a form.");
    input_.consume(input_.view().size());
    TRY(const bool has_more, input_.fill());
    is_done_ = !has_more;
  }
  return Void{};
}

}  // namespace ashlar::s3
