// storage/posix over system calls that fail or block. The linker redirects them to the wrappers here.
#include <sys/mman.h>
#include <sys/syscall.h>

#include <array>
#include <atomic>
#include <fstream>
#include <sstream>

#include "core/storage/file_read.h"
#include "protocol/bitrot.h"
#include "protocol/brick/held_files.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/local/file_revocation.h"
#include "protocol/local_file.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace {

struct Faults {
  std::atomic<int> syncs_to_fail = 0;
  std::atomic<int> reads_until_failure = 0;  ///< At 1, the next read of one whole block fails.
  std::atomic<off_t> bad_sector = -1;        ///< A read ends before this offset, or fails at it.
  std::atomic<int> full_syncs = 0, data_syncs = 0, link_reads = 0;
  std::atomic<const char*> unreadable_xattr = nullptr;
  std::atomic<const char*> unwritable_xattr = nullptr;
  std::atomic<std::size_t> writable_bytes = 0;           ///< Of that xattr, as in a full inode.
  std::atomic<const char*> unreadable_link = nullptr;    ///< The end of its name.
  std::atomic<const char*> name_without_room = nullptr;  ///< A rename to it needs a new block.
  std::atomic<int> list_errno = 0;
  std::atomic<bool> is_frozen = false, is_blocked = false;
} faults;

int fail_with(int code) {
  errno = code;
  return -1;
}

bool takes_sync_fault() {
  if (faults.syncs_to_fail == 0) return false;
  --faults.syncs_to_fail;
  return true;
}

bool is_named(const char* name, const char* faulty) {
  return faulty && std::string_view(name) == faulty;
}

}  // namespace

// NOLINTBEGIN(bugprone-reserved-identifier): the linker's --wrap prescribes these names.
extern "C" {
int __real_fsync(int fd);
int __real_fdatasync(int fd);
// The linker does not redirect the calls in the shared core library, so this replaces the function.
[[gnu::visibility("default")]] ssize_t failing_pread(int fd, void* buffer, size_t size,
                                                     off_t offset) __asm__("pread64");
ssize_t __real_fgetxattr(int fd, const char* name, void* value, size_t size);
ssize_t __real_flistxattr(int fd, char* list, size_t size);
int __real_fsetxattr(int fd, const char* name, const void* value, size_t size, int flags);
ssize_t __real_readlinkat(int dirfd, const char* name, char* text, size_t size);
int __real_renameat(int from_dir, const char* from, int to_dir, const char* to);

int __wrap_fsync(int fd) {
  ++faults.full_syncs;
  return takes_sync_fault() ? fail_with(ETIMEDOUT) : __real_fsync(fd);
}
int __wrap_fdatasync(int fd) {
  ++faults.data_syncs;
  return takes_sync_fault() ? fail_with(EIO) : __real_fdatasync(fd);
}
ssize_t failing_pread(int fd, void* buffer, size_t size, off_t offset) {
  const off_t bad = faults.bad_sector;
  if (offset == bad) return fail_with(ENODATA);  // as the block layer reports it
  if (offset < bad) size = std::min(size, static_cast<size_t>(bad - offset));
  const bool fails =
      size == 4096 && faults.reads_until_failure > 0 && --faults.reads_until_failure == 0;
  return fails ? fail_with(EIO) : ::syscall(SYS_pread64, fd, buffer, size, offset);
}
ssize_t __wrap_fgetxattr(int fd, const char* name, void* value, size_t size) {
  return is_named(name, faults.unreadable_xattr) ? fail_with(EIO)
                                                 : __real_fgetxattr(fd, name, value, size);
}
ssize_t __wrap_flistxattr(int fd, char* list, size_t size) {
  return faults.list_errno ? fail_with(faults.list_errno) : __real_flistxattr(fd, list, size);
}
int __wrap_fsetxattr(int fd, const char* name, const void* value, size_t size, int flags) {
  if (faults.is_frozen) {
    faults.is_blocked = true;
    faults.is_frozen.wait(true);
  }
  const bool fits = size > 0 && size <= faults.writable_bytes;
  return is_named(name, faults.unwritable_xattr) && !fits
             ? fail_with(ENOSPC)
             : __real_fsetxattr(fd, name, value, size, flags);
}
int __wrap_renameat(int from_dir, const char* from, int to_dir, const char* to) {
  return is_named(to, faults.name_without_room) ? fail_with(ENOSPC)
                                                : __real_renameat(from_dir, from, to_dir, to);
}
ssize_t __wrap_readlinkat(int dirfd, const char* name, char* text, size_t size) {
  ++faults.link_reads;
  const char* faulty = faults.unreadable_link;
  return faulty && std::string_view(name).ends_with(faulty)
             ? fail_with(EIO)
             : __real_readlinkat(dirfd, name, text, size);
}
}
// NOLINTEND(bugprone-reserved-identifier)

