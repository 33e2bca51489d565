#include <fstream>
#include <string>

#include "cli/shell/session.h"
#include "tests/lib/places.h"
#include "tests/unit/cli/sample_kit.h"

namespace ashlar::cli::test {
namespace {

// Scripts depend on the types, on the order of members, and on empty lists being present.
TEST(JsonOutput, KeepsTheRecordedTypesAndOrder) {
  std::ifstream file(places::source("tests/data/json-output.txt"));
  int documents = 0;
  for (std::string command, data, expected;
       std::getline(file, command) && std::getline(file, data) && std::getline(file, expected);
       ++documents) {
    const Ran ran = run(split_words("--mode=script " + command), {success(Json::parse(data))});
    EXPECT_EQ(ran.out, nlohmann::ordered_json::parse(expected).dump(2) + "\n") << command;
  }
  EXPECT_GT(documents, 50);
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
