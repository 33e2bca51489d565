// The calls on a whole instance: glfs_new, its settings, glfs_init, glfs_fini and statedumps.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cstring>
#include <mutex>

#include "client/libgfapi/instance/instance.h"
#include "core/log/log_settings.h"

namespace ashlar::gfapi {
namespace {

constexpr int default_port = 24007;

/// errors  inval: GlusterFS also rejects this volume name
Result<Void> check_volume_name(std::string_view name) {
  if (name.starts_with("/snaps/")) return Void{};
  const bool is_plain = name.find_first_not_of(
                            "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ"
                            "0123456789_-") == std::string_view::npos;
  if (!is_plain || name.starts_with('-')) return fail(Errno::inval);
  return Void{};
}

/// Nothing is logged until the program calls glfs_set_logging.
void disable_log_by_default() {
  static std::once_flag once;
  std::call_once(once, [] { log_sink::open("/dev/null"); });
}

glfs* new_instance(const char* volume_name) { return new glfs(volume_name); }

std::optional<Endpoint> endpoint_of(const char* transport, const char* host, int port) {
  const std::string_view kind = transport ? transport : "tcp";
  if (kind == "unix") return Endpoint::unix_socket(host);
  if (kind != "tcp" && kind != "rdma") return std::nullopt;
  if (port < 0 || port > 65535) return std::nullopt;
  return Endpoint::tcp(host, static_cast<std::uint16_t>(port == 0 ? default_port : port));
}

}  // namespace
}  // namespace ashlar::gfapi

using namespace ashlar;
using namespace ashlar::gfapi;

extern "C" {

glfs_t* glfs_new(const char* volname) noexcept {
  if (!volname || !check_volume_name(volname)) return failed(EINVAL), nullptr;
  disable_log_by_default();
  return new_instance(volname);
}

int glfs_set_volfile(glfs_t* fs, const char* volfile) noexcept {
  if (!fs || !volfile) return failed(EINVAL);
  return fs->set_volfile(volfile) ? 0 : failed(EEXIST);
}

int glfs_set_volfile_server(glfs_t* fs, const char* transport, const char* host,
                            int port) noexcept {
  if (!fs || !host) return failed(EINVAL);
  std::optional<Endpoint> server = endpoint_of(transport, host, port);
  if (!server) return failed(EINVAL);
  return fs->add_server(*std::move(server)) ? 0 : failed(EEXIST);
}

int glfs_unset_volfile_server(glfs_t* fs, const char* transport, const char* host,
                              int port) noexcept {
  if (!fs || !host) return failed(EINVAL);
  const std::optional<Endpoint> server = endpoint_of(transport, host, port);
  return server && fs->remove_server(*server) ? 0 : failed(ENOENT);
}

int glfs_set_xlator_option(glfs_t* fs, const char* xlator, const char* key,
                           const char* value) noexcept {
  if (!fs || !xlator || *xlator == '\0' || !key || !value) return failed(EINVAL);
  // Turn a plain name into a pattern: a pattern may match nothing, but an unknown name is an error.
  std::string pattern = xlator;
  if (pattern[0] != '*' && pattern[0] != '[')
    pattern = fmt::format("[{}]{}", pattern[0], pattern.substr(1));
  fs->set_option({.pattern = std::move(pattern), .key = key, .value = value});
  return 0;
}

int glfs_set_logging(glfs_t* fs, const char* logfile, int loglevel) noexcept {
  if (!fs) return failed(EINVAL);
  disable_log_by_default();
  if (loglevel > static_cast<int>(LogLevel::trace)) return failed(EINVAL);
  if (loglevel >= 0) log_sink::set_level(static_cast<LogLevel>(loglevel));
  // An unwritable log does not fail the call; errno has the reason.
  log_sink::open_when_possible(logfile ? logfile : fs->default_log_file());
  return 0;
}

int glfs_init(glfs_t* fs) noexcept {
  if (!fs) return failed(EINVAL);
  return status_of(fs->init());
}

int glfs_fini(glfs_t* fs) noexcept {
  if (!fs) return failed(EINVAL);
  const bool has_succeeded = fs->fini();
  const int error = errno;
  delete fs;
  return has_succeeded ? 0 : failed(error);
}

ssize_t glfs_get_volfile(glfs_t* fs, void* buf, size_t len) noexcept {
  if (!fs) return failed(EINVAL);
  const auto text =
      fs->serve([](Request& request) -> Result<std::string> { return request.volume().volfile(); });
  if (!text) return failed(text.error());
  if (!buf || len < text->size())
    return static_cast<ssize_t>(len) - static_cast<ssize_t>(text->size());
  std::memcpy(buf, text->data(), text->size());
  return static_cast<ssize_t>(text->size());
}

int glfs_get_volumeid(glfs_t* fs, char* volid, size_t size) noexcept {
  if (!fs) return failed(EINVAL);
  constexpr int id_bytes = 16;
  const auto id = fs->serve([](Request& request) { return request.volume().id(); });
  if (!id) return failed(id.error());
  if (!volid || size == 0) return id_bytes;
  if (size < id_bytes) return failed(ERANGE);
  std::memcpy(volid, id->bytes.data(), id_bytes);
  return id_bytes;
}

int glfs_sysrq(glfs_t* fs, char sysrq) noexcept {
  if (!fs) return failed(EINVAL);
  if (sysrq == GLFS_SYSRQ_HELP) {
    Log("gfapi").info("sysrq: h, this help; s, a statedump");
    return 0;
  }
  if (sysrq != GLFS_SYSRQ_STATEDUMP) return failed(ENOTSUP);
  return status_of(fs->write_statedump());
}

int glfs_set_statedump_path(glfs_t* fs, const char* path) noexcept {
  struct stat found{};
  if (!fs || !path || *path == '\0') return failed(EINVAL);
  if (::stat(path, &found) == 0 && !S_ISDIR(found.st_mode)) return failed(EINVAL);
  if (::access(path, W_OK) != 0 && errno != ENOENT) return failed(EPERM);
  fs->set_statedump_directory(path);
  return 0;
}

}  // extern "C"
