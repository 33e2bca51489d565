// The time after add-brick: some clients know of the new brick, others not yet, and nobody has run a rebalance.
#include "tests/unit/xlators/cluster/distribute/volume_test.h"

namespace ashlar::distribute {
namespace {

using namespace std::chrono_literals;

class NewBrick : public VolumeTest {
 public:
  static constexpr std::size_t added = 2;

  /// A client that does not know of the new brick has removed "p/d" and "p/d/sub", which that has copies of.
  PathClient remove_unawares() {
    PathClient unaware = client({0, 1});
    for (const char* path : {"p", "p/d", "p/d/sub"}) EXPECT_TRUE(unaware.mkdir(path));
    EXPECT_TRUE(client().stat("p/d/sub"));
    for (const char* path : {"p/d/sub", "p/d"}) EXPECT_TRUE(unaware.rmdir(path));
    EXPECT_TRUE(is_on(added, "p/d/sub"));
    return unaware;
  }
  /// As in a volume that has never been rebalanced: clients ask only where a name hashes to.
  void believe_misses() { dht_options = {{"lookup-optimize", "off"}, {"lookup-unhashed", "off"}}; }
  template <class R>
  static Errno error_of(const Result<R>& outcome) {
    return outcome ? Errno{} : outcome.error().code;
  }
};

TEST_F(NewBrick, ADirectoryThatWasRemovedUnawaresDoesNotComeBack) {
  dht_options = {{"lookup-optimize", "off"}};
  with(3, [&] {
    remove_unawares();
    EXPECT_EQ(error_of(client().stat("p/d")), Errno::noent);
    for (std::size_t brick = 0; brick < 3; ++brick) EXPECT_FALSE(is_on(brick, "p/d")) << brick;
  });
}

TEST_F(NewBrick, ItIsNotShownWhileABrickIsAway) {
  dht_options = {{"lookup-optimize", "off"}};
  with(3, [&] {
    remove_unawares();
    bricks[1 - hashed("p", "d")]->stop();
    EXPECT_EQ(error_of(client().stat("p/d")), Errno::notconn);
    EXPECT_TRUE(is_on(added, "p/d"));
  });
}

TEST_F(NewBrick, ItsParentCanBeRemoved) {
  with(3, [&] {
    remove_unawares();
    EXPECT_EQ(error_of(client().rmdir("p")), Errno{});
    EXPECT_FALSE(is_on(added, "p"));
  });
}

TEST_F(NewBrick, ItMakesWayForAnotherDirectory) {
  with(3, [&] {
    ASSERT_TRUE(remove_unawares().mkdir("p/d"));
    PathClient user = client();
    EXPECT_EQ(error_of(user.rename("p/d", "p/e")), Errno{});
    EXPECT_TRUE(is_on(added, "p/e"));
    EXPECT_EQ(error_of(user.stat("p/e/sub")), Errno::noent);
  });
}

TEST_F(NewBrick, ItMakesWayForAFile) {
  with(3, [&] {
    PathClient unaware = remove_unawares();
    const std::string elsewhere = "p/" + name_on(1 - hashed("p", "d"), "p", "f");
    ASSERT_TRUE(unaware.make_file(elsewhere, "data"));
    ASSERT_TRUE(unaware.rename(elsewhere, "p/d"));
    EXPECT_EQ(error_of(client().unlink("p/d")), Errno{});
    EXPECT_FALSE(is_on(added, "p/d"));
  });
}

TEST_F(NewBrick, ItMakesWayForARename) {
  believe_misses();
  with(3, [&] {
    remove_unawares();
    PathClient user = client();
    ASSERT_TRUE(user.mkdir("p/e"));
    EXPECT_EQ(error_of(user.rename("p/e", "p/d")), Errno{});
    EXPECT_FALSE(is_on(added, "p/d/sub"));
  });
}

TEST_F(NewBrick, ACopyWithAFileInItIsKept) {
  dht_options = {{"lookup-optimize", "off"}};
  with(3, [&] {
    remove_unawares();
    ASSERT_EQ(::mknod(on_brick(added, "p/d/sub/file").c_str(), S_IFREG | 0644, 0), 0);
    EXPECT_TRUE(client().stat("p/d"));
    EXPECT_TRUE(is_on(added, "p/d/sub/file"));
  });
}

TEST_F(NewBrick, ItsRootIsHealedBeforeTheFirstChangeWhenItComesLate) {
  with(3, [&] {
    PathClient unaware = client({0, 1});
    ASSERT_TRUE(unaware.send(Setattr{
        .loc = Loc::of(unaware.root()), .stbuf = {.mode = 01777}, .valid = setattr_valid::mode}));
    ASSERT_TRUE(unaware.mkdir("d"));
    bricks[added]->stop();
    PathClient user = client();
    bricks[added]->start();
    this_fiber::sleep_for(10s);
    ASSERT_TRUE(user.rmdir("d"));
    EXPECT_EQ(std::filesystem::status(on_brick(added, "")).permissions(),
              std::filesystem::perms(01777));
  });
}

}  // namespace
}  // namespace ashlar::distribute
