#include <fcntl.h>

#include <algorithm>
#include <optional>

#include "protocol/caller_flags.h"
#include "protocol/permissions.h"
#include "tests/unit/body_ref.h"
#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

std::string acl_of(std::initializer_list<Acl::Entry> entries) {
  const auto put = [](std::string& out, std::uint32_t number, int bytes) {
    for (int i = 0; i < bytes; ++i) out.push_back(static_cast<char>(number >> (8 * i) & 0xff));
  };
  std::string out;
  put(out, 2, 4);
  for (const Acl::Entry& entry : entries) {
    put(out, entry.tag, 2);
    put(out, entry.perm, 2);
    put(out, entry.id, 4);
  }
  return out;
}

/// The xlator over a child that knows one object, `file` or `dir`, with these attributes.
class AccessControlTest : public XlatorTest {
 public:
  void with_access_control(const OptionMap& options, BodyRef<> body) {
    with(built_module("features/access-control"), options, [this, body] {
      file = inode(20);
      dir = inode(21, S_IFDIR);
      child->on<Lookup>([this](Call&, Lookup& op) -> Result<Lookup::Reply> {
        ++lookups;
        const bool is_dir = op.loc.inode == dir;
        if (op.loc.name == "absent") return fail(Errno::noent);
        Lookup::Reply reply{.stat = is_dir ? dir_stat : file_stat};
        reply.stat.gfid = is_dir ? dir->gfid() : file->gfid();
        const std::string& access = is_dir ? dir_access : file_access;
        if (op.xdata.contains(keys::acl_access) && !access.empty())
          reply.xdata.set_bytes(keys::acl_access, access);
        if (op.xdata.contains(keys::acl_default) && is_dir && !dir_default.empty())
          reply.xdata.set_bytes(keys::acl_default, dir_default);
        return reply;
      });
      body();
      file = dir = {};
    });
  }
  void with_access_control(BodyRef<> body) { with_access_control({}, body); }

  static Call user(std::uint32_t uid, std::uint32_t gid, std::vector<std::uint32_t> groups = {}) {
    return {.uid = uid, .gid = gid, .groups = std::move(groups), .pid = 100};
  }
  static Call flagged(Call call, std::uint32_t flag) {
    call.time_flags |= flag;
    return call;
  }
  /// nosys: the child was asked, and has no script.
  template <class F>
  Errno outcome(Call call, F op) {
    auto reply = send(call, std::move(op));
    return reply ? Errno::ok : reply.error().code;
  }
  Errno open(const Call& call, std::int32_t flags) {
    return outcome(call, Open{.loc = Loc::of(file), .flags = flags});
  }
  template <class F>
  void accept() {
    child->on<F>([](Call&, F&) -> Result<typename F::Reply> { return typename F::Reply{}; });
  }

  InodePtr file, dir;
  Iatt file_stat{.uid = 1000, .gid = 100, .mode = S_IFREG | 0640};
  Iatt dir_stat{.uid = 1000, .gid = 100, .mode = S_IFDIR | 0750};
  std::string file_access, dir_access, dir_default;
  int lookups = 0;
};

constexpr Errno passed = Errno::nosys, refused = Errno::acces;

TEST_F(AccessControlTest, GoesByOwnerGroupAndOthers) {
  with_access_control([&] {
    EXPECT_EQ(open(user(1000, 1), O_RDWR), passed);
    EXPECT_EQ(open(user(1, 100), O_RDONLY), passed);
    EXPECT_EQ(open(user(1, 1, {5, 100}), O_RDONLY), passed) << "a supplementary group";
    EXPECT_EQ(open(user(1, 100), O_WRONLY), refused);
    EXPECT_EQ(open(user(1, 1), O_RDONLY), refused);
    EXPECT_EQ(lookups, 1) << "what is known is not asked again";
  });
}

TEST_F(AccessControlTest, AnOwnerWithoutRightsIsNotHelpedByTheGroups) {
  file_stat.mode = S_IFREG | 0077;
  with_access_control([&] {
    EXPECT_EQ(open(user(1000, 100), O_RDONLY), refused);
    EXPECT_EQ(open(user(1, 100), O_RDWR), passed);
  });
}

TEST_F(AccessControlTest, LetsRootInternalCallersAndSuperUidDoEverything) {
  file_stat.mode = S_IFREG;
  with_access_control({{"super-uid", "7"}}, [&] {
    EXPECT_EQ(open(user(0, 0), O_RDWR), passed);
    EXPECT_EQ(open(user(7, 7), O_RDWR), passed);
    EXPECT_EQ(open(user(8, 8), O_RDWR), refused);
    Call heal = user(8, 8);
    heal.pid = pids::self_heal;
    EXPECT_EQ(open(heal, O_RDWR), passed);
  });
}

