// Reports a lagging brick to the parent, and leaves it behind if the parent decides so
// (docs/internals/lagging-bricks.md).
#pragma once

#include <cstdint>

#include "core/fops.h"
#include "protocol/cluster/lag.h"
#include "rpc/client.h"

namespace ashlar::client {

class ProtocolClient;

/// What one protocol/client knows about the lag of its brick. No method suspends.
class LagWatch {
 public:
  explicit LagWatch(ProtocolClient& client) : client_(client) {}

  /// Returns 0 if the brick is never left behind.
  Nanos timeout() const;
  /// Whether the brick was left behind, and the client has not connected since.
  bool is_left() const { return is_left_; }

  /// These take the dictionaries of SETVOLUME.
  void offer_keys(Dict& request);
  void handshake_refused(const Dict& reply);

  /// Watches the connection for silence, according to the current options.
  void watch(Connection& connection);
  void record_return();
  void record_disconnect() { is_stalled_ = false; }
  void handle_notice(const Dict& notice);

  /// These answer lag::leave_ipc and lag::return_ipc.
  Result<Ipc::Reply> leave_brick();
  Result<Ipc::Reply> return_to_brick();

 private:
  /// Whether the brick sends notices, and answers lag::check_ipc.
  bool has_notices() const;
  bool watches_silence() const;
  void report_state(lag::State state);
  void check_all_bricks(bool alerts_others);
  void check_brick(bool alerts_others);
  void send_check(Dict xdata);
  void announce_departure();

  ProtocolClient& client_;
  bool is_stalled_ = false;  ///< According to its last notice on this connection.
  bool is_left_ = false;
  bool is_needed_ = false;                            ///< See lag::return_ipc.
  bool reports_stall_ = false, is_checking_ = false;  ///< A fiber does so.
  Nanos check_after_{0};
  std::int64_t session_ = 0;  ///< See lag::session.
};

}  // namespace ashlar::client
