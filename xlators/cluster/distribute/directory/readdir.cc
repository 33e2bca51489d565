// Directory listings (docs/internals/distribution.md).
//
// An offset encodes the leaf that it came from, so any request continues on the right subvolume.
// When a listing starts, the first batches of the following subvolumes are requested in parallel,
// and are used if the reader reaches them soon.
//
// An unreachable subvolume leaves a gap. The listing returns the entries of the other subvolumes
// and then ends with that subvolume's error: a program that copies or deletes what it sees must not
// mistake a partial listing for a complete one. Only a missing copy of the directory counts as
// empty. moved_files.cc adds the files that migrate during the listing, and the subdirectories
// that their hashed subvolume lacks.
#include "xlators/cluster/distribute/directory/readdir.h"

#include <dirent.h>
#include <fmt/format.h>

#include <algorithm>
#include <unordered_map>

#include "core/graph.h"
#include "core/leaf_offset.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/attached_acquire.h"
#include "protocol/cluster/listings.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/directory_fops.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/trash_directories.h"
#include "xlators/cluster/distribute/directory/view.h"
#include "xlators/cluster/distribute/namespace/linkto_repair.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {
namespace {

namespace attached = delegation::attached;

/// The listing has an attached ACQUIRE. Its caller reads all of it, and discards it unless the
/// bricks keep other clients from changing the directory.
bool acquires(const Readdirp& op) { return op.xdata.contains(delegation::id_key); }

/// The bytes that a brick charges for an entry against the size of a readdirp request.
std::size_t cost_of(const DirEntry& entry) { return 208 + entry.name.size() + 1; }

std::size_t cost_of(const std::vector<DirEntry>& entries) {
  std::size_t sum = 0;
  for (const DirEntry& entry : entries) sum += cost_of(entry);
  return sum;
}

/// Records one copy of a subdirectory as returned or as a suspect, and returns `is_shown`.
bool record_directory(ListedNames& names, const DirEntry& entry, bool is_shown) {
  if (is_shown)
    names.add_directory(entry.name, entry.d_off);
  else if (!is_dot(entry.name))
    names.suspect_directory(entry.name);
  return is_shown;
}

}  // namespace

Result<Opendir::Reply> ReaddirFops::fop(Call& call, Opendir& op) {
  if (!op.loc.inode) return raise(Errno::inval);
  Answers<Opendir> answers = at_all(call, op);
  const auto first = std::ranges::find_if(answers, [](const auto& answer) { return bool(answer); });
  if (first == answers.end()) return std::unexpected(answers.front().error());
  Opendir::Reply reply = std::move(**first);
  FdState& state = reply.fd->slots().get_or_make<FdState>(index());
  state.first = static_cast<Child>(first - answers.begin());
  state.others.resize(all_.size());
  for (const Child child : all_) {
    if (answers[child] && child != state.first) state.others[child] = answers[child]->fd;
  }
  return reply;
}

Result<Readdirp::Reply> ReaddirFops::read_directory(Call& call, Readdirp& op) {
  if (!op.fd) return raise(Errno::badf);
  ListedNames& shown = op.fd->slots().get_or_make<FdState>(index()).shown;
  // Only a caller that has kept its descriptor knows when the listing began.
  constexpr Nanos assumed_age = std::chrono::minutes(10);
  const std::int64_t age_ns = op.xdata.get_int(removed_names::key).value_or(assumed_age.count());
  op.xdata.erase(removed_names::key);
  shown.seek(op.offset, lane().now(), Nanos(age_ns));
  return is_offset_of_moved_file(op.offset) ? read_moved_files(call, op)
                                            : read_subvolumes(call, op);
}

