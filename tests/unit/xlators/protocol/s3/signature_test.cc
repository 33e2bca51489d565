// The signatures in these tests are the examples of the Amazon S3 API Reference and User Guide.
#include <gtest/gtest.h>

#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/auth/form_policy.h"
#include "xlators/protocol/s3/auth/signature_v2.h"
#include "xlators/protocol/s3/http/request_body.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

constexpr std::int64_t may_24_2013 = 1369353600, march_27_2007 = 1175024202;
const std::vector<AccessKey> example_keys = {
    {.name = "example",
     .id = "AKIAIOSFODNN7EXAMPLE",
     .secret = "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY"}};

std::string v4_header(std::string_view names, std::string_view signature) {
  return "AWS4-HMAC-SHA256 Credential=AKIAIOSFODNN7EXAMPLE/20130524/us-east-1/s3/aws4_request,"
         "SignedHeaders=" +
         std::string(names) + ",Signature=" + std::string(signature);
}

Result<Authentication> verdict(const RequestHead& head, std::int64_t now_s = may_24_2013) {
  TRY(Request request, Request::from(head, "s3.amazonaws.com"));
  return authenticate(request, example_keys, now_s);
}

RequestHead v4_get(std::string target, std::string_view names, std::string_view signature) {
  return {.method = "GET",
          .target = std::move(target),
          .headers = fields({{"host", "examplebucket.s3.amazonaws.com"},
                             {"range", "bytes=0-9"},
                             {"x-amz-content-sha256", std::string(sha256_of_nothing)},
                             {"x-amz-date", "20130524T000000Z"},
                             {"authorization", v4_header(names, signature)}})};
}

