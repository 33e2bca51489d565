// A file migrates to a subvolume that a client's graph does not have yet.
#include "tests/unit/xlators/cluster/distribute/move_test.h"

namespace ashlar::distribute {
namespace {

/// The parameter is the number of bricks that the old graph has, out of three.
class UnknownTarget : public MoveTest {
 public:
  PathClient old_client() { return GetParam() == 1 ? client({0}) : client({0, 1}); }
  /// Avoids a lookup by name, which would repair the layout for the old graph's bricks.
  static FdPtr open_by_gfid(PathClient& user, const File& file) {
    const InodePtr inode = user.inode(Iatt{.gfid = file.gfid, .mode = S_IFREG});
    const auto opened = user.send(Open{.loc = Loc::of(inode), .flags = O_RDWR});
    EXPECT_TRUE(opened);
    return opened ? opened->fd : FdPtr();
  }
};

INSTANTIATE_TEST_SUITE_P(Graphs, UnknownTarget, testing::Values(1, 2));

TEST_P(UnknownTarget, ARetiredSourceAcceptsNoWriteAndServesNoRead) {
  with(3, [&] {
    PathClient other = client();
    const File file = make(other, "old", 0, 2);
    PathClient user = old_client();
    const FdPtr fd = open_by_gfid(user, file);
    for (const std::string_view role : {"s 0640", "x"}) {
      mark(0, file, role, "vol-client-2");
      ASSERT_EQ(::chmod(on_brick(0, file.name).c_str(), linkto_bits), 0);
      EXPECT_FALSE(user.write(fd, 0, "new")) << role;
      EXPECT_FALSE(user.read(fd, 0, 3)) << role;
      EXPECT_FALSE(user.send(Ftruncate{.fd = fd, .offset = 1})) << role;
    }
  });
}

TEST_P(UnknownTarget, AWriteCancelsTheMigration) {
  with(3, [&] {
    PathClient other = client();
    const File file = make(other, "old", 0, 2);
    PathClient user = old_client();
    const FdPtr fd = open_by_gfid(user, file);
    mark(0, file, "s 0640", "vol-client-2");
    EXPECT_TRUE(user.write(fd, 0, "new"));
    EXPECT_EQ(std::filesystem::status(on_brick(0, file.name)).permissions(),
              static_cast<std::filesystem::perms>(0640));
  });
}

TEST_P(UnknownTarget, AFileMayHaveTheModesOfAMigrationAsItsOwn) {
  with(3, [&] {
    PathClient other = client();
    const File file = make(other, "old", 0, 2);
    PathClient user = old_client();
    const FdPtr fd = open_by_gfid(user, file);
    for (const std::uint32_t mode : {linkto_bits, migration_bits | 0640}) {
      ASSERT_EQ(::chmod(on_brick(0, file.name).c_str(), mode), 0);
      EXPECT_TRUE(user.write(fd, 0, "new"));
      EXPECT_EQ(user.read(fd, 0, 3).value_or(""), "new");
    }
  });
}

}  // namespace
}  // namespace ashlar::distribute