namespace ashlar::posix {
namespace {

constexpr const char* blame = "trusted.afr.vol-client-1";

class PosixFaultTest : public PosixTest {
 public:
  void TearDown() override {
    faults.syncs_to_fail = faults.reads_until_failure = faults.list_errno = 0;
    faults.bad_sector = -1;
    faults.writable_bytes = 0;
    faults.name_without_room = nullptr;
    faults.unreadable_xattr = faults.unwritable_xattr = faults.unreadable_link = nullptr;
    PosixTest::TearDown();
  }
  void become(const std::string& client, int connection = 0) {
    call.client = ClientPtr(new Client(client + "-RECON_NO:-" + std::to_string(connection)));
  }
  static Dict with(const char* key, std::string value = "") {
    Dict dict;
    dict.set_bytes(DictKey(std::string_view(key)), std::move(value));
    return dict;
  }
  static void wait_for(const std::function<bool()>& holds) {
    for (int i = 0; i < 3000 && !holds(); ++i) this_fiber::sleep_for(std::chrono::milliseconds(10));
    EXPECT_TRUE(holds());
  }
  std::string cache_epoch() {
    const Getxattr ask{.loc = Loc::of(root()), .name_ = std::string(cache_epoch_keys::epoch.text)};
    return std::string(must(ask).dict.get_text(cache_epoch_keys::epoch).value_or(""));
  }
};

/// In /proc/self/mem, an unmapped page after a mapped one behaves like a bad sector.
TEST(FileRead, AnErrorAfterGoodBytesIsAnError) {
  const auto page = static_cast<std::size_t>(::getpagesize());
  std::vector<std::byte> buffer(2 * page);
  auto* memory =
      static_cast<char*>(::mmap(nullptr, 2 * page, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS, -1, 0));
  ASSERT_EQ(::munmap(memory + page, page), 0);
  const Descriptor file(::open("/proc/self/mem", O_RDONLY));
  const auto offset = reinterpret_cast<std::uintptr_t>(memory);
  EXPECT_EQ(read_fully(file.get(), buffer.data(), page, offset), static_cast<ssize_t>(page));
  EXPECT_EQ(read_fully(file.get(), buffer.data(), 2 * page, offset), -EIO);
  ::munmap(memory, page);
}

TEST_F(PosixFaultTest, AnInterruptedRenameOfADirectorySurvivesStartsWithReadErrors) {
  Gfid gfid;
  serve([&] { gfid = mkdir(root(), "a")->gfid(); });
  const std::string text = gfid.text(), next = path(".glusterfs/unlink/" + text + ".next");
  std::filesystem::create_symlink(directory_handle_text(Gfid::root(), "b"), next);
  std::filesystem::rename(path("a"), path("b"));
  for (const char* link : {".next", text.c_str()}) {
    faults.unreadable_link = link;
    serve([] {});
    faults.unreadable_link = nullptr;
    ASSERT_TRUE(std::filesystem::is_symlink(next)) << link;
  }
  serve([] {});
  EXPECT_EQ(link_text(handle(gfid)), directory_handle_text(Gfid::root(), "b"));
  EXPECT_FALSE(std::filesystem::is_symlink(next));
}

TEST_F(PosixFaultTest, AFullDiskReplacesNoFileThatARollbackMayNeed) {
  serve([&] {
    const InodePtr old = create(root(), "old")->inode();
    create(root(), "new");
    const std::string kept_name = old->gfid().text();
    faults.name_without_room = kept_name.c_str();
    Ipc hold{.op = held_files::hold_ipc};
    hold.xdata.set_gfid(keys::gfid_req, old->gfid());
    must(hold);
    EXPECT_EQ(error_of(Rename{.from = Loc::of(root(), "new"), .to = Loc::of(root(), "old")}),
              Errno::nospc);
    EXPECT_EQ(must(Lookup{.loc = Loc::of(root(), "old")}).stat.gfid, old->gfid());
    must(Lookup{.loc = Loc::of(old)});
    must(Unlink{.loc = Loc::of(root(), "old")});  // a deletion must still make room
    faults.name_without_room = nullptr;
  });
}

TEST_F(PosixFaultTest, AWriteBackErrorReachesEachWriterOnce) {
  serve([&] {
    const FdPtr fd = Fd::anonymous(create(root(), "f")->inode(), O_RDWR);
    for (const char* writer : {"a", "b"}) {
      become(writer);
      write(fd, writer);
    }
    become("reader");
    faults.syncs_to_fail = 1;
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::ok);
    for (const char* writer : {"a", "b"}) {
      become(writer, 1);
      const FdPtr reopened = must(Open{.loc = Loc::of(fd->inode()), .flags = O_RDWR}).fd;
      EXPECT_EQ(error_of(Fsync{.fd = reopened}), Errno::io) << writer;
      EXPECT_EQ(error_of(Fsync{.fd = reopened}), Errno::ok) << writer;
    }
  });
}

TEST_F(PosixFaultTest, AWriteBackErrorFailsAllSynchronousWritesInProgress) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const auto synchronous_write = [&] {
      return Write{.fd = fd, .flag = O_DSYNC, .data = Payload(IoBuf::copy_of("data"))};
    };
    // The write stops at the xattr that it sets, and an fsync of the same client takes the error.
    Write stopped = synchronous_write();
    stopped.xdata = with(names::protect_writes, "1");
    stopped.data = Payload(IoBuf::copy_of(std::string(1 << 20, 'x')));
    faults.is_frozen = true;
    Nursery nursery;
    nursery.spawn([&] { EXPECT_EQ(error_of(stopped), Errno::io); });
    wait_for([] { return faults.is_blocked.load(); });
    faults.syncs_to_fail = 1;
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
    faults.is_frozen = false;
    faults.is_frozen.notify_all();
    faults.is_blocked = false;
    nursery.join();
    EXPECT_EQ(error_of(synchronous_write()), Errno::ok);
  });
}

