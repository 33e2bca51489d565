#include "protocol/keys.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"
#include "xlators/storage/posix/backend/back_refs.h"

namespace ashlar::posix {
namespace {

TEST_F(PosixTest, CreateMakesTheFileItsHandleAndItsBackReference) {
  serve([&] {
    const Gfid gfid = fresh();
    const Create::Reply reply = must(Create{.loc = Loc::of(root(), "file1.txt"),
                                            .flags = O_CREAT | O_RDWR | O_EXCL,
                                            .mode = S_IFREG | 0640,
                                            .umask = 022,
                                            .xdata = with_gfid(gfid)});
    ASSERT_TRUE(reply.fd);
    EXPECT_EQ(reply.stat.gfid, gfid);
    EXPECT_EQ(reply.stat.ino, gfid.ino());
    EXPECT_EQ(reply.stat.nlink, 1u);
    EXPECT_EQ(reply.stat.mode, std::uint32_t{S_IFREG | 0640});
    EXPECT_EQ(reply.preparent.gfid, Gfid::root());
    EXPECT_EQ(stat_of(path("file1.txt")).st_ino, stat_of(handle(gfid)).st_ino);
    EXPECT_EQ(stat_of(handle(gfid)).st_nlink, 2u);
    EXPECT_EQ(xattr(path("file1.txt"), "trusted.gfid"), bytes_of(gfid));
    EXPECT_EQ(xattr(path("file1.txt"), "trusted.gfid2path.09f66c25f9227c6a"),
              "00000000-0000-0000-0000-000000000001/file1.txt");
  });
}

TEST_F(PosixTest, CreateNeedsAGfid) {
  serve([&] {
    EXPECT_EQ(error_of(Create{.loc = Loc::of(root(), "f"), .flags = O_CREAT, .mode = 0644}),
              Errno::inval);
    EXPECT_FALSE(exists(path("f")));
    call.pid = pids::trash;
    EXPECT_EQ(error_of(Create{.loc = Loc::of(root(), "f"), .flags = O_CREAT, .mode = 0644}),
              Errno::ok);
  });
}

TEST_F(PosixTest, CreateOfAnExistingFileOpensIt) {
  serve([&] {
    const FdPtr first = create(root(), "f");
    write(first, "hello");
    const Create::Reply again = must(Create{.loc = Loc::of(root(), "f"),
                                            .flags = O_CREAT | O_RDWR,
                                            .mode = 0644,
                                            .xdata = with_gfid(fresh())});
    EXPECT_EQ(again.stat.gfid, first->gfid());
    EXPECT_EQ(read(again.fd), "hello");
    EXPECT_EQ(error_of(Create{.loc = Loc::of(root(), "f"),
                              .flags = O_CREAT | O_EXCL | O_RDWR,
                              .mode = 0644,
                              .xdata = with_gfid(fresh())}),
              Errno::exist);
  });
}

TEST_F(PosixTest, NewObjectsBelongToTheCaller) {
  serve([&] {
    call.uid = 1001;
    call.gid = 1002;
    create(root(), "f", 04755);
    const struct stat file = stat_of(path("f"));
    EXPECT_EQ(file.st_uid, 1001u);
    EXPECT_EQ(file.st_gid, 1002u);
    EXPECT_EQ(file.st_mode & 07777u, 04755u);
    mkdir(root(), "d");
    EXPECT_EQ(stat_of(path("d")).st_uid, 1001u);
    must(Symlink{.loc = Loc::of(root(), "l"), .linkname = "f", .xdata = with_gfid(fresh())});
    EXPECT_EQ(stat_of(path("l")).st_uid, 1001u);
  });
}

TEST_F(PosixTest, NewObjectsInheritTheGroupOfASetgidDirectory) {
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    ASSERT_EQ(::chown(path("d").c_str(), 0, 77), 0);
    ASSERT_EQ(::chmod(path("d").c_str(), 02755), 0);
    call.uid = call.gid = 5;
    create(dir, "f");
    mkdir(dir, "sub");
    EXPECT_EQ(stat_of(path("d/f")).st_gid, 77u);
    EXPECT_EQ(stat_of(path("d/sub")).st_gid, 77u);
    EXPECT_EQ(stat_of(path("d/sub")).st_mode & 07777u, 02755u);
  });
}

