// Finds handles without a name, names without a handle, and records without a file.
#include "xlators/storage/posix/backend/handle_check.h"

#include <dirent.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "protocol/brick/handle_walk.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/check/lost_found.h"
#include "protocol/cluster/shard_directory.h"
#include "xlators/storage/posix/salvage/salvage.h"

namespace ashlar::posix {
namespace {

using fsck::Finding;
using fsck::Kind;
using fsck::Mode;
using fsck::Verdict;

/// What a gfid's handle leads to.
struct Handle {
  enum class State : std::uint8_t { absent, named, nameless, directory, dangling };
  State state = State::absent;
  struct stat st{};
  SharedFd directory;
};

Result<Handle> read_handle(const Brick& brick, const Gfid& gfid) {
  Handle handle;
  const Node node = brick.handle(gfid);
  const Errno code = node.stat(handle.st);
  if (code == Errno::noent) return handle;
  if (code != Errno::ok) return fail(code);
  handle.state = handle.st.st_nlink > 1 ? Handle::State::named : Handle::State::nameless;
  if (!is_directory_handle(handle.st)) return handle;
  // A user's symbolic link without a name has the same link count, but it has a gfid.
  const Result<bool> has_gfid = node.has_xattr(names::gfid);
  if (!has_gfid && has_gfid.error() == Errno::noent) return Handle{};
  if (!has_gfid) return std::unexpected(has_gfid.error());
  if (*has_gfid) return handle;
  Result<SharedFd> opened = brick.open_directory(gfid);
  if (!opened && is_storage_error(opened.error().code)) return std::unexpected(opened.error());
  handle.state = opened ? Handle::State::directory : Handle::State::dangling;
  handle.directory = opened.value_or(nullptr);
  return handle;
}

std::string entry_path(const Brick& brick, const Gfid& parent, std::string_view name) {
  const std::string above = brick.volume_path(parent).value_or(fsck::gfid_path(parent));
  return fmt::format("{}/{}", above == "/" ? "" : above, name);
}

/// A directory entry, and whether the handle of its gfid leads to it.
struct NamedObject {
  struct stat st{};
  Gfid gfid;  ///< Null if it has none.
  bool has_handle = false;
};

/// errors  noent: there is no such name
Result<NamedObject> read_entry(const Brick& brick, int dirfd, const Gfid& parent,
                               const std::string& name) {
  NamedObject object;
  const Node node = Node::of_name(dirfd, name);
  if (const Errno code = node.stat(object.st); code != Errno::ok) return fail(code);
  const Result<Gfid> gfid = read_gfid(node);
  if (!gfid && gfid.error() == Errno::nodata) return object;
  TRY(object.gfid, gfid);
  if (S_ISDIR(object.st.st_mode)) {
    const Result<EntryLocation> place = brick.directory_location(object.gfid);
    if (!place && is_storage_error(place.error().code)) return std::unexpected(place.error());
    object.has_handle = place && place->parent == parent && place->name == name;
    // An earlier release could create a second shard directory, which stays behind empty.
    if (!object.has_handle && object.gfid == shard::directory_gfid)
      object.has_handle = brick.open_directory(object.gfid).has_value();
    return object;
  }
  struct stat handle{};
  const Errno code = brick.handle(object.gfid).stat(handle);
  if (code != Errno::ok && code != Errno::noent) return fail(code);
  object.has_handle = code == Errno::ok && handle.st_ino == object.st.st_ino;
  return object;
}

Result<bool> has_file(const Brick& brick, const Gfid& gfid) {
  for (const Node& node : {brick.handle(gfid), brick.unlinked(gfid)}) {
    struct stat st{};
    const Errno code = node.stat(st);
    if (code == Errno::ok) return true;
    if (code != Errno::noent) return fail(code);
  }
  return false;
}

/// The directories below .glusterfs whose entries belong to the file with their name as its gfid.
constexpr std::array record_directories = {"undo", "last-changes"};

/// The combined size and the latest ctime of a gfid's undo log and change record.
Result<struct stat> stat_records(const Brick& brick, const Gfid& gfid) {
  struct stat all{};
  for (const char* directory : record_directories) {
    struct stat st{};
    const std::string path = fmt::format("{}/{}", directory, gfid.text());
    const Errno code = Node::of_name(brick.private_dir(), path).stat(st);
    if (code == Errno::noent) continue;
    if (code != Errno::ok) return fail(code);
    all.st_size += st.st_size;
    all.st_ctime = std::max(all.st_ctime, st.st_ctime);
    ++all.st_nlink;
  }
  return all;
}

/// One step of the scan.
class HandleScan {
 public:
  HandleScan(const Brick& brick, std::int64_t now_s) : brick_(brick), now_s_(now_s) {}

