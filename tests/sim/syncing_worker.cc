#include "tests/sim/syncing_worker.h"

#include <fmt/ranges.h>

#include "core/runtime/reached.h"

namespace ashlar::sim {
namespace {

constexpr int prepared_files = 3;
constexpr std::string_view symlink_target = "somewhere";

/// Flushes the descriptor when it goes out of scope, as a close does. Its result promises nothing.
class Closing {
 public:
  Closing(Session& session, FdPtr fd) : session_(session), fd_(std::move(fd)) {}
  ~Closing() { std::ignore = session_.send(Flush{.fd = fd_}); }
  Closing(const Closing&) = delete;
  Closing& operator=(const Closing&) = delete;

 private:
  Session& session_;
  FdPtr fd_;
};

}  // namespace

template <class R>
R SyncingWorker::traced(const std::string& what, R outcome) {
  cluster_.trace().add(Trace::operation, "{} {}: {}", user_, what,
                       outcome ? "done" : describe(outcome.error()));
  return outcome;
}

void SyncingWorker::on_client(std::size_t client, const std::function<void(Session&)>& action) {
  while (cluster_.client(client)->is_killed) this_fiber::sleep_for(std::chrono::milliseconds(10));
  const Using process(cluster_.client(client));
  Session session(cluster_, *process, owner_);
  user_ = fmt::format("{}/{}", process->name, owner_);
  action(session);
}

void SyncingWorker::prepare() {
  on_client(client_, [&](Session& session) {
    random_ = plan_.fork();
    Result<Void> done = create_directory(session);
    for (int i = 0; i < prepared_files && done; ++i) done = create(session);
    if (!done)
      cluster_.trace().wrong("{} cannot create its files, though nothing fails: {}", user_,
                             describe(done.error()));
  });
}

void SyncingWorker::run(int operations) {
  for (int i = 0; i < operations && !files_.empty(); ++i) {
    random_ = plan_.fork();
    if (cluster_.selection().admits(fmt::format("burst{}.{}", owner_, ++bursts_)))
      on_client(client_, [&](Session& session) { act(session); });
    this_fiber::sleep_for(Nanos(plan_.below(100'000'000)));
  }
}

void SyncingWorker::act(Session& session) {
  cluster_.progress.count_operation();
  const std::size_t number = random_.below(files_.size());
  SyncedFile& file = files_[number];
  const std::uint64_t choice = random_.below(12);
  const auto change = [&]() -> Result<Void> {
    if (cluster_.shape().has_clones && !file.is_symlink && random_.one_in(3))
      return clone(session, file);
    if (choice == 0 || files_.size() == 1) return create(session);
    if (choice == 1) return rename(session, file);
    if (choice == 2) return unlink(session, number);
    if (choice == 3) return replace(session, number);
    return choice == 4 ? truncate(session, file) : update(session, file);
  };
  // An error promises nothing, and the trace has it.
  if (choice > 9 || (file.is_symlink && choice > 3))
    std::ignore = read(session, file, file.paths);
  else if (!change())
    reached("a change is in doubt");
}

void SyncingWorker::verify(std::size_t client) {
  on_client(client, [&](Session& session) {
    const auto must_read = [&](const SyncedFile& file, const std::vector<std::string>& paths) {
      if (const Result<Void> done = read(session, file, paths); !done)
        cluster_.trace().wrong("after recovery {} cannot read {} {}, which was synced: {}", user_,
                               fmt::join(paths, " or "), file.gfid.text().substr(0, 8),
                               describe(done.error()));
    };
    for (const SyncedFile& file : files_) {
      must_read(file, file.paths);
      if (file.hard_link) must_read(file, {*file.hard_link});
    }
    if (const Result<Void> done = verify_names(session); !done)
      cluster_.trace().wrong("after recovery {}: {}", user_, describe(done.error()));
  });
}

Result<Void> SyncingWorker::verify_names(Session& session) {
  for (const auto& [path, gfid] : removed_) {
    TRY(const Session::Place place, session.find(path));
    if (place.stat && place.stat->gfid == gfid)
      return fail(Errno::exist, "sim", path + " is back, though its removal was synced");
  }
  for (const SyncedFile& file : files_) {
    if (!file.replaces) continue;
    TRY(const Session::Place place, session.find(file.paths.back()));
    if (!place.stat || (place.stat->gfid != file.gfid && place.stat->gfid != file.replaces))
      return fail(Errno::noent, "sim", file.paths.back() + " is neither the old nor the new file");
  }
  return Void{};
}

void SyncingWorker::remove_unsynced() {
  on_client(client_, [&](Session& session) {
    const auto remove_all = [&]() -> Result<Void> {
      TRY(const Session::Place top, session.find(directory_));
      if (!top.stat) return fail(Errno::noent);
      TRY(const std::vector<DirEntry> entries, session.list(top.loc.inode));
      for (const DirEntry& entry : entries) {
        const std::string path = directory_ + "/" + entry.name;
        if (std::ranges::any_of(files_, [&](const SyncedFile& file) {
              return file.hard_link == path || std::ranges::count(file.paths, path) > 0;
            }))
          continue;
        TRY(const Session::Place place, traced("look up " + path, session.find(path)));
        if (place.stat) TRY_VOID(traced("unlink " + path, session.send(Unlink{.loc = place.loc})));
      }
      return Void{};
    };
    if (const Result<Void> done = remove_all(); !done)
      cluster_.trace().wrong("after recovery {} cannot remove what was never synced: {}", user_,
                             describe(done.error()));
  });
}

// --- Names --------------------------------------------------------------------------------------

Result<Void> SyncingWorker::sync_directory(Session& session, const InodePtr& directory) {
  return traced("fsync the directory", session.sync_directory(directory));
}

Result<Void> SyncingWorker::create_directory(Session& session) {
  TRY(const Session::Place place, session.find(directory_));
  TRY_VOID(session.make(place.loc, new_gfid(random_), Mkdir{.mode = 0755}));
  return sync_directory(session, session.root());
}

Result<Void> SyncingWorker::create(Session& session) {
  const std::string path = new_path(), second_path = new_path();
  SyncedFile file{.gfid = new_gfid(random_),
                  .is_symlink = random_.one_in(6) && !cluster_.shape().has_user_xattrs,
                  .paths = {path}};
  const bool wants_link = random_.one_in(3) && cluster_.shape().has_links;
  const std::string what = fmt::format("{} {} {}", file.is_symlink ? "symlink" : "create", path,
                                       file.gfid.text().substr(0, 8));
  TRY(const Session::Place place, traced("look up " + path, session.find(path)));
  if (file.is_symlink) {
    TRY_VOID(traced(what, session.make(place.loc, file.gfid,
                                       Symlink{.linkname = std::string(symlink_target)})));
  } else {
    const Create op{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = 0644};
    TRY(const Create::Reply made, traced(what, session.make(place.loc, file.gfid, op)));
    const Closing closing(session, made.fd);
    SyncedContent::Writes writes;
    TRY_VOID(write(session, file, made.fd, writes));
    if (wants_link) {
      TRY(const Session::Place second, traced("look up " + second_path, session.find(second_path)));
      TRY_VOID(traced("link " + second_path,
                      session.send(Link{.from = Loc::of(made.fd->inode()), .to = second.loc})));
      file.hard_link = second_path;
    }
    TRY_VOID(traced("fsync " + path, session.send(Fsync{.fd = made.fd})));
    file.content.synced(writes);
  }
  TRY_VOID(sync_directory(session, place.loc.parent));
  files_.push_back(std::move(file));
  return Void{};
}

Result<Void> SyncingWorker::rename(Session& session, SyncedFile& file) {
  const std::string path = new_path();
  TRY(const Session::Place from, find(session, file, file.paths));
  TRY(const Session::Place to, traced("look up " + path, session.find(path)));
  file.paths.push_back(path);
  file.replaces.reset();
  TRY_VOID(traced(fmt::format("rename {} {}", from.loc.name, path),
                  session.send(Rename{.from = from.loc, .to = to.loc})));
  if (random_.one_in(3)) return Void{};
  TRY_VOID(sync_directory(session, to.loc.parent));
  file.paths = {path};
  return Void{};
}

/// From the start of the unlink, nothing is promised about the file.
Result<Void> SyncingWorker::unlink(Session& session, std::size_t number) {
  TRY(const Session::Place place, find(session, files_[number], files_[number].paths));
  const std::string path = directory_ + "/" + place.loc.name;
  files_.erase(files_.begin() + static_cast<std::ptrdiff_t>(number));
  TRY_VOID(traced("unlink " + path, session.send(Unlink{.loc = place.loc})));
  TRY_VOID(sync_directory(session, place.loc.parent));
  removed_[path] = place.stat->gfid;
  return Void{};
}

/// Renames a new file over one that has a single, durable name, as an editor does.
Result<Void> SyncingWorker::replace(Session& session, std::size_t number) {
  if (files_[number].paths.size() > 1) return Void{};
  TRY_VOID(create(session));
  TRY(const Session::Place from, find(session, files_.back(), files_.back().paths));
  TRY(const Session::Place to, find(session, files_[number], files_[number].paths));
  const std::string path = files_[number].paths.back();
  files_.erase(files_.begin() + static_cast<std::ptrdiff_t>(number));
  SyncedFile& file = files_.back();
  file.paths.push_back(path);
  file.replaces = to.stat->gfid;
  TRY_VOID(traced(fmt::format("rename {} over {}", from.loc.name, path),
                  session.send(Rename{.from = from.loc, .to = to.loc})));
  TRY_VOID(sync_directory(session, to.loc.parent));
  file.paths = {path};
  file.replaces.reset();
  return Void{};
}

/// Tries the newest path first. errors  noent: none of the paths leads to the file
Result<Session::Place> SyncingWorker::find(Session& session, const SyncedFile& file,
                                           const std::vector<std::string>& paths) {
  for (auto path = paths.rbegin(); path != paths.rend(); ++path) {
    TRY(Session::Place place, traced("look up " + *path, session.find(*path)));
    if (place.stat && place.stat->gfid == file.gfid) return place;
  }
  return fail(Errno::noent, "sim", "no name leads to the file");
}

// --- Data ---------------------------------------------------------------------------------------

/// Writes some blocks, and adds those that were acknowledged to `unsynced`.
Result<Void> SyncingWorker::write(Session& session, SyncedFile& file, const FdPtr& fd,
                                  SyncedContent::Writes& unsynced) {
  for (std::uint64_t left = 1 + random_.below(3); left > 0; --left) {
    const std::vector<std::size_t> blocks =
        cluster_.volume().writes_in_parallel()
            ? several_blocks(random_)
            : std::vector<std::size_t>{random_.below(Object::blocks_max)};
    std::vector<Session::BlockWrite> writes;
    for (const std::size_t block : blocks) {
      writes.push_back({block, owner_ * 1000 + ++numbers_});
      file.content.may_write(block, writes.back().number);
    }
    session.write_in_parallel(fd, writes);
    for (const auto& [block, number, outcome] : writes) {
      TRY(const Write::Reply reply,
          traced(fmt::format("write {} block {} with {}", file.paths.back(), block, number),
                 outcome));
      if (reply.written != cluster_.volume().block_bytes())
        return fail(Errno::io, "sim", "the write was short");
      unsynced[block] = number;
      if (fd->flags() & O_DSYNC) file.content.synced(std::exchange(unsynced, {}));
    }
  }
  return Void{};
}

/// Once it is synced, a clone may contain whatever its source may have contained.
Result<Void> SyncingWorker::clone(Session& session, SyncedFile source) {
  const std::string path = new_path();
  SyncedFile file{.gfid = new_gfid(random_), .paths = {path}};
  const auto pause = std::chrono::milliseconds(random_.below(2) * random_.below(4000));
  TRY(const Session::Place old_place, find(session, source, source.paths));
  TRY(const Open::Reply from, traced("open", session.open(old_place, O_RDONLY)));
  TRY(const Session::Place place, traced("look up " + path, session.find(path)));
  const Create create{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = 0644};
  TRY(const Create::Reply made,
      traced("create " + path, session.make(place.loc, file.gfid, create)));
  const Closing closing(session, made.fd);
  const Result<CopyFileRange::Reply> copied = traced(
      fmt::format("clone {} to {} {}", old_place.loc.name, path, file.gfid.text().substr(0, 8)),
      session.send(CopyFileRange{.from = from.fd, .to = made.fd, .size = 1 << 20}));
  if (!copied) {
    if (copied.error() != Errno::xdev) return std::unexpected(copied.error());
    TRY(const std::string data, traced("read the source", session.read_bytes(from.fd)));
    const Write write{.fd = made.fd, .data = Payload(IoBuf::copy_of(data))};
    TRY(const Write::Reply reply, traced("write " + path, session.send(write)));
    if (reply.written != data.size()) return fail(Errno::io, "sim", "the write was short");
  }
  this_fiber::sleep_for(pause);
  TRY_VOID(traced("fsync " + path, session.send(Fsync{.fd = made.fd})));
  TRY_VOID(sync_directory(session, place.loc.parent));
  file.content = std::move(source.content);
  files_.push_back(std::move(file));
  return Void{};
}

Result<Void> SyncingWorker::update(Session& session, SyncedFile& file) {
  const std::int32_t sync_flag = !random_.one_in(4) ? 0 : random_.one_in(2) ? O_SYNC : O_DSYNC;
  const bool syncs = !random_.one_in(3), is_datasync = random_.one_in(2);
  // Long enough, at times, for the client to release its lock and for a brick to restart.
  const auto pause = std::chrono::milliseconds(random_.below(2) * random_.below(4000));
  TRY(const Session::Place place, find(session, file, file.paths));
  TRY(const Open::Reply opened, traced(fmt::format("open with sync flags {:#o}", sync_flag),
                                       session.open(place, O_RDWR | sync_flag)));
  const Closing closing(session, opened.fd);
  // A sync that follows another under the same lock may need no request.
  for (std::uint64_t rounds = 1 + random_.below(2); rounds > 0; --rounds) {
    SyncedContent::Writes writes;
    TRY_VOID(write(session, file, opened.fd, writes));
    if (!syncs) break;
    if (pause > Nanos(0)) this_fiber::sleep_for(pause);
    TRY_VOID(traced((is_datasync ? "fdatasync " : "fsync ") + file.paths.back(),
                    session.send(Fsync{.fd = opened.fd, .datasync = is_datasync})));
    file.content.synced(writes);
  }
  return Void{};
}

Result<Void> SyncingWorker::truncate(Session& session, SyncedFile& file) {
  const std::size_t blocks = random_.below(Object::blocks_max + 1);
  TRY(const Session::Place place, find(session, file, file.paths));
  TRY(const Open::Reply opened, traced("open", session.open(place, O_RDWR)));
  const Closing closing(session, opened.fd);
  file.content.may_truncate(blocks);
  const Ftruncate op{.fd = opened.fd, .offset = blocks * cluster_.volume().block_bytes()};
  TRY_VOID(traced(fmt::format("truncate {} to {}", file.paths.back(), blocks), session.send(op)));
  TRY_VOID(traced("fsync " + file.paths.back(), session.send(Fsync{.fd = opened.fd})));
  file.content.synced_truncation(blocks);
  return Void{};
}

/// Notes wrong bytes in the trace. As for the kernel, a short read is the end of the file.
Result<Void> SyncingWorker::read(Session& session, const SyncedFile& file,
                                 const std::vector<std::string>& paths) {
  TRY(const Session::Place place, find(session, file, paths));
  const std::string what =
      fmt::format("read {}/{} {}", directory_, place.loc.name, file.gfid.text().substr(0, 8));
  std::optional<std::string> objection;
  if (file.is_symlink) {
    TRY(const Readlink::Reply reply,
        traced(what, session.send(Readlink{.loc = Loc::of(place.loc.inode), .size = 4096})));
    if (reply.path != symlink_target) objection = "it points to " + reply.path;
  } else {
    TRY(const Open::Reply opened, traced("open", session.open(place, O_RDONLY)));
    TRY(const std::string data, traced(what, session.read_bytes(opened.fd)));
    objection = file.content.objection(data, cluster_.volume().block_bytes());
  }
  if (objection) cluster_.trace().wrong("{} {}: {}", user_, what, *objection);
  return Void{};
}

}  // namespace ashlar::sim