TEST_F(PosixTest, XattrsOfACreationAreStoredWithIt) {
  serve([&] {
    Dict xdata = with_gfid(fresh());
    xdata.set_bytes(DictKey("trusted.ec.version"), std::string(16, '\1'));
    xdata.set_int(DictKey("trusted.number"), 1);
    xdata.set_int(keys::internal_fop, 1);
    must(Mknod{.loc = Loc::of(root(), "f"), .mode = S_IFREG | 0600, .xdata = xdata});
    EXPECT_EQ(xattr(path("f"), "trusted.ec.version"), std::string(16, '\1'));
    EXPECT_EQ(xattr(path("f"), "trusted.number"), std::string("1\0", 2));
  });
}

TEST_F(PosixTest, APreopCheckThatFailsMakesNothing) {
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    ::setxattr(path("d").c_str(), "trusted.glusterfs.dht", "new-layout", 10, 0);
    Dict xdata = with_gfid(fresh());
    xdata.set_text(keys::preop_parent_key, "trusted.glusterfs.dht");
    xdata.set_bytes(keys::dht_layout, "old-layout");
    Mkdir mkdir_op{.loc = Loc::of(dir, "x"), .mode = 0755, .xdata = xdata};
    const auto reply = send(mkdir_op);
    ASSERT_FALSE(reply);
    EXPECT_EQ(reply.error().code, Errno::io);
    EXPECT_EQ(reply.error().xdata.get_int(keys::preop_check_failed), 1);
    EXPECT_FALSE(exists(path("d/x")));
    xdata.set_bytes(keys::dht_layout, "new-layout");
    must(Mkdir{.loc = Loc::of(dir, "x"), .mode = 0755, .xdata = xdata});
    EXPECT_EQ(xattr(path("d/x"), "trusted.glusterfs.dht"), "-")
        << "the value under test is no xattr of the new directory";
  });
}

TEST_F(PosixTest, OurOwnCheckOfTheParentIsNoXattr) {
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    ::setxattr(path("d").c_str(), "trusted.glusterfs.dht", "new-layout", 10, 0);
    Dict xdata = with_gfid(fresh());
    const std::string key("trusted.glusterfs.dht");
    xdata.set_bytes(create_keys::parent_xattr, key + '\0' + "old-layout");
    Mknod op{.loc = Loc::of(dir, "x"), .mode = S_IFREG | 0600, .xdata = xdata};
    const auto reply = send(op);
    ASSERT_FALSE(reply);
    EXPECT_EQ(reply.error().xdata.get_int(keys::preop_check_failed), 1);
    EXPECT_FALSE(exists(path("d/x")));
    xdata.set_bytes(create_keys::parent_xattr, key + '\0' + "new-layout");
    xdata.set_bytes(DictKey("trusted.asked-for"), "x");
    must(Mknod{.loc = Loc::of(dir, "x"), .mode = S_IFREG | 0600, .xdata = xdata});
    EXPECT_EQ(xattr(path("d/x"), "trusted.asked-for"), "x");
  });
}

TEST_F(PosixTest, MknodMakesEveryTypeWithAHandle) {
  serve([&] {
    for (const std::uint32_t type : {S_IFREG, S_IFIFO, S_IFSOCK, S_IFCHR}) {
      const Gfid gfid = fresh();
      const std::string name = "n" + std::to_string(type);
      const Mknod::Reply reply = must(Mknod{.loc = Loc::of(root(), name),
                                            .dev = type == S_IFCHR ? ::makedev(1, 3) : 0,
                                            .mode = type | 0600,
                                            .xdata = with_gfid(gfid)});
      EXPECT_EQ(reply.stat.type(), type);
      EXPECT_EQ(reply.stat.nlink, 1u);
      EXPECT_EQ(stat_of(handle(gfid)).st_ino, stat_of(path(name)).st_ino);
      EXPECT_EQ(lookup(root(), name).stat.gfid, gfid);
    }
  });
}

TEST_F(PosixTest, MkdirMakesAHandleThatPointsAtTheParent) {
  serve([&] {
    const Gfid gfid = *Gfid::parse("6f1ed002-ab55-91d3-6047-4a0b5b7a3b16");
    const Mkdir::Reply reply =
        must(Mkdir{.loc = Loc::of(root(), "d"), .mode = 0750, .xdata = with_gfid(gfid)});
    EXPECT_EQ(reply.stat.mode, std::uint32_t{S_IFDIR | 0750});
    EXPECT_EQ(link_text(handle(gfid)), "../../00/00/00000000-0000-0000-0000-000000000001/d");
    EXPECT_EQ(handle(gfid), brick + "/.glusterfs/6f/1e/6f1ed002-ab55-91d3-6047-4a0b5b7a3b16");
    EXPECT_EQ(reply.stat.ino, 6937595163627371286u);
    EXPECT_EQ(error_of(Mkdir{.loc = Loc::of(root(), "d"), .mode = 0750, .xdata = with_gfid(gfid)}),
              Errno::exist);
    EXPECT_TRUE(exists(handle(gfid)));
  });
}

