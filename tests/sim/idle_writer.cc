// Sends the idle writer's files through two migrations, and compares them with what was written.
#include "tests/sim/idle_writer.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <array>

#include "core/storage/brick_xattrs.h"
#include "tests/sim/copies.h"

namespace ashlar::sim {
namespace {

constexpr std::uint64_t idle_owner = 31;

Result<OpenFilePtr> open_path(Session& session, const std::string& path) {
  TRY(const Session::Place place, session.find(path));
  if (!place.stat) return fail(Errno::noent, "sim", path + " is gone");
  TRY(const Open::Reply opened, session.open(place, O_RDWR));
  return session.process().adopt(opened.fd);
}

Result<Void> compare(Session& session, const OpenFile& open, const Object& wanted) {
  TRY(const Object found, session.read(open.fd));
  if (found.blocks == wanted.blocks && found.content == wanted.content) return Void{};
  return fail(Errno::proto, "sim",
              fmt::format("{} reads {} blocks, {}, in place of {} blocks, {}",
                          session.process().name, found.blocks, fmt::join(found.content, ","),
                          wanted.blocks, fmt::join(wanted.content, ",")));
}

/// No repair uses the data of such a linkto file. A brick lets it take writes, because it may be
/// the target of a migration, to which a disperse client of Ashlar 0.3.0 writes without a key.
bool is_disposable(const std::string& path) {
  std::array<char, 2> role{};
  return BrickXattrs::of_served_brick().get(path, "trusted.glusterfs.dht.move", role.data(),
                                            role.size()) > 0 &&
         role[0] == 'x';
}

}  // namespace

void IdleWriter::run(Operator& keeper) {
  const std::size_t client = random_.below(Cluster::clients);
  const Using idle(cluster_.client(client));
  const Using other(cluster_.client((client + 1) % Cluster::clients));
  if (const Result<Void> played = play(keeper, *idle, *other); !played)
    cluster_.trace().wrong("a descriptor that was idle through two migrations misbehaves: {}",
                           describe(played.error()));
  files_.clear();
}

/// Without classes, the new names make about half of the files migrate.
Result<Void> IdleWriter::play(Operator& keeper, Process& idle, Process& other) {
  constexpr Nanos caches_max = std::chrono::seconds(3);
  const bool is_cold = !random_.one_in(4);
  if (cluster_.shape().has_classes) keeper.migrate_all(is_cold);
  TRY_VOID(create_files(idle));
  TRY_VOID(rename_files(other, "", "-away"));
  keeper.migrate_all(!is_cold);
  TRY_VOID(extend_files(other, "-away"));
  TRY_VOID(rename_files(other, "-away", ""));
  if (random_.one_in(2)) {
    this_fiber::sleep_for(caches_max);
    TRY_VOID(write_by_gfid(idle, files_.back()));
  }
  keeper.migrate_all(is_cold);
  if (random_.one_in(3)) TRY_VOID(extend_files(other, ""));
  this_fiber::sleep_for(caches_max);
  for (File& file : files_) TRY_VOID(use_again(idle, other, file));
  return Void{};
}

Result<Void> IdleWriter::create_files(Process& process) {
  Session session(cluster_, process, idle_owner);
  TRY(const Session::Place top, session.find(*paths_.insert("idle").first));
  TRY_VOID(session.make(top.loc, new_gfid(random_), Mkdir{.mode = 0755}));
  for (const char* path : {"idle/a", "idle/b", "idle/c"}) {
    TRY(const Session::Place place, session.find(*paths_.insert(path).first));
    TRY(const Create::Reply made, session.make(place.loc, new_gfid(random_),
                                               Create{.flags = O_CREAT | O_RDWR, .mode = 0644}));
    files_.push_back({.path = path, .open = process.adopt(made.fd), .content = {}});
    TRY_VOID(write(session, *files_.back().open, files_.back(), 0));
  }
  return Void{};
}

Result<Void> IdleWriter::rename_files(Process& process, const std::string& from,
                                      const std::string& to) {
  Session session(cluster_, process, idle_owner);
  for (const File& file : files_) {
    TRY(const Session::Place old_place, session.find(file.path + from));
    TRY(const Session::Place new_place, session.find(file.path + to));
    TRY_VOID(session.send(Rename{.from = old_place.loc, .to = new_place.loc}));
  }
  // With a write delegation, the renames may be only in the client's log so far.
  TRY(const Session::Place top, session.find("idle"));
  return session.sync_directory(top.loc.inode);
}

Result<Void> IdleWriter::extend_files(Process& process, const std::string& suffix) {
  Session session(cluster_, process, idle_owner);
  for (File& file : files_) {
    TRY(const OpenFilePtr open, open_path(session, file.path + suffix));
    TRY_VOID(write(session, *open, file, 1 + random_.below(Object::blocks_max - 1)));
  }
  return Void{};
}

/// A write by gfid goes to where the client last saw the file, which may have a linkto file by now.
Result<Void> IdleWriter::write_by_gfid(Process& idle, File& file) {
  Session session(cluster_, idle, idle_owner);
  if (!file.open->fd) return fail(Errno::badfd, "sim", "a graph switch has lost it");
  const FdPtr fd = Fd::anonymous(file.open->fd->inode(), O_RDWR);
  file.content.content.at(0) = idle_owner * 1000 + ++numbers_;
  TRY_VOID(session.write(fd, 0, file.content.content.at(0)));
  TRY_VOID(session.send(Fsync{.fd = fd}));
  for (const std::size_t brick : cluster_.volume().bricks())
    if (const Copy copy = copies_on(cluster_.path(brick))[file.path];
        !copy.linkto.empty() && !copy.data.empty() &&
        !is_disposable(cluster_.path(brick) + "/" + file.path))
      return fail(Errno::proto, "sim", "the linkto file of " + file.path + " has taken data");
  return Void{};
}

Result<Void> IdleWriter::use_again(Process& idle, Process& other, File& file) {
  {
    Session session(cluster_, idle, idle_owner);
    if (!file.open->fd) return fail(Errno::badfd, "sim", "a graph switch has lost it");
    if (random_.one_in(3)) TRY_VOID(compare(session, *file.open, file.content));
    TRY_VOID(write(session, *file.open, file, random_.below(Object::blocks_max)));
    TRY_VOID(session.close(*file.open));
  }
  Session session(cluster_, other, idle_owner);
  TRY(const OpenFilePtr open, open_path(session, file.path));
  return compare(session, *open, file.content);
}

Result<Void> IdleWriter::write(Session& session, OpenFile& open, File& file, std::size_t block) {
  const std::uint64_t number = idle_owner * 1000 + ++numbers_;
  TRY_VOID(session.write(open.fd, block, number));
  file.content.content.at(block) = number;
  file.content.blocks = std::max(file.content.blocks, block + 1);
  return session.flush(open);
}

}  // namespace ashlar::sim