  fsck::ScanReply run(const fsck::ScanRequest& request) {
    if (request.is_single)
      visit(request);
    else
      walk(request);
    return std::move(reply_);
  }

 private:
  /// A step reads one batch of handles, and so many entries of the directories among them.
  static constexpr std::uint64_t batch_handles = 32768, work_max = 49152;

  /// Returns whether each object is an ordinary file, in the order of the gfids. It reads them in
  /// the order of the disk.
  std::vector<std::pair<Gfid, bool>> read_batch(HandleWalk& walk, const Gfid& first) {
    std::vector<HandleWalk::Handle> handles;
    while (!walk.is_done() && handles.size() < batch_handles)
      if (const Result<Void> listed = walk.append_next(handles); !listed)
        add_problem(".glusterfs", listed.error());
    std::ranges::sort(handles);
    std::vector<std::pair<Gfid, bool>> batch;
    for (const HandleWalk::Handle& handle : handles) {
      if (handle.gfid < first) continue;
      struct stat st{};
      batch.emplace_back(handle.gfid,
                         brick_.handle(handle.gfid).stat(st) == Errno::ok && st.st_nlink > 1);
    }
    std::ranges::sort(batch);
    return batch;
  }

  void walk(const fsck::ScanRequest& from) {
    HandleWalk walk(brick_.path() + "/.glusterfs", from.position);
    for (const auto& [gfid, is_named] : read_batch(walk, from.gfid)) {
      if (is_named) {
        ++reply_.step.objects;
        continue;
      }
      visit({.position = HandleWalk::position_of(gfid),
             .gfid = gfid,
             .offset = gfid == from.gfid ? from.offset : 0});
      if (reply_.next) return;
    }
    if (!walk.is_done()) {
      reply_.next = {.position = walk.cursor()};
      return;
    }
    if (const Result<Void> done = find_records_without_file(); !done)
      add_problem("undo logs and change records", done.error());
  }

  void visit(const fsck::ScanRequest& at) {
    ++work_;
    reply_.step.objects += at.offset == 0;
    const Result<Handle> handle = read_handle(brick_, at.gfid);
    if (!handle) return add_problem(fsck::gfid_path(at.gfid), handle.error());
    if (handle->state == Handle::State::nameless) add(Kind::nameless_file, at.gfid, handle->st);
    if (handle->state == Handle::State::dangling) add(Kind::dangling_handle, at.gfid, handle->st);
    if (handle->state != Handle::State::directory) return;
    recent_directories_[directories_++ % recent_directories_.size()] = handle->directory;
    if (const Errno code = list(at, handle->directory->get()); code != Errno::ok)
      add_problem(fsck::gfid_path(at.gfid), Error(code));
  }

  Errno list(const fsck::ScanRequest& at, int dirfd) {
    const OpenDir stream = open_dir_stream(".", dirfd);
    if (!stream) return errno == ENOENT ? Errno::ok : last_errno();
    if (at.offset != 0) ::seekdir(stream.get(), at.offset);
    for (errno = 0; const dirent* entry = ::readdir(stream.get()); errno = 0) {
      const std::string name = entry->d_name;
      if (name == "." || name == "..") continue;
      if (!has_obvious_handle(dirfd, *entry)) visit_entry(dirfd, at.gfid, name);
      if (++work_ < work_max) continue;
      reply_.next = at;
      reply_.next->offset = entry->d_off;
      return Errno::ok;
    }
    return errno == ENOENT ? Errno::ok : last_errno();
  }

