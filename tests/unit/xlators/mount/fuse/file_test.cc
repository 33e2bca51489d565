#include <fcntl.h>
#include <linux/falloc.h>

#include "tests/unit/xlators/mount/fuse/fuse_test.h"
#include "xlators/cluster/common/sync_ledger.h"

namespace ashlar {
namespace {

using K = KernelSide;

class FuseFiles : public FuseTest {
 public:
  void with_file(const MountOptions& options, int flags, std::function<void()> body) {
    with(options, [&] {
      script_opens(*child);
      file = lookup("f2");
      handle = open(file, flags);
      child->seen.clear();
      body();
    });
  }
  K::Answer write(const std::string& data, std::uint64_t offset) {
    fuse_write_in in{};
    in.fh = handle;
    in.offset = offset;
    in.size = static_cast<std::uint32_t>(data.size());
    return kernel->ask(FUSE_WRITE, file, K::bytes_of(in) + data);
  }
  K::Answer fallocate(std::uint32_t mode) {
    fuse_fallocate_in in{};
    in.fh = handle;
    in.offset = 2;
    in.length = 100;
    in.mode = mode;
    return kernel->ask(FUSE_FALLOCATE, file, K::bytes_of(in));
  }
  K::Answer flush(std::uint64_t owner) {
    fuse_flush_in in{};
    in.fh = handle;
    in.lock_owner = owner;
    return kernel->ask(FUSE_FLUSH, file, K::bytes_of(in));
  }