TEST_F(AccessControlTest, FollowsReconfigureAndRefusesNonsense) {
  file_stat.mode = S_IFREG;
  with_access_control([&] {
    EXPECT_EQ(open(user(7, 7), O_RDWR), refused);
    EXPECT_FALSE(graph->top().reconfigure({{"super-uid", "root"}}));
    EXPECT_FALSE(graph->top().reconfigure({{"super-uid", "-1"}}));
    EXPECT_EQ(open(user(7, 7), O_RDWR), refused);
    ASSERT_TRUE(graph->top().reconfigure({{"super-uid", "7"}}));
    EXPECT_EQ(open(user(7, 7), O_RDWR), passed);
    ASSERT_TRUE(graph->top().reconfigure({}));
    EXPECT_EQ(open(user(7, 7), O_RDWR), refused);
  });
}

TEST_F(AccessControlTest, OpenNeedsTheRightsOfItsFlags) {
  file_stat.mode = S_IFREG | 0444;
  with_access_control([&] {
    const Call other = user(1, 1);
    EXPECT_EQ(open(other, O_RDONLY), passed);
    EXPECT_EQ(open(other, O_RDWR), refused);
    EXPECT_EQ(open(other, O_RDONLY | O_TRUNC), refused);
    EXPECT_EQ(open(other, O_RDONLY | O_APPEND), passed);
    EXPECT_EQ(open(other, O_RDONLY | O_NOATIME), Errno::perm);
    EXPECT_EQ(open(user(1000, 1), O_RDONLY | O_NOATIME), passed);
    EXPECT_EQ(open(other, O_RDONLY | 0x20), refused) << "to be executed";
    EXPECT_EQ(outcome(other, Truncate{.loc = Loc::of(file)}), refused);
  });
}

TEST_F(AccessControlTest, NamedUsersAndGroupsHaveTheirRightsWithinTheMask) {
  file_stat.mode = S_IFREG | 0640;  // the group bits are the mask: r
  file_access = acl_of({{Acl::user_obj, 6},
                        {Acl::user, 6, 50},
                        {Acl::group_obj, 0},
                        {Acl::group, 4, 60},
                        {Acl::group, 2, 61},
                        {Acl::mask, 4},
                        {Acl::other, 0}});
  with_access_control([&] {
    EXPECT_EQ(open(user(50, 1), O_RDONLY), passed);
    EXPECT_EQ(open(user(50, 1), O_RDWR), refused) << "the mask";
    EXPECT_EQ(open(user(1, 100), O_RDONLY), refused) << "the owning group has nothing";
    EXPECT_EQ(open(user(1, 100, {60}), O_RDONLY), passed) << "one group is enough";
    EXPECT_EQ(open(user(1, 61), O_RDONLY), refused);
    EXPECT_EQ(open(user(1000, 1), O_RDWR), passed) << "the mask is not the owner's";
    EXPECT_EQ(open(user(1, 1), O_RDONLY), refused);
  });
}

TEST_F(AccessControlTest, WhoIsInNoListGetsTheRightsOfOthers) {
  file_stat.mode = S_IFREG | 0664;
  file_access = acl_of({{Acl::user_obj, 6},
                        {Acl::user, 0, 50},
                        {Acl::group_obj, 6},
                        {Acl::mask, 6},
                        {Acl::other, 4}});
  with_access_control([&] {
    EXPECT_EQ(open(user(1, 1), O_RDONLY), passed);
    EXPECT_EQ(open(user(50, 1), O_RDONLY), refused);
    EXPECT_EQ(open(user(1, 100), O_RDWR), passed);
  });
}

TEST_F(AccessControlTest, AListThatIsBrokenCountsAsNone) {
  file_access = "rubbish";
  with_access_control([&] {
    EXPECT_EQ(open(user(1, 100), O_RDONLY), passed);
    EXPECT_EQ(open(user(1, 1), O_RDONLY), refused);
  });
}

