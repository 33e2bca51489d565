// The records of targets need no sync, because no mount outlasts a restart of the node.
#include "csi/node/state_directory.h"

#include <fmt/format.h>
#include <sys/stat.h>

#include <cerrno>
#include <filesystem>

#include "core/storage/files.h"
#include "csi/json_fields.h"
#include "csi/names.h"
#include "protocol/json/bytes.h"

namespace ashlar::csi {
namespace {

Outcome<std::optional<Target>> read_target(const std::string& file) {
  const Result<std::string> text = read_file(file);
  if (!text && text.error() == Errno::noent) return std::nullopt;
  if (!text) return refuse(Code::internal, describe(text.error()));
  const Json fields = json_bytes::parse(*text);
  // Only a power loss can damage a record, and the mount is gone after that.
  if (!fields.is_object()) return std::nullopt;
  return Target{.path = text_in(fields, "path"),
                .claim = text_in(fields, "claim"),
                .mount_key = text_in(fields, "mount"),
                .arguments = text_in(fields, "arguments"),
                .is_exclusive = flag_in(fields, "is_exclusive"),
                .is_only_writer = flag_in(fields, "is_only_writer")};
}

Outcome<std::vector<std::string>> names_in(const std::string& directory) {
  Result<std::vector<std::string>> names = list_directory(directory);
  if (!names) return refuse(Code::internal, describe(names.error()));
  return *std::move(names);
}

}  // namespace

std::string VolumeMount::key() const {
  return fmt::format("{:.64}.{:.64}.{:.16}", pool, volume,
                     short_digest(fmt::format("{}/{}/{}", pool, volume, options)));
}

Outcome<StateDirectory> StateDirectory::open(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  const std::string canonical = error ? "" : std::filesystem::canonical(path, error).string();
  if (error) return cannot("create", path, error.value());
  for (const char* name : {"/mounts", "/targets", "/locks"}) {
    const std::string directory = canonical + name;
    if (::mkdir(directory.c_str(), 0700) != 0 && errno != EEXIST)
      return cannot("create", directory);
  }
  return StateDirectory(canonical);
}

Outcome<std::vector<std::string>> StateDirectory::mount_keys() const {
  return names_in(path_ + "/mounts");
}

std::string StateDirectory::record_path(const std::string& target_path) const {
  return path_ + "/targets/" + short_digest(target_path);
}

Outcome<std::optional<Target>> StateDirectory::target(const std::string& path) const {
  return read_target(record_path(path));
}

Outcome<std::vector<Target>> StateDirectory::targets() const {
  TRY(const std::vector<std::string> names, names_in(path_ + "/targets"));
  std::vector<Target> all;
  for (const std::string& name : names) {
    if (name.ends_with(".new")) continue;
    TRY(std::optional<Target> one, read_target(fmt::format("{}/targets/{}", path_, name)));
    if (one) all.push_back(*std::move(one));
  }
  return all;
}

Outcome<Void> StateDirectory::save(const Target& target) const {
  const std::string text = json_bytes::encode({{"path", target.path},
                                               {"claim", target.claim},
                                               {"mount", target.mount_key},
                                               {"arguments", target.arguments},
                                               {"is_exclusive", target.is_exclusive},
                                               {"is_only_writer", target.is_only_writer}});
  const Errno error = replace_file(record_path(target.path), text, SyncPolicy::none);
  if (error != Errno::ok) return cannot("record", target.path, static_cast<int>(error));
  return Void{};
}

Outcome<Void> StateDirectory::forget_target(const std::string& path) const {
  if (::unlink(record_path(path).c_str()) != 0 && errno != ENOENT)
    return cannot("remove the record of", path);
  return Void{};
}

}  // namespace ashlar::csi
