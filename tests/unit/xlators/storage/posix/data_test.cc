#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace ashlar::posix {
namespace {

TEST_F(PosixTest, WritesAndReadsGoToTheFile) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const Write::Reply reply = write(fd, "hello world");
    EXPECT_EQ(reply.written, 11u);
    EXPECT_EQ(reply.prestat.size, 0u);
    EXPECT_EQ(reply.poststat.size, 11u);
    EXPECT_EQ(read(fd, 6), "world");
    const Read::Reply part = must(Read{.fd = fd, .offset = 0, .size = 5});
    EXPECT_EQ(part.data.to_string(), "hello");
    EXPECT_FALSE(part.at_end);
    EXPECT_TRUE(must(Read{.fd = fd, .offset = 6, .size = 5}).at_end);
    const Read::Reply beyond = must(Read{.fd = fd, .offset = 100, .size = 5});
    EXPECT_TRUE(beyond.data.empty());
    EXPECT_TRUE(beyond.at_end);
    EXPECT_EQ(error_of(Read{.fd = fd, .offset = 0, .size = 0}), Errno::inval);
    EXPECT_EQ(error_of(Read{.fd = fd, .offset = ~0ull, .size = 1}), Errno::inval);
  });
}

TEST_F(PosixTest, LargeAndScatteredWritesArriveWhole) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    std::string expected;
    Payload data;
    for (int i = 0; i < 40; ++i) {
      const std::string piece(30'000u + static_cast<unsigned>(i), static_cast<char>('a' + i % 26));
      data.append(IoBuf::copy_of(piece));
      expected += piece;
    }
    EXPECT_EQ(must(Write{.fd = fd, .offset = 3, .data = data}).written, expected.size());
    EXPECT_EQ(read(fd, 3, 2'000'000), expected);
  });
}

TEST_F(PosixTest, AnonymousFdsNeedNoOpen) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    const FdPtr anonymous = Fd::anonymous(inode, O_RDWR);
    write(anonymous, "data");
    EXPECT_EQ(read(anonymous), "data");
    EXPECT_EQ(must(Fstat{.fd = anonymous}).stat.size, 4u);
    must(Fsync{.fd = anonymous});
  });
}

TEST_F(PosixTest, AnFdOpenedElsewhereIsRefused) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    EXPECT_EQ(error_of(Read{.fd = FdPtr(new Fd(inode, O_RDWR)), .size = 1}), Errno::badf);
    EXPECT_EQ(error_of(Read{.size = 1}), Errno::badf);
    EXPECT_EQ(error_of(Readdir{.fd = FdPtr(new Fd(root(), 0)), .size = 100}), Errno::badf);
  });
}

TEST_F(PosixTest, OpenRefusesWhatIsNoFile) {
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    const InodePtr link = inode_of(
        must(Symlink{.loc = Loc::of(root(), "l"), .linkname = "x", .xdata = with_gfid(fresh())})
            .stat);
    const InodePtr device = inode_of(must(Mknod{.loc = Loc::of(root(), "c"),
                                                .dev = ::makedev(1, 3),
                                                .mode = S_IFCHR | 0600,
                                                .xdata = with_gfid(fresh())})
                                         .stat);
    EXPECT_EQ(error_of(Open{.loc = Loc::of(dir)}), Errno::isdir);
    EXPECT_EQ(error_of(Open{.loc = Loc::of(link)}), Errno::loop);
    EXPECT_EQ(error_of(Open{.loc = Loc::of(device)}), Errno::inval);
    EXPECT_EQ(error_of(Opendir{.loc = Loc::of(link)}), Errno::notdir);
    EXPECT_EQ(error_of(Open{.loc = Loc::of(graph->inodes().intern(fresh()))}), Errno::noent);
  });
}

