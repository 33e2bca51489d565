// The messages that a new file costs, with the graphs that glusterd generates.
#include <sys/xattr.h>

#include <string>

#include "protocol/compound/atomic_put.h"
#include "volume_test.h"

namespace ashlar::delegation_test {
namespace {

class NewFileMessagesTest : public VolumeTest, public testing::WithParamInterface<const char*> {
 public:
  static constexpr std::size_t files = 20;

  /// A counter in the statedump, summed over the client's connections.
  std::size_t of_connections(const App& app, const std::string& name) const {
    std::size_t sum = 0;
    for (std::size_t i = 0; i < volume.bricks.size(); ++i) {
      StateDump dump;
      app.graph().find("v-client-" + std::to_string(i))->dump(dump);
      sum += std::stoull(dump.text().substr(dump.text().find(name + "=") + name.size() + 1));
    }
    return sum;
  }
  /// The requests for each file and each brick of its set, including those that follow later.
  double messages_per_file(App& app, const std::function<void(const Loc&)>& create) {
    const InodePtr directory = app.mkdir(app.name("d" + std::to_string(++directories_)));
    for (const char* name : {"w1", "w2", "w3", "w4", "w5", "w6"}) create(Loc::of(directory, name));
    const std::size_t before = of_connections(app, "requests-sent");
    for (std::size_t i = 0; i < files; ++i) create(Loc::of(directory, std::to_string(i)));
    this_fiber::sleep_for(3s);
    const std::size_t set_size = std::string(GetParam()) == "2x3" ? 3 : volume.bricks.size();
    // After a series of changes, each brick of a set is told the last outcomes, and then that it may
    // remove its records (features/name-records).
    const std::size_t reports = set_size > 1 ? 2 * volume.bricks.size() : 0;
    return static_cast<double>(of_connections(app, "requests-sent") - before - reports) /
           static_cast<double>(files * set_size);
  }
  static FdPtr create_plain(App& app, const Loc& loc) {
    const FdPtr fd = app.send(Create{.loc = loc, .flags = O_WRONLY | O_CREAT, .mode = 0644}).fd;
    app.write(fd, "content");
    app.send(Flush{.fd = fd});
    return fd;
  }
  /// As App::create, without the lookup.
  static void create_dated(App& app, const Loc& loc) {
    const FdPtr fd = app.send(Create{.loc = loc, .flags = O_WRONLY | O_CREAT, .mode = 0600}).fd;
    app.write(fd, "content");
    app.send(Setattr{.loc = Loc::of(fd->inode()),
                     .stbuf = {.mtime = {.sec = 1000}},
                     .valid = setattr_valid::mtime});
    app.send(Flush{.fd = fd});
  }
  void SetUp() override {
    VolumeTest::SetUp();
    network.faults.delay_min = network.faults.delay_max = 100us;
  }

