// One RPC connection, which carries calls in both directions.
#pragma once

#include <deque>
#include <functional>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "core/log.h"
#include "core/ref.h"
#include "core/slots.h"
#include "core/sync.h"
#include "rpc/codec/onc.h"
#include "rpc/codec/record.h"
#include "rpc/program.h"
#include "rpc/send_queue.h"
#include "rpc/transport/pending_connections.h"

namespace ashlar {

struct ConnectionOptions {
  /// The maximum number of the peer's calls in progress; at the limit, reading stops. 0: no limit.
  std::size_t outstanding_max = 64;
  /// The connection is closed if the peer is silent for this long while a call waits. 0: never.
  Nanos ping_timeout{0};
  /// A call without a reply for so long fails with notconn; 0: never. Checked once a second.
  Nanos frame_timeout = std::chrono::seconds(1800);
  /// Longest record before trust(), and after it.
  std::size_t untrusted_record_bytes = 1 << 20;
  std::size_t record_bytes = RecordReader::record_bytes_max;
  /// Shared by the connections of a server; while it has no room, reading stops. Null: no limit.
  std::shared_ptr<CallBudget> budget = {};
};

/// One RPC connection, both directions: calls to the peer, and calls of the peer to registered
/// programs. A lane's object: every member is called from the lane only.
///
/// Cost of a round trip, each side: one sendmsg, one recv, one epoll_wait; no other thread; memory
/// for the message from pools. Messages that become ready in the same turn of the lane leave with
/// one sendmsg. Only large payloads are copied in the thread pool, and run() waits for that work.
class Connection {
 public:
  struct Reply {
    IoBuf record;
    std::span<const std::byte> results;  ///< Within `record`.
    Payload payload;
  };
  /// Finds the payload of a reply, counted from the first result; see RecordSplitter.
  using ReplySplit = Split (*)(std::span<const std::byte> results);
  struct CallOptions {
    Nanos deadline = never;  ///< Lane time; the frame timeout holds too.
    ReplySplit split = nullptr;
    bool is_deferrable = false;  ///< Send the call with FlushPolicy::deferred.
    /// The frame timeout does not apply, as for a lock that another client may hold for months.
    bool may_block = false;
  };

  Connection(Lane& lane, std::unique_ptr<Transport> transport, std::span<Program* const> programs,
             ConnectionOptions options, std::string name);
  ~Connection();
  Connection(const Connection&) = delete;
  Connection& operator=(const Connection&) = delete;

  /// Serves the connection until it is lost or closed, and returns the reason. All of its fibers
  /// have ended by then. Call it once. Suspends.
  Error run();
  /// Ends the connection: calls under way fail with notconn, run() returns soon. Does not suspend.
  void close(Error reason);
  bool is_open() const { return !lost_; }
  /// Waits until the connection is lost. Suspends; canceled when the fiber is asked to stop.
  Wake wait_lost() {
    return lost_changed_.wait_until([&] { return lost_; });
  }

  /// Starts a call to the peer with the connection's credential flavor.
  XdrWriter begin_call(msg::ProgramId program, std::uint32_t procedure, const Call& caller) const;
  /// Sends the call, waits for the reply, which is a success of the RPC layer. Suspends.
  /// errors  notconn: the connection was lost, or the peer's RPC layer refused the call (detail
  ///         says how) · timedout: the deadline · canceled
  /// cost    1 round trip
  Result<Reply> call(XdrWriter request, Payload payload, const CallOptions& options);
  /// Sends a call and takes the reply as message M. `caller` defaults to uid 0. Suspends.
  /// errors  as call; badmsg
  template <class M, class Request>
  Result<M> ask(msg::ProgramId program, std::uint32_t procedure, const Request& request,
                Nanos deadline = never) {
    XdrWriter out = begin_call(program, procedure, Call{});
    xdr::write(out, request);
    TRY(const Reply reply, call(std::move(out), {}, {.deadline = deadline}));
    XdrReader in(reply.results);
    return xdr::read<M>(in);
  }
  /// Sends a call without waiting for a reply: callbacks and RELEASE. The call is dropped if the
  /// connection is lost. A peer that lets megabytes of them pile up is disconnected. Does not
  /// suspend.
  void post(XdrWriter request, FlushPolicy policy = FlushPolicy::turn);
  template <class M>
  void post_message(msg::ProgramId program, std::uint32_t procedure, const M& message) {
    XdrWriter out;
    onc::begin_call(out, program, procedure, onc::Flavor::none, Call{});
    xdr::write(out, message);
    post(std::move(out));
  }

