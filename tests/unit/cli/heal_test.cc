// volume heal against recorded runs.
#include "sample_kit.h"

namespace ashlar::cli::test {
namespace {

Answer counts(const std::vector<std::string>& bricks, std::size_t counted) {
  Json list = Json::array();
  for (std::size_t i = 0; i < bricks.size(); ++i) {
    Json one = {{"name", bricks[i]}};
    if (i < counted) one["count"] = 0;
    list.push_back(one);
  }
  return success({{"bricks", list}});
}

const std::vector<std::string> rep3 = {"node1:/bricks/rep3/b1", "node2:/bricks/rep3/b2",
                                       "node3:/bricks/rep3/b3"};
const std::vector<std::string> distrep = {"node1:/bricks/distrep/b1", "node2:/bricks/distrep/b2",
                                          "node3:/bricks/distrep/b3", "node1:/bricks/distrep/b4",
                                          "node2:/bricks/distrep/b5", "node3:/bricks/distrep/b6"};

TEST(VolumeHeal, LaunchesAndSwitches) {
  expect_sample("3node-heal.txt", {success()});
  expect_sample("3node-heal-full.txt", {success()});
  const Ran enable = expect_sample("3node-heal-enable.txt", {success()});
  EXPECT_EQ(enable.requests.at(0).args["words"], Json({"enable"}));
  expect_sample("3node-heal-disable-disp.txt", {success()});
  expect_sample("volume-heal-granular-enable.txt", {success()});
  expect_sample("volume-heal-granular-disable.txt", {success()});
  expect_sample("volume-heal-granular-enable-again.xml", {success()});
}

TEST(VolumeHeal, SaysWhyNot) {
  expect_sample("3node-heal-dist.txt", {refusal("Self-heal-daemon is disabled. Heal will not be "
                                                "triggered on volume dist")});
  expect_sample("3node-heal-enable-dist.txt", {refusal("operation failed")});
  expect_sample("volume-heal-notstarted.txt", {refusal("Volume rep3 is not started.")});
  expect_sample("novol-heal.txt", {refusal("Volume nosuch does not exist")});
  expect_sample("novol-heal.xml", {refusal("Volume nosuch does not exist")});
  expect_sample("novol-heal-full.txt", {refusal("Volume nosuch does not exist")});
  expect_sample(
      "3node-heal-count-disp.txt",
      {refusal("This command is supported for only volume of replicated type. Volume disp "
               "is not of type replicate")});
}

TEST(VolumeHeal, RefusalsOfTheToolHaveItsFormAndExitCodes) {
  expect_sample("volume-heal-info-notstarted.txt",
                {refusal("rep3: Not able to fetch volfile from glusterd", 5, -251)});
  expect_sample("volume-heal-info-notstarted.xml",
                {refusal("rep3: Not able to fetch volfile from glusterd", 5, -251)});
  expect_sample("novol-heal-info.txt", {refusal("Volume nosuch does not exist", 2, -254)});
  expect_sample("novol-heal-info.xml", {refusal("Volume nosuch does not exist", 2, -254)});
  const std::string kinds =
      "This command is supported for only volumes of replicate/disperse type. "
      "Volume dist is not of type replicate/disperse";
  expect_sample("3node-heal-info-dist.txt", {refusal(kinds, 22, -234)});
  expect_sample("3node-heal-info-dist.xml", {refusal(kinds, 22, -234)});
  expect_sample(
      "volume-heal-granular-nonreplicate.txt",
      {refusal("This command is supported for only volumes of replicate type. Volume dist "
               "is not of type replicate",
               22, -234)});
}

TEST(VolumeHeal, CountsEntries) {
  expect_sample("3node-heal-count.txt", {counts(rep3, 3)});
  expect_sample("3node-heal-count.xml", {counts(rep3, 3)});
  expect_sample("3node-heal-count-replica.txt", {counts(distrep, 3)});
  expect_sample("3node-heal-count-replica-bad.txt", {counts(distrep, 0)});
}

TEST(VolumeHeal, TellsOfABrickThatIsAway) {
  const Json brick = {{"name", "h:/b"}, {"status", "Brick is not connected"}};
  EXPECT_EQ(
      run({"volume", "heal", "v", "statistics", "heal-count"},
          {success({{"bricks", Json::array({brick})}})})
          .out,
      "Gathering count of entries to be healed on volume v has been successful \n\nBrick h:/b\n"
      "Status: Brick is not connected\nNo gathered input for this brick\n");
}

/// The crawls of the recorded run: times of day, with FULL among them.
Json crawls(const std::vector<std::string>& times, std::size_t full) {
  Json list = Json::array();
  for (std::size_t i = 0; i < times.size(); ++i) {
    const std::string time = "Sun Nov 22 " + times[i] + " 2026";
    list.push_back({{"start", time},
                    {"end", time},
                    {"in_progress", false},
                    {"type", i == full ? "FULL" : "INDEX"},
                    {"healed", 0},
                    {"split_brain", 0},
                    {"failed", 0}});
  }
  return list;
}

TEST(VolumeHeal, ListsCrawls) {
  const auto brick = [](const char* host, const std::vector<std::string>& times,
                        std::size_t full = 99) {
    return Json{{"host", host}, {"crawls", crawls(times, full)}};
  };
  const Json bricks = Json::array(
      {brick("node1", {"06:58:19", "06:58:21", "06:59:12", "06:59:13", "06:59:14"}),
       brick("node2", {"06:58:19", "06:59:12", "06:59:13", "06:59:15"}),
       brick("node3", {"06:58:19", "06:59:12", "06:59:13", "06:59:13", "06:59:15"}, 3)});
  expect_sample("3node-heal-statistics.txt", {success({{"bricks", bricks}})});
}

Json settled(const std::vector<std::pair<std::string, std::string>>& files) {
  Json list = Json::array();
  for (const auto& [name, failure] : files) {
    list.push_back({{"name", name}});
    if (!failure.empty()) list.back()["failure"] = failure;
  }
  return {{"files", list}};
}

TEST(VolumeHeal, TellsOfSplitBrainsThatItEnded) {
  expect_sample("3node-heal-sb-bigger.txt", {success(settled({{"/sb1", ""}}))});
  expect_sample("3node-heal-sb-source-file.txt", {success(settled({{"/sb3", ""}}))});
  expect_sample("3node-heal-sb-source.txt",
                {success(settled({{"gfid:610065f6-ebde-4d5c-b9e4-a53e03de0f5f", ""},
                                  {"gfid:5cde2dfa-660a-43f9-baec-42463270caad", ""}}))});
}

TEST(VolumeHeal, TellsWhyASplitBrainStays) {
  expect_sample("3node-heal-sb-mtime.txt",
                {success(settled({{"/sb2", "No difference in mtime"}}))});
  const std::string healthy = "File not in split-brain";
  expect_sample("3node-heal-sb-notsb.txt", {success(settled({{"/d/f9", healthy}}))});
  expect_sample("3node-heal-sb-xml.xml", {success(settled({{"/sb4", healthy}}))});
  expect_sample("3node-heal-sb-missing.txt",
                {refusal("Lookup failed on /nofile:No such file or directory.", 2, -22)});
  expect_sample(
      "3node-heal-sb-badbrick.txt",
      {refusal("\"node1:/bricks/none\"- No such brick available in the volume.", 22, -1)});
}

// --- info ---------------------------------------------------------------------------------------

struct Entry {
  const char* gfid;
  const char* path;
};
const std::vector<std::string> nodes = {"8751a1df-5dd7-4c9c-9691-2a7669e4ef3b",
                                        "cedf4d33-c9b6-4efa-adf4-2f99300ed4cd",
                                        "18e71760-bd4b-46a3-ae72-a06ab4816e1c"};
const std::vector<Entry> pending = {{"7c0c05c3-3387-462e-bd37-878111016944", "/newdir"},
                                    {"00000000-0000-0000-0000-000000000001", "/"},
                                    {"500448ae-8d84-4334-9ee9-922d23f321b4", "/newfile"},
                                    {"2612484c-af09-4900-9543-436abec3de98", "/d/f3"},
                                    {"19d68c3e-d291-4ee0-b10d-bff051812037", "/d/f2"},
                                    {"292a3597-ee5e-43c0-bd9b-53d9be0ec01a", "/d/f1"}};
const std::vector<Entry> split = {{"610065f6-ebde-4d5c-b9e4-a53e03de0f5f", "/sb4"},
                                  {"91d3bc57-ef25-48b9-915d-d9246c7c6707", "/sb3"},
                                  {"5cde2dfa-660a-43f9-baec-42463270caad", "/sb2"},
                                  {"1eab8bed-1695-425b-a8ec-5a675135c27c", "/sb1"}};

Json heals(std::size_t brick, const std::vector<Entry>& entries, const char* state,
           bool by_gfid = false) {
  Json one = {{"name", rep3[brick]}, {"host_uuid", nodes[brick]}, {"entries", Json::array()}};
  for (const Entry& entry : entries) {
    const std::string path = by_gfid ? std::string("<gfid:") + entry.gfid + ">" : entry.path;
    one["entries"].push_back({{"gfid", entry.gfid}, {"path", path}, {"state", state}});
  }
  return one;
}
Json away(std::size_t brick) {
  return {{"name", rep3[brick]}, {"host_uuid", nodes[brick]}, {"status", "Brick is not connected"}};
}
Answer info(const Json& first, const Json& second, const Json& third) {
  return success({{"bricks", {first, second, third}}});
}
Answer clean() { return info(heals(0, {}, ""), heals(1, {}, ""), heals(2, {}, "")); }

TEST(VolumeHealInfo, ListsWhatIsPending) {
  const Answer down = info(heals(0, pending, "heal"), heals(1, pending, "heal"), away(2));
  const Ran ran = expect_sample("3node-heal-info-brick-down.txt", {down});
  EXPECT_EQ(ran.requests.at(0).op, "volume-heal-info");
  expect_sample("3node-heal-info-brick-down.xml", {down});
  expect_sample("3node-heal-info-summary-brick-down.txt", {down});
  expect_sample("3node-heal-info-split-brick-down.txt", {down});
  expect_sample("3node-heal-info-split-brick-down.xml", {down});
  const Answer up = info(heals(0, pending, "heal"), heals(1, pending, "heal"), heals(2, {}, ""));
  expect_sample("3node-heal-info-pending.txt", {up});
  expect_sample("3node-heal-info-pending.xml", {up});
  expect_sample("3node-heal-info-summary-pending.txt", {up});
  expect_sample("3node-heal-info-summary-pending.xml", {up});
  expect_sample("3node-heal-info-nolog.txt", {up});
}

TEST(VolumeHealInfo, CountsEntriesThatAreNotListed) {
  Json brick = heals(0, pending, "heal");
  brick["counts"] = {{"heal", 200000}, {"split-brain", 7}};
  const Answer answer = info(brick, heals(1, {}, ""), away(2));
  const Ran all = run({"volume", "heal", "v", "info"}, {answer});
  EXPECT_TRUE(all.out.contains("Number of entries: 200007\n")) << all.out;
  EXPECT_TRUE(all.err.contains(" of the 200007 entries of brick ")) << all.err;
  const Ran summary = run({"volume", "heal", "v", "info", "summary"}, {answer});
  EXPECT_EQ(summary.requests.at(0).args.at("list"), "none");
  EXPECT_TRUE(summary.out.contains("Number of entries in split-brain: 7\n")) << summary.out;
  EXPECT_EQ(summary.err, "");
}

TEST(VolumeHealInfo, ListsSplitBrain) {
  const Answer answer = info(heals(0, split, "split-brain", true), heals(1, split, "split-brain"),
                             heals(2, split, "split-brain"));
  expect_sample("3node-heal-info-split.txt", {answer});
  expect_sample("3node-heal-info-split.xml", {answer});
  expect_sample("3node-heal-info-splitbrain.txt", {answer});
  expect_sample("3node-heal-info-splitbrain.xml", {answer});
  expect_sample("3node-heal-info-summary-split.txt", {answer});
  expect_sample("3node-heal-info-summary-split.xml", {answer});
}

TEST(VolumeHealInfo, OfACleanVolumeIsShort) {
  expect_sample("3node-heal-info-clean.txt", {clean()});
  expect_sample("3node-heal-info-clean.xml", {clean()});
  expect_sample("3node-heal-info-splitbrain-clean.txt", {clean()});
  expect_sample("3node-heal-info-summary-clean.txt", {clean()});
  expect_sample("3node-heal-info-summary-clean.xml", {clean()});
}

TEST(VolumeHealInfo, MarksWhatHealsNow) {
  const Json brick = {
      {"name", "h:/b"},
      {"host_uuid", nodes[0]},
      {"entries", {{{"gfid", "x"}, {"path", "/f"}, {"state", "possibly-healing"}}}}};
  const Json data = {{"bricks", Json::array({brick})}};
  EXPECT_EQ(
      run({"volume", "heal", "v", "info"}, {success(data)}).out,
      "Brick h:/b\n/f - Possibly undergoing heal\nStatus: Connected\nNumber of entries: 1\n\n");
}

TEST(VolumeHeal, TakesTheWordsOfItsFormsOnly) {
  expect_sample("3node-heal-badword.txt");
  expect_sample("3node-heal-failed.txt");
  expect_sample("3node-heal-info-badword.txt");
  using Line = std::vector<std::string>;
  for (const Line& words : {Line{"statistics", "heal-count", "replica"}, Line{"statistics", "x"},
                            Line{"split-brain", "bigger-file"}, Line{"granular-entry-heal", "on"},
                            Line{"full", "full"}}) {
    Line line = {"volume", "heal", "v"};
    line.insert(line.end(), words.begin(), words.end());
    EXPECT_TRUE(run(line).requests.empty()) << words[0];
  }
  EXPECT_EQ(run({"volume", "heal", "v", "split-brain", "source-brick", "h:/b"}, {success()})
                .requests.size(),
            1u);
}

}  // namespace
}  // namespace ashlar::cli::test
