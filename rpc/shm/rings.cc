// A byte stream over two rings in shared memory and the socket of a local link.
#include "rpc/shm/rings.h"

#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <vector>

#include "core/check.h"
#include "rpc/transport/other_process.h"

namespace ashlar {
namespace {

using Word = std::uint64_t;
constexpr Word on_socket = Word{1} << 63;

constexpr std::size_t whole_words(std::size_t bytes) {
  return (bytes + sizeof(Word) - 1) / sizeof(Word) * sizeof(Word);
}

std::size_t size_of(std::span<const iovec> pieces) {
  std::size_t bytes = 0;
  for (const iovec& piece : pieces) bytes += piece.iov_len;
  return bytes;
}

/// The first `bytes` of the pieces.
std::vector<iovec> first_of(std::span<const iovec> pieces, std::size_t bytes) {
  std::vector<iovec> first;
  for (const iovec& piece : pieces) {
    if (bytes == 0) break;
    first.push_back({piece.iov_base, std::min(piece.iov_len, bytes)});
    bytes -= first.back().iov_len;
  }
  return first;
}

}  // namespace

// --- One direction ------------------------------------------------------------------------------

std::size_t RingWriter::room() const {
  const std::uint64_t used = written_ - ring_.read.load(std::memory_order_acquire);
  return used <= ShmRing::data_bytes ? ShmRing::data_bytes - used : 0;
}

void RingWriter::put(const void* from, std::size_t bytes) {
  if (bytes == 0) return;
  const std::size_t at = written_ % ShmRing::data_bytes;
  const std::size_t until_end = std::min(bytes, ShmRing::data_bytes - at);
  std::memcpy(ring_.data.data() + at, from, until_end);
  std::memcpy(ring_.data.data(), static_cast<const std::byte*>(from) + until_end,
              bytes - until_end);
  written_ += bytes;
}

bool RingWriter::write(std::span<const iovec> pieces, std::size_t bytes) {
  if (bytes > part_bytes_max || sizeof(Word) + whole_words(bytes) > room()) return false;
  const Word head = bytes;
  put(&head, sizeof head);
  for (const iovec& piece : pieces) put(piece.iov_base, piece.iov_len);
  written_ += whole_words(bytes) - bytes;
  ring_.written.store(written_, std::memory_order_release);
  return true;
}

bool RingWriter::announce(std::size_t bytes) {
  if (sizeof(Word) > room()) return false;
  const Word head = bytes | on_socket;
  put(&head, sizeof head);
  ring_.written.store(written_, std::memory_order_release);
  return true;
}

bool RingWriter::has_to_ring() {
  // Either the writer sees that the reader sleeps, or the reader sees what was written.
  std::atomic_thread_fence(std::memory_order_seq_cst);
  return ring_.is_asleep.load(std::memory_order_relaxed) != 0 && ring_.is_asleep.exchange(0) != 0;
}

void RingReader::set_asleep(bool is_asleep) {
  ring_.is_asleep.store(is_asleep ? 1 : 0, std::memory_order_relaxed);
  if (is_asleep) std::atomic_thread_fence(std::memory_order_seq_cst);
}

void RingReader::get(void* to, std::size_t bytes) {
  const std::size_t at = read_ % ShmRing::data_bytes;
  const std::size_t until_end = std::min(bytes, ShmRing::data_bytes - at);
  std::memcpy(to, ring_.data.data() + at, until_end);
  std::memcpy(static_cast<std::byte*>(to) + until_end, ring_.data.data(), bytes - until_end);
  read_ += bytes;
}

void RingReader::release() {
  if (!is_on_socket_ && left_ == 0) read_ = whole_words(read_);
  ring_.read.store(read_, std::memory_order_release);
}

Result<Void> RingReader::advance() {
  if (left_ > 0) return Void{};
  const std::uint64_t there = ring_.written.load(std::memory_order_acquire) - read_;
  if (there == 0) return Void{};
  Word head = 0;
  if (there >= sizeof head && there <= ShmRing::data_bytes) get(&head, sizeof head);
  is_on_socket_ = (head & on_socket) != 0;
  left_ = head & ~on_socket;
  if (left_ == 0 || (!is_on_socket_ && left_ > there - sizeof head))
    return fail(Errno::badmsg, "rpc", "an invalid entry in the shared-memory ring");
  if (is_on_socket_) release();
  return Void{};
}

std::size_t RingReader::read(std::span<const iovec> into) {
  std::size_t done = 0;
  for (const iovec& piece : into) {
    const std::size_t bytes = std::min(piece.iov_len, left_);
    if (bytes == 0) break;
    get(piece.iov_base, bytes);
    left_ -= bytes;
    done += bytes;
  }
  release();
  return done;
}

// --- Both ---------------------------------------------------------------------------------------

struct ShmRings::Shared {
  Gfid token;
  ShmRing to_server, to_client;
};

ShmRings::Shared& ShmRings::shared() const {
  return *reinterpret_cast<Shared*>(memory_.bytes().data());
}

Result<std::unique_ptr<ShmRings>> ShmRings::make(RealLane& lane) {
  TRY(Descriptor file, make_shared_file("ashlar-rings", sizeof(Shared)));
  Descriptor bell_of_client(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  Descriptor bell_of_server(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  if (!bell_of_client || !bell_of_server)
    return fail(last_errno(), "transport", "cannot create an eventfd");
  TRY(MappedMemory memory, MappedMemory::of(file.get(), MappedMemory::Access::write));
  // All other fields start at 0, as the new file does.
  reinterpret_cast<Shared*>(memory.bytes().data())->token = lane.new_gfid();
  return std::unique_ptr<ShmRings>(new ShmRings(lane, Side::client, std::move(file),
                                                std::move(memory), std::move(bell_of_client),
                                                std::move(bell_of_server)));
}

msg::ShmRings ShmRings::offer() const {
  return {.pid = ::getpid(),
          .memory = file_.get(),
          .bell_of_client = bell_of_client_.get(),
          .bell_of_server = bell_of_server_.get(),
          .token = shared().token};
}

Result<std::unique_ptr<ShmRings>> ShmRings::fetch(RealLane& lane, const msg::ShmRings& offer) {
  TRY(const Descriptor process, open_process(offer.pid));
  TRY(Descriptor file, take_descriptor(process, offer.memory));
  TRY(MappedMemory memory, MappedMemory::of(file.get(), MappedMemory::Access::write));
  // In another PID namespace the pid names another process, so check the token.
  if (memory.bytes().size() < sizeof(Shared) ||
      reinterpret_cast<const Shared*>(memory.bytes().data())->token != offer.token)
    return fail(Errno::badf, "transport",
                "the peer's descriptor is not the shared memory that it offered");
  TRY(Descriptor bell_of_client, take_descriptor(process, offer.bell_of_client));
  TRY(Descriptor bell_of_server, take_descriptor(process, offer.bell_of_server));
  return std::unique_ptr<ShmRings>(new ShmRings(lane, Side::server, std::move(file),
                                                std::move(memory), std::move(bell_of_client),
                                                std::move(bell_of_server)));
}

ShmRings::ShmRings(RealLane& lane, Side side, Descriptor file, MappedMemory memory,
                   Descriptor bell_of_client, Descriptor bell_of_server)
    : lane_(lane),
      side_(side),
      file_(std::move(file)),
      memory_(std::move(memory)),
      bell_of_client_(std::move(bell_of_client)),
      bell_of_server_(std::move(bell_of_server)),
      in_(side == Side::client ? shared().to_client : shared().to_server),
      out_(side == Side::client ? shared().to_server : shared().to_client) {
  const Descriptor& mine = side == Side::client ? bell_of_client_ : bell_of_server_;
  in_.set_asleep(true);
  // Its counter is never read: each write is an edge.
  bell_ = event_new(
      lane.base(), mine.get(), static_cast<short>(EV_READ | EV_PERSIST | EV_ET),
      [](evutil_socket_t, short, void* arg) {
        auto* self = static_cast<ShmRings*>(arg);
        self->stay_awake();
        self->poll_once();
      },
      this);
  check(bell_ && event_add(bell_, nullptr) == 0, "the bell can be watched");
}

ShmRings::~ShmRings() {
  lane_.forget(*this);
  event_free(bell_);
}

void ShmRings::begin(const Descriptor& link, FdWatch& watch) {
  file_ = Descriptor();  // both sides have mapped it
  link_ = &link;
  watch_ = &watch;
  watch_->wake_readers();
}

void ShmRings::stay_awake() {
  if (lane_.add_polled_source(*this)) in_.set_asleep(false);
}

bool ShmRings::poll_once() {
  // A fiber that waits for the rest of a part on the socket is woken by the socket.
  if (!is_receiving_ || in_.bytes_left() > 0 || !in_.has_more()) return false;
  is_receiving_ = false;
  watch_->wake_readers();
  return true;
}

// --- As a stream --------------------------------------------------------------------------------

/// The socket carries only the bytes that the ring has announced, and the end of the stream.
bool ShmRings::has_ended() const {
  char byte = 0;
  const ssize_t got = ::recv(link_->get(), &byte, 1, MSG_PEEK | MSG_DONTWAIT);
  return got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR);
}

Result<std::size_t> ShmRings::receive(std::span<const iovec> into) {
  for (;;) {
    TRY_VOID(in_.advance());
    if (in_.bytes_left() > 0 && !in_.is_on_socket()) return in_.read(into);
    const bool has_news = watch_->has_news();
    if (in_.bytes_left() > 0) {
      const std::vector<iovec> pieces = first_of(into, in_.bytes_left());
      const ssize_t got = ::readv(link_->get(), pieces.data(), static_cast<int>(pieces.size()));
      if (got >= 0) {
        has_read_socket_ = true;
        in_.skip(static_cast<std::size_t>(got));
        return static_cast<std::size_t>(got);
      }
      if (errno == EINTR) continue;
      if (errno != EAGAIN) return fail(last_errno(), "transport");
    } else {
      // An end that came together with the last bytes on the socket is not reported again.
      const bool may_have_ended = std::exchange(has_read_socket_, false) || has_news;
      is_over_ = is_over_ || (may_have_ended && has_ended());
      // What was sent before the end is in the ring.
      if (in_.has_more()) continue;
      if (is_over_) return 0;
    }
    is_receiving_ = true;
    const Wake wake = watch_->wait_news();
    is_receiving_ = false;
    if (wake == Wake::canceled) return fail(Errno::canceled, "transport");
  }
}

Result<std::size_t> ShmRings::try_send(std::span<const iovec> pieces) {
  if (on_socket_ == 0) {
    const std::size_t bytes = size_of(pieces);
    if (out_.write(pieces, bytes)) {
      if (out_.has_to_ring()) ring();
      stay_awake();  // for the answer
      return bytes;
    }
    is_full_ = !out_.announce(bytes);
    if (is_full_) return 0;
    on_socket_ = bytes;
  }
  std::vector<iovec> rest = first_of(pieces, on_socket_);
  msghdr message{};
  message.msg_iov = rest.data();
  message.msg_iovlen = rest.size();
  for (;;) {
    const ssize_t sent = ::sendmsg(link_->get(), &message, MSG_NOSIGNAL | MSG_DONTWAIT);
    if (sent < 0 && errno == EINTR) continue;
    if (sent < 0 && errno == EAGAIN) return 0;
    if (sent < 0) return fail(last_errno(), "transport");
    on_socket_ -= static_cast<std::size_t>(sent);
    return static_cast<std::size_t>(sent);
  }
}

void ShmRings::ring() const {
  const std::uint64_t one = 1;
  const Descriptor& bell = side_ == Side::client ? bell_of_server_ : bell_of_client_;
  // The only possible failure is a full counter, which would take 2^64 writes.
  [[maybe_unused]] const ssize_t written = ::write(bell.get(), &one, sizeof one);
}

/// The ring fills only if its reader has stalled. No wake-up exists for that case, so poll.
Wake ShmRings::wait_sendable() {
  if (is_full_) return this_fiber::sleep_for(std::chrono::milliseconds(1));
  return watch_->wait_writable();
}

}  // namespace ashlar
