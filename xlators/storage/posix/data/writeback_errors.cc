// Tracks the unsynced writers of each file, and the write-back errors that they have yet to
// receive.
#include "xlators/storage/posix/data/writeback_errors.h"

#include <algorithm>

#include "core/lane.h"

namespace ashlar::posix {
namespace {

/// Limits the memory for errors that no client asks for.
constexpr std::size_t removed_max = 16384;

/// The key of a writer's error that no fsync takes.
Writer migration_key(Writer writer) { return ~writer; }

}  // namespace

Writer writer_of(const Call& call) {
  if (!call.client) return 0;
  const std::string_view uid = call.client->uid();
  return std::hash<std::string_view>()(uid.substr(0, uid.rfind("-RECON_NO:")));
}

void UnsyncedWriters::add(Writer writer) {
  if (std::ranges::find(writers_, writer) == writers_.end()) writers_.push_back(writer);
}

void UnsyncedWriters::add(const UnsyncedWriters& others) {
  for (const Writer writer : others.writers_) add(writer);
}

WritebackErrors::Watch::Watch(WritebackErrors& errors, const Gfid& gfid)
    : errors_(errors), gfid_(gfid) {
  errors_.watches_.push_back(this);
}

WritebackErrors::Watch::~Watch() { std::erase(errors_.watches_, this); }

Errno WritebackErrors::run_sync(const Gfid& gfid, UnsyncedWriters& writers, bool is_shared,
                                const std::function<Errno()>& sync) {
  if (is_shared) {
    // Otherwise this sync could succeed and reply before the one that took the error records it.
    const Shield shield;
    shared_sync_ended_.wait_until([&] { return !shared_syncs_.contains(gfid); });
    shared_syncs_.insert(gfid);
  }
  UnsyncedWriters covered = std::exchange(writers, {});
  const Errno outcome = sync();
  if (outcome != Errno::ok) {
    in_doubt_until_ = Lane::current().now() + std::chrono::minutes(1);
    covered.add(writers);
    std::erase(removed_, gfid);  // it has come back
    for (const Writer writer : covered.all()) unreported_[gfid][writer] = outcome;
    for (Watch* watch : watches_)
      if (watch->gfid_ == gfid) watch->error_ = outcome;
  }
  if (is_shared) {
    shared_syncs_.erase(gfid);
    shared_sync_ended_.notify_all();
  }
  return outcome;
}

bool WritebackErrors::may_have_lost(const Gfid& gfid) const {
  return unreported_.contains(gfid) || Lane::current().now() < in_doubt_until_;
}

Errno WritebackErrors::take(const Gfid& gfid, Writer writer) {
  const auto file = unreported_.find(gfid);
  if (file == unreported_.end()) return Errno::ok;
  const auto error = file->second.extract(writer);
  if (file->second.empty()) unreported_.erase(file);
  return error ? error.mapped() : Errno::ok;
}

void WritebackErrors::record_removal(const Gfid& gfid) {
  take(gfid, any_healer);
  if (!unreported_.contains(gfid)) return;
  removed_.push_back(gfid);
  if (removed_.size() <= removed_max) return;
  unreported_.erase(removed_.front());
  removed_.pop_front();
}

void WritebackErrors::keep_for_migration(const Gfid& gfid, Writer writer, Errno error) {
  unreported_[gfid][migration_key(writer)] = error;
}

Errno WritebackErrors::take_after_migration(const Gfid& gfid, Writer writer) {
  return std::max(take(gfid, writer), take(gfid, migration_key(writer)));
}

}  // namespace ashlar::posix
