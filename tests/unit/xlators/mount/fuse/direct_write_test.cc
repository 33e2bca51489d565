// Write-only descriptors bypass the page cache, and keep it coherent for readers and mappings.
#include <fcntl.h>

#include <string>
#include <vector>

#include "tests/unit/xlators/mount/fuse/fuse_test.h"

namespace ashlar {
namespace {

class FuseDirectWrites : public FuseTest {
 public:
  void with_file(const MountOptions& options, const std::function<void()>& body) {
    with(options, [&] {
      script_opens(*child);
      child->on<Read>([](Call&, Read&) { return Read::Reply{}; });
      child->on<Write>([&](Call&, Write& op) {
        written.push_back(op.data.to_string());
        return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
      });
      file = lookup("f2");
      body();
    });
  }
  bool opens_directly(int flags) {
    fuse_open_in in{};
    in.flags = static_cast<std::uint32_t>(flags);
    const auto out = kernel->ask(FUSE_OPEN, file, KernelSide::bytes_of(in)).as<fuse_open_out>();
    fuse_release_in release{};
    release.fh = out.fh;
    EXPECT_EQ(kernel->ask(FUSE_RELEASE, file, KernelSide::bytes_of(release)).error, 0);
    return (out.open_flags & FOPEN_DIRECT_IO) != 0;
  }
  std::uint64_t send_write(fuse_write_in in, const std::string& data) {
    in.size = static_cast<std::uint32_t>(data.size());
    return kernel->send(FUSE_WRITE, file, KernelSide::bytes_of(in) + data);
  }
  static fuse_write_in write_at(std::uint64_t handle, std::uint64_t offset) {
    fuse_write_in in{};
    in.fh = handle;
    in.offset = offset;
    return in;
  }
  void read_page(std::uint64_t handle) {
    fuse_read_in in{};
    in.fh = handle;
    in.size = 4096;
    EXPECT_EQ(kernel->ask(FUSE_READ, file, KernelSide::bytes_of(in)).error, 0);
  }

  std::uint64_t file = 0;
  std::vector<std::string> written;
};

TEST_F(FuseDirectWrites, AWriteOnlyDescriptorUsesPagesOnlyIfTheFileHasAReader) {
  with_file({}, [&] {
    EXPECT_TRUE(opens_directly(O_WRONLY));
    EXPECT_FALSE(opens_directly(O_RDWR));
    EXPECT_FALSE(opens_directly(O_RDONLY));
    EXPECT_TRUE(opens_directly(O_WRONLY));
    open(file, O_RDONLY);
    EXPECT_FALSE(opens_directly(O_WRONLY));
    EXPECT_TRUE(opens_directly(O_WRONLY | O_APPEND));
  });
}

TEST_F(FuseDirectWrites, TheKernelsWriteBackCacheGetsEveryWrite) {
  with_file({.kernel_writeback_cache = true}, [&] {
    EXPECT_FALSE(opens_directly(O_WRONLY));
    EXPECT_FALSE(opens_directly(O_WRONLY | O_APPEND));
  });
}

TEST_F(FuseDirectWrites, ALaterReadersPagesAreDroppedBeforeTheWriteReturns) {
  with_file({}, [&] {
    const std::uint64_t writer = open(file, O_WRONLY);
    EXPECT_EQ(kernel->receive(send_write(write_at(writer, 0), "old")).error, 0);
    EXPECT_FALSE(kernel->has_answer(0));
    read_page(open(file, O_RDONLY));
    EXPECT_EQ(kernel->receive(send_write(write_at(writer, 1), "new")).error, 0);
    ASSERT_TRUE(kernel->has_answer(0));
    const auto dropped = kernel->receive_notification().as<fuse_notify_inval_inode_out>();
    EXPECT_EQ(dropped.ino, file);
    EXPECT_EQ(dropped.off, 1);
    EXPECT_EQ(dropped.len, 3);
  });
}

TEST_F(FuseDirectWrites, AShortWriteOfDirtyPagesFails) {
  with_file({}, [&] {
    child->on<Write>([](Call&, Write&) { return Write::Reply{.written = 2}; });
    fuse_write_in pages = write_at(open(file, O_RDWR), 0);
    pages.write_flags = FUSE_WRITE_CACHE;
    EXPECT_EQ(std::abs(kernel->receive(send_write(pages, "four")).error), EIO);
  });
}

TEST_F(FuseDirectWrites, ADirtyPageOfAMappingDoesNotUndoTheWrite) {
  with_file({}, [&] {
    const std::uint64_t writer = open(file, O_WRONLY), mapper = open(file, O_RDWR);
    read_page(mapper);
    Condition page_is_written;
    child->on<Write>([&](Call&, Write& op) {
      written.push_back(op.data.to_string());
      if (written.size() == 1) {
        fuse_write_in page = write_at(mapper, 0);
        page.write_flags = FUSE_WRITE_CACHE;
        EXPECT_EQ(kernel->receive(send_write(page, "m-old-m")).error, 0);
        page_is_written.notify_all();
      }
      return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
    });
    const std::uint64_t request = send_write(write_at(writer, 2), "new");
    page_is_written.wait();
    EXPECT_EQ(kernel->receive(request).error, 0);
    EXPECT_EQ(written, (std::vector<std::string>{"new", "m-new-m"}));
  });
}

TEST_F(FuseDirectWrites, ASynchronousWriteReportsTheFailureOfItsSync) {
  with_file({}, [&] {
    child->on<Fsync>([](Call&, Fsync& op) -> Result<Fsync::Reply> {
      return fail(op.datasync ? Errno::nospc : Errno::dquot);
    });
    fuse_write_in in = write_at(open(file, O_WRONLY), 0);
    in.flags = O_WRONLY | O_DSYNC;
    EXPECT_EQ(kernel->receive(send_write(in, "data")).error, ENOSPC);
    in.flags = O_WRONLY | O_SYNC;
    EXPECT_EQ(kernel->receive(send_write(in, "data")).error, EDQUOT);
  });
}

}  // namespace
}  // namespace ashlar
