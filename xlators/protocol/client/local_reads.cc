// Decides when a file of a brick on this host is read directly (docs/internals/local-transport.md).
#include <fcntl.h>
#include <unistd.h>

#include "protocol/block_checksums.h"
#include "protocol/local/file_revocation.h"
#include "protocol/local_file.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {
namespace {

/// A file that is read fewer times is not worth the extra request for its descriptor.
constexpr std::uint32_t reads_before_request = 8;
/// After this time the client asks the brick again. The brick's translators may need to see reads
/// by then, and a brick that gets no requests for a file assumes that the client no longer uses it.
constexpr Nanos good_for = local_file_revocation::permission_lasts;
constexpr Nanos disk_wait_max = std::chrono::milliseconds(500);

}  // namespace

std::optional<Read::Reply> ProtocolClient::read_locally(const Call& call, const Read& op) {
  const bool needs_brick = !op.xdata.empty() || (call.time_flags & time_flags::atime) != 0;
  if (!is_same_host_ || !options_.uses_local_reads || needs_brick || is_outdated_) return {};
  const RemoteFdPtr fd = remote_shared(*op.fd);
  if (!fd || fd->is_dir || (fd->flags & O_ACCMODE) == O_WRONLY) return {};
  if (const std::shared_ptr<LocalReader> reader = fd->local_reader;
      reader && reader->is_good(lane().now())) {
    const bool may_wait = lag_.timeout() == Nanos(0);
    std::optional<Read::Reply> reply = reader->read(op, call.priority, may_wait);
    if (!reply && !may_wait && reader->is_good(lane().now()))
      reply = read_local_disk(reader, call, op);
    if (reply) {
      ++local_read_count_;
      return reply;
    }
    if (reader->is_good(lane().now())) return {};
  }
  fd->local_reader.reset();
  if (++fd->reads < reads_before_request || lane().now() < fd->ask_after) return {};
  fd->reads = 0;
  fd->ask_after = lane().now() + good_for;
  nursery_.spawn([this, fd, holder = op.fd] { open_local_reader(holder, *fd); });
  return {};
}

/// A read that is late is repeated through the brick. If the disk is stalled, the brick then finds
/// that out, and the caller can turn to another one. Suspends.
std::optional<Read::Reply> ProtocolClient::read_local_disk(
    const std::shared_ptr<LocalReader>& reader, const Call& call, const Read& op) {
  struct Outcome {
    bool is_known = false;
    std::optional<Read::Reply> reply;
    Condition changed;
  };
  const auto outcome = std::make_shared<Outcome>();
  nursery_.spawn([reader, outcome, priority = call.priority, size = op.size, offset = op.offset] {
    outcome->reply = reader->read({.offset = offset, .size = size}, priority, true);
    outcome->is_known = true;
    outcome->changed.notify_one();
  });
  outcome->changed.wait_until([&] { return outcome->is_known; }, lane().now() + disk_wait_max);
  if (!outcome->is_known) reader->expire();
  return std::move(outcome->reply);
}

/// If a server exports this graph, its clients would take the brick's file for the graph's, of
/// which it may be only a fragment or a shard.
Result<Fgetxattr::Reply> ProtocolClient::fop(Call& call, Fgetxattr& op) {
  if (call.client && asks_for_local_file(op))
    return raise(Errno::opnotsupp, "the file is on another server");
  return every(call, op);
}

/// Asks the brick for its descriptor of the file. Reads go through the brick meanwhile. Suspends.
void ProtocolClient::open_local_reader(const FdPtr& fd, RemoteFd& remote) {
  Call call;
  Fgetxattr ask{.fd = fd, .name_ = std::string(LocalFile::key.text)};
  const Nanos good_until = lane().now() + good_for;
  const ConnectionPtr asked = session_;
  const Result<Fgetxattr::Reply> answer = every(call, ask);
  if (!answer || asked != session_) return;
  const auto file_of = [&](KeyName key) {
    return LocalFile::parse(answer->dict.get_text(key).value_or(""));
  };
  const std::optional<LocalFile> sums = file_of(block_checksums::local_sums);
  const std::optional<LocalFile> file =
      file_of(sums ? block_checksums::local_data : LocalFile::key);
  if (!file) return;
  const Result<int> descriptor = offload_brief([&] { return file->open(remote.flags); });
  if (!descriptor) {
    log_.info(
        "cannot open the files of the brick on this host directly; reads go through the brick: {}",
        describe(descriptor.error()));
    is_same_host_ = false;
    return;
  }
  const Result<int> sums_descriptor = sums ? offload_brief([&] { return sums->open(0); }) : -1;
  if (!sums_descriptor) {
    ::close(*descriptor);  // the brick has closed its checksum file meanwhile
    return;
  }
  remote.local_reader = std::make_shared<LocalReader>(
      *descriptor, *sums_descriptor, (remote.flags & O_DIRECT) != 0, local_pace_, good_until);
}

}  // namespace ashlar::client
