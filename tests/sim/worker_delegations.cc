// What applications do in addition on volumes with delegations.
#include "core/runtime/reached.h"
#include "tests/sim/worker.h"

namespace ashlar::sim {
namespace {

std::string compared_attributes(const Iatt& stat) {
  return fmt::format("mtime {}.{:09}, ctime {}.{:09}, {} links and mode {:o}", stat.mtime.sec,
                     stat.mtime.nsec, stat.ctime.sec, stat.ctime.nsec, stat.nlink, stat.mode);
}

}  // namespace

/// A listing acquires a directory. Other workers change the root meanwhile. If a fault makes the
/// listing fail, the worker continues without the directory.
void Worker::acquire_directories() {
  if (draw(2) == 0) std::ignore = session_->list(session_->root());
  for (const char* name : {"d", "e"}) {
    const auto place = session_->find(domain_->name + name);
    if (place && place->stat && place->stat->is_dir() && draw(4) > 0)
      std::ignore = session_->list(place->loc.inode);
  }
}

/// Replaces a file with a new one that is written and closed at once. The client logs such a file,
/// and sends it as one PUT. Returns false if it was not created.
bool Worker::write_new_file(const std::string& path) {
  const auto place = session_->find(path);
  if (!place || domain_->is_vague()) return false;
  cluster_.progress.count_operation();
  if (place->stat && !place->stat->is_dir()) note_unlink(*place, steps::unlink(path), path);
  const std::size_t open_before = opened_.size();
  make(path, false);
  if (opened_.size() == open_before) return false;
  write_all(opened_.back());
  close(opened_.back());
  opened_.pop_back();
  return true;
}

/// As an archiver does.
void Worker::extract_files() {
  for (const char* name : {"d/a", "d/b", "e/a", "e/b"}) write_new_file(domain_->name + name);
}

/// Writes files under a temporary name and renames them, as rsync does. The final name may be free.
void Worker::save_files() {
  for (const char* directory : {"d/", "e/", "d/"}) {
    const std::string from = domain_->name + directory + "a", to = domain_->name + directory + "b";
    const auto old = session_->find(to);
    if (old && old->stat && !old->stat->is_dir() && !domain_->is_vague() && draw(2) == 0)
      note_unlink(*old, steps::unlink(to), to);
    if (write_new_file(from)) rename(from, to);
  }
}

/// The model has no times, so the cached attributes are compared with those of the bricks.
void Worker::compare_with_bricks() {
  for (const auto& [path, gfid] : domain_->states().begin()->names) {
    const auto place = session_->find(path);
    if (!place || !place->stat) continue;
    // Shard stores the mtime of a file that is still open a second after a write, which can be
    // between the two lookups.
    const auto has_it = [&](const auto& open) { return open.second.contains(place->stat->gfid); };
    if (cluster_.shape().is_sharded && std::ranges::any_of(domain_->left_open, has_it)) continue;
    Lookup uncached{.loc = place->loc};
    uncached.xdata.set_int(DictKey("sim.uncached"), 1);
    const auto real = session_->send(uncached);
    if (!real) continue;
    const std::string cached = compared_attributes(*place->stat);
    if (const std::string stored = compared_attributes(real->stat); cached != stored)
      cluster_.trace().wrong("{} has cached {} for {}, but the bricks have {}", user_, cached, path,
                             stored);
  }
}

/// Until the sync, any of the changes that the client has logged may be lost with it.
void Worker::sync_logged_changes() {
  const Result<Void> synced = session_->sync_directory(session_->root());
  said("fsync of the root", synced ? nullptr : &synced.error());
  if (synced) return;
  // If the open has failed, nothing has waited for the log. A statfs does, even if it then fails.
  std::ignore = session_->send(Statfs{.loc = Loc::of(session_->root())});
  domain_->doubt_since_checkpoint();
}

/// Failing disks can refuse a logged change. The application sees its loss at once, and only its
/// next sync reports it (docs/reference/durability.md).
void Worker::doubt_refused_changes() {
  const Shape& shape = cluster_.shape();
  if (!shape.has_write_delegations || !shape.has_disk_faults() || cluster_.is_calm ||
      session_ == nullptr)
    return;
  std::string failed = session_->failed_logged_changes();
  if (failed == failed_changes_) return;
  failed_changes_ = std::move(failed);
  reached("the bricks refuse a logged change");
  domain_->doubt_since_checkpoint();
}

}  // namespace ashlar::sim