TEST_F(PosixFaultTest, AWriteBackErrorOutlivesTheSourceOfAMigration) {
  serve([&] {
    const FdPtr fd = Fd::anonymous(create(root(), "f")->inode(), O_RDWR);
    for (const char* writer : {"a", "b"}) {
      become(writer);
      write(fd, writer);
    }
    become("migrator");
    faults.syncs_to_fail = 1;
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
    must(Unlink{.loc = Loc::of(root(), "f")});
    for (const char* writer : {"a", "b"}) {
      become(writer);
      EXPECT_EQ(error_of(lost_writes::query(fd->gfid())), Errno::io) << writer;
      EXPECT_EQ(error_of(lost_writes::query(fd->gfid())), Errno::ok) << writer;
    }
    become("reader");
    EXPECT_EQ(error_of(lost_writes::query(fd->gfid())), Errno::ok);
  });
}

TEST_F(PosixFaultTest, AWriterWhoseDataWasSyncedGetsNoLaterError) {
  serve([&] {
    const FdPtr fd = Fd::anonymous(create(root(), "f")->inode(), O_RDWR);
    become("a");
    write(fd, "a");
    become("b");
    must(Fsync{.fd = fd});
    write(fd, "b");
    faults.syncs_to_fail = 1;
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
    become("a");
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::ok);
  });
}

TEST_F(PosixFaultTest, AWriteBackErrorOutlivesTheCachedDescriptor) {
  serve([&] {
    const Gfid gfid = create(root(), "f")->gfid();
    const auto anonymous = [&] { return Fd::anonymous(graph->inodes().intern(gfid), O_RDWR); };
    write(anonymous(), "lost");
    faults.syncs_to_fail = 1;
    graph->inodes().forget(gfid);
    wait_for([] { return faults.syncs_to_fail == 0; });
    EXPECT_EQ(error_of(Fsync{.fd = anonymous()}), Errno::io);
  });
}

TEST_F(PosixFaultTest, SelfHealLearnsOfAWriteBackErrorThatNoRequestHasSeen) {
  serve([&] {
    const Gfid gfid = create(root(), "f")->gfid();
    const auto anonymous = [&] { return Fd::anonymous(graph->inodes().intern(gfid), O_RDWR); };
    become("writer");
    write(anonymous(), "lost");
    faults.syncs_to_fail = 1;
    graph->inodes().forget(gfid);
    wait_for([] { return faults.syncs_to_fail == 0; });
    become("healer");
    call.pid = pids::self_heal;
    EXPECT_EQ(error_of(Fsync{.fd = anonymous()}), Errno::io);
    EXPECT_EQ(error_of(Fsync{.fd = anonymous()}), Errno::ok);
  });
}

