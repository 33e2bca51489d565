// The successor's side of the control socket, and the checks before a resumption.
#include "glusterfsd/restart/succession.h"

#include <fmt/format.h>
#include <poll.h>
#include <sys/stat.h>
#include <sys/sysmacros.h>

#include "glusterfsd/restart/await_message.h"
#include "protocol/mount/state_directory.h"
#include "protocol/mount/successor.h"

namespace ashlar {
namespace {

using std::chrono::seconds;

/// errors  badf: it is not this mount's · not_resumable: the mount is gone
Result<Void> check_device(int device, const std::string& mount_id) {
  constexpr unsigned fuse_major = 10, fuse_minor = 229;
  constexpr std::string_view key = "fuse_connection:\t";  // since Linux 6.16
  struct stat found{};
  const std::string about = read_file(fmt::format("/proc/self/fdinfo/{}", device)).value_or("");
  const std::string minor = mount_id.substr(mount_id.find(':') + 1);
  if (::fstat(device, &found) != 0 || found.st_rdev != makedev(fuse_major, fuse_minor) ||
      (about.contains(key) && !about.contains(fmt::format("{}{}\n", key, minor))))
    return fail(Errno::badf, "glusterfs",
                fmt::format("--device-fd={} is not a descriptor of /dev/fuse for the mount {}",
                            device, mount_id));
  pollfd failed{.fd = device, .events = 0, .revents = 0};
  if (::poll(&failed, 1, 0) > 0)
    return fail(mount_control::not_resumable, "glusterfs", "the volume is no longer mounted");
  return Void{};
}

/// Suspends.
bool reaches_brick(Xlator& client, Nanos deadline) {
  for (;;) {
    Call call{.deadline = deadline};
    Lookup lookup{.loc = Loc::of(client.inodes().root())};
    const auto found = client.fop(call, lookup);
    if (found || (found.error() != Errno::notconn && found.error() != Errno::timedout)) return true;
    if (client.lane().now() >= deadline) return false;
    this_fiber::sleep_for(std::chrono::milliseconds(20));
  }
}

}  // namespace

Result<Succession> Succession::begin(const Arguments& own) {
  Succession made;
  made.is_planned_ = !own.restart.empty();
  made.mount_id_ = made.is_planned_ ? own.restart : own.resume;
  if (!mount_control::is_mount_id(made.mount_id_)) {
    TRY(made.mount_id_, mount_control::find_mount(made.mount_id_));
  }
  if (made.is_planned_) {
    TRY(made.description_, read_description(made.mount_id_));
  } else if (Result<Void> locked = made.lock_for_resumption(own.device_fd); !locked) {
    if (locked.error() == Errno::noent) locked.error().code = mount_control::not_resumable;
    return std::unexpected(locked.error());
  }
  return made;
}

Result<Void> Succession::lock_for_resumption(int device) {
  TRY_VOID(check_device(device, mount_id_));
  device_ = Descriptor(device);
  TRY(files_, StateFiles::lock(mount_id_));
  TRY(description_, read_description(mount_id_));
  ++description_.epoch;
  return write_description(files_->directory(), description_);
}

Result<Void> Succession::await_bricks(Graph& graph) {
  std::string required;
  if (is_planned_) {
    Result<Descriptor> connected = mount_control::connect_to_client(mount_id_);
    if (!connected && connected.error() == Errno::connrefused)
      connected.error().detail =
          "no client serves the mount; unless it is supervised, unmount it and mount it again";
    TRY(predecessor_, std::move(connected));
    TRY_VOID(mount_control::send_message(predecessor_.get(), mount_control::verbs::describe));
    TRY(const auto bricks, await_message(predecessor_.get(), graph.lane().now() + seconds(10)));
    required = '\n' + bricks.body;
  }
  const Nanos deadline = graph.lane().now() + seconds(is_planned_ ? 10 : 2);
  for (const XlatorSpec& one : graph.spec()) {
    if (one.type != "protocol/client") continue;
    if (is_planned_ && !required.contains('\n' + one.name + '\n')) continue;
    if (!reaches_brick(*graph.find(one.name), deadline) && is_planned_)
      return fail(Errno::notconn, "glusterfs",
                  fmt::format("the new client cannot reach the brick of {}, to which the running "
                              "one is connected; the mount's log says why",
                              one.name));
  }
  return Void{};
}

Result<Void> Succession::receive_mount() {
  TRY_VOID(mount_control::send_message(predecessor_.get(), mount_control::verbs::hand_over));
  TRY(mount_control::Message reply,
      await_message(predecessor_.get(), Lane::current().now() + seconds(60)));
  if (reply.descriptors.size() != 3)
    return fail(Errno::proto, "glusterfs", "the running client did not send its descriptors");
  device_ = std::move(reply.descriptors[0]);
  files_.emplace(mount_id_, std::move(reply.descriptors[1]), std::move(reply.descriptors[2]));
  return Void{};
}

/// If the predecessor has died meanwhile, the mount belongs to this process too. One that continues
/// sends an error first.
Result<Void> Succession::commit() {
  (void)mount_control::send_message(predecessor_.get(), mount_control::verbs::commit);
  const Result<mount_control::Message> reply = await_message(predecessor_.get());
  if (!reply && reply.error() != Errno::connreset) return std::unexpected(reply.error());
  predecessor_ = {};
  return Void{};
}

Result<StateFiles> Succession::take_over(FuseBridge& bridge,
                                         const std::function<bool()>& is_ending) {
  if (is_planned_) TRY_VOID(receive_mount());
  TRY_VOID(bridge.prepare_takeover({.device = device_.get(),
                                    .directory = files_->directory(),
                                    .mount_point = description_.mount_point,
                                    .handshake = description_.handshake,
                                    .is_planned = is_planned_}));
  device_ = {};
  // This also brings the description to the format of this release.
  TRY_VOID(offload([this] { return write_description(files_->directory(), description_); }));
  if (is_ending()) return fail(Errno::canceled, "glusterfs", "the new client was asked to exit");
  if (is_planned_) TRY_VOID(commit());
  TRY_VOID(bridge.complete_takeover());
  return *std::move(files_);
}

}  // namespace ashlar
