// What applications do in addition on volumes with delegations.
#include "core/reached.h"
#include "tests/sim/worker.h"

namespace ashlar::sim {
namespace {

std::string compared_attributes(const Iatt& stat) {
  return fmt::format("mtime {}.{:09}, ctime {}.{:09}, {} links and mode {:o}", stat.mtime.sec,
                     stat.mtime.nsec, stat.ctime.sec, stat.ctime.nsec, stat.nlink, stat.mode);
}

}  // namespace

/// A listing acquires a directory. Other workers change the root meanwhile.
void Worker::acquire_directories() {
  if (draw(2) == 0) session_->list(session_->root());
  for (const char* name : {"d", "e"}) {
    const auto place = session_->find(domain_->name + name);
    if (place && place->stat && place->stat->is_dir() && draw(4) > 0)
      session_->list(place->loc.inode);
  }
}

/// Replaces files with new ones that are written and closed at once, as an archiver does. The client
/// logs such a file, and sends it as one PUT.
void Worker::extract_files() {
  for (const char* name : {"d/a", "d/b", "e/a", "e/b"}) {
    const std::string path = domain_->name + name;
    const auto place = session_->find(path);
    if (!place || domain_->is_vague()) continue;
    cluster_.progress.count_operation();
    if (place->stat && !place->stat->is_dir()) note_unlink(*place, steps::unlink(path), path);
    const std::size_t open_before = opened_.size();
    make(path, false);
    if (opened_.size() == open_before) continue;
    write_all(opened_.back());
    close(opened_.back());
    opened_.pop_back();
  }
}

/// The model has no times, so the cached attributes are compared with those of the bricks.
void Worker::compare_with_bricks() {
  for (const auto& [path, gfid] : domain_->states().begin()->names) {
    const auto place = session_->find(path);
    if (!place || !place->stat) continue;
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
  if (!synced) domain_->doubt_since_checkpoint();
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
