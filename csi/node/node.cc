// A target is a bind mount of a claim's directory in the mounter's mount of the whole volume.
#include "csi/node/node.h"

#include <fmt/format.h>
#include <sys/mount.h>
#include <sys/stat.h>

#include <cerrno>
#include <cstring>
#include <filesystem>

#include "csi/node/mount_group.h"
#include "csi/node/mount_helper.h"
#include "csi/node/mounter_socket.h"

namespace ashlar::csi {
namespace {

constexpr std::chrono::seconds statfs_timeout(5);

Outcome<Void> check_present(const std::string& claim, const std::string& target) {
  if (claim.empty()) return refuse(Code::invalid_argument, "the identifier is missing");
  if (target.empty()) return refuse(Code::invalid_argument, "the path of the target is missing");
  return Void{};
}

/// Returns the path as the mount table shows it. It examines only the directories above the target,
/// because that may be a dead mount.
std::string canonical_target(std::string text) {
  while (text.size() > 1 && text.ends_with('/')) text.pop_back();
  const std::filesystem::path path = text;
  std::error_code error;
  const std::filesystem::path parent = std::filesystem::weakly_canonical(path.parent_path(), error);
  return error ? path : parent / path.filename();
}

/// The node plugin does not know the provisioners' directories, but only their claims have records.
Outcome<bool> is_dynamic(const Identifier& id, const std::string& mount_point) {
  if (!id.entry_name(Kind::claim)) return false;
  const std::string record = mount_point + id.path.substr(0, id.path.rfind('/')) + "/record";
  struct stat status{};
  if (::lstat(record.c_str(), &status) == 0) return true;
  if (errno == ENOENT) return false;
  return cannot("examine", record);
}

Usage usage_of(std::uint64_t total, std::uint64_t free, std::uint64_t available,
               std::uint64_t unit) {
  return {.available = static_cast<std::int64_t>(available * unit),
          .total = static_cast<std::int64_t>(total * unit),
          .used = static_cast<std::int64_t>((total - std::min(free, total)) * unit)};
}

}  // namespace

Outcome<Void> Node::publish(const PublishRequest& request, Deadline deadline) {
  TRY_VOID(check_present(request.claim, request.target));
  if (!request.target.starts_with('/'))
    return refuse(Code::invalid_argument, "the path of the target is not absolute");
  const Capability& capability = request.capability;
  TRY(const MountFlags flags, capability.parse());
  const std::uint64_t attributes =
      flags.attributes | (request.is_read_only ? MOUNT_ATTR_RDONLY : 0);
  const bool is_read_only = (attributes & MOUNT_ATTR_RDONLY) != 0;
  // A container runtime may clear the flag of a bind mount, but not that of the file system.
  std::string options = flags.client_options;
  if (is_read_only) options += options.empty() ? "ro" : ",ro";
  TRY_VOID(check_client_options(options));

  Publication wanted;
  TRY(wanted.id, Identifier::parse(request.claim));
  TRY(wanted.mount.servers, config_.current().servers_of(wanted.id.pool));
  wanted.mount.pool = wanted.id.pool;
  wanted.mount.volume = wanted.id.volume;
  wanted.mount.options = options;
  wanted.attributes = attributes;
  if (!is_read_only) wanted.group = parse_number(capability.mount_group, owner_id_max);
  const std::string arguments =
      fmt::format("{} {} {} {} {}", static_cast<int>(capability.mode), request.is_read_only,
                  flags.attributes, capability.mount_group, flags.client_options);
  wanted.target = {.path = canonical_target(request.target),
                   .claim = request.claim,
                   .mount_key = wanted.mount.key(),
                   .arguments = short_digest(arguments),
                   .is_exclusive = capability.is_exclusive(),
                   .is_only_writer = !is_read_only && !capability.has_several_writers()};

  const auto work = [this, wanted](Operations<Void>::Progress&) -> Outcome<Void> {
    TRY_VOID(record(wanted.target));
    Outcome<Void> mounted = mount(wanted);
    if (mounted) return mounted;
    // The record of a failed call would keep other targets out, and the volume mounted.
    TRY(const std::optional<std::string> earlier, mounted_volume(wanted.target.path));
    if (!earlier) TRY_VOID(state_.forget_target(wanted.target.path));
    TRY_VOID(claim_locks_.release_unused());
    return mounted;
  };
  return operations_.run(wanted.target.path,
                         fmt::format("publish {} {}", request.claim, wanted.target.arguments),
                         deadline, work);
}

Outcome<Void> Node::record(const Target& target) {
  const std::lock_guard lock(mutex_);
  TRY(std::optional<Target> same, state_.target(target.path));
  // The record of the previous release lacks this field.
  if (same) same->is_only_writer = target.is_only_writer;
  if (same == target) return state_.save(target);
  if (same)
    return refuse(Code::already_exists,
                  fmt::format("{} is already published on {} with other arguments", same->claim,
                              target.path));
  TRY(const std::vector<Target> others, state_.targets());
  for (const Target& other : others)
    if (other.claim == target.claim && (other.is_exclusive || target.is_exclusive))
      return refuse(Code::failed_precondition,
                    fmt::format("{} is already published on {}, and the access mode permits only "
                                "one target",
                                target.claim, other.path));
  return state_.save(target);
}

Outcome<Void> Node::mount(const Publication& publication) {
  const std::string& path = publication.target.path;
  const std::string mount_point = state_.mount_point(publication.target.mount_key);
  TRY(const std::string mount_id, request_mount(state_, publication.mount));
  TRY_VOID(holders_.hold(publication.target.mount_key, mount_id));
  TRY_VOID(claim_locks_.hold(publication.target));
  TRY(const std::optional<std::string> present, mounted_volume(path));
  if (present == mount_id) return Void{};

  TRY(const Descriptor source, open_in_volume(mount_point, mount_id, publication.id.path));
  if (publication.group) {
    TRY(const bool may_change_group, is_dynamic(publication.id, mount_point));
    if (may_change_group) TRY_VOID(apply_mount_group(source.get(), *publication.group));
  }
  TRY_VOID(detach_volumes(path));  // a bind mount of a client that has died
  std::error_code error;
  const bool is_new = std::filesystem::create_directories(path, error);
  if (error) return cannot("create", path, error.value());
  Outcome<Void> bound = bind_directory(source.get(), path, publication.attributes);
  if (!bound && is_new) ::rmdir(path.c_str());  // an empty directory that stays does no harm
  return bound;
}

Outcome<Void> Node::unpublish(const std::string& claim, const std::string& target,
                              Deadline deadline) {
  TRY_VOID(check_present(claim, target));
  if (!target.starts_with('/')) return Void{};  // no such target can have been published
  const std::string path = canonical_target(target);
  return operations_.run(path, "unpublish " + claim, deadline,
                         [=, this](Operations<Void>::Progress&) { return unmount(claim, path); });
}

Outcome<Void> Node::unmount(const std::string& claim, const std::string& path) {
  TRY(const std::optional<Target> target, state_.target(path));
  if (target && target->claim != claim) return Void{};
  TRY_VOID(detach_volumes(path));
  // Files in the directory are somebody's data, so they stay.
  const int error = ::rmdir(path.c_str()) == 0 ? 0 : errno;
  TRY_VOID(state_.forget_target(path));
  TRY_VOID(claim_locks_.release_unused());
  if (target && error != 0 && error != ENOENT) return cannot("remove the target", path, error);
  return Void{};
}

std::shared_future<StatfsResult> Node::statfs(const std::string& path) {
  const std::lock_guard lock(mutex_);
  std::erase_if(statfs_calls_, [](const auto& call) {
    return call.second.wait_for(std::chrono::seconds(0)) == std::future_status::ready;
  });
  std::shared_future<StatfsResult>& call = statfs_calls_[path];
  if (!call.valid()) call = start_statfs(path);
  return call;
}

Outcome<Statistics> Node::statistics(const std::string& claim, const std::string& target) {
  TRY_VOID(check_present(claim, target));
  const std::string path = canonical_target(target);
  TRY(const std::optional<Target> known, state_.target(path));
  if (!known || known->claim != claim)
    return refuse(Code::not_found, fmt::format("{} is not published on {}", claim, target));
  TRY(const std::optional<std::string> mounted, mounted_volume(path));
  if (!mounted) return Statistics{.problem = "the claim is no longer mounted"};

  const Deadline end = Clock::now() + statfs_timeout;
  const std::shared_future<StatfsResult> own = statfs(path),
                                         whole = statfs(state_.mount_point(known->mount_key));
  if (own.wait_until(end) != std::future_status::ready)
    return Statistics{.problem = "the mount does not answer; check the mounter and the bricks"};
  if (own.get().error != 0)
    return Statistics{.problem =
                          fmt::format("the mount fails: {}", std::strerror(own.get().error))};
  const struct statvfs& values = own.get().values;
  Statistics statistics{
      .bytes = usage_of(values.f_blocks, values.f_bfree, values.f_bavail, values.f_frsize)};
  // A limit shows as fewer inodes than the volume has. That number varies a little on XFS, and is
  // zero on btrfs.
  if (whole.wait_until(end) == std::future_status::ready && whole.get().error == 0) {
    const std::uint64_t all = whole.get().values.f_files;
    if (all == 0 ? values.f_files > 0 : values.f_files < all - all / 100)
      statistics.inodes = usage_of(values.f_files, values.f_ffree, values.f_favail, 1);
  }
  return statistics;
}

}  // namespace ashlar::csi
