// Gives the vote of each term to the first brick that asks, and stores that before it answers.
#include "rpc/witness/witness.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <filesystem>
#include <mutex>
#include <optional>
#include <sstream>

#include "core/log.h"
#include "core/storage/files.h"

namespace ashlar {
namespace {

/// A longer name would not fit into the record.
constexpr std::size_t voter_bytes_max = 400;

struct VoteRecord {
  std::uint64_t term = 0;
  std::string winner;  ///< Empty while the vote is open.
  bool operator==(const VoteRecord&) const = default;
};

/// A file that is too short is left of a first write, which no brick has been told of.
Result<std::optional<VoteRecord>> read_vote(const std::string& path) {
  const Result<std::string> sector = read_sector(path);
  if (!sector && (sector.error() == Errno::noent || sector.error() == Errno::nodata))
    return std::nullopt;
  if (!sector) return std::unexpected(sector.error());
  std::istringstream words(*sector);
  VoteRecord record;
  if (!(words >> record.term))
    return fail(Errno::io, "witness", "the record is damaged; delete it");
  words >> record.winner;
  return record;
}

Errno write_vote(const std::filesystem::path& path, const VoteRecord& record) {
  const std::filesystem::path directory = path.parent_path();
  if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return last_errno();
  if (const Errno synced = sync_directory(directory.parent_path()); synced != Errno::ok)
    return synced;
  const std::string text = fmt::format("{} {}", record.term, record.winner);
  return overwrite_sector(path, fmt::format("{:{}}\n", text, disk_sector_bytes - 1),
                          SyncPolicy::contents_and_name);
}

}  // namespace

/// Blocks.
Result<msg::Ballot> Witness::answer(const std::string& volume_id, std::uint32_t procedure,
                                    const msg::WitnessRequest& request) const {
  const std::string path = fmt::format("{}/{}.{:016x}", directory_, volume_id, request.series);
  TRY(const std::optional<VoteRecord> stored, read_vote(path));
  if (!stored && procedure != msg::witness_open && procedure != msg::witness_claim)
    return msg::Ballot::unknown;
  VoteRecord record = stored.value_or(VoteRecord{});
  if (request.term < record.term) return msg::Ballot::superseded;
  if (request.term > record.term) record = {.term = request.term, .winner = {}};
  const bool wants_vote = procedure == msg::witness_vote || procedure == msg::witness_claim;
  if (wants_vote && record.winner.empty()) record.winner = request.brick;
  const bool has_won = record.winner == request.brick;
  // After a failed sync, the page cache can have a vote that the disk lacks.
  if (record != stored || (has_won && procedure == msg::witness_vote))
    if (const Errno written = write_vote(path, record); written != Errno::ok) return fail(written);
  return record.winner.empty() ? msg::Ballot::open : has_won ? msg::Ballot::won : msg::Ballot::lost;
}

void Witness::serve(IncomingCall& call) {
  if (call.procedure() < msg::witness_query || call.procedure() > msg::witness_claim)
    return call.refuse(onc::AcceptStatus::procedure_unavailable);
  XdrReader in(call.arguments());
  const Result<msg::WitnessRequest> request = xdr::read<msg::WitnessRequest>(in);
  if (!request || request->brick.empty() || request->brick.size() > voter_bytes_max ||
      request->brick.find_first_of(" \t\n") != std::string::npos)
    return call.refuse(onc::AcceptStatus::garbage_arguments);
  const Result<msg::Ballot> ballot = admit_(*request).and_then([&](const std::string& volume_id) {
    const std::lock_guard turn(answering_);
    Result<msg::Ballot> answered =
        offload([&] { return answer(volume_id, call.procedure(), *request); });
    if (!answered)
      Log("witness").error("cannot use the vote record of {} in {}: {}", request->brick, directory_,
                           describe(answered.error()));
    return answered;
  });
  call.reply_message(
      ballot ? msg::WitnessReply{.ballot = std::to_underlying(*ballot)}
             : msg::WitnessReply{.op_errno = static_cast<std::int32_t>(ballot.error().code)});
}

Result<Void> Witness::keep_only(const std::set<std::string>& volume_ids) const {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory_, error))
    if (!volume_ids.contains(entry.path().stem()) && ::unlink(entry.path().c_str()) != 0)
      return fail(last_errno());
  if (error && error != std::errc::no_such_file_or_directory)
    return fail(static_cast<Errno>(error.value()));
  return Void{};
}

}  // namespace ashlar
