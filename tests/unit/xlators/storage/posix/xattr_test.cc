#include "tests/unit/xlators/storage/posix/posix_test.h"
#include "xlators/storage/posix/backend/back_refs.h"

namespace ashlar::posix {
namespace {

class PosixXattrTest : public PosixTest {
 public:
  Dict of(std::string_view name, std::string value) {
    Dict dict;
    dict.set_bytes(DictKey(name), std::move(value));
    return dict;
  }
  std::string get(const InodePtr& inode, const std::string& name) {
    const auto reply = send(Getxattr{.loc = Loc::of(inode), .name_ = name});
    if (!reply) return "error " + std::string(describe(reply.error().code));
    return std::string(reply->dict.get_bytes(name).value_or("(absent)"));
  }
};

TEST_F(PosixXattrTest, ValuesRoundTrip) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const auto set = must(Setxattr{.loc = Loc::of(fd->inode()), .dict = of("user.a", "1")});
    EXPECT_NE(set.xdata.get_iatt(keys::prestat), nullptr);
    EXPECT_NE(set.xdata.get_iatt(keys::poststat), nullptr);
    EXPECT_NE(set.xdata.get_iatt(keys::iatt_in_xattr), nullptr);
    EXPECT_EQ(get(fd->inode(), "user.a"), "1");
    must(Fsetxattr{.fd = fd, .dict = of("user.b", std::string(300, 'x'))});
    EXPECT_EQ(get(fd->inode(), "user.b"), std::string(300, 'x'));
    EXPECT_EQ(must(Fgetxattr{.fd = fd, .name_ = "user.b"}).dict.get_bytes("user.b")->size(), 300u);
    EXPECT_EQ(error_of(Setxattr{
                  .loc = Loc::of(fd->inode()), .flags = XATTR_CREATE, .dict = of("user.a", "2")}),
              Errno::exist);
    EXPECT_EQ(error_of(Setxattr{
                  .loc = Loc::of(fd->inode()), .flags = XATTR_REPLACE, .dict = of("user.c", "2")}),
              Errno::nodata);
    must(Removexattr{.loc = Loc::of(fd->inode()), .name_ = "user.a"});
    EXPECT_EQ(error_of(Fremovexattr{.fd = fd, .name_ = "user.a"}), Errno::nodata);
  });
}

TEST_F(PosixXattrTest, IdentitiesAreNobodysToChange) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    const std::string gfid = xattr(path("f"), "trusted.gfid");
    must(Setxattr{.loc = Loc::of(inode), .dict = of("trusted.gfid", std::string(16, 'x'))});
    EXPECT_EQ(xattr(path("f"), "trusted.gfid"), gfid);
    for (const char* name : {"trusted.gfid", "trusted.glusterfs.volume-id"}) {
      EXPECT_EQ(error_of(Removexattr{.loc = Loc::of(inode), .name_ = name}), Errno::perm);
      EXPECT_EQ(error_of(Removexattr{.loc = Loc::of(inode), .xdata = of(name, "")}), Errno::perm);
      EXPECT_EQ(error_of(Getxattr{.loc = Loc::of(inode), .name_ = name}), Errno::nodata);
    }
    const std::string reference = "trusted.gfid2path.0123456789abcdef";
    EXPECT_EQ(error_of(Setxattr{.loc = Loc::of(inode), .dict = of(reference, "x")}),
              Errno::opnotsupp);
    EXPECT_EQ(error_of(Removexattr{.loc = Loc::of(inode), .name_ = reference}), Errno::nodata);
    EXPECT_EQ(
        error_of(Setxattr{.loc = Loc::of(inode), .dict = of("trusted.glusterfs.pathinfo", "x")}),
        Errno::acces);
    EXPECT_TRUE(must(Getxattr{.loc = Loc::of(inode)}).dict.empty()) << "of what a user may see";
  });
}

TEST_F(PosixXattrTest, GeoReplicationsMarksAreForGsyncdAlone) {
  serve([&] {
    const std::string mark = "trusted.glusterfs.6f1ed002-ab55-91d3-6047-4a0b5b7a3b16.xtime";
    const InodePtr inode = create(root(), "f")->inode();
    ASSERT_EQ(::setxattr(path("f").c_str(), mark.c_str(), "12345678", 8, 0), 0);
    EXPECT_EQ(error_of(Getxattr{.loc = Loc::of(inode), .name_ = mark}), Errno::nodata);
    call.pid = pids::gsyncd;
    EXPECT_EQ(get(inode, mark), "12345678");
  });
}

TEST_F(PosixXattrTest, RemovalInBulkSkipsWhatIsMissing) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    must(Setxattr{.loc = Loc::of(inode), .dict = of("user.a", "1")});
    Dict names = of("user.a", "");
    names.set_int(DictKey("user.missing"), 0);
    must(Removexattr{.loc = Loc::of(inode), .xdata = names});
    EXPECT_EQ(xattr(path("f"), "user.a"), "-");
  });
}

