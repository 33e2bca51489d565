// performance/new-files: sends a new file's data, times, owner and mode together when it is closed.
//
// Place     client graph, above write-behind and features/utime; one child.
// Promise   this client's programs see each change as complete when it returns, because any other
//           fop on the file sends the held changes first. So do a lock request, a rename, a link
//           and the fsync of a directory. A change is held for at most 100 ms, and its failure is
//           reported by close and fsync.
// Skips     files whose creator does not set the modification time before closing them.
// Design    docs/internals/round-trips.md
#include <fcntl.h>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <utility>
#include <vector>

#include "core/xlator.h"
#include "protocol/compound_keys.h"
#include "protocol/fops/server_clock.h"
#include "protocol/names/replace_condition.h"
#include "protocol/quota_keys.h"
#include "xlators/performance/new-files/new_file.h"

namespace ashlar::new_files {

class NewFiles final : public EveryFopXlator<NewFiles>, public unwritten::Buffer {
 public:
  using EveryFopXlator<NewFiles>::EveryFopXlator;
  using EveryFopXlator<NewFiles>::fop;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Write::Reply> fop(Call& call, Write& op) override;
  Result<Setattr::Reply> fop(Call& call, Setattr& op) override { return set_attributes(call, op); }
  Result<Fsetattr::Reply> fop(Call& call, Fsetattr& op) override {
    return set_attributes(call, op);
  }
  Result<Flush::Reply> fop(Call& call, Flush& op) override;
  Result<Fsync::Reply> fop(Call& call, Fsync& op) override;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override {
    if (op.op != unwritten::query_ipc) return next(call, op);
    const Gfid file = unwritten::file_in(op);
    return unwritten::reply(contains(pending_, file) || losses_.contains(file));
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    // The kernel asks for this before each write and change of owner.
    if constexpr (AnyOf<F, Getxattr, Fgetxattr>)
      if (op.name_ == "security.capability") return next(call, op);
    if constexpr (std::same_as<F, Unlink>) ++removals_;
    if constexpr (std::same_as<F, Rename>) {
      // Such a rename replaces no file, so it concerns only its source.
      if (op.from.inode && op.xdata.get_gfid(replace_condition::key) == Gfid::null())
        finish(op.from.inode.get());
      else
        ++removals_;
    }
    if constexpr (std::same_as<F, Lk>)
      if (op.fd)
        op.fd->inode()->slots().template get_or_make<InodeState>(index()).was_locked = true;
    // Programs use these to publish files, or to make them durable.
    if constexpr (AnyOf<F, Rename, Link, Lk, Lease, Fsyncdir>) finish_all();
    if constexpr (FdFop<F> || LocFop<F>) finish(target_inode(op));
    if constexpr (std::same_as<F, Link>) finish(op.from.inode.get());
    if constexpr (std::same_as<F, CopyFileRange>)
      for (const FdPtr& fd : {op.from, op.to}) finish(fd ? fd->inode().get() : nullptr);
    return next(call, op);
  }

  void catch_up() override { finish_all(); }
  void fini() override { finish_all(); }
  Result<Void> write_out() override {
    const std::uint64_t failures = failures_;
    finish_all();
    if (failures_ == failures) return Void{};
    return raise(Errno::io, "the data or the attributes of a new file were not stored");
  }

 private:
  static constexpr Nanos hold_time_max = std::chrono::milliseconds(100);
  static constexpr std::size_t pending_max = 64;

  NewFile* find(Inode* inode) const {
    const auto* state = inode ? inode->slots().get<InodeState>(index()) : nullptr;
    return state ? state->file : nullptr;
  }
  static bool contains(const std::vector<FdPtr>& files, const Gfid& gfid) {
    return std::ranges::any_of(files, [&](const FdPtr& fd) { return fd->gfid() == gfid; });
  }
  template <class F>
  Result<PrePostReply> set_attributes(Call& call, F& op);
  bool begin_holding(NewFile& file);
  void send(NewFile& file);
  Result<Void> send_changes(NewFile& file);
  void check_mode(const NewFile& file, const Iatt& actual);
  void finish(Inode* inode);
  void finish_all();

