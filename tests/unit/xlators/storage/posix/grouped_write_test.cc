// A write of several ranges takes effect completely or not at all, whichever system call fails. The
// linker redirects those calls to the wrappers here.
#include "tests/unit/xlators/grouped_write.h"

#include <sys/uio.h>

#include <atomic>
#include <climits>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "protocol/sync_mark.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"
#include "xlators/storage/posix/fragments/change_records.h"

namespace {

/// Counts the calls that change a file, and fails those from `first_failure` to `last_failure`.
struct Changes {
  std::atomic<int> count = 0, first_failure = INT_MAX, last_failure = INT_MAX, code = EIO;
  std::atomic<int> xattr_writes = 0, data_syncs = 0;
  std::atomic<bool> spares_xattrs = false;

  bool next_fails() {
    const int number = ++count;
    if (number < first_failure || number > last_failure) return false;
    errno = code;
    return true;
  }
  void fail(int first, int last, int error) {
    count = 0;
    first_failure = first;
    last_failure = last;
    code = error;
  }
  void reset() {
    fail(INT_MAX, INT_MAX, EIO);
    xattr_writes = data_syncs = 0;
    spares_xattrs = false;
  }
} changes;

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier): the linker's --wrap prescribes these names.
extern "C" {
ssize_t __real_pwritev64(int fd, const iovec* parts, int count, off64_t offset);
int __real_ftruncate64(int fd, off64_t length);
int __real_fsetxattr(int fd, const char* name, const void* value, size_t size, int flags);
int __real_fdatasync(int fd);

ssize_t __wrap_pwritev64(int fd, const iovec* parts, int count, off64_t offset) {
  return changes.next_fails() ? -1 : __real_pwritev64(fd, parts, count, offset);
}
int __wrap_ftruncate64(int fd, off64_t length) {
  return changes.next_fails() ? -1 : __real_ftruncate64(fd, length);
}
int __wrap_fsetxattr(int fd, const char* name, const void* value, size_t size, int flags) {
  ++changes.xattr_writes;
  if (!changes.spares_xattrs && changes.next_fails()) return -1;
  return __real_fsetxattr(fd, name, value, size, flags);
}
int __wrap_fdatasync(int fd) {
  ++changes.data_syncs;
  return __real_fdatasync(fd);
}
}
// NOLINTEND(bugprone-reserved-identifier)