TEST_F(PosixXattrTest, SyncBackendXattrsMakesTheSetEqual) {
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    Dict first = of("user.old", "1");
    first.set_bytes(DictKey("trusted.glusterfs.dht"), "layout");
    must(Setxattr{.loc = Loc::of(dir), .dict = first});
    Setxattr heal{.loc = Loc::of(dir), .dict = of("user.new", "2")};
    heal.xdata.set_int(DictKey("sync_backend_xattrs"), 1);
    must(heal);
    EXPECT_EQ(xattr(path("d"), "user.old"), "-");
    EXPECT_EQ(xattr(path("d"), "user.new"), "2");
    EXPECT_EQ(xattr(path("d"), "trusted.glusterfs.dht"), "layout");
  });
}

TEST_F(PosixXattrTest, PathsAndNodesAreTold) {
  options["glusterd-uuid"] = "0d9a8f6e-7b3c-4c1e-9f00-1234567890ab";
  options["hostname"] = "node1";
  serve([&] {
    const InodePtr dir = mkdir(root(), "d");
    const InodePtr file = create(dir, "f")->inode();
    must(Link{.from = Loc::of(file), .to = Loc::of(root(), "g")});
    EXPECT_EQ(get(dir, "glusterfs.gfidtopath"), "/d");
    EXPECT_EQ(get(root(), "glusterfs.gfidtopath"), "/");
    const std::string paths = get(file, "glusterfs.gfidtopath");
    EXPECT_TRUE(paths == "/d/f:/g" || paths == "/g:/d/f") << paths;
    EXPECT_EQ(get(dir, "glusterfs.ancestry.path"), "/d");
    EXPECT_EQ(get(dir, "trusted.glusterfs.pathinfo"),
              "<POSIX(" + brick + "):node1:" + brick + "/d>");
    EXPECT_EQ(get(dir, "trusted.glusterfs.node-uuid"), "0d9a8f6e-7b3c-4c1e-9f00-1234567890ab");
    EXPECT_EQ(get(dir, "glusterfs.get_real_filename:F"), "f");
    EXPECT_EQ(error_of(Getxattr{.loc = Loc::of(dir), .name_ = "glusterfs.get_real_filename:x"}),
              Errno::nodata);
    EXPECT_EQ(error_of(Getxattr{.loc = Loc::of(file), .name_ = "glusterfs.get_real_filename:x"}),
              Errno::notdir);
  });
}

TEST_F(PosixXattrTest, PathsOfARenameCutShortAreNotTold) {
  serve([&] {
    const InodePtr file = create(root(), "f")->inode();
    const Gfid2Path surplus = gfid2path(Gfid::root(), "not-yet");
    ASSERT_EQ(::setxattr(path("f").c_str(), surplus.key.c_str(), surplus.value.data(),
                         surplus.value.size(), 0),
              0);
    EXPECT_EQ(get(file, "glusterfs.gfidtopath"), "/f");
    must(Rename{.from = Loc::of(root(), "f"), .to = Loc::of(root(), "g")});
    EXPECT_EQ(get(file, "glusterfs.gfidtopath"), "/g");
  });
}

TEST_F(PosixXattrTest, AclsAreSetAndReadAsText) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    EXPECT_EQ(get(fd->inode(), "glusterfs.posix.acl"), "user::rw-,group::r--,other::r--");
    const std::string acl = "user::rw-,user:1000:r--,group::r--,mask::r--,other::---";
    const auto set =
        send(Setxattr{.loc = Loc::of(fd->inode()), .dict = of("glusterfs.posix.acl", acl)});
    if (!set && set.error().code == Errno::opnotsupp) GTEST_SKIP() << "no ACLs here";
    ASSERT_TRUE(set);
    EXPECT_TRUE(set->xdata.contains(keys::acl_access));
    EXPECT_EQ(get(fd->inode(), "glusterfs.posix.acl"), acl);
    EXPECT_EQ(error_of(Setxattr{.loc = Loc::of(fd->inode()),
                                .dict = of("glusterfs.posix.acl", "nonsense")}),
              Errno::inval);
  });
}