TEST_F(PosixTest, TheModeOfAnOpenHolds) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    const FdPtr reader = must(Open{.loc = Loc::of(inode), .flags = O_RDONLY}).fd;
    const FdPtr writer = must(Open{.loc = Loc::of(inode), .flags = O_WRONLY}).fd;
    EXPECT_EQ(error_of(Write{.fd = reader, .data = Payload(IoBuf::copy_of("x"))}), Errno::badf);
    EXPECT_EQ(error_of(Read{.fd = writer, .size = 1}), Errno::badf);
    write(writer, "abc");
    must(Open{.loc = Loc::of(inode), .flags = O_WRONLY | O_TRUNC});
    EXPECT_EQ(must(Stat{.loc = Loc::of(inode)}).stat.size, 0u);
  });
}

TEST_F(PosixTest, AWriteTellsWhetherItAppended) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    Dict xdata;
    xdata.set_uint(keys::write_is_append, 4);
    xdata.set_uint(keys::open_fd_count, 4);
    EXPECT_EQ(write(fd, "abc", 0, xdata).xdata.get_int(keys::write_is_append), 1);
    EXPECT_EQ(write(fd, "x", 0, xdata).xdata.get_int(keys::write_is_append), 0);
    const Write::Reply third = write(fd, "def", 3, xdata);
    EXPECT_EQ(third.xdata.get_int(keys::write_is_append), 1);
    EXPECT_EQ(third.xdata.get_int(keys::open_fd_count), 1);
  });
}

TEST_F(PosixTest, FilesUnderMigrationAreShielded) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    Dict protect, avoid;
    protect.set_int(DictKey("trusted.glusterfs.protect.writes"), 1);
    avoid.set_int(DictKey("glusterfs.avoid.overwrite"), 1);
    write(fd, "a", 0, protect);
    EXPECT_EQ(error_of(Write{.fd = fd, .data = Payload(IoBuf::copy_of("b")), .xdata = avoid}),
              Errno::busy);
    lookup(root(), "f", [] {
      Dict xdata;
      xdata.set_int(DictKey("glusterfs.clean.writexattr"), 1);
      return xdata;
    }());
    EXPECT_EQ(error_of(Write{.fd = fd, .data = Payload(IoBuf::copy_of("b")), .xdata = avoid}),
              Errno::ok);
  });
}

TEST_F(PosixTest, AnAppendThatIsRepeatedAtTheTargetOfAMoveComesOnce) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const FdPtr end = must(Open{.loc = Loc::of(fd->inode()), .flags = O_WRONLY | O_APPEND}).fd;
    Dict protect;
    protect.set_int(DictKey("trusted.glusterfs.protect.writes"), 1);
    write(end, "def", 3, protect);  // before the mover has copied anything
    write(fd, "abc", 0);
    EXPECT_EQ(read(fd), "abcdef");
    write(fd, "gh", 6);
    write(end, "ghi", 6, protect);  // after it has copied a part
    write(end, "ghi", 6, protect);  // or all
    EXPECT_EQ(read(fd), "abcdefghi");
    write(end, "XYZ", 6, protect);  // of a client that had not heard of that one
    EXPECT_EQ(read(fd), "abcdefghiXYZ");
  });
}

