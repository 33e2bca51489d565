// What applications do to the content and attributes of files.
#include <fmt/ranges.h>

#include <algorithm>

#include "tests/sim/worker.h"

namespace ashlar::sim {

void Worker::open() {
  const std::string path = this->path_there();
  const auto place = session_->find(path);
  if (!place || !place->stat || !place->stat->is_regular()) return;
  const bool appends = does_more() && draw(3) == 0;
  const auto opened = session_->open(*place, O_RDWR | (appends ? O_APPEND : 0));
  said("open " + path, opened ? nullptr : &opened.error());
  if (opened) opened_.push_back({opened->fd, place->stat->gfid, path});
  if (opened && cluster_.volume().writes_in_parallel()) write_several(opened_.back());
  // A removal in doubt may have been decided in between. The kernel looks the name up again then.
  if (!opened && opened.error() == Errno::stale && may_be_nameless(place->stat->gfid)) return;
  if (!opened && !is_uncertain(opened.error().code))
    cluster_.trace().wrong("{} cannot open {}, which it has just found: {}", user_, path,
                           describe(opened.error()));
}

void Worker::truncate() {
  if (may_tear()) return look();
  const std::string path = this->path_there();
  const auto place = session_->find(path);
  if (!place || !place->stat || !place->stat->is_regular()) return;
  const std::size_t blocks = draw(Object::blocks_max + 1);
  const auto outcome =
      session_->send(Truncate{.loc = Loc::of(place->loc.inode), .offset = blocks * block_bytes()});
  note_truncation(outcome, place->stat->gfid, blocks, path);
}

/// Returns whether the truncation succeeded.
bool Worker::note_truncation(const Result<PrePostReply>& outcome, const Gfid& gfid,
                             std::size_t blocks, const std::string& what) {
  const auto how = [=](Object& object) {
    std::fill(object.content.begin() + static_cast<std::ptrdiff_t>(std::min(blocks, object.blocks)),
              object.content.end(), 0);
    object.blocks = blocks;
  };
  // Shards are removed one by one, and the size is lowered last (docs/guide/sharding.md, Limits).
  if (!outcome && cluster_.shape().is_sharded && is_uncertain(outcome.error().code))
    for (std::size_t i = blocks; i < Object::blocks_max; ++i)
      domain_->unknown(steps::change(gfid, [=](Object& object) { object.content[i] = 0; }));
  return note(outcome, gfid, steps::change(gfid, how),
              fmt::format("truncate {} to {}", what, blocks));
}

void Worker::set_mode() {
  const std::string path = this->path_there();
  const auto place = session_->find(path);
  if (!place || !place->stat || place->stat->is_link()) return;
  const auto mode = static_cast<std::uint32_t>(0700 + draw(64));
  const Gfid gfid = place->stat->gfid;
  const auto step = steps::change(gfid, [=](Object& object) { object.mode = mode; });
  const Iatt wanted{.mode = mode};
  const std::uint32_t valid = setattr_valid::mode;
  const auto file = std::ranges::find(opened_, gfid, &Opened::gfid);
  const bool is_open = file != opened_.end();
  const Loc loc = Loc::of(place->loc.inode);
  note(is_open ? session_->send(Fsetattr{.fd = file->fd, .stbuf = wanted, .valid = valid})
               : session_->send(Setattr{.loc = loc, .stbuf = wanted, .valid = valid}),
       gfid, step, fmt::format("{} {} {:o}", is_open ? "fchmod" : "chmod", path, mode));
}

void Worker::set_xattr() {
  const std::string path = this->path_there();
  const auto place = session_->find(path);
  if (!place || !place->stat || place->stat->is_link()) return;
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  Setxattr op{.loc = Loc::of(place->loc.inode)};
  op.dict.set_bytes(DictKey(sim_xattr), std::to_string(number));
  const Gfid gfid = place->stat->gfid;
  note(session_->send(op), gfid,
       steps::change(gfid, [=](Object& object) { object.xattr = number; }),
       fmt::format("setxattr {} {}", path, number));
}

void Worker::use(Opened& file) {
  if (file.appends() && draw(2) == 0) return append(file);
  if (cluster_.volume().writes_in_parallel() && draw(2) == 0) return write_several(file);
  if (cluster_.shape().has_streams && !file.appends() && draw(2) == 0) return stream(file);
  if (does_more() && draw(3) == 0) {
    switch (draw(3)) {
      case 0:
        return keep_lock(file);
      case 1:
        return clear(file);
      default:
        return write_all(file);
    }
  }
  const std::size_t block = draw(Object::blocks_max);
  switch (draw(8)) {
    case 0:
    case 1:
      return read(file);
    case 2: {
      const auto outcome = session_->send(Fsync{.fd = file.fd, .datasync = draw(2) == 0});
      said("fsync " + file.what, outcome ? nullptr : &outcome.error());
      return;
    }
    case 3:
      return lock(file);
    default:
      return write(file, block);
  }
}

void Worker::write(const Opened& file, std::size_t block) {
  if (file.appends()) return append(file);
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  note_write(file, {block, number, session_->write(file.fd, block, number)});
}

/// The blocks differ, so the model may apply the writes in any order.
void Worker::write_several(const Opened& file) {
  if (file.appends()) return append(file);
  std::vector<Session::BlockWrite> writes;
  for (const std::size_t block : several_blocks(random_))
    writes.push_back({block, owner_ * 1000 + ++numbers_});
  session_->write_in_parallel(file.fd, writes);
  for (const Session::BlockWrite& write : writes) note_write(file, write);
}

void Worker::note_write(const Opened& file, const Session::BlockWrite& write) {
  const auto how = [block = write.block, number = write.number](Object& object) {
    object.content[block] = number;
    object.blocks = std::max(object.blocks, block + 1);
  };
  note(write.outcome, file.gfid, steps::change(file.gfid, how),
       fmt::format("write {} block {} with {}", file.what, write.block, write.number));
}

/// All of the file at once: a piece of it may be written, and another one not.
void Worker::write_all(const Opened& file) {
  if (file.appends()) return append(file);
  if (may_tear()) return write(file, draw(Object::blocks_max));
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  const auto outcome = session_->write(file.fd, 0, number, Object::blocks_max);
  const auto how = [=](Object& object) {
    object.content.fill(number);
    object.blocks = Object::blocks_max;
  };
  if (!outcome && cluster_.shape().is_sharded && is_uncertain(outcome.error().code))
    for (std::size_t i = 0; i < Object::blocks_max; ++i)
      domain_->unknown(steps::change(file.gfid, [=](Object& object) {
        object.content[i] = number;
        object.blocks = std::max(object.blocks, i + 1);
      }));
  note(outcome, file.gfid, steps::change(file.gfid, how),
       fmt::format("write all of {} with {}", file.what, number));
}

void Worker::append(const Opened& file) {
  const auto is_full = [&](const State& state) {
    const auto found = state.objects.find(file.gfid);
    return found != state.objects.end() && found->second.blocks == Object::blocks_max;
  };
  if (domain_->may(is_full)) return read(file);
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  note(session_->write(file.fd, 0, number), file.gfid, steps::append(file.gfid, number),
       fmt::format("append {} to {}", number, file.what));
}

/// A hole where a block was.
void Worker::clear(const Opened& file) {
  const std::size_t block = draw(Object::blocks_max);
  const auto how = [=](Object& object) { object.content[block] = 0; };
  const auto outcome = session_->send(
      Discard{.fd = file.fd, .offset = block * block_bytes(), .size = block_bytes()});
  note(outcome, file.gfid, steps::change(file.gfid, how),
       fmt::format("discard block {} of {}", block, file.what));
}

void Worker::read(const Opened& file) {
  const auto found = session_->read(file.fd);
  said("read " + file.what, found ? nullptr : &found.error());
  if (may_see_discarded_data()) return;
  if (!found) {
    const bool may_fail = is_uncertain(found.error().code) && !cluster_.must_serve_reads;
    if (!may_fail && !may_be_nameless(file.gfid) && !has_lost_lock(file.gfid, found.error().code))
      cluster_.trace().wrong("{} cannot read {}: {}", user_, file.what, describe(found.error()));
    return;
  }
  const auto fits = [&](const State& state) {
    const auto object = state.objects.find(file.gfid);
    return object != state.objects.end() && object->second.blocks == found->blocks &&
           object->second.content == found->content;
  };
  domain_->seen(fits,
                fmt::format("{} reads {} blocks of {} {}: {}", user_, found->blocks, file.what,
                            file.gfid.text().substr(0, 8), fmt::join(found->content, ",")));
}

/// Nobody else wants the lock, but a client that is dead may still have it.
void Worker::lock(const Opened& file) {
  const auto locked =
      session_->send(Lk{.fd = file.fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}});
  said("lock " + file.what, locked ? nullptr : &locked.error());
  if (locked)
    session_->send(Lk{.fd = file.fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::unlock}});
}

/// Until the file is closed: it cannot move meanwhile.
void Worker::keep_lock(Opened& file) {
  const auto locked =
      session_->send(Lk{.fd = file.fd, .cmd = LockCmd::setlk, .flock = {.type = Flock::write}});
  said("lock " + file.what + " for long", locked ? nullptr : &locked.error());
  file.is_locked |= locked.has_value();
}

void Worker::close_all() {
  for (const Opened& file : opened_)
    if (file.is_locked) session_->send(Flush{.fd = file.fd});
  opened_.clear();
}

}  // namespace ashlar::sim
