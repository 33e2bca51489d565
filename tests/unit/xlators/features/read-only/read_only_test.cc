#include <fcntl.h>

#include "tests/unit/xlators/xlator_test.h"

namespace ashlar {
namespace {

class ReadOnlyTest : public XlatorTest {
 public:
  void with_read_only(const char* value, std::function<void()> body) {
    with(built_module("features/read-only"), {{"read-only", value}}, std::move(body));
  }
  /// The code of the reply; nosys means that the fop reached the child, which has no script.
  template <class F>
  Errno outcome(F op, std::int32_t pid = 100) {
    Call call{.pid = pid};
    return send(call, std::move(op)).error().code;
  }
};

TEST_F(ReadOnlyTest, PassesEverythingWhileOff) {
  with_read_only("off", [&] {
    EXPECT_EQ(outcome(Write{}), Errno::nosys);
    EXPECT_EQ(outcome(Unlink{}), Errno::nosys);
  });
}

TEST_F(ReadOnlyTest, RefusesChangesOfNamesDataAndAttributes) {
  with_read_only("on", [&] {
    EXPECT_EQ(outcome(Create{}), Errno::rofs);
    EXPECT_EQ(outcome(Mkdir{}), Errno::rofs);
    EXPECT_EQ(outcome(Rename{}), Errno::rofs);
    EXPECT_EQ(outcome(Put{}), Errno::rofs);
    EXPECT_EQ(outcome(Write{}), Errno::rofs);
    EXPECT_EQ(outcome(Truncate{}), Errno::rofs);
    EXPECT_EQ(outcome(Setattr{}), Errno::rofs);
    EXPECT_EQ(outcome(Fsetxattr{}), Errno::rofs);
    EXPECT_EQ(outcome(CopyFileRange{}), Errno::rofs);
    EXPECT_TRUE(child->seen.empty());
  });
}

TEST_F(ReadOnlyTest, PassesReadsAndLocks) {
  with_read_only("on", [&] {
    EXPECT_EQ(outcome(Lookup{}), Errno::nosys);
    EXPECT_EQ(outcome(Read{}), Errno::nosys);
    EXPECT_EQ(outcome(Inodelk{}), Errno::nosys);
    EXPECT_EQ(outcome(Flush{}), Errno::nosys);
  });
}

TEST_F(ReadOnlyTest, RefusesOpenForWritingOnly) {
  with_read_only("on", [&] {
    EXPECT_EQ(outcome(Open{.flags = O_RDONLY}), Errno::nosys);
    EXPECT_EQ(outcome(Open{.flags = O_WRONLY}), Errno::rofs);
    EXPECT_EQ(outcome(Open{.flags = O_RDWR}), Errno::rofs);
    EXPECT_EQ(outcome(Open{.flags = O_RDONLY | O_TRUNC}), Errno::rofs);
  });
}

TEST_F(ReadOnlyTest, PassesInternalCallers) {
  with_read_only("on", [&] { EXPECT_EQ(outcome(Write{}, pids::self_heal), Errno::nosys); });
}

TEST_F(ReadOnlyTest, PassesAnXattropThatOnlyAsks) {
  with_read_only("on", [&] {
    Dict zeros, ones;
    zeros.set_bytes(keys::afr_dirty, std::string(12, '\0'));
    ones.set_bytes(keys::afr_dirty, std::string(11, '\0') + '\1');
    EXPECT_EQ(outcome(Xattrop{.dict = zeros}), Errno::nosys);
    EXPECT_EQ(outcome(Fxattrop{.dict = ones}), Errno::rofs);
  });
}

TEST_F(ReadOnlyTest, RefusesAnXattropThatSetsZeros) {
  with_read_only("on", [&] {
    Dict zeros;
    zeros.set_bytes(keys::afr_dirty, std::string(12, '\0'));
    EXPECT_EQ(outcome(Xattrop{.flags = XattropFlags::get_and_set, .dict = zeros}), Errno::rofs);
    EXPECT_EQ(outcome(Fxattrop{.flags = XattropFlags::get_and_set, .dict = zeros}), Errno::rofs);
  });
}

TEST_F(ReadOnlyTest, FollowsReconfigureAndRefusesNonsense) {
  with_read_only("off", [&] {
    EXPECT_FALSE(graph->top().reconfigure({{"read-only", "perhaps"}}));
    EXPECT_EQ(outcome(Write{}), Errno::nosys);
    EXPECT_TRUE(graph->top().reconfigure({{"read-only", "on"}}));
    EXPECT_EQ(outcome(Write{}), Errno::rofs);
  });
}

}  // namespace
}  // namespace ashlar
