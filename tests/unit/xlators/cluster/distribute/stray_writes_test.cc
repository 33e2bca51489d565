// Writes that reach a linkto file, and names that one replica of a linkto file has kept.
#include <chrono>
#include <filesystem>
#include <string>

#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

class StrayWrites : public MoveTest {
 public:
  /// Returns a file that `writer` has last seen on the first subvolume, which has its linkto file
  /// now. Another client has migrated it to the second one.
  InodePtr migrate_unnoticed(PathClient& writer, const std::string& name) {
    EXPECT_TRUE(writer.make_file(name, "old"));
    InodePtr file = writer.inode(writer.stat(name).value());
    this_fiber::sleep_for(std::chrono::seconds(3));
    PathClient mover = client();
    const std::string away = name_on(replicas, "", "away");
    EXPECT_TRUE(mover.rename(name, away));
    EXPECT_TRUE(move(mover, graph_of_last_client(), away));
    EXPECT_TRUE(mover.rename(away, name));
    EXPECT_TRUE(is_linkto_on(0, name));
    return file;
  }
  void set_on(std::size_t brick, const std::string& name, const char* key, std::string_view value) {
    EXPECT_EQ(::setxattr(on_brick(brick, name).c_str(), key, value.data(), value.size(), 0), 0);
  }
};

TEST_F(StrayWrites, AWriteGoesToTheFileAndNotToItsLinktoFile) {
  for (const std::size_t count : {1U, 3U}) {
    replicas = count;
    with(2 * count, [&] {
      PathClient writer = client();
      const std::string name = name_on(0, "", "f");
      EXPECT_TRUE(writer.write(Fd::anonymous(migrate_unnoticed(writer, name), O_RDWR), 3, "new"));
      EXPECT_EQ(std::filesystem::file_size(on_brick(0, name)), 0U);
      EXPECT_EQ(client().content(name).value_or(""), "oldnew");
    });
  }
}

TEST_F(StrayWrites, TheFragmentsOfALinktoFileKeepTheirVersionAndSize) {
  replicas = 3;
  group_type = "cluster/disperse";
  group_options = {{"redundancy", "1"}};
  with(6, [&] {
    PathClient writer = client();
    const std::string name = name_on(0, "", "f");
    const InodePtr file = migrate_unnoticed(writer, name);
    const std::string version = xattr_on(0, name, "trusted.ec.version");
    EXPECT_TRUE(writer.write(Fd::anonymous(file, O_RDWR), 3, "new"));
    EXPECT_EQ(std::filesystem::file_size(on_brick(0, name)), 0U);
    EXPECT_EQ(xattr_on(0, name, "trusted.ec.version"), version);
    EXPECT_EQ(client().content(name).value_or(""), "oldnew");
  });
}

TEST_F(StrayWrites, AnAppendIsRepeatedOnceIfTwoOfThreeReplicasAreDisposable) {
  replicas = 3;
  with(6, [&] {
    PathClient writer = client();
    const std::string name = name_on(0, "", "f");
    const InodePtr file = migrate_unnoticed(writer, name);
    for (const std::size_t brick : {0U, 1U, 2U})
      set_on(brick, name, "trusted.glusterfs.dht.move", brick < 2 ? "x" : "s 0644");
    const auto opened = writer.send(Open{.loc = Loc::of(file), .flags = O_RDWR | O_APPEND});
    EXPECT_TRUE(writer.write(opened.value().fd, 0, "new"));
    EXPECT_EQ(std::filesystem::file_size(on_brick(0, name)), 0U);
    EXPECT_EQ(client().content(name).value_or(""), "oldnew");
  });
}

TEST_F(StrayWrites, AReplicaThatIsStillALinktoFileIsBlamedForTheWrite) {
  replicas = 3;
  with(6, [&] {
    PathClient writer = client();
    const std::string name = name_on(0, "", "f");
    const FdPtr fd = writer.create(name).value().fd;
    set_on(2, name, "trusted.glusterfs.dht.linkto", "elsewhere");
    ASSERT_EQ(::chmod(on_brick(2, name).c_str(), 01000), 0);
    EXPECT_TRUE(writer.write(fd, 0, "new"));
    EXPECT_NE(xattr_on(0, name, "trusted.afr.vol-client-2").find_first_not_of('\0'),
              std::string::npos);
  });
}

TEST_F(StrayWrites, AFileDoesNotMigrateWhileOneReplicaOfTheTargetHasASurplusName) {
  replicas = 3;
  with(6, [&] {
    PathClient user = client();
    const File file = make(user, "data", 0, 3);
    for (const std::size_t brick : {3U, 4U, 5U}) {
      std::filesystem::create_hard_link(on_brick(brick, file.name), on_brick(brick, "deleted"));
      EXPECT_FALSE(move(user, graph_of_last_client(), file.name)) << brick;
      std::filesystem::remove(on_brick(brick, "deleted"));
    }
    EXPECT_TRUE(move(user, graph_of_last_client(), file.name));
    EXPECT_TRUE(is_data_on(3, file.name));
  });
}

}  // namespace
}  // namespace ashlar::distribute
