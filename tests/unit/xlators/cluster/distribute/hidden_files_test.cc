// Failures have left files of one name on several subvolumes. A removed name must stay removed.
#include <sys/xattr.h>

#include <chrono>
#include <string>

#include "protocol/recycle.h"
#include "tests/unit/xlators/cluster/distribute/gated_volume.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class HiddenFiles : public GatedVolumeTest {
 public:
  static constexpr const char* linkto = "trusted.glusterfs.dht.linkto";

  /// Creates a file on one brick, or a linkto file that points to brick 1.
  void put_on(std::size_t brick, PathClient& user, const std::string& name, const Gfid& gfid,
              std::uint32_t mode, off_t size = 0) {
    Mknod make{.loc = Loc::of(user.root(), name), .mode = S_IFREG | mode};
    make.xdata.set_gfid(keys::gfid_req, gfid);
    if (mode == S_ISVTX) make.xdata.set_text(DictKey(linkto), "vol-client-1");
    ASSERT_TRUE(send_to_brick(brick, make));
    ASSERT_EQ(::truncate(on_brick(brick, name).c_str(), size), 0);
  }
  /// Renames a file on brick `source` over one on brick 1, to a name that hashes to brick 0.
  /// Returns that name.
  std::string replace_elsewhere(PathClient& user, std::size_t source, bool leaves_old_file) {
    std::string name = name_on(0, "", "name");
    const std::string before = name_on(1, "", "before"), file = name_on(source, "", "file");
    EXPECT_TRUE(user.make_file(before, "old"));
    EXPECT_TRUE(user.rename(before, name));
    EXPECT_TRUE(user.make_file(file, "new"));
    gate(1).before = [leaves_old_file](std::string_view fop) {
      return leaves_old_file && fop == "unlink" ? Errno::notconn : Errno::ok;
    };
    EXPECT_TRUE(user.rename(file, name));
    EXPECT_EQ(is_data_on(1, name), leaves_old_file);
    graphs.back()->stop();
    graphs.pop_back();
    return name;
  }
};

TEST_F(HiddenFiles, AReplacedFileDoesNotComeBack) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string name = replace_elsewhere(user, 0, true);
    EXPECT_EQ(other.content(name), "new");
    EXPECT_TRUE(other.unlink(name));
    EXPECT_FALSE(is_on_any_brick(name));
  });
}

TEST_F(HiddenFiles, ANameStaysWhileTheSubvolumeOfTheReplacedFileIsDown) {
  for (const std::size_t source : {0U, 2U})
    with(3, [&] {
      PathClient other = client(), user = gated_client();
      const std::string name = replace_elsewhere(user, source, true);
      const std::string away = name_on(0, "", "away");
      bricks[1]->stop();
      this_fiber::sleep_for(1s);
      EXPECT_EQ(other.content(name), "new");
      EXPECT_FALSE(other.rename(name, away));
      EXPECT_FALSE(other.unlink(name));
      bricks[1]->start();
      this_fiber::sleep_for(20s);
      EXPECT_TRUE(other.rename(name, away));
      EXPECT_FALSE(is_on_any_brick(name));
      EXPECT_EQ(xattr_on(source, away, linkto), "");
    });
}

TEST_F(HiddenFiles, ACompleteRenameLeavesNoFlag) {
  with(2, [&] {
    PathClient user = gated_client();
    EXPECT_EQ(xattr_on(0, replace_elsewhere(user, 0, false), linkto), "");
  });
}

/// The layout has changed since a rename put the file on brick 1 and its linkto file on brick 3.
TEST_F(HiddenFiles, FailedCreatesNeitherHideAFileNorSurviveItsUnlink) {
  with(5, [&] {
    PathClient user = gated_client();
    const std::string name = name_on(4, "", "name");
    const Gfid file = lane->new_gfid();
    put_on(0, user, name, lane->new_gfid(), 0644);
    put_on(1, user, name, file, 0644);
    put_on(2, user, name, lane->new_gfid(), 0644);
    put_on(3, user, name, file, S_ISVTX);
    ASSERT_TRUE(user.list(""));
    EXPECT_EQ(user.stat(name)->gfid, file);
    EXPECT_TRUE(user.unlink(name));
    EXPECT_FALSE(is_on_any_brick(name));
  });
}

