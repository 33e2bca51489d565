// The requests of protocol/bitrot.h, and short-circuit reads of files that have checksums.
#include "protocol/bitrot.h"
#include "protocol/local_file.h"
#include "xlators/storage/posix/checksums/file_checksums.h"
#include "xlators/storage/posix/checksums/scrubber.h"
#include "xlators/storage/posix/posix.h"
#include "xlators/storage/posix/snapshots/capture.h"

namespace ashlar::posix {
namespace {

Result<Void> accept_damage(Checksums& checksums, const Gfid& gfid) {
  if (!checksums.damage().contents().damage.contains(gfid)) return fail(Errno::nodata);
  const Node handle = checksums.brick().handle(gfid);
  struct stat st{};
  Errno outcome = handle.stat(st);
  if (outcome == Errno::ok) outcome = checksums.of(gfid, st.st_ino)->accept(handle);
  if (outcome != Errno::ok) return fail(outcome);
  checksums.log().warning("the damage of <gfid:{}> is accepted", gfid.text());
  return Void{};
}

/// Serves the requests with which the self-heal daemon confirms checksums. Blocks.
Errno serve_confirmation(Checksums& checksums, bitrot::Request request, const Dict& xdata) {
  using bitrot::Request;
  const Gfid gfid = xdata.get_gfid(bitrot::gfid_key).value_or(Gfid::null());
  if (!checksums.epochs().is_enabled()) return Errno::ok;
  if (request == Request::postpone) checksums.unconfirmed().remove(gfid, {}, false);
  if (request == Request::confirm_file)
    checksums.unconfirmed().remove(gfid, bitrot::whole_file_block, false);
  const Node handle = checksums.brick().handle(gfid);
  struct stat st{};
  const Errno found = handle.stat(st);
  if (found == Errno::noent) checksums.unconfirmed().remove(gfid, {}, false);
  if (found != Errno::ok || request == Request::postpone) return found;
  if (!S_ISREG(st.st_mode)) return Errno::inval;
  const std::shared_ptr<FileChecksums> file = checksums.of(gfid, st.st_ino);
  if (request == Request::confirm_file) return file->confirm_all(handle);
  if (request == Request::check_computed)
    return file->covered(handle) == bitrot::Blocks::infinity ? Errno::ok : Errno::again;
  const auto first = static_cast<std::uint64_t>(xdata.get_int(bitrot::first_key).value_or(0));
  if (first >= bitrot::whole_file_block.first) return Errno::inval;
  if (request == Request::outvote) return file->keep_outvoted(handle, first);
  block_checksums::Sums sums = bitrot::sums_in(xdata);
  // The daemon may have read a longer replica.
  const std::uint64_t end = bitrot::Blocks::of_bytes(0, static_cast<std::uint64_t>(st.st_size)).end;
  checksums.unconfirmed().remove(gfid, {end, bitrot::whole_file_block.first}, false);
  sums.resize(std::min(sums.size(), bitrot::Blocks{first, end}.count()));
  return sums.empty() ? Errno::ok : file->confirm(handle, first, sums);
}

/// The scrubber has listed the file only if its handle was left.
void count_restored_name(Checksums& checksums, const Gfid& gfid) {
  if (!checksums.epochs().is_enabled()) return;
  if (checksums.damage().find(gfid, bitrot::name_block).empty())
    checksums.damage().count_repair();
  else
    checksums.damage().remove(gfid, bitrot::name_block, true);
}

}  // namespace

std::optional<Result<Ipc::Reply>> Posix::serve_bitrot(const Call& call, const Ipc& op) {
  using bitrot::Request;
  const auto request = static_cast<Request>(op.op);
  if (request < Request::list_damage || request > Request::postpone) return std::nullopt;
  Checksums& checksums = brick_->checksums();
  Ipc::Reply reply;
  switch (request) {
    case Request::list_damage:
      if (call.pid == pids::self_heal)
        offload_brief([&] {
          for (const auto& [gfid, ranges] : checksums.damage().contents().damage)
            checksums.recheck_name(gfid);
        });
      reply.xdata.set_bytes(bitrot::damage_key,
                            bitrot::encode(checksums.damage().contents().damage));
      reply.xdata.set_bytes(bitrot::unconfirmed_key,
                            bitrot::encode(checksums.unconfirmed().contents().damage));
      break;
    case Request::confirm:
    case Request::confirm_file:
    case Request::check_computed:
    case Request::outvote:
    case Request::postpone: {
      // A snapshot copies the checksums too, so they must not change while it preserves files.
      if (request == Request::confirm && capture_ && capture_->is_preserving())
        return raise(Errno::busy, "a snapshot is being taken");
      const Errno served =
          offload([&] { return serve_confirmation(checksums, request, op.xdata); }, call.priority);
      if (served != Errno::ok) return raise(served);
      break;
    }
    case Request::last_scrub:
      reply.xdata.set_uint(bitrot::scrub_key, scrubber_->last_scrub());
      break;
    case Request::name_restored:
      count_restored_name(checksums, op.xdata.get_gfid(bitrot::gfid_key).value_or(Gfid::null()));
      break;
    case Request::status:
      reply.xdata = scrubber_->status();
      break;
    case Request::start_scrub:
      TRY_VOID(scrubber_->start_scrub());
      break;
    case Request::accept: {
      const Gfid gfid = op.xdata.get_gfid(bitrot::gfid_key).value_or(Gfid::null());
      TRY_VOID(offload([&] { return accept_damage(checksums, gfid); }));
      scrubber_->start_renewal();
      break;
    }
    case Request::checkpoint:
    case Request::failed_checkpoint: {
      if (request == Request::checkpoint) changed_files_.end_checkpoint();
      // An epoch lasts as long as a period of the index of recent changes, which relies on that.
      const bool ends_epoch =
          std::exchange(has_begun_period_, false) || request == Request::failed_checkpoint;
      if (!checksums.epochs().is_enabled() || !ends_epoch) break;
      const Errno stored =
          offload([&] { return checksums.epochs().advance(request == Request::checkpoint); });
      if (stored != Errno::ok) return raise(stored, "cannot write the epoch of the checksums");
    }
  }
  return reply;
}

/// Answers a request for a LocalFile while checksums are on. Suspends.
/// errors  opnotsupp: the file has no checksum file, so the brick must serve the reads
Result<Fgetxattr::Reply> Posix::describe_checked_file(const Target& target, const LocalFile& file) {
  struct stat st{};
  const SharedFd sums = offload_brief([&] {
    SharedFd found = brick_->checksums().of(target.gfid(), file.ino)->checksum_file(target.node());
    return found && ::fstat(found->get(), &st) == 0 ? found : nullptr;
  });
  if (!sums) return raise(Errno::opnotsupp);
  const LocalFile sums_file{
      .pid = file.pid, .descriptor = sums->get(), .device = st.st_dev, .ino = st.st_ino};
  Fgetxattr::Reply reply;
  reply.dict.set_text(block_checksums::local_data, file.text());
  reply.dict.set_text(block_checksums::local_sums, sums_file.text());
  return reply;
}

}  // namespace ashlar::posix
