// Reads chunks and trailers, and verifies their signatures.
#include "xlators/protocol/s3/http/aws_chunked.h"

#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr std::size_t chunk_line_bytes_max = 1024, trailer_lines_max = 16;

std::unexpected<Error> chunks_cut_off() {
  return refuse(codes::incomplete_body, "The aws-chunked body ends before its last chunk.");
}

std::unexpected<Error> chunks_malformed() {
  return refuse(codes::invalid_request, "The body does not have the aws-chunked framing.");
}

}  // namespace

Result<std::size_t> AwsChunkedReader::read(std::span<char> into) {
  if (!is_done_ && chunk_bytes_left_ == 0) TRY_VOID(begin_chunk());
  if (is_done_) return 0;
  TRY(const std::size_t bytes,
      input_.read(into.first(std::min<std::uint64_t>(into.size(), chunk_bytes_left_))));
  if (bytes == 0) return chunks_cut_off();
  if (signatures_ != nullptr) chunk_hash_.add({into.data(), bytes});
  chunk_bytes_left_ -= bytes;
  if (chunk_bytes_left_ == 0) TRY_VOID(end_chunk());
  return bytes;
}

Result<std::optional<std::string>> AwsChunkedReader::read_line() {
  std::size_t end = 0;
  while ((end = input_.view().find('\n')) == std::string_view::npos) {
    if (input_.view().size() > chunk_line_bytes_max) return chunks_malformed();
    TRY(const bool has_more, input_.fill());
    if (!has_more && input_.view().empty()) return std::nullopt;
    if (!has_more) return chunks_cut_off();
  }
  if (end > chunk_line_bytes_max) return chunks_malformed();
  std::string line(input_.view().substr(0, end));
  input_.consume(end + 1);
  if (line.ends_with('\r')) line.pop_back();
  return line;
}

Result<Void> AwsChunkedReader::begin_chunk() {
  constexpr std::string_view signature_label = "chunk-signature=";
  TRY(const std::optional<std::string> line, read_line());
  if (!line) return chunks_cut_off();
  const std::vector<std::string_view> words = split(*line, ';');
  const std::optional<std::uint64_t> size = parse_number(words.front(), 16);
  if (!size) return chunks_malformed();
  chunk_signature_.clear();
  for (const std::string_view word : words)
    if (word.starts_with(signature_label)) chunk_signature_ = word.substr(signature_label.size());
  chunk_bytes_left_ = *size;
  if (*size > 0) return Void{};
  TRY_VOID(verify_chunk());
  TRY_VOID(read_trailers());
  is_done_ = true;
  return Void{};
}

Result<Void> AwsChunkedReader::end_chunk() {
  TRY(const std::optional<std::string> line, read_line());
  if (!line) return chunks_cut_off();
  if (!line->empty()) return chunks_malformed();
  return verify_chunk();
}

Result<Void> AwsChunkedReader::verify_chunk() {
  if (signatures_ == nullptr || signatures_->accepts_chunk(chunk_hash_.finish(), chunk_signature_))
    return Void{};
  return refuse(codes::signature_mismatch, "The signature of a chunk is wrong.");
}

Result<Void> AwsChunkedReader::read_trailers() {
  std::string signed_text, signature;
  for (std::size_t lines = 0;; ++lines) {
    TRY(const std::optional<std::string> line, read_line());
    if (!line) break;
    const std::size_t colon = line->find(':');
    if (lines == trailer_lines_max || (!line->empty() && colon == std::string::npos))
      return refuse(codes::malformed_trailer, "Only trailers may follow the last chunk.");
    if (line->empty()) continue;  // clients differ in the line ends around trailers
    const std::string name = lowercase(trim(std::string_view(*line).substr(0, colon)));
    const std::string_view value = trim(std::string_view(*line).substr(colon + 1));
    if (name == "x-amz-trailer-signature") {
      signature = value;
    } else {
      trailers_.combine(name, value);
      signed_text.append(name).append(":").append(value) += '\n';
    }
  }
  if (signatures_ == nullptr || trailers_.empty() ||
      signatures_->accepts_trailers(signed_text, signature))
    return Void{};
  return refuse(codes::signature_mismatch, "The signature of the trailer is wrong.");
}

}  // namespace ashlar::s3