  onc::Flavor flavor() const { return flavor_; }
  void set_flavor(onc::Flavor flavor) { flavor_ = flavor; }
  /// The xid of the next call. The owner may carry it over to the next connection.
  std::uint32_t next_xid() const { return next_xid_; }
  void set_next_xid(std::uint32_t xid) { next_xid_ = xid; }
  /// Marks the peer as authenticated: long records are accepted from now on.
  void trust() {
    reader_.set_limit(options_.record_bytes);
    is_trusted_ = true;
    ticket_.reset();
  }
  /// What ends a connection's pending state: the call of trust(), or the peer's first message.
  enum class KnownBy : std::uint8_t { trust, message };
  void set_pending(PendingConnections::TicketPtr ticket, KnownBy known_by) {
    ticket_ = std::move(ticket);
    known_by_ = known_by;
  }
  /// Whether checksums of records would be of use: TLS has its own, and a local link is no network.
  bool benefits_from_checksums() const {
    return !peer().certified_name && !transport_->has_local_link();
  }
  /// Lets the peer begin to send checksums. If it does, this end sends them too.
  void accept_checksums() { reader_.accept_checksums(); }
  /// Begins to send checksums to a peer that accepts them.
  void start_checksums() {
    accept_checksums();
    has_checksums_ = true;
  }
  bool has_checksums() const { return has_checksums_; }
  void set_outstanding_max(std::size_t count);
  void set_timeouts(Nanos ping, Nanos frame);
  /// Sends a ping, unless one is unanswered. Does not suspend.
  void ping();
  /// Makes this end send pings while a record arrives slowly. The peer's own ping waits behind that
  /// record, so the peer would otherwise hear nothing. GlusterFS's clients do not accept pings.
  void enable_progress_pings() { sends_progress_pings_ = true; }
  /// How long a ping has been unanswered while nothing else has arrived either.
  Nanos silence() const;
  /// While calls wait and a ping is unanswered, `report` gets silence() at this interval. It must
  /// not suspend. An empty function ends the reports.
  void watch_silence(Nanos interval, std::function<void(Nanos silence)> report);
  /// Whether reading has stopped, because the peer's calls have reached outstanding_max.
  bool is_full() const {
    return options_.outstanding_max != 0 && counted_ >= options_.outstanding_max;
  }
  /// Whether reading has stopped, because of is_full() or because the budget has no room.
  bool is_unread() const;
  Nanos last_heard() const { return last_heard_; }

  const PeerAddress& peer() const { return transport_->peer(); }
  Transport& transport() { return *transport_; }
  /// Whether large payloads are passed in shared memory (rpc/shm/memory.h).
  bool has_lender() const { return transport_->lender() != nullptr; }
  /// Small messages go through shared memory, see rpc/shm/rings.h.
  bool has_rings() const { return transport_->has_rings(); }
  const std::string& name() const { return name_; }
  Lane& lane() const { return lane_; }
  std::size_t calls_waiting() const { return waiting_count_; }
  std::size_t calls_served() const { return serving_; }
  /// The calls being served, except those that wait for another client, such as blocked locks.
  std::size_t calls_in_progress() const { return counted_; }
  std::uint64_t bytes_received() const { return bytes_received_; }
  const SendQueue& outgoing() const { return outgoing_; }

  /// The server's state for this connection. T must be the type that was given to set_state().
  template <class T>
  T* state() const {
    return static_cast<T*>(state_.get());
  }
  void set_state(std::unique_ptr<Slot> state) { state_ = std::move(state); }

  void retain() { ++references_; }
  void release() {
    if (--references_ == 0) delete this;
  }

 private:
  friend class IncomingCall;
  struct Waiting;
  class WaitingTable;
  class Splitter;

  Result<Void> send(XdrWriter message, Payload payload, FlushPolicy policy, BudgetClaim claim = {});
  Result<Void> send_reply(XdrWriter message, Payload payload, FlushPolicy policy);
  Result<Void> claim_for_record(std::size_t bytes);
  void send_sign_of_life();
  Error read_all();
  Result<Void> take_record(RecordReader::Record record);
  Result<Void> take_reply(RecordReader::Record record);
  std::unique_ptr<IncomingCall> idle_call();
  Result<Void> take_call(RecordReader::Record record);
  void serve(IncomingCall* call, Program& program);
  void serve_next_in_order();
  void serve_dump(const onc::CallHeader& header);
  Result<Void> send_auth_error(std::uint32_t xid);
  void send_refusal(std::uint32_t xid, onc::AcceptStatus status, msg::ProgramId program);
  Program* find_program(msg::ProgramId id) const;
  void fail_waiting();
  void watch_time();
  Nanos watch_interval() const;
  void check_time();
  void fail_overdue_calls();
  void record_progress();

  Lane& lane_;
  const std::unique_ptr<Transport> transport_;
  PendingConnections::TicketPtr ticket_;
  KnownBy known_by_ = KnownBy::trust;
  std::vector<Program*> programs_;
  ConnectionOptions options_;
  const std::string name_;
  const Log log_;
  std::unique_ptr<BudgetAccount> account_;  ///< Null without a budget.
  BudgetClaim record_claim_;                ///< For the record that is being read.
  RecordReader reader_;
  SendQueue outgoing_;
  std::unique_ptr<Slot> state_;
  onc::Flavor flavor_ = onc::Flavor::glusterfs_v2;
  bool has_checksums_ = false;
  bool is_trusted_ = false;
  std::uint32_t references_ = 0;

  std::unique_ptr<WaitingTable> waiting_;
  std::size_t waiting_count_ = 0;
  std::uint32_t next_xid_ = 2;
  std::uint32_t ping_xid_ = 0;  ///< Of the ping under way; 0: none.
  Nanos ping_sent_{0};
  Nanos last_heard_{0};
  std::uint64_t sent_while_full_ = 0;
  bool sends_progress_pings_ = false;
  Nanos quiet_since_ = never;  ///< When record_progress() first ran after the last send.
  std::uint64_t bytes_received_ = 0;
  bool watch_idle_ = false;
  Condition watch_wanted_;
  Nanos silence_interval_{0};
  std::function<void(Nanos)> report_silence_;

  std::size_t serving_ = 0;
  std::size_t counted_ = 0;
  Condition served_;
  std::vector<std::unique_ptr<IncomingCall>> idle_calls_;
  /// Calls of ordered programs that wait for their turn.
  std::deque<std::pair<IncomingCall*, Program*>> in_order_;
  Mutex in_order_turn_;
  Nursery calls_;
  Nursery service_;

  bool lost_ = false;
  Condition lost_changed_;
  Error reason_{Errno::notconn};
};

using ConnectionPtr = Ref<Connection>;

}  // namespace ashlar
