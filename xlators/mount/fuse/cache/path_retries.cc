// Pins the file or symbolic link that a thread looks up after it has received ESTALE.
#include "xlators/mount/fuse/cache/path_retries.h"

#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

constexpr Nanos retry_lifetime = std::chrono::seconds(5);
/// The flags of an open that change how the bricks treat its descriptor.
constexpr int descriptor_flags = O_ACCMODE | O_APPEND | O_SYNC | O_DIRECT | O_NOATIME;

}  // namespace

PathRetries::Retry* PathRetries::find(pid_t thread) {
  const auto found = retries_.find(thread);
  return found == retries_.end() ? nullptr : &found->second;
}

void PathRetries::begin(pid_t thread) {
  // The next request of an NFS server's thread is no retry, and may be that of another user.
  if (nursery_.is_closing() || bridge_.options_.nfs_export) return;
  Retry& retry = retries_[thread];
  retry.until = bridge_.lane_.now() + retry_lifetime;
  retry.file_name = {};
  if (!std::exchange(is_expiring_, true)) nursery_.spawn([this] { expire(); });
}

void PathRetries::begin_open(pid_t thread, std::uint64_t node, int flags) {
  begin(thread);
  if (Retry* retry = find(thread)) {
    retry->refused_node = node;
    retry->flags = flags;
  }
}

void PathRetries::end(pid_t thread) {
  if (auto ended = retries_.extract(thread)) unpin(ended.mapped());
}

void PathRetries::request_began(pid_t thread) {
  if (Retry* retry = find(thread)) retry->awaits_reply = true;
}

void PathRetries::request_ended(pid_t thread, Nanos began) {
  if (Retry* retry = find(thread); retry && std::exchange(retry->awaits_reply, false))
    retry->until += bridge_.lane_.now() - began;
}

void PathRetries::unpin(Retry& retry) {
  const std::uint64_t id = std::exchange(retry.pinned_node, 0);
  bridge_.drop_handle(std::exchange(retry.handle, 0));
  if (Node* node = bridge_.nodes_.find(id)) --node->pins;
  bridge_.nodes_.forget(id, 1);
}

Result<Lookup::Reply> PathRetries::look_up(Request& request, const EntryName& name,
                                           const Lookup& op) {
  constexpr int attempts_max = 100;
  if (Retry* retry = find(request.thread())) retry->refused_node = 0;
  for (int attempt = 1;; ++attempt) {
    Lookup copy = op;
    TRY(Lookup::Reply found, request.send(copy));
    Result<Void> pinned;
    if (found.stat.is_regular()) pinned = pin_file(request, name, found.stat);
    if (found.stat.is_link()) pinned = pin_link(request, found.stat);
    // Any other failure is for the open or readlink to report, if the kernel sends one.
    if (!is_gone(pinned) || attempt == attempts_max) return found;
  }
}

Result<Void> PathRetries::pin_file(Request& request, const EntryName& name, const Iatt& stat) {
  Retry* retry = find(request.thread());
  if (!retry) return Void{};
  // A path leads to one regular file only, so this lookup belongs to a later system call.
  if (retry->file_name.parent != 0 && retry->file_name != name) {
    end(request.thread());
    return Void{};
  }
  retry->file_name = name;
  Open op{.loc = Loc::of(request.graph().inodes().intern(stat)), .flags = retry->flags};
  TRY(Open::Reply opened, request.send(op));
  Node& node = bridge_.nodes_.enter(bridge_.inodes_->intern(stat));
  ++node.pins;
  Retry pin{.pinned_node = node.id};
  pin.handle = bridge_.add_handle(node.id, std::move(opened.fd), false, request.graph()).id;
  // The record may have expired meanwhile. Otherwise its earlier pin is the one to release.
  if (retry = find(request.thread()); retry) {
    std::swap(retry->pinned_node, pin.pinned_node);
    std::swap(retry->handle, pin.handle);
  }
  unpin(pin);
  return Void{};
}

Result<Void> PathRetries::pin_link(Request& request, const Iatt& stat) {
  Readlink op{.loc = Loc::of(request.graph().inodes().intern(stat)), .size = 4096};
  TRY(Readlink::Reply read, request.send(op));
  if (Retry* retry = find(request.thread())) {
    retry->link = stat.gfid;
    retry->link_target = std::move(read.path);
  }
  return Void{};
}

PathRetries::Attempt PathRetries::take(pid_t thread, std::uint64_t node, int flags) {
  Retry* retry = find(thread);
  if (!retry) return {};
  Attempt attempt{.was_refused = retry->refused_node == node,
                  .was_looked_up = retry->pinned_node == node};
  if (attempt.was_looked_up && ((retry->flags ^ flags) & descriptor_flags) == 0)
    attempt.handle = std::exchange(retry->handle, 0);
  end(thread);
  return attempt;
}

std::optional<std::string> PathRetries::link_target(pid_t thread, const Gfid& link) const {
  const auto found = retries_.find(thread);
  if (found == retries_.end() || found->second.link != link) return std::nullopt;
  return found->second.link_target;
}

void PathRetries::expire() {
  while (!retries_.empty() && !this_fiber::stopping()) {
    this_fiber::sleep_for(std::chrono::seconds(1));
    // The saved state has the pins, and a graph switch holds pointers to their handles.
    if (bridge_.pause_.is_active() || bridge_.switching_) continue;
    std::vector<pid_t> expired;
    for (const auto& [thread, retry] : retries_)
      if (!retry.awaits_reply && retry.until <= bridge_.lane_.now()) expired.push_back(thread);
    for (const pid_t thread : expired) end(thread);
  }
  is_expiring_ = false;
}

std::vector<PathRetries::Saved> PathRetries::save() const {
  std::vector<Saved> saved;
  saved.reserve(retries_.size());
  for (const auto& [thread, retry] : retries_)
    saved.push_back({thread, retry.flags, retry.refused_node, retry.pinned_node, retry.handle});
  return saved;
}

void PathRetries::restore(const std::vector<Saved>& saved) {
  for (const Saved& one : saved) {
    begin_open(one.thread, one.refused_node, one.flags);
    Retry* retry = find(one.thread);
    Node* node = bridge_.nodes_.find(one.pinned_node);
    if (!retry || !node) continue;
    ++node->pins;
    retry->pinned_node = one.pinned_node;
    retry->handle = one.handle;
  }
}

void PathRetries::close() {
  nursery_.close();
  while (!retries_.empty()) end(retries_.begin()->first);
}

}  // namespace ashlar::fuse