TEST_F(PosixFaultTest, EachOpenDescriptorOfAClientReportsAWriteBackErrorOnce) {
  serve([&] {
    become("a");
    const FdPtr first = create(root(), "f");
    const Open open{.loc = Loc::of(first->inode()), .flags = O_RDWR};
    const FdPtr second = must(open).fd;
    write(first, "lost");
    write(second, "lost");
    faults.syncs_to_fail = 1;
    EXPECT_EQ(error_of(Fsync{.fd = first}), Errno::io);
    EXPECT_EQ(error_of(Fsync{.fd = must(open).fd}), Errno::ok);
    EXPECT_EQ(error_of(Fsync{.fd = second}), Errno::io);
    EXPECT_EQ(error_of(Fsync{.fd = second}), Errno::ok);
    EXPECT_EQ(must(Read{.fd = first, .size = 4}).data.to_string(), "lost");
  });
}

TEST_F(PosixFaultTest, HealRepairsOnlyTheLossThatItKnewOfWhenItBegan) {
  serve([&] {
    const FdPtr fd = Fd::anonymous(create(root(), "f")->inode(), O_RDWR);
    const auto loss = [&] { return lost_writes::loss_in(must(Fstat{.fd = fd}).xdata); };
    const auto lose = [&] {
      become("writer");
      write(fd, "lost");
      become("other");
      faults.syncs_to_fail = 1;
      EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
      return with(lost_writes::repaired_key.text.data(), lost_writes::list_item(loss()));
    };
    const Dict first = lose();
    const Dict second = lose();
    EXPECT_EQ(error_of(Fsync{.fd = fd, .xdata = first}), Errno::io);
    EXPECT_NE(loss(), 0U);
    EXPECT_EQ(error_of(Fsync{.fd = fd, .xdata = second}), Errno::ok);
    EXPECT_EQ(loss(), 0U);
    become("writer");
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::ok);
  });
}

TEST_F(PosixFaultTest, TheMigratorLearnsOfALossOfWritesThatFollowedItsSync) {
  serve([&] {
    const FdPtr fd = Fd::anonymous(create(root(), "f")->inode(), O_RDWR);
    call.pid = pids::rebalance;
    must(Fsync{.fd = fd});
    call.pid = 1;
    write(fd, "lost");
    faults.syncs_to_fail = 1;
    EXPECT_EQ(lost_writes::loss_in(must(Read{.fd = fd, .size = 4}).xdata), 0U);
    call.pid = pids::rebalance;
    EXPECT_NE(lost_writes::loss_in(must(Read{.fd = fd, .size = 4}).xdata), 0U);
  });
}

TEST_F(PosixFaultTest, AFailedSyncEndsShortCircuitReads) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const Fgetxattr ask{.fd = fd, .name_ = std::string(LocalFile::key.text)};
    const Descriptor reader(::open(path("f").c_str(), O_RDONLY));
    EXPECT_EQ(error_of(ask), Errno::ok);
    EXPECT_FALSE(local_file_revocation::is_revoked(reader.get()));
    faults.syncs_to_fail = 1;
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
    EXPECT_TRUE(local_file_revocation::is_revoked(reader.get()));
    EXPECT_EQ(error_of(ask), Errno::opnotsupp);
  });
}

class ChecksumFaultTest : public PosixFaultTest {
 public:
  void SetUp() override {
    PosixFaultTest::SetUp();
    options["ashlar.bitrot"] = "on";
    options["ashlar.scrub-throttle"] = "aggressive";
  }
  /// Creates a synced file, and proves that the brick verifies it.
  FdPtr make_synced(const std::string& name) {
    FdPtr fd = create(root(), name);
    write(fd, synced);
    must(Fsync{.fd = fd});
    std::ofstream(path(name)) << std::string(synced.size(), '?');
    EXPECT_EQ(content_of(fd), "Input/output error");
    write(fd, synced);
    must(Fsync{.fd = fd});
    return fd;
  }
  std::string content_of(const FdPtr& fd) {
    Read op{.fd = fd, .size = 1 << 20};
    const Result<Read::Reply> reply = graph->top().fop(call, op);
    return reply ? reply->data.to_string() : std::string(describe(reply.error().code));
  }
  /// Overwrites the file. The disk then loses that, and fails the next sync.
  void lose_write(const FdPtr& fd, const std::string& name) {
    write(fd, std::string(synced.size(), 'n'));
    std::ofstream(path(name)) << synced;
    faults.syncs_to_fail = 1;
  }
  /// Changes a byte of the file behind the brick's back.
  void corrupt(const std::string& name, std::streamoff offset) const {
    std::fstream(path(name)).seekp(offset).put('?');
  }
  Errno error_at(const FdPtr& fd, std::uint64_t offset) {
    return error_of(Read{.fd = fd, .offset = offset, .size = 1});
  }
  std::int64_t status(const char* name) {
    return must(bitrot::request(bitrot::Request::status)).xdata.get_int(name).value_or(-1);
  }
  void await_scrubber() {
    wait_for([&] { return status("renewing") == 0 && status("scrubbing") == 0; });
  }
  void scrub() {
    must(bitrot::request(bitrot::Request::start_scrub));
    await_scrubber();
  }
  /// As serve(), but leaves the brick's records as a power loss at the end of `body` would.
  void serve_until_power_loss(BodyRef<> body) {
    const std::array records{path(".glusterfs/unlink/checksum-epochs"),
                             path(".glusterfs/checksums/scrub")};
    std::array<std::stringstream, 2> saved;
    serve([&] {
      body();
      for (std::size_t i = 0; i < records.size(); ++i)
        saved.at(i) << std::ifstream(records.at(i)).rdbuf();
    });
    for (std::size_t i = 0; i < records.size(); ++i)
      std::ofstream(records.at(i)) << saved.at(i).str();
    const std::string other_cache = "another\nclean";
    ASSERT_EQ(::setxattr(path(".glusterfs").c_str(), "trusted.ashlar.cache-epoch",
                         other_cache.data(), other_cache.size(), 0),
              0);
  }
  FdPtr reopen(const std::string& name) {
    return Fd::anonymous(inode_of(lookup(root(), name).stat), O_RDWR);
  }

