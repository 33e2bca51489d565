// Keeps the state of failed write-backs in .glusterfs/lost-writes, so that it outlasts the brick's
// process. See docs/internals/write-back-errors.md.
#include <fmt/format.h>

#include <sstream>

#include "core/storage/files.h"
#include "protocol/brick/own_damage.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// A writer that has not synced for this long after the end of the damage is presumed to be gone.
constexpr std::int64_t errors_kept_s = 86'400;

std::string records_of(const Brick& brick) {
  return fmt::format("{}/{}/lost-writes", brick.path(), names::private_dir);
}

std::string text_of(const WritebackErrors::Report& report) {
  return fmt::format("{} {} {:d}", static_cast<int>(report.current),
                     static_cast<int>(report.earlier), report.is_final);
}

Errno read_errno(std::istream& in) {
  int code = 0;
  in >> code;
  return static_cast<Errno>(code);
}

WritebackErrors::Report read_report(std::istream& in) {
  WritebackErrors::Report report{.current = read_errno(in), .earlier = read_errno(in)};
  in >> report.is_final;
  return report;
}

/// Removes the record if `text` is empty. A power loss makes the whole brick unverified, so the
/// record needs no sync. Blocks.
Errno store_record(const Brick& brick, const Gfid& gfid, std::string_view text) {
  const std::string directory = records_of(brick), path = directory + "/" + gfid.text();
  if (text.empty())
    return ::unlink(path.c_str()) == 0 || errno == ENOENT ? Errno::ok : last_errno();
  if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST) return last_errno();
  return replace_file(path, text, SyncPolicy::none);
}

}  // namespace

std::optional<std::string> WritebackErrors::changed_record(const Gfid& gfid) {
  const File* file = find(gfid);
  if (file == nullptr || file->last_failure == 0) return std::nullopt;
  std::string text;
  for (const WriterState& one : file->writers)
    if (one.report.is_error() || one.sent.is_error())
      text += fmt::format("{} {} {} {}\n", one.writer, text_of(one.report), text_of(one.sent),
                          one.receipt);
  if (file->is_damaged || !text.empty())
    text = fmt::format("{:d} {} {} {}\n{}", file->is_damaged, static_cast<int>(file->error),
                       file->ino, file->failed_at_s, text);
  return text != file->stored ? std::optional(text) : std::nullopt;
}

void WritebackErrors::record_stored(const Gfid& gfid, std::string text) {
  if (File* file = find(gfid)) file->stored = std::move(text);
}

bool WritebackErrors::restore(const Gfid& gfid, const std::string& text, ino_t ino) {
  std::istringstream in(text);
  File file;
  in >> file.is_damaged;
  file.error = read_errno(in);
  in >> file.ino >> file.failed_at_s;
  const bool is_same_copy = file.is_damaged && file.ino == ino;
  if (!in || (!is_same_copy && file.failed_at_s < Lane::current().wall_time().sec - errors_kept_s))
    return false;
  for (WriterState one; in >> one.writer;) {
    one.report = read_report(in);
    one.sent = read_report(in);
    if (in >> one.receipt) file.writers.push_back(one);
  }
  file.last_failure = new_loss_id();
  file.stored = text;
  files_[gfid] = std::move(file);
  if (!is_same_copy) record_removal(gfid);
  return true;
}

/// Must precede each reply that depends on a change of the state. Suspends if there was one.
void Posix::save_losses(const Gfid& gfid) {
  if (!writeback_errors_.changed_record(gfid)) return;
  const Shield shield;
  const std::lock_guard in_order(saving_losses_);
  std::optional<std::string> text = writeback_errors_.changed_record(gfid);
  if (!text) return;
  const Errno stored = offload([&] { return store_record(*brick_, gfid, *text); });
  if (stored == Errno::ok)
    writeback_errors_.record_stored(gfid, *std::move(text));
  else
    log_.error("cannot record the failed write-back of <gfid:{}>, which a restart would hide: {}",
               gfid.text(), describe(stored));
}

Result<Void> Posix::load_losses() {
  const std::string directory = records_of(*brick_);
  TRY(const std::vector<std::string> names, offload([&] { return list_directory(directory); }));
  for (const std::string& name : names) {
    const std::optional<Gfid> gfid = Gfid::parse(name);
    if (!gfid) continue;
    ino_t ino = 0;
    TRY(const std::string text, offload([&] {
          if (struct stat st{}; brick_->file(*gfid).stat(st) == Errno::ok) ino = st.st_ino;
          return read_file(fmt::format("{}/{}", directory, name));
        }));
    if (writeback_errors_.restore(*gfid, text, ino)) {
      if (writeback_errors_.loss_of(*gfid) != 0)
        notify_parents(own_damage::event(*gfid, own_damage::Kind::failed_sync));
      continue;
    }
    const Errno removed = offload([&] { return store_record(*brick_, *gfid, {}); });
    if (removed != Errno::ok)
      log_.warning("cannot remove {}/{}: {}", directory, name, describe(removed));
  }
  return Void{};
}

}  // namespace ashlar::posix
