// Reads a complete directory, or a directory's location, from one child, and compares directories.
#include "xlators/cluster/common/listing.h"

#include <fcntl.h>

#include <algorithm>
#include <map>
#include <set>

#include "protocol/fops/file_client.h"
#include "protocol/names/reserved_names.h"

namespace ashlar::cluster {
namespace {

/// The requests must pass through the group, which decides the changes of names that they meet.
template <class F>
Result<Void> visit_all_entries(ChildGroup& group, Call& call, const InodePtr& directory,
                               std::size_t child, const Dict& xdata,
                               const std::function<void(DirEntry&)>& visit) {
  TRY(const Opendir::Reply opened, group.wind(child, call, Opendir{.loc = Loc::of(directory)}));
  for (std::uint64_t offset = 0;;) {
    F request{.fd = opened.fd, .offset = offset, .size = listing_bytes, .xdata = xdata};
    TRY(Readdir::Reply page, group.wind_opened(child, call, request));
    for (DirEntry& entry : page.entries) {
      offset = entry.d_off;
      if (entry.name != "." && entry.name != "..") visit(entry);
    }
    if (page.at_end || page.entries.empty()) return Void{};
  }
}

template <class F>
Result<std::vector<DirEntry>> read_all_entries(ChildGroup& group, Call& call,
                                               const InodePtr& directory, std::size_t child,
                                               const Dict& xdata) {
  std::vector<DirEntry> entries;
  TRY_VOID(visit_all_entries<F>(group, call, directory, child, xdata,
                                [&](DirEntry& entry) { entries.push_back(std::move(entry)); }));
  return entries;
}

}  // namespace

Result<Void> visit_entries_on(ChildGroup& group, Call& call, const InodePtr& directory,
                              std::size_t child, const std::function<void(DirEntry&)>& visit) {
  return visit_all_entries<Readdirp>(group, call, directory, child, {}, visit);
}

Result<std::vector<DirEntry>> entries_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                         std::size_t child, const Dict& xdata) {
  return read_all_entries<Readdir>(group, call, directory, child, xdata);
}

Result<std::vector<std::string>> names_on(ChildGroup& group, Call& call, const InodePtr& directory,
                                          std::size_t child) {
  TRY(std::vector<DirEntry> entries, entries_on(group, call, directory, child, {}));
  std::vector<std::string> names;
  names.reserve(entries.size());
  for (DirEntry& entry : entries) names.push_back(std::move(entry.name));
  // Each file system has its own order, and heal must not depend on it.
  std::ranges::sort(names);
  return names;
}

Result<std::vector<std::string>> names_of_file_on(ChildGroup& group, Call& call,
                                                  const InodePtr& directory, std::size_t child,
                                                  const Gfid& file) {
  TRY(std::vector<DirEntry> entries, read_all_entries<Readdirp>(group, call, directory, child, {}));
  std::vector<std::string> names;
  for (DirEntry& entry : entries)
    if (entry.stat.gfid == file) names.push_back(std::move(entry.name));
  std::ranges::sort(names);
  return names;
}

bool have_same_digest(ChildGroup& group, Call& call, const InodePtr& directory, ChildSet children,
                      listing_keys::Digest digest) {
  if (children.size() < 2) return true;
  // A brick that does not know the key returns the entries that fit, so the size is small.
  Readdir ask{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY), .size = 256};
  ask.xdata.set_int(listing_keys::digest, static_cast<std::int64_t>(digest));
  const Answers<Readdir> answers = group.wind_all(children, call, ask);
  std::set<std::int64_t> digests;
  for (const std::size_t child : succeeded(answers))
    if (const auto one = (*answers[child])->xdata.get_int(listing_keys::digest))
      digests.insert(*one);
  return digests.size() < 2;
}

Result<std::vector<DifferingEntry>> differing_entries(ChildGroup& group, Call& call,
                                                      const InodePtr& directory, ChildSet children,
                                                      listing_keys::Digest digest) {
  struct Seen {
    ChildSet having;
    std::uint64_t size = 0;
    bool differs_in_size = false;
  };
  std::map<std::string, Seen> seen;
  ChildSet listed;
  const auto list = [&](std::size_t child) -> Result<Void> {
    TRY(std::vector<DirEntry> entries,
        digest == listing_keys::Digest::names
            ? read_all_entries<Readdir>(group, call, directory, child, {})
            : read_all_entries<Readdirp>(group, call, directory, child, {}));
    listed.add(child);
    for (DirEntry& entry : entries) {
      if (is_private(*directory, entry.name)) continue;
      const std::uint64_t size = entry.stat.is_regular() ? entry.stat.size : 0;
      Seen& one = seen[std::move(entry.name)];
      one.differs_in_size |= !one.having.empty() && one.size != size;
      one.size = size;
      one.having.add(child);
    }
    return Void{};
  };
  for (const Result<Void>& outcome : parallel(children, list))
    if (!outcome && !is_child_failure(outcome.error().code))
      return std::unexpected(outcome.error());
  std::vector<DifferingEntry> differing;
  for (const auto& [name, one] : seen)
    if (one.having != listed || one.differs_in_size)
      differing.push_back({.name = name, .lacking = listed - one.having});
  return differing;
}

Result<Loc> location_of_directory(ChildGroup& group, Call& call, std::size_t child,
                                  const InodePtr& directory) {
  constexpr KeyName ancestry{"glusterfs.ancestry.dentry"};
  Readdirp ask{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY), .size = 65536};
  ask.xdata.set_int(ancestry, 1);
  TRY(const Readdirp::Reply way, group.wind(child, call, ask));
  // The entries lead from the root to the directory itself.
  const std::vector<DirEntry>& steps = way.entries;
  if (steps.size() < 2 || steps.back().stat.gfid != directory->gfid())
    return group.raise(Errno::noent);
  return Loc::of(group.inodes().intern(steps[steps.size() - 2].stat), steps.back().name, directory);
}

bool is_private(const Inode& directory, std::string_view entry) {
  const ReservedName* const reserved = directory.is_root() ? find_reserved_name(entry) : nullptr;
  return reserved != nullptr && reserved->is_private_to_brick;
}

}  // namespace ashlar::cluster