  /// No checksum file of these tests reaches this offset.
  static constexpr off_t sector = 4096;
  const std::string synced = std::string(12 * 4096, 's');
};

TEST_F(ChecksumFaultTest, SyncedDataIsReadableAfterAFailedWriteBack) {
  serve([&] {
    const FdPtr fd = make_synced("f");
    lose_write(fd, "f");
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
    EXPECT_TRUE(content_of(fd) == synced);
  });
}

TEST_F(ChecksumFaultTest, SyncedDataIsReadableAfterAFailedSyncInTheBackground) {
  serve([&] {
    const Gfid gfid = make_synced("f")->gfid();
    const auto anonymous = [&] { return Fd::anonymous(graph->inodes().intern(gfid), O_RDWR); };
    lose_write(anonymous(), "f");
    graph->inodes().forget(gfid);
    wait_for([] { return faults.syncs_to_fail == 0; });
    EXPECT_EQ(error_of(Fsync{.fd = anonymous()}), Errno::io);
    EXPECT_TRUE(content_of(anonymous()) == synced);
  });
}

TEST_F(ChecksumFaultTest, SyncedDataIsReadableAfterAFailedSyncOfAFragment) {
  serve([&] {
    const FdPtr fd = make_synced("f");
    lose_write(fd, "f");
    const Dict request = with(disperse_keys::mark_synced.text.data(), SyncPoint{}.encode());
    EXPECT_EQ(error_of(Fxattrop{.fd = fd, .flags = XattropFlags::add64, .xdata = request}),
              Errno::io);
    EXPECT_TRUE(content_of(fd) == synced);
  });
}

TEST_F(ChecksumFaultTest, AFailedReadDuringAPartialWriteLeavesTheBlockReadable) {
  serve([&] {
    const FdPtr fd = make_synced("f");
    faults.reads_until_failure = 1;
    EXPECT_EQ(error_of(Write{.fd = fd, .offset = 10, .data = Payload(IoBuf::copy_of("new"))}),
              Errno::io);
    EXPECT_TRUE(content_of(fd) == synced);
  });
}

TEST_F(ChecksumFaultTest, AReadThatEndsAtABadSectorIsNotTakenForTheEndOfTheFile) {
  serve([&] {
    const FdPtr fd = make_synced("f");
    faults.bad_sector = 512;
    EXPECT_EQ(error_of(Write{.fd = fd, .offset = 10, .data = Payload(IoBuf::copy_of("new"))}),
              Errno::io);
    faults.bad_sector = -1;
    EXPECT_TRUE(content_of(fd) == synced);
  });
}

TEST_F(ChecksumFaultTest, ABlockThatWasUnreadableOnceIsNotListedAsCorrupt) {
  serve([&] {
    const FdPtr fd = make_synced("f");
    faults.bad_sector = 512;
    EXPECT_EQ(error_of(Read{.fd = fd, .size = 10}), Errno::io);
    faults.bad_sector = -1;
    const Dict status = must(bitrot::request(bitrot::Request::status)).xdata;
    EXPECT_EQ(status.get_int("damaged_files"), 0);
  });
}

