#include "tests/unit/cli/sample_kit.h"

namespace ashlar::cli::test {
namespace {

constexpr char solo_uuid[] = "9591f4cb-a109-408c-9c3b-975cd6d193de";

/// A volume of the recordings: `bricks` bricks HOST:/bricks/NAME/bN and the options of creation.
Json volume(const std::string& name, const char* id, int bricks) {
  Json result = {{"name", name},
                 {"id", id},
                 {"type", 0},
                 {"status", 0},
                 {"snapshot_count", 0},
                 {"brick_count", bricks},
                 {"dist_count", bricks},
                 {"replica_count", 1},
                 {"arbiter_count", 0},
                 {"disperse_count", 0},
                 {"redundancy_count", 0},
                 {"stripe_count", 1},
                 {"transport", 0},
                 {"thin_arbiter", ""},
                 {"bricks", Json::array()},
                 {"options", Json::array()}};
  for (int i = 1; i <= bricks; ++i)
    result["bricks"].push_back({{"name", "solo:/bricks/" + name + "/b" + std::to_string(i)},
                                {"host_uuid", solo_uuid},
                                {"is_arbiter", false}});
  for (const auto& [key, value] :
       {std::pair{"storage.fips-mode-rchecksum", "on"},
        std::pair{"transport.address-family", "inet"}, std::pair{"nfs.disable", "on"}})
    result["options"].push_back({{"name", key}, {"value", value}});
  return result;
}

Json with(Json object, const Json& changes) {
  object.update(changes);
  return object;
}

/// What creation sets for replicated volumes besides.
Json replicated(Json object, int groups, int replica) {
  object.update({{"type", 2}, {"dist_count", groups}, {"replica_count", replica}});
  Json& options = object["options"];
  options.insert(options.begin(), Json{{"name", "cluster.granular-entry-heal"}, {"value", "on"}});
  options.push_back({{"name", "performance.client-io-threads"}, {"value", "off"}});
  return object;
}

Answer answer(const Json& one) { return success({{"volumes", Json::array({one})}}); }
Answer none() { return success({{"volumes", Json::array()}}); }

void expect_both(const std::string& sample, const Answer& reply) {
  expect_sample(sample + ".txt", {reply});
  expect_sample(sample + ".xml", {reply});
}

TEST(VolumeInfo, ShowsAVolumeOfOneBrick) {
  const Json single = volume("single", "2de14159-dea8-439a-9fdf-904a47746c9a", 1);
  expect_both("volume-info-created-single", answer(single));
  expect_both("volume-info-started-single", answer(with(single, {{"status", 1}})));
}

TEST(VolumeInfo, ShowsTheBricksOfEveryKindOfVolume) {
  expect_both("volume-info-created-ta",
              answer(with(replicated(volume("ta", "548d8bd2-2a97-4a52-86de-a8fd8c8efaef", 2), 1, 2),
                          {{"thin_arbiter", "solo:/bricks/ta/b3"}})));
  Json arbiter = replicated(volume("arb", "6b76c770-1b8f-4257-b929-52ec3af06e9d", 3), 1, 3);
  arbiter["arbiter_count"] = 1;
  arbiter["bricks"][2]["is_arbiter"] = true;
  expect_both("volume-info-created-arb", answer(arbiter));
  expect_both(
      "volume-info-created-disp42",
      answer(
          with(volume("disp42", "fc7ae459-0584-4374-86a6-5a7a0b165d12", 6),
               {{"type", 4}, {"dist_count", 1}, {"disperse_count", 6}, {"redundancy_count", 2}})));
  expect_both(
      "volume-info-created-distdisp",
      answer(
          with(volume("distdisp", "609c1b07-34d5-4bdf-9acc-4bc610d0ec59", 6),
               {{"type", 9}, {"dist_count", 2}, {"disperse_count", 3}, {"redundancy_count", 1}})));
}

TEST(VolumeInfo, ShowsTransports) {
  Json rdma = with(volume("rdmav", "4fd1ab73-bba9-41fa-b8ac-26fb4354f060", 1), {{"transport", 1}});
  rdma["options"].erase(1);
  expect_both("volume-info-created-rdmav", answer(rdma));
}

TEST(VolumeInfo, SaysThatThereAreNoVolumes) {
  for (const char* sample : {"empty-volume-info", "empty-volume-info-all"})
    expect_both(sample, none());
}

TEST(VolumeInfo, NamesTheMissingVolume) {
  expect_both("novol-volume-info",
              refusal("Volume does not exist", cli_protocol::op_errno::no_such_volume));
}

TEST(VolumeList, ListsNames) {
  const Answer names = success(
      {{"volumes", {"arb",   "arb2",     "disp",  "disp4",  "disp42",  "disp6",    "disp7",
                    "dispd", "dispdata", "dispn", "dist",   "distarb", "distdisp", "distrep",
                    "rdmav", "rep2",     "rep3",  "single", "single2", "ta",       "tcprdma"}}});
  expect_both("volume-list", names);
  expect_both("empty-volume-list", none());
}

/// A process of the recordings' one node.
Json brick(const char* path, int port, int pid) {
  return {{"kind", "brick"}, {"hostname", "solo"}, {"path", path},   {"peerid", solo_uuid},
          {"online", true},  {"port", port},       {"rdma_port", 0}, {"pid", pid}};
}
Json daemon_process(const char* kind, int port, int pid) {
  return {{"kind", kind},   {"hostname", "localhost"},
          {"path", ""},     {"peerid", solo_uuid},
          {"online", true}, {"port", port},
          {"rdma_port", 0}, {"pid", pid}};
}
Json status(const char* name, const Json& nodes) {
  return {{"name", name}, {"started", true}, {"nodes", nodes}, {"tasks", Json::array()}};
}
Json stopped(const char* name) {
  return {{"name", name}, {"started", false}, {"nodes", Json::array()}, {"tasks", Json::array()}};
}

Json disp42_nodes() {
  return {brick("/bricks/disp42/b1", 53422, 3821), brick("/bricks/disp42/b2", 54325, 3837),
          brick("/bricks/disp42/b3", 50148, 3853), brick("/bricks/disp42/b4", 49807, 3869),
          brick("/bricks/disp42/b5", 57263, 3885), brick("/bricks/disp42/b6", 56704, 3901),
          daemon_process("shd", 0, 3777)};
}
Json dist_nodes() {
  return {brick("/bricks/dist/b1", 56554, 3953), brick("/bricks/dist/b2", 57026, 3969),
          brick("/bricks/dist/b3", 57176, 3985)};
}
Json rep3_bricks() {
  return {brick("/bricks/rep3/b1", 56611, 3728), brick("/bricks/rep3/b2", 58764, 3744),
          brick("/bricks/rep3/b3", 52538, 3760)};
}
Json rep3_nodes() {
  Json nodes = rep3_bricks();
  nodes.push_back(daemon_process("shd", 0, 3777));
  return nodes;
}
Json one_node_volumes() {
  return {stopped("arb"),
          stopped("disp"),
          status("disp42", disp42_nodes()),
          status("dist", dist_nodes()),
          stopped("distdisp"),
          stopped("distrep"),
          status("rep3", rep3_nodes()),
          status("single", Json::array({brick("/bricks/single/b1", 52836, 3640)})),
          stopped("ta")};
}

TEST(VolumeStatus, ShowsAllVolumesAndNamesThoseNotStarted) {
  const Answer all = success({{"volumes", one_node_volumes()}});
  expect_both("volume-status-1node", all);
  expect_both("volume-status-all-tasks", all);
}

TEST(VolumeStatus, ShowsOneVolume) {
  expect_both("volume-status-rep3-1node", answer(status("rep3", rep3_nodes())));
}

TEST(VolumeStatus, SaysThatThereAreNoVolumes) { expect_both("empty-volume-status", none()); }

TEST(VolumeStatus, ShowsWhyThereIsNone) {
  for (const char* sample : {"novol-volume-status", "novol-status-detail"})
    expect_both(sample, refusal("Volume nosuch does not exist"));
  expect_both("volume-status-notstarted", refusal("Volume single is not started"));
  expect_both("volume-status-rep3-arg-solo_bricks-nope",
              refusal("No brick solo:/bricks/nope in volume rep3"));
  expect_both("volume-status-rep3-arg-foo", refusal("No brick foo in volume rep3"));
}

TEST(VolumeStatus, ShowsABrickThatIsDown) {
  Json down = brick("/bricks/zz/b1", 0, -1);
  down["online"] = false;
  const Json zz = status("zz", {down, brick("/bricks/zz/b2", 57436, 12354)});
  expect_sample("volume-status-brick-missing.txt", {answer(zz)});
  const Ran xml = run({"--xml", "volume", "status", "zz"}, {answer(zz)});
  EXPECT_NE(xml.out.find("<status>0</status>\n          <port>N/A</port>"), std::string::npos);
  EXPECT_NE(xml.out.find("<pid>-1</pid>"), std::string::npos);
}

TEST(VolumeStatus, ShowsOneProcess) {
  const Ran ran =
      expect_sample("volume-status-rep3-arg-shd.txt",
                    {answer(status("rep3", Json::array({daemon_process("shd", 0, 3777)})))});
  EXPECT_EQ(ran.requests.at(0).args, (Json{{"volname", "rep3"}, {"process", "shd"}, {"what", ""}}));
  expect_sample("volume-status-rep3-arg-shd.xml",
                {answer(status("rep3", Json::array({daemon_process("shd", 0, 3777)})))});
  expect_both("volume-status-snapd",
              answer(status("rep3", Json::array({daemon_process("snapd", 52097, 9226)}))));
  expect_both("volume-status-rep3-arg-solo_bricks-rep3-b1",
              answer(status("rep3", Json::array({brick("/bricks/rep3/b1", 56611, 3728)}))));
}

TEST(VolumeStatus, RefusesWhatAProcessCannotTell) {
  for (const char* sample :
       {"volume-status-rep3-arg-shd-clients", "volume-status-rep3-arg-shd-fd",
        "volume-status-rep3-arg-nfs-detail", "volume-status-rep3-arg-solo_bricks-rep3-b1-tasks"})
    for (const char* form : {".txt", ".xml"})
      EXPECT_TRUE(expect_sample(std::string(sample) + form).requests.empty());
  EXPECT_TRUE(expect_sample("volume-status-all-arg-foo.txt").requests.empty());
  EXPECT_TRUE(expect_sample("volume-status-all-arg-brick.txt").requests.empty());
}

TEST(VolumeStatus, WrapsLongNames) {
  const std::string path = "/bricks/" + std::string(60, 'x');
  const Ran ran = run({"volume", "status", "v"},
                      {answer(status("v", Json::array({brick(path.c_str(), 1, 2)})))});
  EXPECT_NE(ran.out.find("Brick solo:/bricks/" + std::string(24, 'x') + "\n" +
                         std::string(36, 'x') + "        1         0          Y       2    \n"),
            std::string::npos)
      << ran.out;
}

Json tmpfs_detail() {
  return {{"fs_name", "tmpfs"},
          {"device", "tmpfs"},
          {"mount_options", "rw,relatime,mode=755"},
          {"block_size", 4096},
          {"inode_size", ""},
          {"size_total", 12638257152},
          {"size_free", 12620582912},
          {"inodes_total", 3085512},
          {"inodes_free", 3080979}};
}

TEST(VolumeStatus, ShowsDetails) {
  Json nodes = dist_nodes();
  for (Json& node : nodes) node["detail"] = tmpfs_detail();
  expect_both("volume-status-dist-1node-mounted-detail", answer(status("dist", nodes)));
}

TEST(VolumeStatus, ShowsDetailsOfABrickThatCannotTell) {
  Json node = brick("/b", 0, -1);
  node["online"] = false;
  node["detail"] = Json::object();
  const Ran ran =
      run({"volume", "status", "v", "detail"}, {answer(status("v", Json::array({node})))});
  EXPECT_NE(ran.out.find("Disk Space Free      : N/A                 \n"), std::string::npos);
}

Json client(const char* host, int bytes_read, int bytes_written) {
  return {{"hostname", host},
          {"bytes_read", bytes_read},
          {"bytes_written", bytes_written},
          {"op_version", 100000}};
}

TEST(VolumeStatus, ShowsClients) {
  Json nodes = dist_nodes();
  nodes[0]["clients"] = Json::array({client("10.77.0.10:49109", 96438, 71144)});
  nodes[1]["clients"] = Json::array({client("10.77.0.10:49107", 88673, 64592)});
  nodes[2]["clients"] = Json::array({client("10.77.0.10:49108", 103139, 76928)});
  expect_sample("volume-status-dist-1node-mounted-clients.txt", {answer(status("dist", nodes))});
}

TEST(VolumeStatus, ShowsClientsOfSeveralNodesAsXml) {
  const Json sample_clients[3] = {
      {client("10.77.0.11:49148", 8100, 8992), client("10.77.0.12:49146", 1684, 1788),
       client("10.77.0.13:49146", 1684, 1788), client("10.77.0.11:49078", 65695, 62736)},
      {client("10.77.0.11:49140", 1596, 1888), client("10.77.0.12:49142", 4936, 5340),
       client("10.77.0.13:49143", 1684, 1788), client("10.77.0.11:49079", 65639, 62736)},
      {client("10.77.0.12:49141", 1444, 1444), client("10.77.0.13:49141", 4936, 5340),
       client("10.77.0.11:49134", 1684, 1788), client("10.77.0.11:49080", 65639, 62736)}};
  Json nodes = Json::array();
  for (int i = 0; i < 3; ++i) {
    Json node = brick(("/bricks/rep3/b" + std::to_string(i + 1)).c_str(), 1000 + i, 10 + i);
    node["hostname"] = "node" + std::to_string(i + 1);
    node["clients"] = sample_clients[i];
    nodes.push_back(node);
  }
  expect_sample("3node-volume-status-rep3-clients.txt", {answer(status("rep3", nodes))});
  const Ran xml =
      run({"--xml", "volume", "status", "rep3", "clients"}, {answer(status("rep3", nodes))});
  EXPECT_NE(xml.out.find("          <clientsStatus>\n"
                         "            <clientCount>4</clientCount>\n"
                         "            <client>\n"
                         "              <hostname>10.77.0.11:49148</hostname>\n"
                         "              <bytesRead>8100</bytesRead>\n"
                         "              <bytesWrite>8992</bytesWrite>\n"
                         "              <opVersion>100000</opVersion>\n"
                         "            </client>\n"),
            std::string::npos)
      << xml.out;
}

TEST(VolumeStatus, CountsClientsByKind) {
  Json nodes = rep3_bricks();
  nodes[0]["client_kinds"] = {{{"name", "glustershd"}, {"count", 1}}};
  nodes[1]["client_kinds"] = {{{"name", "fuse"}, {"count", 1}}};
  const Answer reply = answer(status("rep3", nodes));
  expect_sample("volume-status-rep3-1node-mounted-client-list.txt", {reply});
  expect_sample("volume-status-rep3-1node-mounted-client-list.xml", {reply});
}

Json memory(int arena, int ordblks, int smblks, int fsmblks, int uordblks, int fordblks,
            int keepcost) {
  return {{"arena", arena},      {"ordblks", ordblks},   {"smblks", smblks},
          {"hblks", 8},          {"hblkhd", 2105344},    {"usmblks", 0},
          {"fsmblks", fsmblks},  {"uordblks", uordblks}, {"fordblks", fordblks},
          {"keepcost", keepcost}};
}

TEST(VolumeStatus, ShowsMemory) {
  Json node = brick("/bricks/rep3/b1", 56611, 3728);
  node["mem"] = memory(11333632, 629, 109, 7072, 3667328, 7666304, 129648);
  expect_sample("volume-status-rep3-arg-solo_bricks-rep3-b1-mem.txt",
                {answer(status("rep3", Json::array({node})))});
  node["mem"] = memory(11333632, 653, 85, 5632, 3667328, 7666304, 129648);
  expect_sample("volume-status-rep3-arg-solo_bricks-rep3-b1-mem.xml",
                {answer(status("rep3", Json::array({node})))});
}

TEST(VolumeStatus, ShowsInodeTables) {
  Json node = daemon_process("shd", 0, 3777);
  node["inode_tables"] = {
      {{"lru_limit", 1}, {"active_size", 1}, {"lru_size", 1}, {"purge_size", 0}}};
  expect_sample("volume-status-rep3-arg-shd-inode.txt",
                {answer(status("rep3", Json::array({node})))});
  Json brick_node = brick("/b", 1, 2);
  brick_node["inode_tables"] = {node["inode_tables"][0], nullptr};
  const Ran ran =
      run({"volume", "status", "v", "inode"}, {answer(status("v", Json::array({brick_node})))});
  EXPECT_NE(ran.out.find("Purge Inodes  : 0\n \nConnection 2:\n \n----"), std::string::npos);
}

TEST(VolumeStatus, ShowsOpenFiles) {
  Json nodes = dist_nodes();
  for (Json& node : nodes) node["fd_tables"] = Json::array();
  expect_sample("volume-status-dist-1node-mounted-fd.txt", {answer(status("dist", nodes))});
}

TEST(VolumeStatus, ShowsPendingCalls) {
  const auto call = [](int unique) -> Json {
    return {{{"uid", 0}, {"gid", 0}, {"pid", 0}, {"unique", unique}, {"frames", {Json::object()}}}};
  };
  Json nodes = dist_nodes();
  nodes[0]["calls"] = call(220);
  nodes[1]["calls"] = call(198);
  nodes[2]["calls"] = call(240);
  expect_sample("volume-status-dist-1node-mounted-callpool.txt", {answer(status("dist", nodes))});
  Json shd = daemon_process("shd", 0, 3777);
  shd["calls"] = call(187);
  expect_sample("volume-status-rep3-arg-shd-callpool.txt",
                {answer(status("rep3", Json::array({shd})))});
}

TEST(VolumeStatus, SaysWhichBricksAreOffline) {
  Json nodes = Json::array();
  for (int i = 1; i <= 3; ++i) {
    Json node = brick(("/bricks/rep3/b" + std::to_string(i)).c_str(), 1, 2);
    node["hostname"] = "node" + std::to_string(i);
    node["fd_tables"] = Json::array();
    nodes.push_back(node);
  }
  nodes[2]["online"] = false;
  expect_sample("3node-status-brick-down-fd.txt", {answer(status("rep3", nodes))});
}

TEST(VolumeStatus, ShowsTasks) {
  Json grow = status("grow", Json::array());
  grow["tasks"] = {{{"type", "Rebalance"},
                    {"id", "5a24c58a-6e44-469d-b632-2b8e5fc4d994"},
                    {"status", 3},
                    {"status_str", "completed"},
                    {"bricks", Json::array()}}};
  expect_both("volume-status-tasks-completed", answer(grow));
  Json nodes = Json::array();
  const int ports[] = {59522, 59045, 59887};
  const int pids[] = {4340, 1406, 1403};
  const char* peers[] = {"8751a1df-5dd7-4c9c-9691-2a7669e4ef3b",
                         "cedf4d33-c9b6-4efa-adf4-2f99300ed4cd",
                         "18e71760-bd4b-46a3-ae72-a06ab4816e1c"};
  for (int i = 0; i < 3; ++i) {
    const std::string number = std::to_string(i + 1);
    Json node = brick(("/bricks/grow/b" + number).c_str(), ports[i], pids[i]);
    node["hostname"] = "node" + number;
    node["peerid"] = peers[i];
    nodes.push_back(node);
  }
  Json removing = status("grow", nodes);
  removing["tasks"] = {{{"type", "Remove brick"},
                        {"id", "79af2bb7-3a08-4ca5-86f3-6c9a30184545"},
                        {"status", 1},
                        {"status_str", "in progress"},
                        {"bricks", {"node3:/bricks/grow/b3"}}}};
  expect_both("volume-status-during-remove", answer(removing));
}

}  // namespace
}  // namespace ashlar::cli::test
