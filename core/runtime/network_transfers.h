// Whether this process is sending or receiving large payloads over the network.
#pragma once

/// A mount copies to and from the kernel in the pool only at such times. With bricks on its own
/// host its lane has little else to do, and another thread would only add wake-ups.
namespace ashlar::network_transfers {

/// A connection begins a transfer (core/runtime/transfer.h). From a fiber.
void note();
/// Whether one has begun in the last 100 ms. From a fiber.
bool are_recent();

}  // namespace ashlar::network_transfers
