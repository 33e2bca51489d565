// An RDMA device and the memory that is registered with it.
#pragma once

#include <infiniband/verbs.h>

#include <map>
#include <memory>
#include <mutex>
#include <span>

#include "core/result.h"

namespace ashlar::rdma {

struct Deregister {
  void operator()(ibv_mr* region) const { ::ibv_dereg_mr(region); }
};
/// Memory that is registered with a card. Its pages are pinned meanwhile.
using Region = std::unique_ptr<ibv_mr, Deregister>;

/// A card of this host, shared by all connections of the process, whatever lane they are on.
class Device {
 public:
  /// The device that librdmacm has opened. It stays open for the life of the process.
  /// errors  nomem: the system gives no protection domain
  static Result<Device*> of(ibv_context* context);

  ibv_pd* domain() const { return domain_; }
  /// With iWARP, the target buffer of an RDMA read must be writable by the peer.
  bool is_iwarp() const { return context_->device->transport_type == IBV_TRANSPORT_IWARP; }
  /// How many RDMA reads the peer, and this side, may have in progress.
  std::uint8_t fetches_served() const { return fetches_served_; }
  std::uint8_t fetches_made() const { return fetches_made_; }

  /// Returns the region of the slab that holds the bytes, and registers it on first use. Null if
  /// the bytes are in no slab or the registration fails.
  /// cost  one lookup after the first use
  const ibv_mr* slab_of(std::span<const std::byte> bytes);
  /// errors  nomem: more than the process may lock; the text names the remedy
  Result<Region> add(std::span<const std::byte> bytes, int access) const;

 private:
  explicit Device(ibv_context* context) : context_(context) {}

  ibv_context* const context_;
  ibv_pd* domain_ = nullptr;
  std::uint8_t fetches_served_ = 1;
  std::uint8_t fetches_made_ = 1;
  /// The lanes of a process are threads. Held for lookups and while a slab is registered.
  std::mutex mutex_;
  std::map<std::size_t, Region> slabs_;
};

}  // namespace ashlar::rdma
