// Opens a migrated file on its new subvolume, in the background.
#include "xlators/cluster/distribute/migration/open_files.h"

#include <fcntl.h>

#include <utility>
#include <vector>

#include "core/runtime/reached.h"
#include "xlators/cluster/distribute/migration/steps.h"

namespace ashlar::distribute {

std::shared_ptr<OpenFile> OpenFiles::find(const Gfid& gfid) const {
  const auto found = files_.find(gfid);
  return found == files_.end() ? nullptr : found->second.lock();
}

std::shared_ptr<OpenFile> OpenFiles::track(const InodePtr& inode) {
  if (files_.size() >= prune_at_) {
    std::erase_if(files_, [](const auto& one) { return one.second.expired(); });
    prune_at_ = 2 * files_.size() + prune_at_min;
  }
  std::shared_ptr<OpenFile> file = find(inode->gfid());
  if (!file) files_[inode->gfid()] = file = std::make_shared<OpenFile>(OpenFile{.inode = inode});
  return file;
}

void OpenFiles::add(Fd& fd, Child child) {
  std::shared_ptr<OpenFile> file = track(fd.inode());
  file->places.try_emplace(child);
  fd.slots().get_or_make<FdState>(index()).file = std::move(file);
}

void OpenFiles::follow(const Gfid& gfid) {
  const std::shared_ptr<OpenFile> known = find(gfid);
  if (!known) return;
  ++known->reports;
  // Each brick of a set reports the migration.
  if (std::exchange(known->is_search_due, true)) return;
  auto search = [this, weak = std::weak_ptr(known),
                 handled = known->reports - 1](Call& call) mutable -> Result<Void> {
    const std::shared_ptr<OpenFile> file = weak.lock();
    if (!file) return Void{};
    const std::uint64_t reports = file->reports;
    file->is_search_due = handled != reports;
    if (!file->is_search_due) return Void{};
    const Result<Void> opened = open_where_it_is(call, *file);
    if (opened || !is_transient(opened.error().code)) handled = reports;
    if (!opened && handled == file->reports)
      log_.warning("<gfid:{}> has migrated, and is lost if it is deleted before its next use: {}",
                   file->inode->gfid().text(), describe(opened.error()));
    // A stale replica that is a retired source reports each open, so the pauses must keep growing.
    return raise(Errno::notconn);
  };
  retry_in_background({}, {}, std::move(search));
}

Result<Void> OpenFiles::keep_open(const Call& caller, const Gfid& gfid, Child child) {
  const std::shared_ptr<OpenFile> file = find(gfid);
  if (!file || file->places.contains(child)) return Void{};
  Call call = as_root(caller);
  Open open{.loc = Loc::of(file->inode), .flags = O_RDONLY};
  TRY(const auto opened, unless_gone(at(child, call, open)));
  if (opened) file->places.insert_or_assign(child, opened->fd);
  return Void{};
}

/// Until the migration has ended, both of its ends count.
/// errors  those of a subvolume that may have the file. Suspends; cost 2 or 3 round trips
Result<Void> OpenFiles::open_where_it_is(Call& call, OpenFile& file) {
  Dict xdata = with_own_keys({});
  xdata.set_int(keys::unlinked_lookup, 1);
  const Answers<Lookup> answers = ask_all(call, Loc::of(file.inode), xdata);
  Result<Void> outcome;
  bool is_settled = false;
  for (const Child child : all_) {
    const Result<Lookup::Reply>& answer = answers[child];
    if (!answer && !is_absent(answer.error().code)) outcome = std::unexpected(answer.error());
    if (is_linkto(answer))
      file.places.erase(child);  // a retired source takes space while it is open
    if (!answer || is_linkto(answer)) continue;
    Open open{.loc = Loc::of(file.inode), .flags = O_RDONLY};
    TRY(const auto opened, unless_gone(at(child, call, open)));
    if (!opened) continue;
    if (file.places.insert_or_assign(child, opened->fd).second)
      reached("migration: a client opens an idle file on its new subvolume");
    is_settled |= phase_of(answer->stat) != Phase::migrating;
  }
  return is_settled ? Void{} : outcome;
}

/// cost  1 request for each file that is open on the subvolume
void OpenFiles::subvolume_up(Child child) {
  std::vector<Gfid> gfids;
  for (const auto& [gfid, weak] : files_)
    if (const auto file = weak.lock(); file && file->places.contains(child)) gfids.push_back(gfid);
  if (gfids.empty() || nursery_.is_closing()) return;
  nursery_.spawn([this, child, gfids = std::move(gfids), connection = connections_[child]] {
    for (const Gfid& gfid : gfids) {
      const std::shared_ptr<OpenFile> file = find(gfid);
      if (!file) continue;
      Call call;
      const Result<MigrationState> seen = steps_.read_state(call, file->inode, child);
      // The next connection starts this again.
      if (this_fiber::stopping() || connections_[child] != connection) return;
      if (!seen || seen->is_linkto()) follow(gfid);
    }
  });
}

}  // namespace ashlar::distribute
