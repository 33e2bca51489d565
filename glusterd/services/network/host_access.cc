#include "glusterd/services/network/host_access.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <fnmatch.h>

#include <algorithm>
#include <chrono>
#include <functional>
#include <mutex>

#include "protocol/access/address_list.h"
#include "protocol/access/refusals.h"
#include "protocol/credentials/admission.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos refusal_memory = std::chrono::hours(1);
constexpr std::size_t refusals_max = 1000;

std::string stored_value(const Volume& volume, const char* key) {
  const auto found = volume.options.find(key);
  return found == volume.options.end() ? "" : found->second;
}

bool has_listed_certificate(const PeerAddress& peer, const std::string& names) {
  if (!peer.certified_name) return false;
  return std::ranges::any_of(address_list::entries_of(names), [&](std::string_view pattern) {
    return ::fnmatch(std::string(pattern).c_str(), peer.certified_name->c_str(), 0) == 0;
  });
}

}  // namespace

/// Any host can cause these lookups, so they take one thread at most, and are not repeated at once.
bool HostAccess::has_address(const std::string& name, const std::string& address) {
  constexpr Nanos lifetime = std::chrono::seconds(1);
  const auto is_fresh = [&] {
    return resolved_.contains(name) && resolved_[name].until > lane_.now();
  };
  if (!is_fresh()) {
    const std::lock_guard turn(resolving_);
    if (!is_fresh()) {
      std::vector<std::string> addresses = offload([&] { return addresses_of(name); });
      resolved_[name] = {.addresses = std::move(addresses), .until = lane_.now() + lifetime};
    }
  }
  return std::ranges::contains(resolved_[name].addresses, address);
}

/// A brick can have a name of its node that the pool does not use.
std::set<std::string> HostAccess::node_names() const {
  const ClusterState& state = cluster_.state();
  std::set<std::string> names;
  for (const Peer& peer : state.peers) names.insert_range(peer.hostnames);
  for (const auto& [name, record] : state.volumes)
    for (const Brick& brick : record.volume.bricks) names.insert(brick.host);
  return names;
}

bool HostAccess::is_node(const std::string& address) {
  if (address.empty() || offload_brief([&] { return node_.is_own_address(address); })) return true;
  return std::ranges::any_of(node_names(),
                             [&](const std::string& name) { return has_address(name, address); });
}

bool HostAccess::is_listed(const std::string& list, const std::string& address) {
  return address_list::matches(list, {address}, std::bind_front(&HostAccess::has_address, this));
}

Result<Void> HostAccess::admit(const PeerAddress& peer, const std::string& volume) {
  const VolumeRecord* record = cluster_.state().find(volume);
  if (record == nullptr) return is_node(peer.host) ? Result<Void>() : fail(Errno::noent);
  // The state can change while a name is resolved.
  const std::string allowed = effective_value(record->volume, "auth.allow"),
                    rejected = stored_value(record->volume, "auth.reject");
  const bool is_certified =
      has_listed_certificate(peer, stored_value(record->volume, "auth.ssl-allow"));
  // A host that may not mount one directory may still mount another.
  const bool is_rejected = address_list::matches(rejected, {peer.host, ""},
                                                 std::bind_front(&HostAccess::has_address, this));
  if ((!is_rejected && (is_certified || is_listed(allowed, peer.host))) || is_node(peer.host))
    return Void{};
  return fail(Errno::acces, is_rejected ? "auth.reject" : "auth.allow",
              is_rejected ? refusals::of_rejected_host(volume, peer.host)
                          : refusals::of_unlisted_host(volume, peer.host));
}

Result<Void> HostAccess::admit_client(const PeerAddress& peer, const std::string& volume) {
  constexpr Nanos log_interval = std::chrono::minutes(1);
  Result<Void> admitted = admit(peer, volume);
  if (admitted || admitted.error() != Errno::acces) return admitted;
  const Nanos now = lane_.now();
  std::erase_if(refused_, [&](const auto& entry) { return entry.second + refusal_memory < now; });
  const std::pair key(volume, peer.host);
  if (const auto last = refused_.find(key);
      last == refused_.end() ? refused_.size() >= refusals_max : now < last->second + log_interval)
    return admitted;
  refused_[key] = now;
  Log("management").warning("{}", admitted.error().detail);
  events_.post("CLIENT_AUTH_REJECT", {{"client_identifier", peer.text}, {"volume", volume}});
  return admitted;
}

std::set<std::string> HostAccess::refused_by(const std::string& volume) const {
  std::set<std::string> addresses;
  for (const auto& [key, time] : refused_)
    if (key.first == volume && time + refusal_memory >= lane_.now()) addresses.insert(key.second);
  return addresses;
}

void HostAccess::equip(Volfile& volfile, const std::string& volume) const {
  const std::string nodes = fmt::format("{}", fmt::join(node_names(), ","));
  for (VolumeBlock& block : volfile.volumes) {
    if (block.type != "protocol/server") continue;
    block.set(admission::volume_option, volume);
    if (nodes.empty()) continue;
    block.set(admission::nodes_option, nodes);
    for (VolfileOption& option : block.options)
      if (option.key.starts_with("auth.addr.") && option.key.ends_with(".allow") &&
          address_list::has_keyword(option.value))
        option.value += ',' + nodes;
  }
}

}  // namespace ashlar::glusterd
