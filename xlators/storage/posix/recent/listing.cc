// Lists the objects that changed after a checkpoint, from the index of recent changes: those that
// have an entry, and the recently changed children of the directories that have one.
#include <algorithm>
#include <mutex>
#include <span>

#include "core/runtime/reached.h"
#include "protocol/brick/handle_walk.h"
#include "protocol/recovery/requests.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {
namespace {

struct ReachedObject {
  Gfid gfid;
  SharedFd directory;  ///< Null for other objects.
};

/// Adds the objects that their handles do not lead to to `unreached`. Blocks.
Result<std::vector<ReachedObject>> reach_objects(const Brick& brick, std::span<const Gfid> gfids,
                                                 std::vector<Gfid>& unreached) {
  std::vector<ReachedObject> objects;
  for (const Gfid& gfid : gfids) {
    struct stat st{};
    Errno code = brick.handle(gfid).stat(st);
    Result<SharedFd> directory = SharedFd();
    if (code == Errno::ok && is_directory_handle(st)) directory = brick.open_directory(gfid);
    if (!directory) code = directory.error().code;
    if (is_storage_error(code)) return brick.fail(code, "cannot examine " + gfid.text());
    if (code == Errno::ok)
      objects.push_back({gfid, *std::move(directory)});
    else
      unreached.push_back(gfid);
  }
  return objects;
}

/// Adds the children with a ctime of `since_s` or later to `changed`. Returns the names of the
/// subdirectories whose handles do not lead to them, as an interrupted rename leaves one. Blocks.
Result<std::vector<std::string>> find_changed_children(const Brick& brick,
                                                       const ReachedObject& parent,
                                                       std::int64_t since_s,
                                                       std::vector<Gfid>& changed) {
  const int at = parent.directory->get();
  const OpenDir stream = open_dir_stream(".", at);
  std::vector<std::pair<ino_t, std::string>> entries;
  if (stream)
    for (errno = 0; const dirent* entry = ::readdir(stream.get()); errno = 0)
      entries.emplace_back(entry->d_ino, entry->d_name);
  if (errno != 0 && errno != ENOENT)
    return brick.fail(last_errno(), "cannot list " + parent.gfid.text());
  std::ranges::sort(entries);  // the order of the disk
  std::vector<std::string> without_handle;
  for (const auto& [ino, name] : entries) {
    if (name == "." || name == ".." || (parent.gfid.is_root() && name == names::private_dir))
      continue;
    const Node node = Node::of_name(at, name);
    struct stat st{};
    const Errno found = node.stat(st);
    if (found == Errno::ok && st.st_ctime < since_s && !S_ISDIR(st.st_mode)) continue;
    const Result<Gfid> gfid = found == Errno::ok ? read_gfid(node) : fail(found);
    if (!gfid && (gfid.error() == Errno::noent || gfid.error() == Errno::nodata)) continue;
    if (!gfid) return brick.fail(gfid.error().code, "cannot examine " + name);
    if (st.st_ctime >= since_s) changed.push_back(*gfid);
    if (!S_ISDIR(st.st_mode)) continue;
    const Result<EntryLocation> place = brick.directory_location(*gfid);
    if (!place || place->parent != parent.gfid || place->name != name)
      without_handle.push_back(name);
  }
  return without_handle;
}

}  // namespace

/// Adds `gfids` and their changed children to `changed`, and returns those that it cannot reach.
/// Suspends.
Result<std::vector<Gfid>> Posix::expand_recent(std::span<const Gfid> gfids, std::int64_t since_s,
                                               bool pauses_changes, std::vector<Gfid>& changed) {
  constexpr std::size_t batch_max = 256;
  std::vector<Gfid> unreached;
  for (std::size_t first = 0; first < gfids.size(); first += batch_max) {
    if (this_fiber::stopping()) return raise(Errno::canceled);
    const auto batch = gfids.subspan(first, std::min(batch_max, gfids.size() - first));
    if (pauses_changes) changes_.close();
    const Result<std::vector<ReachedObject>> objects =
        offload([&] { return reach_objects(*brick_, batch, unreached); });
    if (pauses_changes) changes_.open();
    if (!objects) return std::unexpected(objects.error());
    for (const ReachedObject& object : *objects) {
      changed.push_back(object.gfid);
      if (!object.directory) continue;
      const auto find = [&] { return find_changed_children(*brick_, object, since_s, changed); };
      TRY(const std::vector<std::string> without_handle, offload(find, Priority::low));
      Call call{.pid = pids::translator};
      for (const std::string& entry : without_handle)
        repair_handle(call, Loc::of(inodes().intern(object.gfid, S_IFDIR), entry));
    }
  }
  return unreached;
}

