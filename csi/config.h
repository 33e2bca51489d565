// The configuration file, which lists the pools and the volumes on which claims are created. See
// docs/guide/kubernetes.md.
#pragma once

#include <map>
#include <mutex>
#include <string>
#include <vector>

#include "csi/status.h"

namespace ashlar::csi {

/// A volume on which the controller may create claims.
struct ProvisionedVolume {
  std::string pool;
  std::string volume;
  std::vector<std::string> servers;
  std::string directory;
  std::string token;
};

struct Config {
  std::map<std::string, std::vector<std::string>> servers;  ///< By pool.
  std::vector<ProvisionedVolume> volumes;

  /// errors  not_found: the pool is not configured
  Outcome<std::vector<std::string>> servers_of(const std::string& pool) const;
  /// Returns the only volume that matches. An empty argument matches any name.
  /// errors  invalid_argument: none or several match
  Outcome<ProvisionedVolume> choose(const std::string& pool, const std::string& volume) const;
};

/// Any thread may use it.
class ConfigFile {
 public:
  explicit ConfigFile(std::string path) : path_(std::move(path)) {}

  /// Reads the file.
  /// errors  failed_precondition: it is unreadable or invalid
  Outcome<Config> read() const;
  /// Reads the file. If that fails, logs why and returns the last valid contents.
  Config current();

 private:
  const std::string path_;
  std::mutex mutex_;
  Config last_;
  std::string last_problem_;
};

}  // namespace ashlar::csi