namespace ashlar::posix {
namespace {

constexpr std::uint64_t old_length = 300'000, new_size = 77;
const std::string old_content(old_length, 'o');
/// The first two share a unit of the undo log, the fourth crosses the end, and the last lies beyond.
const WriteParts parts = {{512, std::string(1024, 'a')},
                          {1536, std::string(512, 'b')},
                          {100'000, std::string(5000, 'c')},
                          {old_length - 100, std::string(512, 'd')},
                          {old_length + 9000, std::string(512, 'e')}};
const std::string new_content = with_parts(old_content, parts);
const SyncPoint old_point{.version = 0, .size = 0, .length = old_length};

std::string number_bytes(std::uint8_t number) {
  return std::string(7, '\0') + static_cast<char>(number);
}
const std::string new_version = number_bytes(1) + number_bytes(0);

class GroupedWriteTest : public PosixTest {
 public:
  void TearDown() override {
    changes.reset();
    PosixTest::TearDown();
  }
  FdPtr make_fragment(const std::string& name) {
    FdPtr fd = create(root(), name);
    write(fd, old_content);
    changes.reset();
    return fd;
  }
  static Write request(const FdPtr& fd, const WriteParts& wanted = parts) {
    Write op = grouped_write(fd, wanted, new_size);
    op.xdata.set_bytes(disperse_keys::write_base, old_point.encode());
    return op;
  }
  std::string on_disk(const std::string& name) const {
    std::ifstream in(path(name), std::ios::binary);
    return {std::istreambuf_iterator<char>(in), {}};
  }
  bool is_new(const std::string& name) const {
    return on_disk(name) == new_content && xattr(path(name), "trusted.ec.version") == new_version &&
           xattr(path(name), "trusted.ec.size") == number_bytes(new_size);
  }
  bool is_old(const std::string& name) const {
    return on_disk(name) == old_content && xattr(path(name), "trusted.ec.version") != new_version;
  }
  bool is_marked_failed(const std::string& name) const {
    return SyncMark::decode(xattr(path(name), "trusted.ec.synced")).has_failed;
  }
  /// The number of calls with which the group changes a fragment.
  int count_changes() {
    int count = 0;
    serve([&] {
      must(request(make_fragment("counted")));
      count = changes.count;
    });
    EXPECT_GT(count, std::ssize(parts));
    return count;
  }
};

TEST_F(GroupedWriteTest, TakesOneVersionStepAndOneSyncOfTheUndoLog) {
  serve([&] {
    const FdPtr fd = make_fragment("f");
    EXPECT_EQ(must(request(fd)).written, 7560u);
    EXPECT_TRUE(is_new("f"));
    EXPECT_EQ(changes.data_syncs, 1);
    EXPECT_EQ(changes.xattr_writes, 3) << "the sync mark, the version and the size";
    must(request(fd));
    EXPECT_EQ(changes.data_syncs, 1) << "the log has all ranges already";
  });
}

/// After a restart, such a log would count as evidence of an overwrite, and the fragment as lost.
TEST_F(GroupedWriteTest, LeavesNoUndoLogIfABadBlockPreventsIt) {
  options["ashlar.bitrot"] = "on";
  serve([&] {
    const FdPtr fd = make_fragment("f");
    std::fstream(path("f")).seekp(120'000) << "rot";  // in the log's unit for the third part
    EXPECT_EQ(error_of(request(fd)), Errno::io);
    EXPECT_FALSE(std::filesystem::exists(path(".glusterfs/undo/" + fd->gfid().text())));
  });
}

/// This is the request of every release, which does not know what the last change consisted of.
TEST_F(GroupedWriteTest, IsRolledBackAsAWholeAlsoAfterARestart) {
  serve([&] { must(request(make_fragment("f"))); });
  serve([&] {
    EXPECT_TRUE(is_new("f"));
    Setxattr undo{.loc = Loc::of(inode_of(lookup(root(), "f").stat))};
    undo.dict.set_bytes(disperse_keys::undo_last_write, new_version);
    must(undo);
    EXPECT_TRUE(is_old("f"));
  });
}

TEST_F(GroupedWriteTest, TheUndoLogLeadsBackAcrossSeveralGroups) {
  serve([&] {
    const FdPtr fd = make_fragment("f");
    must(request(fd));
    must(request(fd,
                 {{0, std::string(40'000, 'x')}, {65'536, "y"}, {99'999, "zz"}, {200'000, "w"}}));
    Fxattrop back{.fd = fd, .flags = XattropFlags::add64};
    back.dict.set_bytes(disperse_keys::dirty, std::string(16, '\0'));
    back.xdata.set_bytes(disperse_keys::roll_back, old_point.encode());
    back.xdata.set_uint(disperse_keys::new_version, 9);
    must(back);
    EXPECT_TRUE(is_old("f"));
  });
}

TEST_F(GroupedWriteTest, ChangesNothingIfOneCallFails) {
  const int count = count_changes();
  serve([&] {
    for (const int code : {ENOSPC, EIO})
      for (int call_number = 1; call_number <= count; ++call_number) {
        const std::string name = fmt::format("{}-{}", code, call_number);
        const FdPtr fd = make_fragment(name);
        changes.fail(call_number, call_number, code);
        EXPECT_EQ(error_of(request(fd)), static_cast<Errno>(code)) << name;
        EXPECT_TRUE(is_old(name)) << name;
        changes.reset();
        must(request(fd));
        EXPECT_TRUE(is_new(name) && !is_marked_failed(name)) << name;
      }
  });
}

/// From the moment of the kill, no call of the process has an effect.
TEST_F(GroupedWriteTest, IsCompleteOrAbsentAfterAKill) {
  const int count = count_changes();
  for (int call_number = 1; call_number <= count; ++call_number) {
    const std::string name = std::to_string(call_number);
    serve([&] {
      const FdPtr fd = make_fragment(name);
      changes.fail(call_number, INT_MAX, EIO);
      EXPECT_NE(error_of(request(fd)), Errno::ok);
    });
    changes.reset();
    // The last call sets the size, and the one before it the version.
    serve([&] { EXPECT_TRUE(call_number == count ? is_new(name) : is_old(name)) << name; });
  }
}

TEST_F(GroupedWriteTest, IsCompleteOrAbsentAfterAKillDuringItsRollback) {
  bool is_complete = false;
  for (int call_number = 1; !is_complete; ++call_number) {
    const std::string name = std::to_string(call_number);
    serve([&] {
      const FdPtr fd = make_fragment(name);
      must(request(fd));
      Fsetxattr undo{.fd = fd};
      undo.dict.set_bytes(disperse_keys::undo_last_write, new_version);
      changes.fail(call_number, INT_MAX, EIO);
      is_complete = send(undo).has_value();
    });
    changes.reset();
    serve([&] {
      EXPECT_TRUE(is_old(name) || (!is_complete && is_new(name))) << name;
      EXPECT_FALSE(is_marked_failed(name)) << name;
    });
  }
}

TEST_F(GroupedWriteTest, MarksAFragmentThatCannotBeRestored) {
  serve([&] {
    // The first call writes the change record, and the second the first range.
    for (const int first_failure : {2, 3}) {
      const std::string name = std::to_string(first_failure);
      const FdPtr fd = make_fragment(name);
      changes.spares_xattrs = true;
      changes.fail(first_failure, INT_MAX, ENOSPC);
      const Result<Write::Reply> reply = send(request(fd));
      changes.reset();
      ASSERT_FALSE(reply);
      const bool is_torn = first_failure == 3;
      EXPECT_EQ(is_old(name), !is_torn);
      EXPECT_EQ(reply.error().code, is_torn ? Errno::io : Errno::nospc);
      EXPECT_EQ(reply.error().xdata.contains(write_ranges::not_restored), is_torn);
      EXPECT_EQ(is_marked_failed(name), is_torn);
    }
  });
}

TEST_F(GroupedWriteTest, MarksAFragmentWhoseRollbackFails) {
  serve([&] {
    const FdPtr fd = make_fragment("f");
    must(request(fd));
    Fsetxattr undo{.fd = fd};
    undo.dict.set_bytes(disperse_keys::undo_last_write, new_version);
    changes.spares_xattrs = true;
    changes.fail(2, INT_MAX, ENOSPC);
    EXPECT_EQ(error_of(undo), Errno::io);
    EXPECT_TRUE(is_marked_failed("f"));
  });
}

TEST_F(GroupedWriteTest, KeepsTheBlockChecksumsOfAllRanges) {
  options.insert({{"ashlar.bitrot", "on"}, {"ashlar.scrub-paused", "on"}});
  serve([&] {
    const FdPtr fd = make_fragment("f");
    must(request(fd));
    EXPECT_EQ(read(fd, 0, 1 << 20), new_content);
    std::fstream(path("f"), std::ios::in | std::ios::out).seekp(old_length + 9000) << "rot";
    EXPECT_EQ(error_of(Read{.fd = fd, .offset = old_length + 9000, .size = 1}), Errno::io);
  });
}

TEST_F(GroupedWriteTest, ASingleRangeKeepsTheRecordFormatOfEarlierReleases) {
  Gfid gfid;
  serve([&] {
    const FdPtr fd = make_fragment("f");
    gfid = fd->gfid();
    Write op = request(fd, {{512, "new"}});
    op.xdata.erase(write_ranges::list);
    must(op);
  });
  const Descriptor directory(::open(path(".glusterfs").c_str(), O_RDONLY | O_DIRECTORY));
  ChangeRecords records;
  ASSERT_EQ(records.open(directory.get()), Errno::ok);
  std::vector<std::byte> saved;
  const ChangeRecord record = records.read(gfid, saved).value();
  EXPECT_EQ(record.magic, 0x3143'4c48'5341u);
  EXPECT_EQ(record.offset, 512u);
  EXPECT_EQ(saved, std::vector(3, std::byte{'o'}));
}

TEST_F(GroupedWriteTest, RejectsAListThatDoesNotMatchTheRequest) {
  serve([&] {
    const FdPtr fd = make_fragment("f");
    const Write valid = request(fd, {{0, "ab"}, {10, "cd"}});
    const std::vector<std::vector<write_ranges::Range>> lists = {{},
                                                                 {{0, 2}, {1, 2}},
                                                                 {{0, 4}, {10, 0}},
                                                                 {{0, 2}, {10, 3}},
                                                                 {{1, 2}, {10, 2}},
                                                                 {{0, 2}, {INT64_MAX, 2}}};
    for (const auto& list : lists) {
      Write op = valid;
      op.xdata.set_bytes(write_ranges::list, write_ranges::encode(list));
      EXPECT_EQ(error_of(op), Errno::inval);
    }
    Write append = valid;
    append.fd = must(Open{.loc = Loc::of(fd->inode()), .flags = O_RDWR | O_APPEND}).fd;
    EXPECT_EQ(error_of(append), Errno::inval);
    EXPECT_TRUE(is_old("f"));
  });
}

Write replica_request(const FdPtr& fd, const WriteParts& wanted) {
  Write op = grouped_write(fd, wanted);
  op.xdata.erase(disperse_keys::write_step);
  return op;
}

TEST_F(GroupedWriteTest, AGroupOnAReplicaReportsHowFarItHasCome) {
  serve([&] {
    const WriteParts all = {{0, "ab"}, {10, "cde"}, {old_length - 1, "f"}};
    WriteParts done;
    std::uint32_t bytes = 0;
    for (const auto& part : all) {
      done.insert(part);
      bytes += static_cast<std::uint32_t>(part.second.size());
      const std::string name = std::to_string(bytes);
      const FdPtr fd = make_fragment(name);
      const int failing = static_cast<int>(done.size()) + 1;
      changes.spares_xattrs = true;
      changes.fail(failing, failing, ENOSPC);
      EXPECT_EQ(must(replica_request(fd, all)).written, bytes);
      changes.reset();
      EXPECT_EQ(on_disk(name), with_parts(old_content, done));
    }
  });
}

TEST_F(GroupedWriteTest, AGroupOnAReplicaDoesNotExtendTheFile) {
  serve([&] {
    const FdPtr fd = make_fragment("f");
    EXPECT_EQ(error_of(replica_request(fd, {{0, "ab"}, {old_length - 1, "cd"}})), Errno::range);
    EXPECT_TRUE(is_old("f"));
  });
}

}  // namespace
}  // namespace ashlar::posix
