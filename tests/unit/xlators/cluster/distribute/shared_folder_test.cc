// Several clients make and remove the same directories at once, as jobs do that share a "_temporary" folder. All bricks are up.
#include "tests/unit/xlators/cluster/distribute/volume_test.h"

namespace ashlar::distribute {
namespace {

class SharedFolder : public VolumeTest {
 public:
  /// Any error must be one that tells of another client that was quicker.
  template <class R>
  static bool attempt(const char* what, const R& outcome) {
    constexpr std::array expected = {Errno::noent, Errno::exist, Errno::notempty, Errno::stale};
    EXPECT_TRUE(outcome || std::ranges::count(expected, outcome.error().code) > 0)
        << what << ": " << describe(outcome.error());
    return outcome.has_value();
  }
  /// As a mount does, which knows the directory from an earlier lookup.
  static Result<Rmdir::Reply> remove(PathClient& user, const std::string& path) {
    TRY(Loc loc, user.loc_of(path));
    TRY(const Lookup::Reply found, user.send(Lookup{.loc = loc}));
    loc.inode = user.inode(found.stat);
    if (user.draw(2) == 0) TRY_VOID(user.send(Lookup{.loc = Loc::of(loc.inode)}));
    return user.send(Rmdir{.loc = loc});
  }
  void job(PathClient user, int number) {
    for (int round = 0; round < 15; ++round) {
      const std::string part = "part-" + std::to_string(number) + "-" + std::to_string(round);
      attempt("mkdir", user.mkdir("t"));
      attempt("mkdir", user.mkdir("t/0"));
      if (user.draw(3) == 0 && attempt("create", user.make_file("t/0/" + part, part))) {
        const auto renamed = user.rename("t/0/" + part, part);
        EXPECT_TRUE(renamed) << part << ": " << describe(renamed.error());
        finished.push_back(part);
      }
      attempt("rmdir", remove(user, "t/0"));
      attempt("rmdir", remove(user, "t"));
    }
  }
  void share(std::size_t groups, std::size_t bricks_each) {
    replicas = bricks_each;
    const auto body = [&] {
      const std::array users = {client(), client(), client()};
      Nursery jobs;
      for (int number = 0; number < 3; ++number)
        jobs.spawn([&, number] { job(users[number], number); });
      // Now and then a message takes many times as long as others, as on busy processors.
      Nursery weather;
      weather.spawn([&] {
        while (this_fiber::sleep_for(std::chrono::microseconds(50)) != Wake::canceled)
          network->faults.delay_max =
              std::chrono::microseconds(lane->random() % 8 == 0 ? 4000 : 60);
      });
      jobs.join();
      weather.close();
      PathClient reader = client();
      for (const std::string& part : finished) EXPECT_EQ(reader.content(part).value_or(""), part);
    };
    with(groups * bricks_each, body, static_cast<std::uint64_t>(GetParam()));
  }

  std::vector<std::string> finished;
};

INSTANTIATE_TEST_SUITE_P(Seeds, SharedFolder, testing::Range(1, 26));

TEST_P(SharedFolder, OnPlainBricks) { share(3, 1); }

TEST_P(SharedFolder, OnThreeCopies) {
  group_options = {{"quorum-type", "auto"}};
  share(1, 3);
}

TEST_P(SharedFolder, OnCopiesWithAnArbiter) {
  group_options = {{"quorum-type", "auto"}, {"arbiter-count", "1"}};
  share(1, 3);
}

TEST_P(SharedFolder, OnGroupsOfCopies) {
  group_options = {{"quorum-type", "auto"}};
  share(2, 3);
}

TEST_P(SharedFolder, OnFragments) {
  group_type = "cluster/disperse";
  group_options = {{"redundancy", "1"}};
  share(1, 3);
}

}  // namespace
}  // namespace ashlar::distribute
