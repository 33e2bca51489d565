// Tasks that move data: their file, their process's command line, and what they forbid.
#include "glusterd/rebalance/rebalance.h"

#include <fstream>

#include "operations_fixture.h"

namespace ashlar::glusterd {
namespace {

RebalanceTask removal() {
  return {
      .op = RebalanceOp::remove_brick,
      .command = RebalanceCommand::start_force,
      .status = RebalanceStatus::in_progress,
      .id = *Gfid::parse("79af2bb7-3a08-4ca5-86f3-6c9a30184545"),
      .bricks = {"h:/b3", "h:/b4"},
      .counts = {
          .files = 5, .bytes = 6, .scanned = 7, .failures = 8, .skipped = 9, .run_time_s = 1.5}};
}

TEST(NodeState, IsReadAsItWasWritten) {
  const std::string text = print_node_state(removal());
  EXPECT_EQ(
      text,
      "rebalance_status=5\nstatus=1\nrebalance_op=9\n"
      "rebalance-id=79af2bb7-3a08-4ca5-86f3-6c9a30184545\nbrick1=h:/b3\nbrick2=h:/b4\ncount=2\n"
      "rebalanced-files=5\nsize=6\nscanned=7\nfailures=8\nskipped=9\nrun-time=1.500000\n");
  const auto task = parse_node_state(text, "f");
  ASSERT_TRUE(task);
  EXPECT_EQ(print_node_state(*task), text);
  EXPECT_TRUE(task->is_running());
}

TEST(NodeState, OfAVolumeWithoutATaskIsThatOfANewVolume) {
  EXPECT_EQ(print_node_state({}),
            "rebalance_status=0\nstatus=0\nrebalance_op=0\n"
            "rebalance-id=00000000-0000-0000-0000-000000000000\nrebalanced-files=0\nsize=0\n"
            "scanned=0\nfailures=0\nskipped=0\nrun-time=0.000000\n");
}

TEST(NodeState, FixLayoutHasStatesOfItsOwn) {
  RebalanceTask task{.op = RebalanceOp::rebalance,
                     .command = RebalanceCommand::fix_layout,
                     .status = RebalanceStatus::completed};
  EXPECT_EQ(task.shown_status(), 7);
  EXPECT_EQ(task.shown_text(), "fix-layout completed");
  const auto read = parse_node_state(print_node_state(task), "f");
  ASSERT_TRUE(read);
  EXPECT_EQ(read->status, RebalanceStatus::completed);
}

TEST(NodeState, DamageIsTold) {
  const auto task = parse_node_state("rebalance_op=9\nstatus=many\n", "/v/node_state.info");
  ASSERT_FALSE(task);
  EXPECT_NE(describe(task.error()).find("/v/node_state.info"), std::string::npos);
}

const Gfid lead_node = *Gfid::parse("8751a1df-5dd7-4c9c-9691-2a7669e4ef3b");
const Gfid second_node = *Gfid::parse("cedf4d33-c9b6-4efa-adf4-2f99300ed4cd");

RebalanceTask removal_in_shares(RebalanceStatus of_second) {
  RebalanceTask task = removal();
  task.jobs = {
      {second_node, {of_second, {.files = 10, .scanned = 30, .failures = 2, .run_time_s = 4}}},
      {lead_node, {RebalanceStatus::completed, {.files = 20, .scanned = 50, .run_time_s = 3}}}};
  return task;
}

TEST(NodeState, KeepsTheShares) {
  const std::string text = print_node_state(removal_in_shares(RebalanceStatus::in_progress));
  const auto task = parse_node_state(text, "f");
  ASSERT_TRUE(task);
  EXPECT_EQ(print_node_state(*task), text);
  EXPECT_TRUE(task->has_running_jobs());
  EXPECT_FALSE(parse_node_state("rebalance_op=9\nshare1.node=somewhere\n", "f"));
}

TEST(RebalanceReport, CountsEachFileOnceAndNoNodeIsDoneBeforeTheTask) {
  RebalanceTask task = removal_in_shares(RebalanceStatus::completed);
  task.counts = {.files = 1, .scanned = 85, .failures = 1, .run_time_s = 2};
  const std::vector<NodeJob> nodes = task.by_node(lead_node);
  ASSERT_EQ(nodes.size(), 2u);
  EXPECT_TRUE(nodes[0].progress.is_running());
  const RebalanceCounts &second = nodes[0].progress.counts, &lead = nodes[1].progress.counts;
  EXPECT_EQ(std::tuple(second.files, second.scanned, second.failures), std::tuple(10u, 30u, 0u));
  EXPECT_EQ(std::tuple(lead.files, lead.scanned, lead.failures), std::tuple(21u, 55u, 1u));
  EXPECT_EQ(lead.run_time_s, 6);
}

class RebalanceTasks : public Operations {};

TEST_F(RebalanceTasks, OneThatWasInProgressForbidsChangesAfterARestart) {
  with_daemon([&] { data(op::volume_create, create_args("v", {brick("b1"), brick("b2")})); });
  RebalanceTask task{.op = RebalanceOp::rebalance,
                     .command = RebalanceCommand::start,
                     .status = RebalanceStatus::in_progress};
  std::ofstream(settings_.working_directory + "/vols/v/node_state.info") << print_node_state(task);
  with_daemon([&] {
    EXPECT_TRUE(parts_->rebalances.is_running("v"));
    Json add = {{"volname", "v"},
                {"bricks", {brick("b3")}},
                {"replica_count", 0},
                {"arbiter_count", 0},
                {"force", true}};
    EXPECT_EQ(error(op::volume_add_brick, add),
              "Volume name v rebalance is in progress. Please retry after completion");
    const Json tasks =
        data(op::volume_status,
             {{"volname", ""}, {"process", ""}, {"what", "tasks"}})["volumes"][0]["tasks"];
    ASSERT_EQ(tasks.size(), 1u);
    EXPECT_EQ(tasks[0]["type"], "Rebalance");
    EXPECT_EQ(tasks[0]["status_str"], "in progress");
    parts_->rebalances.forget("v");
    EXPECT_FALSE(parts_->rebalances.is_running("v"));
  });
}

TEST_F(RebalanceTasks, NoShareBeginsWithAnOldConfiguration) {
  with_daemon([&] {
    data(op::volume_create, create_args("v", {brick("b1"), brick("b2")}));
    Volume later = parts_->cluster.state().find("v")->volume;
    ++later.version;
    const auto request = job_request(later, removal(), lead_node, JobAction::work);
    const auto told = parts_->rebalances.serve_job(request.args);
    ASSERT_FALSE(told);
    EXPECT_EQ(told.error().text, "this node has not yet received the latest change of volume v");
  });
}

TEST(RebalanceProcess, IsStartedAsGlusterFSDoes) {
  Settings settings;
  settings.client_program = "/usr/sbin/glusterfs";
  const ServiceNames names{
      .label = "", .name = "", .pid_file = "/p", .socket = "/s", .log_file = "/l", .identity = {}};
  const auto words = rebalance_command_line(
      settings, names, {.volume = "v", .command = RebalanceCommand::fix_layout}, 77);
  std::string line;
  for (const std::string& word : words) line += word + " ";
  EXPECT_EQ(
      line,
      "/usr/sbin/glusterfs -s localhost --volfile-id rebalance/v "
      "--xlator-option *dht.use-readdirp=no --xlator-option *dht.lookup-unhashed=yes "
      "--xlator-option *dht.assert-no-child-down=yes --xlator-option *dht.readdir-optimize=on "
      "--process-name rebalance --xlator-option *dht.rebalance-cmd=4 --xlator-option "
      "*dht.commit-hash=77 --socket-file /s --pid-file /p -l /l ");
}

}  // namespace
}  // namespace ashlar::glusterd
