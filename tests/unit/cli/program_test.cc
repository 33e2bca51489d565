#include "cli/program.h"

#include "cli/shell/words.h"
#include "tests/unit/cli/sample_kit.h"

namespace ashlar::cli::test {
namespace {

Json volumes(std::initializer_list<const char*> names) {
  return {{"volumes", std::vector<std::string>(names.begin(), names.end())}};
}

TEST(Options, AreRefusedWhenUnknownOrBad) {
  for (const char* sample : {"option-unknown.txt", "option-bad-mode.txt", "option-bad-loglevel.txt",
                             "option-bad-timeout.txt", "option-remote-host-timeout.txt"})
    EXPECT_TRUE(expect_sample(sample).requests.empty());
}

TEST(Options, MayStandAnywhereAmongTheWords) {
  expect_sample(
      "option-position.txt",
      {success(volumes({"arb", "disp", "dist", "distdisp", "distrep", "og", "qv", "rep3"}))});
}

TEST(Options, EndAtADoubleDash) {
  expect_sample(
      "word-double-dash.txt",
      {success(volumes({"arb", "disp", "dist", "distdisp", "distrep", "og", "qv", "rep3"}))});
}

TEST(Options, AreNotLookedForInGeoReplicationConfig) {
  const Ran ran =
      run({"volume", "geo-replication", "v", "h::s", "config", "rsync-options", "--xml"},
          {refusal("no")});
  ASSERT_EQ(ran.requests.size(), 1U);
  EXPECT_EQ(ran.requests[0].args.at("words").back(), "--xml");
}

TEST(Options, ShowPlacesAndHelp) {
  for (const char* sample :
       {"option-help.txt", "option-print-logdir.txt", "option-print-statedumpdir.txt"})
    expect_sample(sample);
}

TEST(Options, ShowTheVersionThatToolsLookFor) {
  const Ran ran = run({"--version"});
  EXPECT_TRUE(ran.out.starts_with("glusterfs 10.3\n")) << ran.out;
  EXPECT_EQ(ran.exit_code, 0);
}

TEST(Options, SetTheTimeoutOfARequest) {
  EXPECT_EQ(run({"--timeout=7", "volume", "list"}, {success(volumes({}))}).timeouts_s.at(0), 7);
  EXPECT_EQ(run({"volume", "list"}, {success(volumes({}))}).timeouts_s.at(0), 120);
  EXPECT_EQ(run({"volume", "heal", "v"}, {refusal("no")}).timeouts_s.at(0), 600);
}

TEST(Program, SaysThatGlusterdIsNotThere) {
  for (const char* sample :
       {"glusterd-not-running.txt", "glusterd-not-running.xml",
        "glusterd-not-running-peer-status.txt", "glusterd-not-running-peer-status.xml"})
    expect_sample(sample);
}

TEST(Program, SaysThatTheRequestTimedOut) {
  const Ran ran = run({"volume", "list"}, {fail(Errno::timedout)});
  EXPECT_EQ(ran.out, "Error : Request timed out\n");
  EXPECT_EQ(ran.exit_code, 1);
}

TEST(Program, SaysWhichFieldOfABadReplyIsWrong) {
  const Ran ran = run({"volume", "list"}, {success({{"volumes", 3}})});
  EXPECT_NE(ran.err.find("\"volumes\" is not a list"), std::string::npos) << ran.err;
  EXPECT_EQ(ran.exit_code, 1);
}

TEST(Program, FailsSilentlyWhereARemoteDaemonRefusesChanges) {
  const Ran ran = run({"--remote-host=node2", "system::", "getspec", "v"}, {refusal("", 0)});
  EXPECT_EQ(ran.printed(), "");
  EXPECT_EQ(ran.exit_code, 1);
}

TEST(Program, DoesNothingForQuit) { expect_sample("quit.txt"); }

TEST(Interactive, EndsAtTheEndOfInput) { expect_sample("interactive-eof.txt"); }
TEST(Interactive, ShowsHelpFromAPipe) { expect_sample("interactive-piped-help.txt"); }

TEST(Interactive, StopsAtTheFirstFailureOfAPipe) {
  // The sample holds standard error apart, so the warning of the first command stands last.
  expect_sample("interactive-piped.txt",
                {success(volumes({})), success({{"peers", Json::array()}})});
}

TEST(Interactive, GoesOnAfterAnErrorAtATerminal) {
  const Ran ran =
      run({}, {success(volumes({"v"}))}, {"foo", "", "volume list", "quit", "never"}, true);
  EXPECT_EQ(ran.exit_code, 0);
  EXPECT_NE(ran.out.find("unrecognized word: foo (position 0)"), std::string::npos);
  EXPECT_NE(ran.out.find("gluster> v\n"), std::string::npos) << ran.out;
}

TEST(Interactive, ImpliesScriptModeInAPipe) {
  const Ran ran = run({}, {success()}, {"volume stop v"});
  EXPECT_EQ(ran.out, "volume stop: v: success\n");
}

TEST(Interactive, TakesOptionsForOneLine) {
  const Ran ran = run({}, {success(volumes({"v"})), success(volumes({"v"}))},
                      {"volume list --xml", "volume list"});
  EXPECT_NE(ran.out.find("</cliOutput>\nv\n"), std::string::npos) << ran.out;
}

TEST(Help, ShowsTheIndex) { expect_sample("help.txt"); }

TEST(Help, ListsEveryCommandOfItsGroupInOrder) {
  for (const char* group : {"peer", "volume", "snapshot", "global", "system::"}) {
    const Ran ran = run({group, "help"});
    EXPECT_EQ(ran.exit_code, 0);
    std::vector<std::string> lines;
    std::istringstream stream(ran.out);
    for (std::string line; std::getline(stream, line);)
      if (line.find(" - ") != std::string::npos && !line.starts_with(" ")) lines.push_back(line);
    EXPECT_FALSE(lines.empty()) << group;
    EXPECT_TRUE(std::is_sorted(lines.begin(), lines.end())) << group;
  }
}

/// The same lines as GlusterFS's, up to the description, which is our own.
TEST(Help, HasThePatternsOfGlusterfs) {
  const auto patterns = [](const std::string& text) {
    std::string kept;
    std::istringstream stream(text);
    for (std::string line; std::getline(stream, line);)
      kept += line.substr(0, line.find(" - ")) + "\n";
    return kept;
  };
  for (const char* file :
       {"help-all.txt", "peer-help.txt", "volume-help.txt", "bitrot-help.txt", "quota-help.txt",
        "snapshot-help.txt", "global-help.txt", "system-help.txt"}) {
    const Sample sample = load_sample(file);
    EXPECT_EQ(patterns(run(sample.arguments).out), patterns(sample.printed)) << file;
  }
}

}  // namespace
}  // namespace ashlar::cli::test
