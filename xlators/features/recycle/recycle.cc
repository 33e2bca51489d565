// features/recycle: keeps what users delete in a recycle bin.
//
// Place     client graph, directly above shard or distribute; one child.
// Promise   if an unlink or rmdir succeeds, the file or a record is in the caller's bin. If it
//           cannot be kept there, it fails. Only on a full brick does it succeed without being
//           kept, which is logged and counted.
// Skips     internal callers, names within the bin, excluded names, and empty files that have not
//           been closed since their creation.
// Cost      unlink: none; 4 to 9 round trips for a hard link, 1 for a long name. rmdir: 2 more.
//           With several subvolumes, 1 more for the first deletion in a directory.
// source    docs/internals/recycle-bin.md
#include "protocol/recycle.h"

#include <fnmatch.h>

#include <algorithm>
#include <bit>
#include <chrono>
#include <cstdint>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "bin.h"
#include "core/text/text_parts.h"
#include "core/xlator.h"
#include "directories.h"
#include "expiry.h"
#include "original_mtime.h"
#include "paths.h"
#include "protocol/delegation.h"
#include "protocol/fops/server_clock.h"
#include "protocol/names/replace_condition.h"
#include "subvolumes.h"

namespace ashlar::recycle {
namespace {

/// The request may have been carried out despite the error.
bool is_uncertain(const Error& error) {
  return (error == Errno::notconn || error == Errno::io) &&
         !error.xdata.contains(rename_keys::not_sent);
}

/// A rename that has failed for lack of space can have reached some replicas, and heal then
/// completes it. If the next step finds no name, the unlink must not claim that there was none.
Result<Unlink::Reply> after_failed_rename(const Error& error, Result<Unlink::Reply> reply) {
  const bool is_in_doubt = error == Errno::nospc && !error.xdata.contains(rename_keys::not_sent);
  if (is_in_doubt && !reply && is_gone(reply.error())) return std::unexpected(error);
  return reply;
}

/// Marks a file from its creation until its first close.
struct Unclosed final : Slot {};

}  // namespace

class Recycle final : public Xlator {
 public:
  struct Options {
    std::uint32_t days = 0;
    std::string exclude;
    Percent min_free{.value = 15};
    bool expires = false, ignores_age = false;
    static constexpr auto keys = std::tuple{
        key("days", &Options::days, "How long entries stay; 0 keeps nothing"),
        key("exclude", &Options::exclude, "Patterns of file names that are not kept"),
        key("min-free", &Options::min_free, "Entries expire early if a brick has less room"),
        key("expires", &Options::expires, "This process removes expired entries"),
        key("ignores-age", &Options::ignores_age, "Entries expire only for lack of space"),
    };
  };
  Recycle(Setup setup, Options options) : Xlator(std::move(setup)) { apply(std::move(options)); }

  using Xlator::fop;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override;
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override;
  Result<Setxattr::Reply> fop(Call& call, Setxattr& op) override;
  Result<Setattr::Reply> fop(Call& call, Setattr& op) override { return set_attributes(call, op); }
  Result<Fsetattr::Reply> fop(Call& call, Fsetattr& op) override {
    return set_attributes(call, op);
  }
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override { return list(call, op); }
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override { return list(call, op); }
  Result<Create::Reply> fop(Call& call, Create& op) override {
    const std::optional<Gfid> fresh = op.xdata.get_gfid(keys::gfid_req);
    TRY(Create::Reply reply, next(call, op));
    if (reply.stat.gfid == fresh) reply.fd->inode()->slots().get_or_make<Unclosed>(index());
    return reply;
  }
  Result<Flush::Reply> fop(Call& call, Flush& op) override {
    if (op.fd && !op.fd->inode()->is_dir()) op.fd->inode()->slots().drop(index());
    return next(call, op);
  }
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override {
    return op.op == status_ipc ? Ipc::Reply{.xdata = expiry_.status()} : next(call, op);
  }

  Result<Void> init() override {
    if (children().size() != 1) return raise(Errno::inval, "name exactly one subvolume");
    subvolumes_ = subvolumes_below(*this);
    if (options_.expires) nursery_.spawn([this] { expiry_.run(); });
    return Void{};
  }
  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(Options options, load_options<Options>(map, name()));
    apply(std::move(options));
    return Void{};
  }
  void dump(StateDump& out) const override {
    out.section("xlator.features.recycle." + name());
    out.value("kept", kept_);
    out.value("refused", refused_);
    out.value("failed", failed_);
  }