TEST_F(PosixXattrTest, XattropChangesCountersInPlace) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    const std::string key = "trusted.afr.vol-client-0";
    const std::string up("\0\0\0\1\0\0\0\0\0\0\0\2", 12);
    Xattrop add{.loc = Loc::of(fd->inode()), .flags = XattropFlags::add32, .dict = of(key, up)};
    EXPECT_EQ(must(add).dict.get_bytes(key), up);
    EXPECT_EQ(must(add).dict.get_bytes(key), std::string("\0\0\0\2\0\0\0\0\0\0\0\4", 12));
    EXPECT_EQ(xattr(path("f"), key), std::string("\0\0\0\2\0\0\0\0\0\0\0\4", 12));
    Fxattrop probe{.fd = fd, .dict = of(key, std::string(12, '\0'))};
    probe.dict.set_bytes(DictKey("trusted.afr.dirty"), std::string(12, '\0'));
    const Fxattrop::Reply seen = must(probe);
    EXPECT_EQ(seen.dict.get_bytes(key), std::string("\0\0\0\2\0\0\0\0\0\0\0\4", 12));
    EXPECT_EQ(seen.dict.get_bytes("trusted.afr.dirty"), std::string(12, '\0'));
    EXPECT_EQ(xattr(path("f"), "trusted.afr.dirty"), "-") << "a probe makes nothing";
    Xattrop down{.loc = Loc::of(fd->inode()), .dict = of(key, std::string(12, '\xff'))};
    EXPECT_EQ(must(down).dict.get_bytes(key), std::string("\0\0\0\1\xff\xff\xff\xff\0\0\0\3", 12));
  });
}

TEST_F(PosixXattrTest, XattropGetsAndSets) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    Xattrop op{.loc = Loc::of(inode),
               .flags = XattropFlags::get_and_set,
               .dict = of("trusted.x", "first")};
    EXPECT_FALSE(must(op).dict.contains("trusted.x"));
    op.dict = of("trusted.x", "other");
    EXPECT_EQ(must(op).dict.get_bytes("trusted.x"), "first");
    EXPECT_EQ(xattr(path("f"), "trusted.x"), "other");
  });
}

TEST_F(PosixXattrTest, XattropRefusesWhatDoesNotFit) {
  serve([&] {
    const InodePtr inode = create(root(), "f")->inode();
    must(Setxattr{.loc = Loc::of(inode), .dict = of("trusted.x", std::string(16, 'x'))});
    Xattrop op{.loc = Loc::of(inode), .dict = of("trusted.x", std::string(8, '\1'))};
    EXPECT_EQ(error_of(op), Errno::range);
    op.flags = XattropFlags::or_;
    EXPECT_EQ(error_of(op), Errno::inval);
    op.flags = XattropFlags::add32;
    op.dict = of("trusted.gfid", std::string(16, '\1'));
    EXPECT_EQ(error_of(op), Errno::inval);
    op.dict.clear();
    op.dict.set_int(DictKey("trusted.x"), 5);
    EXPECT_EQ(error_of(op), Errno::inval);
  });
}

TEST_F(PosixXattrTest, XattropAnswersQuestions) {
  serve([&] {
    const FdPtr fd = create(root(), "f");
    write(fd, "12345");
    Fxattrop op{.fd = fd, .dict = of("trusted.ec.dirty", std::string(16, '\0'))};
    op.xdata.set_int(keys::get_size, 1);
    op.xdata.set_int(keys::mode_in_xattr, 1);
    op.xdata.set_int(keys::open_fd_count, 1);
    const Fxattrop::Reply reply = must(op);
    EXPECT_EQ(reply.xdata.get_int(keys::get_size), 5);
    EXPECT_EQ(reply.xdata.get_int(keys::mode_in_xattr), S_IFREG | 0644);
    EXPECT_EQ(reply.xdata.get_int(keys::open_fd_count), 1);
  });
}

TEST_F(PosixXattrTest, NeitherACreateNorAnXattropExceedsTheLimitOfNames) {
  serve([&] {
    Dict many;
    for (int i = 0; i < 300; ++i)
      many.set_bytes(DictKey("user." + std::to_string(i) + std::string(240, 'x')), "1234");
    Create op{.loc = Loc::of(root(), "f"), .mode = 0644, .xdata = with_gfid(fresh())};
    op.xdata.merge(many);
    EXPECT_EQ(error_of(op), Errno::nospc);
    EXPECT_FALSE(exists(path("f")));
    const FdPtr fd = create(root(), "f");
    EXPECT_EQ(error_of(Fxattrop{.fd = fd, .flags = XattropFlags::add32, .dict = many}),
              Errno::nospc);
    EXPECT_EQ(error_of(Fgetxattr{.fd = fd}), Errno::ok);
  });
}

TEST_F(PosixXattrTest, XattrsOfLinksAreTheLinksOwn) {
  serve([&] {
    create(root(), "target");
    const InodePtr link = inode_of(must(Symlink{.loc = Loc::of(root(), "l"),
                                                .linkname = path("target"),
                                                .xdata = with_gfid(fresh())})
                                       .stat);
    must(Setxattr{.loc = Loc::of(link), .dict = of("trusted.a", "1")});
    EXPECT_EQ(xattr(path("l"), "trusted.a"), "1");
    EXPECT_EQ(xattr(path("target"), "trusted.a"), "-");
    EXPECT_EQ(get(link, "trusted.a"), "1");
  });
}

}  // namespace
}  // namespace ashlar::posix
