// Lends payload buffers to a brick on the same host through shared memory.
#include "rpc/shm/memory.h"

#include <fcntl.h>
#include <poll.h>
#include <sys/mman.h>
#include <sys/stat.h>

#include <mutex>
#include <new>
#include <numeric>

#include "core/runtime/io_slabs.h"
#include "rpc/codec/onc.h"
#include "rpc/codec/xdr.h"
#include "rpc/transport/other_process.h"

namespace ashlar {
namespace {

/// offset (8 bytes), size (4), place in the ledger (4)
constexpr std::size_t name_bytes = 16;

bool has_ended(const Descriptor& process) {
  pollfd look{.fd = process.get(), .events = POLLIN, .revents = 0};
  return ::poll(&look, 1, 0) == 1;
}

/// Buffers that were lent over connections that have ended. Their bricks may still be writing them
/// to disk, so they must not be reused yet.
class Leftovers {
 public:
  struct Loan {
    MappedMemory ledger;
    Descriptor peer;
    std::vector<std::pair<std::uint32_t, IoBuf>> pieces;

    bool is_over() const {
      return reinterpret_cast<const ShmLedger*>(ledger.bytes().data())->is_over.load() != 0 ||
             has_ended(peer);
    }
  };

  void add(Loan loan) {
    std::lock_guard lock(mutex_);
    loans_.push_back(std::move(loan));
    count_ = loans_.size();
  }
  void reclaim() {
    if (count_.load(std::memory_order_relaxed) == 0) return;
    std::lock_guard lock(mutex_);
    std::erase_if(loans_, [](const Loan& loan) { return loan.is_over(); });
    count_ = loans_.size();
  }

 private:
  std::mutex mutex_;
  std::vector<Loan> loans_;
  std::atomic<std::size_t> count_ = 0;
};

Leftovers& leftovers() {
  static auto* all = new Leftovers;  // never destroyed: connections may end after static objects
  return *all;
}

}  // namespace

Result<Descriptor> make_shared_file(const char* name, std::size_t bytes) {
  Descriptor file(::memfd_create(name, MFD_CLOEXEC | MFD_ALLOW_SEALING));
  if (!file || ::ftruncate(file.get(), static_cast<off_t>(bytes)) != 0 ||
      ::fcntl(file.get(), F_ADD_SEALS, F_SEAL_SHRINK | F_SEAL_GROW | F_SEAL_SEAL) != 0)
    return fail(last_errno(), "transport", "cannot create a shared memory file");
  return file;
}

Result<MappedMemory> MappedMemory::of(int descriptor, Access access) {
  struct stat found{};
  const int seals = ::fcntl(descriptor, F_GET_SEALS);
  // A file that could shrink would kill its reader with SIGBUS.
  if (seals < 0 || (seals & F_SEAL_SHRINK) == 0 || ::fstat(descriptor, &found) != 0)
    return fail(Errno::badf, "transport",
                "the peer's descriptor is not the shared memory that it offered");
  const auto size = static_cast<std::size_t>(found.st_size);
  const int protection = access == Access::write ? PROT_READ | PROT_WRITE : PROT_READ;
  void* begin = ::mmap(nullptr, size, protection, MAP_SHARED | MAP_NORESERVE, descriptor, 0);
  if (begin == MAP_FAILED) return fail(last_errno(), "transport");
  // A core dump would have the system fill all of it with zeros.
  ::madvise(begin, size, MADV_DONTDUMP);
  return MappedMemory({static_cast<std::byte*>(begin), size});
}

MappedMemory::~MappedMemory() {
  if (!bytes_.empty()) ::munmap(bytes_.data(), bytes_.size());
}

// --- Lending ------------------------------------------------------------------------------------

Result<std::unique_ptr<ShmLender>> ShmLender::make(const Gfid& token, int pid_of_peer) {
  leftovers().reclaim();
  if (!io_slabs::shared()) return fail(Errno::opnotsupp, "transport", "the buffers are not shared");
  TRY(Descriptor peer, open_process(pid_of_peer));
  TRY(Descriptor file, make_shared_file("ashlar-ledger", sizeof(ShmLedger)));
  TRY(MappedMemory memory, MappedMemory::of(file.get(), MappedMemory::Access::write));
  new (memory.bytes().data()) ShmLedger{.token = token, .is_over = 0, .is_lent = {}};
  return std::unique_ptr<ShmLender>(
      new ShmLender(std::move(file), std::move(memory), std::move(peer)));
}

ShmLender::ShmLender(Descriptor ledger_file, MappedMemory ledger, Descriptor peer)
    : ledger_file_(std::move(ledger_file)),
      ledger_(std::move(ledger)),
      peer_(std::move(peer)),
      free_(ShmLedger::places_max) {
  std::iota(free_.begin(), free_.end(), 0);
}

ShmLender::~ShmLender() {
  reclaim();
  if (lent_.empty()) return;
  leftovers().add(
      {.ledger = std::move(ledger_), .peer = std::move(peer_), .pieces = std::move(lent_)});
}

msg::ShmMemory ShmLender::offer() const {
  return {.pid = ::getpid(),
          .memory = io_slabs::shared()->descriptor,
          .ledger = ledger_file_.get(),
          .token = ledger().token};
}

void ShmLender::lend(IoBuf& head, Payload& payload) {
  reclaim();
  const std::vector<IoBuf>& pieces = payload.buffers();
  if (payload.size() < bytes_min || pieces.size() > free_.size()) return;
  const std::span<const std::byte> shared = io_slabs::shared()->memory;
  const auto offset_of = [&](const IoBuf& piece) {
    return reinterpret_cast<std::uintptr_t>(piece.data()) -
           reinterpret_cast<std::uintptr_t>(shared.data());
  };
  for (const IoBuf& piece : pieces)
    if (offset_of(piece) >= shared.size()) return;
  XdrWriter names;
  for (const IoBuf& piece : pieces) {
    const std::uint32_t place = free_.back();
    free_.pop_back();
    ledger().is_lent[place].store(1, std::memory_order_relaxed);
    names.u64(offset_of(piece));
    names.u32(static_cast<std::uint32_t>(piece.size()));
    names.u32(place);
    lent_.emplace_back(place, piece);
  }
  payload = Payload(names.take());
  onc::mark_lent(head, payload.size());
}

void ShmLender::reclaim() {
  leftovers().reclaim();
  std::erase_if(lent_, [&](const auto& loan) {
    if (ledger().is_lent[loan.first].load(std::memory_order_acquire) != 0) return false;
    free_.push_back(loan.first);
    return true;
  });
}

// --- Borrowing ----------------------------------------------------------------------------------

struct ShmBorrower::Memory {
  Memory(MappedMemory data_of_peer, MappedMemory ledger_of_peer)
      : data(std::move(data_of_peer)), ledger_page(std::move(ledger_of_peer)) {}
  ~Memory() { ledger().is_over.store(1); }
  Memory(const Memory&) = delete;
  Memory& operator=(const Memory&) = delete;
  ShmLedger& ledger() const { return *reinterpret_cast<ShmLedger*>(ledger_page.bytes().data()); }

