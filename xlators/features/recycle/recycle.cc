// features/recycle: keeps what users delete in a recycle bin.
//
// Place     client graph, directly above shard or distribute; one child.
// Promise   an unlink or rmdir has the outcome that it would have without the bin. If it succeeds,
//           the file or a record is in the caller's bin, or else the failure is logged and counted.
// Skips     internal callers, names within the bin, excluded names, and empty files that have not
//           been closed since their creation.
// Cost      unlink: none; 2 more round trips for a hard link, 1 for a long name. rmdir: 2 more.
// source    docs/internals/recycle-bin.md
#include "protocol/recycle.h"

#include <fnmatch.h>

#include <algorithm>
#include <bit>
#include <cstdint>
#include <mutex>
#include <optional>
#include <ranges>
#include <string>
#include <utility>
#include <vector>

#include "bin.h"
#include "core/xlator.h"
#include "expiry.h"
#include "original_mtime.h"
#include "protocol/delegation.h"
#include "protocol/entry_keys.h"

namespace ashlar::recycle {
namespace {

/// The request may have been carried out despite the error.
bool is_uncertain(const Error& error) {
  return (error == Errno::notconn || error == Errno::io) &&
         !error.xdata.contains(rename_keys::not_sent);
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
    out.value("failed", failed_);
  }

 private:
  void apply(Options options);
  bool keeps(const Call& call, const Loc& loc) const;
  bool is_excluded(const std::string& name) const;
  Entry new_entry(Entry::Kind kind, const Loc& loc);
  template <class F>
  Result<ParentReply> remove_unkept(Call& call, F& op, const Error& why);
  Result<Unlink::Reply> keep_file(Call& call, Unlink& op, const Entry& entry);
  Result<Unlink::Reply> link_and_unlink(Call& call, Unlink& op, const Entry& entry);
  void finish_file(const Call& call, Entry entry, const Loc& kept, const Iatt& file);
  void discard(const Loc& name, Dict xdata = {});
  void discard_link(const Loc& name);
  template <class Remove>
  Result<ParentReply> with_mtime(const Call& call, Inode& parent, Remove remove);
  template <class F>
  Result<Readdir::Reply> list(Call& call, F& op);

