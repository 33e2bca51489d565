// The races of close-to-open consistency, with the kernel's requests in a fixed order.
#include <fcntl.h>

#include <algorithm>

#include "protocol/keys.h"
#include "tests/unit/xlators/mount/fuse/fuse_test.h"

namespace ashlar {
namespace {

using K = KernelSide;

/// A volume in which every name leads to file number `current`, and no other file exists.
class FuseConsistency : public FuseTest {
 public:
  void with_file(const MountOptions& options, const std::function<void()>& body) {
    with(options, [&] {
      child->on<Lookup>([this](Call&, Lookup& op) -> Result<Lookup::Reply> {
        may_be_old = op.xdata.contains(lookup_keys::may_be_old);
        if (op.loc.name == "absent") return fail(Errno::noent);
        if (op.loc.inode && op.loc.gfid() != stat().gfid) return fail(Errno::stale);
        Lookup::Reply reply{.stat = stat()};
        if (replacements > 0) --replacements, ++current;
        return reply;
      });
      child->on<Open>([this](Call&, Open& op) -> Result<Open::Reply> {
        if (op.loc.gfid() != stat().gfid && !old_files_stay) return fail(Errno::noent);
        return Open::Reply{.fd = FdPtr(new Fd(op.loc.inode, op.flags))};
      });
      child->on<Stat>([](Call&, Stat&) -> Result<StatReply> { return fail(Errno::noent); });
      child->on<Lk>([](Call&, Lk&) { return Lk::Reply{}; });
      file = lookup("name");
      child->seen.clear();
      body();
    });
  }
  Iatt stat() const {
    Iatt out = iatt(current);
    out.size = size;
    return out;
  }
  int try_open(std::uint64_t node, int flags = O_RDONLY) {
    fuse_open_in in{};
    in.flags = static_cast<std::uint32_t>(flags);
    return kernel->ask(FUSE_OPEN, node, K::bytes_of(in)).error;
  }
  fuse_entry_out entry(const std::string& name) {
    return kernel->ask(FUSE_LOOKUP, root, K::name(name)).as<fuse_entry_out>();
  }
  int lock(std::uint64_t handle) {
    fuse_lk_in in{};
    in.fh = handle;
    in.lk.type = F_WRLCK;
    return kernel->ask(FUSE_SETLK, file, K::bytes_of(in)).error;
  }

