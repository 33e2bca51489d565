// Reads the four forms of a request's signature and the two of a form's, and checks their times.
// No message quotes a secret or the expected signature.
#include "xlators/protocol/s3/auth/authenticate.h"

#include <fmt/core.h>

#include <algorithm>

#include "rpc/tls/tls.h"
#include "xlators/protocol/s3/auth/signature_v2.h"
#include "xlators/protocol/s3/digest/checksum.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr std::int64_t skew_max_s = 15 * 60, validity_max_s = 7 * 24 * 3600;

Result<const AccessKey*> find_access_key(std::span<const AccessKey> keys, std::string_view id) {
  for (const AccessKey& key : keys)
    if (key.id == id) return &key;
  return refuse(codes::invalid_access_key, "This volume has no such access key.");
}

std::unexpected<Error> wrong_signature() {
  return refuse(
      codes::signature_mismatch,
      "The signature does not match the request. Check the secret key, that the client signs a "
      "sorted and percent-encoded query, and that no proxy changes the path or the Host header.");
}

std::unexpected<Error> url_expired() { return refuse(codes::access_denied, "Request has expired"); }

/// Returns the time at which a request with an Authorization header was signed.
Result<std::int64_t> signing_time(const Fields& headers, std::int64_t now_s) {
  const std::string_view text = headers.find("x-amz-date").value_or(headers.get("date"));
  std::optional<std::int64_t> time_s = parse_compact_date(text);
  if (!time_s) time_s = parse_http_date(text);
  if (!time_s || *time_s < 0)
    return refuse(codes::access_denied,
                  "A signed request needs a valid Date or x-amz-date header.");
  if (std::abs(*time_s - now_s) > skew_max_s)
    return refuse(codes::time_too_skewed,
                  fmt::format("The request's time is more than 15 minutes from the gateway's, "
                              "which is {}. Set both clocks.",
                              iso_date(now_s)));
  return *time_s;
}

/// malformed  the code for a credential that is not acceptable
Result<Credential> s3_credential(std::string_view text, const Code& malformed) {
  std::optional<Credential> credential = Credential::parse(text);
  if (credential && (credential->service == "iam" || credential->service == "sts"))
    return unsupported("IAM and STS");
  if (!credential || credential->service != "s3")
    return refuse(malformed, "The credential must have the form KEY/DATE/REGION/s3/aws4_request.");
  return *std::move(credential);
}

Result<Void> check_signed_headers(const Fields& headers, std::string_view list,
                                  const Code& malformed) {
  const std::vector<std::string_view> names = split(list, ';');
  // A repeated name would let a short request expand to a long canonical one.
  for (auto name = names.begin(); name != names.end(); ++name)
    if (!is_token(*name) || std::find(names.begin(), name, *name) != name)
      return refuse(malformed, "The list of signed headers is malformed.");
  for (const Field& header : headers) {
    const bool must_be_signed = header.name == "host" || (header.name.starts_with("x-amz-") &&
                                                          header.name != "x-amz-content-sha256");
    if (must_be_signed && std::ranges::find(names, header.name) == names.end())
      return refuse(codes::access_denied,
                    fmt::format("The signature must cover the header {}.", header.name));
  }
  return Void{};
}

/// A signature of version 4, from a header or from a query.
struct V4Signature {
  std::string_view credential, signed_headers, signature, payload_hash;
  std::int64_t time_s = 0;
  Code malformed;
};

Result<Authentication> verify_v4(const Request& request, const V4Signature& given,
                                 std::span<const AccessKey> keys) {
  TRY(const Credential credential, s3_credential(given.credential, given.malformed));
  const std::string time = compact_date(given.time_s);
  if (!time.starts_with(credential.day))
    return refuse(given.malformed, "The date in the credential is not that of the request.");
  TRY(const AccessKey* key, find_access_key(keys, credential.access_key));
  TRY_VOID(check_signed_headers(request.headers, given.signed_headers, given.malformed));
  SignatureChain chain(credential, key->secret, time);
  if (!chain.accepts_request(canonical_request(request, given.signed_headers, given.payload_hash),
                             given.signature))
    return wrong_signature();
  return Authentication{
      .key = key, .chain = std::move(chain), .payload_hash = std::string(given.payload_hash)};
}

