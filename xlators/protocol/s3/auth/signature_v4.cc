// Builds the texts that Signature Version 4 signs.
#include "xlators/protocol/s3/auth/signature_v4.h"

#include <fmt/core.h>

#include "rpc/tls/tls.h"
#include "xlators/protocol/s3/digest/digest.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

std::string canonical_query(const Fields& query) {
  Fields encoded;
  for (const Field& parameter : query)
    if (parameter.name != "X-Amz-Signature")
      encoded.add(percent_encode(parameter.name), percent_encode(parameter.value));
  encoded.sort();
  std::string text;
  for (const Field& parameter : encoded)
    text.append(text.empty() ? "" : "&").append(parameter.name).append("=").append(parameter.value);
  return text;
}

void append_with_single_spaces(std::string& text, std::string_view value) {
  for (const char c : trim(value)) {
    if (c != ' ' && c != '\t')
      text += c;
    else if (!text.ends_with(' '))
      text += ' ';
  }
}

std::string sha256_hex(std::string_view text) { return to_hex(digest_of(Algorithm::sha256, text)); }

}  // namespace

std::optional<Credential> Credential::parse(std::string_view text) {
  const std::vector<std::string_view> words = split(text, '/');
  if (words.size() != 5 || words[1].size() != 8 || words[4] != "aws4_request") return {};
  return Credential{std::string(words[0]), std::string(words[1]), std::string(words[2]),
                    std::string(words[3])};
}

std::string Credential::scope() const {
  return fmt::format("{}/{}/{}/aws4_request", day, region, service);
}

std::string Credential::signing_key(std::string_view secret) const {
  std::string key = "AWS4" + std::string(secret);
  for (const std::string_view word :
       std::initializer_list<std::string_view>{day, region, service, "aws4_request"})
    key = hmac(Algorithm::sha256, key, word);
  return key;
}

std::string canonical_request(const Request& request, std::string_view signed_headers,
                              std::string_view payload_hash) {
  std::string text = fmt::format("{}\n{}\n{}\n", request.method, percent_encode(request.path, "/"),
                                 canonical_query(request.query));
  for (const std::string_view name : split(signed_headers, ';')) {
    text.append(name) += ':';
    append_with_single_spaces(text, request.headers.get(name));
    text += '\n';
  }
  text.append("\n").append(signed_headers).append("\n").append(payload_hash);
  return text;
}

SignatureChain::SignatureChain(const Credential& credential, std::string_view secret,
                               std::string_view time)
    : key_(credential.signing_key(secret)),
      time_and_scope_(fmt::format("{}\n{}", time, credential.scope())) {}

bool SignatureChain::accepts(std::string_view kind, std::string_view rest,
                             std::string_view signature) {
  const std::string text = fmt::format("{}{}\n{}\n{}", v4_algorithm, kind, time_and_scope_, rest);
  previous_ = to_hex(hmac(Algorithm::sha256, key_, text));
  return is_same_secret(previous_, signature);
}

bool SignatureChain::accepts_request(std::string_view canonical, std::string_view signature) {
  return accepts("", sha256_hex(canonical), signature);
}

bool SignatureChain::accepts_chunk(std::string_view data_hash, std::string_view signature) {
  return accepts("-PAYLOAD",
                 fmt::format("{}\n{}\n{}", previous_, sha256_of_nothing, to_hex(data_hash)),
                 signature);
}

bool SignatureChain::accepts_trailers(std::string_view trailers, std::string_view signature) {
  return accepts("-TRAILER", fmt::format("{}\n{}", previous_, sha256_hex(trailers)), signature);
}

}  // namespace ashlar::s3
