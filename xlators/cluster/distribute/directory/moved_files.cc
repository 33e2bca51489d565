// Completes a listing with the files that have migrated past it (docs/internals/distribution.md).
//
// A listing misses a file that leaves a subvolume before that is read, for one that has been read.
// The source is then either still there as a linkto file, or its brick has logged its removal and
// reports that with the last entries. Both kinds of names are suspects. When all subvolumes have
// been read, the suspects that were not returned are looked up, and those that exist are returned.
//
// A subdirectory is a suspect as well if any subvolume has it, because the subvolume that is to
// return it may lack it, for example for lack of space.
//
// Migrations do not wait for listings, and a listing that meets none needs no further request.
#include <dirent.h>
#include <fmt/format.h>

#include <algorithm>

#include "protocol/cluster/listings.h"
#include "protocol/fops/file_client.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/directory/heal.h"
#include "xlators/cluster/distribute/directory/readdir.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {
namespace {

using Coverage = ListedNames::Coverage;

/// The offset of an added entry has this arbitrary value in its upper half, then the entry's
/// position in the listing, and in its lowest bit whether it is the last one.
constexpr std::uint64_t moved_offset_tag = 0x5d3a'c6e1;
constexpr int moved_offset_shift = 32;

std::uint64_t offset_of_moved_file(std::size_t position, bool is_last) {
  return moved_offset_tag << moved_offset_shift | std::uint64_t{position} << 1 | (is_last ? 1 : 0);
}

}  // namespace

bool ReaddirFops::is_offset_of_moved_file(std::uint64_t offset) {
  return offset >> moved_offset_shift == moved_offset_tag;
}

bool ReaddirFops::may_have_missed_files(ListedNames& shown) {
  return shown.coverage() == Coverage::unreported || shown.coverage() == Coverage::partial ||
         !shown.missing(1).empty();
}

/// Reads entries of one subvolume, and at its end the names that it has removed since the listing
/// began. Bricks of GlusterFS report none.
/// Suspends; cost 1 round trip, and 1 more if that takes over a second
Result<Readdirp::Reply> ReaddirFops::read_one(Call& call, const Readdirp& op, Child child,
                                              std::uint64_t offset) {
  ListedNames& shown = op.fd->slots().get_or_make<FdState>(index()).shown;
  if (shown.coverage() != Coverage::reported) return send(call, op, child, offset);
  const Nanos began_at = shown.began_at();
  // The brick counts the period back from when it replies, and its clock may run faster.
  const auto elapsed = [&] { return (lane().now() - began_at) * 65 / 64; };
  for (Nanos margin = std::chrono::seconds(1);;) {
    const Nanos period = elapsed() + margin;
    Readdirp asking = op;
    asking.xdata.set_int(removed_names::key, period.count());
    TRY(Readdirp::Reply reply, send(call, std::move(asking), child, offset));
    const std::optional<std::string_view> text = reply.xdata.get_bytes(removed_names::key);
    if (!text || shown.began_at() != began_at || shown.coverage() != Coverage::reported)
      return reply;
    const std::optional<removed_names::Report> report = removed_names::Report::decode(*text);
    const Nanos needed = elapsed();
    if (report && report->period == period && period < needed) {
      margin = 2 * (margin + needed - period);
      continue;
    }
    if (!report || report->period < needed) {
      shown.set_coverage(Coverage::unreported);
      return reply;
    }
    for (const removed_names::Report::Removal& removal : report->removals)
      if (removal.age <= needed) shown.suspect(removal.name);
    return reply;
  }
}

/// Lists the directory again and suspects every file, because a brick has restarted or has
/// forgotten its removals. This pass does not wait for the reader, so the bricks can cover it.
/// errors  stale: they cannot · those of a listing. Suspends; cost a listing without attributes
Result<Void> ReaddirFops::suspect_all_names(Call& call, const FdPtr& fd) {
  FdState& state = fd->slots().get_or_make<FdState>(index());
  if (state.is_second_pass)
    return raise(Errno::stale,
                 fmt::format("<gfid:{}>: a brick cannot tell which files have migrated during the "
                             "listing; list the directory again",
                             fd->gfid().text()));
  const FileClient files(xlator(), as_root(call));
  TRY(const Opendir::Reply opened, files.send(Opendir{.loc = Loc::of(fd->inode())}));
  opened.fd->slots().get_or_make<FdState>(index()).is_second_pass = true;
  Readdir read{.fd = opened.fd, .size = listing_bytes};
  read.xdata.set_int(s3_keys::plain_names, 1);
  TRY_VOID(files.read_entries(std::move(read), [&](const DirEntry& entry) {
    if (entry.d_type != DT_DIR) state.shown.suspect(entry.name);
  }));
  state.shown.set_coverage(Coverage::complete);
  return Void{};
}

