// The source of a process's volfile, and the connection to glusterd that reports changes to it.
#pragma once

#include <functional>
#include <string>
#include <vector>

#include "client/arguments.h"
#include "core/graph.h"
#include "protocol/cluster/generation.h"
#include "rpc/client.h"

namespace ashlar {

class ReportSender;

/// Supplies this process with its volfile, from a file or from glusterd. The connection to glusterd
/// stays open for the life of the process: glusterd announces new volfiles on it, bricks register
/// their ports on it, and translators' reports leave on it. A mount or libgfapi program that loses
/// its servers turns to the other nodes of the pool.
class VolfileSource {
 public:
  VolfileSource(Lane& lane, const Arguments& arguments);
  /// As above, with these servers instead of the arguments'.
  VolfileSource(Lane& lane, const Arguments& arguments, std::vector<Endpoint> servers);
  ~VolfileSource();

  /// Makes first() give up after one attempt at each server, instead of after `first_wait`.
  void try_each_server_once() { tries_once_ = true; }
  /// Returns the first volfile. Tries the servers in turn for `first_wait`, plus `server_wait` for
  /// each backup server. Suspends.
  /// errors  those of the file system or of glusterd · notconn: no server was reached
  Result<std::string> first();
  /// From now on, calls `changed(text)` on a fiber whenever glusterd has a different volfile.
  /// A change since first() is reported too.
  void watch(std::function<void(const std::string&)> changed);
  /// Records that a brick on `host` has this generation. If the server does not supply the matching
  /// volfile soon, other nodes are asked, beginning with that host.
  void seek(const generation::Generation& newer, const std::string& host);
  /// Waits until the volfile is as new as seek() has required, and returns it. Suspends.
  /// errors  notconn: no server has supplied it by `deadline`
  Result<std::string> await_current(Nanos deadline);
  /// Whether glusterd has reported the volume as started.
  bool is_volume_started() const { return is_volume_started_; }
  /// Calls `dump` on a fiber whenever glusterd wants this process to write a statedump.
  void on_statedump(std::function<void()> dump) { dump_wanted_ = std::move(dump); }
  /// The id that the volume had when a client got its first volfile. A volume that is created later
  /// under the same name has another id, and its volfiles are ignored. Null for bricks and daemons,
  /// for a volfile from a file, and when glusterd returns no id.
  const Gfid& pinned_id() const { return pinned_id_; }
  /// Returns the pinned id, or asks glusterd if there is none. Suspends.
  /// errors  noent: the volfile came from a file · notconn · those of glusterd
  Result<Gfid> volume_id();
  /// Registers a brick's ports with glusterd, now and after each reconnect. Port 0 means that the
  /// brick does not listen on that transport. Suspends.
  void sign_in(std::uint16_t port, std::uint16_t rdma_port);
  /// Unregisters the ports of a brick that is shutting down cleanly. Suspends.
  void sign_out();
  /// Closes the connection to glusterd. Suspends.
  void stop();

  static constexpr Nanos first_wait = std::chrono::seconds(10);
  /// When there are several servers, the time after which one that does not answer is skipped.
  static constexpr Nanos server_wait = std::chrono::seconds(5);

 private:
  class Callbacks;

  Endpoint next_server();
  void learn_servers(const Dict& xdata);
  bool is_current() const { return !generation_.is_superseded_by(newest_); }
  std::unexpected<Error> refused(Errno refusal);
  bool attempt_failed(const Error& error);
  void fetch_again();
  Result<Void> fetch(Connection& connection);
  Result<Gfid> ask_volume_id(Connection& connection);
  Result<Void> check_volume_id(Connection& connection);
  Result<Void> register_ports(Connection& connection);
  /// The brick's ports, with the names under which glusterd registers them.
  std::vector<std::pair<std::string, std::uint16_t>> ports() const;

  Lane& lane_;
  const Arguments& arguments_;
  const Log log_{"glusterfs"};
  std::unique_ptr<Callbacks> callbacks_;
  std::unique_ptr<RpcClient> client_;
  std::unique_ptr<ReportSender> reports_;
  const std::vector<Endpoint> servers_;
  std::vector<Endpoint> learned_servers_;     ///< From the last reply to GETSPEC.
  std::optional<Endpoint> preferred_server_;  ///< For the next attempt only.
  Endpoint server_;                           ///< Of the current connection or attempt.
  std::size_t servers_tried_ = 0;
  std::shared_ptr<TlsCredentials> credential_;  ///< That of the arguments, or else of this node.
  const bool may_use_any_node_;
  generation::Generation generation_;  ///< Of `text_`.
  generation::Generation newest_;      ///< That a volfile or a brick has shown.
  bool is_volume_started_ = false;
  bool tries_once_ = false;
  std::string text_;
  Gfid pinned_id_;
  Gfid foreign_id_;  ///< The last mismatching volume id that was logged.
  Error last_error_{Errno::notconn};
  bool has_text_ = false;
  bool has_missed_change_ = false;
  bool is_refused_ = false;
  bool gave_up_ = false;
  std::uint16_t port_ = 0;
  std::uint16_t rdma_port_ = 0;
  Condition arrived_;
  std::function<void(const std::string&)> changed_;
  std::function<void()> dump_wanted_;
  Nursery nursery_;
};

/// Gives a mount or a libgfapi program without a credential that of its volume in the default
/// directory, if there is one: SERVER.VOLNAME.pem, or else VOLNAME.pem. Blocks briefly.
void find_default_credential(Arguments& arguments);
/// As above, with these servers instead of the arguments'.
void find_default_credential(Arguments& arguments, const std::vector<Endpoint>& servers);

/// Returns the graph that a volfile describes, with the implicit translators added and the command
/// line's overrides applied.
/// volume_id  unless it is null, only bricks of the volume with this id accept the graph's clients
/// errors     inval, noent: see parse_volfile and select_root; an override whose exact name matches
///            no translator
Result<GraphSpec> graph_spec(const std::string& volfile_text, const std::string& source_name,
                             const Arguments& arguments, const Gfid& volume_id = {});

}  // namespace ashlar
