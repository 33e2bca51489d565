#include "cli/render/json.h"

#include <libxml/parser.h>
#include <libxml/tree.h>

#include <filesystem>

#include "tests/lib/places.h"
#include "tests/unit/cli/sample_kit.h"

namespace ashlar::cli::test {
namespace {

/// How many texts a document has, in elements without others and in attributes.
std::size_t leaves(const xmlNode* node) {
  std::size_t count = 0, elements = 0;
  for (const xmlAttr* one = node->properties; one != nullptr; one = one->next) ++count;
  for (const xmlNode* child = node->children; child != nullptr; child = child->next)
    if (child->type == XML_ELEMENT_NODE) {
      count += leaves(child);
      ++elements;
    }
  return count + (elements == 0 ? 1 : 0);
}

std::size_t leaves(const Json& value) {
  if (!value.is_structured() || value.empty()) return 1;
  std::size_t count = 0;
  for (const Json& one : value) count += leaves(one);
  return count;
}

// Nothing may get lost because a name comes twice.
TEST(JsonOutput, HasAllThatTheRecordedDocumentsHave) {
  int documents = 0;
  for (const auto& file :
       std::filesystem::directory_iterator(places::source("tests/data/glusterfs-10.3/cli"))) {
    if (file.path().extension() != ".xml") continue;
    const std::string printed = load_sample(file.path().filename().string()).printed;
    const std::string xml = printed.substr(0, printed.find("\n--- stderr"));
    if (!xml.starts_with("<?xml")) continue;  // commands that print text even with --xml
    ++documents;
    const Json json = Json::parse(json_of_xml(xml), nullptr, false);
    ASSERT_TRUE(json.is_object()) << file.path();
    const std::unique_ptr<xmlDoc, void (*)(xmlDocPtr)> document(
        xmlReadMemory(xml.data(), static_cast<int>(xml.size()), nullptr, nullptr,
                      XML_PARSE_NOERROR | XML_PARSE_RECOVER),
        xmlFreeDoc);
    // Lists that are empty are told, too.
    EXPECT_GE(leaves(json), leaves(xmlDocGetRootElement(document.get()))) << file.path() << json;
    const bool has_envelope = xml.find("<cliOutput>") != std::string::npos;
    EXPECT_EQ(json.contains("opRet") && json["opRet"].is_number_integer(), has_envelope)
        << file.path();
  }
  EXPECT_GT(documents, 60);
}

struct Row {
  const char* sample;
  const char* pointer;
  Json value;
};

TEST(JsonOutput, HasSensibleTypes) {
  const Row rows[] = {
      {"volume-list.xml", "/volList/count", 21},
      {"volume-list.xml", "/volList/volume/0", "arb"},
      {"volume-info-created-arb.xml", "/volInfo/volumes/volume/0/bricks/brick/2/isArbiter", true},
      {"volume-info-created-arb.xml", "/volInfo/volumes/volume/0/arbiterCount", 1},
      {"volume-info-created-arb.xml", "/volInfo/volumes/volume/0/options/option/0/value", "on"},
      {"volume-info-created-single.xml", "/volInfo/volumes/volume/0/bricks/brick/0/name",
       "solo:/bricks/single/b1"},
      {"empty-volume-info.xml", "/volInfo/volumes/volume", Json::array()},
      {"empty-volume-list.xml", "/volList/volume", Json::array()},
      {"novol-volume-info.xml", "/opErrno", 30806},
      {"novol-volume-info.xml", "/opRet", -1},
      {"3node-heal-info-clean.xml", "/healInfo/bricks/brick/0/file", Json::array()},
      {"3node-heal-info-clean.xml", "/healInfo/bricks/brick/0/status", "Connected"},
      {"3node-heal-info-clean.xml", "/healInfo/bricks/brick/0/numberOfEntries", 0},
      {"3node-heal-info-brick-down.xml", "/healInfo/bricks/brick/2/hostUuid", nullptr},
  };
  for (const Row& row : rows) {
    const Json json = Json::parse(json_of_xml(load_sample(row.sample).printed));
    const Json::json_pointer pointer(row.pointer);
    ASSERT_TRUE(json.contains(pointer)) << row.sample << " " << row.pointer << "\n" << json.dump(2);
    EXPECT_EQ(json[pointer], row.value) << row.sample << " " << row.pointer;
  }
}

TEST(JsonOutput, IsPrintedForEveryCommandAndOutcome) {
  const Ran listed = run({"volume", "list", "--json"}, {success({{"volumes", {"a", "b"}}})});
  EXPECT_EQ(Json::parse(listed.out)["volList"]["volume"], Json({"a", "b"}));
  EXPECT_EQ(listed.exit_code, 0);

  const Ran refused =
      run({"--json", "volume", "info", "v"},
          {refusal("Volume does not exist", cli_protocol::op_errno::no_such_volume)});
  EXPECT_EQ(Json::parse(refused.out)["opErrstr"], "Volume does not exist");
  EXPECT_EQ(refused.exit_code, 1) << "unlike --xml";

  // Without a document of its own, the text.
  const Ran healed = run({"volume", "heal", "v", "full", "--json"}, {success()});
  EXPECT_TRUE(Json::parse(healed.out)["output"].get<std::string>().starts_with("Launching heal"));

  const Ran alone = run({"volume", "list", "--json"});
  EXPECT_EQ(Json::parse(alone.out)["opRet"], -1);
  EXPECT_TRUE(Json::parse(alone.out)["opErrstr"].get<std::string>().starts_with("Connection"));
  EXPECT_EQ(alone.exit_code, 1);

  const Ran help = run(
      {"volume", "set", "help", "--json"},
      {success({{"options", {{{"name", "a.b"}, {"default", nullptr}, {"description", "d"}}}}})});
  EXPECT_EQ(Json::parse(help.out)["option"][0]["name"], "a.b");
}

}  // namespace
}  // namespace ashlar::cli::test