Result<Authentication> from_v4_header(const Request& request, std::string_view parameters,
                                      std::span<const AccessKey> keys, std::int64_t now_s) {
  Fields fields;
  for (const std::string_view item : list_items(parameters))
    if (const std::size_t sign = item.find('='); sign != item.npos)
      fields.add(item.substr(0, sign), item.substr(sign + 1));
  if (!fields.has("Credential") || !fields.has("SignedHeaders") || !fields.has("Signature"))
    return refuse(codes::bad_authorization_header,
                  "The Authorization header needs Credential, SignedHeaders and Signature.");
  TRY(const std::int64_t time_s, signing_time(request.headers, now_s));
  // Older versions of curl send no digest. They can then send no body either.
  return verify_v4(
      request,
      {.credential = fields.get("Credential"),
       .signed_headers = fields.get("SignedHeaders"),
       .signature = fields.get("Signature"),
       .payload_hash = request.headers.find("x-amz-content-sha256").value_or(sha256_of_nothing),
       .time_s = time_s,
       .malformed = codes::bad_authorization_header},
      keys);
}

/// Copies the parameters that stand for headers. A header of the same name takes precedence.
void adopt_query_headers(Request& request, bool is_v2) {
  for (const Field& parameter : request.query) {
    const std::string name = lowercase(parameter.name);
    // The AWS SDK for JavaScript presigns the checksum of an empty body, and Amazon S3 ignores it.
    if (!is_v2 && checksum_of_header(name) != nullptr) continue;
    const bool is_content_header = name == "content-type" || name == "content-md5";
    if ((name.starts_with("x-amz-") || (is_v2 && is_content_header)) && !request.headers.has(name))
      request.headers.add(name, parameter.value);
  }
}

Result<Authentication> from_v4_query(Request& request, std::span<const AccessKey> keys,
                                     std::int64_t now_s) {
  const Fields& query = request.query;
  const std::optional<std::int64_t> time_s = parse_compact_date(query.get("X-Amz-Date"));
  const std::optional<std::int64_t> validity_s = parse_signed(query.get("X-Amz-Expires"));
  if (query.get("X-Amz-Algorithm") != v4_algorithm || !time_s || !validity_s ||
      !query.has("X-Amz-Signature"))
    return refuse(codes::bad_authorization_query,
                  "A presigned URL needs valid values for X-Amz-Algorithm, X-Amz-Credential, "
                  "X-Amz-Date, X-Amz-Expires, X-Amz-SignedHeaders and X-Amz-Signature.");
  if (*validity_s > validity_max_s)
    return refuse(codes::access_denied, "A presigned URL may be valid for at most seven days.");
  if (*validity_s <= 0 || now_s > *time_s + *validity_s) return url_expired();
  if (*time_s > now_s + skew_max_s) return refuse(codes::access_denied, "Request is not valid yet");
  V4Signature given{.credential = query.get("X-Amz-Credential"),
                    .signed_headers = query.get("X-Amz-SignedHeaders"),
                    .signature = query.get("X-Amz-Signature"),
                    .payload_hash = query.find("X-Amz-Content-Sha256").value_or(unsigned_payload),
                    .time_s = *time_s,
                    .malformed = codes::bad_authorization_query};
  if (given.signed_headers.contains("x-amz-content-sha256"))
    given.payload_hash = request.headers.get("x-amz-content-sha256");
  TRY(Authentication authentication, verify_v4(request, given, keys));
  adopt_query_headers(request, false);
  if (const auto hash = request.headers.find("x-amz-content-sha256");
      hash && authentication.payload_hash == unsigned_payload)
    authentication.payload_hash = *hash;
  return authentication;
}

Authentication without_chain(const Request& request, const AccessKey* key) {
  return {.key = key,
          .payload_hash =
              std::string(request.headers.find("x-amz-content-sha256").value_or(unsigned_payload))};
}

