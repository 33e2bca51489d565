#include "volfiles/volfile.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <sstream>

#include "tests/lib/places.h"
#include "volfiles/text_file.h"

namespace ashlar {
namespace {

namespace fs = std::filesystem;

Volfile parsed(std::string_view text) {
  Result<Volfile> volfile = parse_volfile(text, "test.vol");
  if (!volfile) {
    ADD_FAILURE() << describe(volfile.error());
    return {};
  }
  return *std::move(volfile);
}

std::string error_of(std::string_view text) {
  const Result<Volfile> volfile = parse_volfile(text, "test.vol");
  if (volfile) return "no error";
  EXPECT_EQ(volfile.error().code, Errno::inval);
  return volfile.error().detail;
}

constexpr std::string_view two_volumes =
    "volume a\n"
    "    type debug/sink\n"
    "    option d 1\n"
    "end-volume\n"
    "\n"
    "volume b\n"
    "    type debug/io-stats\n"
    "    option log-level INFO\n"
    "    subvolumes a\n"
    "end-volume\n";

TEST(Volfile, ReadsNameTypeOptionsSubvolumesAndLine) {
  const Volfile volfile = parsed(two_volumes);
  ASSERT_EQ(volfile.volumes.size(), 2u);
  const VolumeBlock& top = volfile.volumes[1];
  EXPECT_EQ(top.name, "b");
  EXPECT_EQ(top.type, "debug/io-stats");
  EXPECT_EQ(top.options, (std::vector<VolfileOption>{{"log-level", "INFO"}}));
  EXPECT_EQ(top.subvolumes, std::vector<std::string>{"a"});
  EXPECT_EQ(top.line, 6u);
}

TEST(Volfile, LineStructureMeansNothing) {
  const std::string canonical(two_volumes);
  EXPECT_EQ(print_volfile(parsed("volume a type debug/sink option d 1 end-volume volume b type "
                                 "debug/io-stats option log-level INFO subvolumes a end-volume")),
            canonical);
  EXPECT_EQ(
      print_volfile(parsed("# leading comment\nvolume\n a # trailing\n type debug/sink option "
                           "d 1\nend-volume\n\nvolume b type\n debug/io-stats option\n "
                           "log-level\n INFO # c\n subvolumes\n a\nend-volume")),
      canonical);
  std::string crlf;
  for (const char c : two_volumes) crlf += c == '\n' ? std::string("\r\n") : std::string(1, c);
  EXPECT_EQ(print_volfile(parsed(crlf)), canonical);
}

TEST(Volfile, QuotesKeepBlanksKeywordsAndEscapes) {
  const Volfile volfile = parsed(
      "volume \"a b\" type \"debug/sink\" option d \"volume\" end-volume\n"
      "volume b type x/y option unique-id \"hello \\\"x\\\" \\\\ \\n # y\" option e \"x\ny\"\n"
      "option back \"a\\`b\" option bare c\\`d option empty \"\" subvolumes \"a b\" end-volume");
  ASSERT_EQ(volfile.volumes.size(), 2u);
  EXPECT_EQ(volfile.volumes[0].name, "a b");
  EXPECT_EQ(*volfile.volumes[0].option("d"), "volume");
  EXPECT_EQ(*volfile.volumes[1].option("unique-id"), "hello \"x\" \\ \n # y");
  EXPECT_EQ(*volfile.volumes[1].option("e"), "xy") << "a raw line break inside quotes is dropped";
  EXPECT_EQ(*volfile.volumes[1].option("back"), "a`b");
  EXPECT_EQ(*volfile.volumes[1].option("bare"), "c`d");
  EXPECT_EQ(*volfile.volumes[1].option("empty"), "");
  EXPECT_EQ(print_volfile(parsed(print_volfile(volfile))), print_volfile(volfile));
}

TEST(Volfile, HashInsideAWordIsNotAComment) {
  const Volfile volfile = parsed("volume a#1 type debug/sink option d x#y #z\n end-volume");
  ASSERT_EQ(volfile.volumes.size(), 1u);
  EXPECT_EQ(volfile.volumes[0].name, "a#1");
  EXPECT_EQ(*volfile.volumes[0].option("d"), "x#y");
}

TEST(Volfile, OptionsMayFollowSubvolumesAndTheLastOfOneNameWins) {
  const Volfile volfile = parsed(
      "volume a type debug/sink option d 1 end-volume\n"
      "volume b type t/t option k one option l 1 subvolumes a option k two end-volume");
  ASSERT_EQ(volfile.volumes.size(), 2u);
  EXPECT_EQ(volfile.volumes[1].options, (std::vector<VolfileOption>{{"k", "two"}, {"l", "1"}}));
}

TEST(Volfile, BackTicksInCommentsAreJustText) {
  EXPECT_EQ(parsed("# `rm -rf /`\nvolume a type t/t option d 1 end-volume").volumes.size(), 1u);
}

struct BadCase {
  const char* name;
  const char* text;
  const char* place;     // how the message starts
  const char* contains;  // culprit and expectation
};

class BadVolfile : public testing::TestWithParam<BadCase> {};

TEST_P(BadVolfile, IsRefusedWithPlaceAndExpectation) {
  const std::string error = error_of(GetParam().text);
  EXPECT_TRUE(error.starts_with(GetParam().place)) << error;
  EXPECT_NE(error.find(GetParam().contains), std::string::npos) << error;
}

const BadCase bad_cases[] = {
    {"UppercaseKeyword", "VOLUME a\n type t/t\n option d 1\nend-volume\n",
     "test.vol:1:1:", "unexpected \"VOLUME\", expected \"volume\""},
    {"Empty", "", "test.vol:1:1:", "unexpected end of file, expected \"volume\""},
    {"OnlyComment", "# x\n", "test.vol:2:1:", "end of file"},
    {"NeitherOptionNorSubvolume", "volume a\n type t/t\nend-volume\n",
     "test.vol:3:1:", "at least one \"option\" or \"subvolumes\" in volume \"a\""},
    {"BackTick", "volume `echo a`\n", "test.vol:1:8:", "back-tick"},
    {"BackTickInQuotes", "volume \"x`y\"", "test.vol:1:10:", "back-tick"},
    {"BackTickInWord", "volume x`y`", "test.vol:1:9:", "back-tick"},
    {"DuplicateVolume",
     "volume a\n type t/t\n option d 1\nend-volume\nvolume a\n type t/t\nend-volume\n",
     "test.vol:5:8:", "volume \"a\" is already defined in line 1"},
    {"UndefinedSubvolume", "volume b\n type t/t\n subvolumes zz\nend-volume\n",
     "test.vol:3:13:", "subvolume \"zz\" of volume \"b\" is not defined before it"},
    {"ItselfAsSubvolume", "volume b type t/t subvolumes b end-volume",
     "test.vol:1:30:", "not defined before it"},
    {"RepeatedSubvolume",
     "volume a type t/t option d 1 end-volume\nvolume b type t/t subvolumes a a end-volume",
     "test.vol:2:32:", "names subvolume \"a\" twice"},
    {"NoType", "volume b\n option x y\nend-volume\n", "test.vol:2:2:", "expected \"type\""},
    {"TypeTwice", "volume b\n type t/t\n option x y\n type t/t\nend-volume\n",
     "test.vol:4:2:", "unexpected \"type\""},
    {"NoEnd", "volume b\n type t/t\nvolume c\n", "test.vol:3:1:", "\"end-volume\" in volume \"b\""},
    {"EndOfFileInBody", "volume b type t/t option a b", "test.vol:1:29:", "end of file"},
    {"OptionWithoutValue", "volume b\n type t/t\n option x\nend-volume\n",
     "test.vol:4:1:", "a value for option \"x\""},
    {"KeywordAsValue", "volume b\n type t/t\n option x volume\nend-volume\n",
     "test.vol:3:11:", "needs quotes"},
    {"KeywordAsName", "volume option\n", "test.vol:1:8:", "the volume's name"},
    {"SubvolumesTwice",
     "volume a type t/t option d 1 end-volume\nvolume b\n type t/t\n subvolumes a\n subvolumes "
     "a\nend-volume\n",
     "test.vol:5:2:", "\"subvolumes\" stands twice in volume \"b\""},
    {"SubvolumesWithoutName", "volume b\n type t/t\n subvolumes\nend-volume\n",
     "test.vol:4:1:", "at least one name after \"subvolumes\""},
    {"BackslashInWord", "volume a\\b\n",
     "test.vol:1:9:", "backslash is only allowed inside quotes"},
    {"OpenQuote", "volume \"a\n", "test.vol:1:8:", "never closed"},
    {"OpenQuoteAfterBackslash", "volume \"a\\", "test.vol:1:8:", "never closed"},
    {"ControlBytesInTheMessage", "vol\x01ume a", "test.vol:1:1:", "vol\\x01ume"},
};

INSTANTIATE_TEST_SUITE_P(Volfile, BadVolfile, testing::ValuesIn(bad_cases),
                         [](const auto& param) { return std::string(param.param.name); });

TEST(Volfile, RefusesNulBytes) {
  using namespace std::string_view_literals;
  EXPECT_NE(error_of("volume a\0b"sv).find("NUL"), std::string::npos);
  EXPECT_NE(error_of("volume \"a\0b\""sv).find("NUL"), std::string::npos);
  EXPECT_NE(error_of("volume \"a\\\0b\""sv).find("NUL"), std::string::npos);
}

TEST(Volfile, RefusesTextsThatAreTooLarge) {
  const std::string text(volfile_bytes_max + 1, ' ');
  EXPECT_EQ(parse_volfile(text, "big.vol").error().code, Errno::toobig);
}

TEST(Volfile, LimitsTheDepthAndTheNumberOfTranslators) {
  std::string deep = "volume v0 type t/t option d 1 end-volume\n", wide;
  for (int i = 1; i < 128; ++i) {
    deep += "volume v" + std::to_string(i) + " type t/t subvolumes v" + std::to_string(i - 1) +
            " end-volume\n";
  }
  EXPECT_EQ(select_root(parsed(deep), "")->volumes.size(), 128u);
  EXPECT_EQ(error_of(deep + "volume x type t/t subvolumes v127 end-volume"),
            "test.vol:129:30: volume \"x\" makes the graph more than 128 translators deep");
  for (int i = 0; i <= 16384; ++i)
    wide += "volume v" + std::to_string(i) + " type t/t option d 1 end-volume\n";
  EXPECT_EQ(error_of(wide), "test.vol:16385:1: a volfile may define at most 16384 volumes");
}

TEST(Volfile, IsReadAsEditorsSaveIt) {
  const Volfile volfile =
      parsed("\xef\xbb\xbfvolume a\r\n type t/t\r\n option d \"x\r\ny\"\r\nend-volume\r\n");
  EXPECT_EQ(*volfile.volumes.at(0).option("d"), "xy");
  EXPECT_EQ(error_of("\xff\xfev"), "test.vol: the file is in UTF-16; save it as UTF-8");
}

TEST(Volfile, ReadingStopsAtTheSizeLimit) {
  EXPECT_EQ(read_volfile_text("/dev/zero").error().code, Errno::toobig);
  EXPECT_EQ(read_volfile_text("/").error().code, Errno::isdir);
}

constexpr std::string_view forest =
    "volume a type t/t option d 1 end-volume\n"
    "volume c type t/t option d 1 end-volume\n"
    "volume m type t/t subvolumes a end-volume\n"
    "volume top type t/t subvolumes m end-volume\n";

std::string names(const Volfile& volfile) {
  std::string out;
  for (const VolumeBlock& block : volfile.volumes) out += block.name + " ";
  return out;
}

TEST(SelectRoot, TakesTheLastVolumeAndDropsWhatItDoesNotReach) {
  EXPECT_EQ(names(*select_root(parsed(forest), "")), "a m top ");
}

TEST(SelectRoot, TakesANamedVolume) {
  EXPECT_EQ(names(*select_root(parsed(forest), "m")), "a m ");
  EXPECT_EQ(names(*select_root(parsed(forest), "c")), "c ");
}

TEST(SelectRoot, NamesTheVolumeItDoesNotFind) {
  const Result<Volfile> graph = select_root(parsed(forest), "nope");
  ASSERT_FALSE(graph);
  EXPECT_EQ(graph.error().code, Errno::noent);
  EXPECT_NE(graph.error().detail.find("\"nope\""), std::string::npos);
  EXPECT_EQ(select_root({}, "").error().code, Errno::noent);
}

TEST(SelectRoot, RefusesChildrenThatFollowTheirParent) {
  const Volfile loop{{{.name = "a", .type = "t/t", .subvolumes = {"b"}},
                      {.name = "b", .type = "t/t", .subvolumes = {"a"}}}};
  EXPECT_EQ(select_root(loop, "").error().code, Errno::inval);
}

std::vector<std::string> recorded_volfiles() {
  std::vector<std::string> paths;
  for (const auto& entry :
       fs::recursive_directory_iterator(places::source("tests/data/glusterfs-10.3/volfiles"))) {
    if (entry.path().extension() == ".vol") {
      paths.push_back(
          fs::relative(entry.path(), places::source("tests/data/glusterfs-10.3/volfiles")));
    }
  }
  std::ranges::sort(paths);
  return paths;
}

class RecordedVolfile : public testing::TestWithParam<std::string> {};

TEST_P(RecordedVolfile, PrintsBackByteForByte) {
  std::ifstream file(fs::path(places::source("tests/data/glusterfs-10.3/volfiles")) / GetParam());
  std::stringstream content;
  content << file.rdbuf();
  std::string text = content.str();
  // The first line of some samples says which command led to them; glusterd did not write it.
  if (text.starts_with('#')) text.erase(0, text.find('\n') + 1);
  EXPECT_FALSE(text.empty());
  EXPECT_EQ(print_volfile(parsed(text)), text);
}

INSTANTIATE_TEST_SUITE_P(Volfile, RecordedVolfile, testing::ValuesIn(recorded_volfiles()),
                         [](const auto& param) {
                           std::string name = param.param;
                           for (char& c : name) c = std::isalnum(c) != 0 ? c : '_';
                           return name;
                         });

}  // namespace
}  // namespace ashlar
