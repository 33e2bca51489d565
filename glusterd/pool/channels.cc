// Opens channels, matches replies with their requests, and serves the channels of other members.
#include "glusterd/pool/channels.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <optional>

namespace ashlar::glusterd {
namespace {

constexpr Nanos channel_greeting_wait = std::chrono::seconds(10);
// After this time without a reply, the sender asks whether the request has arrived.
constexpr Nanos prompt_reply_wait = std::chrono::seconds(1);
// The kernel keeps the connections of a process that hangs, so only a missing receipt reveals it.
constexpr Nanos receipt_wait = std::chrono::seconds(10);
constexpr Nanos channel_idle_max = std::chrono::minutes(10);

struct NumberedFrame {
  std::uint64_t number = 0;
  std::string body;
};

/// Suspends. errors  as Frames::receive · proto: the frame has no number
Result<NumberedFrame> receive_numbered(Frames& frames) {
  TRY(const std::string text, frames.receive());
  NumberedFrame frame;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), frame.number);
  if (error != std::errc{}) return fail(Errno::proto, "pool", "a frame has no number");
  frame.body = text.substr(std::min(static_cast<std::size_t>(end - text.data()) + 1, text.size()));
  return frame;
}

/// Ends the connection if a part of the frame may have been sent. Suspends. errors  as Frames::send
Result<Void> send_numbered(Transport& transport, Frames& frames, std::uint64_t number,
                           std::string_view body) {
  Result<Void> sent = frames.send(fmt::format("{} {}", number, body));
  if (!sent && sent.error() != Errno::fbig) transport.shut_down();
  return sent;
}

}  // namespace

class Channels::Channel {
 public:
  enum class State : std::uint8_t { opening, open, refused, ended };

  Channel(Lane& lane, std::string name) : lane_(lane), name_(std::move(name)) {}

  State state() const { return state_; }

  /// Connects, and delivers replies until the connection ends. Suspends.
  void run(const Links& links, const Contact& contact) {
    Result<Void> served = open(links, contact);
    changed_.notify_all();
    if (state_ == State::open) {
      Nursery watching;
      watching.spawn([this] { close_when_idle(); });
      served = deliver_replies();
      state_ = State::ended;
      transport_->shut_down();
      watching.close();
    }
    if (state_ != State::refused) state_ = State::ended;
    if (!served) failure_ = describe(served.error());
    for (const auto& [number, pending] : pending_) pending->changed.notify_all();
  }

  /// Waits for the attempt to connect. Suspends.
  void await_opening() {
    changed_.wait_until([this] { return state_ != State::opening; });
  }

  Result<cli_protocol::Reply> ask(const cli_protocol::Request& request, Nanos wait) {
    if (state_ != State::open) return fail(Errno::notconn, "pool", failure_);
    Pending pending;
    const std::uint64_t number = ++last_number_;
    pending_[number] = &pending;
    const Result<Void> awaited = send_and_wait(number, request, wait, pending);
    pending_.erase(number);
    if (pending.reply) return cli_protocol::decode_reply(*pending.reply);
    if (awaited && state_ == State::open)
      return fail(Errno::timedout, "pool", fmt::format("{} did not reply in time", name_));
    return fail(
        Errno::connreset, "pool",
        fmt::format("{} did not reply: {}", name_, awaited ? failure_ : describe(awaited.error())));
  }

 private:
  struct Pending {
    bool has_arrived = false;
    std::optional<std::string> reply;
    Condition changed;
  };

  Result<Void> open(const Links& links, const Contact& contact) {
    TRY(transport_, links.dial(contact));
    frames_ = std::make_unique<Frames>(*transport_);
    const Deadline deadline(*transport_, channel_greeting_wait);
    const cli_protocol::Request greeting{
        .op = std::string(pool_op::channel), .args = nlohmann::json::object(), .command = ""};
    TRY_VOID(frames_->send(cli_protocol::encode(greeting)));
    TRY(const std::string text, frames_->receive());
    TRY(const cli_protocol::Reply reply, cli_protocol::decode_reply(text));
    state_ = reply.op_ret == 0 ? State::open : State::refused;
    return Void{};
  }