/// Returns sorted gfids. Suspends.
Result<std::vector<Gfid>> Posix::find_recent(std::int64_t since_s) {
  // An overwrite with an undo log may have lost its entry. The removal of the log makes a new one.
  const std::vector<Gfid> logged = brick_->undo_logs().files();
  TRY(std::vector<Gfid> left, recent_->read(since_s));
  left.insert(left.end(), logged.begin(), logged.end());
  std::vector<Gfid> changed;
  TRY(left, expand_recent(left, since_s, false, changed));
  // Most of the others have been removed. But a rename hides all directories below it for a moment,
  // and a handle that has just been repaired uncovers them.
  for (std::size_t before = 0; !left.empty() && left.size() != before;) {
    before = left.size();
    TRY(left, expand_recent(left, since_s, true, changed));
  }
  // A new file may have moved into a directory that was listed already.
  changes_.close();
  changed.insert(changed.end(), moved_while_listing_->begin(), moved_while_listing_->end());
  changes_.open();
  offload([&] {
    std::ranges::sort(changed);
    changed.erase(std::ranges::unique(changed).begin(), changed.end());
  });
  return changed;
}

/// The first page makes the whole list, and the others are cut from it.
Result<Ipc::Reply> Posix::list_recent(const Dict& request) {
  constexpr std::size_t page_gfids = 1024;
  // The time in the requests of one comparison varies by a few seconds.
  constexpr std::int64_t slack_s = 5;
  const std::int64_t since_s = request.get_int(recovery_keys::since).value_or(0);
  const std::int64_t cursor = request.get_int(recovery_keys::cursor).value_or(0);
  const std::lock_guard turn(listing_recent_);
  if (cursor == 0 || !recent_list_ || recent_list_->since_s > since_s) {
    recent_list_.reset();
    moved_while_listing_.emplace();
    Result<std::vector<Gfid>> found = find_recent(since_s - slack_s);
    moved_while_listing_.reset();
    if (!found) return std::unexpected(found.error());
    reached("brick: the index of recent changes replaces a scan");
    log_.info("the index of recent changes yields {} objects to compare", found->size());
    recent_list_ = RecentList{.since_s = since_s - slack_s, .gfids = *std::move(found)};
  }
  const std::vector<Gfid>& gfids = recent_list_->gfids;
  auto next = std::ranges::lower_bound(gfids, cursor, {}, [](const Gfid& gfid) {
    return std::int64_t{HandleWalk::position_of(gfid)};
  });
  std::string page;
  for (; next != gfids.end(); ++next) {
    if (page.size() >= page_gfids * sizeof(Gfid) &&
        HandleWalk::position_of(*next) != HandleWalk::position_of(*std::prev(next)))
      break;
    page.append(next->bytes.begin(), next->bytes.end());
  }
  Ipc::Reply reply;
  reply.xdata.set_bytes(recovery_keys::changed_objects, std::move(page));
  if (next == gfids.end())
    recent_list_.reset();
  else
    reply.xdata.set_int(recovery_keys::cursor, HandleWalk::position_of(*next));
  return reply;
}

std::optional<Result<Ipc::Reply>> Posix::serve_recent(const Ipc& op) {
  if (op.op == recovery_keys::list_recent_ipc) return list_recent(op.xdata);
  if (op.op == recovery_keys::set_epochs_ipc) return set_write_epochs(op.xdata);
  if (op.op == recovery_keys::sync_fragments_ipc) return sync_written_fragments();
  if (op.op == recovery_keys::begin_period_ipc) {
    recent_->begin_period();
    has_begun_period_ = true;
    changed_files_.begin_checkpoint();
  } else if (op.op == recovery_keys::trim_recent_ipc) {
    if (!listing_recent_.is_locked()) recent_list_.reset();
    if (!nursery_.is_closing() && !brick_->checksums().epochs().awaits_index())
      nursery_.spawn([this] { recent_->trim(); });
  } else {
    return std::nullopt;
  }
  return Ipc::Reply{};
}

}  // namespace ashlar::posix
