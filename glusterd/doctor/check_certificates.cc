// Doctor checks of TLS certificates and keys: expiry and file permissions.
#include <fmt/format.h>
#include <openssl/pem.h>
#include <openssl/x509.h>
#include <sys/stat.h>

#include <cstdio>
#include <map>
#include <memory>
#include <optional>

#include "core/manual.h"
#include "glusterd/doctor/checks.h"
#include "rpc/tls/default_files.h"

namespace ashlar::glusterd {
namespace {

constexpr const char* certificates_topic = "certificates";
constexpr int soon_days = 30;

using Certificate = std::unique_ptr<X509, void (*)(X509*)>;

/// Returns the days until the earliest expiry of a certificate in the file, negative if one has
/// expired. Returns nothing if the file has no certificate. Blocks.
std::optional<int> days_left(const std::string& path) {
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "re"), std::fclose);
  std::optional<int> least;
  while (file != nullptr) {
    const Certificate one(PEM_read_X509(file.get(), nullptr, nullptr, nullptr), X509_free);
    int days = 0, rest_s = 0;
    if (one == nullptr ||
        ASN1_TIME_diff(&days, &rest_s, nullptr, X509_get0_notAfter(one.get())) != 1)
      break;
    if (rest_s < 0) --days;
    least = std::min(least.value_or(days), days);
  }
  return least;
}

/// Blocks.
void check_file(const std::string& path, const std::string& remedy, Findings& findings) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0) return;  // each is optional
  const std::optional<int> days = days_left(path);
  if (!days)
    findings.problem(coded("certificate-invalid"),
                     fmt::format("{} has no certificate in it that can be read", path), remedy);
  else if (*days < 0)
    findings.problem(coded("certificate-invalid"),
                     fmt::format("a certificate in {} has expired", path), remedy);
  else if (*days < soon_days)
    findings.warning(coded("certificate-expiring"),
                     fmt::format("a certificate in {} expires in {} days", path, *days), remedy);
}

/// Blocks.
void check_key(const std::string& path, Findings& findings) {
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || (status.st_mode & 077) == 0) return;
  findings.problem(coded("key-readable"), fmt::format("others than root can read the key {}", path),
                   fmt::format("chmod 600 {}", path));
}

/// Returns the remedy for each certificate file that an option of a started volume names.
std::map<std::string, std::string> certificates_in_options(const ClusterState& state) {
  std::map<std::string, std::string> remedies;
  for (const auto& [name, record] : state.volumes) {
    if (record.volume.status != VolumeStatus::started) continue;
    for (const auto& [key, path] : record.volume.options)
      if (key == "ssl.own-cert" || key == "ssl.ca-list" || key == "s3.tls-certificate")
        remedies.emplace(path,
                         fmt::format("Renew it; the option {} of volume {} names it", key, name));
  }
  return remedies;
}

}  // namespace

void check_certificates(Services& services, Findings& findings) {
  const std::string pool = services.settings.working_directory + "/pool";
  const std::string console = console_certificate_path(services.settings);
  const bool has_console = services.cluster.state().settings.console.is_enabled();
  std::map<std::string, std::string> remedies = certificates_in_options(services.cluster.state());
  offload([&] {
    check_file(pool + "/node.pem",
               "Renew it with the same key, see " ASHLAR_DOC_DIR "docs/guide/security.md",
               findings);
    check_file(pool + "/authorities.pem", "Get the authorities' new certificates", findings);
    if (has_console) {
      check_file(console, "Renew it, or remove the file so that glusterd makes a new one",
                 findings);
      check_key(console, findings);
    }
    for (const char* name : {"glusterfs.pem", "glusterfs.ca"})
      remedies[default_tls_file(name)] = "Clients and bricks need it for TLS: renew it";
    for (const auto& [path, remedy] : remedies) check_file(path, remedy, findings);
    for (const std::string& key :
         {pool + "/node.key", pool + "/credential.pem", std::string("/etc/ssl/glusterfs.key")})
      check_key(key, findings);
  });
  findings.otherwise_good(
      certificates_topic,
      "certificates are valid for a month or more, and only root can read the keys");
}

}  // namespace ashlar::glusterd
