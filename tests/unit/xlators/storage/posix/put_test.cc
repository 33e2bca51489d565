// The atomic PUT of storage/posix, on file systems with and without O_TMPFILE. The linker redirects
// some system calls to the wrappers here.
#include <sys/uio.h>

#include <atomic>
#include <cstdarg>
#include <fstream>

#include "protocol/compound/atomic_put.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace {

struct PutFaults {
  std::atomic<bool> lacks_tmpfile = false, lacks_empty_path = false, is_full = false;
  std::function<void()> before_link;
  std::function<void(std::string_view)> before_open;
} faults;

int fail_with(int code) {
  errno = code;
  return -1;
}

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier): the linker's --wrap prescribes these names.
extern "C" {
int __real_openat64(int dirfd, const char* path, int flags, ...);
int __real_linkat(int from_dirfd, const char* from, int to_dirfd, const char* to, int flags);
ssize_t __real_pwritev64(int fd, const iovec* parts, int count, off64_t offset);

int __wrap_openat64(int dirfd, const char* path, int flags, ...) {
  const bool is_tmpfile = (flags & O_TMPFILE) == O_TMPFILE;
  if (is_tmpfile && faults.lacks_tmpfile) return fail_with(EOPNOTSUPP);
  if (faults.before_open) faults.before_open(path);
  va_list rest;
  va_start(rest, flags);
  const mode_t mode = is_tmpfile || (flags & O_CREAT) != 0 ? va_arg(rest, mode_t) : 0;
  va_end(rest);
  return __real_openat64(dirfd, path, flags, mode);
}
int __wrap_linkat(int from_dirfd, const char* from, int to_dirfd, const char* to, int flags) {
  if ((flags & AT_EMPTY_PATH) != 0 && faults.lacks_empty_path) return fail_with(ENOENT);
  if (faults.before_link) faults.before_link();
  return __real_linkat(from_dirfd, from, to_dirfd, to, flags);
}
ssize_t __wrap_pwritev64(int fd, const iovec* parts, int count, off64_t offset) {
  return faults.is_full ? fail_with(ENOSPC) : __real_pwritev64(fd, parts, count, offset);
}
}
// NOLINTEND(bugprone-reserved-identifier)

namespace ashlar::posix {
namespace {

enum class Staging { tmpfile, tmpfile_through_proc, temporary_name };

class PosixPutTest : public PosixTest, public testing::WithParamInterface<Staging> {
 public:
  void SetUp() override {
    PosixTest::SetUp();
    faults.lacks_tmpfile = GetParam() == Staging::temporary_name;
    faults.lacks_empty_path = GetParam() == Staging::tmpfile_through_proc;
    faults.is_full = false;
    faults.before_link = {};
    call.time = {.sec = 5000};
    call.time_flags = time_flags::atime | time_flags::mtime | time_flags::ctime;
  }
  Put request(const InodePtr& parent, const std::string& name, const Gfid& gfid) {
    Put op{.loc = Loc::of(parent, name), .mode = 0600, .xdata = with_gfid(gfid)};
    op.data = Payload(IoBuf::copy_of(content));
    op.xdata.set_int(atomic_put::key, 1);
    return op;
  }
  std::string stored(const std::string& name) const {
    std::ifstream file(path(name));
    return {std::istreambuf_iterator<char>(file), {}};
  }
  bool has_temporary_name(const Gfid& gfid) const {
    return exists(path(".glusterfs/unlink/" + gfid.text() + ".new"));
  }

