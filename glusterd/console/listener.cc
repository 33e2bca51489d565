// Opens and closes the console's port, and creates the node's certificate for it.
#include "glusterd/console/listener.h"

#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cctype>
#include <cerrno>
#include <chrono>
#include <utility>
#include <vector>

#include "glusterd/commands/services.h"
#include "glusterd/interface_addresses.h"
#include "glusterd/store/file_ops.h"
#include "rpc/tls/https_identity.h"

namespace ashlar::glusterd {
namespace {

/// The names and addresses under which browsers are likely to reach this node. Suspends.
std::vector<std::string> console_host_names(const Services& services) {
  std::array<char, 256> own{};
  if (::gethostname(own.data(), own.size() - 1) != 0) own = {};
  std::vector<std::string> names = offload([] { return interface_addresses(); });
  for (const std::string& name : services.pool.own_contact().hostnames) names.push_back(name);
  names.insert(names.end(), {all_nodes(services).back().name(), own.data(), "localhost"});
  std::erase_if(names, [](const std::string& name) {
    return name.empty() || !std::ranges::all_of(name, [](unsigned char c) {
             return std::isalnum(c) != 0 || c == '.' || c == '-' || c == '_' || c == ':';
           });
  });
  std::ranges::sort(names);
  names.erase(std::ranges::unique(names).begin(), names.end());
  return names;
}

}  // namespace

void ConsoleListener::start(HttpServer::Answer answer) {
  answer_ = std::move(answer);
  const std::string path = console_certificate_path(services_.settings);
  credentials_ =
      std::make_shared<TlsCredentials>(TlsFiles{path, path, ""}, TlsRules{.serves_https = true});
  nursery_.spawn([this] {
    for (Wake wake = Wake::signaled; wake != Wake::canceled;) {
      is_woken_ = false;
      const Result<Void> followed = follow_settings();
      const std::string failure = followed ? "" : describe(followed.error());
      if (std::exchange(failure_, failure) != failure && !followed)
        log_.error("cannot serve the console, and will retry: {}", failure);
      // The certificate can be removed or expire at any time.
      const Nanos next = services_.cluster.state().settings.console.is_enabled()
                             ? services_.lane.now() + std::chrono::seconds(3)
                             : never;
      wake = woken_.wait_until([this] { return is_woken_; }, next);
    }
    stop_server();
  });
}

void ConsoleListener::wake() {
  is_woken_ = true;
  woken_.notify_all();
}

void ConsoleListener::stop_server() {
  port_ = 0;
  if (server_) server_->stop();
  server_.reset();
}

Result<Void> ConsoleListener::follow_settings() {
  const std::uint16_t wanted = services_.cluster.state().settings.console.port;
  if (port_ != wanted) stop_server();
  if (wanted == 0) return Void{};
  TRY_VOID(create_certificate());
  TRY_VOID(credentials_->current());
  if (port_ == wanted) return Void{};
  server_ = std::make_unique<HttpServer>(services_.lane, answer_);
  const Settings& settings = services_.settings;
  TRY_VOID(server_->listen(Endpoint::tcp(settings.bind_address, wanted),
                           {.family = settings.family, .tls = credentials_}));
  port_ = wanted;
  log_.info("the console is served on port {}", port_);
  return Void{};
}

// The key and the certificate share a file, so that no crash or renewal can separate them.
Result<Void> ConsoleListener::create_certificate() const {
  const std::string path = console_certificate_path(services_.settings);
  const std::string name = "Ashlar console " + services_.cluster.state().node.text();
  const bool is_needed = offload_brief([&] {
    struct stat status{};
    return ::lstat(path.c_str(), &status) == 0 ? needs_renewal(path, name) : errno == ENOENT;
  });
  if (!is_needed) return Void{};
  const std::vector<std::string> hosts = console_host_names(services_);
  return offload([&]() -> Result<Void> {
    TRY(const TlsIdentity identity, make_https_identity(name, hosts));
    DiskOps disk;
    return replace_file(disk, path, identity.certificate + identity.key);
  });
}

void ConsoleListener::check(Services&, const NodeFacts&, Findings& all) {
  if (failure_.empty()) return;
  all.warning(coded("console-down"), "the console is not served: " + failure_,
              "Remove the cause, or choose another port with 'gluster console enable port "
              "PORT'. glusterd retries every few seconds");
}

}  // namespace ashlar::glusterd
