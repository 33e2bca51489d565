// Runs the gluster command against a scripted glusterd and compares what it prints with a recorded
// run of GlusterFS 10.3 (tests/data/README.md).
#pragma once

#include <gtest/gtest.h>

#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cli/server.h"
#include "cli/shell/console.h"

namespace ashlar::cli::test {

using Json = nlohmann::json;

/// A recorded run: what was typed, what was fed to it, what came out.
struct Sample {
  std::vector<std::string> arguments;  ///< without "gluster"
  std::vector<std::string> input;      ///< lines of standard input
  int exit_code = 0;
  std::string printed;  ///< both streams, as the sample files put them together
};
/// From tests/data/glusterfs-10.3/cli; fails the test when there is no such file.
Sample load_sample(std::string_view file_name);

/// What our command did.
struct Ran {
  std::string out;
  std::string err;
  int exit_code = 0;
  std::vector<Request> requests;
  std::vector<std::int64_t> timeouts_s;
  std::string printed() const;  ///< as Sample::printed
};

/// An answer of glusterd's, or the error of not getting one.
using Answer = Result<Reply>;
/// Runs the command; each request takes one of `answers`, none left means "not connected".
Ran run(const std::vector<std::string>& arguments, std::deque<Answer> answers = {},
        std::vector<std::string> input = {}, bool is_terminal = false);

/// Runs what the sample's first line says and expects the recorded streams and exit code.
Ran expect_sample(std::string_view file_name, std::deque<Answer> answers = {});

inline Answer success(Json data = Json::object()) {
  return Reply{.op_ret = 0, .op_errno = 0, .op_errstr = "", .data = std::move(data)};
}
inline Answer refusal(std::string why, int op_errno = cli_protocol::op_errno::internal,
                      int op_ret = -1) {
  return Reply{
      .op_ret = op_ret, .op_errno = op_errno, .op_errstr = std::move(why), .data = Json::object()};
}

}  // namespace ashlar::cli::test