TEST_F(PosixTest, ThePrivateDirectoryIsOutOfReach) {
  serve([&] {
    const std::string name = ".glusterfs";
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), name)}), Errno::perm);
    EXPECT_EQ(error_of(Mkdir{.loc = Loc::of(root(), name), .xdata = with_gfid(fresh())}),
              Errno::perm);
    EXPECT_EQ(error_of(Rmdir{.loc = Loc::of(root(), name)}), Errno::perm);
    EXPECT_EQ(error_of(Rename{.from = Loc::of(root(), name), .to = Loc::of(root(), "x")}),
              Errno::perm);
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), "a/b")}), Errno::perm);
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), "..")}), Errno::inval);
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), std::string(256, 'x'))}), Errno::nametoolong);
  });
}

TEST_F(PosixTest, SymlinkAndReadlinkRoundTrip) {
  serve([&] {
    const Gfid gfid = fresh();
    const Symlink::Reply made = must(
        Symlink{.loc = Loc::of(root(), "l"), .linkname = "some/where", .xdata = with_gfid(gfid)});
    EXPECT_TRUE(made.stat.is_link());
    EXPECT_EQ(stat_of(handle(gfid)).st_nlink, 2u);
    const Readlink::Reply text = must(Readlink{.loc = Loc::of(inode_of(made.stat)), .size = 4096});
    EXPECT_EQ(text.path, "some/where");
    EXPECT_EQ(lookup(root(), "l").stat.gfid, gfid);
  });
}

TEST_F(PosixTest, LinkAddsANameAndABackReference) {
  serve([&] {
    const FdPtr fd = create(root(), "a");
    const Link::Reply linked = must(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "b")});
    EXPECT_EQ(linked.stat.nlink, 2u);
    EXPECT_EQ(xattr(path("a"), gfid2path(Gfid::root(), "b").key),
              "00000000-0000-0000-0000-000000000001/b");
    const InodePtr dir = mkdir(root(), "d");
    EXPECT_EQ(error_of(Link{.from = Loc::of(dir), .to = Loc::of(root(), "c")}), Errno::perm);
  });
}

TEST_F(PosixTest, LinksAreLimited) {
  options["max-hardlinks"] = "2";
  serve([&] {
    const FdPtr fd = create(root(), "a");
    must(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "b")});
    EXPECT_EQ(error_of(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "c")}),
              Errno::mlink);
  });
}

TEST_F(PosixTest, UnlinkTakesTheHandleWithTheLastName) {
  serve([&] {
    FdPtr fd = create(root(), "a");
    const Gfid gfid = fd->gfid();
    must(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "b")});
    fd = {};
    must(Unlink{.loc = Loc::of(root(), "a")});
    EXPECT_TRUE(exists(handle(gfid)));
    EXPECT_EQ(xattr(path("b"), gfid2path(Gfid::root(), "a").key), "-");
    EXPECT_EQ(lookup(root(), "b").stat.nlink, 1u);
    must(Unlink{.loc = Loc::of(root(), "b")});
    EXPECT_FALSE(exists(handle(gfid)));
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "b")}), Errno::noent);
  });
}

TEST_F(PosixTest, AFileUnlinkedWhileOpenLivesUntilItsRelease) {
  serve([&] {
    FdPtr fd = create(root(), "a");
    const InodePtr inode = fd->inode();
    const std::string grave = brick + "/.glusterfs/unlink/" + fd->gfid().text();
    write(fd, "alive");
    must(Unlink{.loc = Loc::of(root(), "a", inode)});
    EXPECT_TRUE(exists(grave));
    EXPECT_FALSE(exists(handle(inode->gfid())));
    EXPECT_EQ(read(fd), "alive");
    EXPECT_EQ(read(Fd::anonymous(inode, O_RDWR)), "alive");
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(inode)}), Errno::noent);
    ASSERT_EQ(::setxattr(grave.c_str(), "trusted.afr.dirty", "blame", 5, 0), 0);
    Dict xdata;
    xdata.set_uint(keys::unlinked_lookup, 1);
    xdata.set_uint(DictKey("trusted.afr.dirty"), 12);
    const Lookup::Reply found = must(Lookup{.loc = Loc::of(inode), .xdata = xdata});
    EXPECT_EQ(found.stat.nlink, 0u);
    EXPECT_EQ(found.xdata.get_bytes("trusted.afr.dirty"), "blame");
    fd = {};
    for (int i = 0; i < 200 && exists(grave); ++i)
      this_fiber::sleep_for(std::chrono::milliseconds(5));
    EXPECT_FALSE(exists(grave));
  });
}

