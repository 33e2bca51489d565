// What Samba and NFS-Ganesha need from the cache: xattrs after their own changes, and upcalls.
#include <sys/xattr.h>

#include <set>
#include <string>

#include "core/acl.h"
#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class GatewaysTest : public TappedVolumeTest {
 public:
  /// The kernel ignores the id of the first entry.
  static std::string acl_for(std::uint32_t user) {
    return Acl({{Acl::user_obj, 7, 0},
                {Acl::user, 7, user},
                {Acl::group_obj, 5},
                {Acl::mask, 7},
                {Acl::other, 5}})
        .xattr();
  }
  static std::string view_of(App& app) {
    const Iatt stat = app.stat("d/new");
    std::string text =
        fmt::format("{:o} {} {}.{}", stat.mode, stat.size, stat.ctime.sec, stat.ctime.nsec);
    for (const char* name : {"user.DOSATTRIB", "security.NTACL", "system.posix_acl_access"}) {
      const auto reply = app.attempt(Getxattr{.loc = Loc::of(app.inode(stat)), .name_ = name});
      text += reply ? reply->dict.get_bytes(name).value_or("empty") : "none";
    }
    return text;
  }
  void create_as_samba_does(const std::string& layout) {
    run(layout, [&] {
      App other = mount("other", "off"), holder = mount("holder");
      fill(other, "d", 1);
      set_xattr(other, other.at("d"), "system.posix_acl_default", acl_for(7));
      this_fiber::sleep_for(5s);
      holder.list(holder.root());
      holder.list(holder.at("d").inode);
      const FdPtr fd =
          holder.send(Create{.loc = holder.name("d/new"), .flags = O_RDWR | O_CREAT, .mode = 0640})
              .fd;
      const auto expect_cached = [&](const char* step) {
        std::string cached;
        EXPECT_EQ(fops_of([&] { cached = view_of(holder); }), 0u) << step;
        EXPECT_EQ(cached, view_of(other)) << step;
      };
      expect_cached("create");
      for (const char* name : {"user.DOSATTRIB", "system.posix_acl_access", "security.NTACL"}) {
        set_xattr(holder, Loc::of(fd->inode()), name, acl_for(8));
        expect_cached(name);
      }
      holder.write(fd, "data");
      holder.send(Flush{.fd = fd});
      expect_cached("write");
      holder.chmod(fd->inode(), 0600);
      EXPECT_EQ(view_of(holder), view_of(other));
      Setxattr refused{.loc = Loc::of(fd->inode()), .flags = XATTR_CREATE};
      refused.dict.set_bytes(DictKey("user.DOSATTRIB"), "refused");
      EXPECT_FALSE(holder.attempt(refused));
      EXPECT_EQ(view_of(holder), view_of(other));
      set_xattr(holder, Loc::of(fd->inode()), "system.posix_acl_access",
                Acl({{Acl::user_obj, 6}, {Acl::group_obj, 4}, {Acl::other, 4}}).xattr());
      EXPECT_EQ(view_of(holder), view_of(other));
    });
  }
};

TEST_F(GatewaysTest, OwnXattrsOfAReplicatedFileNeedNoRequest) { create_as_samba_does("2x3"); }
TEST_F(GatewaysTest, OwnXattrsOfADispersedFileNeedNoRequest) { create_as_samba_does("4+2"); }

TEST_F(GatewaysTest, AnIdleProgramWithACacheLearnsOfAChangeToWhatWasDelegated) {
  std::set<Gfid> reported;
  run("replica3", [&] {
    App other = mount("other", "off");
    fill(other, "d", 2);
    adapt_client = [](GraphSpec& spec) {
      std::ranges::find(spec, "v-delegations", &XlatorSpec::name)->options["upcalls"] = "on";
    };
    App holder = mount("holder", "write");
    holder.graph().on_event([&](const Event& event) {
      if (const auto* one = std::get_if<CacheInvalidation>(&event); one && one->flags != 0)
        reported.insert(one->gfid);
    });
    const InodePtr directory = holder.at("d").inode;
    holder.list(directory);
    Gfid file;
    EXPECT_EQ(
        fops_of([&] { file = holder.send(Lookup{.loc = Loc::of(directory, "f0")}).stat.gfid; }),
        0u);
    this_fiber::sleep_for(30s);
    EXPECT_TRUE(reported.empty());
    other.chmod(other.at("d/f0").inode, 0600);
    EXPECT_TRUE(reported.contains(file));
    EXPECT_TRUE(reported.contains(directory->gfid()));
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
