// One RPC connection: outgoing calls, incoming calls, pings and timeouts.
#include "rpc/connection.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

#include "core/check.h"
#include "core/runtime/transfer.h"
#include "rpc/call_budget.h"
#include "rpc/codec/payload_checksum.h"
#include "rpc/codec/record_checksum.h"

namespace ashlar {
namespace {

constexpr std::size_t posted_bytes_max = 2 * SendQueue::queued_bytes_max;
constexpr std::size_t idle_calls_max = 64;
/// A peer whose pings cannot be read gets a message at this interval.
constexpr Nanos quiet_max = std::chrono::milliseconds(400);

std::string_view describe_status(std::uint32_t status) {
  constexpr std::string_view texts[] = {"success",
                                        "the program is unknown",
                                        "the program's version is unknown",
                                        "the procedure is unknown",
                                        "the arguments are malformed or not allowed now",
                                        "the peer had an internal failure"};
  return status < std::size(texts) ? texts[status] : "the peer refused it";
}

}  // namespace

// --- Calls to the peer --------------------------------------------------------------------------

/// A call that waits for its reply; on the stack of the fiber that made it.
struct Connection::Waiting {
  std::uint32_t xid = 0;
  ReplySplit split = nullptr;
  Nanos sent_at{0};
  bool may_block = false;
  std::optional<Result<Reply>> outcome;
  WaitQueue queue;
  Waiting* same_bucket = nullptr;
  Waiting* older = nullptr;
  Waiting* newer = nullptr;
  bool is_listed = true;
};

/// The waiting calls: by xid in O(1), and in the order of sending. Allocates nothing per call.
class Connection::WaitingTable {
 public:
  void add(Waiting& call) {
    Waiting*& bucket = buckets_[call.xid % buckets_.size()];
    call.same_bucket = bucket;
    bucket = &call;
    call.older = newest_;
    (newest_ ? newest_->newer : oldest_) = &call;
    newest_ = &call;
  }
  Waiting* find(std::uint32_t xid) const {
    for (Waiting* call = buckets_[xid % buckets_.size()]; call; call = call->same_bucket)
      if (call->xid == xid) return call;
    return nullptr;
  }
  void remove(Waiting& call) {
    Waiting** link = &buckets_[call.xid % buckets_.size()];
    while (*link != &call) link = &(*link)->same_bucket;
    *link = call.same_bucket;
    (call.older ? call.older->newer : oldest_) = call.newer;
    (call.newer ? call.newer->older : newest_) = call.older;
    call.is_listed = false;
  }
  Waiting* oldest() const { return oldest_; }