  std::uint64_t file = 0;
  std::uint64_t handle = 0;
};

TEST_F(FuseFiles, WritesArriveInOnePageAlignedPiece) {
  with_file({}, O_RDWR, [&] {
    std::string data(128 * 1024, 'x');
    for (std::size_t i = 0; i < data.size(); ++i) data[i] = static_cast<char>(i * 7);
    std::vector<Payload> kept;  // as write-behind does: later requests must not overwrite them
    child->on<Write>([&](Call&, Write& op) -> Result<Write::Reply> {
      EXPECT_EQ(op.data.buffers().size(), 1u);
      EXPECT_EQ(reinterpret_cast<std::uintptr_t>(op.data.buffers()[0].data()) % 4096, 0u);
      kept.push_back(op.data);
      return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
    });
    EXPECT_EQ(write(data, 0).as<fuse_write_out>().size, data.size());
    for (int i = 0; i < 40; ++i) EXPECT_EQ(write(std::string(100, 'a'), 7).error, 0);
    EXPECT_EQ(write(data, 4096).as<fuse_write_out>().size, data.size());
    EXPECT_EQ(kept.front().to_string(), data);
    EXPECT_EQ(kept.back().to_string(), data);
    EXPECT_EQ(kept[20].to_string(), std::string(100, 'a'));
  });
}

TEST_F(FuseFiles, SetidBitsEndWithTheFirstWriteOfAnOrdinaryUser) {
  std::uint32_t mode = S_IFREG | 06755;
  with({}, [&] {
    EXPECT_TRUE(handshake.flags & FUSE_HANDLE_KILLPRIV_V2);
    script_opens(*child);
    child->on<Lookup>([&](Call&, Lookup&) { return Lookup::Reply{.stat = iatt(2, mode)}; });
    child->on<Fstat>([&](Call&, Fstat&) { return Fstat::Reply{.stat = iatt(2, mode)}; });
    child->on<Fsetattr>([&](Call& call, Fsetattr& op) {
      EXPECT_EQ(call.uid, 0u);
      EXPECT_EQ(op.valid, setattr_valid::mode);
      mode = S_IFREG | op.stbuf.mode;
      return Fsetattr::Reply{};
    });
    child->on<Write>([&](Call& call, Write& op) {
      EXPECT_EQ(call.uid, 1000u);
      EXPECT_EQ(mode, S_IFREG | 0755u) << "the bits must be gone before the data changes";
      return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
    });
    file = lookup("f2");
    handle = open(file, O_RDWR);
    EXPECT_EQ(write("x", 0).error, 0);
    EXPECT_EQ(kernel->receive_notification().error, FUSE_NOTIFY_INVAL_INODE);
    EXPECT_EQ(lookup("f2"), file);
    child->seen.clear();
    EXPECT_EQ(write("y", 1).error, 0);
    EXPECT_EQ(child->seen, std::vector<std::string>{"write"});
  });
}

TEST_F(FuseFiles, ReadsAnswerWithAllPieces) {
  with_file({}, O_RDONLY, [&] {
    child->on<Read>([](Call&, Read& op) -> Result<Read::Reply> {
      EXPECT_EQ(op.offset, 3u);
      Read::Reply reply;
      if (op.size > 1) {
        reply.data.append(IoBuf::copy_of("hello "));
        reply.data.append(IoBuf::copy_of("world"));
      }
      return reply;
    });
    fuse_read_in in{};
    in.fh = handle;
    in.offset = 3;
    in.size = 100;
    EXPECT_EQ(kernel->ask(FUSE_READ, file, K::bytes_of(in)).body, "hello world");
    in.size = 5;  // a brick that sends more than was asked for
    EXPECT_EQ(kernel->ask(FUSE_READ, file, K::bytes_of(in)).body, "hello");
    in.size = 1;
    EXPECT_EQ(kernel->ask(FUSE_READ, file, K::bytes_of(in)).body, "");
  });
}

TEST_F(FuseFiles, TruncatesTheOpenFileAndSetsTheRest) {
  with_file({}, O_RDWR, [&] {
    child->on<Ftruncate>([](Call&, Ftruncate& op) -> Result<Ftruncate::Reply> {
      EXPECT_EQ(op.offset, 9u);
      return Ftruncate::Reply{.poststat = iatt(2)};
    });
    child->on<Fsetattr>([](Call&, Fsetattr& op) -> Result<Fsetattr::Reply> {
      EXPECT_EQ(op.valid, setattr_valid::mtime | setattr_valid::mtime_now | setattr_valid::mode);
      EXPECT_EQ(op.stbuf.mode, 0600u);
      EXPECT_GT(op.stbuf.mtime.sec, 0);
      return Fsetattr::Reply{.poststat = iatt(2)};
    });
    fuse_setattr_in in{};
    in.valid = FATTR_SIZE | FATTR_FH | FATTR_MTIME | FATTR_MTIME_NOW | FATTR_MODE;
    in.fh = handle;
    in.size = 9;
    in.mode = S_IFREG | 0600;
    EXPECT_EQ(kernel->ask(FUSE_SETATTR, file, K::bytes_of(in)).error, 0);
    EXPECT_EQ(child->seen, (std::vector<std::string>{"ftruncate", "fsetattr"}));
  });
}

TEST_F(FuseFiles, MapsFallocateToTheProtocolsThreeFops) {
  with_file({}, O_RDWR, [&] {
    child->on<Fallocate>(
        [](Call&, Fallocate&) -> Result<Fallocate::Reply> { return PrePostReply{}; });
    child->on<Discard>([](Call&, Discard&) -> Result<Discard::Reply> { return PrePostReply{}; });
    child->on<Fstat>(
        [](Call&, Fstat&) -> Result<Fstat::Reply> { return StatReply{.stat = iatt(2)}; });
    std::uint64_t zeroed = 0;
    child->on<Zerofill>([&](Call&, Zerofill& op) -> Result<Zerofill::Reply> {
      zeroed = op.size;
      return PrePostReply{};
    });
    EXPECT_EQ(fallocate(FALLOC_FL_KEEP_SIZE).error, 0);
    EXPECT_EQ(fallocate(FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE).error, 0);
    EXPECT_EQ(fallocate(FALLOC_FL_ZERO_RANGE).error, 0);
    EXPECT_EQ(zeroed, 100u);
    EXPECT_EQ(fallocate(FALLOC_FL_ZERO_RANGE | FALLOC_FL_KEEP_SIZE).error, 0);
    EXPECT_EQ(zeroed, 3u);  // the file has 5 bytes, the range begins at 2
    EXPECT_EQ(fallocate(FALLOC_FL_COLLAPSE_RANGE).error, EOPNOTSUPP);
  });
}

TEST_F(FuseFiles, FlushesOnlyWhatMayHaveSomethingToFlush) {
  with_file({}, O_RDONLY, [&] {
    EXPECT_EQ(flush(7).error, 0);
    EXPECT_TRUE(child->seen.empty());
  });
}

TEST_F(FuseFiles, FlushTellsLateWriteErrors) {
  with_file({}, O_WRONLY, [&] {
    child->on<Flush>([](Call& call, Flush&) -> Result<Flush::Reply> {
      EXPECT_EQ(call.lk_owner, LkOwner::from_number(7));
      return fail(Errno::nospc);
    });
    EXPECT_EQ(flush(7).error, ENOSPC);
  });
}

TEST_F(FuseFiles, SyncfsReportsALossOnce) {
  with_file({}, O_WRONLY, [&] {
    const auto syncfs = [&] {
      return kernel->ask(static_cast<fuse_opcode>(50), root, K::bytes_of(std::uint64_t{0}));
    };
    const InodePtr inode = first.graph->inodes().find(Gfid::reserved(2));
    ledger::account_of(*inode, *child).owe_to_next_sync(Error(Errno::io));
    EXPECT_EQ(syncfs().error, EIO);
    const K::Answer again = syncfs();
    EXPECT_EQ(again.error, 0);
    EXPECT_EQ(again.body, "");
  });
}

TEST_F(FuseFiles, ReleaseLetsGoOfTheFd) {
  with_file({}, O_RDWR, [&] {
    InodePtr inode = first.graph->inodes().find(Gfid::reserved(2));
    EXPECT_EQ(inode->open_fds(), 1u);
    fuse_release_in in{};
    in.fh = handle;
    EXPECT_EQ(kernel->ask(FUSE_RELEASE, file, K::bytes_of(in)).error, 0);
    EXPECT_EQ(inode->open_fds(), 0u);
    EXPECT_EQ(write("x", 0).error, EBADF);
  });
}

TEST_F(FuseFiles, HidesInternalAttributesAndServesVirtualOnes) {
  with_file({.acl = false}, O_RDWR, [&] {
    child->on<Getxattr>([](Call&, Getxattr& op) -> Result<Getxattr::Reply> {
      DictReply reply;
      if (op.name_.empty()) {
        for (const char* name : {"user.a", "trusted.afr.dirty", "trusted.gfid", "trusted.mine",
                                 "system.posix_acl_access", "trusted.glusterfs.dht"})
          reply.dict.set_bytes(DictKey(std::string_view(name)), "v");
        return reply;
      }
      reply.dict.set_bytes(DictKey(std::string_view(op.name_)), "value");
      return reply;
    });
    fuse_getxattr_in in{};
    in.size = 1000;
    const std::string arguments = K::bytes_of(in);
    EXPECT_EQ(kernel->ask(FUSE_LISTXATTR, file, arguments).body,
              std::string("user.a\0trusted.mine\0", 20));
    EXPECT_EQ(kernel->ask(FUSE_GETXATTR, file, arguments + K::name("user.a")).body, "value");
    EXPECT_EQ(kernel->ask(FUSE_GETXATTR, file, arguments + K::name("glusterfs.gfid.string")).body,
              Gfid::reserved(2).text());
    child->seen.clear();
    EXPECT_EQ(kernel->ask(FUSE_GETXATTR, file, arguments + K::name("security.capability")).error,
              ENODATA);
    EXPECT_EQ(
        kernel->ask(FUSE_GETXATTR, file, arguments + K::name("system.posix_acl_access")).error,
        EOPNOTSUPP);
    EXPECT_TRUE(child->seen.empty());
    in.size = 3;
    EXPECT_EQ(kernel->ask(FUSE_GETXATTR, file, K::bytes_of(in) + K::name("user.a")).error, ERANGE);
    in.size = 0;
    EXPECT_EQ(kernel->ask(FUSE_GETXATTR, file, K::bytes_of(in) + K::name("user.a"))
                  .as<fuse_getxattr_out>()
                  .size,
              5u);
  });
}

TEST_F(FuseFiles, UpcallsInvalidateTheKernelsCaches) {
  with_file({}, O_RDWR, [&] {
    bridge->notify(CacheInvalidation{.gfid = Gfid::reserved(2), .flags = 0x8 | 0x10});
    auto told = kernel->receive_notification();
    EXPECT_EQ(told.error, FUSE_NOTIFY_INVAL_INODE);
    EXPECT_EQ(told.as<fuse_notify_inval_inode_out>().ino, file);
    EXPECT_EQ(told.as<fuse_notify_inval_inode_out>().off, 0);
    bridge->notify(CacheInvalidation{.gfid = Gfid::reserved(2), .flags = 0x1});
    told = kernel->receive_notification();
    EXPECT_EQ(told.error, FUSE_NOTIFY_INVAL_ENTRY);
    EXPECT_EQ(told.as<fuse_notify_inval_entry_out>().parent, root);
    bridge->notify(
        CacheInvalidation{.gfid = Gfid::reserved(77), .flags = 0x8});  // unknown: nothing
  });
}

}  // namespace
}  // namespace ashlar