TEST_F(PosixTest, SynchronousWritesTakeTheirTimesAlong) {
  serve([&] {
    call.time_flags = time_flags::ctime | time_flags::mtime;
    call.time = {1'700'000'000, 0};
    const FdPtr fd = create(root(), "f");
    call.time = {1'700'000'009, 0};
    must(Write{.fd = fd, .flag = O_SYNC, .data = Payload(IoBuf::copy_of("x"))});
    const auto mdata = xattr(path("f"), "trusted.glusterfs.mdata");
    ASSERT_EQ(mdata.size(), 57u);
    EXPECT_EQ(mdata.substr(25, 8), std::string("\0\0\0\0\x65\x53\xf1\x09", 8));
  });
}

TEST_F(PosixTest, DirectFilesTakeUnalignedMemory) {
  serve([&] {
    Create::Reply made;
    auto reply = send(Create{.loc = Loc::of(root(), "f"),
                             .flags = O_CREAT | O_RDWR | O_DIRECT,
                             .mode = 0644,
                             .xdata = with_gfid(fresh())});
    if (!reply) GTEST_SKIP() << "no O_DIRECT here: " << describe(reply.error());
    const IoBuf odd = IoBuf::copy_of(std::string(1, '.') + std::string(4096, 'x')).slice(1, 4096);
    EXPECT_EQ(must(Write{.fd = reply->fd, .data = Payload(odd)}).written, 4096u);
    EXPECT_EQ(read(reply->fd, 0, 4096), std::string(4096, 'x'));
    // These requests lack O_DIRECT, as after fcntl(F_SETFL).
    must(Write{.fd = reply->fd, .offset = 4096, .data = Payload(IoBuf::copy_of("tail"))});
    EXPECT_EQ(read(reply->fd, 4095, 5), "xtail");
  });
}

TEST_F(PosixTest, TruncateChangesTheSize) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    write(fd, "0123456789");
    const Truncate::Reply cut = must(Truncate{.loc = Loc::of(fd->inode()), .offset = 4});
    EXPECT_EQ(cut.prestat.size, 10u);
    EXPECT_EQ(cut.poststat.size, 4u);
    EXPECT_EQ(must(Ftruncate{.fd = fd, .offset = 100}).poststat.size, 100u);
    EXPECT_EQ(error_of(Truncate{.loc = Loc::of(root()), .offset = 4}), Errno::isdir);
    EXPECT_EQ(error_of(Ftruncate{.fd = fd, .offset = ~0ull}), Errno::inval);
  });
}

TEST_F(PosixTest, AllocationFopsDoAsFallocateDoes) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    EXPECT_EQ(must(Fallocate{.fd = fd, .offset = 0, .size = 16384}).poststat.size, 16384u);
    EXPECT_EQ(must(Fallocate{.fd = fd, .flags = 1, .offset = 0, .size = 65536}).poststat.size,
              16384u);
    EXPECT_EQ(error_of(Fallocate{.fd = fd, .flags = 2, .size = 1}), Errno::opnotsupp);
    EXPECT_EQ(error_of(Fallocate{.fd = fd, .offset = ~0ull, .size = 1}), Errno::fbig);
    write(fd, std::string(16384, 'x'));
    must(Discard{.fd = fd, .offset = 4096, .size = 4096});
    EXPECT_EQ(read(fd, 4095, 3), std::string("x\0\0", 3));
    must(Zerofill{.fd = fd, .offset = 12288, .size = 8192});
    EXPECT_EQ(must(Fstat{.fd = fd}).stat.size, 20480u);
    EXPECT_EQ(read(fd, 12287, 2), std::string("x\0", 2));
  });
}

TEST_F(PosixTest, SeekFindsDataAndHoles) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    write(fd, std::string(4096, 'x'), 65536);
    EXPECT_EQ(must(Seek{.fd = fd, .offset = 0, .what = SeekWhat::data}).offset, 65536u);
    EXPECT_EQ(must(Seek{.fd = fd, .offset = 65536, .what = SeekWhat::hole}).offset, 69632u);
    EXPECT_EQ(error_of(Seek{.fd = fd, .offset = 1 << 20, .what = SeekWhat::data}), Errno::nxio);
    EXPECT_EQ(error_of(Seek{.fd = fd, .offset = ~0ull, .what = SeekWhat::data}), Errno::nxio);
    EXPECT_EQ(error_of(Seek{.fd = fd, .what = static_cast<SeekWhat>(2)}), Errno::opnotsupp);
  });
}

