// A directory has the same attributes in every reply, although its copies differ.
#include <sys/stat.h>

#include <array>

#include "tests/unit/xlators/cluster/distribute/volume_test.h"

namespace ashlar::distribute {
namespace {

class DirectoryAttributes : public VolumeTest {};

TEST_F(DirectoryAttributes, DoNotDependOnTheRequest) {
  for (const std::size_t newest : {std::size_t{0}, std::size_t{1}})
    with(2, [&] {
      PathClient user = client();
      const Loc directory = Loc::of(user.inode(user.mkdir("d").value().stat));
      const std::array<timespec, 2> times = {{{4'000'000'000, 0}, {4'000'000'000, 0}}};
      ASSERT_EQ(::utimensat(AT_FDCWD, on_brick(newest, "d").c_str(), times.data(), 0), 0);
      const Iatt changed =
          user.send(
                  Setattr{.loc = directory, .stbuf = {.mode = 0750}, .valid = setattr_valid::mode})
              .value()
              .poststat;
      const Iatt found = user.stat("d").value();
      EXPECT_EQ(found.mtime.sec, times[1].tv_sec);
      EXPECT_EQ(changed, found);
      EXPECT_EQ(user.send(Stat{.loc = directory}).value().stat, found);
      const FdPtr root = user.send(Opendir{.loc = Loc::of(user.root())}).value().fd;
      const auto listed = user.send(Readdirp{.fd = root, .size = 65536});
      for (const DirEntry& entry : listed.value().entries)
        EXPECT_TRUE(entry.name != "d" || !entry.stat.is_valid() || entry.stat == found);
    });
}

}  // namespace
}  // namespace ashlar::distribute