TEST_F(AccessControlTest, LookupNeedsSearchAndKeepsWhatItLearns) {
  with_access_control([&] {
    EXPECT_EQ(outcome(user(1, 1), Lookup{.loc = Loc::of(dir, "a")}), refused);
    EXPECT_EQ(outcome(user(1, 100), Lookup{.loc = Loc::of(dir, "a")}), Errno::ok);
    const int before = lookups;
    EXPECT_EQ(open(user(1, 1), O_RDONLY), refused);
    EXPECT_EQ(lookups, before);
    EXPECT_EQ(outcome(user(1, 100), Lookup{.loc = Loc::of(dir, "absent")}), Errno::noent);
    EXPECT_EQ(outcome(user(1, 1), Lookup{.loc = Loc::of(file)}), Errno::ok) << "by gfid";
  });
}

TEST_F(AccessControlTest, LookupHidesListsThatNobodyAskedFor) {
  file_access = acl_of({{Acl::user_obj, 6}, {Acl::group_obj, 4}, {Acl::other, 0}});
  with_access_control([&] {
    Call call = user(1, 100);
    auto reply = send(call, Lookup{.loc = Loc::of(dir, "a")});
    ASSERT_TRUE(reply);
    EXPECT_TRUE(reply->xdata.empty());
    Lookup asking{.loc = Loc::of(dir, "a")};
    asking.xdata.set_int(keys::acl_access, 0);
    reply = send(call, asking);
    ASSERT_TRUE(reply);
    EXPECT_EQ(reply->xdata.get_bytes(keys::acl_access), file_access);
  });
}

TEST_F(AccessControlTest, ChangesOfADirectoryNeedWriteAndSearch) {
  dir_stat.mode = S_IFDIR | 0720;
  file_stat.mode = S_IFREG | 0660;  // both callers may link to it
  with_access_control([&] {
    const Loc name = Loc::of(dir, "a");
    for (const bool may : {false, true}) {
      const Call call = may ? user(1000, 1) : user(1, 100);
      const Errno expected = may ? passed : refused;
      EXPECT_EQ(outcome(call, Create{.loc = name}), expected);
      EXPECT_EQ(outcome(call, Mknod{.loc = name}), expected);
      EXPECT_EQ(outcome(call, Mkdir{.loc = name}), expected);
      EXPECT_EQ(outcome(call, Symlink{.loc = name}), expected);
      EXPECT_EQ(outcome(call, Put{.loc = name}), expected);
      EXPECT_EQ(outcome(call, Link{.from = Loc::of(file), .to = name}), expected);
      EXPECT_EQ(outcome(call, Unlink{.loc = name}), expected);
      EXPECT_EQ(outcome(call, Rmdir{.loc = name}), expected);
      EXPECT_EQ(outcome(call, Rename{.from = name, .to = Loc::of(dir, "b")}), expected);
      EXPECT_EQ(outcome(call, Opendir{.loc = Loc::of(dir)}), expected);
    }
  });
}

TEST_F(AccessControlTest, HardLinksAreProtected) {
  dir_stat.mode = S_IFDIR | 0777;
  const auto link = [&](const Call& call, std::uint32_t mode) {
    file_stat.mode = mode;
    Errno result = Errno::ok;
    with_access_control(
        [&] { result = outcome(call, Link{.from = Loc::of(file), .to = Loc::of(dir, "b")}); });
    return result;
  };
  EXPECT_EQ(link(user(1000, 1), S_IFREG | 0000), passed) << "the owner needs no rights";
  EXPECT_EQ(link(user(1, 1), S_IFREG | 0666), passed);
  for (const std::uint32_t mode :
       {S_IFREG | 0644, S_IFREG | 0622, S_IFREG | 04666, S_IFREG | 02676, S_IFIFO | 0666})
    EXPECT_EQ(link(user(1, 1), mode), Errno::perm) << std::oct << mode;
  EXPECT_EQ(link(flagged(user(1, 1), caller_flags::modes_checked), S_IFIFO | 0600), passed);
}

TEST_F(AccessControlTest, TheLinkOfARenameIsCheckedAsARename) {
  file_stat = {.uid = 50, .mode = S_IFREG | 0444};
  const auto rename = [&](std::uint32_t uid, std::uint32_t dir_mode,
                          std::optional<std::uint32_t> replaced_uid = {}) {
    dir_stat.mode = S_IFDIR | dir_mode;
    Errno result = Errno::ok;
    with_access_control([&] {
      Link link{.from = Loc::of(file), .to = Loc::of(dir, "b")};
      link.xdata.set_gfid(rename_keys::old_parent, dir->gfid());
      if (replaced_uid) link.xdata.set_uint(rename_keys::replaced_uid, *replaced_uid);
      result = outcome(user(uid, 1), link);
    });
    return result;
  };
  EXPECT_EQ(rename(51, 0777), passed) << "it needs no rights to the file";
  EXPECT_EQ(rename(50, 0755), refused);
  EXPECT_EQ(rename(51, 01777), Errno::perm);
  EXPECT_EQ(rename(50, 01777), passed);
  EXPECT_EQ(rename(50, 01777, 50), passed);
  EXPECT_EQ(rename(50, 01777, 51), Errno::perm);
}

