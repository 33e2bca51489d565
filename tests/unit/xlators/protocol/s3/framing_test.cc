// HTTP, aws-chunked, forms and XML, whole and in small pieces.
#include <gtest/gtest.h>

#include "tests/unit/xlators/protocol/s3/text_source.h"
#include "xlators/protocol/s3/http/aws_chunked.h"
#include "xlators/protocol/s3/http/form_reader.h"
#include "xlators/protocol/s3/http/request_reader.h"
#include "xlators/protocol/s3/text/xml_reader.h"
#include "xlators/protocol/s3/text/xml_writer.h"

namespace ashlar::s3 {
namespace {

/// Returns "METHOD TARGET BODY;" for each request in the text, and the code of an error.
std::string requests_in(const std::string& text, std::size_t piece_bytes = SIZE_MAX) {
  TextSource wire(text, piece_bytes);
  RequestReader reader(wire);
  std::string seen;
  while (reader.await_request().value()) {
    const Result<RequestHead> head = reader.read_head();
    if (!head) return seen + code(head);
    const Result<std::string> body = read_all(reader, 3);
    if (!body) return seen + code(body);
    seen += head->method + " " + head->target + " " + *body + ";";
  }
  return seen;
}

TEST(S3Http, SeparatesPipelinedRequests) {
  const std::string text =
      "PUT /a HTTP/1.1\r\nContent-Length: 5\r\n\r\nhello"
      "PUT /b HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n4;x=y\r\nwide\r\n6\r\n "
      "world\r\n0\r\nLate: 1\r\n\r\n"
      "GET /c?d HTTP/1.1\r\nHost: h\r\n\r\n";
  for (const std::size_t piece_bytes : {1, 2, 7, 1000})
    EXPECT_EQ(requests_in(text, piece_bytes), "PUT /a hello;PUT /b wide world;GET /c?d ;");
}

TEST(S3Http, ReadsAnEmptyChunkedBodyInPiecesOfAnySize) {
  for (const std::string trailer : {"", "Late: 1\r\n"}) {
    const std::string text =
        "PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n" + trailer + "\r\n";
    for (std::size_t piece_bytes = 1; piece_bytes <= text.size(); ++piece_bytes)
      EXPECT_EQ(requests_in(text, piece_bytes), "PUT /a ;") << piece_bytes;
  }
}

TEST(S3Http, WaitsForNothingAfterTheEndOfAChunkedBody) {
  for (const std::string trailer : {"", "Late: 1\r\n", "A:\r\n"}) {
    const std::string text =
        "PUT /a HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n2\r\nhi\r\n0\r\n" + trailer + "\r\n";
    for (std::size_t piece_bytes = 1; piece_bytes <= text.size(); ++piece_bytes)
      EXPECT_EQ(requests_in(text, piece_bytes), "PUT /a hi;") << piece_bytes;
  }
}

TEST(S3Http, JoinsRepeatedHeadersUnderLowercaseNames) {
  TextSource wire("GET / HTTP/1.0\r\nX-Amz-Meta-A: 1\r\nx-amz-meta-a:  2 \r\n\r\n");
  const RequestHead head = RequestReader(wire).read_head().value();
  EXPECT_EQ(head.headers, fields({{"x-amz-meta-a", "1,2"}}));
  EXPECT_FALSE(head.keeps_alive);
}

TEST(S3Http, RefusesAmbiguousOrBrokenFraming) {
  const std::string put = "PUT /a HTTP/1.1\r\n";
  for (const char* headers :
       {"Content-Length: -1", "Content-Length: 1\r\nContent-Length: 2", "Transfer-Encoding: gzip",
        "Content-Length: 1\r\nTransfer-Encoding: chunked", "No colon"})
    EXPECT_EQ(requests_in(put + headers + "\r\n\r\n"), "BadRequest") << headers;
  EXPECT_EQ(requests_in("\x16\x03\x01"), "BadRequest");
  EXPECT_EQ(requests_in(put + "Content-Length: 9\r\n\r\nshort"), "IncompleteBody");
  EXPECT_EQ(requests_in(put + "Transfer-Encoding: chunked\r\n\r\n1\r\na\r\n"), "IncompleteBody");
  EXPECT_EQ(requests_in(put + "Transfer-Encoding: chunked\r\n\r\nzz\r\n"), "BadRequest");
}

TEST(S3Http, LimitsEverythingThatItBuffers) {
  std::string many, folded = "A: b";
  for (int i = 0; i < 200; ++i) many += "Name: " + std::string(100, 'x') + "\r\n";
  for (int i = 0; i < 60; ++i) folded += "\r\n " + std::string(100, 'x');
  const std::string large(40'000, '0'), put = "PUT /a HTTP/1.1\r\n";
  const std::string texts[] = {"GET /" + large, put + many + "\r\n", put + folded + "\r\n\r\n",
                               put + "Transfer-Encoding: chunked\r\n\r\n" + large};
  for (const std::size_t piece_bytes : {1000, 100'000})
    for (const std::string& text : texts)
      EXPECT_EQ(requests_in(text, piece_bytes), "RequestHeaderSectionTooLarge")
          << text.substr(0, 50);
}

std::string unchunked(const std::string& body) {
  TextSource wire(body, 2);
  AwsChunkedReader reader(wire, nullptr);
  const Result<std::string> data = read_all(reader);
  return data ? *data + "|" + reader.trailers().to_record() : code(data);
}

TEST(S3AwsChunked, ReadsDataAndTrailers) {
  EXPECT_EQ(unchunked("3\r\nabc\r\nA\r\n0123456789\r\n0\r\nX-Sum: 1\r\n\r\n"),
            "abc0123456789|x-sum=1");
  EXPECT_EQ(unchunked("0\r\n"), "|");
  EXPECT_EQ(unchunked(""), "IncompleteBody");
  EXPECT_EQ(unchunked("7fffffffffffffff\r\nabc"), "IncompleteBody");
  EXPECT_EQ(unchunked("ffffffffffffffffff\r\nabc"), "InvalidRequest");
  EXPECT_EQ(unchunked("2\r\nabc\r\n0\r\n"), "InvalidRequest");
  EXPECT_EQ(unchunked(std::string(5000, '0')), "InvalidRequest");
  EXPECT_EQ(unchunked("0\r\n\r\n3\r\nabc\r\n"), "MalformedTrailerError");
  EXPECT_EQ(unchunked("0\r\n" + std::string(100, '\n')), "MalformedTrailerError");
}

std::string form_contents(const std::string& body, std::size_t piece_bytes = 3) {
  TextSource wire(body, piece_bytes);
  FormReader reader(wire, form_boundary("Multipart/Form-Data; charset=x; boundary=\"XX\"").value());
  const Result<Form> form = reader.read_fields();
  if (!form) return code(form);
  const Result<std::string> file = read_all(reader, 5);
  return file ? form->fields.to_record() + "|" + form->filename + "|" + *file : code(file);
}

TEST(S3FormReader, StreamsTheFileAfterTheFields) {
  const std::string key = "--XX\r\nContent-Disposition: form-data; name=\"Key\"\r\n\r\n";
  const std::string file =
      "\r\n--XX\r\ncontent-disposition: form-data; filename=\"C:\\d\\a;name=b\"; "
      "name=file\r\nContent-Type: a/b\r\n\r\n";
  const std::string body = key + "k" + file + "one\r\n--X\r\n-two\r\n" + key + "late\r\n--XX--\r\n";
  for (const std::size_t piece_bytes : {1, 3, 1000})
    EXPECT_EQ(form_contents(body, piece_bytes), "key=k|a;name=b|one\r\n--X\r\n-two");
  EXPECT_EQ(form_contents(key + file + "\r\n--XX--"), "key=|a;name=b|");
  EXPECT_EQ(form_contents(key + "k" + file + "cut off"), "MalformedPOSTRequest");
  EXPECT_EQ(form_contents(key + "k\r\n--XX--\r\n"), "InvalidArgument");
  EXPECT_EQ(form_contents(key + std::string(21 << 10, 'k') + file, 4000),
            "MaxPostPreDataLengthExceededError");
  EXPECT_FALSE(form_boundary("text/plain; boundary=XX"));
}

TEST(S3Xml, ReadsWhatItWrites) {
  const std::string text = " a&b<c>\"d\"\r\n\xc3\xa9 ";
  XmlWriter xml("Delete");
  xml.open("Object");
  xml.text("Key", text);
  const XmlElement root = parse_xml(xml.finish(), "Delete").value();
  EXPECT_EQ(root.children.at(0).text_of("Key"), text);
  EXPECT_EQ(parse_xml("<s:A xmlns:s='x'><B><![CDATA[<]]>&#65;</B></s:A>", "A").value().text_of("B"),
            "<A");
}

TEST(S3Xml, RefusesDoctypesAndExcess) {
  std::string deep, wide = "<A>", attributes = "<A";
  for (int i = 0; i < 100; ++i) deep.insert(0, "<A>").append("</A>");
  for (int i = 0; i < 90'000; ++i) wide += "<B/>";
  for (int i = 0; i < 2000; ++i) attributes += " a" + std::to_string(i) + "=''";
  for (const std::string& text : std::vector<std::string>{
           "", "<A>", "<B/>", "<A/><A/>", "<A>&e;</A>", "<!DOCTYPE A><A/>",
           "<!DOCTYPE A [<!ENTITY e 'text'>]><A>&e;</A>", deep, wide + "</A>", attributes + "/>"})
    EXPECT_EQ(code(parse_xml(text, "A")), "MalformedXML") << text.substr(0, 50);
}

}  // namespace
}  // namespace ashlar::s3
