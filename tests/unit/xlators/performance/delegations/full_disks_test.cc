// A mkdir reaches too few bricks of a set, and full disks get in the way of the heal of its name.
#include <functional>
#include <string>
#include <vector>

#include "tapped_volume.h"

namespace ashlar::delegation_test {
namespace {

class PartialMkdirTest : public TappedVolumeTest, public testing::WithParamInterface<const char*> {
 public:
  /// The disk of brick 1 is full, and the mkdirs lose their connections to brick 2, or to more.
  void after_mkdirs(const std::function<void(App& app)>& body) {
    run(GetParam(), [&] {
      App app = mount("app", "off");
      const std::size_t last = volume.disperse > 0 ? 3 : 2;
      for (std::size_t brick = 1; brick <= last; ++brick) {
        tap(app, brick).failing_fop = Mkdir::name;
        tap(app, brick).failure = brick == 1 ? Errno::nospc : Errno::notconn;
      }
      for (const std::string& name : names_) {
        const auto reply = app.attempt(Mkdir{.loc = app.name(name), .mode = 0755});
        if (reply)
          made.push_back(name);
        else
          errors.push_back(reply.error());
      }
      ASSERT_LT(made.size(), names_.size());
      for (std::size_t brick = 2; brick <= last; ++brick) tap(app, brick).failing_fop = {};
      this_fiber::sleep_for(3s);
      body(app);
    });
  }
  /// Each name is absent, or is a directory in which fops succeed or fail with `allowed`.
  void expect_usable_or_absent(App& app, Errno allowed) {
    for (const std::string& name : names_) {
      const auto expect = [&](const char* fop, const auto& reply) {
        EXPECT_TRUE(reply || reply.error() == allowed)
            << fop << " " << name << ": " << describe(reply.error());
      };
      const auto found = app.attempt(Lookup{.loc = app.name(name)});
      if (!found && found.error() == Errno::noent) continue;
      expect("lookup", found);
      if (!found) continue;
      const InodePtr directory = app.inode(found->stat);
      expect("stat", app.attempt(Stat{.loc = Loc::of(directory)}));
      expect("opendir", app.attempt(Opendir{.loc = Loc::of(directory)}));
      for (const std::string& file : names_)
        expect("create", app.attempt(Create{.loc = Loc::of(directory, file), .mode = 0644}));
    }
  }

  Names made;
  std::vector<Error> errors;

 private:
  const Names names_ = {"a", "b", "c", "d"};
};
INSTANTIATE_TEST_SUITE_P(Layouts, PartialMkdirTest, testing::Values("replica3", "2x3", "4+2"));

TEST_P(PartialMkdirTest, AFailedMkdirIsRolledBack) {
  after_mkdirs([&](App& app) {
    for (const Error& error : errors) EXPECT_EQ(error.code, Errno::nospc);
    for (const std::string name : {"a", "b", "c", "d"})
      EXPECT_EQ(app.error_of(name), std::ranges::count(made, name) > 0 ? Errno::ok : Errno::noent);
  });
}

TEST_P(PartialMkdirTest, WithoutRecordsTheErrorSaysThatTheOutcomeIsUnknown) {
  volume.options["debug.name-records"] = "off";
  after_mkdirs([&](App&) {
    for (const Error& error : errors)
      EXPECT_TRUE(error == Errno::notconn || error == Errno::io) << describe(error);
  });
}

/// On the dispersed volume, more bricks have failed than its redundancy covers.
TEST_P(PartialMkdirTest, AFullReplicaDoesNotKeepTheDirectoryFromAnother) {
  after_mkdirs([&](App& app) {
    expect_usable_or_absent(app, volume.disperse > 0 ? Errno::nospc : Errno::ok);
  });
}

TEST_P(PartialMkdirTest, WithTwoFullDisksNoLookupReturnsAnUnusableDirectory) {
  after_mkdirs([&](App& app) {
    tap(app, 2).failing_fop = Mkdir::name;
    tap(app, 2).failure = Errno::nospc;
    expect_usable_or_absent(app, Errno::nospc);
    for (const std::size_t brick : {1U, 2U}) tap(app, brick).failing_fop = {};
    expect_usable_or_absent(app, Errno::ok);
  });
}

using FullSetTest = PartialMkdirTest;
INSTANTIATE_TEST_SUITE_P(Layouts, FullSetTest, testing::Values("2x3"));

TEST_P(FullSetTest, ADirectoryWhoseMkdirHasSucceededCanBeRemoved) {
  after_mkdirs([&](App& app) {
    tap(app, 2).failing_fop = Mkdir::name;
    tap(app, 2).failure = Errno::nospc;
    ASSERT_FALSE(made.empty());
    for (const std::string& name : made) {
      app.send(Rmdir{.loc = app.name(name)});
      EXPECT_EQ(app.error_of(name), Errno::noent);
    }
    for (const std::size_t brick : {1U, 2U}) tap(app, brick).failing_fop = {};
    for (const std::string& name : made) EXPECT_EQ(app.error_of(name), Errno::noent);
    for (const DirEntry& entry : app.list(app.root()))
      EXPECT_EQ(std::ranges::count(made, entry.name), 0);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