TEST_F(AccessControlTest, ACreateThatFindsAFileIsCheckedAsAnOpen) {
  dir_stat.mode = S_IFDIR | 0777;
  with_access_control([&] {
    child->on<Create>([](Call&, Create& op) -> Result<Create::Reply> {
      if (op.flags & O_EXCL) return fail(Errno::exist);
      return Create::Reply{};
    });
    const auto create = [&](const Call& call, std::int32_t flags) {
      return outcome(call, Create{.loc = Loc::of(dir, "a"), .flags = O_CREAT | flags});
    };
    EXPECT_EQ(create(user(1, 100), O_RDONLY), Errno::ok);
    EXPECT_EQ(create(user(1, 100), O_WRONLY), refused);
    EXPECT_EQ(create(user(1, 100), O_RDONLY | O_TRUNC), refused);
    EXPECT_EQ(create(user(1, 1), O_RDONLY), refused);
    EXPECT_EQ(create(user(1, 1), O_RDONLY | O_EXCL), Errno::exist);
  });
}

TEST_F(AccessControlTest, UsersCannotMakeDevices) {
  with_access_control([&] {
    const auto mknod = [&](const Call& call, std::uint32_t type) {
      return outcome(call, Mknod{.loc = Loc::of(dir, "a"), .dev = 3, .mode = type | 0600});
    };
    EXPECT_EQ(mknod(user(1000, 1), S_IFIFO), passed);
    EXPECT_EQ(mknod(user(1000, 1), S_IFCHR), Errno::perm);
    EXPECT_EQ(mknod(user(1000, 1), S_IFBLK), Errno::perm);
    EXPECT_EQ(mknod(flagged(user(1000, 1), caller_flags::modes_checked), S_IFBLK), passed);
  });
}

TEST_F(AccessControlTest, AnOpenDirectoryStaysReadable) {
  with_access_control([&] {
    EXPECT_EQ(outcome(user(1, 1), Readdir{.fd = FdPtr(new Fd(dir, O_DIRECTORY))}), passed);
    EXPECT_EQ(outcome(user(1, 1), Readdirp{.fd = Fd::anonymous(dir, O_DIRECTORY)}), refused);
  });
}

TEST_F(AccessControlTest, DoesNotRepeatWhatTheClientHasChecked) {
  const Call by_modes = flagged(user(50, 1), caller_flags::modes_checked);
  const Call by_acls = flagged(by_modes, caller_flags::acls_checked);
  const Setattr chown{.stbuf = {.uid = 5}, .valid = setattr_valid::uid};
  with_access_control([&] {
    EXPECT_EQ(open(by_modes, O_RDWR), passed);
    Setattr op = chown;
    op.loc = Loc::of(file);
    EXPECT_EQ(outcome(by_modes, op), passed);
  });
  file_access = acl_of({{Acl::user_obj, 6},
                        {Acl::user, 4, 50},
                        {Acl::group_obj, 4},
                        {Acl::mask, 4},
                        {Acl::other, 0}});
  with_access_control([&] {
    EXPECT_EQ(open(by_modes, O_RDONLY), passed);
    EXPECT_EQ(open(by_modes, O_RDWR), refused) << "that kernel has not seen the ACL";
    EXPECT_EQ(open(by_acls, O_RDWR), passed);
    EXPECT_EQ(open(flagged(user(50, 1), caller_flags::housekeeping), O_RDWR), passed);
  });
}

TEST_F(AccessControlTest, AnAclWithAnEmptyMaskIsIgnored) {
  file_stat.mode = S_IFREG | 0604;
  file_access = acl_of({{Acl::user_obj, 6},
                        {Acl::user, 6, 50},
                        {Acl::group_obj, 4},
                        {Acl::mask, 0},
                        {Acl::other, 4}});
  with_access_control([&] {
    EXPECT_EQ(open(user(50, 1), O_RDONLY), passed);
    EXPECT_EQ(open(user(50, 100), O_RDONLY), refused);
  });
}