/// The attributes of a suspect, if the listing must return it. Suspends; cost that of a lookup
Result<std::optional<Iatt>> ReaddirFops::find_suspect(const Call& call, const Loc& loc,
                                                      ListedNames& shown) {
  Call own = as_root(call);
  const std::string entry(loc.name);
  if (shown.may_be_directory(entry)) {
    TRY(const std::optional<Iatt> directory, heal_.find_without_heal(own, loc));
    // The next lookup then asks all subvolumes, even if a miss on the hashed one would be final.
    if (directory) hints_.record(loc, NameHints::Kind::directory);
    if (directory || !shown.may_be_file(entry)) return directory;
  }
  TRY(const Place place, lookup_.find(own, loc, {}));
  if (!place.exists() || place.is_dir()) return std::nullopt;
  return place.stat;
}

/// Whether a file may have left a subvolume since a listing began whose state is lost. That listing
/// may have omitted or repeated it. Suspends; cost 1 round trip, and a lookup of each removed name
Result<bool> ReaddirFops::have_files_moved(Call& call, const FdPtr& fd, ListedNames& shown) {
  const auto elapsed = [&] { return (lane().now() - shown.began_at()) * 65 / 64; };
  const Nanos period = elapsed() + std::chrono::seconds(1);
  Readdirp ask{.fd = fd, .size = 1024};
  ask.xdata.set_int(removed_names::key, -period.count());
  const auto answers = parallel(all_, [&](Child child) { return send(call, ask, child, 0); });
  const Nanos needed = std::min(period, elapsed());
  for (const auto& answer : answers) {
    TRY(const auto reply, unless_gone(answer));
    const auto text = reply ? reply->xdata.get_bytes(removed_names::key) : std::nullopt;
    const auto report = removed_names::Report::decode(text.value_or(""));
    if (!report) continue;
    // The brick has restarted since the listing began, or has forgotten its earlier removals.
    if (report->period < needed) {
      TRY_VOID(directories_.refresh_layout(call, inodes().root()));  // reads the commit hash
      if (context_.commit_hash != 0 || !options_.classes.empty()) return true;
    }
    for (const removed_names::Report::Removal& removal : report->removals) {
      Call own = as_root(call);
      TRY(const Place place, lookup_.find(own, Loc::of(fd->inode(), removal.name), {}));
      if (place.exists()) return true;
    }
  }
  return false;
}

/// Returns the next of the missed entries, without attributes.
/// Suspends; cost a parallel lookup of each, and see suspect_all_names
Result<Readdirp::Reply> ReaddirFops::read_moved_files(Call& call, const Readdirp& op) {
  constexpr std::size_t entry_bytes_max = 208 + 256, lookups_max = 64;
  const InodePtr directory = op.fd->inode();
  ListedNames& shown = op.fd->slots().get_or_make<FdState>(index()).shown;
  if (shown.coverage() == Coverage::partial) {
    TRY(const bool is_incomplete, is_offset_of_moved_file(op.offset)
                                      ? (op.offset & 1) == 0
                                      : have_files_moved(call, op.fd, shown));
    if (!is_incomplete) return Readdirp::Reply{.at_end = true};
    return raise(Errno::stale,
                 fmt::format("<gfid:{}>: files may have migrated during a listing that "
                             "another descriptor began; list the directory again",
                             directory->gfid().text()));
  }
  if (shown.coverage() == Coverage::unreported) TRY_VOID(suspect_all_names(call, op.fd));
  const std::size_t count = std::clamp<std::size_t>(op.size / entry_bytes_max, 1, lookups_max);
  Readdirp::Reply reply;
  while (reply.entries.empty() && !reply.at_end) {
    const std::vector<std::string> names = shown.missing(count);
    const auto found = parallel(names, [&](const std::string& entry) {
      return find_suspect(call, Loc::of(directory, entry), shown);
    });
    for (std::size_t i = 0; i < names.size(); ++i) {
      if (!found[i]) return std::unexpected(found[i].error());
      const std::optional<Iatt>& stat = *found[i];
      if (!stat) {
        shown.set_absent(names[i]);
        continue;
      }
      reply.entries.push_back({.d_ino = stat->ino, .d_type = IFTODT(stat->mode), .name = names[i]});
    }
    reply.at_end = shown.missing(reply.entries.size() + 1).size() == reply.entries.size();
  }
  for (DirEntry& entry : reply.entries) {
    entry.d_off =
        offset_of_moved_file(shown.returned(), reply.at_end && &entry == &reply.entries.back());
    shown.add_file(entry.name, entry.d_off);
  }
  return reply;
}

}  // namespace ashlar::distribute
