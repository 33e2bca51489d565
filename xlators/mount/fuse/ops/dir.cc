// Operations on open directories: opendir, readdir, readdirplus, fsyncdir, releasedir.
#include <fcntl.h>

#include "protocol/names/reserved_names.h"
#include "xlators/mount/fuse/request.h"

namespace ashlar::fuse {
namespace {

Result<Void> opendir(Request& request, fuse_ino_t id, fuse_file_info* info) {
  if (const Node* node = request.bridge().nodes_.find(id);
      node && node->kind == Node::Kind::aux_gfid_dir)
    return fail(Errno::perm);
  TRY(InodePtr inode, request.inode(id));
  Opendir op{.loc = Loc::of(std::move(inode))};
  Result<Opendir::Reply> reply = request.send(op);
  if (is_gone(reply)) return std::unexpected(request.gone_error(id, std::move(reply).error()));
  if (!reply) return std::unexpected(std::move(reply).error());
  info->fh = request.bridge().add_handle(id, std::move(reply->fd), true, request.graph()).id;
  request.opened(*info);
  return Void{};
}

std::uint64_t ino_of(const DirEntry& entry) {
  return entry.d_ino != 0 ? entry.d_ino : entry.stat.ino;
}

std::uint64_t shown_ino(const Request& request, const DirEntry& entry) {
  const std::uint64_t ino = ino_of(entry);
  return request.options().enable_ino32 ? (ino ^ ino >> 32) & 0xffffffff : ino;
}

mode_t mode_of(const DirEntry& entry) {
  return entry.d_type != 0 ? static_cast<mode_t>(entry.d_type) << 12 : entry.stat.mode & S_IFMT;
}

/// Always uses READDIRP: with READDIR a brick reports the inode numbers of its own file system.
Result<Listing::Batch> read_batch(Listing& listing, Graph& graph, Call& call, const FdPtr& fd,
                                  std::uint64_t offset, std::size_t size) {
  const Nanos asked = graph.lane().now();
  Readdirp op{.fd = fd, .offset = offset, .size = static_cast<std::uint32_t>(size)};
  TRY(Readdir::Reply reply,
      listing.offsets.read(graph, op, [&] { return graph.top().fop(call, op); }));
  return Listing::Batch{.entries = std::move(reply.entries),
                        .offset = offset,
                        .at_end = reply.at_end,
                        .asked = asked,
                        .graph = &graph};
}

/// Whether the rest of a buffered batch is still valid for a request at `offset`.
bool serves(const Request& request, const Listing::Batch& batch, std::uint64_t offset,
            const Gfid& directory) {
  return batch.offset == offset && (!batch.is_used_up() || batch.at_end) &&
         batch.graph == &request.graph() && request.began() - batch.asked <= Listing::age_max &&
         batch.asked > request.bridge().cache_.locked_at() &&
         request.bridge().is_unchanged_since(directory, batch.asked);
}

/// Gives the listing the entries from `offset`, unless it has them buffered. Suspends.
Result<Void> fill_batch(Request& request, Listing& listing, const FdPtr& fd, std::uint64_t offset,
                        std::size_t size) {
  listing.was_read.wait_until([&] { return !listing.is_reading; });
  if (listing.batch && listing.reads_ahead && offset != 0) {
    if (serves(request, *listing.batch, offset, fd->gfid())) return Void{};
    // Stop reading ahead if the batch became outdated, but not if the kernel only seeked.
    listing.reads_ahead = listing.batch->offset != offset;
  }
  if (listing.reads_ahead) size = std::max(size, Listing::bytes_min);
  listing.batch.reset();
  TRY(listing.batch, read_batch(listing, request.graph(), request.call(), fd, offset, size));
  return Void{};
}

/// Returns the handle's listing, with the entries from `offset`. Suspends.
Result<std::shared_ptr<Listing>> entries_from(Request& request, fuse_file_info* info,
                                              std::uint64_t offset, std::size_t size) {
  TRY_VOID(request.fd(info));  // The handle exists, and is not broken.
  Handle& handle = *request.bridge().find_handle(info->fh);
  if (!handle.listing && offset != 0) request.bridge().listings_.resume(handle, offset);
  TRY(const FdPtr fd, request.fd(info));
  if (!handle.listing) {
    handle.listing = std::make_shared<Listing>();
    handle.listing->reads_ahead = request.options().attribute_timeout_s > 0;
    handle.listing->directory = fd->gfid();
  }
  std::shared_ptr<Listing> listing = handle.listing;
  listing->has_request = true;
  const Result<Void> filled = fill_batch(request, *listing, fd, offset, size);
  listing->has_request = false;
  if ((!filled || listing->batch->is_used_up()) &&
      request.bridge().name_searches_.end_at_last_entry(request.thread(), fd->gfid()))
    return fail(Errno::nomem);
  TRY_VOID(filled);
  listing->replied_at = request.graph().lane().now();
  return listing;
}

/// Reads the next batch in the background while the kernel processes the current one.
void read_ahead(Request& request, const FdPtr& fd, const std::shared_ptr<Listing>& listing,
                std::size_t size) {
  if (!listing->reads_ahead || !listing->batch->is_used_up() || listing->batch->at_end) return;
  listing->is_reading = true;
  request.spawn_background([listing, fd, size = std::max(size, Listing::bytes_min),
                            offset = listing->batch->offset, call = request.call(),
                            graph = &request.graph()]() mutable {
    Result<Listing::Batch> read = read_batch(*listing, *graph, call, fd, offset, size);
    listing->batch.reset();
    if (read)
      listing->batch = std::move(*read);  // on failure, the kernel's own request reports the error
    listing->is_reading = false;
    listing->was_read.notify_all();
  });
}

/// Fills a reply with as many entries as fit. `add` writes one entry if there is room, and returns
/// the size that it needs.
template <class Add>
std::string take_entries(Request& request, Listing& listing, std::size_t size, Add add) {
  Listing::Batch& batch = *listing.batch;
  listing.positions.clear();
  if (!batch.is_used_up()) listing.positions.push_back(batch.offset);
  std::string space(size, '\0');
  std::size_t used = 0;
  while (!batch.is_used_up()) {
    const DirEntry& entry = batch.entries[batch.next];
    const std::size_t needed = add(entry, space.data() + used, size - used);
    if (needed > size - used) break;
    used += needed;
    request.bridge().name_searches_.listed(request.thread(), ino_of(entry), entry.name);
    batch.offset = entry.d_off;
    listing.positions.push_back(entry.d_off);
    ++batch.next;
  }
  space.resize(used);
  return space;
}

Result<Void> readdir(Request& request, fuse_ino_t, std::size_t size, off_t offset,
                     fuse_file_info* info) {
  TRY(const std::shared_ptr<Listing> listing,
      entries_from(request, info, static_cast<std::uint64_t>(offset), size));
  const std::string text = take_entries(
      request, *listing, size, [&](const DirEntry& entry, char* room, std::size_t left) {
        struct stat attributes{};
        attributes.st_ino = shown_ino(request, entry);
        attributes.st_mode = mode_of(entry);
        return fuse_add_direntry(request.raw(), room, left, entry.name.c_str(), &attributes,
                                 static_cast<off_t>(entry.d_off));
      });
  request.bytes(text);
  if (Result<FdPtr> fd = request.fd(info)) read_ahead(request, *fd, listing, size);
  return Void{};
}

/// Returns the READDIRPLUS data of one entry. A nodeid of 0 gives the kernel only the name.
fuse_entry_param plus_of(Request& request, fuse_ino_t directory, const DirEntry& entry,
                         Nanos asked) {
  if (!is_dot(entry.name) && entry.stat.is_valid() &&
      request.bridge().is_unchanged_since(entry.stat.gfid, asked)) {
    // Valid attributes never fail to enter.
    if (auto entered = request.enter(entry.stat, directory, entry.name)) return *entered;
  }
  fuse_entry_param name_only{};
  name_only.attr.st_ino = shown_ino(request, entry);
  name_only.attr.st_mode = mode_of(entry);
  return name_only;
}

Result<Void> readdirplus(Request& request, fuse_ino_t id, std::size_t size, off_t offset,
                         fuse_file_info* info) {
  TRY(const std::shared_ptr<Listing> listing,
      entries_from(request, info, static_cast<std::uint64_t>(offset), size));
  Listing::Batch& batch = *listing->batch;
  request.set_asked_at(batch.asked);
  NodeTable& nodes = request.bridge().nodes_;
  std::vector<fuse_ino_t> entered;
  const std::string text = take_entries(
      request, *listing, size, [&](const DirEntry& entry, char* room, std::size_t left) {
        const std::size_t needed =
            fuse_add_direntry_plus(request.raw(), nullptr, 0, entry.name.c_str(), nullptr, 0);
        if (needed > left) return needed;
        const fuse_entry_param plus = plus_of(request, id, entry, batch.asked);
        fuse_add_direntry_plus(request.raw(), room, left, entry.name.c_str(), &plus,
                               static_cast<off_t>(entry.d_off));
        if (plus.ino != 0) entered.push_back(plus.ino);
        return needed;
      });
  request.with([&](fuse_req_t raw) {
    if (fuse_reply_buf(raw, text.data(), text.size()) != 0)
      for (const fuse_ino_t node : entered) nodes.forget(node, 1);
  });
  for (std::size_t i = 0; i < entered.size(); ++i) request.bridge().trim_nodes();
  if (Result<FdPtr> fd = request.fd(info)) read_ahead(request, *fd, listing, size);
  return Void{};
}

Result<Void> fsyncdir(Request& request, fuse_ino_t, int datasync, fuse_file_info* info) {
  TRY(FdPtr fd, request.fd(info));
  const Gfid directory = fd->gfid();
  Fsyncdir op{.fd = std::move(fd), .datasync = datasync != 0};
  TRY_VOID(request.send(op));
  TRY_VOID(request.bridge().sync_errors_.take_for_directory(directory));
  request.done();
  return Void{};
}

Result<Void> releasedir(Request& request, fuse_ino_t, fuse_file_info* info) {
  request.done();  // first, as for a file
  if (const Handle* handle = request.bridge().find_handle(info->fh))
    request.bridge().listings_.keep(*handle);
  request.bridge().drop_handle(info->fh);
  return Void{};
}

}  // namespace

void add_dir_operations(fuse_lowlevel_ops& ops, bool use_readdirp) {
  ops.opendir = operation<&opendir>;
  ops.readdir = operation<&readdir>;
  if (use_readdirp) ops.readdirplus = operation<&readdirplus>;
  ops.fsyncdir = operation<&fsyncdir>;
  ops.releasedir = operation<&releasedir>;
}

}  // namespace ashlar::fuse