 private:
  void apply(Options options);
  bool keeps(const Call& call, const Loc& loc) const;
  bool is_excluded(const std::string& name) const;
  Entry new_entry(const Call& call, Entry::Kind kind, const Loc& loc);
  bool is_lack_of_space(const Error& error);
  template <class F>
  Result<ParentReply> cannot_keep(Call& call, F& op, const Error& why);
  Result<Unlink::Reply> keep_name_and_file(Call& call, Unlink& op);
  Result<Unlink::Reply> keep_file(Call& call, Unlink& op, const Entry& entry);
  Result<Unlink::Reply> examine_and_keep(Call& call, Unlink& op, const Entry& entry);
  Result<Unlink::Reply> rename_into_bin(Call& call, const Unlink& op, const Entry& entry,
                                        std::int64_t kind);
  Result<Unlink::Reply> record_and_unlink(Call& call, Unlink op, const Entry& entry,
                                          const Iatt& file);
  Result<Loc> record_link(const Call& call, Entry entry, const Iatt& file);
  void finish_file(const Call& call, const Entry& entry, const Loc& kept, const Iatt& file);
  bool is_temporary(const Loc& kept, const Iatt& file);
  void discard(const Loc& name, Dict xdata = {});
  template <class Remove>
  Result<ParentReply> with_mtime(const Call& call, Inode& parent, Remove remove);
  template <class F>
  Result<PrePostReply> set_attributes(Call& call, F& op);
  template <class F>
  Result<Readdir::Reply> list(Call& call, F& op);
  bool is_listed_bin(const DirEntry& entry);

  Options options_;
  std::vector<std::string> patterns_;
  Bin bin_{*this, pids::trash};
  Directories directories_{*this, bin_, log_};
  Expiry expiry_{*this, log_};
  std::vector<Subvolume> subvolumes_;
  std::uint64_t last_time_ns_ = 0, kept_ = 0, refused_ = 0, failed_ = 0;
};

void Recycle::apply(Options options) {
  options_ = std::move(options);
  patterns_ = split_at<std::string>(options_.exclude, ',');
  expiry_.configure(options_.ignores_age ? std::nullopt : std::optional(options_.days),
                    options_.min_free.value);
}

bool Recycle::keeps(const Call& call, const Loc& loc) const {
  return options_.days != 0 && !call.is_internal() && loc.parent && loc.is_named() &&
         !is_bin(loc.pargfid()) && !(loc.parent->is_root() && loc.name == root_name);
}

bool Recycle::is_excluded(const std::string& name) const {
  return std::ranges::any_of(patterns_, [&](const std::string& pattern) {
    return ::fnmatch(pattern.c_str(), name.c_str(), 0) == 0;
  });
}

Entry Recycle::new_entry(const Call& call, Entry::Kind kind, const Loc& loc) {
  const FileTime now = server_time(inodes(), lane());
  const std::uint64_t now_ns = static_cast<std::uint64_t>(now.sec) * 1'000'000'000 + now.nsec;
  // Rounding up keeps the time from preceding a whole second that --since may name.
  const std::uint64_t step = (std::max(last_time_ns_, now_ns) | Entry::deleter_mask) + 1;
  last_time_ns_ = step | (static_cast<std::uint64_t>(call.pid) & Entry::deleter_mask);
  return {.time_ns = last_time_ns_, .kind = kind, .parent = loc.pargfid(), .name = loc.name};
}

/// A full brick has other symptoms too: it lacks the bin's directory, or differs from its peers.
bool Recycle::is_lack_of_space(const Error& error) {
  constexpr double full_percent = 1;
  if (error == Errno::nospc || error == Errno::dquot) return true;
  if (!is_gone(error) && error != Errno::io) return false;
  for (const Subvolume& subvolume : subvolumes_)
    for (const Resource resource : {Resource::bytes, Resource::inodes})
      for (const Room& room : subvolume.measure(bin_.own_call(), resource))
        if (room.lack_of(full_percent) > 0) return true;
  return false;
}

