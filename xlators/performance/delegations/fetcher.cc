// Fetches attributes, xattrs, contents and listings through the cluster translators.
#include "fetcher.h"

#include <dirent.h>
#include <fcntl.h>

#include <algorithm>
#include <climits>
#include <iterator>
#include <span>
#include <unordered_set>
#include <utility>

#include "protocol/caller_flags.h"
#include "protocol/cluster/attached_acquire.h"
#include "protocol/delegation.h"

namespace ashlar::delegation {
namespace {

/// Larger contents are read, because a lookup may get them from every replica.
constexpr std::uint64_t lookup_content_max = 64 << 10;

void request_xattrs(Dict& xdata) {
  xdata.set_int(xattrs_key, 1);
  xdata.set_int(keys::mdata, 1);
}

/// The cluster translators ask only one brick if nothing needs heal. They have seen the state of
/// the heal indices with the grant.
Lookup lookup_for_cache(Loc loc) {
  Lookup op{.loc = std::move(loc)};
  op.xdata.set_int(lookup_keys::may_be_old, 1);
  return op;
}

bool has_attributes(const Object* object) {
  return object && object->stat.is_valid() && object->xattr_state != Object::Xattrs::unknown;
}

/// Whether the lookup that came with a listing can replace an ordinary one. The root of a
/// subdirectory mount has another gfid on the bricks.
bool is_complete(const Lookup::Reply& found, const Fd& directory) {
  return found.stat.gfid == directory.gfid() && found.xdata.contains(xattrs_key) &&
         found.xdata.contains(keys::mdata);
}

}  // namespace

Result<Lookup::Reply> Fetcher::look_up(Call& call, Lookup& op) {
  TRY_VOID(log_.wait_for(touched_by(op)));
  const Tick sent = cache_.activity.now();
  Lookup request = op;
  request_xattrs(request.xdata);
  TRY(Lookup::Reply reply, self_.next(call, request));
  if (!is_cacheable(reply.xdata)) return reply;
  if (Object* object = cache_.fillable(reply.stat.gfid, sent)) {
    cache_.set_stat(*object, reply.stat);
    cache_.set_xattrs(*object, reply.xdata);
    const auto content = reply.xdata.get_bytes(keys::content);
    if (content && content->size() == reply.stat.size && !object->content && !object->linked)
      cache_.set_content(*object, reply.stat.gfid, std::string(*content));
  }
  return reply;
}

void Fetcher::fetch_attributes(const Gfid& gfid) {
  const Object* object = cache_.object(gfid);
  if (!object || object->linked || cache_.activity.is_changing(object_key(gfid))) return;
  if (has_attributes(object)) return;
  Call call = caller_flags::for_housekeeping();
  Lookup op = lookup_for_cache(Loc::of(self_.inodes().intern(gfid, object->type)));
  (void)look_up(call, op);
}

void Fetcher::read_content(const Gfid& gfid, std::uint64_t size) {
  if (!log_.wait_for(gfid)) return;
  const Tick sent = cache_.activity.now();
  Call call = caller_flags::for_housekeeping();
  Read op{.fd = Fd::anonymous(self_.inodes().intern(gfid, S_IFREG), O_RDONLY),
          .size = static_cast<std::uint32_t>(size)};
  const Result<Read::Reply> reply = self_.next(call, op);
  Object* object = cache_.fillable(gfid, sent);
  if (reply && object && reply->data.size() == size && is_cacheable(reply->xdata))
    cache_.set_content(*object, gfid, reply->data.to_string());
}

void Fetcher::fetch_content(const Gfid& gfid, const std::string& name, bool is_prefetch) {
  Object* object = nullptr;
  const auto is_missing = [&] {
    object = cache_.stable_object(gfid);
    return object && !object->content && object->stat.size <= file_bytes_max;
  };
  while (is_missing() && object->is_fetching)
    if (is_prefetch || fetched_.wait() == Wake::canceled) return;
  if (!is_missing()) return;
  object->is_fetching = true;
  if (object->stat.size <= lookup_content_max) {
    const InodePtr inode = self_.inodes().intern(gfid, S_IFREG);
    Call call = caller_flags::for_housekeeping();
    // The name may have been removed since the prefetcher chose the file.
    const bool is_named = !name.empty() && !object->parent.is_null();
    Lookup op = lookup_for_cache(
        !is_named ? Loc::of(inode)
                  : Loc::of(self_.inodes().intern(object->parent, S_IFDIR), name, inode));
    op.xdata.set_uint(keys::content, lookup_content_max);
    (void)look_up(call, op);  // if it fails or brings no content, the read below is tried
  }
  if (is_missing()) read_content(gfid, object->stat.size);
  object = cache_.object(gfid);
  if (object) object->is_fetching = false;
  if (object && object->content && is_prefetch) cache_.set_unread(*object->content);
  fetched_.notify_all();
}

void Fetcher::fetch_target(const Gfid& gfid) {
  if (!log_.wait_for(gfid)) return;
  const Tick sent = cache_.activity.now();
  Call call = caller_flags::for_housekeeping();
  Readlink op{.loc = Loc::of(self_.inodes().intern(gfid, S_IFLNK)), .size = PATH_MAX};
  Result<Readlink::Reply> reply = self_.next(call, op);
  Object* object = cache_.fillable(gfid, sent);
  if (reply && object && reply->path.size() < op.size)
    cache_.set_content(*object, gfid, std::move(reply->path));
}

/// An entry that has vanished loses its name.
Result<Void> Fetcher::complete_entry(const InodePtr& directory, DirEntry& entry) {
  Call call = caller_flags::for_housekeeping();
  Lookup op = lookup_for_cache(Loc::of(directory, entry.name));
  request_xattrs(op.xdata);
  Result<Lookup::Reply> reply = self_.next(call, op);
  if (!reply && reply.error() != Errno::noent) return std::unexpected(std::move(reply).error());
  if (!reply) {
    entry.name.clear();
    return Void{};
  }
  entry.stat = reply->stat;
  entry.dict = std::move(reply->xdata);
  entry.d_ino = entry.stat.ino;
  entry.d_type = IFTODT(entry.stat.mode);
  return Void{};
}

/// The cluster translators list some entries without attributes, in particular directories.
Result<Void> Fetcher::complete_entries(const InodePtr& directory, std::vector<DirEntry>& entries) {
  constexpr std::size_t lookups_max = 64;
  std::vector<DirEntry*> bare;
  for (DirEntry& entry : entries) {
    if (is_dot(entry.name) || entry.stat.is_valid()) continue;
    entry.stat = {.gfid = cache_.find_name(Loc::of(directory, entry.name))};
    if (!cache_.stable_object(entry.stat.gfid)) bare.push_back(&entry);
  }
  for (std::span rest(bare); !rest.empty();) {
    const std::span batch = rest.first(std::min(rest.size(), lookups_max));
    rest = rest.subspan(batch.size());
    for (Result<Void>& outcome :
         parallel(batch, [&](DirEntry* entry) { return complete_entry(directory, *entry); }))
      TRY_VOID(std::move(outcome));
  }
  std::erase_if(entries, [](const DirEntry& entry) { return entry.name.empty(); });
  return Void{};
}

Result<Void> Fetcher::append_pages(const Readdirp& first, std::size_t limit,
                                   const std::function<bool()>& is_refused, Pages& pages) {
  Call call = caller_flags::for_housekeeping();
  std::vector<DirEntry>& entries = *pages.entries;
  for (bool at_end = false; !at_end;) {
    Readdirp read = first;
    read.offset = entries.empty() ? 0 : entries.back().d_off;
    TRY(Readdirp::Reply page, self_.next(call, read));
    if (is_refused && is_refused()) return fail(Errno::again, {}, "a brick has refused it");
    if (auto found = attached::lookup_reply_in(page.xdata); found && is_complete(*found, *first.fd))
      pages.directory = std::move(found);
    at_end = page.at_end || page.entries.empty();
    std::ranges::move(page.entries, std::back_inserter(entries));
    if (entries.size() > limit) return fail(Errno::again, {}, "it has too many entries");
    if (entries.size() > unlisted_entries_max && !pages.turn)
      pages.turn = std::unique_lock(long_listing_);
  }
  return Void{};
}

Fetcher::Pages Fetcher::read_pages(const Gfid& directory, std::size_t limit, const Dict& acquire,
                                   const std::function<bool()>& is_refused) {
  Result<Void> outcome = log_.wait_for(directory);
  Pages pages{.sent = cache_.activity.now(), .entries = std::vector<DirEntry>(), .directory = {}};
  // To open and release the directory would take a round trip, and two requests to every brick.
  const InodePtr inode = self_.inodes().intern(directory, S_IFDIR);
  Readdirp read{.fd = Fd::anonymous(inode, O_RDONLY | O_DIRECTORY), .size = 128 * 1024};
  request_xattrs(read.xdata);
  read.xdata.set_int(listing_keys::must_agree, 1);
  attached::Request request{.acquire = acquire, .lookup = {}};
  if (!acquire.empty() && !has_attributes(cache_.object(directory))) request_xattrs(request.lookup);
  request.add_to(read.xdata);
  if (outcome) outcome = append_pages(read, limit, is_refused, pages);
  if (outcome) return pages;
  return {.sent = pages.sent,
          .entries = std::unexpected(std::move(outcome).error()),
          .directory = std::move(pages.directory)};
}

Result<std::vector<DirEntry>> Fetcher::complete(const Gfid& directory, Pages pages) {
  TRY(std::vector<DirEntry> entries, std::move(pages.entries));
  std::unordered_set<std::string_view> names;
  for (const DirEntry& entry : entries)
    if (!names.insert(entry.name).second) return fail(Errno::again, {}, "a name is listed twice");
  TRY_VOID(complete_entries(self_.inodes().intern(directory, S_IFDIR), entries));
  return entries;
}

}  // namespace ashlar::delegation
