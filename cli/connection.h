// The CLI's connection to glusterd, over a Unix socket or TCP.
#pragma once

#include <string>

#include "cli/server.h"

namespace ashlar::cli {

/// Opens a new connection for each request, so that a session survives a restart of glusterd.
class Connection final : public Server {
 public:
  enum class Family { any, inet6 };
  /// remote_host  empty: the local daemon, by its Unix socket
  Connection(std::string socket_path, std::string remote_host, Family family)
      : socket_path_(std::move(socket_path)),
        remote_host_(std::move(remote_host)),
        family_(family) {}

  Result<Reply> call(const Request& request, std::chrono::seconds timeout) override;

 private:
  std::string socket_path_;
  std::string remote_host_;
  Family family_;
};

}  // namespace ashlar::cli
