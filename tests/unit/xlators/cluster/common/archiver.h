// A client that sends the fops of tar and chmod, and the volumes to try it on.
#pragma once

#include <fcntl.h>

#include <chrono>
#include <cstdint>
#include <string>

#include "tests/unit/xlators/cluster/common/group_test.h"

namespace ashlar {

inline SimGroup::Plan with_new_files(SimGroup::Plan plan) {
  plan.has_times = true;
  plan.above = {"performance/write-behind", "performance/new-files"};
  return plan;
}

class Archiver : public GroupClient {
 public:
  using GroupClient::GroupClient;
  static constexpr FileTime mtime{.sec = 1'000'000, .nsec = 7};
  static constexpr std::uint32_t user = 500, mode = 0640;

  Result<Setattr::Reply> chmod(const InodePtr& object, std::uint32_t bits) {
    return send(
        Setattr{.loc = Loc::of(object), .stbuf = {.mode = bits}, .valid = setattr_valid::mode});
  }
  /// Sets the time, the owner and the mode one after another. Returns the last reply.
  Iatt restore_attributes(const InodePtr& object) {
    const Iatt wanted{.mtime = mtime, .uid = user, .gid = user};
    for (const std::uint32_t valid :
         {setattr_valid::mtime, setattr_valid::uid | setattr_valid::gid})
      EXPECT_TRUE(send(Setattr{.loc = Loc::of(object), .stbuf = wanted, .valid = valid}));
    const auto last = chmod(object, mode);
    EXPECT_TRUE(last);
    return last ? last->poststat : Iatt{};
  }
  /// Creates a file with the content "content", and leaves it open.
  FdPtr begin_file(const InodePtr& parent, const std::string& name) {
    EXPECT_FALSE(lookup(parent, name));
    const auto made = create(parent, name, O_WRONLY | O_EXCL);
    EXPECT_TRUE(made && write(made->fd, 0, "con") && write(made->fd, 3, "tent")) << name;
    return made ? made->fd : FdPtr();
  }
  InodePtr extract(const InodePtr& parent, const std::string& name) {
    const FdPtr fd = begin_file(parent, name);
    restore_attributes(fd->inode());
    EXPECT_TRUE(send(Flush{.fd = fd}));
    return fd->inode();
  }
  /// Lets the client learn what the bricks support, and that files get attributes.
  void warm_up() {
    this_fiber::sleep_for(std::chrono::seconds(1));
    for (const char* name : {"w1", "w2", "w3", "w4", "w5", "w6", "w7", "w8"})
      EXPECT_TRUE(chmod(extract(root(), name), mode));
    this_fiber::sleep_for(std::chrono::seconds(3));
  }
  void expect_extracted(const InodePtr& parent, const std::string& name) {
    const auto found = lookup(parent, name);
    ASSERT_TRUE(found) << name;
    EXPECT_EQ(found->stat.mode, S_IFREG | mode);
    EXPECT_EQ(found->stat.uid, user);
    EXPECT_EQ(found->stat.mtime, mtime);
    EXPECT_EQ(content(parent, name).value_or("?"), "content");
  }
};

}  // namespace ashlar
