#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/arguments.h"
#include "core/graph.h"
#include "rpc/client.h"

namespace ashlar {

/// Where this process gets its volfile from: a file, or glusterd. Keeps the connection to glusterd
/// for the life of the process: it hears of changes there, and bricks register their port.
class VolfileSource {
 public:
  VolfileSource(Lane& lane, const Arguments& arguments);
  /// As above, with these servers instead of the arguments'.
  VolfileSource(Lane& lane, const Arguments& arguments, std::vector<Endpoint> servers);
  ~VolfileSource();

  /// first() gives up when each server has been tried, not after `first_wait`.
  void try_each_server_once() { tries_once_ = true; }
  /// The first text. Tries each server in turn for as long as `first_wait`, and `server_wait` more
  /// for each backup server. Suspends.
  /// errors  what the file system or glusterd says; notconn: no server was reached
  Result<std::string> first();
  /// Calls `changed(text)` on a fiber whenever glusterd has another text from now on.
  void watch(std::function<void(const std::string&)> changed) { changed_ = std::move(changed); }
  /// Calls `dump` on a fiber whenever glusterd wants this process to write a statedump.
  void on_statedump(std::function<void()> dump) { dump_wanted_ = std::move(dump); }
  /// The id that the volume had when a client got its first volfile. A volume that is created
  /// later under the same name has another id, and its volfiles are ignored. Null for bricks and
  /// daemons, for a volfile from a file, and when glusterd tells no id.
  const Gfid& pinned_id() const { return pinned_id_; }
  /// The volume's id: the pinned one, or else as glusterd has it. Suspends.
  /// errors  noent: the volfile came from a file · notconn · as glusterd answers
  Result<Gfid> volume_id();
  /// A brick: tells glusterd the ports, now and after each reconnect; 0: it does not listen so. Suspends.
  void sign_in(std::uint16_t port, std::uint16_t rdma_port);
  /// A brick ends in good order: tells glusterd. Suspends.
  void sign_out();
  /// Suspends.
  void stop();

  static constexpr Nanos first_wait = std::chrono::seconds(10);
  /// When there are several servers, the time after which one that does not answer is skipped.
  static constexpr Nanos server_wait = std::chrono::seconds(5);

 private:
  class Callbacks;

  const Endpoint& next_server();
  Result<Void> fetch(Connection& connection);
  Result<Gfid> ask_volume_id(Connection& connection);
  Result<Void> check_volume_id(Connection& connection);
  Result<Void> register_ports(Connection& connection);
  /// Where the brick listens, by the names that glusterd knows it by.
  std::vector<std::pair<std::string, std::uint16_t>> ports() const;

  Lane& lane_;
  const Arguments& arguments_;
  const Log log_{"glusterfs"};
  std::unique_ptr<Callbacks> callbacks_;
  std::unique_ptr<RpcClient> client_;
  const std::vector<Endpoint> servers_;
  std::size_t servers_tried_ = 0;
  bool tries_once_ = false;
  std::string text_;
  Gfid pinned_id_;
  Gfid foreign_id_;  ///< Of the last other volume that has been logged.
  Error last_error_{Errno::notconn};
  bool has_text_ = false;
  bool is_refused_ = false;
  bool gave_up_ = false;
  std::uint16_t port_ = 0;
  std::uint16_t rdma_port_ = 0;
  Condition arrived_;
  std::function<void(const std::string&)> changed_;
  std::function<void()> dump_wanted_;
  Nursery nursery_;
};

/// The graph that a volfile describes, with the command line's overrides applied.
/// volume_id  unless it is null, only bricks of the volume with this id accept the graph's clients
/// errors  inval, noent: see parse_volfile and select_root; an override whose exact name matches no
///         volume
Result<GraphSpec> graph_spec(const std::string& volfile_text, const std::string& source_name,
                             const Arguments& arguments, const Gfid& volume_id = {});

}  // namespace ashlar
