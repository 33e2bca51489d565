// What the simulator cannot check about a capture, because all offloaded work suspends there.
#include <algorithm>
#include <cstdint>
#include <string>

#include "protocol/snapshot.h"
#include "tests/unit/xlators/storage/posix/posix_test.h"

namespace ashlar::posix {
namespace {

/// A file that a fop has preserved only needs a link, so the crawl has nothing to wait for.
TEST_F(PosixTest, ACaptureLetsFopsRunWhileItLinksChangedNames) {
  serve([&] {
    constexpr std::int64_t files = 300;
    const std::string copy = capture::snapshot_path(brick, fresh());
    const auto ask = [&](const char* request) {
      Ipc op{.op = capture::control_ipc};
      op.xdata.set_text(capture::fields::request, request);
      op.xdata.set_text(capture::fields::directory, copy);
      return must(op).xdata;
    };
    for (int i = 0; i < files; ++i) create(root(), std::to_string(i));
    for (const char* request : {"prepare", "pause", "resume"}) ask(request);
    for (int i = 0; i < files; ++i) must(Unlink{.loc = Loc::of(root(), std::to_string(i))});
    std::int64_t copied = ask("status").get_int(capture::fields::files).value_or(0), step_max = 0;
    for (bool is_copying = true; is_copying; this_fiber::yield()) {
      const Dict status = ask("status");
      const std::int64_t now = status.get_int(capture::fields::files).value_or(0);
      step_max = std::max(step_max, now - copied);
      copied = now;
      is_copying = status.get_text(capture::fields::state) == "copying" && copied < files;
    }
    EXPECT_EQ(copied, files);
    EXPECT_LE(step_max, 2);
  });
}

}  // namespace
}  // namespace ashlar::posix
