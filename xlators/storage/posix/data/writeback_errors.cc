// Syncs files, and tracks their unsynced writers, their damage, and the errors that the writers
// have yet to receive.
#include "xlators/storage/posix/data/writeback_errors.h"

#include <fcntl.h>
#include <fmt/format.h>

#include <algorithm>

#include "core/lane.h"
#include "core/runtime/reached.h"
#include "protocol/keys.h"
#include "protocol/local/file_revocation.h"
#include "xlators/storage/posix/data/data_file.h"
#include "xlators/storage/posix/fragments/fragment_sync.h"

namespace ashlar::posix {
namespace {

/// Limits the memory for errors that no client asks for.
constexpr std::size_t formerly_damaged_max = 16384;

Descriptor open_again(const Node& node) {
  return Descriptor(
      ::open(fmt::format("/proc/self/fd/{}", node.fd()).c_str(), O_RDONLY | O_CLOEXEC | O_NOATIME));
}

}  // namespace

Writer writer_of(const Call& call) {
  if (!call.client) return 0;
  const std::string_view uid = call.client->uid();
  const Writer client = std::hash<std::string_view>()(uid.substr(0, uid.rfind("-RECON_NO:")));
  return call.pid == pids::self_heal ? ~client : client;
}

// --- Syncs --------------------------------------------------------------------------------------

WritebackErrors::Sync::Sync(WritebackErrors& errors, const Gfid& gfid, bool is_shared)
    : errors_(errors), gfid_(gfid), file_(errors.files_[gfid]), is_shared_(is_shared) {
  file_.syncs.push_back(this);
}

WritebackErrors::Sync::~Sync() {
  std::erase(file_.syncs, this);
  if (has_turn_) {
    file_.is_turn_taken = false;
    errors_.turn_ended_.notify_all();
  }
  errors_.erase_if_unused(gfid_);
}

/// The kernel repeats an error to each descriptor that was open when it occurred, even after heal.
/// A file that has had a failure is therefore synced through a new descriptor, which reports only
/// an error that no other has reported. Such syncs take turns, like those on a shared descriptor.
void WritebackErrors::Sync::begin() {
  if (is_shared_ || errors_.last_failure(gfid_) != 0) {
    const Shield shield;
    errors_.turn_ended_.wait_until([&] { return !file_.is_turn_taken; });
    has_turn_ = file_.is_turn_taken = true;
  }
  needs_new_descriptor_ = file_.last_failure != 0;
  began_at_ = errors_.writes_;
}

Errno WritebackErrors::Sync::run(const Brick& brick, const Node& node, bool is_data_only) {
  // Without a new descriptor, an old error may count as a new one, which loses nothing.
  const Descriptor fresh = needs_new_descriptor_ ? open_again(node) : Descriptor();
  const Node synced = Node::of_fd(fresh ? fresh.get() : node.fd());
  const Errno outcome = DataFile(brick, gfid_, synced).sync(is_data_only, [&](Errno error) {
    announce_failure(brick, node, error);
  });
  has_succeeded_ = outcome == Errno::ok;
  return outcome;
}

/// On a client's descriptor, this could take the error from a concurrent fsync.
void WritebackErrors::Sync::start_write_back(const Brick& brick) {
  const Descriptor own = brick.open_file(gfid_, O_RDONLY | O_CLOEXEC | O_NOATIME);
  if (!own) return;  // the kernel writes the data back later
  const Node node = Node::of_fd(own.get());
  DataFile(brick, gfid_, node).start_write_back([&](Errno error) {
    announce_failure(brick, node, error);
  });
}

/// A new descriptor gets only an error that no other has reported, and leaves theirs to them.
void WritebackErrors::Sync::check_write_back(const Brick& brick) {
  const Descriptor own = brick.open_file(gfid_, O_RDONLY | O_CLOEXEC | O_NOATIME);
  if (!own) return;  // the next checkpoint finds the error
  const Node node = Node::of_fd(own.get());
  DataFile(brick, gfid_, node).check_write_back([&](Errno error) {
    announce_failure(brick, node, error);
  });
}

/// Readers must know of the damage before the cached pages are dropped.
void WritebackErrors::Sync::announce_failure(const Brick& brick, const Node& node, Errno error) {
  if (error_ != Errno::ok) return;
  struct stat st{};
  if (node.stat(st) == Errno::ok) ino_ = st.st_ino;
  has_damaged_fragment_ = has_unsynced_fragment_writes(brick, node);
  revocation_ = open_again(node);
  if (revocation_ && !local_file_revocation::revoke(revocation_.get())) revocation_ = Descriptor();
  error_ = error;
}

void WritebackErrors::Sync::end() {
  errors_.find(gfid_);  // records a failure of this sync, or of a concurrent one
  if (!has_succeeded_) return;
  for (WriterState& one : file_.writers)
    if (one.written_at <= began_at_) one.written_at = 0;
}

WritebackErrors::File* WritebackErrors::find(const Gfid& gfid) {
  const auto found = files_.find(gfid);
  if (found == files_.end()) return nullptr;
  File& file = found->second;
  for (Sync* sync : file.syncs)
    if (sync->error() != Errno::ok && !sync->is_failure_recorded_) record_failure(file, *sync);
  return &file;
}

/// The id is random, so that a healer cannot confuse it with one from before a restart.
WritebackErrors::LossId WritebackErrors::new_loss_id() {
  return (Lane::current().random() >> 1U) | 1U;
}

void WritebackErrors::record_failure(File& file, Sync& sync) {
  sync.is_failure_recorded_ = true;
  in_doubt_until_ = Lane::current().now() + std::chrono::minutes(1);
  file.last_failure = new_loss_id();
  file.failed_at_s = Lane::current().wall_time().sec;
  file.failed_at = ++failures_;
  file.error = sync.error();
  file.ino = sync.ino();
  file.is_damaged = true;
  file.is_removed = false;
  file.is_damaged_fragment = file.is_damaged_fragment || sync.has_damaged_fragment();
  for (WriterState& one : file.writers)
    if (std::exchange(one.written_at, 0) != 0) one.report.current = file.error;
}

// --- The state of a file ------------------------------------------------------------------------

WritebackErrors::LossId WritebackErrors::last_failure(const Gfid& gfid) {
  const File* file = find(gfid);
  return file != nullptr ? file->last_failure : 0;
}

WritebackErrors::LossId WritebackErrors::loss_of(const Gfid& gfid) {
  const File* file = find(gfid);
  return file != nullptr && file->is_damaged ? file->last_failure : 0;
}

bool WritebackErrors::is_damaged_fragment(const Gfid& gfid) {
  const File* file = find(gfid);
  return file != nullptr && file->is_damaged_fragment;
}

bool WritebackErrors::may_have_lost(const Gfid& gfid) {
  const File* file = find(gfid);
  if (Lane::current().now() < in_doubt_until_) return true;
  const auto has_lost = [](const WriterState& one) { return one.report.current != Errno::ok; };
  return file != nullptr &&
         (file->is_damaged_fragment || std::ranges::any_of(file->writers, has_lost));
}

bool WritebackErrors::has_unsynced_writes(const Gfid& gfid) {
  const File* file = find(gfid);
  const auto is_unsynced = [](const WriterState& one) { return one.written_at != 0; };
  return file != nullptr && std::ranges::any_of(file->writers, is_unsynced);
}

// --- Writers ------------------------------------------------------------------------------------

WritebackErrors::WriterState& WritebackErrors::state_of(File& file, Writer writer) {
  const auto one = std::ranges::find(file.writers, writer, &WriterState::writer);
  return one != file.writers.end() ? *one : *file.writers.insert(one, {.writer = writer});
}

void WritebackErrors::record_write(const Gfid& gfid, Writer writer, LossId failure_before) {
  File* const known = find(gfid);
  File& file = known != nullptr ? *known : files_[gfid];
  file.is_cached = true;
  WriterState& one = state_of(file, writer);
  one.written_at = ++writes_;
  if (file.last_failure != failure_before) one.report.current = file.error;
}

void WritebackErrors::record_earlier_writes(const Gfid& gfid, Writer writer, const Dict& request) {
  const std::optional<std::int64_t> age_s = request.get_int(lost_writes::unsynced_age_key);
  File* file = age_s ? find(gfid) : nullptr;
  if (file == nullptr || file->last_failure == 0) return;
  if (Lane::current().wall_time().sec - file->failed_at_s > *age_s) return;
  Report& report = state_of(*file, writer).report;
  if (report.is_error()) return;
  const bool is_final = file->final_at != 0 && file->final_at == file->failed_at;
  if (is_final || file->is_removed)
    report = {.earlier = file->error, .is_final = is_final};
  else if (file->is_damaged)
    report.current = file->error;
  if (report.is_error()) reached("posix: a writer from before a reconnect learns of a loss");
}

void WritebackErrors::record_receipt(const Gfid& gfid, Writer writer, std::uint64_t receipt) {
  File* file = find(gfid);
  if (file == nullptr || file->last_failure == 0) return;
  WriterState& one = state_of(*file, writer);
  const Report sent = std::exchange(one.sent, {});
  if (one.receipt != receipt || !sent.is_error()) return;
  reached("posix: a write-back error is repeated because its reply was lost");
  one.report = {.current = std::max(one.report.current, sent.current),
                .earlier = std::max(one.report.earlier, sent.earlier),
                .is_final = one.report.is_final || sent.is_final};
}

void WritebackErrors::record_sent(const Gfid& gfid, Writer writer, std::uint64_t receipt,
                                  const Report& report) {
  File* file = find(gfid);
  if (file == nullptr || file->last_failure == 0) return;
  WriterState& one = state_of(*file, writer);
  one.sent = report;
  one.receipt = receipt;
}

WritebackErrors::Report WritebackErrors::report_to(const Gfid& gfid, Writer writer,
                                                   std::uint64_t* seen) {
  File* file = find(gfid);
  if (file == nullptr) return {};
  Report report;
  const auto one = std::ranges::find(file->writers, writer, &WriterState::writer);
  if (one != file->writers.end()) report = std::exchange(one->report, {});
  if (seen != nullptr && *seen < file->final_at) {
    report.earlier = file->error;
    report.is_final = true;
    *seen = file->final_at;
  }
  report.current = std::max(report.current, report_current_to(gfid, writer, seen));
  return report;
}

Errno WritebackErrors::report_current_to(const Gfid& gfid, Writer writer, std::uint64_t* seen) {
  File* file = find(gfid);
  if (file == nullptr) return Errno::ok;
  Errno error = Errno::ok;
  const auto one = std::ranges::find(file->writers, writer, &WriterState::writer);
  if (one != file->writers.end()) error = std::exchange(one->report.current, Errno::ok);
  // An fd that has yet to report a final loss keeps that for its next fsync.
  if (seen != nullptr && file->is_damaged && file->final_at <= *seen && *seen < file->failed_at) {
    error = file->error;
    *seen = file->failed_at;
  }
  return error;
}

void WritebackErrors::forget_writers(const Gfid& gfid) {
  File* file = find(gfid);
  if (file == nullptr) return;
  file->is_cached = false;
  erase_if_unused(gfid);
}

/// A file that has had a failure stays, because old descriptors of it may be open.
void WritebackErrors::erase_if_unused(const Gfid& gfid) {
  const auto found = files_.find(gfid);
  File& file = found->second;
  if (!file.syncs.empty()) return;
  std::erase_if(file.writers, [&](const WriterState& one) {
    return (one.written_at == 0 || !file.is_cached) && !one.report.is_error() &&
           !one.sent.is_error();
  });
  if (file.writers.empty() && file.last_failure == 0) files_.erase(found);
}

// --- The end of the damage ----------------------------------------------------------------------

void WritebackErrors::make_final(const Gfid& gfid) {
  File* file = find(gfid);
  if (file == nullptr || !file->is_damaged) return;
  reached("posix: a write-back loss becomes final");
  file->final_at = file->failed_at;
  for (WriterState& one : file->writers)
    for (Report* report : {&one.report, &one.sent})
      if (report->current != Errno::ok && one.writer != any_healer)
        *report = {.earlier = report->current, .is_final = true};
}

void WritebackErrors::record_repair(const Gfid& gfid) {
  File* file = find(gfid);
  if (file == nullptr) return;
  for (WriterState& one : file->writers) one.report.current = one.sent.current = Errno::ok;
  end_damage(gfid, *file);
}

void WritebackErrors::record_rebuilt_fragment(const Gfid& gfid) {
  if (File* file = find(gfid)) file->is_damaged_fragment = false;
}

void WritebackErrors::record_removal(const Gfid& gfid) {
  File* file = find(gfid);
  if (file == nullptr) return;
  for (WriterState& one : file->writers)
    for (Report* report : {&one.report, &one.sent}) {
      const Errno error = std::exchange(report->current, Errno::ok);
      if (error != Errno::ok && one.writer != any_healer) report->earlier = error;
    }
  file->is_removed = file->is_removed || file->is_damaged;
  end_damage(gfid, *file);
}

void WritebackErrors::record_creation(const Gfid& gfid, ino_t ino) {
  const File* file = find(gfid);
  if (file != nullptr && file->is_damaged && file->ino != ino) record_removal(gfid);
}

/// `file` is invalid afterwards.
void WritebackErrors::end_damage(const Gfid& gfid, File& file) {
  file.is_damaged_fragment = false;
  if (!std::exchange(file.is_damaged, false)) return;
  std::erase(formerly_damaged_, gfid);
  formerly_damaged_.push_back(gfid);
  if (formerly_damaged_.size() <= formerly_damaged_max) return;
  const Gfid oldest = formerly_damaged_.front();
  formerly_damaged_.pop_front();
  const File* old = find(oldest);
  if (old != nullptr && !old->is_damaged && old->syncs.empty() && !has_unsynced_writes(oldest))
    files_.erase(oldest);
}

}  // namespace ashlar::posix
