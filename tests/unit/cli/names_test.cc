// Names that are not UTF-8, or that contain control characters.
#include "core/text/name_text.h"
#include "protocol/json/bytes.h"
#include "sample_kit.h"

namespace ashlar::cli::test {
namespace {

using namespace std::string_literals;

const std::vector<std::string> odd_names = {"M\xfcller",
                                            "\xc3",
                                            "\xc0\xaf",
                                            "\xed\xb3\xbc",
                                            "\xf4\x90\x80\x80",
                                            "\xf0\x9f\x92\x80\xff",
                                            "\xf4\x8f\xb3\xbc\xfc",
                                            "\xef\xbf\xbf",
                                            "\\udcfc\\\xfc\\u0000fc",
                                            "\0fc\xfc\"\n\x1b"s};

TEST(Names, SurviveJsonAndXml) {
  for (const std::string& name : odd_names) {
    const Json document = {{name, Json::array({name, 1, nullptr})}, {"empty", Json::object()}};
    EXPECT_TRUE(json_bytes::parse(json_bytes::print(document, 2)) == document) << name;
    const std::string sent = json_bytes::encode(document);
    EXPECT_TRUE(json_bytes::parse(sent) == document) << sent;
    EXPECT_TRUE(Json::accept(sent)) << "an earlier release could not read " << sent;
    EXPECT_EQ(name_text::from_unicode(name_text::to_unicode(name)), name);
  }
}

TEST(Names, AreUnchangedIfTheyAreUtf8) {
  const Json document = {{"name", "M\u00fcller \U0001F480 \U0010FCFC \\udcfc"}};
  EXPECT_EQ(json_bytes::encode(document), document.dump());
  EXPECT_EQ(json_bytes::parse(document.dump()), document);
  EXPECT_EQ(json_bytes::parse(R"("\ud83d\udc80")"), "\U0001F480");
}

TEST(Names, AreEscapedAsEachFormOfOutputNeeds) {
  const Json row = {{"name", "/M\xfcller\n\x1b[2J\xc2\x9b\\"},
                    {"id", 0},
                    {"bytes", 0},
                    {"files", 0},
                    {"directories", 0}};
  const auto shows = [&](const char* option, std::string_view expected) {
    const Ran ran =
        run({option, "volume", "quota", "v", "list"}, {success({{"rows", Json::array({row})}})});
    EXPECT_TRUE(ran.out.contains(expected)) << ran.out << ran.err;
  };
  shows("--mode=script", "\n/M\xfcller\\012\\033[2J\\302\\233\\ ");
  shows("--json", "\"/M\\udcfcller\\n\\u001b[2J\xc2\x9b\\\\\"");
  shows("--xml", "<path>/M\U0010FCFCller\n\U0010FC1B[2J\xc2\x9b\\</path>");
}

}  // namespace
}  // namespace ashlar::cli::test
