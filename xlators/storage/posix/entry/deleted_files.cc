// Keeps the files that have lost their last name while they were open, until no client can need
// them. See docs/internals/deleted-files.md.
#include "protocol/brick/deleted_files.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "protocol/cluster/missing_file.h"
#include "xlators/storage/posix/backend/back_refs.h"
#include "xlators/storage/posix/entry/entry.h"

namespace ashlar::posix {
namespace {

/// Marks a client whose connection has ended.
struct LostClient final : Slot {};

/// A copy that cannot be examined counts as blaming. Blocks.
bool blames_replica(const Node& file) {
  const Result<std::vector<std::string>> present = file.list_xattrs();
  if (!present) return present.error() != Errno::noent;
  return std::ranges::any_of(*present, [&](const std::string& name) {
    if (!name.starts_with(names::counter) || name == keys::afr_dirty.text) return false;
    const Result<std::string> counts = file.get_xattr(name.c_str());
    return !counts || counts->find_first_not_of('\0') != std::string::npos;
  });
}

}  // namespace

void Posix::track_unlinked(Inode& inode, Object& object) {
  constexpr Nanos outcome_time = std::chrono::milliseconds(200);
  object.is_unlinked = true;
  if (object.is_held) pending_frees_.add(inode.gfid(), outcome_time);
  if (inode.open_fds() > 0)
    deleted_[inode.gfid()].inode = InodePtr(&inode);
  else
    released(inode, object, {});
}

void Posix::forget_unlinked(Object& object) {
  invariant(!object.is_kept && !object.is_held, "a brick frees no file that it has to keep");
  object.is_unlinked = false;
  fds_.drop(object);
  if (object.is_dying) writeback_errors_.record_removal(object.gfid());
  deleted_.erase(object.gfid());
}

void Posix::clear_unlinked(Object& object) {
  object.is_dying = object.is_unlinked = object.is_kept = false;
  deleted_.erase(object.gfid());
}

void Posix::keep_deleted(Inode& inode, Nanos awaited_for) {
  object_of(inode).is_kept = true;
  deleted_[inode.gfid()] = {.inode = InodePtr(&inode),
                            .kept_until = lane().now() + deleted_files::keep_time,
                            .awaited_until = lane().now() + awaited_for};
}

void Posix::client_gone(Client& client) { client.slots().get_or_make<LostClient>(index()); }

void Posix::closed(Inode& inode, const Call& opener, Descriptor descriptor) {
  Object& object = object_of(inode);
  const bool is_deleted = (object.is_unlinked || object.is_dying) && inode.type() == S_IFREG;
  // The descriptors of heal say nothing about the file's users.
  if (is_deleted && opener.pid != pids::self_heal && !nursery_.is_closing()) {
    if (opener.client && opener.client->slots().get<LostClient>(index())) {
      reached("brick: a deleted file outlasts the connection of its client");
      keep_deleted(inode, deleted_files::keep_time);
    } else if (object.is_kept && lane().now() >= deleted_.at(inode.gfid()).kept_until) {
      object.is_kept = false;
    }
  }
  released(inode, object, std::move(descriptor));
}

void Posix::released(Inode& inode, Object& object, Descriptor descriptor) {
  // open_fds() still counts the fd that is being released. A brick that stops closes the files of
  // its clients, which still need them.
  if (!object.is_unlinked || object.is_held || object.is_kept || inode.open_fds() > 1 ||
      nursery_.is_closing()) {
    if (descriptor) close_later(std::make_shared<const Descriptor>(std::move(descriptor)));
    return;
  }
  forget_unlinked(object);
  auto remove = [brick = brick_.get(), gfid = inode.gfid(), fd = std::move(descriptor)]() mutable {
    brick->release_unlinked(gfid);
    fd = Descriptor();
  };
  // Freeing a big file's blocks takes long.
  if (!this_fiber::exists())
    remove();
  else
    nursery_.spawn([remove = std::move(remove)]() mutable { offload(remove, Priority::least); });
}

/// The brick does not know which clients had the files open.
Result<Void> Posix::load_deleted() {
  TRY(const auto entries, offload([&] { return list_directory(".", brick_->unlink_dir()); }));
  for (const std::string& entry : entries) {
    const std::optional<Gfid> gfid = Gfid::parse(entry);
    if (!gfid || !offload_brief([&] { return brick_->has_deleted(*gfid); })) continue;
    reached("brick: a deleted file outlasts a restart");
    const InodePtr inode = inodes().intern(*gfid, S_IFREG);
    set_dying(object_of(*inode));
    object_of(*inode).is_unlinked = true;
    keep_deleted(*inode, Nanos(0));
  }
  return Void{};
}

deleted_files::State Posix::state_of(const DeletedFile& file) const {
  using enum deleted_files::State;
  if (file.inode->open_fds() > 0) return open;
  if (lane().now() < file.awaited_until) return awaited;
  return file.is_overdue ? overdue : kept;
}

void Posix::stop_keeping(const InodePtr& inode) {
  Object& object = object_of(*inode);
  object.is_kept = false;
  if (object.is_unlinked)
    released(*inode, object, {});
  else
    deleted_.erase(inode->gfid());  // the removal of its name has failed
}

/// A copy that blames another replica stays until heal discards it. Otherwise a client that returns
/// late could find only the stale replica, and take it for good.
void Posix::expire_deleted() {
  const auto is_due = [this](const InodePtr& inode) {
    const auto file = deleted_.find(inode->gfid());
    return file != deleted_.end() && object_of(*inode).is_kept &&
           state_of(file->second) == deleted_files::State::kept &&
           lane().now() >= file->second.kept_until;
  };
  std::vector<InodePtr> due;
  for (const auto& [gfid, file] : deleted_)
    if (is_due(file.inode)) due.push_back(file.inode);
  for (const InodePtr& inode : due) {
    const bool blames = offload_brief([this, gfid = inode->gfid()] {
      return brick_->has_deleted(gfid) && blames_replica(brick_->unlinked(gfid));
    });
    if (!is_due(inode)) continue;
    if (blames)
      deleted_.at(inode->gfid()).is_overdue = true;
    else
      stop_keeping(inode);
  }
}

Ipc::Reply Posix::list_deleted(Gfid last) {
  constexpr std::size_t page_files = 4096;
  std::string page;
  while (page.empty() && deleted_.upper_bound(last) != deleted_.end()) {
    std::vector<std::pair<Gfid, deleted_files::State>> files;
    for (auto next = deleted_.upper_bound(last);
         next != deleted_.end() && files.size() < page_files; ++next) {
      last = next->first;
      if (next->second.inode->open_fds() > 0 || object_of(*next->second.inode).is_kept)
        files.emplace_back(last, state_of(next->second));
    }
    offload_brief([&] {
      for (const auto& [gfid, state] : files)
        if (brick_->has_deleted(gfid))
          page.append(gfid.bytes.begin(), gfid.bytes.end()).push_back(static_cast<char>(state));
    });
  }
  Ipc::Reply reply;
  reply.xdata.set_bytes(deleted_files::list_key, std::move(page));
  return reply;
}

/// The copy gets its place only when it has its xattrs, because these mark it as incomplete.
Result<Void> Posix::create_deleted(const Call& call, const Gfid& gfid, Dict xattrs) {
  const auto mode =
      static_cast<std::uint32_t>(xattrs.get_int(deleted_files::mode_key).value_or(0) & 07777);
  xattrs.erase(deleted_files::mode_key);
  TRY_VOID(check_space(call, xattrs));
  NewObject made(*this, gfid);
  const std::lock_guard turn(made.object.names);
  const Creation creation{*brick_, *settings_, log_, call, xattrs, gfid, Gfid::root(), "deleted"};
  struct stat st{};
  const auto create = [&]() -> Result<Void> {
    if (const Errno found = brick_->file(gfid).stat(st); found != Errno::noent)
      return fail(found == Errno::ok ? Errno::exist : found, name());
    const int at = brick_->unlink_dir();
    const std::string place = gfid.text(), unfinished = place + ".copy";
    const Descriptor file(
        ::openat(at, unfinished.c_str(), O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, mode));
    if (!file) return fail(last_errno(), name());
    UndoName undo(at, unfinished, 0, log_);
    const Node node = Node::of_fd(file.get());
    TRY_VOID(initialize_object(creation, node, S_IFREG | mode, {.uid = call.uid, .gid = call.gid},
                               made.object));
    remove_all_back_refs(node);
    if (const Errno found = node.stat(st); found != Errno::ok) return fail(found, name());
    if (::renameat(at, unfinished.c_str(), at, place.c_str()) != 0)
      return fail(last_errno(), name());
    undo.keep();
    return Void{};
  };
  TRY_VOID(offload_brief(create));
  made.made(st);
  set_dying(made.object);
  made.object.is_unlinked = true;
  keep_deleted(*made.inode, 2 * missing_file::retry_pause_max);
  return Void{};
}

Result<Ipc::Reply> Posix::serve_deleted(const Call& call, const Ipc& op) {
  const Gfid gfid = op.xdata.get_gfid(keys::gfid_req).value_or(Gfid());
  if (op.op == deleted_files::list_ipc) return list_deleted(gfid);
  if (gfid.is_null()) return raise(Errno::inval, "the request names no file");
  if (op.op == deleted_files::create_ipc) {
    TRY_VOID(create_deleted(call, gfid, op.xdata));
  } else if (const auto file = deleted_.find(gfid);
             file != deleted_.end() && state_of(file->second) == deleted_files::State::overdue) {
    stop_keeping(InodePtr(file->second.inode));
  }
  return Ipc::Reply{};
}

}  // namespace ashlar::posix
