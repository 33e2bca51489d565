#include "cli/program.h"

#include <algorithm>
#include <set>
#include <sstream>

#include "cli/shell/session.h"
#include "cli/shell/words.h"
#include "tests/unit/cli/sample_kit.h"

namespace ashlar::cli::test {
namespace {

Json volumes(std::initializer_list<const char*> names) {
  return {{"volumes", std::vector<std::string>(names.begin(), names.end())}};
}

std::vector<std::string> lines_of(const std::string& text) {
  std::vector<std::string> lines;
  std::istringstream stream(text);
  for (std::string line; std::getline(stream, line);) lines.push_back(line);
  return lines;
}

/// Expects a help command to print GlusterFS's layout and syntax lines, and `additions` among them.
/// The descriptions are our own and are not compared.
void expect_help_syntax(const std::string& file, const std::vector<std::string>& additions = {}) {
  SCOPED_TRACE(file);
  const Sample sample = load_sample("help-syntax/" + file);
  const Ran ran = run(sample.arguments, {}, sample.input);
  std::vector<std::string> common;
  std::vector<std::string> added;
  for (const std::string& line : lines_of(ran.printed())) {
    const std::string syntax = line.substr(0, line.find(" - "));
    (std::ranges::count(additions, syntax) == 0 ? common : added).push_back(syntax);
  }
  EXPECT_EQ(common, lines_of(sample.printed));
  EXPECT_TRUE(std::ranges::is_permutation(added, additions));
  EXPECT_EQ(ran.exit_code, sample.exit_code);
}

void expect_help_index(const std::string& file) {
  expect_help_syntax(file, {" system:: help           "});
}

TEST(Authorize, AsksForRootSquashAndShowsIt) {
  const Json grant = {{"name", "web"},        {"key", "12"},    {"is_read_only", false},
                      {"created_s", 5},       {"expires_s", 0}, {"has_expired", false},
                      {"squashes_root", true}};
  const Ran granted = run({"volume", "authorize", "v", "web", "root-squash", "--json"},
                          {success({{"credential", "secret"}, {"grant", grant}})});
  EXPECT_EQ(granted.requests.at(0).args["squashes_root"], true);
  EXPECT_EQ(Json::parse(granted.out)["volAuthorize"]["rootSquash"], true);
}

Ran import_key(std::vector<std::string> lines, std::deque<Answer> answers = {success()}) {
  return run({"volume", "s3", "v", "key", "add", "old", "uid", "1", "gid", "1", "import"},
             std::move(answers), std::move(lines));
}

TEST(S3Import, ReadsAPairAsPeopleSaveIt) {
  for (const Words& lines :
       {Words{"AKIA1", "se cr=et/+"},
        {"\xEF\xBB\xBF"
         "AKIA1\r",
         "se cr=et/+\r", "\r"},
        {"", "  AKIA1\t", "", "\tse cr=et/+ "},
        {"\"AKIA1\"", "'se cr=et/+'"},
        {"AKIA1\rse cr=et/+\r"},
        {"Access key: AKIA1", "Secret key: se cr=et/+"},
        {"AKIA1", "aws_secret_access_key=se cr=et/+"},
        {"# old", "[default]", "aws_secret_access_key = se cr=et/+", "region = x",
         "aws_access_key_id = AKIA1"},
        {"export AWS_ACCESS_KEY_ID=AKIA1", "export AWS_SECRET_ACCESS_KEY=\"se cr=et/+\""},
        {"\xEF\xBB\xBF"
         "Access key ID,Secret access key\r",
         "AKIA1,se cr=et/+\r"},
        {"User name;Access key ID;Secret access key", "anna;\"AKIA1\";\"se cr=et/+\""}}) {
    const Ran ran = import_key(lines);
    ASSERT_EQ(ran.requests.size(), 1U) << lines[0] << ran.err;
    EXPECT_EQ(ran.requests[0].args["access_key"], "AKIA1");
    EXPECT_EQ(ran.requests[0].args["secret_key"], "se cr=et/+");
  }
  EXPECT_EQ(import_key({"AKIA1", "\" 'secret' \""}).requests.at(0).args["secret_key"],
            " 'secret' ");
}

TEST(S3Import, RefusesWhatCouldMeanTwoThingsAndQuotesNoSecret) {
  const std::string id = "aws_access_key_id=AKIA1", secret = "aws_secret_access_key=hidden";
  for (const auto& [lines, cause] :
       {std::pair(Words{"AKIA1", "hidden", "more"}, "two lines"),
        {{}, "two lines"},
        {{"[a]", id, secret, "[b]", id, secret}, "several"},
        {{id, secret, "aws_session_token=x"}, "session token"},
        {{id, secret + " # old"}, "comment"},
        {{"Access key ID,Secret access key", "A,hidden", "B,hidden"}, "one row"},
        {{"AKIA1", "hidden\u00a0"}, "non-breaking space"},
        {{std::string("\xff\xfe"
                      "A\0",
                      4)},
         "UTF-16"},
        {{"AKIA1", std::string(1 << 17, 'x')}, "64 KiB"}}) {
    const Ran ran = import_key(lines, {});
    EXPECT_TRUE(ran.requests.empty() && ran.exit_code != 0) << cause;
    EXPECT_TRUE(ran.printed().contains(cause) && !ran.printed().contains("hidden"))
        << ran.printed();
  }
}

TEST(Arguments, OfLabelsMaintenanceAndSparesAreChecked) {
  using Words = std::vector<std::string>;
  for (const Words& words : {Words{"peer", "label", "h"},
                             {"peer", "label", "h", "rack"},
                             {"peer", "label", "h", "rack=a", "rack=b"},
                             {"peer", "maintenance", "h", "yes"},
                             {"volume", "spare", "v"},
                             {"volume", "spare", "v", "add", "no-path"},
                             {"volume", "spare", "v", "remove", "h:/b", "force"}}) {
    const Ran ran = run(words, {});
    EXPECT_TRUE(ran.requests.empty()) << words.back();
    EXPECT_EQ(ran.exit_code, 1) << words.back();
  }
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
  EXPECT_EQ(ran.requests[0].args.at("value"), "--xml");
}

TEST(Options, ShowPlacesAndHelp) {
  expect_help_index("option-help.txt");
  for (const char* sample : {"option-print-logdir.txt", "option-print-statedumpdir.txt"})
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
TEST(Interactive, ShowsHelpFromAPipe) { expect_help_index("interactive-piped-help.txt"); }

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

TEST(Help, ShowsTheIndex) { expect_help_index("help.txt"); }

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

TEST(Help, HasThePatternsOfGlusterfs) {
  const std::vector<std::string> peer = {"peer accept [<HOSTNAME>]",
                                         "peer label [<HOSTNAME> [rack=<NAME>] [zone=<NAME>]]",
                                         "peer maintenance <HOSTNAME> {on|off}",
                                         "peer ok-to-stop <HOSTNAME> [wait <DURATION>]",
                                         "peer probe <HOSTNAME> token <TOKEN>",
                                         "peer rename <HOSTNAME> <NEW-HOSTNAME>",
                                         "peer replace <HOSTNAME> [token <TOKEN>]",
                                         "pool secure [force | status | off]",
                                         "peer recover {<LOST-HOSTNAME> ... | forget}"};
  const std::vector<std::string> volume = {
      "volume add-brick <VOLNAME> class <CLASS> [replica <COUNT> [arbiter 1] | "
      "disperse <COUNT> [redundancy <COUNT>]] <NEW-BRICK> ... [force]",
      "volume class <VOLNAME> {list | set <PATH> <CLASS> [force] | unset <PATH> [force] | "
      "label <CLASS> <BRICK> ... | rule add <RULE> <CLASS> [path <PATH>] [name <GLOB>] "
      "[older-than <TIME>] [larger-than <SIZE>] | rule remove <RULE> | start [dry-run] | stop | "
      "status}",
      "volume audit <VOLNAME> [since <TIME>] [until <TIME>] [path <PATH>] [user <USER>]",
      "volume authorize <VOLNAME> <NAME> [read-only] [root-squash] [expires {<DURATION> | <TIME>}]",
      "volume allow <VOLNAME> <ADDRESS>...",
      "volume disallow <VOLNAME> <ADDRESS>...",
      "volume grants <VOLNAME>",
      "volume revoke <VOLNAME> <NAME> [key <KEY>]",
      "volume check <VOLNAME> [repair|purge] [min-age <AGE>]",
      "volume create <NEW-VOLNAME> stripe <COUNT> [replica <COUNT>] "
      "[transport <tcp|rdma|tcp,rdma>] <NEW-BRICK>... [force]",
      "volume geo-replication <VOLNAME> accept <NAMES> [force]",
      "volume geo-replication <VOLNAME> promote [force]",
      "volume heal <VOLNAME> force-lead <HOSTNAME:BRICKNAME>",
      "volume heal <VOLNAME> progress",
      "volume heal <VOLNAME> split-brain accept-fragments <FILE>",
      "volume provisioner <VOLNAME> {add <NAME> <DIRECTORY> | list | remove <NAME>}",
      "volume qos <VOLNAME> {list | status | remove {uid <UID> | client <ADDRESS>} | "
      "set {uid <UID> | client <ADDRESS>} [weight <N>] [iops <N>] [bandwidth <SIZE>]}",
      "volume s3 <VOLNAME> {enable [port <PORT>] [http] | disable | status | key list | "
      "key remove <NAME> | key add <NAME> uid <UID> gid <GID> [groups <GID,...>] "
      "[create-buckets] [read-only] [import]}",
      "volume salvage <VOLNAME> {list [<TEXT>] | restore <GFID> | purge [<GFID>]}",
      "volume set {help|help-xml}",
      "volume spare <VOLNAME> {add <NEW-BRICK> [force] | remove <BRICK> | list}"};
  const std::vector<std::string> global = {
      "doctor",
      "exit",
      "health [--watch]",
      "help",
      "help all",
      "quit",
      "health detail [--watch]",
      "health mute <CODE> <DURATION> [volume <VOLNAME>]",
      "health unmute <CODE> [volume <VOLNAME>]",
      "console {enable [port <PORT>] | disable | status}",
      "console token {add <NAME> {read-only|operator} | remove <NAME>}"};
  const std::vector<std::string> quota = {
      "volume quota <VOLNAME> recount",
      "volume quota <VOLNAME> {limit-user|limit-group} <name> <size> [<percent>]",
      "volume quota <VOLNAME> {limit-user-objects|limit-group-objects} <name> <number> [<percent>]",
      "volume quota <VOLNAME> {list-users|list-groups|list-user-objects|list-group-objects} "
      "[<name> ...]",
      "volume quota <VOLNAME> {remove-user|remove-group|remove-user-objects|remove-group-objects} "
      "<name>"};
  std::vector<std::string> all = peer;
  all.insert(all.end(), quota.begin(), quota.end());
  all.insert(all.end(), volume.begin(), volume.end());
  all.emplace_back("volume bitrot <VOLNAME> accept <PATH>");
  const std::vector<std::string> snapshot = {
      "snapshot diff <snapname> <snapname>",
      "snapshot schedule [<volname> [off | every <interval> keep "
      "{last|hourly|daily|weekly|monthly} <count> ...]]"};
  all.insert(all.end(), snapshot.begin(), snapshot.end());
  all.insert(all.end(), global.begin(), global.end());
  expect_help_syntax("help-all.txt", all);
  expect_help_syntax("peer-help.txt", peer);
  expect_help_syntax("volume-help.txt", volume);
  expect_help_syntax("global-help.txt", global);
  expect_help_syntax("system-help.txt", {"system:: check-classic [<directory>]",
                                         "system:: export-classic <directory>"});
  expect_help_syntax("bitrot-help.txt", {"volume bitrot <VOLNAME> accept <PATH>"});
  expect_help_syntax("quota-help.txt", quota);
  expect_help_syntax("snapshot-help.txt", snapshot);
}

// A new command that fails this test belongs in later_commands of cli/shell/words.cc.
TEST(Words, KeepTheAbbreviationsOfTheFirstRelease) {
  const std::vector<std::pair<Words, std::string>> first_release = {
      {{}, "doctor exit get-state global help nfs-ganesha peer pool quit snapshot system:: volume"},
      {{"peer"}, "accept detach help probe recover status"},
      {{"snapshot"},
       "activate clone config create deactivate delete help info list restore status"},
      {{"system::"}, "copy execute export-classic fsm getspec getwd help mount umount uuid"},
      {{"volume"},
       "add-brick barrier bitrot clear-locks create delete geo-replication get heal help info "
       "inode-quota list log profile quota rebalance remove-brick replace-brick reset reset-brick "
       "set start statedump status stop sync top"}};
  const auto meaning = [](Words words, const std::string& last) {
    words.push_back(last);
    const auto found = WordTree::grammar().find(words);
    return found ? std::string(found->command->words)
                 : (found.error().incomplete ? "the start of a command" : "unknown");
  };
  for (const auto& [before, line] : first_release) {
    const Words words = split_words(line);
    for (const std::string& word : words) {
      for (std::string prefix = word; !prefix.empty(); prefix.pop_back()) {
        const auto matches = [&](const std::string& one) { return one.starts_with(prefix); };
        if (std::ranges::count_if(words, matches) > 1) break;
        EXPECT_EQ(meaning(before, prefix), meaning(before, word)) << prefix;
      }
    }
  }
  EXPECT_EQ(meaning({}, "hea"), "health");
}

TEST(Help, ListsEveryCommandOfTheGrammarAndNoOther) {
  std::set<std::string_view> listed;
  for (const std::string& line :
       lines_of(run({"help", "all"}).out + run({"system::", "help"}).out)) {
    // Skips empty lines, titles, underlines and the continuation lines of geo-replication.
    if (line.empty() || line[0] == ' ' || line[0] == '=' || line.starts_with("gluster ")) continue;
    const Words words = split_words(line.substr(0, line.find(" - ")));
    const auto found = WordTree::grammar().find(words);
    ASSERT_TRUE(found) << line;
    listed.insert(found->command->words);
  }
  for (const Command* command : WordTree::grammar().commands())
    EXPECT_TRUE(listed.contains(command->words))
        << command->words << " is not in cli/commands.toml";
}

}  // namespace
}  // namespace ashlar::cli::test
