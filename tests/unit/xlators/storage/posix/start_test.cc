#include "core/statedump.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace ashlar::posix {
namespace {

constexpr const char* volume = "fc7ae459-0584-4374-86a6-5a7a0b165d12";

class PosixStartTest : public PosixTest {
 public:
  void own_by(const Gfid& volume_id) {
    ASSERT_EQ(
        ::setxattr(brick.c_str(), "trusted.glusterfs.volume-id", volume_id.bytes.data(), 16, 0), 0);
  }
  void expect_refusal(Errno code, std::string_view words) {
    const Error error = refused();
    EXPECT_EQ(error.code, code);
    EXPECT_NE(error.detail.find(words), std::string::npos) << error.detail;
    EXPECT_NE(error.detail.find(brick), std::string::npos) << "names the brick: " << error.detail;
  }
};

TEST_F(PosixStartTest, AFreshDirectoryBecomesABrick) {
  serve([&] { EXPECT_EQ(must(Lookup{.loc = Loc::of(root())}).stat.ino, 1u); });
  EXPECT_EQ(xattr(brick, "trusted.gfid"), bytes_of(Gfid::root()));
  EXPECT_EQ(link_text(handle(Gfid::root())), "../../..");
  EXPECT_EQ(stat_of(brick + "/.glusterfs/ff").st_mode, mode_t{S_IFDIR | 0700});
  EXPECT_EQ(stat_of(brick + "/.glusterfs/unlink").st_mode, mode_t{S_IFDIR | 0600});
  EXPECT_EQ(stat_of(brick + "/.glusterfs/landfill").st_mode, mode_t{S_IFDIR | 0755});
  ASSERT_FALSE(events.empty());
  EXPECT_TRUE(std::holds_alternative<ChildUp>(events[0]));
}

TEST_F(PosixStartTest, AMissingDirectoryIsRefused) {
  options["directory"] = brick + "/missing";
  expect_refusal(Errno::noent, "cannot open the brick directory");
  options.erase("directory");
  EXPECT_EQ(refused().code, Errno::inval);
}

TEST_F(PosixStartTest, TheVolumeIdMustBeTheBricks) {
  options["volume-id"] = volume;
  expect_refusal(Errno::nodata, "has no trusted.glusterfs.volume-id");
  own_by(Gfid::reserved(9));
  expect_refusal(Errno::inval, "belongs to volume 00000000-0000-0000-0000-000000000009");
  own_by(*Gfid::parse(volume));
  serve([] {});
  ::setxattr(brick.c_str(), "trusted.glusterfs.volume-id", "short", 5, 0);
  expect_refusal(Errno::inval, "not 16 bytes long");
  options["volume-id"] = "nonsense";
  EXPECT_EQ(refused().code, Errno::inval);
}

TEST_F(PosixStartTest, TheNameOfTheVolumeIdDecidesTheFormOfXattrs) {
  const std::string id = bytes_of(*Gfid::parse(volume));
  ASSERT_EQ(::setxattr(brick.c_str(), "user.t.glusterfs.volume-id", id.data(), id.size(), 0), 0);
  options["volume-id"] = volume;
  serve([] { EXPECT_FALSE(ServedXattrForm(XattrForm::trusted)); });
  EXPECT_EQ(xattr(brick, "user.t.gfid"), bytes_of(Gfid::root()));
  EXPECT_LT(::getxattr(brick.c_str(), "trusted.gfid", nullptr, 0), 0);
  options["xattr-form"] = "trusted";
  expect_refusal(Errno::inval, "has xattrs of the user form");
  options.erase("xattr-form");
  own_by(*Gfid::parse(volume));
  expect_refusal(Errno::inval, "has both");
  EXPECT_TRUE(ServedXattrForm(XattrForm::trusted));
}

TEST(BrickXattrNames, TheUserFormMapsOnlyTrustedNames) {
  const auto stored = [](XattrForm form, const std::string& name) {
    const StoredName mapped(form, name.c_str());
    return std::string(mapped ? mapped.c_str() : "reserved");
  };
  EXPECT_EQ(stored(XattrForm::user, "trusted.afr.dirty"), "user.t.afr.dirty");
  EXPECT_EQ(stored(XattrForm::user, "user.trusted.x"), "user.trusted.x");
  EXPECT_EQ(stored(XattrForm::user, "user.t.gfid"), "reserved");
  const std::string longest = "trusted." + std::string(247, 'x');
  EXPECT_EQ(stored(XattrForm::user, longest), "user.t." + std::string(247, 'x'));
  EXPECT_EQ(stored(XattrForm::user, longest + 'x'), longest + 'x');
  EXPECT_EQ(stored(XattrForm::trusted, "trusted.gfid"), "trusted.gfid");
  EXPECT_EQ(stored(XattrForm::trusted, "user.t.gfid"), "user.t.gfid");
  const std::vector<std::string> listed = {"user.t.gfid", "trusted.afr.old", "user.note"};
  EXPECT_EQ(visible_xattr_names(XattrForm::trusted, listed), listed);
  EXPECT_EQ(visible_xattr_names(XattrForm::user, listed),
            (std::vector<std::string>{"trusted.gfid", "user.note"}));
}

TEST_F(PosixStartTest, ADirectoryInsideABrickIsRefused) {
  ::setxattr(brick.c_str(), "trusted.gfid", std::string(16, 'x').data(), 16, 0);
  expect_refusal(Errno::inval, "inside another brick");
}

TEST_F(PosixStartTest, ARootHandleThatLeadsElsewhereIsRefused) {
  std::filesystem::create_directories(brick + "/.glusterfs/00/00");
  std::filesystem::create_directory_symlink("/", handle(Gfid::root()));
  expect_refusal(Errno::inval, "root handle");
}

TEST_F(PosixStartTest, FilesThatWereOpenAtTheLastStopAreRemoved) {
  serve([] {});
  std::filesystem::create_directories(brick + "/.glusterfs/unlink/a/b");
  ::close(::open((brick + "/.glusterfs/unlink/x").c_str(), O_CREAT, 0644));
  serve([] {});
  EXPECT_TRUE(std::filesystem::is_empty(brick + "/.glusterfs/unlink"));
}

TEST_F(PosixStartTest, TheOldLandfillMovesInsideUnlessItIsAUsers) {
  std::filesystem::create_directory(brick + "/.landfill");
  options["disable-landfill-purge"] = "on";
  serve([] {});
  EXPECT_FALSE(exists(brick + "/.landfill"));
  EXPECT_FALSE(std::filesystem::is_empty(brick + "/.glusterfs/landfill"));
  std::filesystem::create_directory(brick + "/.landfill");
  ::setxattr((brick + "/.landfill").c_str(), "trusted.gfid", std::string(16, 'x').data(), 16, 0);
  serve([] {});
  EXPECT_TRUE(exists(brick + "/.landfill"));
}

TEST_F(PosixStartTest, TheRootGetsItsOwner) {
  options["brick-uid"] = "36";
  options["brick-gid"] = "37";
  serve([] {});
  EXPECT_EQ(stat_of(brick).st_uid, 36u);
  EXPECT_EQ(stat_of(brick).st_gid, 37u);
}

TEST_F(PosixStartTest, WrongOptionsAreNamed) {
  const std::vector<std::pair<std::string, std::string>> wrong = {
      {"create-mask", "0888"},       {"reserve", "much"}, {"gfid2path-separator", "12345678"},
      {"brick-uid", "-2"},           {"ctime", "maybe"},  {"batch-fsync-mode", "sometimes"},
      {"force-create-mode", "01777"}};
  for (const auto& [name, value] : wrong) {
    const OptionMap saved = options;
    options[name] = value;
    const Error error = refused();
    EXPECT_EQ(error.code, Errno::inval) << name;
    EXPECT_NE(error.detail.find(name), std::string::npos) << error.detail;
    options = saved;
  }
}

TEST_F(PosixStartTest, OptionsChangeWhileItRuns) {
  serve([&] {
    GraphSpec spec = graph->spec();
    spec[0].options["create-mask"] = "0700";
    ASSERT_TRUE(graph->reconfigure(spec));
    create(root(), "f", 0666);
    EXPECT_EQ(stat_of(path("f")).st_mode & 07777u, 0600u);
    spec[0].options["directory"] = "/elsewhere";
    EXPECT_EQ(graph->reconfigure(spec).error().code, Errno::inval);
  });
}

TEST_F(PosixStartTest, TheHealthCheckWritesItsStamp) {
  options["health-check-interval"] = "1";
  serve([&] {
    for (int i = 0; i < 300 && !exists(brick + "/.glusterfs/health_check"); ++i)
      this_fiber::sleep_for(std::chrono::milliseconds(10));
    EXPECT_EQ(stat_of(brick + "/.glusterfs/health_check").st_size, 19);
  });
}

TEST_F(PosixStartTest, ABrokenDiskTakesTheBrickDown) {
  options["health-check-interval"] = "1";
  serve([&] {
    std::filesystem::create_directory(brick + "/.glusterfs/health_check");
    auto is_down = [&] {
      return std::ranges::any_of(
          events, [](const Event& e) { return std::holds_alternative<ChildDown>(e); });
    };
    for (int i = 0; i < 300 && !is_down(); ++i)
      this_fiber::sleep_for(std::chrono::milliseconds(10));
    EXPECT_TRUE(is_down());
  });
}

TEST_F(PosixStartTest, TheStatedumpTellsTheState) {
  serve([&] {
    create(root(), "f");
    StateDump dump;
    graph->dump(dump);
    EXPECT_NE(dump.text().find("[xlator.storage/posix.brick-posix]"), std::string::npos);
    EXPECT_NE(dump.text().find("base_path=" + brick), std::string::npos);
  });
}

}  // namespace
}  // namespace ashlar::posix