TEST_F(ChecksumFaultTest, ABlockThatIsUnreadableDuringARenewalRecoversAndGetsAChecksum) {
  serve_until_power_loss([&] { make_synced("f"); });
  faults.bad_sector = sector;
  serve([&] {
    const FdPtr fd = reopen("f");
    await_scrubber();
    EXPECT_EQ(status("damaged_files"), 1);
    faults.bad_sector = -1;
    EXPECT_TRUE(content_of(fd) == synced);
    scrub();
    EXPECT_EQ(status("damaged_files"), 0);
    corrupt("f", sector);
    EXPECT_EQ(error_at(fd, sector), Errno::io);
  });
}

TEST_F(ChecksumFaultTest, AnOverwriteNeedsNoRoomForALongerRecord) {
  options["ashlar.has-peers"] = "on";
  serve([&] {
    await_scrubber();
    const FdPtr fd = create(root(), "f");
    write(fd, std::string(30'000, 'o'));
    faults.unwritable_xattr = "trusted.glusterfs.sums.stime";
    faults.writable_bytes = 24;
    write(fd, "new", 10);
    EXPECT_EQ(content_of(fd).substr(9, 5), "onewo");
    corrupt("f", 20'000);
    EXPECT_EQ(error_at(fd, 20'000), Errno::io);
  });
}

TEST_F(ChecksumFaultTest, APartialWriteGivesARecoveredBlockItsChecksum) {
  serve_until_power_loss([&] { make_synced("f"); });
  faults.bad_sector = sector;
  serve([&] {
    const FdPtr fd = reopen("f");
    await_scrubber();
    faults.bad_sector = -1;
    write(fd, "new", sector + 10);
    EXPECT_EQ(error_at(fd, sector), Errno::ok);
    corrupt("f", sector);
    EXPECT_EQ(error_at(fd, sector), Errno::io);
  });
}

TEST_F(ChecksumFaultTest, OnlyCorruptBlocksStayBadWhenTheChecksumsAreLost) {
  constexpr off_t corrupted = 5 * sector;
  serve([&] {
    make_synced("f");
    await_scrubber();
    corrupt("f", corrupted);
    // A block that is known to be corrupt stays so if it is also unreadable for a while.
    for (const off_t unreadable : {off_t{-1}, corrupted, sector}) {
      faults.bad_sector = unreadable;
      scrub();
    }
    EXPECT_EQ(status("found_blocks"), status("repaired_blocks") + 2);
    faults.bad_sector = -1;
    must(bitrot::request(bitrot::Request::failed_checkpoint));
  });
  serve([&] {
    await_scrubber();
    const FdPtr fd = reopen("f");
    EXPECT_EQ(error_at(fd, sector), Errno::ok);
    EXPECT_EQ(error_at(fd, corrupted), Errno::io);
  });
}

TEST_F(ChecksumFaultTest, AMismatchThatAFailedWriteBackCausedIsNotCorruption) {
  serve([&] {
    await_scrubber();
    for (const std::string finder : {"read", "scrub"}) {
      const FdPtr fd = make_synced(finder);
      lose_write(fd, finder);
      if (finder == "read")
        EXPECT_EQ(error_at(fd, 0), Errno::io);
      else
        scrub();
      EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io) << finder;
      EXPECT_TRUE(content_of(fd) == synced) << finder;
      EXPECT_EQ(status("damaged_files"), 0) << finder;
    }
  });
}

TEST_F(ChecksumFaultTest, ACorruptBlockStaysBadAfterALaterWriteBackFails) {
  serve([&] {
    const FdPtr fd = make_synced("f");
    write(fd, synced);
    corrupt("f", sector);
    EXPECT_EQ(error_at(fd, sector), Errno::io);
    faults.syncs_to_fail = 1;
    EXPECT_EQ(error_of(Fsync{.fd = fd}), Errno::io);
    EXPECT_EQ(error_at(fd, sector), Errno::io);
    EXPECT_EQ(status("damaged_files"), 1);
  });
}

TEST_F(ChecksumFaultTest, ARewrittenBlockIsNotBadAgainAfterAKill) {
  serve([&] {
    const FdPtr fd = make_synced("f");
    corrupt("f", sector);
    EXPECT_EQ(error_at(fd, sector), Errno::io);
  });
  serve_until_power_loss([&] {
    const FdPtr fd = reopen("f");
    await_scrubber();
    EXPECT_EQ(status("damaged_files"), 1);
    write(fd, synced);
    must(Fsync{.fd = fd});
  });
  serve([&] { EXPECT_TRUE(content_of(reopen("f")) == synced); });
}

TEST_F(PosixFaultTest, FdatasyncCoversChangedXattrs) {
  call.time_flags = time_flags::ctime | time_flags::mtime;
  call.time = {.sec = 1000};
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const auto is_full_sync = [&] {
      const int before = faults.full_syncs;
      must(Fsync{.fd = fd, .datasync = true});
      return faults.full_syncs > before;
    };
    EXPECT_TRUE(is_full_sync()) << "the gfid and the handle are new";
    write(fd, "data");
    EXPECT_TRUE(is_full_sync()) << "the checksums' xattr has a new length";
    write(fd, "more");
    EXPECT_FALSE(is_full_sync());
    must(Fxattrop{.fd = fd, .flags = XattropFlags::add32, .dict = with(blame, {0, 0, 0, 1})});
    EXPECT_TRUE(is_full_sync());
  });
}

/// Otherwise a power loss leaves new data with old times, which confirm what a client has cached.
TEST_F(PosixFaultTest, FdatasyncCoversTimesUnlessTheyStayWithinTheCurrentSecond) {
  serve([&] {
    const std::int64_t now_s = Lane::current().wall_time().sec;
    call.time_flags = time_flags::ctime | time_flags::mtime;
    call.time = {.sec = now_s - 100};
    const FdPtr fd = create(root(), "f");
    const auto is_full_sync_after_write = [&](FileTime time) {
      call.time = time;
      write(fd, "data");
      const int before = faults.full_syncs;
      must(Fsync{.fd = fd, .datasync = true});
      return faults.full_syncs > before;
    };
    EXPECT_TRUE(is_full_sync_after_write({.sec = now_s - 100}));
    EXPECT_TRUE(is_full_sync_after_write({.sec = now_s - 200})) << "the writer's clock is slow";
    EXPECT_TRUE(is_full_sync_after_write({.sec = now_s + 100, .nsec = 1}));
    EXPECT_FALSE(is_full_sync_after_write({.sec = now_s + 100, .nsec = 2}));
    EXPECT_TRUE(is_full_sync_after_write({.sec = now_s + 101}));
  });
}

TEST_F(PosixFaultTest, EveryChangeOnASynchronousFdReportsAFailedSync) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    const FdPtr fd = must(Open{.loc = Loc::of(inode), .flags = O_RDWR | O_DSYNC}).fd;
    faults.syncs_to_fail = 3;
    EXPECT_EQ(error_of(Write{.fd = fd, .data = Payload(IoBuf::copy_of("x"))}), Errno::io);
    EXPECT_EQ(error_of(Zerofill{.fd = fd, .size = 10}), Errno::io);
    EXPECT_EQ(error_of(Ftruncate{.fd = fd, .offset = 1}), Errno::io);
    EXPECT_EQ(write(fd, "x").written, 1u);
  });
}