RequestHead example_get() {
  return v4_get("/test.txt", "host;range;x-amz-content-sha256;x-amz-date",
                "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
}

TEST(S3SignatureV4, AcceptsThePublishedExamples) {
  const std::string names = "host;x-amz-content-sha256;x-amz-date";
  EXPECT_EQ(verdict(example_get()).value().key, &example_keys[0]);
  EXPECT_EQ(
      code(verdict(v4_get("/?lifecycle", names,
                          "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543"))),
      "ok");
  EXPECT_EQ(
      code(verdict(v4_get("/?prefix=J&max-keys=2", names,
                          "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7"))),
      "ok");
  RequestHead put = v4_get("/test$file.text", "date;" + names + ";x-amz-storage-class",
                           "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
  put.method = "PUT";
  put.headers.set("date", "Fri, 24 May 2013 00:00:00 GMT");
  put.headers.set("x-amz-storage-class", "REDUCED_REDUNDANCY");
  put.headers.set("x-amz-content-sha256",
                  "44ce7dd67c959e0d3524ffac1771dfbba87d2b6b4b4e99e42034a8b803f8b072");
  EXPECT_EQ(code(verdict(put)), "ok");
}

TEST(S3SignatureV4, RefusesAChangedRequest) {
  const auto with = [](std::string_view name, std::string_view value) {
    RequestHead head = example_get();
    head.headers.set(name, value);
    return code(verdict(head));
  };
  EXPECT_EQ(with("range", "bytes=0-10"), "SignatureDoesNotMatch");
  EXPECT_EQ(with("x-amz-copy-source", "other/key"), "AccessDenied");
  EXPECT_EQ(with("x-amz-date", "yesterday"), "AccessDenied");
  EXPECT_EQ(with("authorization", v4_header("range;x-amz-date", "00")), "AccessDenied");
  EXPECT_EQ(with("authorization", v4_header("host;host;x-amz-date", "00")),
            "AuthorizationHeaderMalformed");
  EXPECT_EQ(with("authorization", "AWS4-HMAC-SHA256 Signature=00"), "AuthorizationHeaderMalformed");
  EXPECT_EQ(with("authorization",
                 "AWS4-HMAC-SHA256 Credential=OTHER/20130524/x/s3/aws4_request, "
                 "SignedHeaders=host, Signature=0"),
            "InvalidAccessKeyId");
  EXPECT_EQ(with("authorization", "Bearer token"), "InvalidArgument");
  EXPECT_EQ(code(verdict(example_get(), may_24_2013 + 900)), "ok");
  EXPECT_EQ(code(verdict(example_get(), may_24_2013 + 901)), "RequestTimeTooSkewed");
  EXPECT_EQ(code(verdict(example_get(), may_24_2013 - 901)), "RequestTimeTooSkewed");
}

TEST(S3SignatureV4, APresignedUrlIsValidForItsPeriodOnly) {
  const auto url = [](const std::string& validity) {
    return RequestHead{
        .method = "GET",
        .target =
            "/test.txt?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Credential=AKIAIOSFODNN7EXAMPLE"
            "%2F20130524%2Fus-east-1%2Fs3%2Faws4_request&X-Amz-Date=20130524T000000Z"
            "&X-Amz-SignedHeaders=host&X-Amz-Signature="
            "aeeed9bbccd4d02ee5c0109b86d86835f995330da4c265957d157751f604d404&X-Amz-Expires=" +
            validity,
        .headers = fields({{"host", "examplebucket.s3.amazonaws.com"}})};
  };
  EXPECT_EQ(code(verdict(url("86400"), may_24_2013 + 86400)), "ok");
  EXPECT_EQ(code(verdict(url("86400"), may_24_2013 + 86401)), "AccessDenied");
  EXPECT_EQ(code(verdict(url("86400"), may_24_2013 - 3600)), "AccessDenied");
  EXPECT_EQ(code(verdict(url("86401"))), "SignatureDoesNotMatch");
  EXPECT_EQ(code(verdict(url("604801"))), "AccessDenied");
  EXPECT_EQ(code(verdict(url("-7"))), "AccessDenied");
  EXPECT_EQ(code(verdict(url("soon"))), "AuthorizationQueryParametersError");
}

/// Returns the number of verified bytes in the body, or the error's code.
std::string receive_chunked(const Fields& more_headers, const std::string& body,
                            std::size_t piece_bytes) {
  RequestHead head{
      .method = "PUT", .target = "/examplebucket/chunkObject.txt", .headers = more_headers};
  for (const Field& header : fields({{"host", "s3.amazonaws.com"},
                                     {"x-amz-date", "20130524T000000Z"},
                                     {"x-amz-storage-class", "REDUCED_REDUNDANCY"},
                                     {"content-encoding", "aws-chunked"},
                                     {"x-amz-decoded-content-length", "66560"},
                                     {"content-length", "66824"}}))
    head.headers.add(header.name, header.value);
  const auto receive = [&]() -> Result<std::size_t> {
    TRY(Authentication authentication, verdict(head));
    TextSource wire(body, piece_bytes);
    TRY(const auto contents, RequestBody::open(wire, head, head.headers, authentication));
    TRY(const std::string data, read_all(*contents));
    ContentHasher hasher = contents->hasher();
    hasher.add(Payload(IoBuf::copy_of(std::string_view(data))));
    TRY_VOID(contents->verify(hasher.finish()));
    return data.size();
  };
  const Result<std::size_t> bytes = receive();
  return bytes ? std::to_string(*bytes) : code(bytes);
}

std::string example_chunks(const std::string& first, const std::string& second,
                           const std::string& last) {
  return "10000;chunk-signature=" + first + "\r\n" + std::string(65536, 'a') +
         "\r\n400;chunk-signature=" + second + "\r\n" + std::string(1024, 'a') +
         "\r\n0;chunk-signature=" + last + "\r\n";
}

TEST(S3SignatureV4, VerifiesEachChunk) {
  const Fields headers =
      fields({{"x-amz-content-sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD"},
              {"authorization",
               v4_header("content-encoding;content-length;host;x-amz-content-sha256;x-amz-date;x-"
                         "amz-decoded-content-length;x-amz-storage-class",
                         "4f232c4386841ef735655705268965c44a0e4690baa4adea153f7db9fa80a0a9")}});
  std::string body =
      example_chunks("ad80c730a21e5b8d04586a2213dd63b9a0e99e0e2307b0ade35a65485a288648",
                     "0055627c9e194cb4542bae2aa5492e3c1575bbb81b612b7d234b86a503ef5497",
                     "b6c6ea8a5354eaf15b3cb7646744f4275b71ea724fed81ceb9323e279d449df9") +
      "\r\n";
  for (const std::size_t piece_bytes : {1, 77, 100'000})
    EXPECT_EQ(receive_chunked(headers, body, piece_bytes), "66560");
  EXPECT_EQ(receive_chunked(headers, body.substr(0, body.rfind("0;chunk")), 500), "IncompleteBody");
  EXPECT_EQ(receive_chunked(headers, body + "x-amz-checksum-crc32:AAAAAA==\r\n", 500),
            "SignatureDoesNotMatch");
  body[66000] = 'b';
  EXPECT_EQ(receive_chunked(headers, body, 500), "SignatureDoesNotMatch");
}

TEST(S3SignatureV4, VerifiesTheTrailer) {
  const Fields headers =
      fields({{"x-amz-content-sha256", "STREAMING-AWS4-HMAC-SHA256-PAYLOAD-TRAILER"},
              {"x-amz-trailer", "x-amz-checksum-crc32c"},
              {"authorization",
               v4_header("content-encoding;host;x-amz-content-sha256;x-amz-date;x-amz-decoded-"
                         "content-length;x-amz-storage-class;x-amz-trailer",
                         "106e2a8a18243abcf37539882f36619c00e2dfc72633413f02d3b74544bfeb8e")}});
  const std::string chunks =
      example_chunks("b474d8862b1487a5145d686f57f013e54db672cee1c953b3010fb58501ef5aa2",
                     "1c1344b170168f8e65b41376b44b20fe354e373826ccbbe2c1d40a8cae51e5c7",
                     "2ca2aba2005185cf7159c6277faf83795951dd77a3a99e6e65d5c9f85863f992");
  const std::string trailer = "x-amz-checksum-crc32c:sOO8/Q==";
  const std::string signature =
      "x-amz-trailer-signature:"
      "d81f82fc3505edab99d459891051a732e8730629a2e4a59689829ca17fe2e435\r\n\r\n";
  EXPECT_EQ(receive_chunked(headers, chunks + trailer + "\r\n" + signature, 500), "66560");
  EXPECT_EQ(receive_chunked(headers, chunks + trailer + "\n\r\n" + signature, 1), "66560");
  EXPECT_EQ(receive_chunked(headers, chunks + trailer + "\r\n\r\n", 500), "SignatureDoesNotMatch");
  EXPECT_EQ(receive_chunked(headers, chunks + "\r\n", 500), "MalformedTrailerError");
}

TEST(S3SignatureV2, AcceptsThePublishedExamples) {
  const auto signed_get = [](std::string target, const std::string& time,
                             const std::string& signature) {
    return RequestHead{
        .method = "GET",
        .target = std::move(target),
        .headers = fields({{"host", "johnsmith.s3.amazonaws.com"},
                           {"date", "Tue, 27 Mar 2007 " + time + " +0000"},
                           {"authorization", "AWS AKIAIOSFODNN7EXAMPLE:" + signature}})};
  };
  RequestHead head = signed_get("/photos/puppy.jpg", "19:36:42", "bWq2s1WEIj+Ydj0vQ697zp+IXMU=");
  EXPECT_EQ(code(verdict(head, march_27_2007)), "ok");
  EXPECT_EQ(code(verdict(head, march_27_2007 + 901)), "RequestTimeTooSkewed");
  head.target += "?tagging";
  EXPECT_EQ(code(verdict(head, march_27_2007)), "SignatureDoesNotMatch");
  EXPECT_EQ(
      code(verdict(signed_get("/?acl", "19:44:46", "c2WLPFtWHVgbEmeEG93a4cG37dM="), march_27_2007)),
      "ok");

  RequestHead url{.method = "GET",
                  .target =
                      "/photos/puppy.jpg?AWSAccessKeyId=AKIAIOSFODNN7EXAMPLE&Expires=1175139620"
                      "&Signature=NpgCjnDzrM%2BWFzoENXmpNDUsSn8%3D",
                  .headers = fields({{"host", "johnsmith.s3.amazonaws.com"}})};
  EXPECT_EQ(code(verdict(url, 1175139620)), "ok");
  EXPECT_EQ(code(verdict(url, 1175139621)), "AccessDenied");
  url.target += "&x-amz-tagging=a";
  EXPECT_EQ(code(verdict(url, 1175139620)), "SignatureDoesNotMatch");
}

TEST(S3Form, NeedsACompleteAndCorrectSignature) {
  const Field key{"awsaccesskeyid", example_keys[0].id}, policy{"policy", "e30="};
  const Field signature{"signature", sign_v2(example_keys[0].secret, "e30=")};
  EXPECT_EQ(code(authenticate_form(fields({key, policy, signature}), example_keys)), "ok");
  EXPECT_EQ(code(authenticate_form(fields({key, {"policy", "W10="}, signature}), example_keys)),
            "SignatureDoesNotMatch");
  EXPECT_EQ(code(authenticate_form(fields({key, policy}), example_keys)), "InvalidArgument");
  EXPECT_EQ(code(authenticate_form({}, example_keys)), "AccessDenied");
}

Result<FormPolicy> policy_with(const std::string& conditions) {
  return FormPolicy::parse(to_base64(
      R"({"expiration": "2013-05-24T00:00:00.000Z", "conditions": [)" + conditions + "]}"));
}

TEST(S3FormPolicy, EveryFieldNeedsAConditionThatHolds) {
  const FormPolicy policy =
      policy_with(
          R"({"Bucket": "b"}, ["Starts-With", "$KEY", "user/"], ["starts-with", "$Content-Type", "image/"], ["content-length-range", 1, "10"])")
          .value();
  EXPECT_EQ(std::pair(policy.file_bytes_min, policy.file_bytes_max), std::pair(1ul, 10ul));
  const auto with = [&](std::string_view name, std::string_view value,
                        std::int64_t now_s = may_24_2013) {
    Fields form = fields({{"bucket", "b"}, {"key", "user/a"}, {"content-type", "image/png"}});
    form.set(name, value);
    return code(policy.permits(form, now_s));
  };
  EXPECT_EQ(with("x-ignore-this", "1"), "ok");
  EXPECT_EQ(with("x-ignore-this", "1", may_24_2013 + 1), "AccessDenied");
  EXPECT_EQ(with("bucket", "bb"), "AccessDenied");
  EXPECT_EQ(with("key", "other/a"), "AccessDenied");
  EXPECT_EQ(with("content-type", "image/png, text/html"), "AccessDenied");
  EXPECT_EQ(with("x-amz-meta-a", "1"), "AccessDenied");
}

TEST(S3FormPolicy, RefusesMalformedDocuments) {
  for (const char* condition :
       {"{}", "1", R"({"a": 1})", R"(["eq", "key", "a"])", R"(["ne", "$key", "a"])",
        R"(["content-length-range", 0])", R"(["content-length-range", -1, 0])"})
    EXPECT_EQ(code(policy_with(condition)), "InvalidPolicyDocument") << condition;
  for (const char* text :
       {"", "[]", R"({"conditions": []})", R"({"expiration": "2013-05-24T00:00:00Z"})",
        R"({"expiration": "2013-05-24 00:00:00+00:00", "conditions": []})"})
    EXPECT_EQ(code(FormPolicy::parse(to_base64(text))), "InvalidPolicyDocument") << text;
}

}  // namespace
}  // namespace ashlar::s3