  MappedMemory data;
  MappedMemory ledger_page;
};

class ShmBorrower::Piece final : public ForeignBlock {
 public:
  Piece(std::span<std::byte> bytes, std::shared_ptr<Memory> memory, std::uint32_t place)
      : ForeignBlock(bytes), memory_(std::move(memory)), place_(place) {}
  ~Piece() override { memory_->ledger().is_lent[place_].store(0, std::memory_order_release); }
  Piece(const Piece&) = delete;
  Piece& operator=(const Piece&) = delete;

 private:
  std::shared_ptr<Memory> memory_;
  std::uint32_t place_;
};

Result<std::unique_ptr<ShmBorrower>> ShmBorrower::fetch(const msg::ShmMemory& offer) {
  TRY(const Descriptor process, open_process(offer.pid));
  TRY(const Descriptor ledger_file, take_descriptor(process, offer.ledger));
  TRY(MappedMemory ledger, MappedMemory::of(ledger_file.get(), MappedMemory::Access::write));
  // In another PID namespace the pid names another process, so check the token.
  if (ledger.bytes().size() < sizeof(ShmLedger) ||
      reinterpret_cast<const ShmLedger*>(ledger.bytes().data())->token != offer.token)
    return fail(Errno::badf, "transport",
                "the peer's descriptor is not the shared memory that it offered");
  TRY(const Descriptor data_file, take_descriptor(process, offer.memory));
  TRY(MappedMemory data, MappedMemory::of(data_file.get(), MappedMemory::Access::read));
  return std::unique_ptr<ShmBorrower>(
      new ShmBorrower(std::make_shared<Memory>(std::move(data), std::move(ledger))));
}

Result<Payload> ShmBorrower::borrow(std::span<const std::byte> places) const {
  Payload payload;
  const std::span<std::byte> data = memory_->data.bytes();
  XdrReader in(places);
  for (std::size_t left = places.size() / name_bytes; left > 0; --left) {
    const std::uint64_t offset = in.u64();
    const std::uint32_t size = in.u32(), place = in.u32();
    if (place >= ShmLedger::places_max || size == 0 || offset > data.size() ||
        size > data.size() - offset)
      return fail(Errno::badmsg, "rpc", "a payload refers to an invalid range of shared memory");
    payload.append(
        IoBuf::of_foreign(std::make_unique<Piece>(data.subspan(offset, size), memory_, place)));
  }
  if (places.size() % name_bytes != 0)
    return fail(Errno::badmsg, "rpc", "a payload refers to an invalid range of shared memory");
  return payload;
}

}  // namespace ashlar