TEST_F(PosixTest, UnlinkRefusesAsItsConditionsSay) {
  serve([&] {
    const FdPtr fd = create(root(), "a");
    Dict open_files, linkto_only, no_linkto;
    open_files.set_int(DictKey("dont-unlink-for-open-fd"), 1);
    linkto_only.set_int(DictKey("unlink-only-if-dht-linkto-file"), 1);
    no_linkto.set_int(unlink_keys::no_linkto, 1);
    Dict keeps_last;
    keeps_last.set_int(unlink_keys::keeps_last, 1);
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "a"), .xdata = keeps_last}), Errno::busy);
    must(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "b")});
    must(Unlink{.loc = Loc::of(root(), "b"), .xdata = keeps_last});
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "a"), .xdata = open_files}), Errno::busy);
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "a"), .xdata = linkto_only}), Errno::busy);
    EXPECT_TRUE(exists(path("a")));
    EXPECT_TRUE(exists(handle(fd->gfid())));
    ::setxattr(path("a").c_str(), "trusted.glusterfs.dht.linkto", "x", 2, 0);
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "a"), .xdata = no_linkto}), Errno::busy);
    ::chmod(path("a").c_str(), 03644);  // it moves
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "a"), .xdata = no_linkto}), Errno::busy);
    ::chmod(path("a").c_str(), 01000);
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "a"), .xdata = no_linkto}), Errno::busy);
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "a"), .xdata = linkto_only}), Errno::ok);
    create(root(), "b");
    EXPECT_EQ(error_of(Unlink{.loc = Loc::of(root(), "b"), .xdata = no_linkto}), Errno::ok);
  });
}

TEST_F(PosixTest, UnlinkTellsWhatItIsAskedFor) {
  serve([&] {
    const FdPtr fd = create(root(), "a");
    write(fd, std::string(8192, 'x'));
    must(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "b")});
    Dict xdata;
    xdata.set_int(keys::request_link_count, 1);
    xdata.set_int(keys::get_link_count, 1);
    xdata.set_int(keys::get_file_block_count, 1);
    xdata.set_int(keys::iatt_in_xattr, 1);
    const Unlink::Reply reply = must(Unlink{.loc = Loc::of(root(), "a"), .xdata = xdata});
    EXPECT_EQ(reply.xdata.get_int(keys::response_link_count), 2);
    EXPECT_EQ(reply.xdata.get_int(keys::get_link_count), 2);
    EXPECT_TRUE(reply.xdata.contains(keys::get_file_block_count));
    ASSERT_NE(reply.xdata.get_iatt(keys::iatt_in_xattr), nullptr);
    EXPECT_EQ(reply.xdata.get_iatt(keys::iatt_in_xattr)->nlink, 1u);
  });
}

TEST_F(PosixTest, RmdirTakesTheHandleAlong) {
  serve([&] {
    InodePtr dir = mkdir(root(), "d");
    const Gfid gfid = dir->gfid();
    create(dir, "f");
    EXPECT_EQ(error_of(Rmdir{.loc = Loc::of(root(), "d")}), Errno::notempty);
    EXPECT_TRUE(exists(handle(gfid)));
    must(Unlink{.loc = Loc::of(dir, "f")});
    must(Rmdir{.loc = Loc::of(root(), "d")});
    EXPECT_FALSE(exists(handle(gfid)));
    EXPECT_EQ(
        error_of(Create{
            .loc = Loc::of(dir, "g"), .flags = O_CREAT, .mode = 0644, .xdata = with_gfid(fresh())}),
        Errno::stale)
        << "the directory is gone, though it was known";
  });
}

TEST_F(PosixTest, RecursiveRmdirGoesThroughTheLandfill) {
  options["janitor-sleep-duration"] = "1";
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    const InodePtr sub = mkdir(dir, "sub");
    const Gfid file = create(sub, "f")->gfid();
    must(Rmdir{.loc = Loc::of(root(), "d"), .xflags = 1});
    EXPECT_FALSE(exists(path("d")));
    EXPECT_FALSE(exists(handle(dir->gfid())));
    for (int i = 0; i < 3000 && (exists(handle(file)) || exists(handle(sub->gfid()))); ++i)
      this_fiber::sleep_for(std::chrono::milliseconds(10));
    EXPECT_FALSE(exists(handle(file)));
    EXPECT_FALSE(exists(handle(sub->gfid())));
  });
}

