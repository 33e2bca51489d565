// Opens a brick directory: the checks at start-up, and the creation of .glusterfs.
#include <dirent.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "core/process/single_user.h"
#include "protocol/brick/held_files.h"
#include "protocol/cluster/lead.h"
#include "protocol/quota_keys.h"
#include "xlators/storage/posix/backend/backend.h"
#include "xlators/storage/posix/backend/name_changes.h"
#include "xlators/storage/posix/checksums/checksums.h"
#include "xlators/storage/posix/fragments/last_change.h"
#include "xlators/storage/posix/metadata/xattr_room.h"
#include "xlators/storage/posix/recent/recent_index.h"
#include "xlators/storage/posix/salvage/salvage.h"

namespace ashlar::posix {
namespace {

constexpr int open_dir = O_RDONLY | O_DIRECTORY | O_CLOEXEC;

/// Opens a directory below `dirfd`, making it when it is missing.
Descriptor open_or_make(int dirfd, const char* name, mode_t mode) {
  int fd = ::openat(dirfd, name, open_dir | O_NOFOLLOW);
  if (fd < 0 && errno == ENOENT && (::mkdirat(dirfd, name, mode) == 0 || errno == EEXIST))
    fd = ::openat(dirfd, name, open_dir | O_NOFOLLOW);
  return Descriptor(fd);
}

std::string because(Errno code) { return ": " + std::string(describe(code)); }

void raise_descriptor_limit(const Log& log) {
  rlimit limit{};
  for (const rlim_t wanted : {rlim_t{1048576}, rlim_t{65536}}) {
    if (::getrlimit(RLIMIT_NOFILE, &limit) == 0 && limit.rlim_cur >= wanted) return;
    const rlimit raised{.rlim_cur = wanted, .rlim_max = std::max(wanted, limit.rlim_max)};
    if (::setrlimit(RLIMIT_NOFILE, &raised) == 0) return;
  }
  const rlimit most{.rlim_cur = limit.rlim_max, .rlim_max = limit.rlim_max};
  if (limit.rlim_cur < limit.rlim_max && ::setrlimit(RLIMIT_NOFILE, &most) == 0)
    limit.rlim_cur = limit.rlim_max;
  log.info("the limit of open files stays at {}; a busy brick needs 65536, so raise RLIMIT_NOFILE",
           limit.rlim_cur);
}

}  // namespace

Brick::Brick(BrickConfig config) : config_(std::move(config)) {}
Brick::~Brick() = default;

Result<std::unique_ptr<Brick>> Brick::open(BrickConfig config, const Log& log) {
  std::unique_ptr<Brick> brick(new Brick(std::move(config)));
  TRY_VOID(brick->check_directory());
  TRY_VOID(brick->check_xattrs());
  TRY_VOID(brick->adopt_xattr_form());
  TRY_VOID(brick->check_volume_id());
  TRY_VOID(brick->check_root_gfid());
  raise_descriptor_limit(log);
  TRY_VOID(brick->open_private(log));
  TRY_VOID(brick->check_root_handle());
  TRY_VOID(brick->prepare_landfill(log));
  TRY_VOID(brick->prepare_unlink(log));
  brick->begin_cache_epoch(log);
  brick->checksums_ = std::make_unique<Checksums>(*brick, log);
  TRY_VOID(brick->own_root());
  brick->name_changes_ = std::make_unique<NameChanges>(*brick, log);
  brick->name_changes_->recover(brick->config_);
  TRY_VOID(brick->open_checksums(log));
  if (const Errno opened = brick->changes_->open(brick->private_dir()); opened != Errno::ok)
    return brick->fail(opened, "cannot read " + brick->path() + "/.glusterfs/last-changes" +
                                   because(opened) +
                                   "; repair the file system or replace the brick");
  if (const Errno opened = brick->undo_logs_->open(*brick); opened != Errno::ok)
    return brick->fail(opened,
                       "cannot recover the logs in " + brick->path() + "/.glusterfs/undo" +
                           because(opened) +
                           "; free some space, repair the file system or replace the brick");
  TRY_VOID(recover_changes(*brick, log));
  return brick;
}

Result<Void> Brick::check_directory() {
  const std::string& directory = config_.directory;
  if (directory.empty())
    return fail(Errno::inval, "option directory is not set; name the brick directory");
  root_ = Descriptor(::open(directory.c_str(), open_dir));
  if (!root_) {
    const Errno code = last_errno();
    return fail(code, "cannot open the brick directory " + directory + because(code) +
                          "; make it, or mount its file system");
  }
  shared_root_ = std::make_shared<const Descriptor>(::fcntl(root_.get(), F_DUPFD_CLOEXEC, 3));
  struct stat st;
  if (!*shared_root_ || ::fstat(root_.get(), &st) != 0) return fail(last_errno(), directory);
  device_ = st.st_dev;
  const Result<FileSystem> found = FileSystem::of(root());
  if (!found) return fail(found.error().code, directory);
  file_system_ = *found;
  xattr_limit_ = xattr_limit_of(root());
  return Void{};
}

Result<Void> Brick::check_xattrs() {
  if (Node::of_fd(root()).get_xattr("user.x", nullptr, 0) != -EOPNOTSUPP) return Void{};
  if (!config_.mandate_attribute) return Void{};
  return fail(Errno::opnotsupp,
              "the file system of " + path() +
                  " has no extended attributes; use one that has, such as XFS or ext4");
}

Result<Void> Brick::adopt_xattr_form() {
  const Result<std::optional<XattrForm>> found = read_xattr_form(path() + '/');
  if (!found) return fail(found.error().code, found.error().detail);
  xattr_form_ = found->value_or(config_.xattr_form.value_or(XattrForm::trusted));
  if (xattr_form_ != config_.xattr_form.value_or(xattr_form_))
    return fail(Errno::inval,
                fmt::format("the brick directory {} has xattrs of the {} form, but its volume has "
                            "the {} form; check which disk is mounted there",
                            path(), name_of(xattr_form_), name_of(*config_.xattr_form)));
  if (xattr_form_ == XattrForm::user)
    if (const Result<Void> able = check_user_form_capabilities(); !able)
      return fail(able.error().code, able.error().detail);
  if (served_form_.emplace(xattr_form_)) return Void{};
  return fail(Errno::inval,
              "this process already serves a brick with another form of xattrs than " + path() +
                  "; give each brick its own process");
}

Result<Void> Brick::check_volume_id() {
  if (config_.volume_id.empty()) return Void{};
  const auto wanted = Gfid::parse(config_.volume_id);
  if (!wanted)
    return fail(Errno::inval,
                "option volume-id is \"" + config_.volume_id + "\"; it must be a UUID");
  Result<std::string> present = Node::of_fd(root()).get_xattr(names::volume_id);
  if (!present) {
    const Errno code = present.error().code;
    if (code == Errno::nodata)
      return fail(code, "the brick directory " + path() +
                            " has no trusted.glusterfs.volume-id: it belongs to no volume, or its "
                            "file system is not mounted");
    return fail(code, "cannot read trusted.glusterfs.volume-id of " + path() + because(code));
  }
  if (present->size() != 16)
    return fail(Errno::inval, "trusted.glusterfs.volume-id of " + path() + " is not 16 bytes long");
  Gfid found;
  std::memcpy(found.bytes.data(), present->data(), 16);
  if (found != *wanted)
    return fail(Errno::inval, "the brick directory " + path() + " belongs to volume " +
                                  found.text() + ", not to " + wanted->text());
  return Void{};
}

Result<Void> Brick::check_root_gfid() {
  const Node node = Node::of_fd(root());
  Result<std::string> present = node.get_xattr(names::gfid);
  const Gfid root_gfid = Gfid::root();
  const std::string_view wanted(reinterpret_cast<const char*>(root_gfid.bytes.data()), 16);
  if (present) {
    if (*present == wanted) return Void{};
    return fail(Errno::inval, "trusted.gfid of the brick directory " + path() +
                                  " is not that of a volume's root; is it a directory inside "
                                  "another brick?");
  }
  Errno code = present.error().code;
  if (code == Errno::nodata) code = node.set_xattr(names::gfid, wanted, XATTR_CREATE);
  if (code == Errno::ok) return Void{};
  if (code == Errno::opnotsupp || code == Errno::perm)
    return fail(code, "cannot use trusted.* xattrs on " + path() + because(code) +
                          "; a brick needs a file system that has them, and root's privileges, "
                          "including CAP_SYS_ADMIN");
  return fail(code, "cannot read or set trusted.gfid of " + path() + because(code));
}

Result<Void> Brick::open_private(const Log& log) {
  private_ = open_or_make(root(), names::private_dir, 0700);
  if (!private_) {
    const Errno code = last_errno();
    return fail(code, "cannot open or create " + path() + "/.glusterfs" + because(code));
  }
  const std::string base = path() + "/.glusterfs/";
  char name[3];
  for (std::size_t i = 0; i < first_level_.size(); ++i) {
    std::snprintf(name, sizeof name, "%02x", static_cast<unsigned>(i));
    first_level_[i] = open_or_make(private_.get(), name, 0700);
    if (!first_level_[i]) {
      const Errno code = last_errno();
      return fail(code, "cannot open or create " + base + name + because(code));
    }
    first_level_path_[i] = base + name + "/";
  }
  unlink_path_ = base + "unlink/";
  log.debug("brick {} is open", path());
  return Void{};
}

/// A brick without handles is new or was emptied. The root's trusted.ec.version then describes
/// names that the brick does not have, and disperse would conclude that they were deleted.
Errno Brick::remove_root_version() {
  const Errno code = Node::of_fd(root()).remove_xattr(disperse_keys::version.text.data());
  return code == Errno::nodata ? Errno::ok : code;
}

Result<Void> Brick::check_root_handle() {
  struct stat root_st, st;
  if (::fstat(root(), &root_st) != 0) return fail(last_errno(), path());
  const Gfid gfid = Gfid::root();
  const HandleName handle_name(gfid);
  if (::fstatat(first_level(gfid), handle_name.c_str(), &st, 0) != 0) {
    Errno code = last_errno();
    if (code == Errno::noent) code = remove_root_version();
    if (code == Errno::ok) code = make_second_level(gfid);
    if (code == Errno::ok && ::symlinkat("../../..", first_level(gfid), handle_name.c_str()) != 0)
      code = last_errno();
    if (code == Errno::ok) return Void{};
    return fail(code, "cannot create the root handle " + handle_path(gfid) + because(code));
  }
  if (st.st_dev == root_st.st_dev && st.st_ino == root_st.st_ino) return Void{};
  return fail(Errno::inval, "the root handle " + handle_path(gfid) + " does not lead to " + path() +
                                "; it should be a symbolic link to ../../..");
}

Result<Void> Brick::prepare_landfill(const Log& log) {
  landfill_ = open_or_make(private_.get(), "landfill", 0755);
  if (!landfill_) {
    const Errno code = last_errno();
    return fail(code, "cannot open or create " + path() + "/.glusterfs/landfill" + because(code));
  }
  // Before GlusterFS 3.3 the landfill was a visible directory. A user's directory of that name has
  // a gfid.
  struct stat st;
  const Node old = Node::of_name(root(), root_names::landfill);
  if (old.stat(st) != Errno::ok || !S_ISDIR(st.st_mode)) return Void{};
  char gfid[16];
  if (old.get_xattr(names::gfid, gfid, sizeof gfid) != -ENODATA) return Void{};
  const std::string name = "old-" + std::to_string(st.st_ino);
  if (::renameat(root(), root_names::landfill, landfill_.get(), name.c_str()) != 0)
    log.warning("cannot move {}/.landfill into .glusterfs/landfill: {}", path(),
                describe(last_errno()));
  return Void{};
}

Result<Void> Brick::prepare_unlink(const Log& log) {
  unlink_ = open_or_make(private_.get(), "unlink", record_directory_mode());
  if (!unlink_) {
    const Errno code = last_errno();
    return fail(code, "cannot open or create " + path() + "/.glusterfs/unlink" + because(code));
  }
  std::vector<std::string> spared = {
      std::string(Epochs::file_name), std::string(RecentIndex::marker_name),
      std::string(RecentIndex::old_marker_name), std::string(quota::saved_count_name)};
  TRY(const auto entries, list_directory(".", unlink_.get()));
  const auto is_needed = [&](const std::string& entry) {
    if (entry.starts_with("ashlar-")) return true;  // the state of other translators
    if (moving_directory(entry)) return true;       // NameChanges completes it
    const std::optional<Gfid> gfid = Gfid::parse(entry);
    if (!config_.may_hold_files) return gfid && has_deleted(*gfid);
    // A file with a further link has not lost its name.
    struct stat st{};
    return entry.starts_with(held_files::log_prefix) ||
           (gfid && unlinked(*gfid).stat(st) == Errno::ok && st.st_nlink == 1);
  };
  std::ranges::copy_if(entries, std::back_inserter(spared), is_needed);
  spared.emplace_back(UndoSlots::file_name);
  spared.emplace_back(lead::mark_name);
  salvage_ = std::make_unique<Salvage>(*this, log, config_.now_s);
  if (const Result<Void> loaded = salvage_->load(spared); !loaded)
    return fail(loaded.error().code,
                "cannot use " + path() + "/.glusterfs/salvage" + because(loaded.error().code) +
                    "; repair the file system or move that directory elsewhere");
  const Errno cleaned = remove_tree(unlink_.get(), ".", false, {}, spared);
  if (cleaned != Errno::ok)
    log.error("cannot empty {}/.glusterfs/unlink: {}; its files take space until they are removed",
              path(), describe(cleaned));
  return Void{};
}

/// A brick whose checksums cannot be switched on runs without them, and its scrubber tries again.
Result<Void> Brick::open_checksums(const Log& log) {
  const std::optional<std::uint32_t> generation = config_.checksum_generation;
  if (generation && checksums_->enable(*generation) == Errno::ok) return Void{};
  if (const Errno code = checksums_->epochs().disable(); code != Errno::ok)
    return fail(code, "cannot invalidate the checksums of " + path() + because(code) +
                          "; repair the file system or replace the brick");
  if (const Errno code = checksums_->remove_all(); code != Errno::ok)
    log.warning("cannot remove {}/.glusterfs/checksums: {}", path(), describe(code));
  return Void{};
}

Result<Void> Brick::own_root() {
  if (config_.uid < 0 && config_.gid < 0) return Void{};
  const auto id = [](std::int64_t value) { return value < 0 ? -1u : static_cast<unsigned>(value); };
  if (::fchown(root(), id(config_.uid), id(config_.gid)) == 0) return Void{};
  const Errno code = last_errno();
  return fail(
      code, "cannot change the owner of " + path() + " to brick-uid and brick-gid" + because(code));
}

}  // namespace ashlar::posix