Result<Readdirp::Reply> ReaddirFops::read_subvolumes(Call& call, Readdirp& op) {
  const InodePtr inode = op.fd->inode();
  TRY_VOID(directories_.layout_of(call, inode));
  const LeafOffsets offsets(0, leaf_count_);
  Child child = 0;
  std::uint64_t offset = op.offset;
  if (offset != 0) {
    const std::uint64_t leaf = offsets.leaf_of(offset);
    if (leaf >= child_of_leaf_.size() || !child_of_leaf_[leaf])
      return raise(Errno::inval, fmt::format("{} is not an offset of directory <gfid:{}>", offset,
                                             inode->gfid().text()));
    child = *child_of_leaf_[leaf];
  }
  const FdPtr fd = op.fd;
  FdState& state = fd->slots().get_or_make<FdState>(index());
  ReadAhead& ahead = state.ahead;
  if (op.offset == 0) {
    heal_.prepare_listing(call, inode);
    trash_.prepare_listing(call, inode);
    ahead.begin(acquires(op) ? never : lane().now(), 1, context_.ended_changes);
    read_ahead(call, op, ahead, 0);
    state.missed.reset();
    state.was_up = is_up_;
    state.listed_by = state_of(*inode).layout;
  } else if (ahead.is_behind(context_.ended_changes)) {
    ahead.discard();
  }
  // A listing that began through another fd may have skipped the subvolumes that are down.
  for (Child earlier = 0; state.was_up.empty() && earlier < child; ++earlier)
    if (!is_up_[earlier]) state.missed = raise(Errno::notconn).error();
  const std::size_t budget = op.size == 0 ? 128 * 1024 : op.size;
  Readdirp::Reply reply;
  for (std::size_t used = 0;;) {
    Result<Batch> batch = take_batch(call, op, child, offset, ahead, used == 0 ? 0 : budget - used);
    if (!batch) {
      if (!is_absent(batch.error().code)) state.missed = batch.error();
      batch = Batch{.at_end = true};
    }
    if (batch->does_not_fit) return reply;
    offset = batch->next_offset;
    used += cost_of(batch->entries);
    std::ranges::move(batch->entries, std::back_inserter(reply.entries));
    if (batch->at_end) {
      offset = 0;
      if (++child == all_.size()) {
        // Return the entries first. The next call reaches the end again and returns the error.
        if (state.missed && reply.entries.empty()) return std::unexpected(*state.missed);
        const bool has_more = !state.missed && may_have_missed_files(state.shown);
        if (has_more) return reply.entries.empty() ? read_moved_files(call, op) : std::move(reply);
        reply.at_end = !state.missed;
        add_attributes(*inode, std::exchange(state.copies, {}), reply.xdata);
        return reply;
      }
      const bool restarts = ahead.is_discarded();
      if (restarts) ahead.begin(lane().now(), child, context_.ended_changes);
      if (restarts || ahead.find(child, lane().now())) read_ahead(call, op, ahead, child);
    }
    // Enough for one answer, or what follows would have to wait for a round trip.
    if (!reply.entries.empty() && (!batch->at_end || used > budget / 2 || !ahead.has(child)))
      return reply;
  }
}

/// Asks the following subvolumes for their first entries, in the background. The window grows as
/// the reader advances, so that a small directory does not take a round trip for each subvolume.
void ReaddirFops::read_ahead(const Call& call, const Readdirp& op, ReadAhead& ahead,
                             Child reached) {
  const std::size_t window =
      acquires(op) ? all_.size() : std::min<std::size_t>(4 * (reached + 1), 32);
  while (ahead.next() < all_.size() && ahead.next() <= reached + window) {
    const auto child = static_cast<Child>(ahead.next());
    const auto slot = ahead.expect_next();
    nursery_.spawn([this, slot, child, own = call, read = op]() mutable {
      slot->finish(read_one(own, read, child, 0));
    });
  }
}

/// The filtered entries of one subvolume from `offset`, from the read-ahead buffer if possible.
/// room  the bytes left in the reply; 0 means no limit
Result<ReaddirFops::Batch> ReaddirFops::take_batch(Call& call, const Readdirp& op, Child child,
                                                   std::uint64_t offset, ReadAhead& ahead,
                                                   std::size_t room) {
  Result<Readdirp::Reply> read = raise(Errno::canceled);
  if (const auto slot = offset == 0 ? ahead.find(child, lane().now()) : nullptr) {
    Readdirp::Reply* ready = slot->wait();
    if (ready && room != 0 && cost_of(ready->entries) > room) return Batch{.does_not_fit = true};
    if (ready) read = std::move(*ready);
    ahead.drop(child);
  }
  if (!read) read = read_one(call, op, child, offset);
  if (!read) return std::unexpected(read.error());
  if (auto copy = attached::lookup_reply_in(read->xdata))
    op.fd->slots().get_or_make<FdState>(index()).copies[child] = *std::move(copy);
  Batch batch{.entries = std::move(read->entries), .at_end = read->at_end};
  batch.at_end |= batch.entries.empty();
  batch.next_offset = batch.entries.empty() ? offset : batch.entries.back().d_off;
  if (!op.xdata.contains(s3_keys::plain_names))
    filter(call, op.fd, child, batch.entries);
  else
    filter_names(op.fd, child, batch.entries);
  return batch;
}

/// Sends the request to one subvolume. Suspends; cost 1 round trip
Result<Readdirp::Reply> ReaddirFops::send(Call& call, Readdirp op, Child child,
                                          std::uint64_t offset) {
  if (op.xdata.contains(s3_keys::plain_names)) {
    op.xdata.erase(s3_keys::plain_names);
    Readdir names = directory_fops_.on_child(
        child, Readdir{.fd = op.fd, .offset = offset, .size = op.size, .xdata = op.xdata});
    Call own = call;
    return at(child, own, names);
  }
  Readdirp one = directory_fops_.on_child(child, op);
  one.offset = offset;
  one.xdata.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
  xattrs_.ask_for_rename(one.xdata);
  if (auto request = attached::Request::take_from(one.xdata); request && offset == 0) {
    if (!request->lookup.empty()) request->lookup = with_own_keys(request->lookup);
    request->add_to(one.xdata);
  }
  Call own = call;
  return at(child, own, one);
}