TEST_F(PosixTest, RenameMovesAFileAndItsBackReference) {
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    const FdPtr fd = create(root(), "a");
    const Rename::Reply reply = must(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(dir, "b")});
    EXPECT_EQ(reply.stat.gfid, fd->gfid());
    EXPECT_EQ(reply.postoldparent.gfid, Gfid::root());
    EXPECT_EQ(reply.postnewparent.gfid, dir->gfid());
    EXPECT_EQ(xattr(path("d/b"), gfid2path(Gfid::root(), "a").key), "-");
    EXPECT_EQ(xattr(path("d/b"), gfid2path(dir->gfid(), "b").key), dir->gfid().text() + "/b");
    EXPECT_EQ(lookup(dir, "b").stat.gfid, fd->gfid());
    EXPECT_EQ(error_of(Lookup{.loc = Loc::of(root(), "a")}), Errno::noent);
  });
}

TEST_F(PosixTest, RenameOverAFileRemovesItsHandle) {
  serve([&] {
    const Gfid winner = create(root(), "a")->gfid();
    const Gfid loser = create(root(), "b")->gfid();
    must(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(root(), "b")});
    EXPECT_FALSE(exists(handle(loser)));
    EXPECT_EQ(lookup(root(), "b").stat.gfid, winner);
  });
}

TEST_F(PosixTest, AFileReplacedWhileOpenLivesUntilItsRelease) {
  serve([&] {
    FdPtr fd = create(root(), "b");
    const InodePtr inode = fd->inode();
    const std::string grave = brick + "/.glusterfs/unlink/" + fd->gfid().text();
    write(fd, "alive");
    create(root(), "a");
    must(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(root(), "b")});
    EXPECT_TRUE(exists(grave));
    EXPECT_FALSE(exists(handle(inode->gfid())));
    EXPECT_EQ(read(Fd::anonymous(inode, O_RDWR)), "alive");
    EXPECT_EQ(read(must(Open{.loc = Loc::of(inode), .flags = O_RDONLY}).fd), "alive");
    fd = {};
    for (int i = 0; i < 200 && exists(grave); ++i)
      this_fiber::sleep_for(std::chrono::milliseconds(5));
    EXPECT_FALSE(exists(grave));
  });
}

TEST_F(PosixTest, RenameOfADirectoryMovesItsHandle) {
  serve([&] {
    const InodePtr a = mkdir(root(), "a"), b = mkdir(root(), "b");
    const Gfid file = create(a, "f")->gfid();
    must(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(b, "c")});
    EXPECT_EQ(link_text(handle(a->gfid())), directory_handle_text(b->gfid(), "c"));
    EXPECT_EQ(lookup(a, "f").stat.gfid, file);
    EXPECT_EQ(must(Lookup{.loc = Loc::of(a)}).stat.gfid, a->gfid());
  });
}

TEST_F(PosixTest, ADirectoryRenameThatFailsKeepsTheHandle) {
  serve([&] {
    const InodePtr a = mkdir(root(), "a"), b = mkdir(root(), "b");
    create(b, "f");
    EXPECT_EQ(error_of(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(root(), "b", b)}),
              Errno::notempty);
    EXPECT_EQ(link_text(handle(a->gfid())), directory_handle_text(Gfid::root(), "a"));
    EXPECT_EQ(error_of(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(root(), "b", root())}),
              Errno::exist)
        << "another directory than the request knows of";
    must(Unlink{.loc = Loc::of(b, "f")});
    must(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(root(), "b")});
    EXPECT_EQ(link_text(handle(a->gfid())), directory_handle_text(Gfid::root(), "b"));
  });
}

TEST_F(PosixTest, RenameBetweenTwoNamesOfOneFileKeepsBoth) {
  serve([&] {
    const FdPtr fd = create(root(), "a");
    must(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "b")});
    must(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(root(), "b")});
    EXPECT_EQ(lookup(root(), "a").stat.nlink, 2u);
    EXPECT_EQ(xattr(path("a"), gfid2path(Gfid::root(), "a").key),
              "00000000-0000-0000-0000-000000000001/a");
  });
}

