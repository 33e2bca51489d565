// Checksums, names, metadata, conditions, tags and CORS rules.
#include <gtest/gtest.h>

#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/digest/content_digests.h"
#include "xlators/protocol/s3/model/conditions.h"
#include "xlators/protocol/s3/model/cors.h"
#include "xlators/protocol/s3/model/names.h"
#include "xlators/protocol/s3/model/request.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/model/upload_records.h"
#include "xlators/protocol/s3/text/dates.h"
#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

TEST(S3Digest, GivesTheCheckValuesAndCombinesCrcs) {
  EXPECT_EQ(to_hex(digest_of(Algorithm::crc32, "123456789")), "cbf43926");
  EXPECT_EQ(to_hex(digest_of(Algorithm::crc32c, "123456789")), "e3069283");
  EXPECT_EQ(to_hex(digest_of(Algorithm::crc64nvme, "123456789")), "ae8b14860a799888");
  std::string text;
  for (int i = 0; i < 3000; ++i) text += static_cast<char>(i * i);
  for (const Algorithm crc : {Algorithm::crc32, Algorithm::crc32c, Algorithm::crc64nvme}) {
    for (const std::size_t cut : {0, 1, 13, 2048, 3000}) {
      const std::string first = text.substr(0, cut), second = text.substr(cut);
      Digest in_pieces(crc);
      in_pieces.add(first);
      in_pieces.add(second);
      EXPECT_EQ(in_pieces.finish(), digest_of(crc, text));
      EXPECT_EQ(combine_crcs(crc, digest_of(crc, first), digest_of(crc, second), second.size()),
                digest_of(crc, text));
    }
  }
}

TEST(S3Digest, ComparesWhatTheClientHasPromised) {
  const auto outcome = [](const Fields& headers) -> Result<Void> {
    TRY(const PromisedDigests promised, PromisedDigests::from(headers));
    ContentHasher hasher(promised.checksum_kind);
    hasher.add(Payload(IoBuf::copy_of(std::string_view("123456789"))));
    return promised.verify(hasher.finish(), {});
  };
  EXPECT_EQ(code(outcome(fields({{"content-md5", "JfnnlDI7RTiF9RgfG2JNCw=="},
                                 {"x-amz-checksum-crc32", "y/Q5Jg=="}}))),
            "ok");
  EXPECT_EQ(code(outcome(fields({{"content-md5", "AfnnlDI7RTiF9RgfG2JNCw=="}}))), "BadDigest");
  EXPECT_EQ(code(outcome(fields({{"content-md5", ""}}))), "InvalidDigest");
  EXPECT_EQ(code(outcome(fields({{"x-amz-checksum-sha1", "bad"}}))), "BadDigest");
  EXPECT_EQ(code(outcome(fields({{"x-amz-checksum-sha1", ""}, {"x-amz-checksum-crc32", ""}}))),
            "InvalidRequest");
  EXPECT_EQ(code(outcome(fields({{"x-amz-checksum-blake3", "AA=="}}))), "NotImplemented");
  for (const auto& [name, hex] : std::initializer_list<std::pair<std::string, std::string_view>>{
           {"md5", "25f9e794323b453885f5181f1b624d0b"},
           {"xxhash64", "8cb841db40e6ae83"},
           {"xxhash3", "72dcb18b67a17dff"},
           {"xxhash128", "33119477ede5dcd5e9716427681d5860"}})
    EXPECT_EQ(code(outcome(fields({{"x-amz-checksum-" + name, to_base64(from_hex(hex).value())}}))),
              "ok")
        << name;
}

TEST(S3Text, ReadsDatesAndEncodings) {
  for (const char* text : {"Sun, 06 Nov 1994 08:49:37 GMT", "Sunday, 06-Nov-94 08:49:37 GMT",
                           "Sun Nov  6 08:49:37 1994"})
    EXPECT_EQ(parse_http_date(text), 784111777) << text;
  EXPECT_EQ(parse_compact_date(compact_date(784111777)), 784111777);
  EXPECT_EQ(parse_iso_date(iso_date(784111777)), 784111777);
  EXPECT_EQ(iso_date(INT64_MAX), "9999-12-31T23:59:59.000Z");
  EXPECT_EQ(percent_encode("a b+/~\xc3", "/"), "a%20b%2B/~%C3");
  for (const char* text : {"%", "%4", "%4g", "%+1"}) EXPECT_FALSE(percent_decode(text)) << text;
  for (const char* text : {"A", "A===", "====", "AA=A", "AA A"})
    EXPECT_FALSE(from_base64(text)) << text;
}

TEST(S3Names, AKeyCannotLeaveItsBucket) {
  for (const std::string& text : std::vector<std::string>{"",
                                                          "/",
                                                          "/a",
                                                          "a//b",
                                                          "a//",
                                                          ".",
                                                          "..",
                                                          "../a",
                                                          "a/../b",
                                                          "a/./b",
                                                          {"a\0b", 3},
                                                          "\xff",
                                                          "d/.a.s3p-0123456789abcdef"})
    EXPECT_EQ(code(Key::parse(text)), "InvalidArgument") << text;
  EXPECT_EQ(code(Key::parse(std::string(256, 'a'))), "KeyTooLongError");
  const Key key = Key::parse("a/.../b\\c/").value();
  EXPECT_EQ(key.parents(), (std::vector<std::string>{"a", "..."}));
  EXPECT_EQ(key.name(), "b\\c");
  EXPECT_TRUE(key.is_directory());
}