  Options options_;
  std::vector<std::string> patterns_;
  Bin bin_{*this, pids::trash};
  Expiry expiry_{*this, log_};
  Mutex dropping_links_;
  std::uint64_t last_time_ns_ = 0, kept_ = 0, failed_ = 0;
};

void Recycle::apply(Options options) {
  options_ = std::move(options);
  patterns_.clear();
  for (const auto pattern : std::views::split(options_.exclude, ','))
    patterns_.emplace_back(pattern.begin(), pattern.end());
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

Entry Recycle::new_entry(Entry::Kind kind, const Loc& loc) {
  const FileTime now = lane().wall_time();
  last_time_ns_ =
      std::max(last_time_ns_ + 1, static_cast<std::uint64_t>(now.sec) * 1'000'000'000 + now.nsec);
  return {.time_ns = last_time_ns_, .kind = kind, .parent = loc.pargfid(), .name = loc.name};
}

template <class F>
Result<ParentReply> Recycle::remove_unkept(Call& call, F& op, const Error& why) {
  const Loc loc = op.loc;
  TRY(ParentReply reply, next(call, op));
  if (std::has_single_bit(++failed_) || failed_ % 1024 == 0)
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
  TRY(ParentReply reply, remove());
  mtime.observe(reply.preparent);
  mtime.ignore(reply.postparent.mtime);
  return reply;
}

// --- Files --------------------------------------------------------------------------------------

Result<Unlink::Reply> Recycle::fop(Call& call, Unlink& op) {
  if (op.xdata.erase(bypass_key) || !keeps(call, op.loc)) return next(call, op);
  const InodePtr parent = op.loc.parent;
  return with_mtime(call, *parent, [&]() -> Result<Unlink::Reply> {
    if (is_excluded(op.loc.name)) return next(call, op);
    const Entry entry = new_entry(Entry::Kind::file, op.loc);
    if (entry.name.size() <= Entry::name_bytes_max) return keep_file(call, op, entry);
    Entry name = entry;
    name.kind = Entry::Kind::name;
    const Result<Loc> record = bin_.add_record(call, name, {.name = name.name});
    if (!record) return remove_unkept(call, op, record.error());
    Result<Unlink::Reply> reply = keep_file(call, op, entry);
    if (!reply && !is_uncertain(reply.error())) discard(*record);
    return reply;
  });
}

Result<Unlink::Reply> Recycle::keep_file(Call& call, Unlink& op, const Entry& entry) {
  const Result<InodePtr> directory = bin_.current_directory(call);
  if (!directory) return remove_unkept(call, op, directory.error());
  Loc kept = Loc::of(*directory, entry.text());
  Rename move{.from = op.loc, .to = kept, .xdata = op.xdata};
  move.xdata.set_int(keep_key, 1);
  const Result<Rename::Reply> moved = next(call, move);
  if (!moved && is_uncertain(moved.error())) return std::unexpected(moved.error());
  if (!moved) return link_and_unlink(call, op, entry);
  if (const auto salted = moved->xdata.get_bytes(name_key)) kept.name = *salted;
  finish_file(call, entry, kept, moved->stat);
  return Unlink::Reply{.preparent = moved->preoldparent, .postparent = moved->postoldparent};
}

/// For a file that one brick cannot rename alone. It also finds the error of an unlink that fails.
/// The link is checked like a rename, so nobody gets a link to a file that they may not delete.
Result<Unlink::Reply> Recycle::link_and_unlink(Call& call, Unlink& op, const Entry& entry) {
  Lookup look{.loc = Loc::of(op.loc.parent, op.loc.name)};
  const Result<Lookup::Reply> found = next(call, look);
  if (!found && is_missing(found.error())) return std::unexpected(found.error());
  if (!found) return remove_unkept(call, op, found.error());
  const Iatt& file = found->stat;
  if (file.is_dir() || op.xdata.get_gfid(delegation::expected_key).value_or(file.gfid) != file.gfid)
    return remove_unkept(call, op, Error(Errno::stale));
  Loc kept;
  const auto link = [&]() -> Result<Link::Reply> {
    TRY(InodePtr directory, bin_.current_directory(call));
    kept = Loc::of(std::move(directory), entry.text(), inodes().intern(file));
    Link add{.from = Loc::of(kept.inode), .to = kept};
    add.xdata.set_int(keep_key, 1);
    add.xdata.set_gfid(rename_keys::old_parent, op.loc.pargfid());
    add.xdata.set_text(keys::internal_fop, "yes");  // may use the brick's reserve
    return next(call, add);
  };
  Result<Link::Reply> linked = link();
  if (!linked && is_missing(linked.error())) {
    bin_.forget(call);
    linked = link();
  }
  if (!linked) return remove_unkept(call, op, linked.error());
  if (const auto salted = linked->xdata.get_bytes(name_key)) kept.name = *salted;
  Result<Unlink::Reply> reply = next(call, op);
  if (reply) finish_file(call, entry, kept, file);
  if (!reply && !is_uncertain(reply.error())) discard_link(kept);
  return reply;
}

/// Takes a temporary file out of the bin again, and replaces a hard link by a record, so that the
/// file's link count is right.
/// file  its attributes with either the old name or the one in the bin
void Recycle::finish_file(const Call& call, Entry entry, const Loc& kept, const Iatt& file) {
  const InodePtr inode = inodes().find(file.gfid);
  if (file.is_regular() && file.size == 0 && file.nlink == 1 && inode &&
      inode->slots().get<Unclosed>(index()))
    return discard(kept);
  ++kept_;
  if (file.nlink <= 1) return;
  entry.kind = Entry::Kind::link;
  // Without the record, the link stays.
  if (bin_.add_record(call, entry, {.name = entry.name, .stat = file})) discard_link(kept);
}

/// Keeps the name if the file's other names have been deleted meanwhile.
void Recycle::discard_link(const Loc& name) {
  Dict unless_last;
  unless_last.set_int(unlink_keys::keeps_last, 1);
  const std::lock_guard lock(dropping_links_);
  discard(name, std::move(unless_last));
}

// --- Directories --------------------------------------------------------------------------------

/// The record comes first, because without it the files that were in the directory have no path.
Result<Rmdir::Reply> Recycle::fop(Call& call, Rmdir& op) {
  if (!keeps(call, op.loc)) return next(call, op);
  Lookup look{.loc = Loc::of(op.loc.parent, op.loc.name)};
  look.xdata.set_int(delegation::xattrs_key, 1);
  const Result<Lookup::Reply> found = next(call, look);
  if (!found) return remove_unkept(call, op, found.error());
  if (!found->stat.is_dir()) return remove_unkept(call, op, Error(Errno::notdir));
  const InodePtr directory = inodes().intern(found->stat), parent = op.loc.parent;
  Record record{.name = op.loc.name, .stat = found->stat};
  if (auto* mtime = directory->slots().get<OriginalMtime>(index()))
    record.stat.mtime = mtime->get(found->stat);
  for (const auto& [key, value] : found->xdata)
    if (delegation::is_cached_xattr(key.text())) record.xattrs.set(key, value);
  const Result<Loc> kept = bin_.add_record(call, new_entry(Entry::Kind::directory, op.loc), record);
  if (!kept) return remove_unkept(call, op, kept.error());
  Result<Rmdir::Reply> reply = with_mtime(call, *parent, [&] { return next(call, op); });
  if (reply) ++kept_;
  if (!reply && !is_uncertain(reply.error())) discard(*kept);
  return reply;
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
    std::erase_if(reply.entries, [](const DirEntry& entry) { return entry.name == root_name; });
    if (!reply.entries.empty() || reply.at_end) return reply;
  }
}

Result<Getxattr::Reply> Recycle::fop(Call& call, Getxattr& op) {
  if (!op.name_.starts_with(path_xattr_prefix)) return next(call, op);
  const std::optional<Gfid> gfid = Gfid::parse(op.name_.substr(path_xattr_prefix.size()));
  if (!gfid || gfid->is_null()) return raise(Errno::inval);
  const auto paths = [&]() -> Result<std::string> {
    Call own = bin_.own_call();
    Lookup look{.loc = Loc::of(inodes().intern(*gfid))};
    TRY(const Lookup::Reply found, next(own, look));
    Getxattr ask{.loc = Loc::of(inodes().intern(found.stat)), .name_ = "glusterfs.gfidtopath"};
    TRY(const Getxattr::Reply reply, next(own, ask));
    return std::string(reply.dict.get_text("glusterfs.gfidtopath").value_or(""));
  }();
  if (!paths && !is_missing(paths.error()) && paths.error() != Errno::nodata)
    return std::unexpected(paths.error());
  Getxattr::Reply reply;
  reply.dict.set_bytes(DictKey(op.name_), paths.value_or(""));
  return reply;
}

}  // namespace ashlar::recycle

ASHLAR_XLATOR(ashlar::recycle::Recycle, "features/recycle")