  std::uint64_t file = 0, size = 5;
  std::uint8_t current = 2;
  int replacements = 0;  ///< So many lookups are each followed by a replacement of the file.
  bool old_files_stay = false, may_be_old = false;
};

TEST_F(FuseConsistency, AnOpenAsksAllReplicasOnce) {
  with_file({}, [&] {
    EXPECT_TRUE(may_be_old);
    EXPECT_EQ(try_open(file), 0);
    EXPECT_FALSE(may_be_old);
    std::ranges::sort(child->seen);
    EXPECT_EQ(child->seen, (std::vector<std::string>{"lookup", "open"}));
  });
}

TEST_F(FuseConsistency, AnOpenThroughAnOutdatedNameIsRefusedOnce) {
  with_file({}, [&] {
    old_files_stay = true;
    ++current;
    EXPECT_EQ(try_open(file), ESTALE);
    const fuse_entry_out found = entry("name");
    EXPECT_FALSE(may_be_old);
    EXPECT_EQ(found.attr.ino, 3u);
    EXPECT_EQ(try_open(found.nodeid), 0);
  });
}

TEST_F(FuseConsistency, AnOpenWithAnOutdatedSizeIsRefusedOnce) {
  with_file({}, [&] {
    size = 9;
    EXPECT_EQ(try_open(file), ESTALE);
    EXPECT_EQ(entry("name").attr.size, 9u);
    size = 12;
    EXPECT_EQ(try_open(file), 0);
  });
}

TEST_F(FuseConsistency, TheRetryOfAnOpenSucceedsHoweverOftenTheFileIsReplaced) {
  with_file({}, [&] {
    ++current;
    EXPECT_EQ(try_open(file, O_RDWR), ESTALE);
    replacements = 5;
    const fuse_entry_out found = entry("name");
    EXPECT_EQ(found.attr.ino, 8u);
    EXPECT_EQ(found.entry_valid, 0u) << "a later call must not take the pinned file";
    ++current;
    EXPECT_EQ(try_open(found.nodeid, O_RDWR), 0);
  });
}

TEST_F(FuseConsistency, APinEndsWhenItsThreadTurnsToAnotherFile) {
  with_file({}, [&] {
    size = 9;
    EXPECT_EQ(try_open(file), ESTALE);
    entry("name");
    const InodePtr inode = first.graph->inodes().find(stat().gfid);
    EXPECT_EQ(inode->open_fds(), 1u);
    ++current;
    EXPECT_EQ(entry("other").entry_valid, 1u);
    EXPECT_EQ(inode->open_fds(), 0u);
  });
}

TEST_F(FuseConsistency, TheAttributesOfARemovedFileHaveNoLinksAndAreNotCached) {
  with_file({}, [&] {
    ++current;
    const auto answer = kernel->ask(FUSE_GETATTR, file, K::bytes_of(fuse_getattr_in{}));
    ASSERT_EQ(answer.error, 0);
    EXPECT_EQ(answer.as<fuse_attr_out>().attr.nlink, 0u);
    EXPECT_EQ(answer.as<fuse_attr_out>().attr.size, 5u);
    EXPECT_EQ(answer.as<fuse_attr_out>().attr_valid, 0u);
  });
}

TEST_F(FuseConsistency, OnlyOneNameOfAFileIsCached) {
  with_file({}, [&] {
    EXPECT_EQ(entry("link").entry_valid, 0u);
    EXPECT_EQ(entry("name").entry_valid, 1u);
  });
}

TEST_F(FuseConsistency, TheNameOfALockedFileIsNotCached) {
  with_file({}, [&] {
    EXPECT_EQ(lock(open(file, O_RDWR)), 0);
    EXPECT_EQ(entry("name").entry_valid, 0u);
  });
}

/// Such a kernel would detach whatever is mounted on the name.
TEST_F(FuseConsistency, AfterALockAKernelThatCannotExpireNamesCachesNoneOfFiles) {
  with_file({}, [&] {
    child->on<Lookup>([&](Call&, Lookup&) { return Lookup::Reply{.stat = iatt(9)}; });
    EXPECT_EQ(entry("other").entry_valid, 1u);
    const Nanos granted_at = lane.now();
    EXPECT_EQ(lock(open(file, O_RDWR)), 0);
    EXPECT_GE(lane.now() - granted_at, std::chrono::seconds(1));
    EXPECT_EQ(entry("other").entry_valid, 0u);
  });
}

TEST_F(FuseConsistency, ALookupThatALockOvertakesIsNotCached) {
  kernel_minor = 38;
  with_file({}, [&] {
    const std::uint64_t handle = open(file, O_RDWR);
    Condition changed;
    bool is_asked = false, is_locked = false;
    child->on<Lookup>([&](Call&, Lookup&) {
      is_asked = true;
      changed.notify_all();
      changed.wait_until([&] { return is_locked; });
      return Lookup::Reply{.stat = iatt(9)};
    });
    const std::uint64_t slow = kernel->send(FUSE_LOOKUP, root, K::name("slow"));
    changed.wait_until([&] { return is_asked; });
    EXPECT_EQ(lock(handle), 0);
    is_locked = true;
    changed.notify_all();
    const auto found = kernel->receive(slow).as<fuse_entry_out>();
    EXPECT_NE(found.nodeid, 0u);
    EXPECT_EQ(found.entry_valid, 0u);
    EXPECT_EQ(found.attr_valid, 0u);
    EXPECT_EQ(entry("slow").entry_valid, 1u);
  });
}

}  // namespace
}  // namespace ashlar