TEST_F(AccessControlTest, InAStickyDirectoryOnlyOwnersRemove) {
  dir_stat.mode = S_IFDIR | S_ISVTX | 0777;
  file_stat.uid = 50;
  with_access_control([&] {
    const Loc name = Loc::of(dir, "a");
    EXPECT_EQ(outcome(user(50, 1), Unlink{.loc = name}), passed);
    EXPECT_EQ(outcome(user(1000, 1), Unlink{.loc = name}), passed) << "its directory";
    EXPECT_EQ(outcome(user(51, 1), Unlink{.loc = name}), Errno::perm);
    EXPECT_EQ(outcome(user(51, 1), Rename{.from = name, .to = Loc::of(dir, "absent")}),
              Errno::perm);
    EXPECT_EQ(outcome(user(51, 1), Rename{.from = Loc::of(dir, "absent"), .to = name}),
              Errno::perm);
    EXPECT_EQ(outcome(user(51, 1), Unlink{.loc = Loc::of(dir, "absent")}), passed);
    EXPECT_EQ(outcome(user(51, 1), Create{.loc = name}), passed);
  });
}

TEST_F(AccessControlTest, AccessIsAnsweredHereButForRoot) {
  with_access_control([&] {
    const auto access = [&](const Call& call, std::uint32_t mask) {
      return outcome(call, Access{.loc = Loc::of(file), .mask = mask});
    };
    EXPECT_EQ(access(user(1, 100), acl::read), Errno::ok);
    EXPECT_EQ(access(user(1, 100), acl::read | acl::write), refused);
    EXPECT_EQ(access(user(1, 1), 0), Errno::ok);
    EXPECT_EQ(access(user(0, 0), acl::write), passed);
  });
}

TEST_F(AccessControlTest, AttributesAreTheOwners) {
  using namespace setattr_valid;  // NOLINT(google-build-using-namespace)
  with_access_control([&] {
    const auto set = [&](const Call& call, std::uint32_t valid, Iatt stbuf = {}) {
      return outcome(call, Setattr{.loc = Loc::of(file), .stbuf = stbuf, .valid = valid});
    };
    EXPECT_EQ(set(user(1000, 100), mode), passed);
    EXPECT_EQ(set(user(1, 100), mode), Errno::perm);
    EXPECT_EQ(set(user(1000, 100), atime | mtime), passed);
    EXPECT_EQ(set(user(1, 100), mtime_now), refused) << "no right to write";
    EXPECT_EQ(set(user(1000, 100), uid, {.uid = 1000}), passed);
    EXPECT_EQ(set(user(1000, 100), uid, {.uid = 5}), Errno::perm);
    EXPECT_EQ(set(user(1000, 1, {7}), gid, {.gid = 7}), passed);
    EXPECT_EQ(set(user(1000, 1), gid, {.gid = 7}), Errno::perm) << "not one of its groups";
    EXPECT_EQ(set(user(1000, 1), gid, {.gid = 100}), passed) << "its group already";
    EXPECT_EQ(set(user(1, 100), gid, {.gid = 100}), Errno::perm) << "not the owner";
    EXPECT_EQ(set(user(1, 100), uid, {.uid = 1000}), Errno::perm) << "not the owner";
    EXPECT_EQ(set(user(0, 0), uid, {.uid = 5}), passed);
  });
}

TEST_F(AccessControlTest, AWriterMaySetTheCurrentTimeOnly) {
  file_stat.mode = S_IFREG | 0666;
  with_access_control([&] {
    Call writer = user(1, 1);
    writer.time = {.sec = 1000};
    const auto set = [&](std::int64_t sec, std::uint32_t more = 0) {
      return outcome(writer, Setattr{.loc = Loc::of(file),
                                     .stbuf = {.atime = {.sec = sec}, .mtime = {.sec = sec}},
                                     .valid = setattr_valid::atime | setattr_valid::mtime | more});
    };
    EXPECT_EQ(set(1, setattr_valid::atime_now | setattr_valid::mtime_now), passed);
    EXPECT_EQ(set(999), passed);
    EXPECT_EQ(set(900), Errno::perm);
    EXPECT_EQ(set(1100), Errno::perm);
  });
}

TEST_F(AccessControlTest, WhoMayWriteMayTakeSetIdBitsAway) {
  with_access_control([&] {
    file_stat.mode = S_IFREG | 06766;
    const auto set = [&](std::uint32_t mode) {
      return outcome(user(1, 1), Setattr{.loc = Loc::of(file),
                                         .stbuf = {.mode = S_IFREG | mode},
                                         .valid = setattr_valid::mode});
    };
    EXPECT_EQ(set(0766), passed);
    EXPECT_EQ(set(0777), Errno::perm);
    EXPECT_EQ(set(06777), Errno::perm);
    EXPECT_EQ(set(06766), Errno::perm) << "no write leaves the mode as it is";
  });
}

