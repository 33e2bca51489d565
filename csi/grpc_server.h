// Serves CSI's methods with gRPC. No other source of the driver includes gRPC's headers.
#pragma once

#include <functional>
#include <string>

#include "csi/controller/controller.h"
#include "csi/node/node.h"

namespace ashlar::csi {

/// Each function replaces a stale socket, and returns when it listens. The server runs until the
/// process ends, and so must the objects that it serves.
Outcome<Void> serve_controller(const std::string& socket, Controller& controller);
Outcome<Void> serve_node(const std::string& socket, Node& node, const std::string& node_id);
/// node_socket  the path of the node plugin's socket on the host
/// on_refusal   called with the kubelet's reason if it rejects the plugin
Outcome<Void> serve_registration(const std::string& socket, const std::string& node_socket,
                                 std::function<void(const std::string&)> on_refusal);

/// Fails unless the server on the socket answers CSI's Probe within ten seconds, ready or not.
Outcome<Void> probe(const std::string& socket);

}  // namespace ashlar::csi
