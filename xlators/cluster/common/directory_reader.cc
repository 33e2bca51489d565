// Lists a directory from one child, and fails over to another in the middle of a listing.
#include "xlators/cluster/common/directory_reader.h"

#include <algorithm>
#include <unordered_set>

namespace ashlar::cluster {

template <class F>
Result<Readdir::Reply> DirectoryReader::list(Call& call, F& op) {
  if (!op.fd) return group_.raise(Errno::badf);
  const FdPtr keep = op.fd;
  // A listing through an anonymous fd must stay on its child too.
  if (op.fd->is_anonymous()) op.fd->slots().template get_or_make<OpenFd>(group_.index());
  OpenFd* open = group_.open_fd(*op.fd);
  if (op.offset == 0 || !open || open->listed.empty()) return restart_listing(call, op, {});
  if (!may_list()) return group_.raise(Errno::notconn);
  // Translators above drop entries, and the kernel drops those that do not fit. The reader may
  // therefore continue from an entry before the last one.
  const auto is_here = [&](const OpenFd::ListedEntry& one) { return one.offset == op.offset; };
  const auto last = std::find_if(open->listed.rbegin(), open->listed.rend(), is_here);
  const bool can_resume = last != open->listed.rend();
  if (can_resume) open->listed.erase(last.base(), open->listed.end());
  const std::size_t child = open->listed.back().child;
  Result<Readdir::Reply> reply = group_.wind(child, call, op);
  if (reply) {
    record_entries(*op.fd, call, child, reply->entries);
    return reply;
  }
  if (!is_child_failure(reply.error().code) || !can_resume) return reply;
  invalidate_listings(*op.fd->inode());
  return restart_listing(call, op, ChildSet::of(child));
}

/// Starts a listing on a child that is not in `tried`. When it resumes an interrupted listing, it
/// skips the entries that were already returned.
/// cost  1 round trip, and 1 for each batch without new entries. Suspends.
template <class F>
Result<Readdir::Reply> DirectoryReader::restart_listing(Call& call, const F& op, ChildSet tried) {
  const InodePtr directory = op.fd->inode();
  const bool resumes = !tried.empty();
  if (OpenFd* open = group_.open_fd(*op.fd); open && !resumes) open->listed.clear();
  Error last(Errno::notconn);
  for (;;) {
    TRY(ChildSet good, good_listings(call, directory));
    good -= tried;
    if (good.empty()) return std::unexpected(std::move(last));
    const std::size_t child = choose_listing(good, *directory);
    F part = op;
    part.offset = resumes ? 0 : op.offset;
    Result<Readdir::Reply> reply = group_.wind(child, call, part);
    while (reply && resumes && !reply->entries.empty()) {
      part.offset = reply->entries.back().d_off;
      drop_listed(*op.fd, reply->entries);
      if (!reply->entries.empty() || reply->at_end) break;
      reply = group_.wind(child, call, part);
    }
    if (reply) {
      record_entries(*op.fd, call, child, reply->entries);
      return reply;
    }
    if (!resumes && op.offset != 0) return reply;
    last = std::move(reply.error());
    tried.add(child);
    invalidate_listings(*directory);
  }
}

void DirectoryReader::drop_listed(Fd& fd, std::vector<DirEntry>& entries) const {
  std::unordered_set<std::size_t> names;
  for (const OpenFd::ListedEntry& one : group_.open_fd(fd)->listed) names.insert(one.name);
  std::erase_if(entries, [&](const DirEntry& entry) {
    return names.contains(std::hash<std::string>()(entry.name));
  });
}

/// Records the entries as returned, and then filters them for the caller.
void DirectoryReader::record_entries(Fd& fd, const Call& call, std::size_t child,
                                     std::vector<DirEntry>& entries) {
  if (OpenFd* open = group_.open_fd(fd))
    for (const DirEntry& entry : entries)
      open->listed.push_back({.offset = entry.d_off,
                              .name = std::hash<std::string>()(entry.name),
                              .child = static_cast<std::uint32_t>(child)});
  check_listing(*fd.inode(), call, child, entries);
}

template Result<Readdir::Reply> DirectoryReader::list(Call&, Readdir&);
template Result<Readdir::Reply> DirectoryReader::list(Call&, Readdirp&);

}  // namespace ashlar::cluster