 private:
  std::array<Waiting*, 1024> buckets_{};
  Waiting* oldest_ = nullptr;
  Waiting* newest_ = nullptr;
};

XdrWriter Connection::begin_call(msg::ProgramId program, std::uint32_t procedure,
                                 const Call& caller) const {
  XdrWriter out;
  onc::begin_call(out, program, procedure, flavor_, caller);
  return out;
}

Result<Connection::Reply> Connection::call(XdrWriter request, Payload payload,
                                           const CallOptions& options) {
  if (lost_) return fail(Errno::notconn, "rpc", reason_.detail);
  Waiting call;
  call.xid = next_xid_++;
  call.split = options.split;
  call.sent_at = lane_.now();
  call.may_block = options.may_block;
  onc::finish(request, payload.size(), call.xid);
  waiting_->add(call);
  FlushPolicy policy = waiting_count_++ > 0 ? FlushPolicy::turn : FlushPolicy::now;
  if (options.is_deferrable) policy = FlushPolicy::deferred;
  if (std::exchange(watch_idle_, false)) watch_wanted_.notify_one();
  // A send that fails closes the connection, and that answers every waiting call.
  if (send(std::move(request), std::move(payload), policy)) outgoing_.wait_for_room();
  while (!call.outcome) {
    const Wake wake = call.queue.wait(options.deadline);
    if (call.outcome || wake == Wake::signaled) continue;
    waiting_->remove(call);
    --waiting_count_;
    if (wake == Wake::canceled) return fail(Errno::canceled, "rpc");
    return fail(Errno::timedout, "rpc", fmt::format("{} did not answer in time", name_));
  }
  return *std::move(call.outcome);
}

void Connection::post(XdrWriter request, FlushPolicy policy) {
  if (lost_) return;
  onc::finish(request, 0, next_xid_++);
  if (outgoing_.queued_bytes() > posted_bytes_max)
    return close(Error(Errno::notconn, "rpc",
                       "the peer does not read its callbacks, and the send queue is full"));
  // A failure has closed the connection, and a posted message may be lost.
  [[maybe_unused]] const auto sent = send(std::move(request), {}, policy);
}

/// A reply counts until it has left, or a peer that does not read could pile up replies.
Result<Void> Connection::send_reply(XdrWriter message, Payload payload, FlushPolicy policy) {
  BudgetClaim claim = account_ ? account_->record(message.size() + payload.size()) : BudgetClaim();
  return send(std::move(message), std::move(payload), policy, std::move(claim));
}

Result<Void> Connection::send(XdrWriter message, Payload payload, FlushPolicy policy,
                              BudgetClaim claim) {
  SendQueue::Message record{
      .head = message.take(), .payload = std::move(payload), .claim = std::move(claim)};
  if (has_checksums_ && record.payload.size() >= transfer_bytes_min) {
    record.head = record_checksum::add_to(record.head, {});
    record.checksum = PayloadChecksum::of(record.payload);
  } else if (has_checksums_) {
    record.head = record_checksum::add_to(record.head, record.payload);
  }
  quiet_since_ = never;
  Result<Void> sent = outgoing_.send(std::move(record), policy);
  if (!sent) close(Error(Errno::notconn, "rpc", "sending failed: " + describe(sent.error())));
  return sent;
}

Result<Void> Connection::take_reply(RecordReader::Record record) {
  XdrReader in(record.body.bytes());
  TRY(const onc::ReplyHeader header, onc::read_reply_header(in));
  if (header.xid == ping_xid_ && ping_xid_ != 0) {
    ping_xid_ = 0;
    return Void{};
  }
  Waiting* call = waiting_->find(header.xid);
  if (!call) {
    log_.debug("ignoring a reply with xid {}: no call is waiting for it", header.xid);
    return Void{};
  }
  if (header.is_success()) {
    call->outcome =
        Reply{.record = record.body, .results = in.rest(), .payload = std::move(record.payload)};
  } else {
    call->outcome =
        fail(Errno::notconn, "rpc",
             fmt::format("{} refused a call: {}", name_,
                         header.is_accepted ? describe_status(header.status)
                                            : "RPC call denied (authentication or RPC version)"));
  }
  waiting_->remove(*call);
  --waiting_count_;
  call->queue.wake_all();
  return Void{};
}

void Connection::fail_waiting() {
  while (Waiting* call = waiting_->oldest()) {
    call->outcome = fail(Errno::notconn, "rpc", reason_.detail);
    waiting_->remove(*call);
    --waiting_count_;
    call->queue.wake_all();
  }
}

// --- Life ---------------------------------------------------------------------------------------

Connection::Connection(Lane& lane, std::unique_ptr<Transport> transport,
                       std::span<Program* const> programs, ConnectionOptions options,
                       std::string name)
    : lane_(lane),
      transport_(std::move(transport)),
      programs_(programs.begin(), programs.end()),
      options_(options),
      name_(std::move(name)),
      log_(name_),
      account_(options.budget ? std::make_unique<BudgetAccount>(options.budget) : nullptr),
      reader_(*transport_, [this] { record_progress(); }),
      outgoing_(*transport_),
      waiting_(std::make_unique<WaitingTable>()) {
  reader_.set_limit(options_.untrusted_record_bytes);
  last_heard_ = lane_.now();
}

Connection::~Connection() { check(!waiting_->oldest(), "calls end before their connection"); }

Error Connection::run() {
  service_.spawn([this] {
    if (Result<Void> written = outgoing_.run(); !written && !lost_)
      close(Error(Errno::notconn, "rpc", "sending failed: " + describe(written.error())));
  });
  service_.spawn([this] { watch_time(); });
  close(read_all());
  record_claim_ = {};
  const bool is_shutdown = this_fiber::stopping();
  Shield shield;
  for (Program* program : programs_) program->connection_lost(*this);
  if (is_shutdown)
    calls_.close();
  else
    calls_.join();  // the peer's requests complete, although it gets no replies
  for (Program* program : programs_) program->connection_ended(*this);
  service_.close();
  state_.reset();
  return reason_;
}

void Connection::close(Error reason) {
  if (lost_) return;
  lost_ = true;
  reason_ = std::move(reason);
  // This comes first: until then the peer may read from the buffers that the queue releases.
  transport_->shut_down();
  if (account_) account_->withdraw();
  outgoing_.shut();
  fail_waiting();
  served_.notify_all();
  watch_wanted_.notify_all();
  lost_changed_.notify_all();
}

void Connection::set_outstanding_max(std::size_t count) {
  options_.outstanding_max = count;
  served_.notify_all();
}

void Connection::set_timeouts(Nanos ping, Nanos frame) {
  options_.ping_timeout = ping;
  options_.frame_timeout = frame;
}

void Connection::watch_silence(Nanos interval, std::function<void(Nanos)> report) {
  silence_interval_ = interval;
  report_silence_ = std::move(report);
}

// --- Time ---------------------------------------------------------------------------------------

Nanos Connection::watch_interval() const {
  const Nanos longest = report_silence_ ? silence_interval_ : std::chrono::seconds(1);
  if (options_.ping_timeout == Nanos(0)) return longest;
  return std::min(longest, options_.ping_timeout / 4);
}

/// One fiber checks all waiting calls periodically, so that a call needs no timer of its own. While
/// no call waits, the fiber sleeps without a timer.
void Connection::watch_time() {
  while (!lost_) {
    if (waiting_count_ == 0) {
      watch_idle_ = true;
      if (watch_wanted_.wait() == Wake::canceled) return;
    }
    const Nanos due = lane_.now() + watch_interval();
    if (this_fiber::sleep_until(due) == Wake::canceled) return;
    // A pause of this process is not silence of the peer, whose answer may be waiting to be read.
    if (lane_.now() - due > std::chrono::seconds(1)) ping_sent_ = lane_.now();
    if (!lost_) check_time();
  }
}

/// A peer counts as alive while bytes arrive from it, or while its full socket accepts more of our
/// data: such a peer is slow, not dead.
void Connection::check_time() {
  const Nanos now = lane_.now();
  if (outgoing_.queued_bytes() > 0 && outgoing_.bytes_sent() != sent_while_full_) {
    sent_while_full_ = outgoing_.bytes_sent();
    last_heard_ = now;
  }
  if (options_.frame_timeout != Nanos(0)) fail_overdue_calls();
  const bool has_timeout = options_.ping_timeout != Nanos(0);
  if ((!has_timeout && !report_silence_) || waiting_count_ == 0) return;
  if (ping_xid_ == 0) {
    if (now - last_heard_ >= watch_interval()) ping();
    return;
  }
  const Nanos silent = silence();
  if (report_silence_) report_silence_(silent);
  if (has_timeout && silent >= options_.ping_timeout)
    close(Error(Errno::notconn, "rpc",
                fmt::format("{} has not answered in the last {} seconds, disconnecting", name_,
                            std::chrono::duration_cast<std::chrono::seconds>(silent).count())));
}

void Connection::fail_overdue_calls() {
  const Nanos sent_by = lane_.now() - options_.frame_timeout;
  for (Waiting* next = waiting_->oldest(); next && next->sent_at <= sent_by;) {
    Waiting& call = *std::exchange(next, next->newer);
    if (call.may_block) continue;
    call.outcome = fail(Errno::notconn, "rpc",
                        fmt::format("{} did not answer a call within the frame timeout", name_));
    waiting_->remove(call);
    --waiting_count_;
    call.queue.wake_all();
  }
}

/// A part of a record is a sign of life, which the peer must learn of too.
void Connection::record_progress() {
  last_heard_ = lane_.now();
  quiet_since_ = std::min(quiet_since_, last_heard_);
  if (sends_progress_pings_ && last_heard_ - quiet_since_ >= quiet_max) send_sign_of_life();
}

/// GlusterFS's clients accept no pings, but any message keeps their ping timer from expiring.
void Connection::send_sign_of_life() {
  constexpr std::uint32_t null_procedure = 0;
  if (outgoing_.queued_bytes() > 0) return;
  if (sends_progress_pings_)
    post(begin_call(msg::programs::dump, msg::dump_ping, Call{}));
  else if (is_trusted_)
    post_message(msg::programs::callback, null_procedure, msg::Empty{});
}

bool Connection::is_unread() const { return is_full() || (account_ && account_->is_waiting()); }

Nanos Connection::silence() const {
  if (ping_xid_ == 0 || is_unread()) return Nanos(0);
  return lane_.now() - std::max(last_heard_, ping_sent_);
}

void Connection::ping() {
  if (ping_xid_ != 0 || lost_) return;
  XdrWriter request = begin_call(msg::programs::dump, msg::dump_ping, Call{});
  ping_xid_ = next_xid_++;
  ping_sent_ = lane_.now();
  onc::finish(request, 0, ping_xid_);
  // A failure has closed the connection.
  [[maybe_unused]] const auto sent = send(std::move(request), {}, FlushPolicy::now);
}

// --- Reading ------------------------------------------------------------------------------------

/// Finds the payload of a record from its header: by the program of a call, or the xid of a reply.
class Connection::Splitter final : public RecordSplitter {
 public:
  explicit Splitter(Connection& connection) : connection_(connection) {}

