// Marks the files that the index of recent changes and the undo logs name.
#include "xlators/storage/posix/checksums/power_loss.h"

#include <algorithm>
#include <ranges>

#include "core/runtime/reached.h"
#include "xlators/storage/posix/checksums/file_checksums.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

/// Blocks.
Errno doubt_checksums_of(Checksums& checksums, const Gfid& gfid) {
  const Node handle = checksums.brick().handle(gfid);
  struct stat st{};
  if (const Errno found = handle.stat(st); found != Errno::ok || !S_ISREG(st.st_mode))
    return ignore_error(Errno::noent, found);
  // The length is not recorded while the checksums are in doubt.
  if (const Errno checked = checksums.check_length(gfid, handle, st); checked != Errno::ok)
    return checked;
  const std::shared_ptr<FileChecksums> file = checksums.of(gfid, st.st_ino);
  const FileChecksums::Lock whole(*file, {});
  return ignore_error(Errno::noent, file->doubt(handle));
}

/// If the list is incomplete or a file cannot be marked, all files stay in doubt. Suspends.
void doubt_recent_files(Checksums& checksums, RecentIndex& recent, std::vector<Gfid> files,
                        std::optional<std::int64_t> since_s) {
  constexpr std::size_t files_at_once = 32;
  const Result<std::vector<Gfid>> listed = since_s ? recent.read(*since_s) : std::vector<Gfid>();
  bool is_complete = listed && !recent.was_given_up();
  if (listed) files.append_range(*listed);
  for (const auto some : files | std::views::chunk(files_at_once)) {
    if (this_fiber::stopping()) return;  // the next start begins again
    const auto doubt = [&](const Gfid& gfid) {
      return doubt_checksums_of(checksums, gfid) == Errno::ok;
    };
    is_complete = is_complete && offload([&] { return std::ranges::all_of(some, doubt); });
    reached("brick: the index of recent changes stands in for the stamps of checksums");
  }
  const Errno stored = offload([&] {
    is_complete =
        is_complete && (files.empty() || checksums.brick().commit_metadata() == Errno::ok);
    return checksums.epochs().end_awaiting_index(is_complete);
  });
  if (stored != Errno::ok || !is_complete)
    checksums.log().warning(
        "cannot tell which files on {} were being written when the power failed, so the scrubber "
        "reads them all; check the disk",
        checksums.brick().path());
}

}  // namespace

void start_doubting_recent_files(Checksums& checksums, RecentIndex& recent, Nursery& nursery) {
  // The last period, the one before it, and one that a checkpoint may just have begun.
  constexpr std::size_t unsynced_intervals = 3;
  const Epochs& epochs = checksums.epochs();
  if (!epochs.awaits_index()) return;
  std::vector<Gfid> logged = checksums.brick().undo_logs().files();
  const std::optional<std::int64_t> since_s =
      recent.start_of_latest(epochs.has_awaited_index_before() ? SIZE_MAX : unsynced_intervals);
  if (!since_s && logged.empty()) return doubt_recent_files(checksums, recent, {}, {});
  nursery.spawn([&checksums, &recent, logged, since_s] {
    doubt_recent_files(checksums, recent, logged, since_s);
  });
}

}  // namespace ashlar::posix