  /// Decides the usual case with two system calls.
  bool has_obvious_handle(int dirfd, const dirent& entry) const {
    if (entry.d_type == DT_DIR) return false;
    const Result<Gfid> gfid = read_gfid(Node::of_name(dirfd, entry.d_name));
    struct stat handle{};
    return gfid && brick_.handle(*gfid).stat(handle) == Errno::ok && handle.st_ino == entry.d_ino;
  }

  void visit_entry(int dirfd, const Gfid& parent, const std::string& name) {
    if (parent.is_root() && (name == root_names::private_dir || name == root_names::landfill))
      return;
    const Result<NamedObject> object = read_entry(brick_, dirfd, parent, name);
    if (object ? object->has_handle : object.error() == Errno::noent) return;
    std::string path = entry_path(brick_, parent, name);
    if (!object) return add_problem(path, object.error());
    // mkfs.ext4 makes /lost+found, and GlusterFS's trash makes directories without a gfid.
    const bool needs_no_gfid = (parent.is_root() && name == fsck::lost_found_name) ||
                               path.starts_with(fmt::format("/{}/", root_names::trash));
    if (object->gfid.is_null() && needs_no_gfid) return;
    fsck::Suspect& suspect = add(Kind::missing_handle, object->gfid, object->st);
    suspect.parent = parent;
    suspect.name = name;
    suspect.path = std::move(path);
  }

  Result<Void> find_records_without_file() {
    const std::vector<Gfid> changed = brick_.changes().all();
    std::set<Gfid> gfids(changed.begin(), changed.end());
    for (const char* directory : record_directories) {
      TRY(const std::vector<std::string> entries, list_directory(directory, brick_.private_dir()));
      for (const std::string& name : entries)
        if (const std::optional<Gfid> gfid = Gfid::parse(name)) gfids.insert(*gfid);
    }
    for (const Gfid& gfid : gfids) {
      TRY(const bool exists, has_file(brick_, gfid));
      if (exists) continue;
      TRY(const struct stat records, stat_records(brick_, gfid));
      add(Kind::leftover, gfid, records);
    }
    return Void{};
  }

  fsck::Suspect& add(Kind kind, const Gfid& gfid, const struct stat& st) {
    return reply_.step.suspects.emplace_back(fsck::Suspect{.kind = kind,
                                                           .gfid = gfid,
                                                           .path = fsck::gfid_path(gfid),
                                                           .is_directory = S_ISDIR(st.st_mode),
                                                           .age_s = now_s_ - st.st_ctime});
  }

  void add_problem(std::string_view object, const Error& error) {
    reply_.step.problems.push_back(fmt::format("{}: {}", object, describe(error)));
  }