/// Merges the copies into the reply to the attached lookup, and caches the layout. If they need
/// heal, the reply gets nothing, and the caller's own lookup heals them. That is always so for the
/// root, whose lookup also reads the commit hash.
void ReaddirFops::add_attributes(const Inode& directory, std::map<Child, Lookup::Reply> copies,
                                 Dict& xdata) {
  if (directory.is_root() || copies.size() != all_.size()) return;
  Answers<Lookup> answers;
  for (auto& [child, copy] : copies) answers.emplace_back(std::move(copy));
  DirectoryView view = directories_.merge(directory.gfid(), answers);
  const bool is_complete = std::ranges::all_of(
      all_, [&](Child child) { return view.layout[child].presence == Presence::present; });
  if (!is_complete || heal_.needs_heal(view)) return;
  directories_.cache_view(view);
  xattrs_.drop_from(view.xdata);
  attached::add_lookup_reply(xdata, {.stat = view.stat, .xdata = std::move(view.xdata)});
}

/// Removes the entries that applications must not see, and caches where the others are.
void ReaddirFops::filter(const Call& call, const FdPtr& fd, Child child,
                         std::vector<DirEntry>& entries) {
  const InodePtr directory = fd->inode();
  FdState& state = fd->slots().get_or_make<FdState>(index());
  const bool is_known = state.was_up.size() == is_up_.size();
  const std::vector<bool> is_up = is_known ? state.was_up : is_up_;
  const LayoutPtr layout = is_known ? state.listed_by : state_of(*directory).layout;
  std::erase_if(entries, [&](DirEntry& entry) {
    const Result<bool> is_left = is_left_after_rename(call, directory, child, entry);
    if (!is_left) state.missed = is_left.error();
    if (!is_left.value_or(false)) {
      // The resolution may have given the object its other name.
      if (const std::optional<RenameRecord> record = rename_in(entry.dict))
        for (const RenameRecord::Name* name : {&record->from, &record->to})
          if (name->parent == directory->gfid()) state.shown.suspect(name->name);
      state.shown.suspect(entry.name);
      return true;
    }
    const Result<bool> is_linkto = is_listed_linkto(call, directory, child, entry);
    if (!is_linkto) state.missed = is_linkto.error();
    if (is_linkto.value_or(false)) {
      state.shown.suspect(entry.name);
      // An interrupted rename may have left it. With this hint, the next lookup finds it there.
      if (layout && layout->child_at(rules_.hash(entry.name)) != child)
        hints_.record(Loc::of(directory, entry.name), NameHints::Kind::linked);
    }
    if (!is_linkto || *is_linkto) return true;
    // A rename may have replaced this file by one on a subvolume that is read later.
    if (entry.dict.contains(xattrs_.linkto) && phase_of(entry.stat) == Phase::normal)
      entry.stat = {};
    if (entry.d_type == DT_DIR || entry.stat.is_dir())
      return !record_directory(state.shown, entry,
                               shows_directory(is_up, layout, entry.name, child));
    if (state.shown.add_file(entry.name, entry.d_off)) return false;
    // The file has migrated, or a rename has left the name on two subvolumes and needs repair.
    hints_.record(Loc::of(directory, entry.name), NameHints::Kind::linked);
    return true;
  });
  for (DirEntry& entry : entries) {
    xattrs_.drop_from(entry.dict);
    if (is_dot(entry.name)) continue;
    if (entry.d_type == DT_DIR || entry.stat.is_dir()) {
      // One copy does not have the directory's times. The caller must look the directory up, which
      // also heals it.
      entry.stat = {};
      continue;
    }
    const Loc loc = Loc::of(directory, entry.name);
    if (phase_of(entry.stat) == Phase::migrating) {
      // This may be an abandoned target, whose content is out of date. Only a lookup on all
      // subvolumes can tell.
      entry.stat = {};
      hints_.record(loc, NameHints::Kind::linked);
      continue;
    }
    if (entry.stat.is_valid()) cache_location(entry.stat, child);
    hide_migration(entry.stat);
    // A file off its hashed subvolume has a linkto file, unless a client died before creating it.
    // With the hint `linked`, the next lookup asks all subvolumes and creates it. The hint also
    // stays if the hashed subvolume has a file, so that a name on two subvolumes is repaired.
    const bool is_home = layout && layout->child_at(rules_.hash(entry.name)) == child;
    if (!is_home || (entry.stat.is_valid() && hints_.find(loc) != NameHints::Kind::linked))
      hints_.record(loc, is_home ? NameHints::Kind::at_hashed : NameHints::Kind::linked,
                    entry.stat.gfid);
  }
}