/// Ends a deletion whose object could not be put into the bin. It fails, unless the cause is a lack
/// of space, which only deletions can end.
template <class F>
Result<ParentReply> Recycle::cannot_keep(Call& call, F& op, const Error& why) {
  const auto is_logged = [](std::uint64_t count) {
    return std::has_single_bit(count) || count % 1024 == 0;
  };
  const Loc loc = op.loc;
  // The caller would get these errors without the bin too.
  if (why == Errno::acces || why == Errno::rofs || (why == Errno::perm && why.origin != name()))
    return std::unexpected(why);
  if (!is_lack_of_space(why)) {
    if (is_logged(++refused_))
      log_.warning(
          "{} was not deleted, because the recycle bin cannot keep it: {}; {} such "
          "refusals so far",
          describe(loc), describe(why), refused_);
    // These errors concern a name in the bin. The caller would apply them to its own.
    return raise(is_gone(why) || why == Errno::exist ? Errno::io : why.code, why.detail);
  }
  TRY(ParentReply reply, next(call, op));
  if (is_logged(++failed_))
    log_.warning("{} was deleted but not kept in the recycle bin: {}; {} such deletions so far",
                 describe(loc), describe(why), failed_);
  return reply;
}

/// Removes a name from the bin. If that fails, the name stays until it expires.
void Recycle::discard(const Loc& name, Dict xdata) {
  const Result<Void> removed = bin_.remove(name, std::move(xdata));
  if (!removed && removed.error() != Errno::busy)
    log_.info("{} stays in the recycle bin: {}", describe(name), describe(removed.error()));
}

/// Runs a deletion in `parent`, and learns the mtime that the directory had before.
template <class Remove>
Result<ParentReply> Recycle::with_mtime(const Call& call, Inode& parent, Remove remove) {
  if (!parent.is_dir()) return remove();
  auto& mtime = parent.slots().get_or_make<OriginalMtime>(index());
  mtime.ignore(call.time);
  const bool has_copies = subvolumes_.size() > 1;
  if (has_copies) {
    const std::lock_guard lock(mtime.reading_copies);
    if (lane().now() >= mtime.series_end) {
      const Stat ask{.loc = Loc::of(InodePtr(&parent))};
      // After an error, the replies to the deletions still show the mtimes of some copies.
      if (const Result<Stat::Reply> whole = bin_.files().send(ask)) mtime.observe(whole->stat);
    }
    mtime.series_end = lane().now() + std::chrono::seconds(1);
  }
  TRY(ParentReply reply, remove());
  has_copies ? mtime.observe_copy(reply.preparent) : mtime.observe(reply.preparent);
  mtime.ignore(reply.postparent.mtime);
  return reply;
}

/// An application may set the mtime of a directory to an earlier time between two deletions.
template <class F>
Result<PrePostReply> Recycle::set_attributes(Call& call, F& op) {
  const InodePtr inode(target_inode(op));
  Result<PrePostReply> reply = next(call, op);
  if (inode && inode->is_dir())
    if (auto* mtime = inode->slots().get<OriginalMtime>(index())) mtime->series_end = Nanos(0);
  return reply;
}

// --- Files --------------------------------------------------------------------------------------

Result<Unlink::Reply> Recycle::fop(Call& call, Unlink& op) {
  if (op.xdata.erase(bypass_key) || !keeps(call, op.loc)) return next(call, op);
  const InodePtr parent = op.loc.parent;
  return with_mtime(call, *parent, [&]() -> Result<Unlink::Reply> {
    if (is_excluded(op.loc.name)) return next(call, op);
    constexpr int attempts_max = 16;
    for (int attempt = 0; attempt < attempts_max; ++attempt) {
      Result<Unlink::Reply> reply = keep_name_and_file(call, op);
      if (reply || !replace_condition::is_refusal(reply.error())) return reply;
    }
    return raise(Errno::busy, "other clients keep replacing the file; try again");
  });
}

/// errors  replace_condition::refusal: another file has got the name, and nothing was deleted
Result<Unlink::Reply> Recycle::keep_name_and_file(Call& call, Unlink& op) {
  const Entry entry = new_entry(call, Entry::Kind::file, op.loc);
  if (entry.name.size() <= Entry::name_bytes_max) return keep_file(call, op, entry);
  Entry name = entry;
  name.kind = Entry::Kind::name;
  const Result<Loc> record = bin_.add_record(call, name, {.open = {.name = name.name}});
  if (!record) return cannot_keep(call, op, record.error());
  Result<Unlink::Reply> reply = keep_file(call, op, entry);
  if (!reply && !is_uncertain(reply.error())) discard(*record);
  return reply;
}