TEST_F(PosixFaultTest, AnUnreadableXattrIsNotAbsent) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    must(Fsetxattr{.fd = fd, .dict = with(blame, "1")});
    const Lookup look{.loc = Loc::of(root(), "f"), .xdata = with(blame)};
    faults.unreadable_xattr = blame;
    EXPECT_EQ(error_of(look), Errno::io);
    EXPECT_EQ(error_of(Fstat{.fd = fd, .xdata = with(blame)}), Errno::io);
    const FdPtr directory = must(Opendir{.loc = Loc::of(root())}).fd;
    const auto entries = must(Readdirp{.fd = directory, .xdata = with(blame)}).entries;
    const auto listed = std::ranges::find(entries, "f", &DirEntry::name);
    ASSERT_NE(listed, entries.end());
    EXPECT_FALSE(listed->stat.is_valid());
    faults.unreadable_xattr = nullptr;
    for (const int code : {EIO, ENODATA}) {
      faults.list_errno = code;
      EXPECT_EQ(error_of(look), Errno::io);
    }
    faults.list_errno = E2BIG;
    EXPECT_EQ(must(look).xdata.get_bytes(blame), "1");
  });
}

TEST_F(PosixFaultTest, UnreadableTimesAreNeitherReplacedNorCachedAsAbsent) {
  call.time_flags = time_flags::ctime | time_flags::mtime | time_flags::atime;
  call.time = {.sec = 1000};
  Gfid gfid;
  serve([&] { gfid = create(root(), "f")->gfid(); });
  call.time_flags = 0;
  serve([&] {
    const FdPtr fd = must(Open{.loc = Loc::of(graph->inodes().intern(gfid, S_IFREG))}).fd;
    faults.unreadable_xattr = names::mdata;
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), "f")}), Errno::io);
    EXPECT_EQ(error_of(Fstat{.fd = fd}), Errno::io);
    faults.unreadable_xattr = nullptr;
    EXPECT_EQ(must(Fstat{.fd = fd}).stat.mtime.sec, 1000);
  });
}