TEST(S3Names, ATemporaryNameFitsAndStaysUtf8) {
  EXPECT_EQ(temporary_name("a", Temporary::put, 255), ".a.s3p-00000000000000ff");
  std::string name;
  while (name.size() < 254) name += "\xc3\xa9";
  const std::string temporary = temporary_name(name, Temporary::multipart, 1);
  EXPECT_EQ(temporary.size(), 254u);
  EXPECT_TRUE(utf8_length(temporary));
  EXPECT_EQ(temporary_kind(temporary), Temporary::multipart);
  EXPECT_EQ(temporary_kind(".a.s3p-00000000000000fg"), Temporary::none);
}

TEST(S3Request, DecodesThePathOnce) {
  const auto target_of = [](const std::string& host, const std::string& target) {
    const auto request =
        Request::from({.target = target, .headers = fields({{"host", host}})}, "s3.test");
    return request ? request->bucket + "|" + request->key : code(request);
  };
  EXPECT_EQ(target_of("s3.test", "/b/a+%252e%2F../c?x"), "b|a+%2e/../c");
  EXPECT_EQ(target_of("My.Photos.s3.test:9000", "/b/k"), "my.photos|b/k");
  EXPECT_EQ(target_of("nots3.test", "/b/"), "b|");
  EXPECT_EQ(target_of("h", "//k"), "InvalidURI");
  EXPECT_EQ(target_of("h", "HTTP://photos.s3.test:9000/k?x"), "photos|k");
  EXPECT_EQ(target_of("h", "https://s3.test?x"), "|");
  EXPECT_EQ(target_of("h", "/b/http://k"), "b|http://k");
  EXPECT_EQ(target_of("h", "ftp://h/b"), "InvalidURI");
  EXPECT_EQ(CopySource::parse("/b/a%3Fb?versionId=null").value().key, "a?b");
  for (const char* text : {"b", "b/", "b/k?versionId=1", "b/k?x", "b/%"})
    EXPECT_EQ(code(CopySource::parse(text)), "InvalidArgument") << text;
}

ObjectMetadata example_metadata() {
  ObjectMetadata metadata{
      .size = 23,
      .mtime = {784111777, 5},
      .etag = std::string(32, 'a') + "-3",
      .checksum = {checksum_named("crc32"), "\1\2\3\4", 3},
      .upload_id = "id",
      .headers = fields({{"Content-Type", "a/b; c=d"}, {"x-amz-meta-a", "%&+\n"}})};
  metadata.set_part_sizes({10, 10, 3});
  return metadata;
}

TEST(S3Metadata, LapsesAsAWholeWhenTheFileChanges) {
  const ObjectMetadata stored = example_metadata();
  Iatt stat{.gfid = Gfid::reserved(7), .size = 23, .mtime = stored.mtime, .mode = S_IFREG};
  EXPECT_EQ(ObjectMetadata::of(stat, stored.encode()), stored);
  EXPECT_EQ(stored.part(3), (ByteRange{20, 3}));
  ++stat.mtime.nsec;
  const ObjectMetadata derived = ObjectMetadata::of(stat, stored.encode()).value();
  EXPECT_EQ(derived, ObjectMetadata::of(stat, std::nullopt));
  EXPECT_TRUE(derived.etag.ends_with("-1") && derived.headers.empty() && !derived.checksum);
  ++stat.size;
  EXPECT_NE(ObjectMetadata::of(stat, std::nullopt)->etag, derived.etag);
  stat.mode = S_IFLNK;
  EXPECT_FALSE(ObjectMetadata::of(stat, stored.encode()));
}

TEST(S3Metadata, DistrustsTheXattr) {
  const std::string good = example_metadata().encode();
  EXPECT_EQ(ObjectMetadata::decode(good + "&Set-Cookie=a&Content-Length=1&x-amz-meta-%0D=1"),
            example_metadata());
  for (const char* first : {"version=2", "etag=%22", "size=x", "mtime=1", "parts=1x24", "parts=0x1",
                            "checksum=CRC32:00:0"})
    EXPECT_FALSE(ObjectMetadata::decode(first + ("&" + good))) << first;
}

TEST(S3Metadata, StoresOnlyTheHeadersOfTheObject) {
  EXPECT_EQ(headers_to_store(fields({{"content-encoding", "aws-chunked, gzip"}, {"cookie", "a"}}))
                .value(),
            fields({{"Content-Type", "binary/octet-stream"}, {"Content-Encoding", "gzip"}}));
  EXPECT_EQ(code(headers_to_store(fields({{"x-amz-meta-a", std::string(2047, 'x')}}))), "ok");
  EXPECT_EQ(code(headers_to_store(fields({{"x-amz-meta-a", std::string(2048, 'x')}}))),
            "MetadataTooLarge");
}

