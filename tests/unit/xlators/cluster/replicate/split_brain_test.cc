// Copies that blame each other: nothing is deleted to end the dispute, a split brain is reported and affects only its own
// name, and every policy works with three copies.
#include "protocol/heal.h"
#include "tests/unit/xlators/cluster/common/group_test.h"
#include "tests/unit/xlators/cluster/replicate/brick_pictures.h"

namespace ashlar {
namespace {

using namespace std::chrono_literals;

/// A client, and the directory "d" with the file "old".
class Dispute {
 public:
  explicit Dispute(SimGroup& bricks)
      : group(bricks), graph(group.start_client()), client(*graph, 1) {
    this_fiber::sleep_for(1s);
    directory = make_directory(client, client.root(), "d");
    make_file(client, directory, "old", "base");
    GroupTest::settle();
  }

  /// Runs `change` while only the bricks with these digits are up.
  void only_on(std::string_view bricks, const std::function<void()>& change) {
    for (std::size_t brick = 0; brick < group.size(); ++brick)
      if (!bricks.contains(static_cast<char>('0' + brick))) group.stop(brick);
    GroupTest::settle();
    change();
    GroupTest::settle();
    group.start_all();
    GroupTest::settle();
  }
  /// Creates the file on one brick, bypassing replicate.
  void plant(std::size_t brick, const std::string& name, const std::string& content) {
    Call call;
    Create create{.loc = Loc::of(directory, name), .flags = O_RDWR | O_CREAT, .mode = 0644};
    create.xdata.set_gfid(keys::gfid_req, graph->lane().new_gfid());
    Xlator& child = SimGroup::gate(*graph, brick);
    const auto made = child.fop(call, create);
    ASSERT_TRUE(made);
    Write write{.fd = made->fd, .data = Payload(IoBuf::copy_of(content))};
    ASSERT_TRUE(child.fop(call, write));
  }
  /// Word 0 is for data, word 2 for names.
  void blame(std::size_t accuser, std::size_t accused, const InodePtr& inode,
             std::size_t word = 2) {
    raise_counter(accuser, SimGroup::child(accused), inode, word);
  }
  void raise_counter(std::size_t brick, const std::string& name, const InodePtr& inode,
                     std::size_t word = 2) {
    std::string counter(12, '\0');
    counter[word * 4 + 3] = 1;
    Call call;
    Xattrop op{.loc = Loc::of(inode)};
    op.dict.set_bytes(DictKey("trusted.afr." + name), counter);
    Xlator& child = SimGroup::gate(*graph, brick);
    ASSERT_TRUE(child.fop(call, op));
  }
  InodePtr old() { return client.inode(client.lookup(directory, "old")->stat); }
  void overwrite(const std::string& content) {
    EXPECT_TRUE(client.write(Fd::anonymous(old(), O_RDWR), 0, content));
  }
  std::string content(const std::string& name) {
    const auto read = client.content(directory, name);
    return read ? *read : read.error() == Errno::io ? "EIO" : describe(read.error());
  }
  std::string on_brick(std::size_t brick, const std::string& name) const {
    std::ifstream in(group.path(brick) + "/d/" + name);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  bool is_reported(const InodePtr& inode) {
    const auto told =
        client.send(Getxattr{.loc = Loc::of(inode), .name_ = std::string(heal_names::info)});
    return told && told->dict.get_text(heal_names::state).value_or("").starts_with("split-brain");
  }
  static Dict request(HealOp op, std::size_t brick = 0) {
    Dict xdata;
    xdata.set_int(DictKey(heal_names::op), static_cast<int>(op));
    xdata.set_text(DictKey(heal_names::child), SimGroup::child(brick));
    return xdata;
  }
  /// Returns the failure, which is empty on success.
  std::string resolve_data(const Dict& xdata) {
    const auto told = client.send(Getxattr{
        .loc = Loc::of(old()), .name_ = std::string(heal_names::split_brain), .xdata = xdata});
    return told ? std::string(told->dict.get_text(heal_names::failure).value_or("")) : "error";
  }
  bool resolve_name(const std::string& name, const Dict& xdata) {
    return client.send(Lookup{.loc = Loc::of(directory, name), .xdata = xdata}).has_value();
  }
  /// The first brick has the longer and older content, the others the shorter and newer one.
  void split_data() {
    only_on("0", [&] { overwrite("older, but longer"); });
    only_on("12", [&] { overwrite("newest"); });
  }
  /// The same for two files of the name "twin".
  void split_name() {
    only_on("0", [&] { make_file(client, directory, "twin", "older, but longer"); });
    only_on("12", [&] { make_file(client, directory, "twin", "newest"); });
  }
  void expect_clean() {
    heal_all(group);
    GroupTest::settle();
    expect_equal_and_clean(group);
  }

  SimGroup& group;
  std::unique_ptr<Graph> graph;
  GroupClient client;
  InodePtr directory;
};

class DisputeTest : public GroupTest {
 public:
  void with(SimGroup::Plan plan, const std::function<void(Dispute&)>& body) {
    SCOPED_TRACE(fmt::format("{} bricks, arbiter: {}", plan.bricks, plan.has_arbiter));
    plan.options.insert({{"quorum-type", "none"}, {"granular-entry-heal", "on"}});
    REQUIRE_BRICKS(simulate(1, plan, [&](SimGroup& group) {
      Dispute dispute(group);
      body(dispute);
      dispute.directory = {};
      dispute.graph->stop();
    }));
  }
  void with_each_form(const OptionMap& options, const std::function<void(Dispute&)>& body) {
    with({.bricks = 2, .options = options, .has_times = true}, body);
    with({.options = options, .has_times = true}, body);
    with({.has_arbiter = true, .options = options, .has_times = true}, body);
  }
};

// --- Nothing is deleted -------------------------------------------------------------------------

TEST_F(DisputeTest, AFilledDirectoryWithoutGfidStaysBesideAFileOfItsName) {
  with({.bricks = 2}, [](Dispute& d) {
    d.plant(0, "x", "file");
    std::filesystem::create_directory(d.group.path(1) + "/d/x");
    std::ofstream(d.group.path(1) + "/d/x/inner") << "precious";
    EXPECT_EQ(d.content("x"), "EIO");
    heal_all(d.group);
    EXPECT_EQ(d.on_brick(0, "x"), "file");
    EXPECT_EQ(d.on_brick(1, "x/inner"), "precious");
    EXPECT_TRUE(d.is_reported(d.directory));
    std::filesystem::remove(d.group.path(1) + "/d/x/inner");
    d.expect_clean();
    EXPECT_EQ(d.on_brick(1, "x"), "file");
  });
}

TEST_F(DisputeTest, HealRemovesADirectoryWhoseMkdirAPowerLossHasInterrupted) {
  with({.bricks = 2}, [](Dispute& d) {
    std::filesystem::create_directory(d.group.path(1) + "/d/x");
    for (const std::size_t brick : {0U, 1U})
      for (const std::size_t word : {0U, 2U}) d.raise_counter(brick, "dirty", d.directory, word);
    heal_all(d.group);
    EXPECT_TRUE(index_of(d.group.path(1)).empty());
    EXPECT_FALSE(std::filesystem::exists(d.group.path(1) + "/d/x"));
  });
}

/// Brick 0 is the source of the parent, and has the directory "x" without a gfid or entries.
void lose_gfid_on_source(Dispute& d, bool has_entry) {
  const InodePtr made = make_directory(d.client, d.directory, "x");
  if (has_entry) make_file(d.client, made, "inner", "precious");
  GroupTest::settle();
  Call call;
  Xlator& source = SimGroup::gate(*d.graph, 0);
  Unlink entry{.loc = Loc::of(made, "inner")};
  Rmdir directory{.loc = Loc::of(d.directory, "x")};
  ASSERT_TRUE((!has_entry || source.fop(call, entry)) && source.fop(call, directory));
  std::filesystem::create_directory(d.group.path(0) + "/d/x");
  for (const std::size_t word : {0U, 2U}) {
    d.blame(0, 1, d.directory, word);
    if (has_entry) d.blame(1, 0, made, word);
    for (const std::size_t brick : {0U, 1U}) d.raise_counter(brick, "dirty", d.directory, word);
  }
}

TEST_F(DisputeTest, AMkdirIsHealedIfOnlyTheBlamedBrickHasKeptItsGfid) {
  for (const bool has_entry : {false, true})
    with({.bricks = 2}, [&](Dispute& d) {
      lose_gfid_on_source(d, has_entry);
      d.expect_clean();
      if (has_entry) {
        EXPECT_EQ(d.on_brick(0, "x/inner"), "precious");
      }
    });
}

TEST_F(DisputeTest, AFailedLookupDoesNotCostSuchADirectoryItsEntries) {
  bool has_failed = true;
  for (int failing = 0; std::exchange(has_failed, false); ++failing)
    with({.bricks = 2}, [&](Dispute& d) {
      lose_gfid_on_source(d, true);
      int left = failing;
      SimGroup::gate(*d.graph, 0).before = [&](std::string_view fop) {
        if (fop != Lookup::name || left-- != 0) return Errno::ok;
        has_failed = true;
        return Errno::notconn;
      };
      std::ignore = d.client.lookup(d.directory, "x");
      SimGroup::gate(*d.graph, 0).before = {};
      heal_all(d.group);
      EXPECT_EQ(d.on_brick(1, "x/inner"), "precious") << failing;
    });
}

/// Creates an empty file for each combination of three bricks' states. The name has a letter for
/// each brick: "n" for nothing, "f" for a complete file, and "u" for a file without a gfid.
void plant_unfinished_files(Dispute& d) {
  for (std::size_t combination = 0; combination < 27; ++combination) {
    const std::string name{"nfu"[combination % 3], "nfu"[combination / 3 % 3],
                           "nfu"[combination / 9]};
    if (!name.contains('u')) continue;
    const Gfid gfid = d.graph->lane().new_gfid();
    for (std::size_t brick = 0; brick < name.size(); ++brick) {
      if (name[brick] == 'n') continue;
      const std::string path = d.group.path(brick) + "/d/" + name;
      if (name[brick] == 'u') {
        ASSERT_EQ(::mknod(path.c_str(), S_IFREG | 0644, 0), 0);
        continue;
      }
      Call call;
      Mknod make{.loc = Loc::of(d.directory, name), .mode = S_IFREG | 0644};
      make.xdata.set_gfid(keys::gfid_req, gfid);
      ASSERT_TRUE(SimGroup::gate(*d.graph, brick).fop(call, make));
    }
  }
}

// A power loss can leave a new file without its gfid.
TEST_F(DisputeTest, FilesWithoutGfidAreHealedInEveryStateOfTheirDirectory) {
  constexpr std::size_t nobody = 3;
  for (const std::size_t blamed : {std::size_t{0}, std::size_t{2}, nobody})
    for (const std::string_view up : {"012", "01", "12"})
      with({.options = {{"quorum-type", "auto"}, {"granular-entry-heal", "off"}}}, [&](Dispute& d) {
        SCOPED_TRACE(fmt::format("brick {} is blamed, heal begins on {}", blamed, up));
        plant_unfinished_files(d);
        for (std::size_t brick = 0; brick < d.group.size(); ++brick) {
          d.raise_counter(brick, "dirty", d.directory);
          if (blamed != nobody && brick != blamed) d.blame(brick, blamed, d.directory);
        }
        d.only_on(up, [&] { heal_all(d.group); });
        d.expect_clean();
        for (const char* name : {"ffu", "fuf", "uff"}) EXPECT_EQ(d.content(name), "") << name;
      });
}

TEST_F(DisputeTest, BricksThatBlameEachOtherAreMerged) {
  for (const char* quorum : {"none", "auto"})
    for (const std::size_t bricks : {std::size_t{2}, std::size_t{3}})
      for (const bool blames_itself : {false, true})
        with({.bricks = bricks, .options = {{"quorum-type", quorum}}}, [&](Dispute& d) {
          SCOPED_TRACE(fmt::format("quorum {}, blames itself: {}", quorum, blames_itself));
          d.plant(0, "first", "1");
          d.plant(1, "second", "2");
          d.blame(0, 1, d.directory);
          d.blame(1, 0, d.directory);
          if (blames_itself) d.blame(1, 1, d.directory);
          d.expect_clean();
          EXPECT_EQ(d.content("first") + d.content("second"), "12");
        });
}

TEST_F(DisputeTest, BlameForOtherNamesDoesNotDecideAKnownSplitBrain) {
  with({.bricks = 2}, [](Dispute& d) {
    d.plant(0, "twin", "one");
    d.plant(1, "twin", "two");
    EXPECT_EQ(d.content("twin"), "EIO");
    d.only_on("0", [&] { make_file(d.client, d.directory, "other", "x"); });
    heal_all(d.group);
    EXPECT_EQ(d.on_brick(0, "twin") + d.on_brick(1, "twin") + d.on_brick(1, "other"), "onetwox");
    EXPECT_EQ(d.content("twin"), "EIO");
  });
}

/// Heals while one request that only reads fails. Returns false if heal needs fewer requests.
bool heal_with_a_failing_request(SimGroup& group, int number) {
  const auto daemon = GroupTest::start_daemon(group);
  for (std::size_t brick = 0; brick < group.size(); ++brick)
    SimGroup::gate(*daemon, brick).before = [&](std::string_view fop) {
      const bool reads = fop == "lookup" || fop == "getxattr" || fop.starts_with("readdir");
      return reads && number-- == 0 ? Errno::io : Errno::ok;
    };
  this_fiber::sleep_for(3s);
  daemon->stop();
  heal_all(group);
  return number < 0;
}

TEST_F(DisputeTest, NoFailedRequestMakesHealDiscardARenamedDirectory) {
  bool has_failed = true;
  for (int number = 0; std::exchange(has_failed, false); ++number)
    with({.bricks = 2}, [&](Dispute& d) {
      const InodePtr moved = d.client.inode(d.client.mkdir(d.directory, "from").value().stat);
      d.only_on("1", [&] { make_file(d.client, moved, "file", "only copy"); });
      d.only_on("0", [&] {
        EXPECT_TRUE(d.client.send(
            Rename{.from = Loc::of(d.directory, "from", moved), .to = Loc::of(d.directory, "to")}));
      });
      has_failed = heal_with_a_failing_request(d.group, number);
      EXPECT_EQ(d.on_brick(0, "to/file"), "only copy") << "request " << number;
    });
}

TEST_F(DisputeTest, NoFailedRequestMakesHealDecideASplitBrain) {
  bool has_failed = true;
  for (int number = 0; std::exchange(has_failed, false); ++number)
    with({.bricks = 2}, [&](Dispute& d) {
      d.plant(0, "twin", "one");
      d.plant(1, "twin", "two");
      EXPECT_EQ(d.content("twin"), "EIO");
      d.only_on("0", [&] { make_file(d.client, d.directory, "other", "x"); });
      has_failed = heal_with_a_failing_request(d.group, number);
      EXPECT_EQ(d.on_brick(0, "twin") + d.on_brick(1, "twin"), "onetwo") << "request " << number;
    });
}

// --- Only the name, or the file -----------------------------------------------------------------

TEST_F(DisputeTest, ANameInSplitBrainIsReportedAndLeavesItsDirectoryUsable) {
  for (const char* optimistic : {"on", "off"})
    with_each_form({{"optimistic-change-log", optimistic}}, [](Dispute& d) {
      d.split_name();
      EXPECT_TRUE(d.is_reported(d.directory));
      EXPECT_EQ(d.client.list(d.directory), (std::vector<std::string>{"old", "twin"}));
      make_file(d.client, d.directory, "new", "x");
      EXPECT_TRUE(d.client.send(Unlink{.loc = Loc::of(d.directory, "old")}));
      EXPECT_EQ(d.content("twin"), "EIO");
      heal_all(d.group);
      EXPECT_TRUE(d.is_reported(d.directory));
      EXPECT_EQ(d.client.list(d.directory), (std::vector<std::string>{"new", "twin"}));
      EXPECT_EQ(d.on_brick(0, "twin") + d.on_brick(1, "twin"), "older, but longernewest");
    });
}

TEST_F(DisputeTest, AResolutionWaitsForTheDaemonThatExaminesTheFile) {
  with({.bricks = 2}, [](Dispute& d) {
    d.split_data();
    const auto daemon = start_daemon(d.group);
    bool is_examining = false;
    SimGroup::gate(*daemon, 0).before = [&](std::string_view fop) {
      if (fop == "open" && !std::exchange(is_examining, true)) this_fiber::sleep_for(2s);
      return Errno::ok;
    };
    this_fiber::sleep_for(1s);
    EXPECT_TRUE(is_examining);
    EXPECT_EQ(d.resolve_data(Dispute::request(HealOp::source_brick, 1)), "");
    daemon->stop();
  });
}

TEST_F(DisputeTest, NoWriteReachesAFileInSplitBrain) {
  with_each_form({}, [](Dispute& d) {
    const auto before = d.client.send(Open{.loc = Loc::of(d.old()), .flags = O_WRONLY});
    ASSERT_TRUE(before);
    d.split_data();
    const auto after = d.client.send(Open{.loc = Loc::of(d.old()), .flags = O_WRONLY | O_APPEND});
    ASSERT_FALSE(after);
    EXPECT_EQ(after.error(), Errno::io);
    for (int i = 0; i < 2; ++i) EXPECT_FALSE(d.client.write(before->fd, 0, "lost"));
    settle();
    EXPECT_FALSE(d.client.send(Fsync{.fd = before->fd}));
    EXPECT_EQ(d.on_brick(0, "old") + d.on_brick(1, "old"), "older, but longernewest");
  });
}

// --- Resolution ---------------------------------------------------------------------------------

TEST_F(DisputeTest, EveryCommandEndsASplitBrainOfDataAndOfANameInEveryForm) {
  const std::vector<std::pair<Dict, std::string>> commands = {
      {Dispute::request(HealOp::latest_mtime), "newest"},
      {Dispute::request(HealOp::bigger_file), "older, but longer"},
      {Dispute::request(HealOp::source_brick, 1), "newest"}};
  for (const auto& command : commands)
    with_each_form({}, [&](Dispute& d) {
      d.split_data();
      EXPECT_EQ(d.resolve_data(command.first), "");
      d.split_name();
      EXPECT_TRUE(d.resolve_name("twin", command.first));
      EXPECT_FALSE(d.is_reported(d.directory));
      for (const char* name : {"old", "twin"})
        for (const std::size_t brick : {std::size_t{0}, std::size_t{1}})
          EXPECT_EQ(d.on_brick(brick, name), command.second) << name << brick;
    });
}

TEST_F(DisputeTest, AClientAloneAppliesEveryPolicy) {
  for (const std::string policy : {"size", "mtime", "ctime", "majority"})
    with_each_form({{"favorite-child-policy", policy}}, [&](Dispute& d) {
      SCOPED_TRACE(policy);
      std::string wanted = policy == "size" ? "older, but longer" : "newest";
      if (policy == "majority" && d.group.size() == 2) wanted = "EIO";
      d.split_data();
      EXPECT_EQ(d.content("old"), wanted);
      d.split_name();
      EXPECT_EQ(d.content("twin"), wanted);
    });
}

TEST_F(DisputeTest, AnArbiterThatBlamesBothCopiesLeavesASplitBrainToResolve) {
  with({.has_arbiter = true, .options = {{"quorum-type", "auto"}}}, [](Dispute& d) {
    const InodePtr file = d.old();
    for (const std::size_t accused : {std::size_t{0}, std::size_t{1}})
      for (const std::size_t accuser : {1 - accused, std::size_t{2}})
        d.blame(accuser, accused, file, 0);
    EXPECT_TRUE(d.is_reported(file));
    EXPECT_EQ(d.resolve_data(Dispute::request(HealOp::source_brick, 2)),
              "An arbiter has no data; choose another brick");
    EXPECT_EQ(d.resolve_data(Dispute::request(HealOp::source_brick, 1)), "");
    d.expect_clean();
  });
}

}  // namespace
}  // namespace ashlar