TEST_F(PosixTest, MknodOfAnInternalCallerLinksTheObjectThatHasTheGfid) {
  serve([&] {
    const FdPtr fd = create(root(), "a");
    Dict xdata = with_gfid(fd->gfid());
    xdata.set_int(keys::internal_fop, 1);
    const Mknod::Reply reply =
        must(Mknod{.loc = Loc::of(root(), "b"), .mode = S_IFREG | S_ISVTX, .xdata = xdata});
    EXPECT_EQ(reply.stat.gfid, fd->gfid());
    EXPECT_EQ(stat_of(path("a")).st_ino, stat_of(path("b")).st_ino);
  });
}

TEST_F(PosixTest, ForceReplaceTakesTheWayFromALinktoFile) {
  serve([&] {
    Dict linkto = with_gfid(fresh());
    linkto.set_bytes(keys::dht_linkto, std::string("vol-client-1\0", 13));
    const Gfid old =
        must(Mknod{.loc = Loc::of(root(), "a"), .mode = S_IFREG | S_ISVTX, .xdata = linkto})
            .stat.gfid;
    Dict xdata = with_gfid(fresh());
    EXPECT_EQ(error_of(Mknod{.loc = Loc::of(root(), "a"), .mode = S_IFREG | 0644, .xdata = xdata}),
              Errno::exist);
    xdata.set_int(DictKey("force-replace"), 1);
    must(Mknod{.loc = Loc::of(root(), "a"), .mode = S_IFREG | 0644, .xdata = xdata});
    EXPECT_FALSE(exists(handle(old)));
  });
}

TEST_F(PosixTest, ModesPassThroughTheMasks) {
  options["create-mask"] = "0750";
  options["force-create-mode"] = "0001";
  options["create-directory-mask"] = "0700";
  serve([&] {
    create(root(), "f", 0666);
    mkdir(root(), "d", 01777);
    EXPECT_EQ(stat_of(path("f")).st_mode & 07777u, 0641u);
    EXPECT_EQ(stat_of(path("d")).st_mode & 07777u, 01700u);
  });
}

TEST_F(PosixTest, PgfidCountsTheLinksBelowEachParent) {
  options["update-link-count-parent"] = "on";
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    const FdPtr fd = create(root(), "a");
    must(Link{.from = Loc::of(fd->inode()), .to = Loc::of(root(), "b")});
    const std::string at_root = pgfid_key(Gfid::root()), at_dir = pgfid_key(dir->gfid());
    EXPECT_EQ(xattr(path("a"), at_root), std::string("\0\0\0\2", 4));
    must(Rename{.from = Loc::of(root(), "a"), .to = Loc::of(dir, "a")});
    EXPECT_EQ(xattr(path("d/a"), at_root), std::string("\0\0\0\1", 4));
    EXPECT_EQ(xattr(path("d/a"), at_dir), std::string("\0\0\0\1", 4));
    Getxattr ancestry{.loc = Loc::of(fd->inode()), .name_ = "glusterfs.ancestry.path"};
    const Dict answer = must(ancestry).dict;
    const auto paths = answer.get_text("glusterfs.ancestry.path");
    ASSERT_TRUE(paths);
    EXPECT_TRUE(*paths == "/b:/d/a" || *paths == "/d/a:/b") << *paths;
    must(Unlink{.loc = Loc::of(root(), "b")});
    EXPECT_EQ(xattr(path("d/a"), at_root), "-");
  });
}

TEST_F(PosixTest, FopsThatNoBrickOfRelease10HasSayHowToGoOn) {
  serve([&] {
    EXPECT_EQ(error_of(Icreate{.loc = Loc::of(root(), "x")}), Errno::nosys);
    EXPECT_EQ(error_of(Namelink{.loc = Loc::of(root(), "x")}), Errno::nosys);
    EXPECT_EQ(error_of(Ipc{.op = 2}), Errno::opnotsupp);
  });
}

TEST_F(PosixTest, PutIsACreateAWriteAndXattrs) {
  serve([&] {
    Dict xattrs;
    xattrs.set_bytes(DictKey("user.a"), "b");
    const Put::Reply reply = must(Put{.loc = Loc::of(root(), "p"),
                                      .mode = 0644,
                                      .data = Payload(IoBuf::copy_of("content")),
                                      .xattr = xattrs,
                                      .xdata = with_gfid(fresh())});
    EXPECT_EQ(reply.stat.size, 7u);
    EXPECT_EQ(xattr(path("p"), "user.a"), "b");
  });
}

}  // namespace
}  // namespace ashlar::posix
