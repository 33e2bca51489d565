// The small parts of the daemon: port map, history lines, request fields, hooks, processes.
#include <arpa/inet.h>
#include <sys/socket.h>
#include <sys/stat.h>

#include "fixtures.h"
#include "glusterd/commands/fields.h"
#include "glusterd/services/hooks.h"
#include "glusterd/services/portmap.h"
#include "glusterd/services/process.h"
#include "glusterd/services/server_quorum.h"
#include "glusterd/store/history.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

// --- Port map -----------------------------------------------------------------------------------

TEST(Portmap, EntriesLiveAsLongAsTheirConnection) {
  Portmap map;
  int first = 0, second = 0;
  map.sign_in(&first, "/b1", 49152, 10);
  map.sign_in(&first, "/b2", 49153, 10);
  map.sign_in(&second, "/b3", 49154, 11);
  EXPECT_EQ(map.port_of("/b2"), 49153);
  EXPECT_EQ(map.ports(), (std::vector<std::uint16_t>{49152, 49153, 49154}));
  EXPECT_TRUE(map.sign_out("/b2"));
  EXPECT_FALSE(map.sign_out("/b2"));
  map.connection_lost(&first);
  EXPECT_EQ(map.port_of("/b1"), std::nullopt);
  EXPECT_EQ(map.port_of("/b3"), 49154);
}

TEST(Portmap, ABrickThatComesAgainOverAnotherConnectionKeepsItsEntry) {
  Portmap map;
  int before = 0, after = 0;
  map.sign_in(&before, "/b", 49152, 10);
  map.sign_in(&after, "/b", 49160, 12);
  map.connection_lost(&before);
  EXPECT_EQ(map.port_of("/b"), 49160);
}

/// A socket that listens on a port of the system's choice.
class Occupied {
 public:
  Occupied() : fd_(::socket(AF_INET, SOCK_STREAM, 0)) {
    sockaddr_in address{};
    address.sin_family = AF_INET;
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    socklen_t size = sizeof address;
    EXPECT_EQ(::bind(fd_, reinterpret_cast<sockaddr*>(&address), size), 0);
    EXPECT_EQ(::listen(fd_, 1), 0);
    EXPECT_EQ(::getsockname(fd_, reinterpret_cast<sockaddr*>(&address), &size), 0);
    port_ = ntohs(address.sin_port);
  }
  ~Occupied() { ::close(fd_); }
  Occupied(const Occupied&) = delete;
  Occupied& operator=(const Occupied&) = delete;
  std::uint16_t port() const { return port_; }

 private:
  int fd_;
  std::uint16_t port_ = 0;
};

TEST(PortLease, PassesOverPortsThatAreBoundLeasedOrKept) {
  const Occupied occupied;
  const std::uint16_t port = occupied.port();
  Portmap map;
  EXPECT_EQ(map.lease(port, port).error().code, Errno::addrinuse);
  const auto from = static_cast<std::uint16_t>(port - 100);
  Result<PortLease> first = map.lease(from, port);
  ASSERT_TRUE(first);
  const std::uint16_t lowest = first->port;
  EXPECT_FALSE(lease_port(lowest));
  EXPECT_GT(Portmap().lease(from, port)->port, lowest) << "as another glusterd on this host would";
  *first = {};
  map.set_kept_ports([lowest] { return std::vector{lowest}; });
  EXPECT_GT(map.lease(lowest, port, lowest)->port, lowest);
  EXPECT_EQ(map.lease(lowest, lowest)->port, lowest) << "no other port is free";
}

// --- cmd_history.log ----------------------------------------------------------------------------

TEST(History, WritesOneLineWhateverWasTyped) {
  const FileTime time{.sec = 1795329098, .nsec = 832427999};
  EXPECT_EQ(history_line(time, "volume status", {}),
            "[2026-11-22 06:31:38.832427 +0000]  : volume status : SUCCESS\n");
  EXPECT_EQ(history_line(time, "volume set v\nk 1", {.op_ret = -1, .op_errstr = "no\nk"}),
            "[2026-11-22 06:31:38.832427 +0000]  : volume set v k 1 : FAILED : no k\n");
}

// --- Server quorum ------------------------------------------------------------------------------

