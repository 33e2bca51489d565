// Replays logged changes as ordinary fops, and a new file as one atomic PUT where that is possible.
#include "record.h"

#include <fcntl.h>

#include <algorithm>
#include <optional>
#include <utility>

#include "core/reached.h"
#include "protocol/caller_flags.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/names/replace_condition.h"
#include "protocol/recycle.h"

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

/// The bricks take the ctime from the records, so a later one comes from another client.
Result<Void> check_unchanged(const Xlator& self, const Record& record, const Iatt& stored) {
  if (stored.ctime <= std::max(record.call.time, record.attributes.ctime)) return Void{};
  reached("delegations: another client has overtaken a logged change");
  return fail(Errno::stale, self.name(), "another client has changed the object meanwhile");
}

/// The cache has checked the caller's permission for the data and the attributes.
/// decided_at  these are not sent on a later connection
Result<Void> fill_new_file(Xlator& self, const Record& record, const FdPtr& fd, Nanos decided_at) {
  const std::uint32_t tracked = record.call.time_flags & tracked_flag;
  const auto call_at = [&](FileTime time, std::uint32_t times) {
    return caller_flags::for_housekeeping({.pid = record.call.pid,
                                           .time_flags = times | tracked,
                                           .time = time,
                                           .locks_since = decided_at});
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

/// An interrupted rename can leave both names in a replica or disperse set.
Result<Void> finish_rename(Xlator& self, Call& call, const Record& record, const Loc& old_name) {
  reached("delegations: an interrupted logged rename has left both names");
  Unlink unlink{.loc = old_name};
  unlink.xdata.set_gfid(expected_key, record.object);
  unlink.xdata.set_int(recycle::bypass_key, 1);
  TRY_VOID(self.next(call, unlink));
  return Void{};
}

Result<Void> replay_fop(Xlator& self, const Record& record, Rename op, bool is_late) {
  Call call = record.call;
  if (is_late) {
    TRY(const std::optional<Iatt> renamed, find_object(self, record, op.to));
    if (renamed) {
      TRY(const std::optional<Iatt> left, find_object(self, record, op.from));
      return left ? finish_rename(self, call, record, op.from)
                  : check_unchanged(self, record, *renamed);
    }
  }
  op.xdata.set_gfid(expected_key, record.object);
  op.xdata.set_gfid(replace_condition::key, record.replaced);
  TRY_VOID(self.next(call, op));
  return Void{};
}

/// A setattr has no condition, so it must not be sent on a later connection without a new check.
Result<Void> replay_fop(Xlator& self, const Record& record, Setattr op, bool is_late) {
  Call call = record.call;
  call.locks_since = self.lane().now();
  if (is_late) {
    TRY(const Iatt stored, stored_attributes(self, op.loc));
    TRY_VOID(check_unchanged(self, record, stored));
  }
  TRY_VOID(self.next(call, op));
  return Void{};
}

Result<Void> replay_fop(Xlator& self, const Record& record, Create op, bool is_late) {
  const Nanos decided_at = self.lane().now();
  if (is_late) {
    // An earlier attempt may have left an incomplete file that only the separate steps can finish.
    TRY(const std::optional<Iatt> file, find_object(self, record, op.loc));
    if (file) {
      TRY_VOID(check_unchanged(self, record, *file));
      Call call = caller_flags::for_housekeeping({.pid = record.call.pid});
      Open open{.loc = Loc::of(self.inodes().intern(*file)), .flags = O_WRONLY};
      TRY(const Open::Reply opened, self.next(call, open));
      return fill_new_file(self, record, opened.fd, decided_at);
    }
  } else if (Result<Void> put = put_new_file(self, record, op);
             put || put.error() != Errno::opnotsupp) {
    return put;
  }
  Call call = record.call;
  op.flags = O_WRONLY | O_CREAT | O_EXCL;
  TRY(const Create::Reply created, self.next(call, op));
  return fill_new_file(self, record, created.fd, decided_at);
}

template <AnyOf<Mkdir, Symlink, Unlink, Rmdir> F>
Result<Void> replay_fop(Xlator& self, const Record& record, F op, bool is_late) {
  if (is_late) {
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
  written_at = std::max(written_at, time);
  attributes = stat;
  valid |= setattr_valid::atime | setattr_valid::mtime;
}

Result<Void> replay(Xlator& self, const Record& record, bool is_late) {
  return std::visit([&](const auto& op) { return replay_fop(self, record, op, is_late); },
                    record.op);
}

}  // namespace ashlar::delegation
