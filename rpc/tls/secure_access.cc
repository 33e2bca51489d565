// Reads the file secure-access, which turns on TLS for management connections.
#include "rpc/tls/secure_access.h"

#include <fmt/format.h>
#include <unistd.h>

#include <fstream>
#include <sstream>

#include "core/lane.h"
#include "core/manual.h"
#include "rpc/tls/default_files.h"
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

void fall_back_to(const TlsFiles& named, TlsOptions& options) {
  const auto lacks = [](const std::string& option, const char* name) {
    return option.empty() && ::access(default_tls_file(name).c_str(), R_OK) != 0;
  };
  if (lacks(options.certificate, "glusterfs.pem") || lacks(options.key, "glusterfs.key")) {
    if (options.certificate.empty()) options.certificate = named.certificate;
    if (options.key.empty()) options.key = named.key;
  }
  if (lacks(options.authorities, "glusterfs.ca")) options.authorities = named.authorities;
}

}  // namespace

bool has_secure_access(const std::string& directory) {
  return ::access(path_in(directory).c_str(), F_OK) == 0;
}

std::shared_ptr<TlsCredentials> management_credentials(const std::string& directory,
                                                       const TlsFiles& named) {
  return offload_brief([&]() -> std::shared_ptr<TlsCredentials> {
    if (!has_secure_access(directory)) return {};
    Result<TlsOptions> options =
        load_options<TlsOptions>(read_options(path_in(directory)), path_in(directory));
    if (!options) {
      Log("tls").error("{}; using the default TLS options", options.error().detail);
      options = TlsOptions{};
    }
    options->is_enabled = true;
    fall_back_to(named, *options);
    return credentials_of(
        *options,
        fmt::format("{} requires a certificate, its key and the authorities for connections to "
                    "glusterd. To name other files, add the line 'option ssl-own-cert PATH' to it, "
                    "and likewise ssl-private-key and ssl-ca-list; see " ASHLAR_DOC_DIR
                    "docs/guide/tls.md",
                    path_in(directory)));
  });
}

}  // namespace ashlar