TEST(ServerQuorum, IsMoreThanHalfOrWhatTheOperatorSays) {
  struct Row {
    std::size_t reached, nodes;
    const char* ratio;
    bool is_enough;
  };
  for (const Row& row : std::initializer_list<Row>{{1, 1, nullptr, true},
                                                   {1, 2, nullptr, false},
                                                   {2, 3, nullptr, true},
                                                   {2, 4, nullptr, false},
                                                   {3, 4, nullptr, true},
                                                   {2, 4, "50%", true},
                                                   {2, 3, "67%", false},
                                                   {2, 3, "66", true},
                                                   {2, 3, "100%", false},
                                                   {1, 5, "0", true}}) {
    const std::string ratio = row.ratio == nullptr ? "" : row.ratio;
    EXPECT_EQ(is_quorum(row.reached, row.nodes, row.ratio == nullptr ? nullptr : &ratio),
              row.is_enough)
        << row.reached << " of " << row.nodes << ", " << ratio;
  }
}

// --- Fields -------------------------------------------------------------------------------------

TEST(Fields, GiveWhatIsThereAndNameWhatIsWrong) {
  const Json object = {{"name", "v"},
                       {"count", 3},
                       {"force", true},
                       {"bricks", {"h:/a", "h:/b"}},
                       {"client", {{"pid", 7}}},
                       {"options", {{{"key", "k"}, {"value", "1"}}}}};
  const Fields fields(object);
  EXPECT_EQ(fields.text("name").value(), "v");
  EXPECT_EQ(fields.number("count").value(), 3);
  EXPECT_TRUE(fields.boolean("force").value());
  EXPECT_EQ(fields.texts("bricks").value(), (std::vector<std::string>{"h:/a", "h:/b"}));
  EXPECT_EQ(fields.pairs("options").value().front(),
            (std::pair<std::string, std::string>("k", "1")));
  EXPECT_EQ(fields.object("client").number("pid").value(), 7);
  EXPECT_FALSE(fields.object("nothing").number("pid"));
  for (const Outcome<std::string>& wrong : {fields.text("count"), fields.text("nothing")})
    EXPECT_NE(wrong.error().text.find("missing or not a text"), std::string::npos);
  EXPECT_FALSE(fields.number("name"));
  EXPECT_FALSE(fields.boolean("count"));
  EXPECT_FALSE(fields.texts("options"));
  EXPECT_FALSE(fields.pairs("bricks"));
}

// --- Hooks and processes ------------------------------------------------------------------------

void write_script(const std::string& path, mode_t mode) {
  std::ofstream(path) << "#!/bin/sh\nexit 0\n";
  ASSERT_EQ(::chmod(path.c_str(), mode), 0);
}

TEST(Hooks, RunExecutablesWhoseNameBeginsWithSInOrder) {
  const TempDir directory;
  for (const char* name : {"S20b", "S10a", "K30off", "disabled-S40"})
    write_script(directory.path() + "/" + name, 0755);
  write_script(directory.path() + "/S15plain", 0644);
  std::filesystem::create_directory(directory.path() + "/S17directory");
  EXPECT_EQ(hook_scripts(directory.path()),
            (std::vector<std::string>{directory.path() + "/S10a", directory.path() + "/S20b"}));
  EXPECT_TRUE(hook_scripts(directory.path() + "/none").empty());
}

TEST(Processes, EndWithAStatusOrAreKilled) {
  constexpr Nanos time = std::chrono::seconds(30);
  EXPECT_EQ(run_program({"/bin/sh", "-c", "exit 7"}, time).value(), 7);
  EXPECT_EQ(run_program({"/bin/sh", "-c", "kill -9 $$"}, time).value(), 128 + 9);
  EXPECT_EQ(run_program({"/no/such/program"}, time).error().code, Errno::noent);
  EXPECT_EQ(run_program({"/bin/sleep", "1000"}, std::chrono::milliseconds(50)).error().code,
            Errno::timedout);
}

TEST(Processes, AreKnownByTheirPidFileAndWords) {
  const TempDir directory;
  const std::string file = directory.path() + "/x.pid";
  EXPECT_EQ(read_pid_file(file), std::nullopt);
  std::ofstream(file) << ::getpid() << "\n";
  EXPECT_EQ(read_pid_file(file), ::getpid());
  EXPECT_TRUE(is_process_alive(::getpid()));
  EXPECT_FALSE(process_arguments(::getpid()).empty());
  std::ofstream(file) << "nonsense";
  EXPECT_EQ(read_pid_file(file), std::nullopt);
  EXPECT_EQ(argument_after({"a", "--name", "b"}, "--name"), "b");
  EXPECT_EQ(argument_after({"a", "--name"}, "--name"), "");
}

}  // namespace
}  // namespace ashlar::glusterd