TEST_F(HiddenFiles, AnUnlinkUnderChangedRangesAlsoRemovesTheHiddenFile) {
  with(2, [&] {
    PathClient user = gated_client();
    const std::string name = name_on(0, "", "name");
    put_on(0, user, name, lane->new_gfid(), 0644);
    put_on(1, user, name, lane->new_gfid(), 0644, 100);
    for (const std::size_t brick : {0U, 1U}) {
      Range range = range_on(brick, "").value_or(Range{});
      range.commit = Range::changed;
      Setxattr set{.loc = Loc::of(user.root())};
      set.dict.set_bytes(DictKey("trusted.glusterfs.dht"), range.bytes());
      ASSERT_TRUE(send_to_brick(brick, set));
    }
    PathClient other = client();
    ASSERT_TRUE(other.stat(name));
    Rename into_bin{.from = Loc::of(other.root(), name), .to = Loc::of(other.root(), "0000.kept")};
    into_bin.xdata.set_int(recycle::keep_key, recycle::unexamined);
    const Result<Rename::Reply> unlocked = other.send(into_bin);
    EXPECT_TRUE(!unlocked && unlocked.error() == Errno::busy);
    EXPECT_TRUE(other.unlink(name));
    EXPECT_FALSE(is_on_any_brick(name));
  });
}

/// A client died in a rename of an earlier file of this name, after it had created the linkto file.
TEST_F(HiddenFiles, TheLinktoFileOfAnEarlierFileGoesAfterAListing) {
  with(2, [&] {
    PathClient user = gated_client();
    const std::string name = name_on(1, "", "name");
    put_on(0, user, name, lane->new_gfid(), S_ISVTX);
    put_on(1, user, name, lane->new_gfid(), 0644);
    ASSERT_TRUE(user.list(""));
    EXPECT_TRUE(user.stat(name));
    EXPECT_FALSE(is_on(0, name));
  });
}

TEST_F(HiddenFiles, ALeftoverLinktoFileDoesNotStopTheRenameOfADirectory) {
  with(2, [&] {
    PathClient user = gated_client();
    const std::string name = name_on(1, "", "name");
    const Gfid gfid = lane->new_gfid();
    put_on(0, user, name, gfid, S_ISVTX);
    // No lookup removes it while it is open.
    const InodePtr inode = user.inode({.gfid = gfid, .mode = S_IFREG});
    const auto opened = send_to_brick(0, Open{.loc = Loc::of(inode), .flags = O_RDONLY});
    ASSERT_TRUE(opened);
    ASSERT_TRUE(user.mkdir("d"));
    EXPECT_TRUE(user.rename("d", name));
    EXPECT_TRUE(std::filesystem::is_directory(on_brick(0, name)));
  });
}

TEST_F(HiddenFiles, AnOpenLinktoFileWithoutDataStopsNeitherAnRmdirNorACreate) {
  with(2, [&] {
    PathClient user = gated_client();
    const auto made = user.mkdir("d");
    ASSERT_TRUE(made);
    const auto leave_open = [&](const Loc& loc) {
      Mknod make{.loc = loc, .mode = S_IFREG | S_ISVTX};
      make.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
      make.xdata.set_text(DictKey(linkto), "vol-client-1");
      const InodePtr inode = user.inode(send_to_brick(0, make).value().stat);
      return send_to_brick(0, Open{.loc = Loc::of(inode), .flags = O_RDONLY}).value().fd;
    };
    const std::string name = name_on(0, "", "name");
    const FdPtr inner = leave_open(Loc::of(user.inode(made->stat), "left"));
    const FdPtr outer = leave_open(Loc::of(user.root(), name));
    EXPECT_TRUE(user.rmdir("d"));
    EXPECT_TRUE(user.make_file(name, "x"));
  });
}

/// The reply of the subvolume with the data is lost.
TEST_F(HiddenFiles, ACreateOrLinkInDoubtKeepsItsNameFromBeingCreatedAgain) {
  with(2, [&] {
    PathClient other = client(), user = gated_client();
    const std::string file = name_on(1, "", "file");
    const std::string created = name_on(0, "", "created"), linked = name_on(0, "", "linked");
    ASSERT_TRUE(user.make_file(file, "x"));
    gate(1).after = [](std::string_view fop) {
      return fop == "mknod" || fop == "link" ? Errno::notconn : Errno::ok;
    };
    Mknod make{.loc = Loc::of(user.root(), created), .mode = S_IFREG | 0644};
    make.xdata.set_gfid(keys::gfid_req, lane->new_gfid());
    make.xdata.set_gfid(georep::keys::future_parent, Gfid::root());
    make.xdata.set_bytes(georep::keys::future_name, file);
    EXPECT_FALSE(user.send(make));
    EXPECT_FALSE(user.link(file, linked));
    for (const std::string& name : {created, linked}) {
      EXPECT_TRUE(is_data_on(1, name)) << name;
      EXPECT_FALSE(other.create(name)) << name;
    }
  });
}