Result<Unlink::Reply> Recycle::keep_file(Call& call, Unlink& op, const Entry& entry) {
  const Result<InodePtr> directory = bin_.current_directory(call);
  if (!directory) return cannot_keep(call, op, directory.error());
  Result<Unlink::Reply> reply = rename_into_bin(call, op, entry, unexamined);
  if (reply || is_uncertain(reply.error())) return reply;
  return after_failed_rename(reply.error(), examine_and_keep(call, op, entry));
}

/// For a file that the bricks have refused to rename. It also finds the error of an unlink that
/// fails.
Result<Unlink::Reply> Recycle::examine_and_keep(Call& call, Unlink& op, const Entry& entry) {
  constexpr int attempts_max = 4;
  for (int attempt = 1;; ++attempt) {
    Lookup look{.loc = Loc::of(op.loc.parent, op.loc.name)};
    TRY(const Lookup::Reply found, next(call, look));
    const Iatt& file = found.stat;
    if (file.is_dir()) return raise(Errno::isdir);
    if (op.xdata.get_gfid(delegation::expected_key).value_or(file.gfid) != file.gfid)
      return raise(Errno::stale, "the name leads to another file");
    Unlink known = op;
    known.loc.inode = inodes().intern(file);
    if (file.nlink > 1) {
      Result<Unlink::Reply> reply = record_and_unlink(call, known, entry, file);
      if (reply || !(reply.error() == Errno::busy || is_gone(reply.error()))) return reply;
    }
    Result<Unlink::Reply> reply = rename_into_bin(call, known, entry, examined);
    if (reply) return reply;
    const Error& error = reply.error();
    if (is_uncertain(error) || replace_condition::is_refusal(error) || error == Errno::isdir)
      return reply;
    // The directory may have expired, or may not suit the subvolumes that are up now.
    if (is_gone(error) || error == Errno::notconn) bin_.forget(call);
    if (!is_gone(error) || attempt == attempts_max)
      return after_failed_rename(error, cannot_keep(call, op, error));
  }
}

/// kind  the value of keep_key
Result<Unlink::Reply> Recycle::rename_into_bin(Call& call, const Unlink& op, const Entry& entry,
                                               std::int64_t kind) {
  Result<InodePtr> directory = bin_.current_directory(call);
  if (!directory) {
    directory.error().xdata.set_int(rename_keys::not_sent, 1);
    return std::unexpected(directory.error());
  }
  Loc kept = Loc::of(*directory, entry.text());
  Rename move{.from = op.loc, .to = kept, .xdata = op.xdata};
  move.xdata.set_int(keep_key, kind);
  move.xdata.erase(replace_condition::key);  // in a rename it concerns the new name
  if (move.xdata.erase(unlink_keys::durable_unlink)) move.xdata.set_int(s3_keys::durable_name, 1);
  TRY(const Rename::Reply moved, next(call, move));
  if (const auto salted = moved.xdata.get_bytes(name_key)) kept.name = *salted;
  finish_file(call, entry, kept, moved.stat);
  return Unlink::Reply{.preparent = moved.preoldparent, .postparent = moved.postoldparent};
}

/// For a file that has other names. An interruption leaves at most a surplus record.
/// errors  busy: the name has become the last one, and stays
Result<Unlink::Reply> Recycle::record_and_unlink(Call& call, Unlink op, const Entry& entry,
                                                 const Iatt& file) {
  const Result<Loc> record = record_link(call, entry, file);
  if (!record) return cannot_keep(call, op, record.error());
  op.xdata.set_int(unlink_keys::keeps_last, 1);
  op.xdata.set_gfid(replace_condition::key, file.gfid);
  Result<Unlink::Reply> reply = next(call, op);
  if (reply) ++kept_;
  if (!reply && !is_uncertain(reply.error())) discard(*record);
  return reply;
}

Result<Loc> Recycle::record_link(const Call& call, Entry entry, const Iatt& file) {
  entry.kind = Entry::Kind::link;
  return bin_.add_record(call, entry, {.open = {.name = entry.name, .stat = file}});
}

/// Takes a temporary file out of the bin again. A hard link gets there only through an older or a
/// stale brick, or in a race with a new link, and is then replaced by a record.
void Recycle::finish_file(const Call& call, const Entry& entry, const Loc& kept, const Iatt& file) {
  if (is_temporary(kept, file)) return discard(kept);
  ++kept_;
  if (file.nlink <= 1 || !record_link(call, entry, file))
    return;  // without a record, the link stays
  Dict unless_last;
  unless_last.set_int(unlink_keys::keeps_last, 1);
  discard(Loc::of(kept.parent, kept.name, inodes().intern(file)), std::move(unless_last));
}