TEST_F(AccessControlTest, WhoIsNotInTheGroupCannotSetItsGroupBit) {
  with_access_control([&] {
    std::uint32_t seen = 0;
    child->on<Setattr>([&](Call&, Setattr& op) -> Result<PrePostReply> {
      seen = op.stbuf.mode;
      return PrePostReply{};
    });
    const Setattr set{.loc = Loc::of(file),
                      .stbuf = {.mode = S_IFREG | S_ISGID | 0755},
                      .valid = setattr_valid::mode};
    EXPECT_EQ(outcome(user(1000, 1), set), Errno::ok);
    EXPECT_EQ(seen, S_IFREG | 0755u);
    EXPECT_EQ(outcome(user(1000, 100), set), Errno::ok);
    EXPECT_EQ(seen, S_IFREG | S_ISGID | 0755u);
  });
}

TEST_F(AccessControlTest, FollowsChangesOfModeAndOwner) {
  with_access_control([&] {
    EXPECT_EQ(open(user(1, 1), O_RDONLY), refused);
    child->on<Setattr>([&](Call&, Setattr&) -> Result<PrePostReply> {
      file_stat.mode = S_IFREG | 0644;
      Iatt after = file_stat;
      after.gfid = file->gfid();
      return PrePostReply{.poststat = after};
    });
    EXPECT_EQ(outcome(user(0, 0), Setattr{.loc = Loc::of(file), .valid = setattr_valid::mode}),
              Errno::ok);
    EXPECT_EQ(open(user(1, 1), O_RDONLY), passed);
    EXPECT_EQ(lookups, 1) << "the reply told";
  });
}

TEST_F(AccessControlTest, FollowsChangesOfListsAndWhatOthersSee) {
  with_access_control([&] {
    accept<Setxattr>();
    EXPECT_EQ(open(user(50, 1), O_RDONLY), refused);
    file_access = acl_of({{Acl::user_obj, 6},
                          {Acl::user, 4, 50},
                          {Acl::group_obj, 4},
                          {Acl::mask, 4},
                          {Acl::other, 0}});
    Setxattr set{.loc = Loc::of(file)};
    set.dict.set_bytes(keys::acl_access, file_access);
    EXPECT_EQ(outcome(user(0, 0), set), Errno::ok);
    EXPECT_EQ(open(user(50, 1), O_RDONLY), passed);
    child->on<Stat>([&](Call&, Stat&) -> Result<StatReply> {
      Iatt now = file_stat;
      now.gfid = file->gfid();
      return StatReply{.stat = now};
    });
    file_stat.mode = S_IFREG | 0600;
    EXPECT_EQ(outcome(user(0, 0), Stat{.loc = Loc::of(file)}), Errno::ok);
    EXPECT_EQ(open(user(50, 1), O_RDONLY), refused) << "the mask has changed behind our back";
  });
}

TEST_F(AccessControlTest, AnAnswerFromBeforeAChangeIsNotKept) {
  with_access_control([&] {
    accept<Setxattr>();
    child->on<Lookup>([&](Call&, Lookup&) -> Result<Lookup::Reply> {
      Lookup::Reply reply{.stat = file_stat};
      reply.stat.gfid = file->gfid();
      ++lookups;
      this_fiber::sleep_for(std::chrono::milliseconds(5));
      return reply;
    });
    Nursery early;
    Errno first = Errno::ok;
    early.spawn([&] { first = open(user(1, 1), O_RDONLY); });
    this_fiber::sleep_for(std::chrono::milliseconds(1));
    file_stat.mode = S_IFREG | 0644;
    Setxattr set{.loc = Loc::of(file)};
    set.dict.set_bytes(keys::acl_access, "");
    EXPECT_EQ(outcome(user(0, 0), set), Errno::ok);
    early.join();
    EXPECT_EQ(first, refused);
    EXPECT_EQ(open(user(1, 1), O_RDONLY), passed);
    EXPECT_EQ(lookups, 2);
  });
}

