// What nodes of a pool have in common: commands in one order, carried out once, and its text.
#include "fixtures.h"
#include "glusterd/pool/contact.h"
#include "glusterd/pool/state_machine.h"
#include "glusterd/raft/codec.h"
#include "glusterd/state/pool_version.h"
#include "glusterd/state/state_text.h"

namespace ashlar::glusterd {
namespace {

const Gfid me = Gfid::reserved(1), other = Gfid::reserved(2);

raft::Entry entry_of(const Gfid& id, const Command& command, std::uint64_t index = 5,
                     std::uint64_t since = 1) {
  return {.index = index,
          .term = 1,
          .kind = raft::Entry::Kind::command,
          .command = proposal_of(id, command, since)};
}

TEST(StateMachine, CarriesARepeatedCommandOutOnce) {
  StateMachine machine{.state = two_volumes()};
  const SetOptions set{.volume = "dist", .options = {{"user.note", "x"}}};
  ASSERT_TRUE(machine.apply(entry_of(me, set), me));
  const std::uint64_t version = machine.state.find("dist")->volume.version;
  ASSERT_TRUE(machine.apply(entry_of(me, set), me));
  EXPECT_EQ(machine.state.find("dist")->volume.version, version);
  ASSERT_TRUE(machine.apply(entry_of(other, set), me));
  EXPECT_GT(machine.state.find("dist")->volume.version, version);
}

// Who was away while more commands were carried out than are remembered repeats what it had asked.
TEST(StateMachine, DoesNotCarryOutWhatItMayHaveForgotten) {
  StateMachine machine{.state = two_volumes()};
  const auto set = [](std::uint64_t number) {
    return SetOptions{.volume = "dist", .options = {{"user.note", std::to_string(number)}}};
  };
  ASSERT_TRUE(machine.apply(entry_of(me, set(0), 10, 9), me));
  std::uint64_t index = 10;
  while (machine.find(me) != nullptr) {
    ++index;
    ASSERT_TRUE(
        machine.apply(entry_of(Gfid::from_random(7, index), set(index), index, index - 1), me));
  }
  StateMachine copy{.state = empty_state()};
  ASSERT_TRUE(copy.apply(
      raft::Snapshot{.index = index, .term = 1, .members = {}, .state = machine.snapshot()}, me));
  for (StateMachine* one : {&machine, &copy}) {
    const std::string before = encode(one->state);
    ASSERT_TRUE(one->apply(entry_of(me, set(0), index + 1, 9), me));
    EXPECT_EQ(encode(one->state), before);
    ASSERT_TRUE(one->find(me) != nullptr && !one->find(me)->outcome);
    EXPECT_TRUE(one->find(me)->outcome.error().text.contains("may have happened"));
    // What was first asked later cannot have been forgotten.
    ASSERT_TRUE(one->apply(entry_of(other, set(1), index + 2, index), me));
    EXPECT_TRUE(one->find(other)->outcome);
  }
}

TEST(StateMachine, RemembersRefusalsAsTheyWere) {
  StateMachine machine{.state = two_volumes()};
  ASSERT_TRUE(machine.apply(entry_of(me, StartVolume{.volume = "none"}), me));
  const StateMachine::Done* done = machine.find(me);
  ASSERT_TRUE(done != nullptr && !done->outcome);
  EXPECT_EQ(done->outcome.error().text, "Volume none does not exist");
}

TEST(StateMachine, ASnapshotIsAsGoodAsTheCommands) {
  StateMachine machine{.state = two_volumes()};
  ASSERT_TRUE(machine.apply(entry_of(me, StartVolume{.volume = "dist"}), me));
  ASSERT_TRUE(machine.apply(entry_of(other, StartVolume{.volume = "none"}), me));
  raft::Snapshot snapshot{.index = 5, .term = 1, .members = {}, .state = machine.snapshot()};
  snapshot.members.list = {
      {.id = me, .about = encode(Contact{.uuid = this_node})},
      {.id = other, .about = encode(Contact{.uuid = Gfid::reserved(7), .hostnames = {"node2"}})}};
  StateMachine copy{.state = empty_state()};
  ASSERT_TRUE(copy.apply(snapshot, me));
  EXPECT_TRUE(differing_volumes(machine.state, copy.state).empty());
  EXPECT_EQ(encode(machine.state), encode(copy.state));
  EXPECT_EQ(copy.find(other)->outcome.error().text, "Volume none does not exist");
  ASSERT_EQ(copy.state.peers.size(), 1u);
  EXPECT_EQ(copy.state.peers[0].hostnames, std::vector<std::string>{"node2"});
}

TEST(StateMachine, SaysWhichCommandANewerReleaseHas) {
  const Result<Command> read = decode_command(R"({"command":"warp","fields":{}})");
  ASSERT_FALSE(read);
  EXPECT_TRUE(read.error().detail.contains("\"warp\"")) << read.error().detail;
  EXPECT_FALSE(decode_command("{"));
  EXPECT_FALSE(decode_command(R"({"command":"start-volume","fields":{"volume":7}})"));
}

template <std::size_t index = 0>
void expect_all_round_trips() {
  if constexpr (index < std::variant_size_v<Command>) {
    const Command command = std::variant_alternative_t<index, Command>{};
    const Result<Command> read = decode_command(encode(command));
    ASSERT_TRUE(read) << encode(command) << " " << read.error().detail;
    EXPECT_EQ(read->index(), index);
    EXPECT_EQ(encode(*read), encode(command));
    expect_all_round_trips<index + 1>();
  }
}

// Its copies go as deep as the text.
TEST(CliProtocol, RefusesWhatIsNestedWithoutEnd) {
  for (const std::string brackets : {"[", "{\"a\":"}) {
    std::string deep;
    for (int i = 0; i < 200'000; ++i) deep += brackets;
    EXPECT_FALSE(cli_protocol::decode_request(deep));
    deep = R"({"version":1,"op":"x","args":{"a":)" + std::string(200'000, '[') +
           std::string(200'000, ']') + "}}";
    EXPECT_FALSE(cli_protocol::decode_request(deep));
    EXPECT_FALSE(cli_protocol::decode_reply(deep));
    EXPECT_FALSE(raft::decode_message(deep));
  }
  // Brackets in texts are only text.
  const std::string text(1000, '[');
  const auto request = cli_protocol::decode_request(cli_protocol::encode(
      cli_protocol::Request{.op = "x", .args = {{"a", text + "\"\\" + text}}}));
  ASSERT_TRUE(request);
  EXPECT_EQ(request->args["a"], text + "\"\\" + text);
}

TEST(StateText, HasANameForEveryCommand) { expect_all_round_trips(); }

TEST(StateText, KeepsAllOfAVolume) {
  CreateVolume command =
      create_replicated("v", 2, {brick("/b/1"), brick("/b/2"), brick("/b/3"), brick("/b/4")});
  command.volume.options["auth.allow"] = "*";
  command.volume.bricks[1].fsid = UINT64_MAX;
  const Result<Command> read = decode_command(encode(Command(command)));
  ASSERT_TRUE(read) << read.error().detail;
  const Volume& volume = std::get<CreateVolume>(*read).volume;
  EXPECT_EQ(volume.bricks[1].fsid, UINT64_MAX);
  EXPECT_EQ(volume.password, command.volume.password);
  EXPECT_EQ(encode(volume), encode(command.volume));
}

TEST(PoolVersion, APoolAcceptsCommandsOnlyIfEveryNodeRunsAtLeastThePreviousRelease) {
  raft::Members members;
  members.list = {{.id = other, .role = raft::Role::voter, .about = ""}};
  ClusterState state = two_volumes();
  for (const Command& command :
       std::vector<Command>{StartVolume{"dist"}, SetOptions{"dist", {{"nufa", "on"}}},
                            ResetOptions{"dist", "s3.tls-key"}, RemoveGrant{}}) {
    members.list[0].about = encode(Contact{.hostnames = {"old"}, .version = pool_version_min - 1});
    state.peers = peers_of(members, me);
    const Outcome<Void> refused = check_pool_version(state, command);
    ASSERT_FALSE(refused);
    EXPECT_TRUE(refused.error().text.contains("on old runs Ashlar 0.4.0 or earlier; upgrade it"));
    members.list[0].about = encode(Contact{.hostnames = {"old"}, .version = pool_version_min});
    state.peers = peers_of(members, me);
    EXPECT_TRUE(check_pool_version(state, command));
  }
}

TEST(RaftCodec, TellsALeaderOfThePreviousReleaseToSendPieces) {
  const raft::Message reply{.kind = raft::Message::Kind::appended};
  EXPECT_TRUE(raft::encode(reply).contains(R"("takes_pieces":true)"));
}

// A node that accepted more would apply a logged command that its older peers have refused.
TEST(PoolVersion, CommittedValuesKeepTheNotationsOfEarlierReleases) {
  ClusterState state = two_volumes();
  EXPECT_FALSE(state.apply(SetOptions{"dist", {{"features.alert-time", "1min"}}}));
  for (const std::string size : {"1GiB", "1 GB", "1G"}) {
    const SetQosRule rule{.volume = "dist", .words = {"uid", "1", "bandwidth", size}};
    EXPECT_EQ(state.apply(rule).has_value(), size == "1G") << size;
  }
}

TEST(RaftCodec, RefusesWhatIsNoMessage) {
  for (const char* text : {"", "7", "{", R"({"term":"x"})", R"({"entries":7})", R"({"from":"me"})"})
    EXPECT_FALSE(raft::decode_message(text)) << text;
}

}  // namespace
}  // namespace ashlar::glusterd