  Result<Void> deliver_replies() {
    for (;;) {
      TRY(NumberedFrame frame, receive_numbered(*frames_));
      const auto found = pending_.find(frame.number);
      if (found == pending_.end()) continue;  // the sender has given up
      Pending& pending = *found->second;
      pending.has_arrived = true;
      if (!frame.body.empty()) pending.reply = std::move(frame.body);
      pending.changed.notify_all();
    }
  }

  void close_when_idle() {
    for (;;) {
      const std::uint64_t last_before = last_number_;
      if (this_fiber::sleep_for(channel_idle_max) == Wake::canceled) return;
      if (last_number_ == last_before && pending_.empty()) break;
    }
    state_ = State::ended;
    transport_->shut_down();
  }

  Result<Void> send_and_wait(std::uint64_t number, const cli_protocol::Request& request, Nanos wait,
                             Pending& pending) {
    const Nanos deadline = lane_.now() + wait;
    const auto send = [&](std::string_view body) {
      const Deadline unread(*transport_, receipt_wait);
      return send_numbered(*transport_, *frames_, number, body);
    };
    const auto await = [&](Nanos longest, const auto& holds) {
      return pending.changed.wait_until([&] { return holds() || state_ != State::open; },
                                        std::min(deadline, lane_.now() + longest));
    };
    const auto has_reply = [&] { return pending.reply.has_value(); };
    TRY_VOID(send(cli_protocol::encode(request)));
    if (await(prompt_reply_wait, has_reply) != Wake::timed_out) return Void{};
    TRY_VOID(send(""));
    if (await(receipt_wait, [&] { return pending.has_arrived; }) == Wake::signaled)
      await(wait, has_reply);
    return Void{};
  }

  Lane& lane_;
  const std::string name_;
  State state_ = State::opening;
  std::string failure_ = "the request was canceled";
  std::unique_ptr<TlsTransport> transport_;
  std::unique_ptr<Frames> frames_;
  std::uint64_t last_number_ = 0;
  std::map<std::uint64_t, Pending*> pending_;
  Condition changed_;
};

Result<cli_protocol::Reply> Channels::ask(const Contact& contact,
                                          const cli_protocol::Request& request, Nanos wait) {
  if (nursery_.is_closing()) return links_.ask(contact, request, wait);
  std::shared_ptr<Channel>& current = channels_[contact.key];
  const bool is_new = current == nullptr || current->state() > Channel::State::open;
  if (is_new) current = std::make_shared<Channel>(lane_, name_of(contact));
  const std::shared_ptr<Channel> channel = current;
  if (is_new) {
    nursery_.spawn([this, opened = channel, contact] {
      opened->run(links_, contact);
      if (const auto found = channels_.find(contact.key);
          found != channels_.end() && found->second == opened)
        channels_.erase(found);
    });
  }
  channel->await_opening();
  if (channel->state() == Channel::State::refused) return links_.ask(contact, request, wait);
  return channel->ask(request, wait);
}

void Channels::serve(Transport& transport, Frames& frames, const Answer& answer) {
  const auto respond = [&](const NumberedFrame& frame) {
    const auto send = [&](std::string_view body) {
      return send_numbered(transport, frames, frame.number, body);
    };
    // After any other failure of send(), the connection ends, which the member notices.
    if (frame.body.empty()) return static_cast<void>(send(""));
    const Result<cli_protocol::Request> request = cli_protocol::decode_request(frame.body);
    const Result<Void> sent = send(cli_protocol::encode(
        request ? answer(*request) : error_reply({.text = request.error().detail})));
    if (!sent && sent.error() == Errno::fbig)
      (void)send(cli_protocol::encode(error_reply({.text = sent.error().detail})));
  };
  Nursery requests;
  while (Result<NumberedFrame> frame = receive_numbered(frames))
    requests.spawn([&respond, received = *std::move(frame)] { respond(received); });
  // glusterd still replies to the requests in progress when it is asked to exit.
  requests.close();
}

}  // namespace ashlar::glusterd
