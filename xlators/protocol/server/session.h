// The state that a brick keeps for each connected client.
#pragma once

#include <optional>
#include <set>
#include <string>
#include <vector>

#include "core/inode.h"
#include "core/slots.h"
#include "protocol/brick/client_link.h"
#include "protocol/peer_kind.h"
#include "rpc/codec/glfs4.h"
#include "rpc/program.h"
#include "xlators/protocol/server/write_order.h"

namespace ashlar {
class Xlator;
}

namespace ashlar::server {

/// A client's open files by fd number. A new file gets the smallest free number, starting at 0.
class FdTable {
 public:
  static constexpr std::size_t fds_max = 1 << 20;

  /// errors  mfile: fds_max are open
  Result<std::int64_t> add(FdPtr fd);
  /// Null when there is no such number.
  FdPtr find(std::int64_t number) const;
  /// Whether any of the files is open on this inode.
  bool has_open(const Inode& inode) const;
  /// Removes and returns the file; null when there is no such number.
  FdPtr remove(std::int64_t number);
  /// Empties the table.
  std::vector<FdPtr> take_all();
  std::size_t size() const { return count_; }
  /// One more than the largest number so far, and the smallest free one.
  std::size_t capacity() const { return fds_.size(); }
  std::size_t lowest_free() const { return lowest_free_; }

 private:
  std::vector<FdPtr> fds_;
  std::size_t lowest_free_ = 0;
  std::size_t count_ = 0;
};

struct Session;

/// Keeps a fop in its session's list of calls for as long as this object lives.
class CallInProgress {
 public:
  /// It determines how many such calls may wait for later messages at once.
  enum class Kind : std::uint8_t { blocking_lock, with_data, other };

  /// The call must be served on the current fiber.
  CallInProgress(Session& session, IncomingCall& call, std::string_view fop, Kind kind);
  ~CallInProgress();
  CallInProgress(const CallInProgress&) = delete;
  CallInProgress& operator=(const CallInProgress&) = delete;

  Call& call() const { return call_.caller(); }
  std::string_view fop() const { return fop_; }
  CallInProgress* next() const { return next_; }
  bool runs_on(const Fiber& fiber) const { return &fiber_ == &fiber; }
  /// Exempts the call from the connection's limit. Returns false if too many calls are exempt.
  bool exempt();

  Nanos waiting_since = never;  ///< The start of its current MessageWait.

 private:
  Session& session_;
  CallInProgress* before_ = nullptr;
  CallInProgress* next_;
  IncomingCall& call_;
  const Fiber& fiber_ = this_fiber::get();
  const std::string_view fop_;
  const Kind kind_;
  bool is_exempt_ = false;
};

/// What the brick keeps for a connection after SETVOLUME.
struct Session final : Slot {
  ~Session() override {
    if (client) client->slots().drop(ClientLink::slot);  // translators may keep the client
  }

  ClientPtr client;
  ClientLink* link = nullptr;  ///< It is in the slots of `client`.
  Xlator* brick = nullptr;     ///< The child that the client asked for.
  PeerKind kind = PeerKind::glusterfs;
  FdTable fds;
  InodePtr subdir;  ///< What the client sees as the root; null: the root.
  std::string subdir_path = "/";
  std::string identity;  ///< The uid without its count of reconnects.
  /// The values of mount_keys::token and mount_keys::epoch. The token is empty without them.
  std::pair<std::string, std::int64_t> mount_epoch;
  std::string username, password;
  std::string place;         ///< See handshake_keys::place; empty if the client has sent none.
  std::string generation;    ///< Of the client's volfile when it connected.
  std::string graph_bricks;  ///< See late_clients::graph_bricks.
  std::string process_name, version;
  std::int64_t op_version = 0;
  bool is_reopening = false;        ///< See handshake_keys::reopens.
  bool lacks_thin_arbiter = false;  ///< See thin_arbiter_report::is_reached.
  std::string_view proof;           ///< See admission::Enforcer::Visitor.
  bool has_grant = false;           ///< It has shown a client's credential.
  bool was_read_only = false;       ///< For at least one of its requests.
  bool is_trusted = false;
  bool may_change_locked_objects = false;  ///< See locked_objects::key.
  bool can_be_trusted = false;       ///< The brick has credentials with which a client can log in.
  bool accepts_lag_notices = false;  ///< See lag::notices.
  bool repeats_its_work = false;     ///< See lag::repeats_its_work().
  bool is_watched = false;           ///< Server::follow_client() runs.
  bool is_contended = false;         ///< Other clients may be waiting for its locks.
  bool has_late_changes = false;     ///< See AddedReplicas.
  bool is_lost = false;
  std::set<std::string> known_replicas;    ///< See AddedReplicas::learn_from().
  std::optional<std::int64_t> lag_number;  ///< See lag::session.
  std::int64_t ping_timeout_s = 0;         ///< See lag::ping_timeout.
  std::uint64_t requests = 0;
  std::optional<std::size_t> log_row;  ///< In the RequestLog, if the client has asked for one.
  /// Calls that a limit or an earlier write has delayed, and the connection does not count.
  std::size_t throttled = 0;
  std::size_t exempted = 0;  ///< The same for calls that have waited for a later message.
  WriteOrder writes;
  /// The latest checkpoints::time that the client has got, until a checkpoint has begun after it.
  std::optional<Nanos> awaits_checkpoint_after;
  /// The value of sync_keys::write_count; empty for a client of GlusterFS.
  std::optional<std::int64_t> write_count;
  CallInProgress* calls = nullptr;  ///< Newest first.
};

/// Resolves the gfids and fd numbers of a request.
class SessionResolver final : public glfs4::RequestResolver {
 public:
  SessionResolver(Session& session, InodeTable& inodes, bool maps_root)
      : session_(session), inodes_(inodes), maps_root_(maps_root && session.subdir) {}
  InodePtr inode(const Gfid& gfid) override;
  Result<FdPtr> fd(std::int64_t number, const Gfid& gfid) override;

 private:
  Session& session_;
  InodeTable& inodes_;
  const bool maps_root_;
};

}  // namespace ashlar::server