/// Whether the file is empty, and this client has not closed it since its creation. The reply to a
/// rename does not prove that, because it may have the size of one fragment, or a cached size.
/// Suspends; cost 0, or 1 round trip if it seems so
bool Recycle::is_temporary(const Loc& kept, const Iatt& file) {
  const InodePtr inode = inodes().find(file.gfid);
  if (!file.is_regular() || file.size != 0 || file.nlink != 1 || !inode ||
      !inode->slots().get<Unclosed>(index()))
    return false;
  const auto found = bin_.files().send(Lookup{.loc = Loc::of(kept.parent, kept.name)});
  return found && found->stat.size == 0;
}

// --- Directories --------------------------------------------------------------------------------

/// The record comes first, because without it the files that were in the directory have no path.
Result<Rmdir::Reply> Recycle::fop(Call& call, Rmdir& op) {
  if (op.xdata.erase(bypass_key) || !keeps(call, op.loc)) return next(call, op);
  TRY(FullRecord record, directories_.describe_removal(call, op.loc));
  Iatt& stat = record.open.stat;
  const InodePtr directory = inodes().intern(stat), parent = op.loc.parent;
  if (auto* mtime = directory->slots().get<OriginalMtime>(index())) stat.mtime = mtime->get(stat);
  const Result<Loc> kept =
      bin_.add_record(call, new_entry(call, Entry::Kind::directory, op.loc), record);
  if (!kept) return cannot_keep(call, op, kept.error());
  Result<Rmdir::Reply> reply = with_mtime(call, *parent, [&] { return next(call, op); });
  if (reply) ++kept_;
  if (!reply && !is_uncertain(reply.error())) discard(*kept);
  return reply;
}

Result<Setxattr::Reply> Recycle::fop(Call& call, Setxattr& op) {
  const auto to_make = op.dict.get_bytes(make_directory_xattr);
  const auto to_finish = op.dict.get_bytes(finish_directory_xattr);
  if (!to_make && !to_finish) return next(call, op);
  if (!op.loc.inode) return raise(Errno::inval);
  if (to_make) TRY_VOID(directories_.make(call, op.loc.inode, *to_make));
  if (to_finish) TRY_VOID(directories_.finish(call, op.loc.inode, *to_finish));
  return Setxattr::Reply{};
}

/// A user's object can have the name of the bin if it is older than the reservation of that name.
bool Recycle::is_listed_bin(const DirEntry& entry) {
  if (entry.name != root_name) return false;
  if (entry.stat.is_valid()) return is_bin(entry.stat.gfid);
  const auto found = bin_.files().send(Lookup{.loc = Loc::of(inodes().root(), root_name)});
  return !found || is_bin(found->stat.gfid);
}

/// Hides the bin. If it was the only entry of a page, reads on, because an empty page is the end.
template <class F>
Result<Readdir::Reply> Recycle::list(Call& call, F& op) {
  if (!op.fd || !op.fd->inode()->is_root()) return next(call, op);
  for (std::uint64_t offset = op.offset;;) {
    F page = op;
    page.offset = offset;
    TRY(Readdir::Reply reply, next(call, page));
    if (reply.entries.empty()) return reply;
    offset = reply.entries.back().d_off;
    std::erase_if(reply.entries, [&](const DirEntry& entry) { return is_listed_bin(entry); });
    if (!reply.entries.empty() || reply.at_end) return reply;
  }
}

Result<Getxattr::Reply> Recycle::fop(Call& call, Getxattr& op) {
  if (!op.name_.starts_with(path_xattr_prefix)) return next(call, op);
  const std::optional<Gfid> gfid = Gfid::parse(op.name_.substr(path_xattr_prefix.size()));
  if (!gfid || gfid->is_null()) return raise(Errno::inval);
  TRY(std::string path, searchable_path(*this, bin_.own_call(), call, *gfid));
  Getxattr::Reply reply;
  reply.dict.set_bytes(DictKey(op.name_), std::move(path));
  return reply;
}

}  // namespace ashlar::recycle

ASHLAR_XLATOR(ashlar::recycle::Recycle, "features/recycle")