/// Keeps each name once. Without attributes, linkto files cannot be told from other files, so they
/// stay.
void ReaddirFops::filter_names(const FdPtr& fd, Child child, std::vector<DirEntry>& entries) {
  FdState& state = fd->slots().get_or_make<FdState>(index());
  const bool is_known = state.was_up.size() == is_up_.size();
  const LayoutPtr layout = is_known ? state.listed_by : state_of(*fd->inode()).layout;
  std::erase_if(entries, [&](const DirEntry& entry) {
    if (entry.d_type != DT_DIR) return !state.shown.add_file(entry.name, entry.d_off);
    const std::vector<bool>& is_up = is_known ? state.was_up : is_up_;
    return !record_directory(state.shown, entry, shows_directory(is_up, layout, entry.name, child));
  });
}

/// Whether the entry is a linkto file. One that is the last copy of its file is recovered and
/// listed without attributes.
/// errors  notconn, io: the entry may be a linkto file or a migrating file
/// cost  1 round trip if the entry has the linkto xattr but no attributes (replicate omits
///       attributes that may be stale), and 1 for a linkto file that holds data
Result<bool> ReaddirFops::is_listed_linkto(const Call& call, const InodePtr& directory, Child child,
                                           DirEntry& entry) {
  const MigrationState listed = migration_state(entry.stat, entry.dict);
  if (!listed.has_linkto_xattr) return false;
  Call own = caller_flags::for_housekeeping({.pid = call.pid});
  Lookup look{.loc = Loc::of(directory, entry.name), .xdata = with_own_keys({})};
  if (!entry.stat.is_valid()) {
    const Result<Lookup::Reply> found = at(child, own, look);
    if (!found && is_transient(found.error().code)) return std::unexpected(found.error());
    if (!found && is_absent(found.error().code)) return true;  // a repair has removed it since
    if (!may_be_last_copy(found)) return is_linkto(found);
  } else if (!listed.is_linkto() || entry.stat.size == 0) {
    return listed.is_linkto();
  }
  TRY(const bool is_recovered, linkto_.recover_if_last_copy(own, look.loc, child));
  entry.stat = {};
  return !is_recovered;
}

/// If the entry has the record of a rename, waits for that rename or resolves it, and replaces the
/// entry by what the subvolume has then. Returns false if that is nothing.
/// errors  notconn, io: the rename cannot be resolved now
/// Suspends; cost 0, or 1 round trip more than RenameRecovery::resolve
Result<bool> ReaddirFops::is_left_after_rename(const Call& call, const InodePtr& directory,
                                               Child child, DirEntry& entry) {
  const std::optional<RenameRecord> record = rename_in(entry.dict);
  if (!record || is_dot(entry.name)) return true;
  Call own = caller_flags::for_housekeeping({.pid = call.pid});
  Lookup look{.loc = Loc::of(directory, entry.name), .xdata = with_own_keys({})};
  if (const Result<Void> resolved = context_.resolve_rename(own, *record);
      !resolved && is_transient(resolved.error().code) && record->has_name(look.loc))
    return std::unexpected(resolved.error());
  const Result<Lookup::Reply> found = at(child, own, look);
  if (!found && !is_absent(found.error().code)) return std::unexpected(found.error());
  if (!found || is_linkto(found)) return false;
  entry.d_ino = found->stat.ino;
  entry.d_type = IFTODT(found->stat.mode);
  entry.stat = {};
  entry.dict.clear();
  return true;
}

/// Whether `child` lists this subdirectory. The hashed subvolume lists it or, if that is down, the
/// first one that is up.
bool ReaddirFops::shows_directory(const std::vector<bool>& is_up, const LayoutPtr& layout,
                                  std::string_view name, Child child) const {
  const Child first = static_cast<Child>(std::ranges::find(is_up, true) - is_up.begin());
  if (is_dot(name)) return child == first;
  const auto hashed = layout ? layout->child_at(rules_.hash(name)) : std::nullopt;
  return child == (hashed && is_up[*hashed] ? *hashed : first);
}

void ReaddirFops::map_leaves() {
  const auto leaves = leaves_below(xlator().graph().top());
  leaf_count_ = leaves.size();
  child_of_leaf_.resize(leaves.size());
  std::unordered_map<const Xlator*, std::size_t> positions;
  for (std::size_t i = 0; i < leaves.size(); ++i) positions.emplace(leaves[i], i);
  for (const Child child : all_)
    for (const Xlator* leaf : leaves_below(*xlator().children()[child]))
      child_of_leaf_[positions.at(leaf)] = child;
}

}  // namespace ashlar::distribute