  const std::string content = std::string(100'000, 'x');
};

INSTANTIATE_TEST_SUITE_P(FileSystems, PosixPutTest,
                         testing::Values(Staging::tmpfile, Staging::tmpfile_through_proc,
                                         Staging::temporary_name));

TEST_P(PosixPutTest, TheNameNeverLeadsToAnIncompleteFile) {
  serve([&] {
    const Gfid gfid = fresh();
    Put op = request(root(), "f", gfid);
    const Iatt wanted{
        .mtime = {.sec = 7}, .ctime = {.sec = 6000}, .uid = 5, .gid = 6, .mode = 0640};
    namespace what = setattr_valid;
    compound_keys::add_setattr(op.xdata, wanted,
                               what::mtime | what::ctime | what::uid | what::gid | what::mode);
    int links = 0;
    faults.before_link = [&] {
      ASSERT_EQ(exists(path("f")), ++links > 1);
      if (links == 1) return;
      EXPECT_EQ(stored("f"), content);
      EXPECT_EQ(xattr(path("f"), "trusted.gfid"), bytes_of(gfid));
      EXPECT_NE(xattr(path("f"), "trusted.glusterfs.mdata"), "-");
      EXPECT_EQ(stat_of(path("f")).st_uid, 5U);
    };
    const Iatt made = must(op).stat;
    faults.before_link = {};
    EXPECT_GE(links, 2);
    EXPECT_FALSE(has_temporary_name(gfid));
    EXPECT_EQ(stat_of(handle(gfid)).st_ino, stat_of(path("f")).st_ino);
    EXPECT_EQ(made, lookup(root(), "f").stat);
    EXPECT_EQ(made.mode, S_IFREG | 0640U);
    EXPECT_EQ(made.gid, 6U);
    EXPECT_EQ(made.nlink, 1U);
    EXPECT_EQ(made.atime.sec, 5000);
    EXPECT_EQ(made.mtime.sec, 7);
    EXPECT_EQ(made.ctime.sec, 6000);
  });
}

TEST_P(PosixPutTest, AFullDiskLeavesNothing) {
  serve([&] {
    const Gfid gfid = fresh();
    faults.is_full = true;
    EXPECT_EQ(error_of(request(root(), "f", gfid)), Errno::nospc);
    faults.is_full = false;
    EXPECT_FALSE(exists(path("f")) || exists(handle(gfid)) || has_temporary_name(gfid));
    must(request(root(), "f", gfid));
    EXPECT_EQ(stored("f"), content);
  });
}

TEST_P(PosixPutTest, ADirectoryPassesOnItsGroupUnlessAnotherIsWanted) {
  serve([&] {
    call.gid = 70;
    const InodePtr directory = mkdir(root(), "d", 02777);
    call.gid = 0;
    EXPECT_EQ(must(request(directory, "inherits", fresh())).stat.gid, 70U);
    Put op = request(directory, "own", fresh());
    compound_keys::add_setattr(op.xdata, {.gid = 0}, setattr_valid::gid);
    EXPECT_EQ(must(op).stat.gid, 0U);
    EXPECT_EQ(stat_of(path("d/own")).st_gid, 0U);
  });
}

TEST_P(PosixPutTest, ItHasChecksumsThatARepeatedRequestLeavesAlone) {
  options["ashlar.bitrot"] = "on";
  serve([&] {
    const Gfid gfid = fresh();
    const FdPtr fd = Fd::anonymous(inode_of(must(request(root(), "f", gfid)).stat), O_RDWR);
    for (const char* name : {"f", "renamed"}) {
      Put again = request(root(), name, gfid);
      again.data = Payload(IoBuf::copy_of("other"));
      EXPECT_EQ(error_of(again), Errno::exist);
    }
    EXPECT_EQ(read(fd, 0, 200'000), content);
    std::fstream(path("f"), std::ios::in | std::ios::out).seekp(90'000) << "rot";
    EXPECT_EQ(error_of(Read{.fd = fd, .offset = 90'000, .size = 10}), Errno::io);
  });
}

TEST_P(PosixPutTest, ASetIdBitIsRefused) {
  serve([&] {
    Put op = request(root(), "f", fresh());
    compound_keys::add_setattr(op.xdata, {.mode = 04755}, setattr_valid::mode);
    EXPECT_EQ(error_of(op), Errno::inval);
    EXPECT_FALSE(exists(path("f")));
  });
}

TEST_F(PosixTest, ALookupFindsTheSymbolicLinkThatHasJustReplacedAFile) {
  serve([&] {
    must(Mknod{.loc = Loc::of(root(), "f"), .mode = S_IFREG | 0600U, .xdata = with_gfid(fresh())});
    const Gfid link = fresh();
    must(Symlink{.loc = Loc::of(root(), "s"), .linkname = "target", .xdata = with_gfid(link)});
    faults.before_open = [&](std::string_view name) {
      if (name == "f") std::filesystem::rename(path("s"), path("f"));
    };
    Lookup op{.loc = Loc::of(root(), "f")};
    op.xdata.set_int(DictKey("user.any"), 1);
    EXPECT_EQ(must(op).stat.gfid, link);
    faults.before_open = {};
  });
}

}  // namespace
}  // namespace ashlar::posix
