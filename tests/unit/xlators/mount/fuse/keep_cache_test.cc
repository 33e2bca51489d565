#include <fcntl.h>

#include "tests/unit/xlators/mount/fuse/fuse_test.h"

namespace ashlar {
namespace {

using K = KernelSide;
using KeepCache = MountOptions::KeepCache;

/// Opens of "f2", which nobody has changed since 1970.
class FuseKeepCache : public FuseTest {
 public:
  void with_file(const MountOptions& options, std::function<void()> body) {
    with(options, [&] {
      script_opens(*child);
      file = lookup("f2");
      body();
    });
  }
  bool open_keeps(int flags = O_RDONLY) {
    fuse_open_in in{};
    in.flags = static_cast<std::uint32_t>(flags);
    const auto answer = kernel->ask(FUSE_OPEN, file, K::bytes_of(in));
    EXPECT_EQ(answer.error, 0);
    handle = answer.as<fuse_open_out>().fh;
    return answer.as<fuse_open_out>().open_flags & FOPEN_KEEP_CACHE;
  }

  std::uint64_t file = 0, handle = 0;
};

TEST_F(FuseKeepCache, AFileThatIsAsItWasKeepsItsPages) {
  with_file({}, [&] {
    EXPECT_FALSE(open_keeps());
    EXPECT_TRUE(open_keeps());
    EXPECT_TRUE(open_keeps());
  });
}

TEST_F(FuseKeepCache, AChangeThatTheOpenFindsDropsThePages) {
  with_file({}, [&] {
    open_keeps();
    child->on<Lookup>([](Call&, Lookup&) -> Result<Lookup::Reply> {
      Iatt changed = iatt(2);
      changed.ctime.sec = 1;
      return Lookup::Reply{.stat = changed};
    });
    EXPECT_FALSE(open_keeps());
    EXPECT_TRUE(open_keeps());
  });
}

TEST_F(FuseKeepCache, PagesOfAFileThatWasJustChangedAreNotKept) {
  with_file({}, [&] {
    Iatt young = iatt(2);
    young.ctime.sec = lane.wall_time().sec + 60;
    child->on<Lookup>([&](Call&, Lookup&) { return Lookup::Reply{.stat = young}; });
    EXPECT_FALSE(open_keeps());
    EXPECT_FALSE(open_keeps()) << "a second write might have left the times as they are";
  });
}

TEST_F(FuseKeepCache, AnOwnWriteDropsThePages) {
  with_file({}, [&] {
    child->on<Write>([](Call&, Write&) -> Result<Write::Reply> { return Write::Reply{}; });
    open_keeps();
    EXPECT_TRUE(open_keeps(O_RDWR));
    fuse_write_in in{};
    in.fh = handle;
    in.size = 1;
    EXPECT_EQ(kernel->ask(FUSE_WRITE, file, K::bytes_of(in) + "x").error, 0);
    EXPECT_FALSE(open_keeps());
    lookup("f2");
    EXPECT_TRUE(open_keeps());
  });
}

TEST_F(FuseKeepCache, AnUpcallDropsThePages) {
  with_file({}, [&] {
    open_keeps();
    EXPECT_TRUE(open_keeps());
    bridge->notify(CacheInvalidation{.gfid = Gfid::reserved(2), .flags = 0x10});
    EXPECT_FALSE(open_keeps());
  });
}

TEST_F(FuseKeepCache, TheOptionDecidesWhenItIsSet) {
  with_file({.fopen_keep_cache = KeepCache::on}, [&] { EXPECT_TRUE(open_keeps()); });
  with_file({.fopen_keep_cache = KeepCache::off}, [&] {
    open_keeps();
    EXPECT_FALSE(open_keeps());
  });
}

TEST_F(FuseKeepCache, NeverWhenTheKernelKeepsPagesOfChangedFiles) {
  for (const MountOptions& options :
       {MountOptions{.auto_invalidation = false}, MountOptions{.kernel_writeback_cache = true},
        MountOptions{.attribute_timeout_s = 0}})
    with_file(options, [&] {
      open_keeps();
      EXPECT_FALSE(open_keeps());
    });
}

}  // namespace
}  // namespace ashlar
