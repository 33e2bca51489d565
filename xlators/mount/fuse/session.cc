// The connection to the kernel: mount, handshake, the loop that reads requests, unmount.
#include <fcntl.h>
#include <linux/fuse.h>
#include <sys/mount.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdarg>
#include <cstring>
#include <mutex>

#include "core/check.h"
#include "xlators/mount/front/volume_sync.h"
#include "xlators/mount/fuse/atime_flags.h"
#include "xlators/mount/fuse/brick_search.h"
#include "xlators/mount/fuse/bridge.h"
#include "xlators/mount/fuse/handshake.h"
#include "xlators/mount/fuse/host_settings.h"
#include "xlators/mount/fuse/meta/operations.h"
#include "xlators/mount/fuse/ops/file_system.h"
#include "xlators/mount/fuse/request.h"
#include "xlators/mount/fuse/request_reader.h"
#include "xlators/mount/fuse/restart/device.h"

namespace ashlar::fuse {
namespace {

// The largest request is a WRITE with its header. libfuse sizes writes by the page size of the
// machine, up to 16 MiB, so the bridge sets a limit of its own that matches its buffers.
constexpr std::uint32_t write_bytes_max = 1 << 20;
constexpr std::size_t request_bytes_max = std::size_t{write_bytes_max} + 4096;

Bridge& bridge_of(void* userdata) { return *static_cast<Bridge*>(userdata); }

void log_of_libfuse(fuse_log_level level, const char* format, va_list arguments) {
  std::array<char, 512> text;
  std::vsnprintf(text.data(), text.size(), format, arguments);
  std::string_view line(text.data());
  while (line.ends_with('\n')) line.remove_suffix(1);
  static const Log log("libfuse");
  if (level <= FUSE_LOG_ERR)
    log.error("{}", line);
  else
    log.debug("{}", line);
}

fuse_lowlevel_ops operations_of(const MountOptions& options) {
  fuse_lowlevel_ops ops{};
  ops.init = [](void* userdata, fuse_conn_info* connection) {
    bridge_of(userdata).on_init(*connection);
  };
  add_entry_operations(ops);
  add_attr_operations(ops);
  add_file_operations(ops);
  add_file_system_operations(ops);
  add_range_operations(ops);
  add_dir_operations(ops, options.use_readdirp);
  add_xattr_operations(ops);
  add_lock_operations(ops);
  add_meta_operations(ops);
  return ops;
}

std::string mount_arguments(const MountOptions& options) {
  // Devices and set-user-ID programs are allowed, as in GlusterFS, unless nodev or nosuid is given.
  std::string text =
      fmt::format("allow_other,dev,suid,subtype=glusterfs,max_read={}", options.max_read_bytes);
  std::string source = options.source;  // commas and backslashes have a meaning in the list
  for (std::size_t at = 0; (at = source.find_first_of(",\\", at)) != std::string::npos; at += 2)
    source.insert(at, 1, '\\');
  text += ",fsname=" + source;
  text += ",default_permissions";
  if (options.read_only) text += ",ro";
  std::string others = options.mount_flags;
  AtimeFlags::take_from(others);
  if (!others.empty()) text += "," + others;
  return text;
}

/// Requires a directory, because the kernel would also mount over a regular file.
Result<Void> check_mount_point(const std::string& path) {
  struct stat found{};
  const Errno code =
      offload([&] { return ::stat(path.c_str(), &found) == 0 ? Errno::ok : last_errno(); });
  if (code == Errno::ok && S_ISDIR(found.st_mode)) return Void{};
  return fail(code == Errno::ok ? Errno::notdir : code, "fuse",
              fmt::format("cannot mount on {}: name a directory that is there", path));
}

}  // namespace

Bridge::Bridge(RealLane& lane, MountOptions options)
    : lane_(lane),
      options_(std::move(options)),
      credentials_(std::chrono::seconds(options_.gid_timeout_s), options_.resolve_gids) {}

Bridge::~Bridge() { check(session_ == nullptr, "a bridge is closed before it goes away"); }

Result<Void> Bridge::open_session() {
  fuse_set_log_func(&log_of_libfuse);
  const fuse_lowlevel_ops ops = operations_of(options_);
  std::string arguments = mount_arguments(options_);
  char program[] = "glusterfs";
  char flag[] = "-o";
  char* argv[] = {program, flag, arguments.data(), nullptr};
  fuse_args args{.argc = attached_fd_ < 0 ? 3 : 1, .argv = argv, .allocated = 0};
  session_ = fuse_session_new(&args, &ops, sizeof ops, this);
  fuse_opt_free_args(&args);
  if (!session_)
    return fail(Errno::inval, "fuse",
                fmt::format("libfuse refuses the mount options {}; see mount.fuse3(8) for those it "
                            "knows",
                            arguments));
  return Void{};
}

Result<Void> Bridge::mount(const std::string& mount_point) {
  TRY_VOID(check_mount_point(mount_point));
  TRY_VOID(offload([this] { return check_host_settings(options_, log_); }));
  if (options_.nfs_export) TRY_VOID(check_bricks_complete_gfids(*graph_->graph));
  TRY_VOID(open_session());
  const int status =
      offload([&] { return fuse_session_mount(session_, mount_point.c_str()) == 0 ? 0 : errno; });
  if (status != 0) {
    fuse_session_destroy(std::exchange(session_, nullptr));
    return fail(static_cast<Errno>(status), "fuse",
                fmt::format("cannot mount on {}: is /dev/fuse there, and do you have the right to "
                            "mount?",
                            mount_point));
  }
  mount_point_ = mount_point;
  // A file handle from another mount's .meta must not match an entry of this one.
  if (options_.nfs_export) meta_.renumber(lane_.random());
  TRY_VOID(begin());
  std::string options = options_.mount_flags;
  const AtimeFlags flags = AtimeFlags::take_from(options);
  // A failure is not fatal, because the volume option ctime.noatime governs access times.
  if (const Errno code = offload([&] { return flags.apply(mount_point); }); code != Errno::ok)
    log_.warning("the kernel refused the access-time options in {}: {}", options_.mount_flags,
                 describe(code));
  return Void{};
}

Result<Void> Bridge::attach(int fd) {
  attached_fd_ = fd;
  TRY_VOID(open_session());
  return begin();
}

/// Returns libfuse's reply with its header, and with the flags that libfuse does not expose before
/// 3.17. Without FUSE_PARALLEL_DIROPS the kernel sends one lookup per directory at a time. Without
/// FUSE_HANDLE_KILLPRIV_V2 it reads security.capability before every write, which doubles the
/// number of requests. With that flag, the bricks' file systems drop capabilities on a write and
/// set-ID bits on a chown, and Request::drop_setid does the rest.
Result<std::string> Bridge::process_init(const std::string& request) {
  TRY(const std::string whole, capture_init_reply(session_, request));
  std::string body = whole.substr(sizeof(fuse_out_header));
  if (!is_initialised_ || body.size() < sizeof(fuse_init_out)) return whole;
  std::uint64_t wanted = FUSE_PARALLEL_DIROPS | init_flags::has_syncfs |
                         init_flags::direct_io_allow_mmap |
                         (options_.idmap ? init_flags::allow_idmap : 0);
  const std::uint64_t offered = flags_of_init_request(request);
  if ((offered & init_flags::has_expire_only) != 0) invalidator_.allow_expiry();
  cache_.set_can_expire(invalidator_.can_expire());
  if (options_.idmap && (offered & init_flags::allow_idmap) == 0)
    log_.warning("the option idmap needs Linux 6.12 or later; this mount cannot be ID-mapped");
  set_flags_of_init_reply(body,
                          flags_of_init_reply(body) | FUSE_HANDLE_KILLPRIV_V2 | (wanted & offered));
  handshake_ = {.request = request, .reply = body};
  return whole.substr(0, sizeof(fuse_out_header)) + body;
}

void Bridge::answer_init(const IoBuf& request) {
  Result<std::string> reply = process_init(std::string(request.text()));
  if (reply && ::write(device(), reply->data(), reply->size()) < 0)
    reply = fail(last_errno(), "fuse", "the kernel refuses the reply to its first request");
  if (reply) return;
  log_.error("{}", describe(reply.error()));
  is_initialised_ = false;
  is_over_ = true;
  changed_.notify_all();
}

Result<Void> Bridge::adopt(int fd, const FuseHandshake& first) {
  attached_fd_ = fd;
  TRY_VOID(open_session());
  TRY_VOID(connect_session());
  // libfuse answers every request with EIO until it has seen an INIT.
  TRY(const std::string init, init_request_to_replay(first));
  TRY_VOID(process_init(init));
  TRY_VOID(check_same_features(first, handshake_));
  handshake_ = first;
  return Void{};
}

bool Bridge::uses_resend() const { return options_.uses_resend && can_resend(handshake_); }

Result<Void> Bridge::connect_session() {
  if (attached_fd_ >= 0) TRY_VOID(use_descriptor(session_, attached_fd_));
  const int fd = device();
  if (::fcntl(fd, F_SETFL, ::fcntl(fd, F_GETFL) | O_NONBLOCK) != 0)
    return fail(static_cast<Errno>(errno), "fuse", "cannot make /dev/fuse non-blocking");
  ::fcntl(fd, F_SETFD, FD_CLOEXEC);
  is_initialised_ = false;
  return Void{};
}

void Bridge::begin_serving(const std::string& mount_point,
                           const std::vector<std::string>& unanswered) {
  mount_point_ = mount_point;
  is_over_ = false;
  invalidator_.start(device());
  for (const std::string& request : unanswered) serve(IoBuf::copy_of(request));
  request_reader_ = std::make_unique<RequestReader>(
      lane_, session_, request_bytes_max, [this](IoBuf bytes) { serve(std::move(bytes)); });
  start_reading();
  // Busy-poll while a brick's reply is due, or when recent requests were answered without a brick,
  // since the program's next request then follows quickly. Otherwise the program and the brick,
  // which also busy-polls, need the CPUs.
  lane_.busy_poll_while([this] {
    if (requests_.size() > 0) {
      awaited_others_at_ = lane_.now();
      return true;
    }
    return lane_.now() - awaited_others_at_ > RealLane::busy_poll_time;
  });
}

Result<Void> Bridge::begin() {
  TRY_VOID(connect_session());
  begin_serving(mount_point_, {});
  Shield shield;  // the caller must learn whether the mount succeeded
  changed_.wait_until([this] { return is_initialised_ || is_over_; });
  if (!is_initialised_)
    return fail(Errno::io, "fuse", "the kernel ended the session before its first request");
  return Void{};
}

void Bridge::on_init(fuse_conn_info& connection) {
  auto want = [&](unsigned capability, bool on) {
    connection.want &= ~capability;
    if (on) connection.want |= connection.capable & capability;
  };
  want(FUSE_CAP_ASYNC_READ | FUSE_CAP_PARALLEL_DIROPS | FUSE_CAP_ASYNC_DIO, true);
  want(FUSE_CAP_CACHE_SYMLINKS, true);
  // Without FLUSH and RELEASE the bricks could not release a lock, so the kernel keeps the locks.
  want(FUSE_CAP_POSIX_LOCKS | FUSE_CAP_FLOCK_LOCKS, !options_.immutable);
  skips_opens_ = options_.immutable && (connection.capable & FUSE_CAP_NO_OPEN_SUPPORT) != 0;
  want(FUSE_CAP_READDIRPLUS | FUSE_CAP_READDIRPLUS_AUTO, options_.use_readdirp);
  // The kernel checks ACLs, and the bricks apply the umask, as a default ACL replaces it.
  options_.acl &= (connection.capable & FUSE_CAP_POSIX_ACL) != 0;
  want(FUSE_CAP_POSIX_ACL | FUSE_CAP_DONT_MASK, options_.acl);
  want(FUSE_CAP_AUTO_INVAL_DATA, options_.auto_invalidation);
  want(FUSE_CAP_EXPLICIT_INVAL_DATA, !options_.auto_invalidation);
  want(FUSE_CAP_WRITEBACK_CACHE, options_.kernel_writeback_cache);
  want(FUSE_CAP_EXPORT_SUPPORT, options_.nfs_export);
  // A truncating open is sent as an open and a truncate, the order that cluster translators expect.
  // Splicing through pipes costs more than a copy at these sizes.
  want(FUSE_CAP_ATOMIC_O_TRUNC | FUSE_CAP_SPLICE_READ | FUSE_CAP_SPLICE_WRITE |
           FUSE_CAP_SPLICE_MOVE | FUSE_CAP_IOCTL_DIR,
       false);
  // With its write-back cache on, the kernel trusts its own times and sizes.
  drops_changed_pages_ =
      (connection.want & FUSE_CAP_AUTO_INVAL_DATA) && !(connection.want & FUSE_CAP_WRITEBACK_CACHE);
  if (options_.max_read_bytes > 0 && attached_fd_ < 0)
    connection.max_read = options_.max_read_bytes;
  connection.max_write = std::min(connection.max_write, write_bytes_max);
  connection.max_background = options_.background_qlen;
  connection.congestion_threshold = options_.congestion_threshold;
  connection.time_gran = std::max(options_.attr_times_granularity_ns, 1u);
  invalidator_.set_version(connection.proto_minor);
  log_.info("the kernel uses FUSE protocol {}.{}", connection.proto_major, connection.proto_minor);
  is_initialised_ = true;
  changed_.notify_all();
}

// libfuse processes each request on its own fiber, so an operation can suspend anywhere while its
// arguments stay in the receive buffer.
void Bridge::serve(IoBuf bytes) {
  if (!is_initialised_) return answer_init(bytes);
  if (refuse_if_repeated(device(), bytes.bytes())) return;
  requests_.spawn([this, request = std::move(bytes)] {
    const IoBuf for_libfuse = is_syncfs(request) ? syncfs_as_statfs(request) : request;
    fuse_buf one{};
    one.mem = for_libfuse.data();
    one.size = for_libfuse.size();
    current_request_ = &request;
    fuse_session_process_buf(session_, &one);
  });
}

void Bridge::start_reading() {
  reading_ = &reader_.spawn([this] {
    request_reader_->run();
    if (std::exchange(reading_, nullptr) == nullptr) return;  // stop_reading() has ended it
    is_over_ = true;
    changed_.notify_all();
  });
}

void Bridge::stop_reading() {
  if (!reading_) return;
  request_reader_->end_stream();
  std::exchange(reading_, nullptr)->request_cancel();
  reader_.join();
}

void Bridge::wait_unmounted() {
  changed_.wait_until([this] { return is_over_; });
}

void Bridge::unmount(Nanos grace) {
  if (!session_ || is_over_ || mount_point_.empty() || pause_.is_handed_over()) return;
  const int status = offload(
      [path = mount_point_] { return ::umount2(path.c_str(), MNT_DETACH) == 0 ? 0 : errno; });
  if (status != 0) log_.warning("cannot unmount {}: {}", mount_point_, std::strerror(status));
  changed_.wait_until([this] { return is_over_; }, lane_.now() + grace);
  if (!is_over_)
    log_.warning("{} is still in use; its open files get ENOTCONN from now on", mount_point_);
}

void Bridge::close() {
  if (!session_) return;
  Shield shield;
  lane_.busy_poll_while({});
  fuse_session_exit(session_);
  reader_.close();
  request_reader_.reset();
  invalidator_.stop();
  requests_.close();
  pause_.close();
  reopener_.close();
  recorder_.close();
  retries_.close();
  implicit_opens_.close();
  listings_.close();
  handles_.clear();
  free_handles_.clear();
  node_handles_.clear();
  if (graph_) {
    const std::lock_guard turn(graph_change_);
    (void)front::sync_volume(*graph_->graph, sync_errors_, log_);  // only the log is left to tell
  }
  nodes_.clear();
  graph_.reset();
  offload([this] {
    if (attached_fd_ < 0 && !pause_.is_handed_over()) fuse_session_unmount(session_);
    fuse_session_destroy(session_);
  });
  session_ = nullptr;
  is_over_ = true;
  changed_.notify_all();
}

}  // namespace ashlar::fuse