TEST_F(PosixTest, CopyFileRangeCopies) {
  serve([&] {
    const FdPtr from = create(root(), "a"), to = create(root(), "b");
    write(from, "0123456789");
    const CopyFileRange::Reply reply =
        must(CopyFileRange{.from = from, .to = to, .off_in = 2, .off_out = 1, .size = 5});
    EXPECT_EQ(reply.copied, 5u);
    EXPECT_EQ(reply.stat.gfid, from->gfid());
    EXPECT_EQ(reply.prestat.size, 0u);
    EXPECT_EQ(reply.poststat.size, 6u);
    EXPECT_EQ(read(to), std::string("\00023456", 6));
  });
}

TEST_F(PosixTest, RchecksumTellsOfTheBlock) {
  options["fips-mode-rchecksum"] = "on";
  serve([&] {
    const FdPtr fd = create(root(), "f");
    std::string block(4096, '\0');
    Dict xdata;
    xdata.set_int(DictKey("check-zero-filled"), 1);
    write(fd, block);
    EXPECT_EQ(
        must(Rchecksum{.fd = fd, .len = 4096, .xdata = xdata}).xdata.get_int("buf-has-zeroes"), 1);
    for (std::size_t i = 0; i < block.size(); ++i) block[i] = static_cast<char>(i * 7 + 3);
    write(fd, block);
    const Rchecksum::Reply reply = must(Rchecksum{.fd = fd, .len = 131072, .xdata = xdata});
    EXPECT_EQ(reply.weak_checksum, 0x8a15f869u);
    EXPECT_EQ(reply.flags, 1u);
    EXPECT_EQ(reply.strong_checksum.size(), 32u);
    EXPECT_EQ(reply.xdata.get_int("buf-has-zeroes"), 0);
    EXPECT_EQ(reply.xdata.get_int("fips-mode-rchecksum"), 1);
    EXPECT_EQ(error_of(Rchecksum{.fd = fd, .len = 0xffffffff}), Errno::inval);
  });
}

TEST_F(PosixTest, SyncsReachFilesAndDirectories) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    write(fd, "x");
    EXPECT_EQ(must(Fsync{.fd = fd}).poststat.size, 1u);
    EXPECT_EQ(must(Fsync{.fd = fd, .datasync = true}).prestat.size, 1u);
    const FdPtr dir = must(Opendir{.loc = Loc::of(root())}).fd;
    must(Fsyncdir{.fd = dir});
    EXPECT_EQ(error_of(Fsyncdir{.fd = fd}), Errno::notdir);
    must(Flush{.fd = fd});
  });
}

TEST_F(PosixTest, OnlyInternalCallersWriteIntoTheReserve) {
  options["reserve"] = "1000PB";
  serve([&] {
    this_fiber::sleep_for(std::chrono::milliseconds(50));
    call.pid = pids::self_heal;
    const FdPtr fd = create(root(), "f");
    write(fd, std::string(4096, 'x'));
    call.pid = 100;
    EXPECT_EQ(error_of(Create{.loc = Loc::of(root(), "g"),
                              .flags = O_CREAT,
                              .mode = 0644,
                              .xdata = with_gfid(fresh())}),
              Errno::nospc);
    EXPECT_EQ(error_of(Write{.fd = fd, .offset = 4096, .data = Payload(IoBuf::copy_of("x"))}),
              Errno::nospc);
    EXPECT_EQ(error_of(Write{.fd = fd, .offset = 0, .data = Payload(IoBuf::copy_of("x"))}),
              Errno::ok)
        << "it overwrites what is allocated";
    Dict internal;
    internal.set_int(keys::internal_fop, 1);
    EXPECT_EQ(
        error_of(Write{
            .fd = fd, .offset = 4096, .data = Payload(IoBuf::copy_of("x")), .xdata = internal}),
        Errno::ok);
    EXPECT_EQ(must(Statfs{.loc = Loc::of(root())}).statfs.bavail, 0u);
  });
}

}  // namespace
}  // namespace ashlar::posix