 private:
  int directories_ = 0;
};

using SetMessagesTest = NewFileMessagesTest;
INSTANTIATE_TEST_SUITE_P(Layouts, SetMessagesTest, testing::Values("replica3", "4+2"));

TEST_P(SetMessagesTest, AFileTakesACreateAWriteAndOneMessageThatEndsIt) {
  run(GetParam(), [&] {
    App app = mount("writer");
    // The rest is the directory's lock and the lease.
    EXPECT_LE(messages_per_file(app, [&](const Loc& loc) { create_plain(app, loc); }), 3.3);
    EXPECT_LE(messages_per_file(app, [&](const Loc& loc) { create_dated(app, loc); }), 3.3);
    EXPECT_EQ(of_connections(app, "open-fds"), 0U);
    App other = mount("other", "off");
    EXPECT_EQ(other.read("d1/7"), "content");
    EXPECT_EQ(other.stat("d2/7").mtime.sec, 1000);
    EXPECT_LT(time_of([&] { other.chmod(other.at("d2/7").inode, 0600); }), 10ms);
  });
}

TEST_P(SetMessagesTest, ADescriptorThatOutlivesItsFlushStaysOpenOnTheBricks) {
  run(GetParam(), [&] {
    App app = mount("writer"), other = mount("other", "off");
    for (const char* name : {"w1", "w2"}) create_plain(app, app.name(name));
    FdPtr fd = app.send(Create{.loc = app.name("f"), .flags = O_RDWR | O_CREAT, .mode = 0644}).fd;
    app.write(fd, "content");
    app.send(Flush{.fd = fd});
    this_fiber::sleep_for(50ms);
    other.send(Unlink{.loc = other.name("f")});
    EXPECT_EQ(app.read(fd), "content");
    EXPECT_EQ(of_connections(app, "open-fds"), volume.bricks.size());
    fd = {};
    this_fiber::sleep_for(3s);
    EXPECT_EQ(of_connections(app, "open-fds"), 0U);
  });
}

TEST_P(SetMessagesTest, TheLastMessageClosesTheFileOnTheBricks) {
  run(GetParam(), [&] {
    App app = mount("writer");
    for (const char* name : {"w1", "w2", "w3", "f"}) app.create(app.name(name), "content");
    this_fiber::sleep_for(50ms);
    const Gfid gfid = app.stat("f").gfid;
    app.send(Unlink{.loc = app.name("f")});
    this_fiber::sleep_for(50ms);  // until the bricks know that the removal is committed
    // A brick keeps a removed file here for as long as it is open.
    for (const Brick& brick : volume.bricks)
      EXPECT_NE(::access((brick.path + "/.glusterfs/unlink/" + gfid.text()).c_str(), F_OK), 0);
  });
}

class PutMessagesTest : public NewFileMessagesTest {
 public:
  /// An atomic PUT as `uid`, of a file that is to belong to `owner`.
  static Result<Put::Reply> put(App& app, const Loc& loc, std::uint32_t uid, const Iatt& owner) {
    Put op{.loc = loc, .mode = 0644, .data = Payload(IoBuf::copy_of("content"))};
    op.xdata.set_gfid(keys::gfid_req, app.graph().lane().new_gfid());
    op.xdata.set_int(atomic_put::key, 1);
    compound_keys::add_setattr(op.xdata, owner, setattr_valid::uid | setattr_valid::gid);
    Call call{.uid = uid, .gid = uid, .pid = 1, .lk_owner = LkOwner::from_number(1)};
    return app.graph().find("v-dht")->fop(call, op);
  }
  static Errno code_of(const Result<Put::Reply>& reply) {
    return reply ? Errno::ok : reply.error().code;
  }
  /// Returns a directory that anyone may change, and that `app` has a write delegation of.
  static InodePtr delegated_directory(App& app) {
    const InodePtr directory = app.mkdir(app.name("d"));
    app.chmod(directory, 0777);
    for (const char* name : {"w1", "w2", "w3"}) app.create(Loc::of(directory, name), "content");
    this_fiber::sleep_for(50ms);
    return directory;
  }
};
INSTANTIATE_TEST_SUITE_P(Layouts, PutMessagesTest, testing::Values("1", "replica3", "2x3", "4+2"));

TEST_P(PutMessagesTest, ALoggedFileTakesOneMessage) {
  run(GetParam(), [&] {
    App app = mount("writer", "write");
    const auto settled = [&](const auto& create) {
      return messages_per_file(app, [&](const Loc& loc) {
        create(loc);
        this_fiber::sleep_for(5ms);
      });
    };
    settled([&](const Loc& loc) { create_plain(app, loc); });  // includes the mount's first grants
    EXPECT_LE(settled([&](const Loc& loc) { create_plain(app, loc); }), 1.3);
    EXPECT_LE(settled([&](const Loc& loc) { app.create(loc, "content"); }), 1.3);
    EXPECT_EQ(counter(app, "failed-changes"), 0U);
    App other = mount("other", "off");
    EXPECT_EQ(other.read("d2/7"), "content");
    EXPECT_EQ(other.read("d3/7"), "content");
    EXPECT_EQ(other.stat("d3/7").mode, S_IFREG | 0644U);
    EXPECT_EQ(other.stat("d3/7").mtime.sec, 1000);
  });
}

TEST_P(PutMessagesTest, AUserCannotPutAFileOfAnotherOwnerOrIntoAForeignDirectory) {
  run(GetParam(), [&] {
    App app = mount("writer", "off");
    const InodePtr open = app.mkdir(app.name("open")), closed = app.mkdir(app.name("closed"));
    app.chmod(open, 0777);
    const Iatt own{.uid = 500, .gid = 500};
    EXPECT_EQ(code_of(put(app, Loc::of(closed, "f"), 500, own)), Errno::acces);
    EXPECT_EQ(code_of(put(app, Loc::of(open, "f"), 500, {.uid = 0, .gid = 500})), Errno::opnotsupp);
    EXPECT_EQ(code_of(put(app, Loc::of(open, "f"), 500, {.uid = 500, .gid = 0})), Errno::opnotsupp);
    EXPECT_TRUE(app.names("open").empty() && app.names("closed").empty());
    EXPECT_EQ(code_of(put(app, Loc::of(open, "f"), 500, own)), Errno::ok);
    EXPECT_EQ(code_of(put(app, Loc::of(open, "f"), 500, own)), Errno::exist);
    EXPECT_EQ(code_of(put(app, Loc::of(open, "given"), 0, own)), Errno::ok);
    for (const char* path : {"open/f", "open/given"}) {
      EXPECT_EQ(app.stat(path).uid, 500U);
      EXPECT_EQ(app.read(path), "content");
    }
  });
}

TEST_P(PutMessagesTest, AUsersFileThatRootGivesAwayIsReplayedInSteps) {
  run(GetParam(), [&] {
    App app = mount("writer", "write");
    const InodePtr directory = delegated_directory(app);
    const std::uint64_t logged = counter(app, "logged-changes");
    app.uid = 500;
    FdPtr fd = create_plain(app, Loc::of(directory, "f"));
    app.uid = 0;
    app.send(
        Setattr{.loc = Loc::of(fd->inode()), .stbuf = {.uid = 600}, .valid = setattr_valid::uid});
    fd = {};
    EXPECT_EQ(counter(app, "logged-changes"), logged + 1);
    App other = mount("other", "off");
    EXPECT_EQ(other.stat("d/f").uid, 600U);
    EXPECT_EQ(other.read("d/f"), "content");
    EXPECT_EQ(counter(app, "failed-changes"), 0U);
  });
}

TEST_P(PutMessagesTest, WormLeavesANewFileToTheSeparateSteps) {
  volume.options["features.worm-file-level"] = "on";
  run(GetParam(), [&] {
    App app = mount("writer", "off");
    EXPECT_EQ(code_of(put(app, app.name("f"), 0, {})), Errno::opnotsupp);
    EXPECT_EQ(app.error_of("f"), Errno::noent);
  });
}

TEST_P(PutMessagesTest, APutRecallsAnotherClientsDelegation) {
  run(GetParam(), [&] {
    App writer = mount("writer", "off"), reader = mount("reader");
    const InodePtr directory = writer.mkdir(writer.name("d"));
    this_fiber::sleep_for(5s);  // until its locks are released
    EXPECT_TRUE(reader.names("d").empty());
    EXPECT_EQ(reader.error_of("d/f"), Errno::noent);
    EXPECT_EQ(code_of(put(writer, Loc::of(directory, "f"), 0, {})), Errno::ok);
    EXPECT_EQ(reader.read("d/f"), "content");
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
