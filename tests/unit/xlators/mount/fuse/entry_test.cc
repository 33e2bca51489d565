#include <dirent.h>
#include <fcntl.h>

#include "tests/unit/xlators/mount/fuse/fuse_test.h"

namespace ashlar {
namespace {

using K = KernelSide;

class FuseEntries : public FuseTest {};

TEST_F(FuseEntries, ShakesHandsWithWhatItServes) {
  with({}, [&] {
    EXPECT_EQ(handshake.major, 7u);
    EXPECT_EQ(handshake.max_write, 1u << 20);
    for (unsigned flag : {FUSE_ASYNC_READ, FUSE_POSIX_LOCKS, FUSE_FLOCK_LOCKS, FUSE_DO_READDIRPLUS,
                          FUSE_PARALLEL_DIROPS, FUSE_POSIX_ACL})
      EXPECT_TRUE(handshake.flags & flag) << flag;
    for (unsigned flag : {FUSE_WRITEBACK_CACHE, FUSE_ATOMIC_O_TRUNC})
      EXPECT_FALSE(handshake.flags & flag) << flag;
  });
}

TEST_F(FuseEntries, AclMountsLeaveAclsAndTheUmaskToTheKernelAndTheBrick) {
  with({.acl = true}, [&] {
    EXPECT_TRUE(handshake.flags & FUSE_POSIX_ACL);
    EXPECT_TRUE(handshake.flags & FUSE_DONT_MASK);
  });
}

TEST_F(FuseEntries, AMountWithoutAclsDoesNotAnnounceThem) {
  with({.acl = false}, [&] { EXPECT_FALSE(handshake.flags & FUSE_POSIX_ACL); });
}

TEST_F(FuseEntries, GivesEachObjectOneNumber) {
  with({}, [&] {
    const std::uint64_t file = lookup("f2");
    EXPECT_GT(file, root);
    EXPECT_EQ(lookup("f2"), file);
    EXPECT_NE(lookup("f3"), file);
  });
}

TEST_F(FuseEntries, SendsAGfidWithNamedLookups) {
  with({}, [&] {
    bool has_gfid = false;
    child->on<Lookup>([&](Call&, Lookup& op) -> Result<Lookup::Reply> {
      has_gfid = op.xdata.get_gfid(keys::gfid_req).has_value();
      return fail(Errno::noent);
    });
    EXPECT_EQ(kernel->ask(FUSE_LOOKUP, root, K::name("x")).error, ENOENT);
    EXPECT_TRUE(has_gfid);
  });
}

TEST_F(FuseEntries, RemembersAbsentNamesWhenAskedTo) {
  with({.negative_timeout_s = 2}, [&] {
    const auto answer = kernel->ask(FUSE_LOOKUP, root, K::name("x"));
    EXPECT_EQ(answer.error, 0);
    EXPECT_EQ(answer.as<fuse_entry_out>().nodeid, 0u);
    EXPECT_EQ(answer.as<fuse_entry_out>().entry_valid, 2u);
  });
}

TEST_F(FuseEntries, ForgetsANodeWithTheLastReference) {
  with({}, [&] {
    const std::uint64_t file = lookup("f2");
    lookup("f2");
    fuse_forget_in one{.nlookup = 1};
    kernel->send(FUSE_FORGET, file, K::bytes_of(one));
    child->on<Stat>(
        [](Call&, Stat&) -> Result<Stat::Reply> { return Stat::Reply{.stat = iatt(2)}; });
    fuse_getattr_in in{};
    EXPECT_EQ(kernel->ask(FUSE_GETATTR, file, K::bytes_of(in)).error, 0);
    fuse_batch_forget_in head{.count = 1, .dummy = 0};
    fuse_forget_one item{.nodeid = file, .nlookup = 1};
    kernel->send(FUSE_BATCH_FORGET, 0, K::bytes_of(head) + K::bytes_of(item));
    EXPECT_EQ(kernel->ask(FUSE_GETATTR, file, K::bytes_of(in)).error, ESTALE);
  });
}

TEST_F(FuseEntries, AnswersUnknownNumbersWithAnError) {
  with({}, [&] {
    fuse_getattr_in in{};
    EXPECT_EQ(kernel->ask(FUSE_GETATTR, 4711, K::bytes_of(in)).error, ESTALE);
    fuse_read_in read{};
    read.fh = 99;
    read.size = 10;
    EXPECT_EQ(kernel->ask(FUSE_READ, root, K::bytes_of(read)).error, EBADF);
    EXPECT_EQ(kernel->ask(FUSE_LOOKUP, root, K::name(std::string(300, 'n'))).error, ENAMETOOLONG);
  });
}

TEST_F(FuseEntries, CreateOpensTheNewFileAsTheCaller) {
  with({}, [&] {
    child->on<Create>([](Call& call, Create& op) -> Result<Create::Reply> {
      EXPECT_EQ(call.uid, 1000u);
      EXPECT_EQ(call.gid, 100u);
      EXPECT_EQ(call.pid, ::getpid());
      EXPECT_EQ(op.loc.name, "f7");
      EXPECT_EQ(op.umask, 022u);
      EXPECT_TRUE(op.xdata.get_gfid(keys::gfid_req));
      InodePtr inode = op.loc.parent->table().intern(Gfid::reserved(7), S_IFREG);
      return Create::Reply{.fd = FdPtr(new Fd(inode, op.flags)), .stat = iatt(7)};
    });
    fuse_create_in in{};
    in.flags = O_RDWR | O_CREAT;
    in.mode = S_IFREG | 0640;
    in.umask = 022;
    const auto answer = kernel->ask(FUSE_CREATE, root, K::bytes_of(in) + K::name("f7"));
    ASSERT_EQ(answer.error, 0);
    EXPECT_EQ(answer.body.size(), sizeof(fuse_entry_out) + sizeof(fuse_open_out));
    EXPECT_EQ(answer.as<fuse_entry_out>().nodeid, lookup("f7"));
  });
}

/// renameat2(2) of f2 to f3.
int rename_with(KernelSide& kernel, std::uint32_t flags) {
  fuse_rename2_in in{};
  in.newdir = FuseTest::root;
  in.flags = flags;
  return kernel.ask(FUSE_RENAME2, FuseTest::root, K::bytes_of(in) + K::name("f2") + K::name("f3"))
      .error;
}

TEST_F(FuseEntries, RenamesWithoutFlagsInOneCall) {
  with({}, [&] {
    child->on<Rename>([](Call&, Rename& op) -> Result<Rename::Reply> {
      EXPECT_EQ(op.from.name, "f2");
      EXPECT_EQ(op.to.name, "f3");
      return Rename::Reply{.stat = iatt(2)};
    });
    EXPECT_EQ(rename_with(*kernel, 0), 0);
    EXPECT_EQ(child->seen.size(), 1u);
  });
}

TEST_F(FuseEntries, RefusesRenameFlagsThatTheProtocolHasNot) {
  with({}, [&] {
    EXPECT_EQ(rename_with(*kernel, RENAME_EXCHANGE), EINVAL);
    EXPECT_TRUE(child->seen.empty());
  });
}

TEST_F(FuseEntries, RenamesToAFreeNameByALinkOnOlderBricks) {
  with({}, [&] {
    child->on<Rename>(
        [](Call&, Rename&) -> Result<Rename::Reply> { return fail(Errno::opnotsupp); });
    std::string calls;
    child->on<Link>([&](Call&, Link& op) -> Result<Link::Reply> {
      calls += "link " + op.to.name;
      return Link::Reply{.stat = iatt(2)};
    });
    child->on<Unlink>([&](Call&, Unlink& op) -> Result<Unlink::Reply> {
      calls += ", unlink " + op.loc.name;
      return Unlink::Reply{};
    });
    EXPECT_EQ(rename_with(*kernel, RENAME_NOREPLACE), 0);
    EXPECT_EQ(calls, "link f3, unlink f2");
  });
}

TEST_F(FuseEntries, ARenameToAFreeNameThatFailsLeavesTheOldName) {
  with({}, [&] {
    child->on<Rename>(
        [](Call&, Rename&) -> Result<Rename::Reply> { return fail(Errno::opnotsupp); });
    child->on<Link>([](Call&, Link&) -> Result<Link::Reply> { return fail(Errno::exist); });
    EXPECT_EQ(rename_with(*kernel, RENAME_NOREPLACE), EEXIST);
    std::string gone;
    Errno refusal = Errno::acces;
    child->on<Link>(
        [](Call&, Link&) -> Result<Link::Reply> { return Link::Reply{.stat = iatt(2)}; });
    child->on<Unlink>([&](Call&, Unlink& op) -> Result<Unlink::Reply> {
      gone += op.loc.name;
      if (op.loc.name == "f2") return fail(refusal);
      return Unlink::Reply{};
    });
    EXPECT_EQ(rename_with(*kernel, RENAME_NOREPLACE), EACCES);
    EXPECT_EQ(std::exchange(gone, ""), "f2f3");
    refusal = Errno::notconn;
    EXPECT_EQ(rename_with(*kernel, RENAME_NOREPLACE), ENOTCONN);
    EXPECT_EQ(gone, "f2") << "the new name may be the only one";
  });
}

TEST_F(FuseEntries, LooksStaleObjectsUpAnewOnce) {
  with({}, [&] {
    const std::uint64_t file = lookup("f2");
    int stats = 0;
    child->on<Stat>([&](Call&, Stat&) -> Result<Stat::Reply> {
      if (++stats == 1) return fail(Errno::stale);
      return Stat::Reply{.stat = iatt(2)};
    });
    fuse_getattr_in in{};
    EXPECT_EQ(kernel->ask(FUSE_GETATTR, file, K::bytes_of(in)).error, 0);
    EXPECT_EQ(child->seen, (std::vector<std::string>{"lookup", "stat", "lookup", "stat"}));
  });
}

TEST_F(FuseEntries, ShowsObjectsByGfidWhenAskedTo) {
  with({.aux_gfid_mount = true}, [&] {
    const std::uint64_t directory = lookup(".gfid");
    const auto found = kernel->ask(FUSE_LOOKUP, directory, K::name(Gfid::reserved(9).text()));
    EXPECT_EQ(found.error, 0);
    EXPECT_EQ(found.as<fuse_entry_out>().attr.ino, Gfid::reserved(9).ino());
    EXPECT_EQ(kernel->ask(FUSE_LOOKUP, directory, K::name("no-gfid")).error, ENOENT);
  });
}

TEST_F(FuseEntries, ReaddirplusCountsLookupsOfWhatItHandsOut) {
  with({}, [&] {
    child->on<Opendir>([](Call&, Opendir& op) -> Result<Opendir::Reply> {
      return Opendir::Reply{.fd = FdPtr(new Fd(op.loc.inode, O_RDONLY))};
    });
    child->on<Readdirp>([](Call&, Readdirp&) -> Result<Readdirp::Reply> {
      Readdirp::Reply reply;
      reply.entries.push_back({.d_ino = 1, .d_off = 1, .d_type = DT_DIR, .name = "."});
      reply.entries.push_back(
          {.d_ino = 5, .d_off = 2, .d_type = DT_REG, .name = "f5", .stat = iatt(5)});
      reply.entries.push_back({.d_ino = 6, .d_off = 3, .d_type = DT_REG, .name = "gone"});
      reply.entries.push_back(
          {.d_ino = 8, .d_off = 4, .d_type = DT_REG, .name = "f8", .stat = iatt(8)});
      return reply;
    });
    fuse_open_in open_in{};
    const auto opened = kernel->ask(FUSE_OPENDIR, root, K::bytes_of(open_in));
    fuse_read_in in{};
    in.fh = opened.as<fuse_open_out>().fh;
    // Room for three entries; the fourth must not be counted.
    in.size = 3 * (sizeof(fuse_direntplus) + 8);
    const auto listed = kernel->ask(FUSE_READDIRPLUS, root, K::bytes_of(in));
    ASSERT_EQ(listed.error, 0);
    EXPECT_EQ(listed.body.size(), in.size);
    std::vector<std::uint64_t> nodes;
    for (std::size_t at = 0; at < listed.body.size(); at += sizeof(fuse_direntplus) + 8) {
      fuse_direntplus entry;
      std::memcpy(&entry, listed.body.data() + at, sizeof entry);
      nodes.push_back(entry.entry_out.nodeid);
    }
    EXPECT_EQ(nodes[0], 0u);
    EXPECT_EQ(nodes[2], 0u);
    fuse_forget_in one{.nlookup = 1};
    kernel->send(FUSE_FORGET, nodes[1], K::bytes_of(one));
    fuse_getattr_in attr{};
    EXPECT_EQ(kernel->ask(FUSE_GETATTR, nodes[1], K::bytes_of(attr)).error, ESTALE);
    EXPECT_EQ(kernel->ask(FUSE_GETATTR, nodes[1] + 1, K::bytes_of(attr)).error, ESTALE);
  });
}

TEST_F(FuseEntries, ErrorsThatTheKernelDoesNotKnowBecomeEio) {
  with({}, [&] {
    child->on<Unlink>(
        [](Call&, Unlink&) -> Result<Unlink::Reply> { return fail(static_cast<Errno>(1024)); });
    EXPECT_EQ(kernel->ask(FUSE_UNLINK, root, K::name("f2")).error, EIO);
  });
}

}  // namespace
}  // namespace ashlar
