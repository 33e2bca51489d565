// Listings during which files migrate.
#include "protocol/cluster/listings.h"
#include "tests/unit/xlators/cluster/distribute/move_test.h"
#include "xlators/storage/posix/entry/removal_log.h"

namespace ashlar::distribute {
namespace {

/// Reads a directory in small steps.
struct StepwiseReader {
  PathClient& user;
  FdPtr fd = user.send(Opendir{.loc = Loc::of(user.root())})->fd;
  std::uint64_t offset = 0;
  bool at_end = false;
  std::vector<std::string> names = {};

  /// Consumes only the first entry of the reply, as the kernel does if its buffer is full.
  Result<Void> step() {
    TRY(const Readdirp::Reply batch, user.send(Readdirp{.fd = fd, .offset = offset, .size = 1024}));
    at_end = batch.entries.empty();
    if (at_end) return Void{};
    offset = batch.entries.front().d_off;
    if (!batch.entries.front().name.starts_with('.')) names.push_back(batch.entries.front().name);
    return Void{};
  }
  std::vector<std::string> finish() {
    while (!at_end)
      if (const Result<Void> done = step(); !done) return {describe(done.error())};
    std::ranges::sort(names);
    return names;
  }
};

class MovedFiles : public MoveTest {
 public:
  /// Three files that will migrate to the later subvolume, and three to the earlier one. Sorted.
  std::vector<std::string> make_files(PathClient& user) {
    std::vector<std::string> names(6);
    for (std::size_t i = 0; i < names.size(); ++i)
      names[i] = make(user, "x", i % 2, 1 - i % 2).name;
    std::ranges::sort(names);
    return names;
  }
  void move_all(const std::vector<std::string>& names) {
    PathClient mover = client();
    for (const std::string& name : names)
      EXPECT_EQ(move(mover, graph_of_last_client(), name)->verdict, Verdict::moved);
  }
};

TEST_F(MovedFiles, AnAbandonedTargetGivesAListingNeitherItsAttributesNorItsLocation) {
  with(2, [&] {
    PathClient user = client();
    const File file = make(user, "content", 1, 0);
    mark(file.target, file, "t 0640 0", "vol-client-1");
    PathClient reader = client();
    const FdPtr directory = reader.send(Opendir{.loc = Loc::of(reader.root())})->fd;
    const auto batch = reader.send(Readdirp{.fd = directory, .size = 4096});
    ASSERT_TRUE(batch);
    const auto entry = std::ranges::find(batch->entries, file.name, &DirEntry::name);
    ASSERT_NE(entry, batch->entries.end());
    EXPECT_TRUE(!entry->stat.is_valid() || entry->stat.size == file.content.size());
    const InodePtr inode = graph_of_last_client().inodes().intern(file.gfid, S_IFREG);
    const auto read = reader.send(Read{.fd = Fd::anonymous(inode, O_RDONLY), .size = 100});
    ASSERT_TRUE(read);
    EXPECT_EQ(read->data.to_string(), file.content);
  });
}

TEST_F(MovedFiles, AreListedOnceWheneverTheyMigrate) {
  for (int steps = 1; steps <= 8; ++steps)
    with(2, [&] {
      PathClient user = client();
      const std::vector<std::string> names = make_files(user);
      StepwiseReader reader{user};
      for (int i = 0; i < steps; ++i) ASSERT_TRUE(reader.step());
      move_all(names);
      EXPECT_EQ(reader.finish(), names) << "after " << steps << " entries";
    });
}

TEST_F(MovedFiles, AreNotLeftOutSilentlyByAnotherDescriptor) {
  with(2, [&] {
    PathClient user = client();
    std::vector<std::string> names(4);
    for (std::string& name : names) name = make(user, "x", 1, 0).name;
    ASSERT_TRUE(user.make_file(name_on(1, "", "staying"), "x"));
    StepwiseReader reader{user};
    while (reader.names.empty()) ASSERT_TRUE(reader.step());
    move_all(names);
    // By then, at least one of the migrated files was added, and at least one is still to come.
    while (reader.names.size() < 3) ASSERT_TRUE(reader.step());
    StepwiseReader other{.user = user, .offset = reader.offset};
    EXPECT_EQ(other.step().error(), Errno::stale);

    EXPECT_EQ(reader.finish().size(), 5u);
    other.offset = reader.offset;
    EXPECT_TRUE(other.step() && other.at_end);
  });
}

TEST_F(MovedFiles, FailAListingThatHasLostItsState) {
  with(2, [&] {
    PathClient user = client();
    const std::vector<std::string> names = make_files(user);
    StepwiseReader reader{user};
    while (reader.names.empty()) ASSERT_TRUE(reader.step());
    StepwiseReader before{.user = user, .offset = reader.offset, .names = reader.names};
    EXPECT_EQ(before.finish(), names);
    move_all(names);
    StepwiseReader after{.user = user, .offset = reader.offset};
    Result<Void> outcome = Void{};
    while (outcome && !after.at_end) outcome = after.step();
    EXPECT_TRUE(!outcome && outcome.error() == Errno::stale);
  });
}

/// Continues the reader's listing through another descriptor, which is told its age if there is one.
Errno continue_elsewhere(const StepwiseReader& reader, std::optional<Nanos> age = {}) {
  StepwiseReader other{.user = reader.user, .offset = reader.offset};
  Readdirp read{.fd = other.fd, .offset = other.offset, .size = 1024};
  if (age) read.xdata.set_int(removed_names::key, age->count());
  for (;; read.xdata.clear()) {
    const Result<Readdirp::Reply> batch = reader.user.send(read);
    if (!batch) return batch.error().code;
    if (batch->entries.empty()) return Errno::ok;
    read.offset = batch->entries.back().d_off;
  }
}

TEST_F(MovedFiles, FailALongListingThatHasLostItsState) {
  using std::chrono::minutes;
  with(2, [&] {
    PathClient user = client();
    const std::vector<std::string> names = make_files(user);
    StepwiseReader reader{user};
    while (reader.names.empty()) ASSERT_TRUE(reader.step());
    move_all(names);
    this_fiber::sleep_for(minutes(11));
    EXPECT_EQ(continue_elsewhere(reader, minutes(12)), Errno::stale);
    EXPECT_EQ(continue_elsewhere(reader, minutes(1)), Errno::ok);
  });
}

TEST_F(MovedFiles, FailAListingThatHasLostItsStateIfTheirSourceStaysAsALinktoFile) {
  with(2, [&] {
    PathClient user = client();
    make_files(user);
    const File file = make(user, "x", 0, 1);
    StepwiseReader reader{user};
    while (reader.names.empty()) ASSERT_TRUE(reader.step());
    // These are the steps of a migration that remove no name.
    const Loc loc = Loc::of(user.inode(user.stat(file.name).value()));
    mark(file.target, file, "t 0640 0", "vol-client-0");
    mark(file.source, file, "s 0640", "vol-client-1");
    Call migrator{.pid = pids::rebalance};
    Setattr retire{.loc = loc, .stbuf = {.mode = S_IFREG | S_ISVTX}, .valid = setattr_valid::mode};
    ASSERT_TRUE(graph_of_last_client().find("vol-client-0")->fop(migrator, retire));
    EXPECT_EQ(continue_elsewhere(reader), Errno::stale);
  });
}

TEST_F(MovedFiles, FailAListingThatHasLostItsStateIfTheBricksHaveStartedSinceARebalance) {
  with(2, [&] {
    const Nanos began = Lane::current().now();
    PathClient user = client();
    make_files(user);
    StepwiseReader reader{user};
    while (reader.names.empty()) ASSERT_TRUE(reader.step());
    EXPECT_EQ(continue_elsewhere(reader), Errno::ok);
    Setxattr rebalance{.loc = Loc::of(user.root())};
    rebalance.dict.set_text(DictKey("trusted.glusterfs.dht.commithash"), "4242");
    Call migrator{.pid = pids::rebalance};
    for (const char* leaf : {"vol-client-0", "vol-client-1"}) {
      Setxattr copy = rebalance;
      ASSERT_TRUE(graph_of_last_client().find(leaf)->fop(migrator, copy));
    }
    EXPECT_EQ(continue_elsewhere(reader), Errno::stale);
    // This listing began just after the bricks had started.
    EXPECT_EQ(continue_elsewhere(reader, (Lane::current().now() - began) / 2), Errno::ok);
  });
}

TEST_F(MovedFiles, ABrickReportsHowFarBackItKnowsItsRemovals) {
  using std::chrono::seconds;
  with(1, [&] {
    const Call migrator{.pid = pids::rebalance}, application{.pid = 1};
    const Unlink removal{.loc = Loc::of(client().root(), "name")};
    posix::RemovalLog log(seconds(10));
    log.add_if_internal(application, removal, seconds(11));
    log.add_if_internal(migrator, removal, seconds(12));
    const std::string text = log.report(Gfid::root(), seconds(60), seconds(15)).encode();
    const auto report = removed_names::Report::decode(text);
    ASSERT_TRUE(report);
    EXPECT_EQ(report->period, seconds(5));
    ASSERT_EQ(report->removals.size(), 1u);
    EXPECT_EQ(report->removals[0].age, seconds(3));
    EXPECT_TRUE(log.report(Gfid::reserved(9), seconds(60), seconds(15)).removals.empty());
    for (const char* damaged : {"", "5", "x/", "5/3/", "5/3//", "5/3/name"})
      EXPECT_FALSE(removed_names::Report::decode(damaged)) << damaged;

    for (std::size_t i = 0; i < posix::RemovalLog::names_max; ++i)
      log.add_if_internal(migrator, removal, seconds(14));
    EXPECT_LT(log.report(Gfid::reserved(9), seconds(60), seconds(15)).period, seconds(3));
    EXPECT_LT(log.report(Gfid::root(), seconds(60), seconds(15)).period, seconds(1));
  });
}

}  // namespace
}  // namespace ashlar::distribute