Result<Authentication> from_v2_header(const Request& request, std::string_view value,
                                      std::span<const AccessKey> keys, std::int64_t now_s) {
  const std::vector<std::string_view> words = split(trim(value), ':');
  if (words.size() != 2)
    return refuse(codes::invalid_argument,
                  "The Authorization header must have the form AWS KEY:SIGNATURE.");
  TRY_VOID(signing_time(request.headers, now_s));
  TRY(const AccessKey* key, find_access_key(keys, words[0]));
  const std::string_view date = request.headers.get("date");
  // With an x-amz-date, the documentation leaves out the Date header, but boto3 signs it.
  if (!has_v2_signature(request, date, key->secret, words[1]) &&
      !(request.headers.has("x-amz-date") && has_v2_signature(request, "", key->secret, words[1])))
    return wrong_signature();
  return without_chain(request, key);
}

Result<Authentication> from_v2_query(Request& request, std::span<const AccessKey> keys,
                                     std::int64_t now_s) {
  const Fields& query = request.query;
  const std::optional<std::int64_t> expires_s = parse_signed(query.get("Expires"));
  if (!expires_s || !query.has("Signature"))
    return refuse(codes::access_denied,
                  "A presigned URL needs valid values for AWSAccessKeyId, Expires and Signature.");
  if (now_s > *expires_s) return url_expired();
  TRY(const AccessKey* key, find_access_key(keys, query.get("AWSAccessKeyId")));
  adopt_query_headers(request, true);
  if (!has_v2_signature(request, query.get("Expires"), key->secret, query.get("Signature")))
    return wrong_signature();
  return without_chain(request, key);
}

}  // namespace

Result<Authentication> authenticate(Request& request, std::span<const AccessKey> keys,
                                    std::int64_t now_s) {
  const std::string_view header = request.headers.get("authorization");
  const bool has_v4_query =
      request.query.has("X-Amz-Algorithm") || request.query.has("X-Amz-Credential");
  const bool has_v2_query = request.query.has("AWSAccessKeyId");
  if (int{!header.empty()} + int{has_v4_query} + int{has_v2_query} > 1)
    return refuse(codes::invalid_argument, "A request may have only one signature.");
  if (has_v4_query) return from_v4_query(request, keys, now_s);
  if (has_v2_query) return from_v2_query(request, keys, now_s);
  if (header.empty()) return without_chain(request, nullptr);
  const std::string_view scheme = header.substr(0, header.find(' '));
  const std::string_view rest = header.substr(scheme.size());
  if (scheme == v4_algorithm) return from_v4_header(request, rest, keys, now_s);
  if (scheme == "AWS") return from_v2_header(request, rest, keys, now_s);
  return refuse(codes::invalid_argument,
                "The Authorization header must have a signature of version 4 or 2.");
}

bool is_signed_form(const Fields& fields) {
  return fields.has("policy") || fields.has("x-amz-credential") || fields.has("x-amz-signature") ||
         fields.has("awsaccesskeyid") || fields.has("signature");
}

Result<const AccessKey*> authenticate_form(const Fields& fields, std::span<const AccessKey> keys) {
  const bool is_v4 = fields.has("x-amz-credential") || fields.has("x-amz-signature");
  const auto identity = fields.find(is_v4 ? "x-amz-credential" : "awsaccesskeyid");
  const auto signature = fields.find(is_v4 ? "x-amz-signature" : "signature");
  const auto policy = fields.find("policy");
  if (!is_signed_form(fields))
    return refuse(codes::access_denied, "An upload from a form needs a signed policy.");
  if (!identity || !signature || !policy ||
      (is_v4 && fields.get("x-amz-algorithm") != v4_algorithm))
    return refuse(codes::invalid_argument,
                  "The form needs the field policy, and either AWSAccessKeyId and signature, or "
                  "x-amz-algorithm, x-amz-credential and x-amz-signature.");
  Credential credential{.access_key = std::string(*identity)};
  if (is_v4) {
    TRY(credential, s3_credential(*identity, codes::invalid_argument));
  }
  TRY(const AccessKey* key, find_access_key(keys, credential.access_key));
  const std::string expected =
      is_v4 ? to_hex(hmac(Algorithm::sha256, credential.signing_key(key->secret), *policy))
            : sign_v2(key->secret, *policy);
  if (!is_same_secret(expected, *signature)) return wrong_signature();
  return key;
}

}  // namespace ashlar::s3
