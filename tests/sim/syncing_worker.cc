#include "tests/sim/syncing_worker.h"

#include <fmt/ranges.h>

namespace ashlar::sim {
namespace {

constexpr int prepared_files = 3;
constexpr std::string_view symlink_target = "somewhere";

}  // namespace

template <class R>
R SyncingWorker::traced(const std::string& what, R outcome) {
  cluster_.trace().add(Trace::operation, "{} {}: {}", user_, what,
                       outcome ? "done" : describe(outcome.error()));
  return outcome;
}

void SyncingWorker::on_client(std::size_t client, const std::function<void(Session&)>& action) {
  domain_.mutex.lock();
  if (const Using process(cluster_.client(client)); process->graph) {
    Session session(*process->graph, owner_, cluster_.volume().block_bytes(),
                    cluster_.shape().user);
    user_ = fmt::format("{}/{}", process->name, owner_);
    action(session);
  }
  domain_.mutex.unlock();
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
    on_client(client_, [&](Session& session) { act(session); });
    this_fiber::sleep_for(Nanos(plan_.below(100'000'000)));
  }
}

void SyncingWorker::act(Session& session) {
  cluster_.progress.count_operation();
  SyncedFile& file = files_[random_.below(files_.size())];
  const std::uint64_t choice = random_.below(8);
  // An error promises nothing, and the trace has it.
  if (cluster_.shape().has_clones && !file.is_symlink && random_.one_in(3))
    std::ignore = clone(session, file);
  else if (choice == 0)
    std::ignore = create(session);
  else if (choice == 1)
    std::ignore = rename(session, file);
  else if (choice < 4 || file.is_symlink)
    std::ignore = read(session, file, file.paths);
  else
    std::ignore = update(session, file);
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
  });
}

// --- Names --------------------------------------------------------------------------------------

Result<Void> SyncingWorker::sync_directory(Session& session, const InodePtr& directory) {
  TRY(const Opendir::Reply opened,
      traced("opendir", session.send(Opendir{.loc = Loc::of(directory)})));
  TRY_VOID(traced("fsync the directory", session.send(Fsyncdir{.fd = opened.fd})));
  return Void{};
}

Result<Void> SyncingWorker::create_directory(Session& session) {
  TRY(const Session::Place place, session.find(domain_.name));
  TRY_VOID(session.make(place.loc, new_gfid(random_), Mkdir{.mode = 0755}));
  return sync_directory(session, session.root());
}

Result<Void> SyncingWorker::create(Session& session) {
  const std::string path = new_path(), second_path = new_path();
  SyncedFile file{.gfid = new_gfid(random_), .is_symlink = random_.one_in(6), .paths = {path}};
  const bool wants_link = random_.one_in(3) && cluster_.shape().allows_hard_links();
  const std::string what = fmt::format("{} {} {}", file.is_symlink ? "symlink" : "create", path,
                                       file.gfid.text().substr(0, 8));
  TRY(const Session::Place place, traced("look up " + path, session.find(path)));
  if (file.is_symlink) {
    TRY_VOID(traced(what, session.make(place.loc, file.gfid,
                                       Symlink{.linkname = std::string(symlink_target)})));
  } else {
    const Create op{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = 0644};
    TRY(const Create::Reply made, traced(what, session.make(place.loc, file.gfid, op)));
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
  TRY_VOID(traced(fmt::format("rename {} {}", from.loc.name, path),
                  session.send(Rename{.from = from.loc, .to = to.loc})));
  if (random_.one_in(3)) return Void{};
  TRY_VOID(sync_directory(session, to.loc.parent));
  file.paths = {path};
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
  const bool syncs = sync_flag == 0 && !random_.one_in(3), is_datasync = random_.one_in(2);
  // Long enough, at times, for the client to release its lock and for a brick to restart.
  const auto pause = std::chrono::milliseconds(random_.below(2) * random_.below(4000));
  TRY(const Session::Place place, find(session, file, file.paths));
  TRY(const Open::Reply opened, traced(fmt::format("open with sync flags {:#o}", sync_flag),
                                       session.open(place, O_RDWR | sync_flag)));
  SyncedContent::Writes writes;
  TRY_VOID(write(session, file, opened.fd, writes));
  if (!syncs) return Void{};
  this_fiber::sleep_for(pause);
  TRY_VOID(traced((is_datasync ? "fdatasync " : "fsync ") + file.paths.back(),
                  session.send(Fsync{.fd = opened.fd, .datasync = is_datasync})));
  file.content.synced(writes);
  return Void{};
}

/// Notes wrong bytes in the trace. As for the kernel, a short read is the end of the file.
Result<Void> SyncingWorker::read(Session& session, const SyncedFile& file,
                                 const std::vector<std::string>& paths) {
  TRY(const Session::Place place, find(session, file, paths));
  const std::string what =
      fmt::format("read {}/{} {}", domain_.name, place.loc.name, file.gfid.text().substr(0, 8));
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