TEST(S3UploadRecords, TheLargestPartRecordFitsIntoItsSlot) {
  const PartRecord part{INT64_MAX,
                        true,
                        INT64_MAX,
                        5ull << 30,
                        std::string(16, 'm'),
                        {checksum_named("sha256"), std::string(32, 's')},
                        INT64_MAX};
  EXPECT_LE(part.encode().size(), 256u);
  EXPECT_EQ(PartRecord::decode(part.encode()), part);
  const UploadDescription upload{
      "a&b", 7, 8, checksum_named("crc32"), true, example_metadata().headers, fields({{"k", "="}})};
  const std::string text = upload.encode();
  EXPECT_EQ(UploadDescription::decode(text), upload);
  EXPECT_FALSE(UploadDescription::decode(text.substr(0, text.size() - 1)));
}

TEST(S3Conditions, TheEtagOverridesTheTime) {
  const ObjectMetadata object = example_metadata();
  const std::string etag = in_quotes(object.etag), then = http_date(object.mtime.sec),
                    before = http_date(object.mtime.sec - 1);
  const auto of = [&](const Fields& headers) {
    return evaluate_read_conditions(headers, "", object);
  };
  EXPECT_EQ(of(fields({{"if-match", "x, " + etag}, {"if-unmodified-since", before}})),
            ReadVerdict::proceed);
  EXPECT_EQ(of(fields({{"if-unmodified-since", before}})), ReadVerdict::failed);
  EXPECT_EQ(of(fields({{"if-none-match", object.etag}, {"if-modified-since", before}})),
            ReadVerdict::not_modified);
  EXPECT_EQ(of(fields({{"if-modified-since", then}})), ReadVerdict::not_modified);
  EXPECT_EQ(of(fields({{"if-modified-since", "never"}})), ReadVerdict::proceed);
}

TEST(S3Conditions, SelectsOneRange) {
  EXPECT_EQ(parse_range("bytes=2-99999999999999999999", 10).value(), (ByteRange{2, 8}));
  EXPECT_EQ(parse_range("bytes=-3", 10).value(), (ByteRange{7, 3}));
  EXPECT_EQ(parse_range("bytes=-30", 10).value(), (ByteRange{0, 10}));
  for (const char* text : {"", "bytes=-", "bytes=3-2", "bytes=0-1,3-4", "lines=0-1"})
    EXPECT_FALSE(parse_range(text, 10).value()) << text;
  for (const char* text : {"bytes=10-", "bytes=-0"})
    EXPECT_EQ(code(parse_range(text, 10)), "InvalidRange");
  EXPECT_EQ(code(parse_range("bytes=0-", 0)), "InvalidRange");
  EXPECT_EQ(code(parse_copy_range("bytes=0-", 10)), "InvalidArgument");
  EXPECT_EQ(code(parse_copy_range("bytes=0-10", 10)), "InvalidRange");
}

TEST(S3Tags, AreSortedAndLimited) {
  const Fields tags = tags_from_header("b=1+2&a").value();
  EXPECT_EQ(tags, fields({{"a", ""}, {"b", "1 2"}}));
  EXPECT_EQ(tags_from_xml(tags_to_xml(tags), 2).value(), tags);
  EXPECT_EQ(code(tags_from_xml(tags_to_xml(tags), 1)), "InvalidTag");
  for (const std::string& text : std::vector<std::string>{
           "a=1&a=2", "=1", "a=%0A", std::string(129, 'k'), "a=" + std::string(257, 'v')})
    EXPECT_EQ(code(tags_from_header(text)), "InvalidTag") << text;
}

TEST(S3Cors, TheFirstRuleThatAllowsEverythingApplies) {
  const auto rules = [](const std::string& first) {
    return CorsRules::from_xml("<CORSConfiguration><CORSRule>" + first +
                               "</CORSRule><CORSRule><AllowedOrigin>*</AllowedOrigin>"
                               "<AllowedMethod>GET</AllowedMethod></CORSRule></CORSConfiguration>");
  };
  const std::string put = "<AllowedMethod>PUT</AllowedMethod>";
  const CorsRules cors = CorsRules::from_xattr(
      rules(put + "<AllowedOrigin>ab*ba</AllowedOrigin><AllowedHeader>X-*</AllowedHeader>")
          .value()
          .to_xattr());
  EXPECT_EQ(cors.allow("ab.ba", "PUT", "x-a, X-B").value().get("Access-Control-Allow-Origin"),
            "ab.ba");
  EXPECT_EQ(cors.allow("ab.ba", "GET", "").value().get("Access-Control-Allow-Origin"), "*");
  EXPECT_FALSE(cors.allow("aba", "PUT", ""));
  EXPECT_FALSE(cors.allow("abba", "PUT", "x-a, y"));
  EXPECT_EQ(code(rules(put)), "MalformedXML");
  EXPECT_EQ(code(rules(put + "<AllowedOrigin>**</AllowedOrigin>")), "InvalidRequest");
}

}  // namespace
}  // namespace ashlar::s3