  const Brick& brick_;
  const std::int64_t now_s_;
  std::uint64_t work_ = 0;
  /// Gfids come in random order, so these are spread over a deep tree, and shorten the way to the
  /// next directory.
  std::array<SharedFd, 128> recent_directories_;
  std::size_t directories_ = 0;
  fsck::ScanReply reply_;
};

Result<Void> remove_handle_and_records(const Brick& brick, const Gfid& gfid) {
  if (const Errno code = brick.remove_handle(gfid); code != Errno::ok) return fail(code);
  brick.changes().remove(gfid);
  brick.undo_logs().remove(gfid);
  // These two classes know only the files that existed at the start, and those that they wrote.
  for (const char* directory : record_directories) {
    const std::string path = fmt::format("{}/{}", directory, gfid.text());
    if (::unlinkat(brick.private_dir(), path.c_str(), 0) != 0 && errno != ENOENT)
      return fail(last_errno());
  }
  return Void{};
}

/// Removes the handle of a file without a name, if the mode allows that.
Result<bool> remove_nameless(const Brick& brick, const Gfid& gfid, const Handle& handle, Mode mode,
                             bool is_open) {
  TRY(const bool is_empty, is_empty_file(brick.handle(gfid), handle.st));
  if (mode == Mode::report || (mode == Mode::repair && !is_empty)) return false;
  if (is_open) return fail(Errno::busy, {}, "a client has the file open");
  // A restored file has had its time in salvage.
  const Node file = brick.handle(gfid);
  if (file.get_xattr(std::string(fsck::found_as_xattr.text).c_str()).value_or("") !=
      salvage::restored_label)
    TRY_VOID(brick.salvage().keep(file, gfid));
  TRY_VOID(remove_handle_and_records(brick, gfid));
  return true;
}

Result<Verdict> examine_name(const Brick& brick, const fsck::Examination& request, bool is_open,
                             Finding finding) {
  const fsck::Suspect& suspect = request.suspect;
  if (suspect.name.contains('/')) return fail(Errno::inval);
  const Result<SharedFd> parent = brick.open_directory(suspect.parent);
  const Result<NamedObject> object =
      parent ? read_entry(brick, (*parent)->get(), suspect.parent, suspect.name)
             : std::unexpected(parent.error());
  if (!object && is_storage_error(object.error().code)) return std::unexpected(object.error());
  if (!object || object->has_handle || object->gfid != suspect.gfid) return Verdict();
  const bool is_directory = S_ISDIR(object->st.st_mode);
  finding.bytes = is_directory ? 0 : static_cast<std::uint64_t>(object->st.st_size);
  finding.condition = suspect.gfid.is_null() ? "the name has no gfid" : "the name has no handle";
  if (suspect.gfid.is_null()) return finding;
  TRY(const Handle other, read_handle(brick, suspect.gfid));
  if (other.state == Handle::State::named || other.state == Handle::State::directory) {
    finding.remedy = fsck::Remedy::manual;
    finding.condition = "another object has the same gfid; remove trusted.gfid of the copy";
    return finding;
  }
  if (other.state == Handle::State::nameless) {
    finding.remedy = fsck::Remedy::purge;
    finding.condition = "a file without a name has its handle";
    TRY(const bool is_removed, remove_nameless(brick, suspect.gfid, other, request.mode, is_open));
    if (!is_removed) return finding;
  }
  if (request.mode == Mode::report) return finding;
  if (other.state == Handle::State::dangling)
    if (const Errno code = brick.remove_handle(suspect.gfid); code != Errno::ok) return fail(code);
  TRY_VOID(is_directory ? brick.link_directory_handle(suspect.gfid, suspect.parent, suspect.name)
                        : brick.link_handle((*parent)->get(), suspect.name.c_str(), suspect.gfid,
                                            object->st.st_dev, object->st.st_ino));
  return finding.repaired("created the handle");
}

Result<Verdict> examine_records(const Brick& brick, const fsck::Examination& request,
                                Finding finding) {
  const Gfid& gfid = request.suspect.gfid;
  TRY(const bool exists, has_file(brick, gfid));
  TRY(const struct stat records, stat_records(brick, gfid));
  if (exists || (records.st_nlink == 0 && std::ranges::count(brick.changes().all(), gfid) == 0))
    return Verdict();
  finding.bytes = static_cast<std::uint64_t>(records.st_size);
  finding.condition = "an undo log or change record has no file";
  if (request.mode == Mode::report) return finding;
  TRY_VOID(remove_handle_and_records(brick, gfid));
  return finding.repaired("removed");
}

/// Adds what the xattrs of a file say: its names, its retention, and whether it is a linkto file.
Result<Void> add_xattr_facts(const Brick& brick, const Node& node, fsck::Probe& probe) {
  TRY(const std::vector<std::string> xattrs, node.list_xattrs());
  probe.is_linkto &= std::ranges::count(xattrs, names::linkto) > 0;
  for (const std::string& xattr : xattrs) {
    probe.is_retained |= xattr == "trusted.start_time" || xattr == "trusted.reten_state";
    if (!xattr.starts_with(names::gfid2path)) continue;
    const Result<std::string> value = node.get_xattr(xattr.c_str());
    if (!value && value.error() != Errno::nodata) return std::unexpected(value.error());
    if (!value || value->size() <= Gfid::text_length + 1) continue;
    const std::optional<Gfid> parent = Gfid::parse(value->substr(0, Gfid::text_length));
    if (parent) probe.names.push_back({*parent, value->substr(Gfid::text_length + 1)});
  }
  if (!probe.names.empty())
    probe.path = entry_path(brick, probe.names.front().gfid, probe.names.front().name);
  return Void{};
}

}  // namespace

Result<bool> is_empty_file(const Node& node, const struct stat& st) {
  if (!S_ISREG(st.st_mode) || st.st_size > 0) return false;
  const Result<std::string> sizes = node.get_xattr(std::string(shard::sizes_key.text).c_str());
  if (!sizes && sizes.error() != Errno::nodata) return std::unexpected(sizes.error());
  return !sizes || sizes->starts_with(std::string(sizeof(std::uint64_t), '\0'));
}

Result<std::string> last_path(const Brick& brick, const Node& file) {
  fsck::Probe probe;
  TRY_VOID(add_xattr_facts(brick, file, probe));
  return probe.path;
}

fsck::ScanReply scan_handles(const Brick& brick, const fsck::ScanRequest& request,
                             std::int64_t now_s) {
  return HandleScan(brick, now_s).run(request);
}

Result<fsck::Probe> probe_handle(const Brick& brick, const Gfid& gfid, std::int64_t now_s) {
  TRY(const Handle handle, read_handle(brick, gfid));
  if (handle.state == Handle::State::absent) {
    TRY(const bool is_unlinked, has_file(brick, gfid));
    return fsck::Probe{.is_unlinked = is_unlinked};
  }
  fsck::Probe probe{.has_handle = true,
                    .is_nameless = handle.state == Handle::State::nameless,
                    .is_linkto = is_linkto(handle.st),
                    .bytes = static_cast<std::uint64_t>(handle.st.st_size),
                    .age_s = now_s - handle.st.st_ctime};
  if (!probe.is_nameless && handle.state != Handle::State::named) return probe;
  const Node node = brick.handle(gfid);
  const auto read_rest = [&]() -> Result<Void> {
    TRY(probe.is_empty, is_empty_file(node, handle.st));
    if (is_directory_handle(handle.st)) {
      probe.target.resize(probe.bytes);
      if (::readlinkat(node.dirfd(), node.name(), probe.target.data(), probe.target.size()) < 0)
        return fail(last_errno());
    }
    return add_xattr_facts(brick, node, probe);
  };
  // A file that has just lost its handle may be in the unlink directory, so it still counts.
  if (const Result<Void> read = read_rest(); !read && read.error() != Errno::noent)
    return std::unexpected(read.error());
  return probe;
}

Result<Verdict> examine_handle(const Brick& brick, const fsck::Examination& request, bool is_open) {
  const fsck::Suspect& suspect = request.suspect;
  Finding finding{.kind = suspect.kind, .path = suspect.path};
  if (suspect.kind == Kind::missing_handle) return examine_name(brick, request, is_open, finding);
  if (suspect.kind == Kind::leftover) return examine_records(brick, request, finding);
  TRY(const Handle handle, read_handle(brick, suspect.gfid));
  if (suspect.kind == Kind::nameless_file && handle.state == Handle::State::nameless) {
    TRY(const bool is_removed, remove_nameless(brick, suspect.gfid, handle, request.mode, is_open));
    return is_removed ? finding.repaired("removed") : finding;
  }
  if (suspect.kind != Kind::dangling_handle || handle.state != Handle::State::dangling)
    return Verdict();
  finding.condition = "the handle does not lead to its directory";
  if (request.mode == Mode::report) return finding;
  if (const Errno code = brick.remove_handle(suspect.gfid); code != Errno::ok) return fail(code);
  return finding.repaired("removed");
}

}  // namespace ashlar::posix
