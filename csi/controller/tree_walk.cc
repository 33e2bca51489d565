// The thread that finishes the last entry of a directory also leaves that directory.
#include "csi/controller/tree_walk.h"

#include <cerrno>
#include <thread>
#include <utility>

namespace ashlar::csi {

// A pod can make a tree so deep that a recursive destruction would overflow the stack.
TreeEntry::~TreeEntry() {
  while (parent && parent.use_count() == 1) parent = std::exchange(parent->parent, nullptr);
}

std::string TreeEntry::path() const {
  constexpr std::size_t bytes_max = 1000;
  std::string path = name;
  for (const TreeEntry* at = parent.get(); at != nullptr; at = at->parent.get()) {
    if (path.size() > bytes_max) return ".../" + path;
    path.insert(0, at->name + "/");
  }
  return path;
}

Outcome<Void> TreeWalk::run(const std::string& root, int threads) {
  auto entry = std::make_shared<TreeEntry>();
  entry->name = root;
  TRY_VOID(visit(std::move(entry)));
  std::vector<std::jthread> workers;
  workers.reserve(threads);
  for (int i = 0; i < threads; ++i) workers.emplace_back([this] { work(); });
  workers.clear();
  if (failure_) return std::unexpected(*failure_);
  return Void{};
}

void TreeWalk::work() {
  std::unique_lock lock(mutex_);
  for (;;) {
    changed_.wait(lock, [this] { return failure_ || !open_.empty() || busy_threads_ == 0; });
    if (failure_ || open_.empty()) return;
    auto entry = std::make_shared<TreeEntry>();
    entry->parent = open_.back();
    entry->name = std::move(entry->parent->unvisited.back());
    entry->parent->unvisited.pop_back();
    if (entry->parent->unvisited.empty()) open_.pop_back();
    ++busy_threads_;
    lock.unlock();
    const Outcome<Void> visited = visit(std::move(entry));
    lock.lock();
    --busy_threads_;
    if (!visited && !failure_) failure_ = visited.error();
    if (failure_ || busy_threads_ == 0) changed_.notify_all();
  }
}

Outcome<Void> TreeWalk::visit(std::shared_ptr<TreeEntry> entry) {
  glfs_object_t* const parent = entry->parent ? entry->parent->object.get() : nullptr;
  entry->object.reset(
      ::glfs_h_lookupat(volume_.get(), parent, entry->name.c_str(), &entry->status, 0));
  if (!entry->object) {
    const int error = errno;
    return cannot("find", entry->path(), error);
  }
  TRY_VOID(enter_(*entry));
  if (S_ISDIR(entry->status.st_mode)) {
    TRY(entry->unvisited, volume_.list(entry->object.get(), entry->path()));
  }
  entry->unfinished = entry->unvisited.size();
  if (entry->unfinished > 0) {
    const std::lock_guard lock(mutex_);
    open_.push_back(std::move(entry));
    changed_.notify_all();
    return Void{};
  }
  for (TreeEntry* finished = entry.get();; finished = finished->parent.get()) {
    TRY_VOID(leave_(*finished));
    const std::lock_guard lock(mutex_);
    if (!finished->parent || --finished->parent->unfinished > 0) return Void{};
  }
}

}  // namespace ashlar::csi
