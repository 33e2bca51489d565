// Read delegations: what they save, and that no client ever sees an old state.
#include <functional>
#include <string>
#include <vector>

#include "core/acl.h"
#include "protocol/keys.h"
#include "volume_test.h"

namespace ashlar::delegation_test {
namespace {

using Names = std::vector<std::string>;

class ReadTreeTest : public VolumeTest, public testing::WithParamInterface<const char*> {};
INSTANTIATE_TEST_SUITE_P(Layouts, ReadTreeTest, testing::Values("replica3", "2x3", "4+2"));

TEST_P(ReadTreeTest, AListingThatReadsLinksFetchesThemTogether) {
  run(GetParam(), [&] {
    App writer = mount("writer");
    const auto make_link = [](App& app, const std::string& path, const std::string& target) {
      Symlink op{.loc = app.name(path), .linkname = target};
      op.xdata.set_gfid(keys::gfid_req, Lane::current().new_gfid());
      app.send(op);
    };
    const auto target_of = [](App& app, const Loc& loc) {
      return app.send(Readlink{.loc = Loc::of(loc.inode), .size = 4096}).path;
    };
    writer.mkdir(writer.name("d"));
    for (int i = 0; i < 100; ++i)
      make_link(writer, fmt::format("d/{}", i), fmt::format("to {}", i));
    unmount(writer);
    App lister = mount("lister"), follower = mount("follower");
    const InodePtr directory = lister.at("d").inode;
    const auto list = [&] {
      return lister.walk(directory, [&](const Loc& loc, const Iatt&) {
        EXPECT_EQ(target_of(lister, loc), "to " + loc.name);
      });
    };
    EXPECT_LE(round_trips_per_entry(list), 0.2);
    const Loc one = follower.at("d/7");
    EXPECT_LE(fops_of([&] { EXPECT_EQ(target_of(follower, one), "to 7"); }), 12u);
    follower.send(Unlink{.loc = follower.name("d/7")});
    make_link(follower, "d/7", "elsewhere");
    EXPECT_EQ(target_of(lister, lister.at("d/7")), "elsewhere");
  });
}

TEST_P(ReadTreeTest, ATreeTakesFewRoundTripsAndThenNone) {
  run(GetParam(), [&] {
    App writer = mount("writer");
    const std::size_t entries = writer.untar(writer.mkdir(writer.name("t")), 3);
    EXPECT_LT(counter(writer, "misses"), entries / 8);
    unmount(writer);
    App lister = mount("lister"), reader = mount("reader");
    lister.sorts = true;
    const auto list = [&] { return lister.walk(lister.at("t").inode, {}); };
    const auto read = [&, top = reader.at("t").inode] {
      return reader.walk(top, [&](const Loc& loc, const Iatt& stat) {
        if (stat.is_regular()) {
          EXPECT_EQ(reader.read(loc), "content");
        }
      });
    };
    EXPECT_LE(round_trips_per_entry(list), std::string(GetParam()) == "replica3" ? 0.15 : 0.22);
    EXPECT_LE(round_trips_per_entry(read), 0.3);
    this_fiber::sleep_for(1min);
    EXPECT_EQ(fops_of([&] { EXPECT_EQ(read(), entries); }), 0u);
    // The client's own changes leave its cache in use.
    const std::uint64_t misses = counter(reader, "misses");
    reader.walk(reader.at("t").inode,
                [&](const Loc& loc, const Iatt&) { reader.chmod(loc.inode, 0750); });
    reader.walk(reader.at("t").inode, {}, [&](const Loc& loc, const Iatt& stat) {
      EXPECT_EQ(reader.send(Lookup{.loc = loc}).stat.mode & 07777, 0750u);
      if (stat.is_dir())
        reader.send(Rmdir{.loc = loc});
      else
        reader.send(Unlink{.loc = loc});
    });
    EXPECT_LE(counter(reader, "misses") - misses, 2u);
    EXPECT_EQ(counter(reader, "recalls"), 0u);
    EXPECT_EQ(lister.names("t"), Names{});
  });
}

using PrefetchTest = VolumeTest;

TEST_F(PrefetchTest, AProgramThatListsNothingGetsContentsOnlyIfItUsesThem) {
  run("replica3", [&] {
    constexpr std::size_t directories = 8, files = 24;
    App writer = mount("writer");
    for (std::size_t d = 0; d < directories; ++d) {
      const InodePtr directory = writer.mkdir(writer.name(std::to_string(d)));
      for (std::size_t f = 0; f < files; ++f)
        writer.create(Loc::of(directory, std::to_string(f)), "content");
    }
    unmount(writer);
    App reader = mount("reader");
    std::vector<Loc> all;
    all.reserve(directories * files);
    for (std::size_t i = 0; i < directories * files; ++i)
      all.push_back(reader.at(fmt::format("{}/{}", i / files, i % files)));
    const auto read_every = [&](std::size_t step) {
      for (std::size_t i = 0; i < all.size(); i += step) EXPECT_EQ(reader.read(all[i]), "content");
      return all.size() / step;
    };
    EXPECT_LE(fops_of([&] { read_every(files); }), 3 * directories);
    EXPECT_LE(round_trips_per_entry([&] { return read_every(1); }), 0.3);
  });
}

TEST_F(PrefetchTest, AProgramThatReadsNumberedFilesInOrderGetsNoOthers) {
  run("replica3", [&] {
    constexpr std::size_t files = 120;
    App writer = mount("writer");
    writer.mkdir(writer.name("d"));
    for (const char* series : {"a", "b", "c"})
      for (std::size_t f = 0; f < files; ++f)
        writer.create(writer.name(fmt::format("d/{}2-{:02}.mp4", series, f)), "content");
    unmount(writer);
    App reader = mount("reader");
    for (std::size_t f = 0; f < files; ++f) reader.stat(fmt::format("d/a2-{:02}.mp4", f));
    const auto read = [&](const char* series, std::size_t step) {
      for (std::size_t f = 0; f < files; f += step)
        EXPECT_EQ(reader.read(fmt::format("d/{}2-{:02}.mp4", series, f)), "content");
      return files / step;
    };
    EXPECT_LE(fops_of([&] { read("a", 3); }), files / 3 + 10);
    EXPECT_LE(round_trips_per_entry([&] { return read("b", 1); }), 0.2);
  });
}

class ReadDelegationTest : public VolumeTest {
 public:
  /// `holder` has the directory d with the file f in its cache. `other` does not cache.
  void share(const std::string& layout, const std::function<void(App& holder, App& other)>& body) {
    run(layout, [&] {
      App other = mount("other", "off"), holder = mount("holder");
      other.create(Loc::of(other.mkdir(other.name("d")), "f"), "old");
      hold(holder);
      body(holder, other);
    });
  }
  void hold(App& holder) {
    this_fiber::sleep_for(61s);
    holder.list(holder.root());
    holder.list(holder.at("d").inode);
    EXPECT_EQ(fops_of([&] { EXPECT_EQ(holder.error_of("d/absent"), Errno::noent); }), 0u);
    // The lease is renewed.
    EXPECT_EQ(holder.error_of("d/absent"), Errno::noent);
    this_fiber::sleep_for(2 * round_trip);
  }
  static std::string xattr(App& app, const std::string& path, const std::string& name) {
    const auto reply = app.attempt(Getxattr{.loc = app.at(path), .name_ = name});
    return reply ? std::string(reply->dict.get_bytes(name).value_or("?")) : "none";
  }
  static void set_xattr(App& app, const std::string& path, const std::string& name,
                        const std::string& value) {
    Setxattr op{.loc = app.at(path)};
    op.dict.set_bytes(DictKey(name), value);
    app.send(op);
  }
};

TEST_F(ReadDelegationTest, EveryKindOfChangeByAnotherClientIsSeenAtOnce) {
  share("replica3", [&](App& holder, App& other) {
    EXPECT_EQ(holder.read("d/f"), "old");
    EXPECT_LT(time_of([&] { other.overwrite("d/f", "new"); }), 15 * round_trip);
    EXPECT_EQ(holder.read("d/f"), "new");
    hold(holder);
    other.create(other.name("d/g"), "x");
    EXPECT_EQ(holder.names("d"), (Names{"f", "g"}));
    hold(holder);
    other.chmod(other.at("d/f").inode, 0400);
    EXPECT_EQ(holder.stat("d/f"), other.stat("d/f"));
    hold(holder);
    set_xattr(other, "d/f", "user.DOSATTRIB", "x");
    EXPECT_EQ(xattr(holder, "d/f", "user.DOSATTRIB"), "x");
    other.send(Link{.from = other.at("d/f"), .to = other.name("link")});
    hold(holder);
    other.send(Unlink{.loc = other.name("link")});
    EXPECT_EQ(holder.stat("d/f").nlink, 1u);
    hold(holder);
    const InodePtr directory = holder.at("d").inode;
    other.send(Rename{.from = other.name("d"), .to = other.name("e")});
    EXPECT_EQ(holder.send(Stat{.loc = Loc::of(directory)}).stat, other.stat("e"));
  });
}

TEST_F(ReadDelegationTest, OwnChangesLeaveTheCacheEqualToTheBricks) {
  share("2x3", [&](App& holder, App& other) {
    const auto expect_same = [&] {
      EXPECT_EQ(holder.names("d"), other.names("d"));
      for (const std::string& path : {std::string("d"), "d/" + other.names("d").back()}) {
        Iatt cached = holder.stat(path), real = other.stat(path);
        cached.dev = real.dev;
        EXPECT_EQ(cached, real) << path;
      }
    };
    holder.create(holder.name("d/g"), "x");
    expect_same();
    holder.send(Rename{.from = holder.name("d/g"), .to = holder.name("d/f")});
    expect_same();
    EXPECT_EQ(holder.read("d/f"), "x");
    holder.mkdir(holder.name("d/sub"));
    expect_same();
    holder.send(Rmdir{.loc = holder.name("d/sub")});
    expect_same();
  });
}

TEST_F(ReadDelegationTest, XattrsAndSambasNameSearchAreCached) {
  share("replica3", [&](App& holder, App& other) {
    set_xattr(other, "d/f", "security.NTACL", "acl");
    set_xattr(other, "d", "user.large", std::string(20000, 'x'));
    hold(holder);
    EXPECT_EQ(fops_of([&] {
                EXPECT_EQ(xattr(holder, "d/f", "security.NTACL"), "acl");
                EXPECT_EQ(xattr(holder, "d/f", "user.DOSATTRIB"), "none");
                EXPECT_EQ(xattr(holder, "d/f", "system.posix_acl_access"), "none");
                EXPECT_EQ(xattr(holder, "d", "glusterfs.get_real_filename:F"), "f");
              }),
              0u);
    EXPECT_EQ(xattr(holder, "d", "user.large").size(), 20000u);
  });
}

TEST_F(ReadDelegationTest, ModesAndAclsDecideAsOnTheBricks) {
  share("1", [&](App& holder, App& other) {
    const Acl acl({{Acl::user_obj, 6},
                   {Acl::user, 0, 1001},
                   {Acl::user, 4, 1002},
                   {Acl::group_obj, 0},
                   {Acl::mask, 4},
                   {Acl::other, 4}});
    set_xattr(other, "d/f", "system.posix_acl_access", acl.xattr());
    hold(holder);
    holder.uid = 1001;
    EXPECT_EQ(holder.attempt(Open{.loc = holder.at("d/f")}).error(), Errno::acces);
    holder.uid = 1002;
    EXPECT_EQ(fops_of([&] { holder.send(Open{.loc = holder.at("d/f")}); }), 0u);
    holder.uid = 0;
    holder.chmod(holder.at("d").inode, 0700);
    holder.uid = 1002;
    EXPECT_EQ(holder.error_of("d/absent"), Errno::acces);
  });
}

TEST_F(ReadDelegationTest, AnOpenFileOutlivesItsName) {
  share("replica3", [&](App& holder, App& other) {
    for (App* remover : {&other, &holder}) {
      for (const Nanos delay : {Nanos(0), Nanos(1min)}) {
        const FdPtr fd = holder.send(Open{.loc = holder.at("d/f")}).fd;
        this_fiber::sleep_for(delay);
        remover->send(Unlink{.loc = remover->name("d/f")});
        EXPECT_EQ(holder.read(fd), "old");
        other.create(other.name("d/f"), "old");
        hold(holder);
      }
    }
  });
}

TEST_F(ReadDelegationTest, OnlyAHolderThatIsCutOffDelaysAChangeAndOnlyForTheLease) {
  share("replica3", [&](App& holder, App& other) {
    const InodePtr file = other.at("d/f").inode;
    const Loc name = holder.name("d/f");
    cut_off("holder");
    const Nanos delay = time_of([&] { other.chmod(file, 0400); });
    EXPECT_GT(delay, 1s);
    EXPECT_LT(delay, 4s + 4 * round_trip);
    EXPECT_FALSE(holder.attempt(Lookup{.loc = name}));
  });
}

TEST_F(ReadDelegationTest, AnIdleHolderDelaysNobodyAndStillLearnsOfTheChange) {
  share("1", [&](App& holder, App& other) {
    const InodePtr file = other.at("d/f").inode;
    this_fiber::sleep_for(5s);
    EXPECT_LT(time_of([&] { other.chmod(file, 0400); }), 1.5 * round_trip);
    EXPECT_EQ(holder.stat("d/f").mode & 0777, 0400u);
  });
}

TEST_F(ReadDelegationTest, ARestartedBrickWaitsOnlyForHoldersThatHaveNotReconnected) {
  share("1", [&](App& holder, App& other) {
    const InodePtr file = other.at("d/f").inode;
    const auto change_after_restart = [&] {
      stop_brick(0);
      start_brick(0);
      return time_of([&] { other.chmod(file, 0400); });
    };
    EXPECT_LT(change_after_restart(), 2s);
    hold(holder);
    cut_off("holder");
    EXPECT_GT(change_after_restart(), 3s);
    this_fiber::sleep_for(5s);
    EXPECT_LT(change_after_restart(), 2s);
  });
}

/// A mount adds the age to each request but the first. On the bricks, such a listing would count as
/// another descriptor's, and fail after a name has been replaced.
TEST_F(ReadDelegationTest, AListingThatTellsItsAgeContinuesInTheCache) {
  share("2x3", [&](App& holder, App&) {
    hold(holder);
    const FdPtr fd = holder.send(Opendir{.loc = holder.at("d")}).fd;
    const auto first = holder.send(Readdirp{.fd = fd, .size = 4096}).entries;
    const auto hits = counter(holder, "hits");
    Readdirp rest{.fd = fd, .offset = first.back().d_off, .size = 4096};
    rest.xdata.set_int(removed_names::key, 1000);
    EXPECT_TRUE(holder.send(std::move(rest)).at_end);
    EXPECT_EQ(counter(holder, "hits"), hits + 1);
  });
}

TEST_F(ReadDelegationTest, AListingContinuesWithoutItsDelegationAndOnAnotherFd) {
  share("2x3", [&](App& holder, App& other) {
    for (int i = 0; i < 9; ++i)
      other.send(Symlink{.loc = other.name("d/" + std::to_string(i)), .linkname = "x"});
    hold(holder);
    const Loc directory = holder.at("d");
    const FdPtr fd = holder.send(Opendir{.loc = directory}).fd;
    const auto first = holder.send(Readdirp{.fd = fd, .size = 1000}).entries;
    other.chmod(other.at("d").inode, 0700);
    for (const FdPtr& next : {fd, holder.send(Opendir{.loc = directory}).fd}) {
      std::size_t count = first.size();
      for (auto page = first; !page.empty(); count += page.size())
        page = holder.send(Readdirp{.fd = next, .offset = page.back().d_off, .size = 1000}).entries;
      EXPECT_EQ(count, 12u);
    }
  });
}

TEST_F(ReadDelegationTest,
       NothingIsDelegatedWhileIdentitiesAreMappedOrWithoutQuorumWhileItNeedsHeal) {
  volume.options["cluster.quorum-type"] = "none";
  share("replica3", [&](App& holder, App& other) {
    const auto is_cached = [&] {
      this_fiber::sleep_for(61s);
      holder.names("d");
      return fops_of([&] { holder.names("d"); }) == 0;
    };
    set_brick_option("server.manage-gids", "on");
    EXPECT_FALSE(is_cached());
    set_brick_option("server.manage-gids", "off");
    holder.list(holder.root());
    stop_brick(2);
    other.overwrite("d/f", "new");
    start_brick(2);
    EXPECT_FALSE(is_cached());
    EXPECT_EQ(holder.read("d/f"), "new");
  });
}

TEST_F(ReadDelegationTest, NothingIsDelegatedWhileAnotherClientHasLockedAnEntry) {
  share("1", [&](App& holder, App& other) {
    for (const std::uint32_t type : {Flock::write, Flock::unlock}) {
      other.chmod(other.at("d").inode, 0755);
      other.send(Inodelk{.loc = other.at("d/f"), .volume = "test", .flock = {.type = type}});
      this_fiber::sleep_for(61s);
      holder.names("d");
      EXPECT_EQ(fops_of([&] { holder.names("d"); }) == 0, type == Flock::unlock);
    }
  });
}

TEST_F(ReadDelegationTest, ADelegationCoversFilesThatTheBrickHasNotSeenSinceItsStart) {
  share("1", [&](App& holder, App& other) {
    const InodePtr file = other.at("d/f").inode;
    stop_brick(0);
    start_brick(0);
    hold(holder);
    other.chmod(file, 0400);
    EXPECT_EQ(holder.stat("d/f").mode & 0777, 0400u);
  });
}

TEST_F(ReadDelegationTest, ADirectoryIsCachedInOneRoundTripAndOneForEachPage) {
  volume.options["cluster.read-hash-mode"] = "4";  // the choice of a replica may vary
  share("replica3", [&](App& holder, App& other) {
    const InodePtr directory = other.mkdir(other.name("large"));
    for (int i = 0; i < 300; ++i)
      other.send(Symlink{.loc = Loc::of(directory, std::string(250, 'x') + std::to_string(i)),
                         .linkname = "x"});
    hold(holder);
    EXPECT_EQ(holder.names("large"), other.names("large"));
    other.chmod(other.at("d").inode, 0700);
    this_fiber::sleep_for(61s);
    holder.names("large");  // renews the lease
    const Loc small = holder.at("d");
    const FdPtr fd = holder.send(Opendir{.loc = small}).fd;
    EXPECT_LT(time_of([&] { holder.send(Readdirp{.fd = fd, .size = 4096}); }), 2.5 * round_trip);
  });
}

TEST_F(ReadDelegationTest, TheCacheStaysWithinItsSize) {
  volume.options["performance.delegation-cache-size"] = "1MB";
  run("1", [&] {
    App app = mount("app");
    for (int i = 0; i < 6; ++i) {
      const InodePtr directory = app.mkdir(app.name(std::to_string(i)));
      app.create(Loc::of(directory, "f"), std::string(300 << 10, 'x'));
      for (int k = 0; k < 90; ++k)
        app.send(Symlink{.loc = Loc::of(directory, std::to_string(k)), .linkname = "x"});
    }
    EXPECT_EQ(app.walk(app.root(),
                       [&](const Loc& loc, const Iatt& stat) {
                         if (stat.is_regular()) {
                           EXPECT_EQ(app.read(loc).size(), 300u << 10);
                         }
                       }),
              6u * 92);
    EXPECT_GT(counter(app, "content-bytes"), 0u);
    EXPECT_LE(counter(app, "metadata-bytes") + counter(app, "content-bytes"), 1u << 20);
  });
}

TEST_F(ReadDelegationTest, ALateGrantKeepsNothingOfARevokedDelegation) {
  share("1", [&](App& holder, App& other) {
    other.mkdir(other.name("e"));
    const FdPtr directory = holder.send(Opendir{.loc = holder.at("e")}).fd;
    EXPECT_EQ(holder.read("d/f"), "old");
    const Loc file = holder.name("d/f");
    this_fiber::sleep_for(5s);
    holder.send(Lookup{.loc = file});  // renews the lease, so that no renewal precedes the request
    network.limit_rate("b0@holder", 0);
    Nursery listing;
    listing.spawn([&] { holder.send(Readdirp{.fd = directory, .size = 4096}); });
    this_fiber::sleep_for(5s);
    other.overwrite("d/f", "new");
    Loc from = other.name("d/f");
    from.inode = other.at("d/f").inode;
    other.send(Rename{.from = from, .to = other.name("e/f")});
    this_fiber::sleep_for(2s);
    network.limit_rate("b0@holder", std::nullopt);
    listing.join();
    EXPECT_EQ(holder.read("e/f"), "new");
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
