// Compares resolved host names with the addresses of this host's interfaces.
#include "glusterd/this_node.h"

#include <arpa/inet.h>
#include <ifaddrs.h>
#include <netdb.h>
#include <netinet/in.h>
#include <sys/socket.h>

#include <algorithm>
#include <memory>

#include "glusterd/interface_addresses.h"

namespace ashlar::glusterd {
namespace {

std::string numeric(const sockaddr* address) {
  if (address == nullptr) return "";
  if (address->sa_family != AF_INET && address->sa_family != AF_INET6) return "";
  const socklen_t size = address->sa_family == AF_INET ? sizeof(sockaddr_in) : sizeof(sockaddr_in6);
  char text[NI_MAXHOST];
  if (::getnameinfo(address, size, text, sizeof text, nullptr, 0, NI_NUMERICHOST) != 0) return "";
  // Strip the "%interface" suffix of a link-local address.
  const std::string found = text;
  return found.substr(0, found.find('%'));
}

bool is_loopback(const std::string& address) {
  return address.starts_with("127.") || address == "::1";
}

bool is_on_an_interface(const std::string& address) {
  return std::ranges::count(interface_addresses(), address) > 0;
}

}  // namespace

std::vector<std::string> interface_addresses() {
  ifaddrs* list = nullptr;
  if (::getifaddrs(&list) != 0) return {};
  const std::unique_ptr<ifaddrs, void (*)(ifaddrs*)> owner(list, ::freeifaddrs);
  std::vector<std::string> addresses;
  for (const ifaddrs* at = list; at != nullptr; at = at->ifa_next)
    if (std::string text = numeric(at->ifa_addr); !text.empty())
      addresses.push_back(std::move(text));
  return addresses;
}

std::vector<std::string> addresses_of(const std::string& host) {
  std::vector<std::string> addresses;
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* list = nullptr;
  if (::getaddrinfo(host.c_str(), nullptr, &hints, &list) != 0) return addresses;
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> owner(list, ::freeaddrinfo);
  for (const addrinfo* at = list; at != nullptr; at = at->ai_next)
    addresses.push_back(numeric(at->ai_addr));
  return addresses;
}

std::string name_behind(const std::string& address) {
  addrinfo hints{};
  hints.ai_flags = AI_NUMERICHOST;
  addrinfo* found = nullptr;
  if (::getaddrinfo(address.c_str(), nullptr, &hints, &found) != 0) return "";
  const std::unique_ptr<addrinfo, void (*)(addrinfo*)> list(found, ::freeaddrinfo);
  char name[NI_MAXHOST];
  const int failed =
      ::getnameinfo(list->ai_addr, list->ai_addrlen, name, sizeof name, nullptr, 0, NI_NAMEREQD);
  return failed == 0 ? name : "";
}

bool shares_an_address(const std::string& host, const std::vector<std::string>& names) {
  const std::vector<std::string> wanted = addresses_of(host);
  return std::ranges::any_of(names, [&](const std::string& name) {
    const std::vector<std::string> addresses = addresses_of(name);
    return std::ranges::find_first_of(addresses, wanted) != addresses.end();
  });
}

bool ThisNode::is_local(const std::string& host) const {
  if (!bind_address_.empty() && host == bind_address_) return true;
  const std::vector<std::string> addresses = addresses_of(host);
  const std::vector<std::string> mine =
      bind_address_.empty() ? std::vector<std::string>{} : addresses_of(bind_address_);
  return std::ranges::any_of(addresses, [&](const std::string& address) {
    if (!bind_address_.empty()) return std::ranges::find(mine, address) != mine.end();
    return is_own_address(address);
  });
}

bool ThisNode::is_own_address(const std::string& address) const {
  const std::string plain = address.starts_with("::ffff:") ? address.substr(7) : address;
  return is_loopback(plain) || is_on_an_interface(plain);
}

}  // namespace ashlar::glusterd
