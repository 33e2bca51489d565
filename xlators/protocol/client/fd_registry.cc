// Adds RemoteFds to the tables, and removes them when they end.
#include "xlators/protocol/client/fd_registry.h"

#include "core/runtime/invariant.h"

namespace ashlar::client {

RemoteFdPtr FdRegistry::make(const Gfid& file) {
  const std::uint64_t serial = ++last_serial_;
  RemoteFdPtr fd(new RemoteFd, [tables = tables_, file, serial](const RemoteFd* ended) {
    tables->all.erase(serial);
    for (FdsByFile* table : {&tables->by_file, &tables->lockers})
      if (const auto found = table->find(file); found != table->end()) {
        found->second.erase(serial);
        if (found->second.empty()) table->erase(found);
      }
    delete ended;
  });
  fd->gfid = file;
  fd->serial = serial;
  tables_->all[serial] = tables_->by_file[file][serial] = fd;
  return fd;
}

HeldLocks& FdRegistry::add_locker(RemoteFd& fd) {
  const auto known = tables_->all.find(fd.serial);
  invariant(known != tables_->all.end(), "only a registered fd gets locks");
  tables_->lockers[fd.gfid].insert(*known);
  return fd.locks;
}

std::vector<RemoteFdPtr> FdRegistry::listed(const Fds& fds) const {
  visits_ += fds.size();
  std::vector<RemoteFdPtr> found;
  found.reserve(fds.size());
  for (const auto& [serial, fd] : fds) found.push_back(fd.lock());
  return found;
}

std::vector<RemoteFdPtr> FdRegistry::listed(const FdsByFile& table, const Gfid& file) const {
  const auto found = table.find(file);
  return found != table.end() ? listed(found->second) : std::vector<RemoteFdPtr>();
}

std::vector<RemoteFdPtr> FdRegistry::of_file(const Gfid& file) const {
  std::vector<RemoteFdPtr> fds = listed(tables_->by_file, file);
  std::erase_if(fds, [](const RemoteFdPtr& fd) { return fd->is_closed; });
  return fds;
}

std::vector<RemoteFdPtr> FdRegistry::lockers_of(const Gfid& file) const {
  return listed(tables_->lockers, file);
}

bool FdRegistry::has_locks() const {
  for (const auto& [file, fds] : tables_->lockers)
    for (const RemoteFdPtr& fd : listed(fds))
      if (!fd->is_bad && !fd->is_closed && !fd->locks.empty()) return true;
  return false;
}

}  // namespace ashlar::client
