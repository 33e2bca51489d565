// The interface of the loadable RDMA transport.
#pragma once

#include <cstdint>
#include <memory>

#include "core/runtime/real_lane.h"
#include "rpc/transport/transport.h"

namespace ashlar::rdma {

/// The entry points of rdma.so. The module is loaded for the first RDMA connection, so that other
/// installations need neither librdmacm nor libibverbs.
struct Module {
  std::uint64_t abi_hash;
  Result<std::unique_ptr<Transport>> (*connect)(RealLane& lane, const Endpoint& endpoint,
                                                const TransportOptions& options);
  Result<std::unique_ptr<Listener>> (*listen)(RealLane& lane, const Endpoint& endpoint,
                                              const TransportOptions& options);
};

/// Whether programs on this host can use RDMA. Opens no device; blocks briefly.
/// errors  opnotsupp: the module is not installed · nodev: there is no device, or none that
///         programs may use; the text
///         names the remedy
Result<Void> check_usable();

/// errors  opnotsupp: the module is not installed, or a library that it needs is not; the text
///         names the package
Result<const Module*> load_module();

}  // namespace ashlar::rdma
