// What applications do to the content and attributes of files.
#include <fmt/ranges.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "tests/sim/worker.h"

namespace ashlar::sim {

void Worker::open() {
  const std::string path = file_path();
  const auto place = find_quietly(path);
  if (!place || !place->stat->is_regular()) return;
  const bool appends = !domain_->is_raced() && draw(4) == 0;
  const auto opened = session_->open(*place, O_RDWR | (appends ? O_APPEND : 0));
  said("open " + path, opened ? nullptr : &opened.error());
  if (opened) {
    adopt(opened->fd, path);
    use(opened_.back());
  }
  // A removal in doubt may have been decided in between. The kernel looks the name up again then.
  if (!opened && opened.error() == Errno::stale && may_be_nameless(place->stat->gfid)) return;
  if (!opened && !is_uncertain(opened.error().code))
    wrong("{} cannot open {}, which it has just found: {}", user_, path, describe(opened.error()));
}

void Worker::truncate() {
  if (may_tear()) return look();
  const std::string path = file_path();
  const auto place = find_quietly(path);
  if (!place || !place->stat->is_regular()) return;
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
  return note(outcome, gfid, steps::change(gfid, how),
              fmt::format("truncate {} to {}", what, blocks));
}

void Worker::set_mode() {
  const std::string path = this->path_there();
  const auto place = find_quietly(path);
  if (!place || place->stat->is_link()) return;
  const auto mode = static_cast<std::uint32_t>(0700 + draw(64));
  const Gfid gfid = place->stat->gfid;
  const auto step = steps::change(gfid, [=](Object& object) { object.mode = mode; });
  const Iatt wanted{.mode = mode};
  const std::uint32_t valid = setattr_valid::mode;
  const auto file = std::ranges::find(opened_, gfid, &Opened::gfid);
  const bool is_open = file != opened_.end();
  const Loc loc = Loc::of(place->loc.inode);
  note(is_open ? session_->send(Fsetattr{.fd = file->fd(), .stbuf = wanted, .valid = valid})
               : session_->send(Setattr{.loc = loc, .stbuf = wanted, .valid = valid}),
       gfid, step, fmt::format("{} {} {:o}", is_open ? "fchmod" : "chmod", path, mode), is_open);
}

void Worker::set_xattr() {
  const std::string path = this->path_there();
  const auto place = find_quietly(path);
  if (!place || place->stat->is_link()) return;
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
  if (cluster_.volume().writes_in_parallel() && draw(3) == 0) return write_several(file);
  if (cluster_.shape().has_streams && !file.appends() && !domain_->is_raced() && draw(3) == 0)
    return stream(file);
  switch (draw(12)) {
    case 0:
    case 1:
    case 2:
      return read(file);
    case 3:
      return fsync(file);
    case 4:
    case 5:
      return file.is_locked ? unlock(file) : lock(file);
    case 6:
      return clear(file);
    case 7:
      return write_all(file);
    default:
      return write(file, draw(Object::blocks_max));
  }
}

// --- Data ---------------------------------------------------------------------------------------

void Worker::write(Opened& file, std::size_t block) {
  if (file.appends()) return append(file);
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  note_write(file, {block, number, send_write(file, block, number)});
}

/// The blocks differ, so the model may apply the writes in any order.
void Worker::write_several(Opened& file) {
  if (file.appends()) return append(file);
  std::vector<Session::BlockWrite> writes;
  for (const std::size_t block : several_blocks(random_))
    writes.push_back({block, owner_ * 1000 + ++numbers_});
  session_->write_in_parallel(file.fd(), writes);
  for (const Session::BlockWrite& write : writes) note_write(file, write);
}

/// All of the file at once: a piece of it may be written, and another one not.
void Worker::write_all(Opened& file) {
  if (file.appends()) return append(file);
  if (may_tear()) return write(file, draw(Object::blocks_max));
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  const auto outcome = send_write(file, 0, number, Object::blocks_max);
  std::vector<Step> parts;
  for (std::size_t block = 0; cluster_.shape().is_sharded && block < Object::blocks_max; ++block)
    parts.push_back(steps::write(file.gfid, block, block + 1, number));
  note_write(file, outcome, steps::write(file.gfid, 0, Object::blocks_max, number),
             std::move(parts), fmt::format("write all of {} with {}", file.what, number));
}

void Worker::append(Opened& file) {
  const auto is_full = [&](const State& state) {
    const auto found = state.objects.find(file.gfid);
    return found != state.objects.end() && found->second.blocks == Object::blocks_max;
  };
  if (domain_->may(is_full)) return read(file);
  const std::uint64_t number = owner_ * 1000 + ++numbers_;
  note_write(file, send_write(file, 0, number), steps::append(file.gfid, number), {},
             fmt::format("append {} to {}", number, file.what));
}

/// Also notes a write that begins after another owner has got the descriptor's lock.
Result<Write::Reply> Worker::send_write(Opened& file, std::size_t block, std::uint64_t number,
                                        std::size_t blocks) {
  const bool is_late = cluster_.lock_model.is_superseded(*file.open);
  Result<Write::Reply> outcome = session_->write(file.fd(), block, number, blocks);
  if (is_late) reached("a descriptor writes after it has lost its lock");
  file.has_late_writes |= is_late && outcome;
  return outcome;
}

void Worker::note_write(Opened& file, const Session::BlockWrite& write) {
  note_write(file, write.outcome,
             steps::write(file.gfid, write.block, write.block + 1, write.number), {},
             fmt::format("write {} block {} with {}", file.what, write.block, write.number));
}

/// With write-behind, only the next flush or sync acknowledges a write.
void Worker::note_write(Opened& file, const Result<Write::Reply>& outcome, const Step& step,
                        std::vector<Step> parts, const std::string& what) {
  if (outcome && cluster_.shape().has_caches && (!cluster_.is_calm || file.had_lock)) {
    said(what + ", buffered", nullptr);
    return domain_->buffered(step, std::move(parts), file.open.get());
  }
  if (!outcome)
    for (const Step& part : parts) domain_->unknown(part);
  if (note(outcome, file.gfid, step, what, true) && std::exchange(file.has_late_writes, false))
    cluster_.trace().wrong("{} {} succeeds, though another owner has got its lock", user_, what);
}

void Worker::note_flush(Opened& file, const Result<Void>& outcome, const std::string& what) {
  said(what, outcome ? nullptr : &outcome.error());
  domain_->flushed(file.open.get(), outcome.has_value());
  const bool had_late_writes = std::exchange(file.has_late_writes, false);
  if (outcome && had_late_writes)
    cluster_.trace().wrong("{} {} acknowledges a write, though another owner has got its lock",
                           user_, what);
  if (outcome) return;
  cluster_.interrupted_files.insert(file.gfid);
  const Errno code = outcome.error().code;
  if (!is_uncertain(code) && !has_lost_lock(file.gfid, code))
    wrong("{} {} fails with {}", user_, what, describe(outcome.error()));
}

void Worker::fsync(Opened& file) {
  note_flush(file, session_->fsync(*file.open, draw(2) == 0), "fsync " + file.what);
}

/// A hole where a block was.
void Worker::clear(const Opened& file) {
  const std::size_t block = draw(Object::blocks_max);
  const auto how = [=](Object& object) { object.content[block] = 0; };
  const auto outcome = session_->send(
      Discard{.fd = file.fd(), .offset = block * block_bytes(), .size = block_bytes()});
  note(outcome, file.gfid, steps::change(file.gfid, how),
       fmt::format("discard block {} of {}", block, file.what), true);
}

void Worker::read(const Opened& file) {
  const auto found = session_->read(file.fd());
  said("read " + file.what, found ? nullptr : &found.error());
  if (!found) {
    // A read waits for the client's buffered writes, and fails with them.
    const auto is_unwritten = [&](const Opened& one) {
      return one.gfid == file.gfid && domain_->may_have_buffered(one.open.get());
    };
    const bool follows_failed_write = cluster_.may_refuse_writes && cluster_.shape().has_caches &&
                                      std::ranges::any_of(opened_, is_unwritten);
    const bool may_fail =
        is_uncertain(found.error().code) && (!cluster_.must_serve_reads || follows_failed_write);
    if (!may_fail && !has_lost_lock(file.gfid, found.error().code))
      wrong("{} cannot read {}: {}", user_, file.what, describe(found.error()));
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

// --- Locks and descriptors ----------------------------------------------------------------------

/// A descriptor's second lock can bring a delegation, under which the client grants the third.
void Worker::lock(Opened& file) {
  for (std::size_t repetitions = draw(3);; --repetitions) {
    const Result<Void> locked = session_->lock(*file.open);
    said("lock " + file.what, locked ? nullptr : &locked.error());
    // Requests that race can refuse each other.
    cluster_.lock_model.requested(session_->process(), *file.open, locked,
                                  cluster_.is_calm && !(domain_->is_raced() && !locked));
    file.is_locked = locked || locked.error() != Errno::again;
    file.had_lock |= file.is_locked;
    if (!locked || repetitions == 0) return;
    cluster_.lock_model.releasing(*file.open);
    const Result<Void> unlocked = session_->unlock(*file.open);
    said("unlock " + file.what, unlocked ? nullptr : &unlocked.error());
    if (!unlocked) return;
    cluster_.lock_model.released(*file.open);
  }
}

/// The descriptor is closed if the unlock fails, because nobody knows then who has the lock.
void Worker::unlock(Opened& file) {
  note_flush(file, session_->flush(*file.open), "flush " + file.what);
  cluster_.lock_model.releasing(*file.open);
  const Result<Void> unlocked = session_->unlock(*file.open);
  said("unlock " + file.what, unlocked ? nullptr : &unlocked.error());
  if (unlocked) {
    cluster_.lock_model.released(*file.open);
    file.is_locked = false;
    return;
  }
  close(file);
  std::erase_if(opened_, [](const Opened& one) { return !one.fd(); });
}

void Worker::adopt(FdPtr fd, const std::string& path) {
  const bool appends = (fd->flags() & O_APPEND) != 0;
  OpenFilePtr open = session_->process().adopt(std::move(fd));
  opened_.push_back({.open = open, .gfid = open->gfid, .what = path, .is_appending = appends});
}

void Worker::close(Opened& file) {
  cluster_.lock_model.releasing(*file.open);
  file.had_lost_writes = file.fd() && front::has_lost_writes(*file.fd());
  note_flush(file, session_->close(*file.open), "close " + file.what);
  cluster_.lock_model.released(*file.open);
}

/// The files that stay open are flushed, so that other clients see what was written.
void Worker::close_most() {
  constexpr std::size_t kept_max = 2;
  std::size_t kept = 0;
  for (Opened& file : opened_) {
    if (kept == kept_max || draw(2) == 0 || may_be_nameless(file.gfid) != domain_->is_raced()) {
      close(file);
    } else {
      ++kept;
      if (cluster_.shape().has_caches)
        note_flush(file, session_->flush(*file.open), "flush " + file.what);
    }
  }
  std::erase_if(opened_, [](const Opened& file) { return !file.fd(); });
}

}  // namespace ashlar::sim
