// Lists one directory on all subvolumes, without locks, and returns the names that look wrong.
#include <fmt/format.h>

#include <map>
#include <set>

#include "protocol/cluster/shard_directory.h"
#include "protocol/names/reserved_names.h"
#include "protocol/qos/pacer.h"
#include "xlators/cluster/distribute/check/name_check.h"
#include "xlators/cluster/distribute/directory/directories.h"
#include "xlators/cluster/distribute/namespace/lookup.h"

namespace ashlar::distribute {

struct NameCheck::Listing {
  const fsck::NamesRequest& request;
  InodePtr directory;
  LayoutPtr layout;  ///< Null if there is only one subvolume.
  Dict xattrs;       ///< What the entries are to come with.
  qos::Pacer pacer;
  /// By name: the gfid on each subvolume that has the subdirectory.
  std::map<std::string, std::vector<Gfid>> subdirectories = {};
  std::set<std::string> suspects = {};
  fsck::NamesReply reply = {};

  std::string path_of(std::string_view entry) const {
    return fmt::format("{}/{}", request.path, entry);
  }
  void record_failure(std::string_view entry, const Error& error) {
    // The brick scan reports names without a gfid.
    if (!is_absent(error.code) && error != Errno::nodata)
      reply.step.problems.push_back(fmt::format("{}: {}", path_of(entry), describe(error)));
  }
};

Result<Ipc::Reply> NameCheck::serve(const Ipc& op) {
  if (op.op == fsck::list_names_ipc)
    return fsck::answer<fsck::NamesRequest>(op, [&](const auto& one) { return list(one); });
  return fsck::answer<fsck::Examination>(op, [&](const auto& one) { return examine(one); });
}

Result<fsck::NamesReply> NameCheck::list(const fsck::NamesRequest& request) {
  Listing listing{.request = request,
                  .directory = inodes().intern(request.directory, S_IFDIR),
                  .layout = {},
                  .xattrs = {},
                  .pacer = qos::Pacer::below(xlator())};
  listing.xattrs.set_int(DictKey(xattrs_.linkto), std::int64_t{256});
  if (request.is_sharded) shard::request_sizes(listing.xattrs);
  Call call = call_;
  if (!is_single()) {
    TRY(listing.layout, parts_.directories.complete_layout(call, listing.directory));
  }
  const auto outcomes = parallel(all_, [&](Child child) {
    constexpr std::uint64_t entries_per_pause = 4096;
    std::uint64_t entries = 0;
    const auto visit = [&](DirEntry& entry) {
      if (++entries % entries_per_pause == 0) listing.pacer.pause();
      consider(listing, child, entry);
      return true;
    };
    return parts_.directories.for_each_entry(call_, child, listing.directory, listing.xattrs,
                                             visit);
  });
  for (const Result<Void>& listed : outcomes)
    if (!listed) listing.record_failure("", listed.error());
  for (const auto& [entry, gfids] : listing.subdirectories)
    if (const Result<Void> added = add_subdirectory(listing, entry); !added)
      listing.record_failure(entry, added.error());
  return std::move(listing.reply);
}

void NameCheck::consider(Listing& listing, Child child, DirEntry& entry) {
  if (!entry.stat.is_valid()) {
    // Replicate lists a file that is pending heal without attributes, and stripe lists all so.
    const Lookup look{.loc = Loc::of(listing.directory, entry.name), .xdata = listing.xattrs};
    Result<Lookup::Reply> found = fsck::send(subvolume(child), call_, look);
    if (!found) return listing.record_failure(entry.name, found.error());
    entry.stat = found->stat;
    entry.dict = std::move(found->xdata);
  }
  // Each brick fills these directories by itself, so their names are not distributed.
  if (listing.directory->is_root()) {
    const ReservedName* const reserved = find_reserved_name(entry.name);
    if (reserved && reserved->is_private_to_brick) return;
    if (is_trash_directory(entry.name, entry.stat.gfid)) return;
  }
  if (entry.stat.is_dir()) return listing.subdirectories[entry.name].push_back(entry.stat.gfid);
  const bool is_link = migration_state(entry.stat, entry.dict).is_linkto();
  listing.reply.step.objects += !is_link;
  if (!is_link && shard::has_suspect_size(entry.stat, entry.dict))
    listing.reply.step.suspects.push_back({.kind = fsck::Kind::shard_size,
                                           .gfid = entry.stat.gfid,
                                           .path = listing.path_of(entry.name)});
  if (!is_link && (is_single() || listing.layout->child_at(rules_.hash(entry.name)) == child))
    return;
  if (const Result<Void> screened = screen(listing, entry.name); !screened)
    listing.record_failure(entry.name, screened.error());
}

/// Most linkto files and most files off their hashed subvolume are correct, and need no locks.
Result<Void> NameCheck::screen(Listing& listing, const std::string& entry) {
  if (listing.suspects.contains(entry)) return Void{};
  Name name{.loc = Loc::of(listing.directory, entry), .path = listing.path_of(entry)};
  if (!is_single()) {
    TRY(name.hashed, parts_.directories.hashed_child(*listing.layout, entry));
    name.is_miss_final = !parts_.lookup.must_look_everywhere(*listing.layout);
  }
  TRY_VOID(look_up(name));
  TRY(const std::optional<Diagnosis> diagnosis, diagnose(name));
  if (diagnosis && listing.suspects.insert(entry).second)
    listing.reply.step.suspects.push_back({.kind = diagnosis->finding.kind,
                                           .parent = listing.directory->gfid(),
                                           .name = entry,
                                           .path = name.path});
  return Void{};
}

Result<Void> NameCheck::add_subdirectory(Listing& listing, const std::string& entry) {
  const std::vector<Gfid>& gfids = listing.subdirectories.at(entry);
  Gfid gfid = gfids.front();
  if (static_cast<std::size_t>(std::ranges::count(gfids, gfid)) != all_.size()) {
    // A lookup completes the directory, or removes what an interrupted rmdir has left of it.
    Call call = call_;
    const Result<Place> place = parts_.lookup.find(call, Loc::of(listing.directory, entry), {});
    if (const Result<Void> screened = screen(listing, entry); !screened)
      listing.record_failure(entry, screened.error());
    if (!place && listing.suspects.contains(entry)) return Void{};
    if (!place) return std::unexpected(place.error());
    if (!place->is_dir()) return Void{};
    gfid = place->stat.gfid;
  }
  ++listing.reply.step.objects;
  listing.reply.subdirectories.push_back({gfid, entry});
  return Void{};
}

}  // namespace ashlar::distribute
