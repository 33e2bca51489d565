// Replays logged changes as ordinary fops, and a new file as one atomic PUT where that is possible.
#include "record.h"

#include <fcntl.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/runtime/reached.h"
#include "leases.h"
#include "protocol/caller_flags.h"
#include "protocol/compound/atomic_put.h"

namespace ashlar::delegation {
namespace {

Result<Iatt> stored_attributes(Xlator& self, Loc loc) {
  Call call = caller_flags::for_housekeeping({});
  Lookup look{.loc = std::move(loc)};
  TRY(const Lookup::Reply found, self.next(call, look));
  return found.stat;
}

/// Returns the attributes of the record's object if the name leads to it. Suspends.
Result<std::optional<Iatt>> find_object(Xlator& self, const Record& record, const Loc& name) {
  const Result<Iatt> found = stored_attributes(self, Loc::of(name.parent, name.name));
  if (!found && found.error() != Errno::noent) return std::unexpected(found.error());
  return found && found->gfid == record.object ? std::optional(*found) : std::nullopt;
}

std::unexpected<Error> overtaken(const Xlator& self) {
  reached("delegations: another client has overtaken a logged change");
  return fail(Errno::stale, self.name(), "another client has changed the object meanwhile");
}

/// The bricks take the ctime from the records, so a later one comes from another client. Only this
/// shows a change that has left the expected values. An earlier ctime proves nothing.
bool has_later_stamp(const Record& record, const Iatt& stored) {
  return stored.ctime > std::max(record.call.time, record.attributes.ctime);
}

/// Whether each attribute in `valid` has its value from before the record, or one from the record.
bool has_expected_attributes(const Record& record, const Iatt& stored, std::uint32_t valid) {
  const auto is_expected = [&](std::uint32_t bit, auto field) {
    return (valid & bit) == 0 || stored.*field == record.before.*field ||
           stored.*field == record.attributes.*field;
  };
  const bool has_own_write = !record.data.empty() && stored.mtime == record.written_at;
  return is_expected(setattr_valid::mode, &Iatt::mode) &&
         is_expected(setattr_valid::uid, &Iatt::uid) &&
         is_expected(setattr_valid::gid, &Iatt::gid) &&
         is_expected(setattr_valid::atime, &Iatt::atime) &&
         (is_expected(setattr_valid::mtime, &Iatt::mtime) || has_own_write);
}

/// Fails if the record would overwrite anything that another client has stored. Suspends.
Result<Void> check_unchanged(Xlator& self, const Record& record, const InodePtr& object) {
  const auto* setattr = std::get_if<Setattr>(&record.op);
  TRY(const Iatt stored, stored_attributes(self, Loc::of(object)));
  if (has_later_stamp(record, stored) ||
      !has_expected_attributes(record, stored, setattr ? setattr->valid : record.valid))
    return overtaken(self);
  if (record.data.empty() || stored.size == 0) return Void{};
  if (stored.size > record.data.size()) return overtaken(self);
  Call call = caller_flags::for_housekeeping({});
  Read read{.fd = Fd::anonymous(object, O_RDONLY), .size = static_cast<std::uint32_t>(stored.size)};
  TRY(const Read::Reply content, self.next(call, read));
  if (!record.data.starts_with(content.data.to_string())) return overtaken(self);
  return Void{};
}

/// Runs `send`, whose fops have no condition of their own. It gets the record's call, bound to the
/// delegation or to a claim, so that the fops fail once another client may have got ahead of them.
Result<Void> send_exclusively(Xlator& self, const Record& record, const Attempt& attempt,
                              const InodePtr& object,
                              const std::function<Result<Void>(Call&)>& send) {
  Call call = record.call;
  call.time_flags |= attempt.is_late ? claimed_flag : delegated_flag;
  call.locks_since = attempt.is_late ? self.lane().now() : record.logged_at;
  if (!attempt.is_late) return send(call);
  return attempt.leases.with_claim(record.object, [&]() -> Result<Void> {
    reached("delegations: a late change claims its object");
    TRY_VOID(check_unchanged(self, record, object));
    return send(call);
  });
}

/// The cache has checked the caller's permission for the data and the attributes.
/// bound  from send_exclusively()
Result<Void> fill_new_file(Xlator& self, const Record& record, const FdPtr& fd, const Call& bound) {
  const std::uint32_t kept = bound.time_flags & (tracked_flag | delegated_flag | claimed_flag);
  const auto call_at = [&](FileTime time, std::uint32_t times) {
    return caller_flags::for_housekeeping({.pid = record.call.pid,
                                           .time_flags = times | kept,
                                           .time = time,
                                           .locks_since = bound.locks_since});
  };
  if (!record.data.empty()) {
    Call call = call_at(record.written_at, time_flags::mtime | time_flags::ctime);
    Write write{.fd = fd, .data = Payload(IoBuf::copy_of(record.data))};
    TRY(const Write::Reply reply, self.next(call, write));
    if (reply.written != record.data.size()) return fail(Errno::nospc, self.name());
  }
  if (record.valid != 0) {
    Call call = call_at(record.attributes.ctime, time_flags::ctime);
    Fsetattr set{.fd = fd, .stbuf = record.attributes, .valid = record.valid};
    TRY_VOID(self.next(call, set));
  }
  Call call = record.call;
  Flush flush{.fd = fd};
  TRY_VOID(self.next(call, flush));
  return Void{};
}

/// errors  opnotsupp: the file must be created in steps
Result<Void> put_new_file(Xlator& self, const Record& record, const Create& create) {
  Put put{.loc = create.loc, .mode = create.mode, .umask = create.umask, .flag = O_EXCL};
  put.xdata.set_gfid(keys::gfid_req, record.object);
  put.xdata.set_int(atomic_put::key, 1);
  if (!record.data.empty()) put.data = Payload(IoBuf::copy_of(record.data));
  if (!record.data.empty() || record.valid != 0)
    compound_keys::add_setattr(put.xdata, record.attributes,
                               record.valid | setattr_valid::mtime | setattr_valid::ctime);
  Call call = record.call;
  TRY_VOID(self.next(call, put));
  return Void{};
}

/// An interrupted rename can leave both names in a non-atomic set.
Result<Void> finish_rename(Xlator& self, Call& call, const Record& record, const Loc& old_name) {
  reached("delegations: an interrupted logged rename has left both names");
  Unlink unlink{.loc = old_name};
  unlink.xdata.set_gfid(expected_key, record.object);
  unlink.xdata.set_int(recycle::bypass_key, 1);
  TRY_VOID(self.next(call, unlink));
  return Void{};
}

Result<Void> replay_fop(Xlator& self, const Record& record, Rename op, const Attempt& attempt) {
  Call call = record.call;
  if (attempt.is_repeated) {
    TRY(const std::optional<Iatt> renamed, find_object(self, record, op.to));
    if (renamed) {
      TRY(const std::optional<Iatt> left, find_object(self, record, op.from));
      if (left) return finish_rename(self, call, record, op.from);
      if (attempt.is_late && has_later_stamp(record, *renamed)) return overtaken(self);
      return Void{};
    }
  }
  op.xdata.set_gfid(expected_key, record.object);
  op.xdata.set_gfid(replace_condition::key, record.replaced);
  TRY_VOID(self.next(call, op));
  return Void{};
}

Result<Void> replay_fop(Xlator& self, const Record& record, Setattr op, const Attempt& attempt) {
  return send_exclusively(self, record, attempt, op.loc.inode, [&](Call& call) -> Result<Void> {
    TRY_VOID(self.next(call, op));
    return Void{};
  });
}

Result<Void> replay_fop(Xlator& self, const Record& record, Create op, const Attempt& attempt) {
  const auto fill = [&](const FdPtr& fd) {
    return send_exclusively(self, record, attempt, fd->inode(), [&](const Call& call) {
      return fill_new_file(self, record, fd, call);
    });
  };
  if (attempt.is_repeated) {
    // An earlier attempt may have left an incomplete file that only the separate steps can finish.
    TRY(const std::optional<Iatt> file, find_object(self, record, op.loc));
    if (file) {
      Call call = caller_flags::for_housekeeping({.pid = record.call.pid});
      Open open{.loc = Loc::of(self.inodes().intern(*file)), .flags = O_WRONLY};
      TRY(const Open::Reply opened, self.next(call, open));
      return fill(opened.fd);
    }
  } else if (Result<Void> put = put_new_file(self, record, op);
             put || put.error() != Errno::opnotsupp) {
    return put;
  }
  Call call = record.call;
  op.flags = O_WRONLY | O_CREAT | O_EXCL;
  TRY(const Create::Reply created, self.next(call, op));
  return fill(created.fd);
}

template <AnyOf<Mkdir, Symlink, Unlink, Rmdir> F>
Result<Void> replay_fop(Xlator& self, const Record& record, F op, const Attempt& attempt) {
  if (attempt.is_repeated) {
    TRY(const std::optional<Iatt> object, find_object(self, record, op.loc));
    if (object.has_value() == NewEntry<F>) return Void{};
  }
  Call call = record.call;
  if constexpr (std::same_as<F, Unlink>) op.xdata.set_gfid(expected_key, record.object);
  TRY_VOID(self.next(call, op));
  return Void{};
}

}  // namespace

/// The stamp of the creation sets the directory's times, so the file's own times become explicit.
void Record::rename_new_file(const Iatt& stat, const std::string& name, FileTime time) {
  std::get<Create>(op).loc.name = name;
  call.time = std::max(call.time, time);
  before.atime = before.mtime = call.time;
  written_at = std::max(written_at, time);
  attributes = stat;
  valid |= setattr_valid::atime | setattr_valid::mtime;
}

Result<Void> replay(Xlator& self, const Record& record, const Attempt& attempt) {
  return std::visit([&](const auto& op) { return replay_fop(self, record, op, attempt); },
                    record.op);
}

}  // namespace ashlar::delegation