/// The copy that the heal gives its name back is the MDS.
TEST_F(HiddenFiles, ADirectoryKeepsOneMdsAfterAnUnrecordedRename) {
  with(2, [&] {
    PathClient user = client();
    const std::string first = name_on(1, "", "first"), name = name_on(0, "", "name");
    ASSERT_TRUE(user.mkdir(first) && user.rename(first, name));
    ASSERT_TRUE(client({1}).rename(name, name_on(0, "", "other")));
    ASSERT_TRUE(user.stat(name));
    EXPECT_NE(xattr_on(1, name, "trusted.glusterfs.dht.mds"), "");
    EXPECT_EQ(xattr_on(0, name, "trusted.glusterfs.dht.mds"), "");
  });
}

TEST_F(HiddenFiles, AListingShowsAChangeThatItsClientMadeAfterItBegan) {
  with(2, [&] {
    PathClient user = client();
    const std::string name = name_on(1, "", "name");
    for (const char* other : {"a", "b", "c"})
      ASSERT_TRUE(user.make_file(name_on(0, "", other), "x"));
    ASSERT_TRUE(user.make_file(name, "old"));
    const Loc file = Loc::of(user.inode(user.stat(name).value()));
    Readdirp read{.fd = user.send(Opendir{.loc = Loc::of(user.root())}).value().fd, .size = 500};
    std::vector<DirEntry> entries = user.send(read).value().entries;
    this_fiber::sleep_for(100ms);  // the other subvolume's entries arrive
    ASSERT_TRUE(user.send(Truncate{.loc = file, .offset = 7}));
    std::uint64_t size = 0;
    while (!entries.empty()) {
      read.offset = entries.back().d_off;
      entries = user.send(read).value().entries;
      for (const DirEntry& entry : entries)
        if (entry.name == name) size = entry.stat.size;
    }
    EXPECT_EQ(size, 7U);
  });
}

/// Disperse lists files without their attributes.
TEST_F(HiddenFiles, AListedFileWithoutALinktoFileIsFoundOnDispersedSubvolumes) {
  with(6, [&] {
    replicas = 3;
    group_type = "cluster/disperse";
    group_options = {{"redundancy", "1"}};
    PathClient user = client();
    ASSERT_TRUE(user.mkdir("d"));
    const std::string first = "d/" + name_on(0, "d", "first"), name = name_on(3, "d", "name");
    ASSERT_TRUE(user.make_file(first, "x") && user.rename(first, "d/" + name));
    this_fiber::sleep_for(3s);
    for (const std::size_t brick : {3U, 4U, 5U})
      std::filesystem::remove(on_brick(brick, "d/" + name));
    PathClient other = client();
    EXPECT_EQ(other.list("d"), std::vector{name});
    EXPECT_TRUE(other.stat("d/" + name));
  });
}

/// Another client has created the file after the caller's lookup, and before the ranges changed.
TEST_F(HiddenFiles, AMkdirFindsAFileThatWasPlacedByEarlierRanges) {
  with(2, [&] {
    PathClient user = client();
    EXPECT_TRUE(user.mkdir("d"));
    const std::array names = {"d/" + name_on(0, "d", "single"), "d/" + name_on(0, "d", "linked")};
    EXPECT_TRUE(user.make_file(names[0], "content"));
    EXPECT_TRUE(user.make_file(names[1], "content"));
    EXPECT_TRUE(user.link(names[1], "other"));
    const std::array ranges = {*range_on(1, "d"), *range_on(0, "d")};
    for (const std::size_t brick : {0, 1}) {
      Range range = ranges[brick];
      range.commit = Range::changed;
      const std::string bytes = range.bytes();
      EXPECT_EQ(::setxattr(on_brick(brick, "d").c_str(), "trusted.glusterfs.dht", bytes.data(),
                           bytes.size(), 0),
                0);
    }
    for (const std::string& name : names) {
      const auto made = client().mkdir(name);
      EXPECT_TRUE(!made && made.error() == Errno::exist) << name;
      EXPECT_EQ(user.content(name).value_or("nothing"), "content") << name;
    }
  });
}

}  // namespace
}  // namespace ashlar::distribute