  Split split(std::span<const std::byte> head) override {
    constexpr std::size_t type_at = 4;
    if (head.size() < type_at + 4) return Split::after_seeing(type_at + 4);
    const auto type = static_cast<onc::MessageType>(word(head, type_at));
    if (type == onc::MessageType::reply) return split_reply(head);
    return type == onc::MessageType::call ? split_call(head) : Split::no_payload();
  }
  Result<Void> admit_large(std::size_t bytes) override {
    return connection_.claim_for_record(bytes);
  }

 private:
  static std::uint32_t word(std::span<const std::byte> head, std::size_t at) {
    return XdrReader(head.subspan(at)).u32();
  }
  static Split shifted(Split split, std::size_t header) {
    if (split.bytes != Split::no_payload().bytes) split.bytes += header;
    return split;
  }
  Split split_reply(std::span<const std::byte> head) const {
    const Waiting* call = connection_.waiting_->find(word(head, 0));
    if (!call || !call->split) return Split::no_payload();
    if (head.size() < onc::reply_header_bytes) return Split::after_seeing(onc::reply_header_bytes);
    // Anything but an accepted success with an empty verifier has no payload.
    for (std::size_t at : {8u, 16u, 20u})
      if (word(head, at) != 0) return Split::no_payload();
    return shifted(call->split(head.subspan(onc::reply_header_bytes)), onc::reply_header_bytes);
  }
  Split split_call(std::span<const std::byte> head) const {
    if (head.size() < onc::call_prefix_bytes) return Split::after_seeing(onc::call_prefix_bytes);
    const Program* program = connection_.find_program({word(head, 12), word(head, 16)});
    if (!program) return Split::no_payload();
    const std::size_t credential = word(head, 28);
    if (credential > onc::credential_bytes_max) return Split::no_payload();
    const std::size_t header = onc::call_prefix_bytes + (credential + 3) / 4 * 4 + 8;
    if (head.size() < header) return Split::after_seeing(header);
    if (word(head, header - 4) != 0) return Split::no_payload();  // no known peer sends a verifier
    return shifted(program->split(word(head, 20), head.subspan(header)), header);
  }
  Connection& connection_;
};

/// Waits until the budget has room for the current record, unless that has its claim already. The
/// wait is caused by other peers, so it must not count as silence of either side. Suspends.
Result<Void> Connection::claim_for_record(std::size_t bytes) {
  if (!account_ || record_claim_) return Void{};
  if (lost_) return std::unexpected(reason_);
  record_claim_ = account_->request(bytes, is_trusted_);
  while (!record_claim_) {
    record_claim_ = account_->await(lane_.now() + (sends_progress_pings_ ? 1 : 5) * quiet_max);
    ping_sent_ = lane_.now();  // its answer may be among what has not been read
    if (!record_claim_) send_sign_of_life();
    if (lost_) return std::unexpected(reason_);
    if (this_fiber::stopping()) return fail(Errno::canceled, "rpc");
  }
  return Void{};
}

Error Connection::read_all() {
  Splitter splitter(*this);
  for (;;) {
    while (is_full() && !lost_) {
      if (served_.wait() == Wake::canceled) return Error(Errno::canceled, "rpc");
      ping_sent_ = lane_.now();  // its answer may be among what has not been read
    }
    if (lost_) return reason_;
    Result<RecordReader::Record> record = reader_.next(splitter);
    if (!record && record.error() == Errno::badmsg && has_checksums_)
      log_.warning("closing the connection to {}: {}", peer().text, record.error().detail);
    if (!record) return std::move(record).error();
    if (lost_) return reason_;
    last_heard_ = lane_.now();
    bytes_received_ += onc::mark_bytes + record->body.size() + record->payload.size();
    if (reader_.has_seen_checksums()) {
      has_checksums_ = true;
      bytes_received_ += record_checksum::extra_bytes;
    }
    if (Result<Void> taken = take_record(*std::move(record)); !taken) {
      if (!lost_ && !this_fiber::stopping()) log_.warning("closing: {}", describe(taken.error()));
      return std::move(taken).error();
    }
    record_claim_ = {};
    if (known_by_ == KnownBy::message) ticket_.reset();
  }
}

Result<Void> Connection::take_record(RecordReader::Record record) {
  XdrReader in(record.body.bytes());
  in.u32();
  const auto type = static_cast<onc::MessageType>(in.u32());
  if (in.ok() && type == onc::MessageType::reply) return take_reply(std::move(record));
  if (in.ok() && type == onc::MessageType::call) return take_call(std::move(record));
  return fail(Errno::badmsg, "rpc", "a message that is neither call nor reply");
}

// --- Calls of the peer --------------------------------------------------------------------------

Program* Connection::find_program(msg::ProgramId id) const {
  const auto found = std::ranges::find(programs_, id, [](const Program* p) { return p->id(); });
  return found == programs_.end() ? nullptr : *found;
}

std::unique_ptr<IncomingCall> Connection::idle_call() {
  if (idle_calls_.empty()) return std::make_unique<IncomingCall>();
  std::unique_ptr<IncomingCall> call = std::move(idle_calls_.back());
  idle_calls_.pop_back();
  return call;
}

Result<Void> Connection::take_call(RecordReader::Record record) {
  XdrReader in(record.body.bytes());
  TRY(const onc::CallHeader header, onc::read_call_header(in));
  Program* program = find_program(header.program);
  const std::size_t bytes = record.body.size() + record.payload.size() +
                            (program ? program->reply_bytes(header.procedure, in.rest()) : 0);
  // A ping needs no room, unless its reply would only add to others that the peer has not read.
  if (program || outgoing_.queued_bytes() > CallBudget::small_bytes_max)
    TRY_VOID(claim_for_record(bytes));
  if (!program && header.program == msg::programs::dump) {
    serve_dump(header);
    return Void{};
  }
  if (!program) {
    send_refusal(header.xid, onc::AcceptStatus::program_unavailable, header.program);
    return Void{};
  }
  std::unique_ptr<IncomingCall> call = idle_call();
  call->connection_ = this;
  call->record_ = std::move(record.body);
  call->header_ = header;
  call->arguments_ = in.rest();
  call->payload_ = std::move(record.payload);
  call->is_counted_ = true;
  call->is_deferrable_ = false;
  if (!onc::read_credential(header.flavor, header.credential, call->caller_))
    return send_auth_error(header.xid);
  call->claim_ = std::move(record_claim_);
  call->claim_.resize(bytes);
  ++serving_;
  ++counted_;
  if (program->is_ordered()) {
    in_order_.emplace_back(call.release(), program);
    calls_.spawn([this] { serve_next_in_order(); });
  } else {
    calls_.spawn([this, call = call.release(), program] { serve(call, *program); });
  }
  return Void{};
}

/// Fibers may start in any order, so whichever runs first serves the call that arrived first.
void Connection::serve_next_in_order() {
  in_order_turn_.lock();
  const auto [call, program] = in_order_.front();
  in_order_.pop_front();
  serve(call, *program);
  in_order_turn_.unlock();
}

void Connection::serve(IncomingCall* call, Program& program) {
  program.serve(*call);
  --serving_;
  if (call->is_counted_) --counted_;
  served_.notify_one();
  std::unique_ptr<IncomingCall> owned(call);
  if (idle_calls_.size() >= idle_calls_max) return;
  owned->claim_ = {};
  owned->record_ = {};
  owned->payload_ = {};
  owned->caller_ = Call{};
  idle_calls_.push_back(std::move(owned));
}

/// The dump program is part of every connection; PING is answered by the reader itself, so that a
/// busy brick still answers.
void Connection::serve_dump(const onc::CallHeader& header) {
  XdrWriter out;
  onc::begin_reply(out, header.xid, onc::AcceptStatus::success);
  if (header.procedure == msg::dump_ping) {
    xdr::write(out, msg::CommonReply{});
  } else if (header.procedure == msg::dump_dump) {
    msg::DumpReply reply;
    for (const Program* program : programs_)
      reply.programs.push_back(
          {std::string(program->name()), program->id().number, program->id().version});
    reply.programs.push_back({"GF-DUMP", msg::programs::dump.number, msg::programs::dump.version});
    xdr::write(out, reply);
  } else {
    return send_refusal(header.xid, onc::AcceptStatus::procedure_unavailable, header.program);
  }
  onc::finish(out, 0);
  // A failure has closed the connection.
  [[maybe_unused]] const auto sent =
      send_reply(std::move(out), {}, counted_ > 0 ? FlushPolicy::turn : FlushPolicy::now);
}

Result<Void> Connection::send_auth_error(std::uint32_t xid) {
  XdrWriter out;
  onc::write_auth_error(out, xid);
  onc::finish(out, 0);
  return send_reply(std::move(out), {}, FlushPolicy::turn);
}

void Connection::send_refusal(std::uint32_t xid, onc::AcceptStatus status, msg::ProgramId program) {
  std::uint32_t low = ~0u, high = 0;
  for (const Program* known : programs_) {
    if (known->id().number != program.number) continue;
    low = std::min(low, known->id().version);
    high = std::max(high, known->id().version);
  }
  if (status == onc::AcceptStatus::program_unavailable && high != 0)
    status = onc::AcceptStatus::program_mismatch;
  XdrWriter out;
  onc::begin_reply(out, xid, status);
  if (status == onc::AcceptStatus::program_mismatch) {
    out.u32(low);
    out.u32(high);
  }
  onc::finish(out, 0);
  // A failure has closed the connection.
  [[maybe_unused]] const auto sent = send_reply(std::move(out), {}, FlushPolicy::turn);
}

// --- IncomingCall -------------------------------------------------------------------------------

XdrWriter IncomingCall::begin_reply() const {
  XdrWriter out;
  onc::begin_reply(out, header_.xid, onc::AcceptStatus::success);
  return out;
}

void IncomingCall::reply(XdrWriter results, Payload payload) {
  onc::finish(results, payload.size());
  // A lone reply is sent at once. While other calls are in progress, replies are batched.
  FlushPolicy policy = connection_->counted_ > 1 ? FlushPolicy::turn : FlushPolicy::now;
  if (is_deferrable_) policy = FlushPolicy::deferred;
  if (!connection_->send_reply(std::move(results), std::move(payload), policy)) return;
  claim_.resize(record_.size() + payload_.size());  // the reply has a claim of its own
  connection_->outgoing_.wait_for_room();
}

void IncomingCall::refuse(onc::AcceptStatus status) {
  connection_->send_refusal(header_.xid, status, header_.program);
}

bool IncomingCall::do_not_count(CallState state) {
  if (!is_counted_) return true;
  if (!claim_.move_to(state)) return false;
  is_counted_ = false;
  --connection_->counted_;
  connection_->served_.notify_one();
  return true;
}

}  // namespace ashlar
