// The description of a brick's clients for `gluster volume status`.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace ashlar {

/// A client of a brick, as `volume status` shows it.
struct ConnectedClient {
  struct OpenFd {
    std::int64_t number = 0;
    std::int32_t pid = 0, flags = 0;
  };
  struct PendingCall {
    std::uint32_t uid = 0, gid = 0;
    std::int32_t pid = 0;
    std::uint64_t id = 0;
    std::string_view fop;
  };

  std::string address;  ///< HOST:PORT
  std::string uid;      ///< Its process-uuid, see Client.
  std::string process;  ///< The kind that it reports: "fuse", "glustershd"; may be empty.
  std::int64_t op_version = 0;
  std::uint64_t bytes_received = 0, bytes_sent = 0;
  std::vector<OpenFd> fds;
  std::uint64_t fd_numbers = 0, first_free_fd = 0;  ///< Size of its fd table.
  std::vector<PendingCall> calls;
};

/// An xlator that serves clients; found by dynamic_cast.
class ClientSource {
 public:
  virtual ~ClientSource();
  virtual std::vector<ConnectedClient> connected_clients() const = 0;
};

}  // namespace ashlar