TEST_F(AccessControlTest, XattrsNeedWriteAndListsTheOwner) {
  file_stat.mode = S_IFREG | 0660;
  with_access_control([&] {
    Setxattr plain{.loc = Loc::of(file)}, list = plain, text = plain;
    plain.dict.set_bytes(DictKey("user.a"), "1");
    list.dict.set_bytes(keys::acl_access, "1");
    text.dict.set_text(DictKey("glusterfs.posix.acl"), "u::rw-");
    EXPECT_EQ(outcome(user(1, 100), plain), passed);
    EXPECT_EQ(outcome(user(1, 1), plain), refused);
    EXPECT_EQ(outcome(user(1, 100), list), Errno::perm);
    EXPECT_EQ(outcome(user(1, 100), text), Errno::perm);
    EXPECT_EQ(outcome(user(1000, 1), list), passed);
    const FdPtr fd(new Fd(file, O_RDWR));
    EXPECT_EQ(outcome(user(1, 1), Fsetxattr{.fd = fd, .dict = plain.dict}), refused);
    EXPECT_EQ(outcome(user(1, 1), Removexattr{.loc = Loc::of(file), .name_ = "user.a"}), refused);
    EXPECT_EQ(outcome(user(1, 100), Fremovexattr{.fd = fd, .name_ = "system.posix_acl_access"}),
              Errno::perm);
    EXPECT_EQ(outcome(user(1, 1), Getxattr{.loc = Loc::of(file), .name_ = "user.a"}), refused);
    EXPECT_EQ(outcome(user(1, 100), Getxattr{.loc = Loc::of(file), .name_ = "user.a"}), passed);
    EXPECT_EQ(outcome(user(1, 1), Getxattr{.loc = Loc::of(file)}), passed) << "the list of names";
    EXPECT_EQ(outcome(user(1, 1), Fgetxattr{.fd = fd, .name_ = "user.a"}), refused);
    const Getxattr acl_asked{.loc = Loc::of(file), .name_ = "system.posix_acl_access"};
    EXPECT_EQ(outcome(user(1, 1), acl_asked), passed);
  });
}

TEST_F(AccessControlTest, TrustedAndSecurityXattrsAreNotForUsers) {
  with_access_control([&] {
    const Call owner = user(1000, 100);
    const auto set = [&](const char* name) {
      Setxattr op{.loc = Loc::of(file)};
      op.dict.set_bytes(DictKey(std::string_view(name)), "1");
      return outcome(owner, op);
    };
    const auto get = [&](const Call& call, const char* name) {
      return outcome(call, Getxattr{.loc = Loc::of(file), .name_ = name});
    };
    EXPECT_EQ(set("trusted.a"), Errno::perm);
    EXPECT_EQ(get(owner, "trusted.a"), Errno::nodata);
    EXPECT_EQ(set("security.capability"), Errno::perm);
    EXPECT_EQ(get(user(1, 1), "security.capability"), passed);
    EXPECT_EQ(outcome(owner, Removexattr{.loc = Loc::of(file), .name_ = "security.capability"}),
              passed);
    EXPECT_EQ(set("trusted.glusterfs.dht"), passed) << "GlusterFS's clients write it as the user";
  });
}

TEST_F(AccessControlTest, AListingHidesWhatTheCallerMayNotRead) {
  with_access_control([&] {
    child->on<Getxattr>([](Call&, Getxattr&) -> Result<DictReply> {
      DictReply reply;
      reply.dict.set_bytes(DictKey("user.a"), "secret");
      reply.dict.set_bytes(DictKey("trusted.a"), "secret");
      return reply;
    });
    for (const bool may_read : {false, true}) {
      Call call = user(1, may_read ? 100 : 1);
      const auto reply = send(call, Getxattr{.loc = Loc::of(file)});
      ASSERT_TRUE(reply);
      EXPECT_EQ(reply->dict.get_bytes("user.a"), may_read ? "secret" : "");
      EXPECT_FALSE(reply->dict.contains("trusted.a"));
    }
  });
}

/// What arrives at the child when something is made.
struct Made {
  std::uint32_t mode = 0, umask = 0;
  Dict xdata;
};

class InheritanceTest : public AccessControlTest {
 public:
  template <class F>
  Made make(F op, const Call& call) {
    Made made;
    child->on<F>([&](Call&, F& seen) -> Result<typename F::Reply> {
      made = {seen.mode, seen.umask, seen.xdata};
      return typename F::Reply{};
    });
    op.loc = Loc::of(dir, "new");
    EXPECT_EQ(outcome(call, op), Errno::ok);
    return made;
  }
  void give_default() {
    dir_default = acl_of({{Acl::user_obj, 7},
                          {Acl::user, 6, 50},
                          {Acl::group_obj, 5},
                          {Acl::mask, 7},
                          {Acl::other, 5}});
  }
};

