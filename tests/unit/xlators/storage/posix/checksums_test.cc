// Block checksums and the scrubber of one brick.
#include <chrono>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <functional>
#include <random>
#include <string>
#include <utility>

#include "protocol/bitrot.h"
#include "protocol/block_checksums.h"
#include "protocol/recovery/requests.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace ashlar::posix {
namespace {

class ChecksumsTest : public PosixTest {
 public:
  static constexpr std::uint64_t block = 4096;
  using Request = bitrot::Request;

  void SetUp() override {
    PosixTest::SetUp();
    options["ashlar.bitrot"] = "on";
    options["ashlar.scrub-throttle"] = "aggressive";
  }
  std::string noise(std::size_t size) {
    std::string bytes(size, '\0');
    for (char& byte : bytes) byte = static_cast<char>(random());
    return bytes;
  }
  FdPtr make(const std::string& name, const std::string& content) {
    FdPtr fd = create(root(), name);
    write(fd, content);
    return fd;
  }
  FdPtr open(const std::string& name, std::int32_t flags = O_RDWR) {
    return must(Open{.loc = Loc::of(inode_of(lookup(root(), name).stat)), .flags = flags}).fd;
  }
  void flip(const std::string& name, std::uint64_t offset) const {
    const Descriptor file(::open(path(name).c_str(), O_RDWR));
    unsigned char byte = 0;
    ASSERT_EQ(::pread(file.get(), &byte, 1, static_cast<off_t>(offset)), 1);
    byte ^= 1u;
    ASSERT_EQ(::pwrite(file.get(), &byte, 1, static_cast<off_t>(offset)), 1);
  }
  Errno read_error(const FdPtr& fd, std::uint64_t offset, std::uint32_t size = 1) {
    return error_of(Read{.fd = fd, .offset = offset, .size = size});
  }
  std::int64_t status(const char* name) {
    return must(bitrot::request(Request::status)).xdata.get_int(name).value_or(-1);
  }
  void await(const char* name, std::int64_t value) {
    for (int tries = 0; tries < 20'000 && status(name) != value; ++tries)
      this_fiber::sleep_for(std::chrono::milliseconds(1));
    ASSERT_EQ(status(name), value) << name;
  }
  void scrub() {
    must(bitrot::request(Request::start_scrub));
    await("scrubbing", 0);
  }
  void checkpoints(int count) {
    for (; count > 0; --count) {
      must(Ipc{.op = recovery_keys::begin_period_ipc});
      must(bitrot::request(Request::checkpoint));
    }
  }
  void reconfigure(const char* key, const char* value) {
    options[key] = value;
    ASSERT_TRUE(graph->top().reconfigure(options));
  }
  /// As serve(), but the brick seems to have been killed.
  void serve_and_crash(BodyRef<> body) {
    const std::string epochs = path(".glusterfs/unlink/checksum-epochs");
    serve([&] {
      body();
      std::filesystem::copy_file(epochs, path("epochs"));
    });
    std::filesystem::rename(path("epochs"), epochs);
  }
  static constexpr const char* record_name = "trusted.glusterfs.sums.stime";
  void lose_page_cache() const {
    const std::string record = "another\nclean";
    ASSERT_EQ(::setxattr(path(".glusterfs").c_str(), "trusted.ashlar.cache-epoch", record.data(),
                         record.size(), 0),
              0);
  }
  /// As serve_and_crash(), but the brick seems to have lost its power.
  void serve_and_lose_power(BodyRef<> body) {
    serve_and_crash(body);
    lose_page_cache();
  }
  std::size_t checksum_files() const {
    std::size_t count = 0;
    for (const auto& one :
         std::filesystem::recursive_directory_iterator(path(".glusterfs/checksums")))
      count += Gfid::parse(one.path().filename().string()).has_value() ? 1 : 0;
    return count;
  }
  void resize(const std::string& name, std::uint64_t length) const {
    std::filesystem::resize_file(path(name), length);
  }
  /// Converts the records of a stopped brick to the first format, which has no lengths. All files
  /// have the `content`, and a checksum file.
  void remove_lengths(std::initializer_list<const char*> files, const std::string& content) const {
    constexpr const char* name = "trusted.glusterfs.sums.stime";
    const auto sums =
        block_checksums::of_blocks(std::as_bytes(std::span(content).first(8 * block)));
    for (const char* file : files) {
      std::string record = xattr(path(file), name).substr(0, 7) + '\0';
      record.append(reinterpret_cast<const char*>(sums.data()), 8 * sizeof sums[0]) += '\1';
      ASSERT_EQ(::setxattr(path(file).c_str(), name, record.data(), record.size(), 0), 0);
    }
    std::fstream(path(".glusterfs/unlink/checksum-epochs")) << '1';
  }
  /// Makes one random change of the file "f", and the same to `model`.
  void change_at_random(const FdPtr& fd, std::string& model);

  std::minstd_rand random{static_cast<unsigned>(testing::UnitTest::GetInstance()->random_seed())};
};

void ChecksumsTest::change_at_random(const FdPtr& fd, std::string& model) {
  const auto draw = [&](std::uint64_t limit) {
    const std::uint64_t number = random() % limit;
    return random() % 3 == 0 ? number / block * block : number;
  };
  std::uint64_t offset = draw(400'000);
  const std::uint64_t size = 1 + draw(random() % 8 == 0 ? 300'000 : 9000);
  std::string data(size, '\0');
  switch (random() % 8) {
    case 0:
      must(Truncate{.loc = Loc::of(fd->inode()), .offset = offset});
      return model.resize(offset);
    case 1:
      must(Discard{.fd = fd, .offset = offset, .size = size});
      if (offset >= model.size()) return;
      data.resize(std::min(size, model.size() - offset));
      break;
    case 2:
      must(Zerofill{.fd = fd, .offset = offset, .size = size});
      break;
    case 3:
      must(Fallocate{.fd = fd, .offset = offset, .size = size});
      return model.resize(std::max(model.size(), offset + size));
    case 4:
      write(open("f", O_WRONLY | O_APPEND), data = noise(size));
      offset = model.size();
      break;
    case 5: {
      if (model.empty()) return;
      data = model.substr(0, size);
      offset += size;
      must(CopyFileRange{
          .from = fd, .to = fd, .off_out = offset, .size = static_cast<std::uint32_t>(size)});
      break;
    }
    default: {
      data = noise(size);
      const IoBuf whole = IoBuf::copy_of(data);
      Payload parts(whole.slice(0, size / 3));
      parts.append(whole.slice(size / 3, size - size / 3));
      must(Write{.fd = fd, .offset = offset, .data = parts});
    }
  }
  model.resize(std::max(model.size(), offset + data.size()));
  model.replace(offset, data.size(), data);
}

TEST_F(ChecksumsTest, OnlyTheBadBlockFailsAndStaysBadUntilAllOfItIsWritten) {
  serve([&] {
    const std::string content = noise(20 * block + 100);
    const FdPtr fd = make("f", content);
    Dict wants_content;
    wants_content.set_uint(keys::content, 1 << 20);
    EXPECT_EQ(lookup(root(), "f", wants_content).xdata.get_bytes(keys::content), content);
    for (const std::uint64_t at : {2 * block, 12 * block, 20 * block}) {
      flip("f", at + 50);
      EXPECT_EQ(read_error(fd, at + 90), Errno::io);
      EXPECT_EQ(read(fd, at - block), content.substr(at - block, block));
      EXPECT_FALSE(lookup(root(), "f", wants_content).xdata.contains(keys::content));
      EXPECT_EQ(error_of(Rchecksum{.fd = fd, .offset = 0, .len = 1 << 20}), Errno::io);
      write(fd, "x", at + 7);
      EXPECT_EQ(read_error(fd, at), Errno::io);
      EXPECT_EQ(status("damaged_files"), 1);
      write(fd, content.substr(at, block), at);
      EXPECT_EQ(read(fd, 0, 1 << 20), content);
      EXPECT_EQ(status("damaged_files"), 0);
    }
    EXPECT_EQ(status("repaired_blocks"), 3);
    EXPECT_FALSE(
        must(Getxattr{.loc = Loc::of(fd->inode())}).dict.contains("trusted.glusterfs.sums.stime"));
  });
}

TEST_F(ChecksumsTest, NoChangeRaisesAFalseAlarmBesideReadersAndTheScrubber) {
  std::string model;
  serve([&] {
    const FdPtr fd = create(root(), "f");
    bool is_done = false;
    Nursery others;
    others.spawn([&] {
      while (!is_done) EXPECT_EQ(read_error(fd, random() % 100'000, 500'000), Errno::ok);
    });
    others.spawn([&] {
      while (!is_done) {
        checkpoints(1);
        scrub();
      }
    });
    for (int round = 0; round < 400; ++round) {
      change_at_random(fd, model);
      if (round % 100 == 50) must(bitrot::request(Request::failed_checkpoint));
      if (round % 100 == 50) must(bitrot::request(Request::checkpoint));
    }
    is_done = true;
    others.join();
    scrub();
    EXPECT_EQ(status("found_blocks"), 0);
  });
  serve([&] {
    const FdPtr fd = open("f");
    EXPECT_TRUE(read(fd, 0, 8 << 20) == model);
    for (std::uint64_t at = 0; at < model.size(); at += block) flip("f", at);
    scrub();
    EXPECT_EQ(status("found_blocks"), (model.size() + block - 1) / block);
    open("f", O_RDONLY | O_TRUNC);
    write(fd, "new", 10 * block);
    EXPECT_EQ(read(fd, 0, 1 << 20), std::string(10 * block, '\0') + "new");
    EXPECT_EQ(status("damaged_files"), 0);
  });
}

TEST_F(ChecksumsTest, ARollbackKeepsThemAndNeverSavesABadBlock) {
  serve([&] {
    const std::string content = noise(10 * block);
    const FdPtr fd = make("f", content);
    Write op{.fd = fd, .offset = 9 * block, .data = Payload(IoBuf::copy_of(noise(block + 512)))};
    op.xdata.set_uint(disperse_keys::write_step, 1);
    op.xdata.set_uint(disperse_keys::write_size, 1);
    must(op);
    Setxattr undo{.loc = Loc::of(fd->inode())};
    undo.dict.set_bytes(disperse_keys::undo_last_write, xattr(path("f"), "trusted.ec.version"));
    must(undo);
    EXPECT_TRUE(read(fd, 0, 1 << 20) == content);
    flip("f", 9 * block);
    EXPECT_EQ(error_of(op), Errno::io);
  });
}

TEST_F(ChecksumsTest, APowerLossInvalidatesOnlyTheLastThreeEpochs) {
  serve_and_lose_power([&] {
    await("renewing", 0);
    make("old", noise(100));
    const FdPtr rewritten = make("rewritten", noise(100));
    checkpoints(1);
    make("recent", noise(100));
    checkpoints(2);
    write(rewritten, "x");
  });
  for (const char* name : {"old", "recent", "rewritten"}) flip(name, 5);
  serve([&] {
    await("renewing", 0);
    EXPECT_EQ(read_error(open("old"), 0), Errno::io);
    for (const char* name : {"recent", "rewritten"})
      EXPECT_EQ(read_error(open(name), 0), Errno::ok);
  });
  flip("recent", 5);
  serve([&] { EXPECT_EQ(read_error(open("recent"), 0), Errno::io); });
}

TEST_F(ChecksumsTest, AfterAPowerLossOnlyTheBlocksThatDifferAreUnconfirmed) {
  options["ashlar.has-peers"] = "on";
  const std::string content = noise(20 * block);
  serve_and_lose_power([&] {
    await("renewing", 0);
    make("f", content);
  });
  for (const std::uint64_t changed : {3, 15}) flip("f", changed * block);
  const auto expect_unconfirmed = [&](const std::string& ranges) {
    const Read::Reply reply = must(Read{.fd = open("f"), .size = 20 * block});
    EXPECT_EQ(reply.xdata.get_bytes(bitrot::unconfirmed_key).value_or(""), ranges);
  };
  options["ashlar.scrub-paused"] = "on";
  serve([&] {
    expect_unconfirmed("3 4\n15 16\n");
    reconfigure("ashlar.scrub-paused", "off");
    await("renewing", 0);
    scrub();
    expect_unconfirmed("3 4\n15 16\n");
    const Gfid gfid = open("f")->gfid();
    const auto confirm = [&](const std::string& data) {
      must(bitrot::confirmation(gfid, 0,
                                block_checksums::of_blocks(std::as_bytes(std::span(data)))));
    };
    confirm(content);  // the brick has other data
    expect_unconfirmed("3 4\n15 16\n");
    confirm(read(open("f"), 0, 20 * block));
    expect_unconfirmed("");
    EXPECT_EQ(status("damaged_files"), 0);
  });
}

TEST_F(ChecksumsTest, TheShortRecordLocatesOneBadBlockAndNeverMissesTwo) {
  serve([&] {
    await("renewing", 0);
    for (const char* name : {"one", "two"}) make(name, noise(30'000));
  });
  EXPECT_LE(xattr(path("one"), "trusted.glusterfs.sums.stime").size(), 19u);
  for (const char* name : {"one", "two"}) flip(name, 2 * block);
  flip("two", 5 * block);
  serve([&] {
    EXPECT_EQ(read_error(open("one"), 0, 2 * block), Errno::ok);
    EXPECT_EQ(read_error(open("one"), 2 * block), Errno::io);
    EXPECT_EQ(read_error(open("one"), 3 * block, 5 * block), Errno::ok);
    for (const std::uint64_t bad : {2, 5})
      EXPECT_EQ(read_error(open("two"), bad * block), Errno::io);
  });
}

TEST_F(ChecksumsTest, AnOverwrittenFileKeepsAHintForEachOfItsFirstBlocks) {
  options["ashlar.has-peers"] = "on";
  serve_and_lose_power([&] {
    await("renewing", 0);
    write(make("f", noise(8 * block)), "x", 100);
  });
  for (const std::uint64_t changed : {2, 5}) flip("f", changed * block);
  serve([&] {
    const Read::Reply reply = must(Read{.fd = open("f"), .size = 8 * block});
    EXPECT_EQ(reply.xdata.get_bytes(bitrot::unconfirmed_key).value_or(""), "2 3\n5 6\n");
  });
}

TEST_F(ChecksumsTest, ABadBlockStaysBadInAClone) {
  serve([&] {
    await("renewing", 0);
    const FdPtr from = make("from", noise(20 * block + 9)), to = create(root(), "to");
    flip("from", 12 * block);
    must(CopyFileRange{.from = from, .to = to, .size = 20 * block + 9});
    EXPECT_EQ(read_error(to, 12 * block), Errno::io);
    EXPECT_TRUE(read(to, 13 * block, 8 * block) == read(from, 13 * block, 8 * block));
  });
}

/// The scrubber has computed the checksums of "f", and the brick was killed within that epoch.
class ComputedChecksumsTest : public ChecksumsTest {
 public:
  void SetUp() override {
    ChecksumsTest::SetUp();
    options["ashlar.bitrot"] = "off";
    serve([&] { make("f", noise(20 * block)); });
    options["ashlar.bitrot"] = "on";
    serve_and_crash([&] { await("renewing", 0); });
    options["ashlar.scrub-paused"] = "on";
    flip("f", 15 * block);
  }
  bool has_checksums() { return read_error(open("f"), 15 * block) == Errno::io; }
  /// A block that a read has listed would stay bad without checksums too.
  void expect_at_next_start(bool are_valid) {
    serve([&] { EXPECT_EQ(has_checksums(), are_valid); });
  }
};

TEST_F(ComputedChecksumsTest, TheySurviveKills) {
  serve_and_crash([] {});
  expect_at_next_start(true);
}

TEST_F(ComputedChecksumsTest, APowerLossBeforeTheNextCheckpointInvalidatesThem) {
  serve_and_crash([] {});
  lose_page_cache();
  expect_at_next_start(false);
}

TEST_F(ComputedChecksumsTest, AFailedCheckpointInvalidatesThem) {
  serve([&] { must(bitrot::request(Request::failed_checkpoint)); });
  expect_at_next_start(false);
}

TEST_F(ComputedChecksumsTest, TheySurviveAPowerLossAfterThreeCheckpoints) {
  serve_and_crash([&] { checkpoints(3); });
  lose_page_cache();
  expect_at_next_start(true);
}

TEST_F(ChecksumsTest, AKillCastsNoDoubtOnChecksums) {
  serve_and_crash([&] {
    await("renewing", 0);
    make("new", noise(20 * block));
    write(make("image", noise(20 * block)), noise(block), 12 * block);
  });
  for (const char* name : {"new", "image"}) flip(name, 15 * block);
  resize("new", 21 * block);
  serve([&] {
    for (const char* name : {"new", "image"})
      EXPECT_EQ(read_error(open(name), 15 * block), Errno::io) << name;
    EXPECT_EQ(lookup(root(), "new").stat.size, 20 * block);
  });
}

TEST_F(ChecksumsTest, ARenamedFileKeepsThem) {
  serve([&] {
    make("old", noise(2 * block));
    const std::string record = xattr(path("old"), record_name);
    must(Rename{.from = Loc::of(root(), "old"), .to = Loc::of(root(), "new")});
    EXPECT_EQ(xattr(path("new"), record_name), record);
  });
}

/// The kill comes after the data has changed, and before its checksums have.
TEST_F(ChecksumsTest, AStartCompletesTheChecksumsOfAnInterruptedWrite) {
  std::string content = noise(20 * block + 100);
  Gfid gfid;
  serve([&] { gfid = make("f", content)->gfid(); });
  const std::string sums =
      path(".glusterfs/checksums/" + gfid.text().substr(0, 2) + "/" + gfid.text());
  for (const std::uint64_t offset : {block + 5, 7 * block, 18 * block + 9}) {
    const std::string data = noise(4 * block), damaged = content.substr(15 * block, block);
    std::string record;
    serve_and_crash([&] {
      write(open("f"), damaged, 15 * block);  // for a recent stamp
      record = xattr(path("f"), record_name);
      std::filesystem::copy_file(sums, path("sums"));
      write(open("f"), data, offset);
    });
    content.replace(offset, data.size(), data);
    ASSERT_EQ(::setxattr(path("f").c_str(), record_name, record.data(), record.size(), 0), 0);
    std::filesystem::rename(path("sums"), sums);
    flip("f", 15 * block);
    serve([&] {
      EXPECT_EQ(read_error(open("f"), 15 * block), Errno::io);
      write(open("f"), damaged, 15 * block);
      EXPECT_TRUE(read(open("f"), 0, 1 << 20) == content) << offset;
    });
  }
}

TEST_F(ChecksumsTest, ALostExtentIsNoHoleWhileTheChecksumsAreInDoubt) {
  serve_and_lose_power([&] {
    await("renewing", 0);
    make("f", noise(40 * block));
  });
  const Descriptor file(::open(path("f").c_str(), O_RDWR));
  ASSERT_EQ(
      ::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE, 16 * block, 16 * block),
      0);
  options["ashlar.scrub-paused"] = "on";
  serve([&] {
    const Seek seek{.fd = open("f"), .offset = 16 * block, .what = SeekWhat::data};
    EXPECT_EQ(must(seek).offset, 16 * block);
  });
}

TEST_F(ChecksumsTest, ARewrittenLastBlockIsGoodBeforeTheFileHasNewChecksums) {
  serve_and_lose_power([&] {
    await("renewing", 0);
    const FdPtr fd = make("f", noise(100));
    flip("f", 90);
    EXPECT_EQ(read_error(fd, 0), Errno::io);
  });
  options["ashlar.scrub-paused"] = "on";
  serve([&] {
    const FdPtr fd = open("f");
    write(fd, noise(50));
    EXPECT_EQ(read_error(fd, 0), Errno::io);
    write(fd, noise(100));
    EXPECT_EQ(read_error(fd, 0), Errno::ok);
  });
}

TEST_F(ChecksumsTest, AKnownBadBlockStaysBadAfterAPowerLoss) {
  serve_and_lose_power([&] {
    await("renewing", 0);
    const FdPtr fd = make("f", noise(20 * block));
    for (const std::uint64_t bad : {0, 15}) {
      flip("f", bad * block);
      EXPECT_EQ(read_error(fd, bad * block), Errno::io);
    }
  });
  options["ashlar.scrub-paused"] = "on";
  serve([&] {
    const FdPtr fd = open("f");
    EXPECT_EQ(read_error(fd, 15 * block), Errno::io) << "before the file has new checksums";
    write(fd, noise(block));
    EXPECT_EQ(read_error(fd, 0), Errno::ok);
    reconfigure("ashlar.scrub-paused", "off");
    await("renewing", 0);
    scrub();
    EXPECT_EQ(read_error(fd, 0, 15 * block), Errno::ok);
    EXPECT_EQ(read_error(fd, 15 * block), Errno::io);
    EXPECT_EQ(status("damaged_files"), 1);
  });
}

TEST_F(ChecksumsTest, DamageThatAPartialWriteHasMetStaysBadAfterAPowerLoss) {
  options["ashlar.has-peers"] = "on";
  const std::string state = path(".glusterfs/checksums/scrub");
  serve_and_lose_power([&] {
    await("renewing", 0);
    const FdPtr fd = make("f", noise(20 * block));
    flip("f", 12 * block);
    write(fd, "x", 12 * block + 100);
    std::filesystem::copy_file(state, path("state"));
  });
  std::filesystem::rename(path("state"), state);
  serve([&] {
    EXPECT_EQ(read_error(open("f"), 12 * block), Errno::io);
    EXPECT_EQ(read_error(open("f"), 13 * block), Errno::ok);
  });
}

TEST_F(ChecksumsTest, ChangesWhileTheyWereOffRaiseNoAlarm) {
  serve([&] {
    make("f", noise(20 * block));
    reconfigure("ashlar.bitrot", "off");
    await("enabled", 0);
    write(open("f"), "changed");
    reconfigure("ashlar.bitrot", "on");
    await("enabled", 1);
    EXPECT_EQ(read(open("f"), 0, 7), "changed");
    await("renewing", 0);
  });
  // What GlusterFS and releases without checksums do.
  std::filesystem::remove_all(path(".glusterfs/unlink"));
  flip("f", 10 * block);
  serve([&] { EXPECT_EQ(read_error(open("f"), 10 * block), Errno::ok); });
}

TEST_F(ChecksumsTest, AFileThatGlusterfsFoundBadIsBadUntilRewrittenOrAccepted) {
  options["ashlar.bitrot"] = "off";
  serve([&] {
    for (const char* name : {"bad", "accepted", "signed"}) make(name, std::string(10 * block, 'x'));
  });
  for (const char* name : {"bad", "accepted"})
    ASSERT_EQ(::setxattr(path(name).c_str(), "trusted.bit-rot.bad-file", "1", 1, 0), 0);
  ASSERT_EQ(::setxattr(path("signed").c_str(), "trusted.bit-rot.signature", "1", 1, 0), 0);
  options["ashlar.bitrot"] = "on";
  serve([&] {
    const FdPtr bad = open("bad"), accepted = open("accepted");
    EXPECT_EQ(read_error(bad, 9 * block), Errno::io);
    EXPECT_FALSE(
        must(Getxattr{.loc = Loc::of(bad->inode())}).dict.contains("trusted.bit-rot.bad-file"));
    await("renewing", 0);
    EXPECT_EQ(status("damaged_files"), 2);
    write(bad, noise(10 * block));
    Ipc accept = bitrot::request(Request::accept);
    accept.xdata.set_gfid(bitrot::gfid_key, accepted->gfid());
    must(accept);
    EXPECT_EQ(error_of(accept), Errno::nodata);
    for (const FdPtr& fd : {bad, accepted}) EXPECT_EQ(read_error(fd, 0, 1 << 20), Errno::ok);
    write(open("signed"), "y");
  });
  for (const char* name : {"bad", "accepted"})
    EXPECT_EQ(xattr(path(name), "trusted.bit-rot.bad-file"), "-");
  EXPECT_EQ(xattr(path("signed"), "trusted.bit-rot.signature"), "-");
}

TEST_F(ChecksumsTest, ChecksumFilesAreSparseAndGoWithTheirFiles) {
  serve([&] {
    for (const char* name : {"closed", "replaced", "lost"}) make(name, noise(9 * block));
    FdPtr sparse = make("sparse", "x");
    write(sparse, "y", std::uint64_t{8} << 30);
    const std::string gfid = sparse->gfid().text();
    must(bitrot::request(Request::failed_checkpoint));
    scrub();
    EXPECT_LT(stat_of(path("sparse")).st_blocks, 100);
    EXPECT_LT(stat_of(path(".glusterfs/checksums/" + gfid.substr(0, 2) + "/" + gfid)).st_blocks,
              300);
    EXPECT_EQ(checksum_files(), 4u);
    ASSERT_EQ(::unlink(handle(lookup(root(), "lost").stat.gfid).c_str()), 0);
    must(Rename{.from = Loc::of(root(), "closed"), .to = Loc::of(root(), "replaced")});
    for (const char* name : {"replaced", "sparse"}) must(Unlink{.loc = Loc::of(root(), name)});
    EXPECT_EQ(checksum_files(), 2u);
    scrub();
    EXPECT_EQ(checksum_files(), 1u) << "of the file that is open";
  });
  EXPECT_EQ(checksum_files(), 0u);
}

TEST_F(ChecksumsTest, TheScrubberSkipsHolesButNoLostExtent) {
  constexpr std::uint64_t size = std::uint64_t{8} << 40, lost = size / 2;
  const auto read_calls = [] {
    std::ifstream counters("/proc/self/io");
    std::string name;
    std::uint64_t count = 0;
    while (counters >> name >> count && name != "syscr:") continue;
    return count;
  };
  const auto lose = [&](std::uint64_t offset) {
    const Descriptor file(::open(path("f").c_str(), O_RDWR));
    ASSERT_EQ(::fallocate(file.get(), FALLOC_FL_PUNCH_HOLE | FALLOC_FL_KEEP_SIZE,
                          static_cast<off_t>(offset), block),
              0);
  };
  const std::uint64_t calls_before = read_calls();
  options["ashlar.has-peers"] = "on";
  serve_and_lose_power([&] {
    await("renewing", 0);
    const FdPtr fd = make("f", "x");
    for (const std::uint64_t offset : {lost / 2, lost, size - block}) write(fd, "y", offset);
  });
  lose(lost / 2);
  serve([&] {
    await("renewing", 0);
    EXPECT_EQ(status("unconfirmed_files"), 1);
    lose(lost);
    scrub();
    EXPECT_EQ(status("found_blocks"), 1);
    EXPECT_EQ(read_error(open("f"), lost), Errno::io);
    EXPECT_EQ(read(open("f"), size - block, 1), "y");
  });
  EXPECT_LT(read_calls() - calls_before, 30'000u) << "each step of 64 MiB reads its checksums";
}

TEST_F(ChecksumsTest, AFileThatHasLostItsChecksumFileStaysReadable) {
  serve([&] { make("f", noise(20 * block)); });
  std::filesystem::remove_all(path(".glusterfs/checksums"));
  serve([&] {
    EXPECT_EQ(read_error(open("f"), 0, 1 << 20), Errno::ok);
    await("renewing", 0);
    flip("f", 15 * block);
    EXPECT_EQ(read_error(open("f"), 0, 1 << 20), Errno::io);
  });
}

TEST_F(ChecksumsTest, EveryRequestSeesTheRecordedLengthAndCannotReadWhatIsLost) {
  serve([&] {
    const std::string content = noise(20 * block + 100);
    const FdPtr fd = make("f", content);
    const auto listed_size = [&] {
      const auto entries = must(Readdirp{.fd = Fd::anonymous(root(), O_DIRECTORY)}).entries;
      return std::ranges::find(entries, "f", &DirEntry::name)->stat.size;
    };
    const std::vector<std::function<std::uint64_t()>> sizes = {
        [&] { return lookup(root(), "f").stat.size; },
        [&] { return must(Lookup{.loc = Loc::of(fd->inode())}).stat.size; },
        [&] { return must(Fstat{.fd = fd}).stat.size; },
        [&] { return write(fd, content.substr(0, block)).poststat.size; }, listed_size};
    for (const std::uint64_t length : {std::uint64_t{0}, 9 * block, 20 * block + 1}) {
      for (const auto& size : sizes) {
        resize("f", length);
        EXPECT_EQ(size(), content.size());
        EXPECT_EQ(status("damaged_files"), 1);
        EXPECT_EQ(read_error(fd, 20 * block + 50), Errno::io);
        write(fd, content);
        EXPECT_EQ(status("damaged_files"), 0);
      }
      resize("f", length);
      EXPECT_EQ(read_error(fd, length, 1 << 20), Errno::io);
      write(fd, content);
    }
  });
}

TEST_F(ChecksumsTest, TheSurplusOfALengthenedFileIsSavedAndNotServed) {
  Gfid gfid;
  serve([&] {
    gfid = make("f", "right")->gfid();
    create(root(), "empty");
  });
  for (const char* name : {"f", "empty"}) std::ofstream(path(name), std::ios::app) << "wrong";
  serve([&] {
    Dict wants_content;
    wants_content.set_uint(keys::content, 1 << 20);
    EXPECT_EQ(lookup(root(), "f", wants_content).xdata.get_bytes(keys::content), "right");
    scrub();
    EXPECT_EQ(stat_of(path("empty")).st_size, 0);
    EXPECT_EQ(status("repaired_blocks"), 2);
    EXPECT_EQ(status("damaged_files"), 0);
  });
  std::string saved;
  std::ifstream(path(".glusterfs/checksums/surplus/" + gfid.text() + ".10")).ignore(5) >> saved;
  EXPECT_EQ(saved, "wrong");
}

TEST_F(ChecksumsTest, APowerLossCanShortenAFileButNotLengthenIt) {
  const std::string content = noise(20 * block + 100);
  serve_and_lose_power([&] {
    await("renewing", 0);
    for (const char* name : {"read", "unread", "short"}) make(name, content);
  });
  for (const char* name : {"read", "unread"}) std::ofstream(path(name), std::ios::app) << "wrong";
  resize("short", 10 * block);
  serve([&] {
    EXPECT_TRUE(read(open("read"), 0, 1 << 20) == content);
    await("renewing", 0);
    EXPECT_EQ(stat_of(path("unread")).st_size, content.size());
    EXPECT_TRUE(read(open("short"), 0, 1 << 20) == content.substr(0, 10 * block));
    EXPECT_EQ(status("repaired_blocks"), 0) << "an interrupted append has the same effect";
    EXPECT_EQ(status("damaged_files"), 0);
  });
}

TEST_F(ChecksumsTest, SeekDoesNotTakeLostBlocksForAHole) {
  serve([&] {
    const FdPtr fd = make("f", noise(block));
    write(fd, noise(block), 5000 * block);
    const auto seek = [&](SeekWhat what, std::uint64_t offset) {
      return must(Seek{.fd = fd, .offset = offset, .what = what}).offset;
    };
    resize("f", block);
    EXPECT_EQ(seek(SeekWhat::hole, 0), block);
    EXPECT_EQ(seek(SeekWhat::data, block), 5000 * block);
    EXPECT_EQ(seek(SeekWhat::hole, 5000 * block), 5001 * block);
    EXPECT_EQ(status("found_blocks"), 1);
  });
}

TEST_F(ChecksumsTest, ChecksumsWithoutLengthsStayValidAndGetThem) {
  const std::string content = noise(20 * block + 100);
  serve([&] {
    for (const char* name : {"whole", "flipped", "short"}) make(name, content);
    await("renewing", 0);
  });
  remove_lengths({"whole", "flipped", "short"}, content);
  flip("flipped", 12 * block);
  resize("short", 10 * block);
  options["ashlar.scrub-paused"] = "on";
  serve([&] {
    EXPECT_TRUE(read(open("whole"), 0, 1 << 20) == content);
    EXPECT_EQ(read_error(open("flipped"), 12 * block), Errno::io);
    EXPECT_EQ(read_error(open("short"), 20 * block), Errno::io);
    reconfigure("ashlar.scrub-paused", "off");
    await("renewing", 0);
    resize("whole", content.size() + 1);
    EXPECT_EQ(lookup(root(), "whole").stat.size, content.size());
    write(open("short"), content);
    EXPECT_TRUE(read(open("short"), 0, 1 << 20) == content);
  });
}

TEST_F(ChecksumsTest, AScrubCountsADirectoryOfHandlesThatItCannotRead) {
  serve([&] {
    make("f", "data");
    std::ofstream(path(".glusterfs/00/01")) << "not a directory";
    scrub();
    EXPECT_EQ(status("skipped_files"), 1);
    EXPECT_EQ(status("scrubbed_files"), 1);
  });
}

TEST_F(ChecksumsTest, AScrubListsAFileUntilItHasANameAgain) {
  serve([&] {
    const Gfid gfid = make("f", "data")->gfid();
    ASSERT_EQ(::unlink(path("f").c_str()), 0);
    scrub();
    EXPECT_EQ(status("damaged_files"), 1);
    ASSERT_EQ(::link(handle(gfid).c_str(), path("f").c_str()), 0);
    scrub();
    EXPECT_EQ(status("damaged_files"), 0);
    EXPECT_EQ(status("repaired_blocks"), 1);
  });
}

TEST_F(ChecksumsTest, NoDescriptorOfARemovedCopyStandsInForTheNewOne) {
  serve([&] {
    const FdPtr old = create(root(), "f"), anonymous = Fd::anonymous(old->inode(), O_RDWR);
    write(anonymous, "old");
    for (const std::string& link : {path("f"), handle(old->gfid())})
      ASSERT_EQ(::unlink(link.c_str()), 0);
    must(Mknod{
        .loc = Loc::of(root(), "f"), .mode = S_IFREG | 0644, .xdata = with_gfid(old->gfid())});
    write(anonymous, "new");
    EXPECT_EQ(read(open("f")), "new");
    write(old, "f");
    EXPECT_EQ(read(open("f")), "few");
  });
}

}  // namespace
}  // namespace ashlar::posix
