// Files of a brick on this host: when they are read without asking it (docs/internals/local-transport.md).
#include <fcntl.h>

#include "protocol/local_file.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

/// What is read less is not worth a question.
constexpr std::uint32_t reads_before_question = 8;
/// Then the brick is asked anew: its xlators may want to see reads by now, and a brick that hears
/// nothing of a client takes it for uninterested in the file.
constexpr Nanos good_for = std::chrono::seconds(5);

}  // namespace

std::optional<Read::Reply> ProtocolClient::read_near(const Call& call, const Read& op) {
  const bool tells_brick = !op.xdata.empty() || (call.time_flags & time_flags::atime) != 0;
  if (!is_near_ || !options_.near_reads || tells_brick) return {};
  const RemoteFdPtr fd = remote_shared(*op.fd);
  if (!fd || fd->is_dir || (fd->flags & O_ACCMODE) == O_WRONLY) return {};
  if (const std::shared_ptr<LocalReader> reader = fd->near;
      reader && reader->is_good(lane().now())) {
    if (std::optional<Read::Reply> reply = reader->read(op, call.priority)) {
      ++near_reads_;
      return reply;
    }
  }
  fd->near.reset();
  if (++fd->reads < reads_before_question || lane().now() < fd->ask_after) return {};
  fd->reads = 0;
  fd->ask_after = lane().now() + good_for;
  nursery_.spawn([this, fd, holder = op.fd] { find_near(holder, *fd); });
  return {};
}

/// Asks the brick for its descriptor. Reads go on through the brick meanwhile. Suspends.
void ProtocolClient::find_near(const FdPtr& fd, RemoteFd& remote) {
  Call call;
  Fgetxattr ask{.fd = fd, .name_ = std::string(LocalFile::key.text)};
  const Nanos good_until = lane().now() + good_for;
  const ConnectionPtr asked = session_;
  const Result<Fgetxattr::Reply> answer = every(call, ask);
  const auto file =
      answer ? LocalFile::parse(answer->dict.get_text(LocalFile::key).value_or("")) : std::nullopt;
  if (!file || asked != session_) return;
  const Result<int> descriptor = offload_brief([&] { return file->open(remote.flags); });
  if (!descriptor) {
    log_.info("reads go through the brick, though it is on this host: {}",
              describe(descriptor.error()));
    is_near_ = false;
    return;
  }
  remote.near = std::make_shared<LocalReader>(*descriptor, (remote.flags & O_DIRECT) != 0,
                                              near_pace_, good_until);
}

}  // namespace ashlar::client