TEST_F(InheritanceTest, WithoutADefaultListTheUmaskGoesDown) {
  with_access_control([&] {
    const Made made = make(Create{.mode = 0666, .umask = 022}, user(1000, 1));
    EXPECT_EQ(made.mode, 0666u);
    EXPECT_EQ(made.umask, 022u);
    EXPECT_TRUE(made.xdata.empty());
  });
}

TEST_F(InheritanceTest, ANewFileIsNotSetGroupIdForAForeignGroup) {
  dir_stat.mode = S_IFDIR | 02777;
  with_access_control([&] {
    EXPECT_EQ(make(Create{.mode = 02755}, user(1, 1)).mode, 0755u);
    EXPECT_EQ(make(Create{.mode = 02755}, user(1, 100)).mode, 02755u);
    EXPECT_EQ(make(Mkdir{.mode = 07755}, user(1, 100)).mode, 01755u);
  });
}

TEST_F(InheritanceTest, ADefaultListTakesThePlaceOfTheUmask) {
  give_default();
  with_access_control([&] {
    for (const Call& call : {user(1000, 1), user(0, 0)}) {
      const Made made = make(Create{.mode = S_IFREG | 0660, .umask = 077}, call);
      EXPECT_EQ(made.mode, S_IFREG | 0660u);
      EXPECT_EQ(made.umask, 0u);
      EXPECT_EQ(made.xdata.get_bytes(keys::acl_access), acl_of({{Acl::user_obj, 6},
                                                                {Acl::user, 6, 50},
                                                                {Acl::group_obj, 5},
                                                                {Acl::mask, 6},
                                                                {Acl::other, 0}}));
      EXPECT_FALSE(made.xdata.contains(keys::acl_default));
    }
    EXPECT_EQ(lookups, 1);
  });
}

TEST_F(InheritanceTest, DirectoriesInheritTheDefaultListToo) {
  give_default();
  with_access_control([&] {
    const Made made = make(Mkdir{.mode = 0777, .umask = 022}, user(1000, 1));
    EXPECT_EQ(made.mode, 0775u);
    EXPECT_EQ(made.xdata.get_bytes(keys::acl_default), dir_default);
    EXPECT_TRUE(made.xdata.contains(keys::acl_access));
    EXPECT_TRUE(make(Mknod{.mode = 0666}, user(1000, 1)).xdata.contains(keys::acl_access));
  });
}

TEST_F(InheritanceTest, AListWithoutMaskLimitsTheGroup) {
  dir_default = acl_of({{Acl::user_obj, 7}, {Acl::group_obj, 5}, {Acl::other, 0}});
  with_access_control(
      [&] { EXPECT_EQ(make(Create{.mode = 0666, .umask = 0}, user(1000, 1)).mode, 0640u); });
}

TEST_F(InheritanceTest, TakesModeAndUmaskOfGlusterFsClientsFromTheXdata) {
  for (const bool has_default : {false, true}) {
    if (has_default) give_default();
    with_access_control([&] {
      Create create{.mode = S_IFREG | 0600};
      create.xdata.set_int(keys::umask, 077);
      create.xdata.set_int(DictKey("mode"), 0666);
      const Made made = make(create, user(1000, 1));
      EXPECT_EQ(made.mode & ~made.umask & 07777, has_default ? 0664u : 0600u);
      EXPECT_FALSE(made.xdata.contains(keys::umask));
      EXPECT_FALSE(made.xdata.contains("mode"));
    });
  }
}

TEST(Acl, IsParsedAndPrintedAsItWas) {
  const std::string xattr =
      acl_of({{Acl::user_obj, 7}, {Acl::user, 5, 70000}, {Acl::mask, 5}, {Acl::other, 0}});
  const Result<Acl> parsed = Acl::parse(xattr);
  ASSERT_TRUE(parsed);
  EXPECT_EQ(parsed->entries()[1], (Acl::Entry{Acl::user, 5, 70000}));
  EXPECT_EQ(parsed->xattr(), xattr);
}

TEST(Acl, RefusesWhatIsNoList) {
  const std::string good = acl_of({{Acl::user_obj, 7}});
  EXPECT_TRUE(Acl::parse(good));
  EXPECT_FALSE(Acl::parse(""));
  EXPECT_FALSE(Acl::parse(good.substr(0, 9))) << "cut short";
  EXPECT_FALSE(Acl::parse("\1" + good.substr(1))) << "another version";
  EXPECT_FALSE(Acl::parse(acl_of({{0x40, 7}})));
  EXPECT_FALSE(Acl::parse(acl_of({{Acl::user_obj, 8}})));
}

}  // namespace
}  // namespace ashlar
