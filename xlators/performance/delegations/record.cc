// Replays logged changes as ordinary fops, and a new file as one atomic PUT where that is possible.
#include "record.h"

#include <fcntl.h>

#include <algorithm>
#include <utility>

#include "core/reached.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/superseded.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/names/replace_condition.h"
#include "protocol/recycle.h"

namespace ashlar::delegation {
namespace {

/// Whether the name leads to the record's object. Suspends.
Result<bool> is_in_place(Xlator& self, const Record& record, const Loc& name,
                         std::uint32_t flags = 0) {
  Call call = caller_flags::for_housekeeping({.time_flags = flags});
  Lookup look{.loc = Loc::of(name.parent, name.name)};
  const Result<Lookup::Reply> found = self.next(call, look);
  if (found) return found->stat.gfid == record.object;
  if (found.error() == Errno::noent) return false;
  return std::unexpected(found.error());
}

/// The cache has checked the caller's permission for the data and the attributes.
Result<Void> fill_new_file(Xlator& self, const Record& record, const FdPtr& fd) {
  const auto call_at = [&](FileTime time, std::uint32_t times) {
    return caller_flags::for_housekeeping(
        {.pid = record.call.pid, .time_flags = times | tracked_flag, .time = time});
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
  TRY(const bool has_both, is_in_place(self, record, old_name, generation::repeats_change_flag));
  if (!has_both) return Void{};
  reached("delegations: an interrupted logged rename has left both names");
  Unlink unlink{.loc = old_name};
  unlink.xdata.set_gfid(expected_key, record.object);
  unlink.xdata.set_int(recycle::bypass_key, 1);
  TRY_VOID(self.next(call, unlink));
  return Void{};
}

Result<Void> replay_fop(Xlator& self, const Record& record, Rename op, bool is_repeated) {
  Call call = record.call;
  if (is_repeated) {
    call.time_flags |= generation::repeats_change_flag;
    TRY(const bool has_new_name, is_in_place(self, record, op.to, generation::repeats_change_flag));
    if (has_new_name) return finish_rename(self, call, record, op.from);
  }
  op.xdata.set_gfid(expected_key, record.object);
  op.xdata.set_gfid(replace_condition::key, record.replaced);
  TRY_VOID(self.next(call, op));
  return Void{};
}

template <class F>
Result<Void> replay_fop(Xlator& self, const Record& record, F op, bool is_repeated) {
  constexpr std::uint32_t flag =
      NewEntry<F> ? generation::repeats_creation_flag : generation::repeats_change_flag;
  // An outdated graph cannot tell whether a directory is empty.
  const std::uint32_t flags = is_repeated && !std::same_as<F, Rmdir> ? flag : 0;
  bool is_done = false;
  if (is_repeated && !std::same_as<F, Setattr>) {
    TRY(bool exists, is_in_place(self, record, op.loc, flags));
    // Nor can it tell a file that is removed from one that has migrated.
    if (!exists && std::same_as<F, Unlink>) {
      TRY(exists, is_in_place(self, record, op.loc));
    }
    is_done = exists == NewEntry<F>;
  }
  Call call = record.call;
  call.time_flags |= flags;
  if constexpr (std::same_as<F, Create>) {
    if (is_done) {
      call = caller_flags::for_housekeeping({.pid = call.pid, .time_flags = flags});
      Open open{.loc = Loc::of(self.inodes().intern(record.object, S_IFREG)), .flags = O_WRONLY};
      TRY(const Open::Reply opened, self.next(call, open));
      return fill_new_file(self, record, opened.fd);
    }
    // An earlier attempt may have left an incomplete file that only the separate steps can finish.
    if (!is_repeated)
      if (Result<Void> put = put_new_file(self, record, op); put || put.error() != Errno::opnotsupp)
        return put;
    op.flags = O_WRONLY | O_CREAT | O_EXCL;
    TRY(const Create::Reply created, self.next(call, op));
    return fill_new_file(self, record, created.fd);
  } else {
    if constexpr (std::same_as<F, Unlink>) op.xdata.set_gfid(expected_key, record.object);
    if (!is_done) TRY_VOID(self.next(call, op));
    return Void{};
  }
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

Result<Void> replay(Xlator& self, const Record& record, bool is_repeated) {
  return std::visit([&](const auto& op) { return replay_fop(self, record, op, is_repeated); },
                    record.op);
}

}  // namespace ashlar::delegation
