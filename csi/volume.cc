// Connects to a volume, and reads and changes the controller's own files on it.
#include "csi/volume.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

namespace ashlar::csi {
namespace {

std::string parent_of(const std::string& path) {
  return path.substr(0, std::max<std::size_t>(path.rfind('/'), 1));
}

}  // namespace

Outcome<std::shared_ptr<Volume>> Volume::open(const std::vector<std::string>& servers,
                                              const std::string& name) {
  constexpr int level_info = 7;
  glfs_t* const instance = ::glfs_new(name.c_str());
  if (instance == nullptr) return cannot("open volume", name);
  std::shared_ptr<Volume> volume(new Volume(instance));
  if (::glfs_set_logging(instance, "-", level_info) != 0) return cannot("log for volume", name);
  for (const std::string& server : servers)
    if (::glfs_set_volfile_server(instance, "tcp", server.c_str(), 0) != 0 && errno != EEXIST)
      return cannot("use the server", server);
  if (::glfs_init(instance) == 0) return volume;
  const int error = errno;
  const std::string hosts = fmt::format("{}", fmt::join(servers, ", "));
  if (error == ENOENT)
    return refuse(Code::not_found, fmt::format("the pool of {} has no volume {}", hosts, name));
  if (error == EACCES)
    return refuse(
        Code::unavailable,
        fmt::format("volume {0} does not admit the driver, and its log says why; run 'gluster "
                    "volume allow {0} "
                    "NETWORK' for the cluster's nodes. If the driver needs a valid credential, "
                    "put {0}.pem into the Secret that credentials.secretName names, "
                    "or {1}.{0}.pem if another pool has a volume of that name",
                    name, servers.empty() ? "SERVER" : servers.front()));
  if (error == ENOTCONN)
    return refuse(Code::unavailable, fmt::format("cannot reach volume {} through {}; check that "
                                                 "glusterd runs there and that port 24007 is open",
                                                 name, hosts));
  return refuse(Code::unavailable,
                fmt::format("cannot use the bricks of volume {} ({}); check that it is started, "
                            "and that it admits this host",
                            name, std::strerror(error)));
}

Outcome<Object> Volume::find_directory(const std::string& path) const {
  struct stat status{};
  Object found(::glfs_h_lookupat(instance_, nullptr, path.c_str(), &status, 0));
  if (!found) return cannot("find", path);
  if (!S_ISDIR(status.st_mode)) return cannot("find", path, ENOTDIR);
  return found;
}

Outcome<bool> Volume::has_directory(const std::string& path) const {
  const Outcome<Object> found = find_directory(path);
  if (!found && found.error() != Code::not_found) return std::unexpected(found.error());
  return found.has_value();
}

Outcome<std::vector<std::string>> Volume::list(glfs_object_t* directory,
                                               const std::string& path) const {
  const OpenDirectory stream(::glfs_h_opendir(instance_, directory));
  if (!stream) return cannot("list", path);
  std::vector<std::string> names;
  for (;;) {
    dirent entry{}, *found = nullptr;
    if (::glfs_readdir_r(stream.get(), &entry, &found) != 0) return cannot("list", path);
    if (found == nullptr) return names;
    const std::string_view name = entry.d_name;
    if (name != "." && name != "..") names.emplace_back(name);
  }
}

Outcome<std::vector<std::string>> Volume::list(const std::string& path) const {
  const Outcome<Object> directory = find_directory(path);
  if (directory) return list(directory->get(), path);
  if (directory.error() == Code::not_found) return std::vector<std::string>();
  return std::unexpected(directory.error());
}

Outcome<std::string> Volume::read(const std::string& path) const {
  const OpenFile file(::glfs_open(instance_, path.c_str(), O_RDONLY | O_NOFOLLOW));
  if (!file) return cannot("open", path);
  std::string contents(64 << 10, '\0');
  const ssize_t length = ::glfs_read(file.get(), contents.data(), contents.size(), 0);
  if (length < 0) return cannot("read", path);
  return contents.substr(0, static_cast<std::size_t>(length));
}

Outcome<Void> Volume::make_directory(const std::string& path) const {
  TRY(const bool exists, has_directory(path));  // a full brick refuses even an existing name
  if (!exists && ::glfs_mkdir(instance_, path.c_str(), 0700) != 0 && errno != EEXIST)
    return cannot("create", path);
  return sync_directory(parent_of(path));
}

Outcome<Void> Volume::replace_file(const std::string& path, const std::string& contents) const {
  const std::string draft = path + ".new";
  OpenFile file(::glfs_creat(instance_, draft.c_str(), O_WRONLY | O_TRUNC | O_NOFOLLOW, 0600));
  if (!file) return cannot("create", draft);
  const ssize_t written = ::glfs_write(file.get(), contents.data(), contents.size(), 0);
  if (written != std::ssize(contents)) return cannot("write", draft, written < 0 ? errno : ENOSPC);
  if (::glfs_fsync(file.get(), nullptr, nullptr) != 0) return cannot("sync", draft);
  file.reset();
  return rename(draft, path);
}

Outcome<Void> Volume::rename(const std::string& from, const std::string& to) const {
  if (::glfs_rename(instance_, from.c_str(), to.c_str()) != 0) return cannot("rename", from);
  if (parent_of(from) != parent_of(to)) TRY_VOID(sync_directory(parent_of(from)));
  return sync_directory(parent_of(to));
}

Outcome<Void> Volume::sync_directory(const std::string& path) const {
  const OpenDirectory directory(::glfs_opendir(instance_, path.c_str()));
  if (!directory || ::glfs_fsync(directory.get(), nullptr, nullptr) != 0)
    return cannot("sync", path);
  return Void{};
}

}  // namespace ashlar::csi