  std::vector<FdPtr> pending_;  ///< The files whose changes are held or being sent.
  unwritten::Losses losses_;
  std::uint64_t removals_ = 0, failures_ = 0;
  bool expects_attributes_ = false;  ///< The last new file had some, so data is held too.
};

// --- Holding -------------------------------------------------------------------------------------

Result<Create::Reply> NewFiles::fop(Call& call, Create& op) {
  if ((op.flags & O_EXCL) == 0) finish_all();  // it may open one of them
  const bool is_plain = (op.flags & (O_SYNC | O_DSYNC | O_DIRECT | O_APPEND)) == 0 &&
                        (op.flags & O_ACCMODE) != O_RDONLY && !call.is_internal();
  const std::optional<Gfid> gfid = op.xdata.get_gfid(keys::gfid_req);
  const std::uint64_t removals = removals_;
  TRY(Create::Reply reply, next(call, op));
  // Near a quota or the end of a disk, a write must report its own failure.
  constexpr std::int64_t room_min = 1 << 20;
  if (quota_keys::room_in(reply.xdata).value_or(room_min) < room_min) return reply;
  // The owner differs if the bricks map the caller to another user.
  if (!is_plain || gfid != reply.stat.gfid || reply.stat.uid != call.uid ||
      (reply.stat.mode & 07000) != 0 || find(reply.fd->inode().get()))
    return reply;
  NewFile& file = reply.fd->slots().put(index(), std::make_unique<NewFile>(*reply.fd, index()));
  file.call = call;
  file.stat = reply.stat;
  file.created_at = lane().now();
  file.removals_before = removals;
  return reply;
}

Result<Write::Reply> NewFiles::fop(Call& call, Write& op) {
  NewFile* file = find(target_inode(op));
  if (!file || &file->fd != op.fd.get() || file->valid != 0 || op.flag & (O_SYNC | O_DSYNC) ||
      !op.xdata.empty() || call.uid != file->call.uid || file->turn.is_locked())
    return every(call, op);
  if (!expects_attributes_ && file->data.empty()) file->has_passed_data = true;
  // The file stays new, so that set_attributes() can tell whether holding would have paid off.
  if (file->has_passed_data) return next(call, op);
  if (!file->can_hold(op) || !begin_holding(*file)) return every(call, op);
  file->hold(op);
  return Write::Reply{.written = static_cast<std::uint32_t>(op.data.size())};
}

template <class F>
Result<PrePostReply> NewFiles::set_attributes(Call& call, F& op) {
  NewFile* file = find(target_inode(op));
  if (!file || file->turn.is_locked() || !op.xdata.empty() || file->removals_before != removals_ ||
      lane().now() - file->created_at >= NewFile::age_max ||
      !file->can_hold(call, op.stbuf, op.valid))
    return every(call, op);
  expects_attributes_ = true;
  // A write that waits in write-behind would get a later ctime than this reply.
  if (file->has_passed_data || !begin_holding(*file)) return every(call, op);
  const Iatt before = file->stat;
  file->call = call;
  file->hold(op.stbuf, op.valid, server_time(inodes(), lane()));
  return PrePostReply{.prestat = before, .poststat = file->stat};
}

/// Starts the time limit, unless it runs already. Returns false if too many files are pending.
bool NewFiles::begin_holding(NewFile& file) {
  if (file.has_changes()) return true;
  if (pending_.size() >= pending_max) return false;
  pending_.emplace_back(&file.fd);
  nursery_.spawn([this, &file, keep = pending_.back(), end = lane().now() + hold_time_max] {
    if (file.sent.wait_until([&] { return !file.has_changes(); }, end) != Wake::signaled)
      finish(file.inode.get());
  });
  return true;
}

// --- Sending -------------------------------------------------------------------------------------

/// The caller holds `file.turn` and the fd. Suspends.
void NewFiles::send(NewFile& file) {
  if (!file.has_changes()) return;
  Shield shield;
  if (Result<Void> done = send_changes(file); !done) {
    log_.warning("<gfid:{}>: the data or the attributes of the new file were not stored: {}",
                 file.stat.gfid.text(), describe(done.error()));
    ++failures_;
    file.error = unwritten::as_loss(std::move(done).error());
    file.loss = losses_.add(file.stat.gfid);
  }
  file.data = std::string();
  file.valid = 0;
  std::erase_if(pending_, [&](const FdPtr& fd) { return fd.get() == &file.fd; });
  file.sent.notify_all();
}

/// Data that cannot be written at once is left to write-behind, which retries and reports it.
/// cost  1 round trip; 2 if the bricks do not confirm the attached setattr. Suspends.
Result<Void> NewFiles::send_changes(NewFile& file) {
  const FdPtr fd(&file.fd);
  Call call = file.call;
  Dict stamp;
  stamp.set_iatt(compound_keys::acknowledged_at, file.stat);
  if (!file.data.empty()) {
    Write plain{.fd = fd, .data = Payload(IoBuf::copy_of(file.data))};
    Result<Write::Reply> written = Write::Reply{};
    if (file.valid != 0) {
      Write both{.fd = fd, .data = plain.data, .xdata = stamp};
      compound_keys::add_setattr(both.xdata, file.stat, file.valid);
      written = next(call, both);
    }
    if (!written || written->written != file.data.size()) {
      TRY(const Write::Reply again, next(call, plain));
      if (again.written != file.data.size()) return raise(Errno::io, "the write was cut short");
    } else if (const Iatt* after = written->xdata.get_iatt(compound_keys::then_setattr)) {
      check_mode(file, *after);
      return Void{};
    }
  }
  if (file.valid == 0) return Void{};
  Fsetattr set{.fd = fd, .stbuf = file.stat, .valid = file.valid, .xdata = std::move(stamp)};
  TRY(const Fsetattr::Reply changed, next(call, set));
  check_mode(file, changed.poststat);
  return Void{};
}

/// Options such as storage.create-mask make the bricks store another mode than was reported.
void NewFiles::check_mode(const NewFile& file, const Iatt& actual) {
  constexpr std::uint32_t upcall_mode = 0x2;
  if (((actual.mode ^ file.stat.mode) & 07777) == 0) return;
  CacheInvalidation changed;
  changed.gfid = file.stat.gfid;
  changed.flags = upcall_mode;
  notify_parents(changed);
}

/// Sends the held changes, if the file has any. It is no longer new afterwards. May suspend.
void NewFiles::finish(Inode* inode) {
  NewFile* file = find(inode);
  if (!file) return;
  const FdPtr keep(&file->fd);
  std::lock_guard turn(file->turn);
  send(*file);
  file->detach();
}

void NewFiles::finish_all() {
  if (pending_.empty()) return;
  const std::vector<FdPtr> files = pending_;
  parallel(files, [this](const FdPtr& fd) {
    finish(fd->inode().get());
    return Void{};
  });
}

/// Every close reports the error, because a child process may close the fd first.
Result<Flush::Reply> NewFiles::fop(Call& call, Flush& op) {
  if (!op.fd) return next(call, op);
  const FdPtr fd = op.fd;
  const NewFile* file = fd->slots().get<NewFile>(index());
  if (file && file->valid == 0 && !file->data.empty()) expects_attributes_ = false;
  if (const auto* state = fd->inode()->slots().get<InodeState>(index()); state && state->was_locked)
    finish_all();
  Result<Flush::Reply> reply = every(call, op);
  if (file && file->error) return std::unexpected(*file->error);
  return reply;
}

Result<Fsync::Reply> NewFiles::fop(Call& call, Fsync& op) {
  NewFile* file = op.fd ? op.fd->slots().get<NewFile>(index()) : nullptr;
  const FdPtr keep = op.fd;
  Result<Fsync::Reply> reply = every(call, op);
  if (!file || !file->error) return reply;
  file->loss.reset();
  return std::unexpected(*std::exchange(file->error, std::nullopt));
}

// --- Lookup and listing --------------------------------------------------------------------------

Result<Lookup::Reply> NewFiles::fop(Call& call, Lookup& op) {
  finish(op.loc.inode.get());
  const std::vector<FdPtr> before = pending_;
  TRY(Lookup::Reply reply, next(call, op));
  if (!contains(before, reply.stat.gfid) && !contains(pending_, reply.stat.gfid)) return reply;
  finish(inodes().find(reply.stat.gfid).get());
  return next(call, op);
}

Result<Readdirp::Reply> NewFiles::fop(Call& call, Readdirp& op) {
  const std::vector<FdPtr> before = pending_;
  TRY(Readdirp::Reply reply, next(call, op));
  for (DirEntry& entry : reply.entries)
    if (contains(before, entry.stat.gfid) || contains(pending_, entry.stat.gfid)) entry.stat = {};
  return reply;
}

}  // namespace ashlar::new_files

ASHLAR_XLATOR(ashlar::new_files::NewFiles, "performance/new-files")
