// Appends lines to cmd_history.log in GlusterFS's format.
#include "glusterd/store/history.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "core/lane.h"
#include "core/log/log_text.h"
#include "core/storage/files.h"

namespace ashlar::glusterd {
namespace {

// Each command takes exactly one line, whatever the administrator typed.
std::string on_one_line(std::string text) {
  std::ranges::replace(text, '\n', ' ');
  return escape_for_log(text);
}

bool append(const std::string& file, std::string_view line) {
  const Descriptor log(::open(file.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600));
  return log && write_all(log.get(), line) == Errno::ok;
}

}  // namespace

std::string history_line(FileTime time, const std::string& command,
                         const cli_protocol::Reply& reply) {
  const std::string outcome = reply.op_ret == 0 ? "SUCCESS" : "FAILED : " + reply.op_errstr;
  return fmt::format("[{}]  : {} : {}\n", utc_text(time), on_one_line(command),
                     on_one_line(outcome));
}

void History::record(const std::string& command, const cli_protocol::Reply& reply) const {
  const std::string line = history_line(Lane::current().wall_time(), command, reply);
  const int code = offload_brief([&] { return append(file_, line) ? 0 : errno; });
  if (code != 0) log_.error("cannot write {}: {}", file_, std::strerror(code));
}

}  // namespace ashlar::glusterd
