// The work for a lock, a close and a reconnection does not grow with the other open files.
#include <vector>

#include "tests/unit/xlators/features/locks/locked_volume.h"

namespace ashlar::delegation_test {
namespace {

class ManyFilesTest : public LockedVolumeTest {
 public:
  static constexpr std::size_t file_count = 40;

  /// The fds that the connection to the first brick visits.
  static std::uint64_t visits_of(const App& app, BodyRef<> work) {
    const auto total = [&] { return dumped(app, "v-client-0-below", "fds-visited"); };
    const std::uint64_t first = total(), before = total();
    work();
    return total() - before - (before - first);  // a dump visits all fds itself
  }
  static std::vector<FdPtr> lock_other_files(App& app) {
    std::vector<FdPtr> fds;
    while (fds.size() < file_count) {
      const Loc name = app.name("other" + std::to_string(fds.size()));
      fds.push_back(app.send(Create{.loc = name, .flags = O_RDWR | O_CREAT, .mode = 0600}).fd);
      app.send(Lk{.fd = fds.back(), .cmd = LockCmd::setlk, .flock = {.type = Flock::write}});
      app.write(fds.back(), "x");
    }
    return fds;
  }
};

TEST_F(ManyFilesTest, ALockAndACloseVisitOnlyTheLockersOfTheirFile) {
  run_with_file("replica3", [&](App& a, App&) {
    const std::vector<FdPtr> others = lock_other_files(a);
    std::vector<Locker> readers;
    while (readers.size() < file_count) readers.emplace_back(a, 9);
    Locker locker(a, 7);
    EXPECT_LE(visits_of(a,
                        [&] {
                          for (int round = 0; round < 2; ++round) {
                            EXPECT_EQ(locker.set(Flock::write), Errno::ok);
                            EXPECT_EQ(locker.set(Flock::unlock), Errno::ok);
                          }
                          EXPECT_TRUE(locker.attempt(Flush{}));
                        }),
              file_count / 2);
    EXPECT_EQ(dumped(a, "v-write-behind", "unwritten_files"), 0U);
  });
}

TEST_F(ManyFilesTest, AReconnectionVisitsEachFdAFewTimes) {
  run_with_file("replica3", [&](App& a, App&) {
    const std::vector<FdPtr> fds = lock_other_files(a);
    EXPECT_LE(visits_of(a,
                        [&] {
                          stop_brick(0);
                          this_fiber::sleep_for(5s);
                          start_brick(0);
                          this_fiber::sleep_for(20s);
                          for (const FdPtr& fd : fds) {
                            a.write(fd, "y");
                            a.send(Flush{.fd = fd});
                          }
                        }),
              10 * file_count);
  });
}

}  // namespace
}  // namespace ashlar::delegation_test
