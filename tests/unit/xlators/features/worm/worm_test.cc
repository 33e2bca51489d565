#include <fcntl.h>

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

class WormTest : public XlatorTest {
 public:
  void with_worm(const char* value, std::function<void()> body) {
    with(built_module("features/worm"), {{"worm", value}}, std::move(body));
  }
  /// The code of the reply; nosys means that the fop reached the child, which has no script.
  template <class F>
  Errno outcome(F op, std::int32_t pid = 100) {
    Call call{.pid = pid};
    return send(call, std::move(op)).error().code;
  }
};

TEST_F(WormTest, KeepsFilesAsTheyWereMade) {
  with_worm("on", [&] {
    EXPECT_EQ(outcome(Unlink{}), Errno::rofs);
    EXPECT_EQ(outcome(Rename{}), Errno::rofs);
    EXPECT_EQ(outcome(Link{}), Errno::rofs);
    EXPECT_EQ(outcome(Truncate{}), Errno::rofs);
    EXPECT_EQ(outcome(Open{.flags = O_WRONLY}), Errno::rofs);
    EXPECT_EQ(outcome(Open{.flags = O_RDONLY | O_TRUNC}), Errno::rofs);
    EXPECT_EQ(outcome(Write{.fd = Fd::anonymous(inode(9), O_RDWR)}), Errno::rofs);
    EXPECT_TRUE(child->seen.empty());
  });
}

TEST_F(WormTest, LetsFilesBeMadeAndRead) {
  with_worm("on", [&] {
    EXPECT_EQ(outcome(Create{.flags = O_WRONLY}), Errno::nosys);
    EXPECT_EQ(outcome(Write{.fd = FdPtr(new Fd(inode(9), O_WRONLY))}), Errno::nosys);
    EXPECT_EQ(outcome(Open{.flags = O_RDONLY}), Errno::nosys);
    EXPECT_EQ(outcome(Mkdir{}), Errno::nosys);
  });
}

TEST_F(WormTest, CreationDoesNotOpenAnExistingFileForWriting) {
  with_worm("on", [&] {
    child->on<Create>([](Call&, Create& op) -> Result<Create::Reply> {
      return fail(op.flags & O_EXCL ? Errno::exist : Errno::nosys);
    });
    child->on<Put>([](Call&, Put& op) -> Result<Put::Reply> {
      return fail(op.flag & O_EXCL ? Errno::exist : Errno::nosys);
    });
    EXPECT_EQ(outcome(Create{.flags = O_CREAT | O_WRONLY}), Errno::rofs);
    EXPECT_EQ(outcome(Create{.flags = O_CREAT | O_RDONLY | O_TRUNC}), Errno::rofs);
    EXPECT_EQ(outcome(Put{}), Errno::rofs);
    EXPECT_EQ(outcome(Create{.flags = O_CREAT | O_WRONLY | O_EXCL}), Errno::exist);
    EXPECT_EQ(outcome(Create{.flags = O_CREAT | O_RDONLY}), Errno::nosys);
    EXPECT_EQ(outcome(Create{.flags = O_CREAT | O_WRONLY}, pids::self_heal), Errno::nosys);
  });
}

TEST_F(WormTest, CopiesOnlyIntoTheDescriptorThatCreatedTheFile) {
  with_worm("on", [&] {
    EXPECT_EQ(outcome(CopyFileRange{.to = Fd::anonymous(inode(9), O_RDWR)}), Errno::rofs);
    EXPECT_EQ(outcome(CopyFileRange{.to = FdPtr(new Fd(inode(9), O_WRONLY))}), Errno::nosys);
  });
}

TEST_F(WormTest, BindsNeitherInternalCallersNorAnybodyWhileOff) {
  with_worm("on", [&] { EXPECT_EQ(outcome(Unlink{}, pids::self_heal), Errno::nosys); });
  with_worm("off", [&] { EXPECT_EQ(outcome(Unlink{}), Errno::nosys); });
}

TEST_F(WormTest, HonorsRetentionThatGlusterFsHasRecorded) {
  with(built_module("features/worm"), {{"worm-file-level", "on"}}, [&] {
    const auto unlink = [&](const char* state, std::int64_t left_s) {
      child->on<Lookup>([&](Call&, Lookup&) -> Result<Lookup::Reply> {
        Lookup::Reply reply{.stat = {.atime = {lane.wall_time().sec + left_s}, .mode = S_IFREG}};
        reply.xdata.set_text(DictKey("trusted.reten_state"), state);
        return reply;
      });
      return outcome(Unlink{.loc = Loc::of(inode(8, S_IFDIR), "file")});
    };
    EXPECT_EQ(unlink("3/120/180", 1), Errno::rofs);
    EXPECT_EQ(unlink("3/120/180", 0), Errno::nosys);
    EXPECT_EQ(unlink("1/0/0", 1), Errno::nosys);
    EXPECT_EQ(unlink("5/0/0", -1), Errno::rofs);  // a legal hold
    EXPECT_EQ(unlink("3/", -1), Errno::io);
  });
}

}  // namespace
}  // namespace ashlar
