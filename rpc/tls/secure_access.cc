// Reads the file secure-access, which turns on TLS for management connections.
#include "rpc/tls/secure_access.h"

#include <unistd.h>

#include <fstream>
#include <sstream>

#include "core/lane.h"
#include "rpc/tls/options.h"

namespace ashlar {
namespace {

std::string path_in(const std::string& directory) { return directory + "/secure-access"; }

/// The options in the file's text; it may be empty.
OptionMap read_options(const std::string& path) {
  OptionMap options;
  std::ifstream file(path);
  for (std::string line; std::getline(file, line);) {
    std::istringstream words(line);
    std::string option, key, value;
    if (words >> option >> key >> value && option == "option") options[key] = value;
  }
  return options;
}

}  // namespace

bool has_secure_access(const std::string& directory) {
  return ::access(path_in(directory).c_str(), F_OK) == 0;
}

std::shared_ptr<TlsCredentials> management_credentials(const std::string& directory) {
  return offload_brief([&]() -> std::shared_ptr<TlsCredentials> {
    if (!has_secure_access(directory)) return {};
    Result<TlsOptions> options =
        load_options<TlsOptions>(read_options(path_in(directory)), path_in(directory));
    if (!options) {
      Log("tls").error("{}; using the default TLS options", options.error().detail);
      options = TlsOptions{};
    }
    options->is_enabled = true;
    return credentials_of(*options);
  });
}

}  // namespace ashlar