TEST_F(PosixFaultTest, AnUnreadableProtectionStopsAnOverwrite) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    faults.unreadable_xattr = names::protect_writes;
    EXPECT_EQ(error_of(Write{.fd = fd,
                             .data = Payload(IoBuf::copy_of("x")),
                             .xdata = with("glusterfs.avoid.overwrite")}),
              Errno::io);
    EXPECT_EQ(read(fd), "");
  });
}

TEST_F(PosixFaultTest, ALinktoFileIsNotCreatedWithoutItsXattr) {
  serve([&] {
    Dict xdata = with(names::linkto, "vol-client-1");
    xdata.set_gfid(keys::gfid_req, fresh());
    faults.unwritable_xattr = names::linkto;
    EXPECT_EQ(
        error_of(Mknod{.loc = Loc::of(root(), "f"), .mode = S_IFREG | S_ISVTX, .xdata = xdata}),
        Errno::nospc);
    EXPECT_FALSE(exists(path("f")));
  });
}

TEST_F(PosixFaultTest, ReadsGoOnWhileTheTimesCannotBeWritten) {
  serve([&] {
    const FdPtr fd = Fd::anonymous(create(root(), "f")->inode(), O_RDWR);
    call.time_flags = time_flags::ctime | time_flags::mtime;
    call.time = {.sec = 1000};
    faults.is_frozen = true;
    write(fd, "data");
    call.time_flags = 0;
    wait_for([] { return faults.is_blocked.load(); });
    EXPECT_EQ(lookup(root(), "f").stat.mtime.sec, 1000);
    EXPECT_EQ(read(fd), "data");
    must(Fgetxattr{.fd = fd});
    faults.is_frozen = false;
    faults.is_frozen.notify_all();
  });
}

TEST_F(PosixFaultTest, TheCacheEpochChangesOnlyAfterAnUncleanStopOnAnotherMount) {
  const std::string directory = path(".glusterfs");
  const char* const name = "trusted.ashlar.cache-epoch";
  const auto epoch_after = [&](const std::string& record) {
    EXPECT_EQ(::setxattr(directory.c_str(), name, record.data(), record.size(), 0), 0);
    std::string epoch;
    serve([&] { epoch = cache_epoch(); });
    return epoch;
  };
  std::string running;
  serve([&] { running = xattr(directory, name); });
  const std::string this_mount = running.substr(running.find('\n'));
  const std::string stopped = xattr(directory, name);
  EXPECT_NE(stopped, running);
  EXPECT_EQ(epoch_after("old" + stopped.substr(stopped.find('\n'))), "old");
  EXPECT_EQ(epoch_after("old" + this_mount), "old");
  EXPECT_NE(epoch_after("old\nanother mount"), "old");
}

TEST_F(PosixFaultTest, ADeepTreeIsWalkedDownAndUpAtAConstantCostForEachLevel) {
  constexpr int depth = 4200;  // beyond the cache of descriptors, and beyond PATH_MAX
  std::vector<Gfid> gfids;
  serve([&] {
    for (InodePtr at = root(); gfids.size() < depth; gfids.push_back(at->gfid()))
      at = mkdir(at, "d");
  });
  const auto level = [&](int number) { return graph->inodes().intern(gfids[number], S_IFDIR); };
  serve([&] {
    const auto reply =
        must(Getxattr{.loc = Loc::of(level(depth - 1)), .name_ = "glusterfs.gfidtopath"});
    EXPECT_EQ(reply.dict.get_text("glusterfs.gfidtopath")->size(), 2u * depth);
  });
  serve([&] {
    faults.link_reads = 0;
    for (int i = 0; i < depth; ++i) must(Stat{.loc = Loc::of(level(i))});
    for (int i = depth - 2; i >= 0; --i) must(Rmdir{.loc = Loc::of(level(i), "d")});
    EXPECT_LE(faults.link_reads, 6 * depth);
  });
}

TEST_F(PosixFaultTest, ADeepDirectoryIsFoundAfterItsOpenChildHasMoved) {
  std::vector<Gfid> gfids;
  serve([&] {
    for (InodePtr at = root(); gfids.size() < 60; gfids.push_back(at->gfid())) at = mkdir(at, "d");
  });
  const auto level = [&](int number) { return graph->inodes().intern(gfids[number], S_IFDIR); };
  serve([&] {
    const InodePtr child = level(59);
    must(Stat{.loc = Loc::of(child)});
    std::string deep = path("d");
    for (int i = 0; i < 59; ++i) deep += "/d";
    ASSERT_EQ(::rename(deep.c_str(), path("moved").c_str()), 0);
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(level(58), "moved")}), Errno::noent);
  });
}

}  // namespace
}  // namespace ashlar::posix
