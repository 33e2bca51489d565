// Decides which clients a brick accepts (docs/internals/wire-protocol.md).
#pragma once

#include <functional>
#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "core/options.h"

namespace ashlar {
class Connection;
}

namespace ashlar::server {

/// A client that asks for access, as its SETVOLUME request and its connection describe it.
struct Applicant {
  std::string host;        ///< Numeric address; empty for unix sockets.
  std::uint16_t port = 0;  ///< 0 for unix sockets.
  std::string subdir;      ///< "/" when the whole volume is mounted.
  std::string username;
  std::string password;
  std::optional<std::string> certified_name = {};  ///< The common name of its TLS certificate.
  std::string key = {};  ///< Of its credential; empty if it has shown none.
  bool is_on_own_host = false;
};

/// Returns what the connection itself shows about its peer.
Applicant applicant_on(Connection& connection);

/// The path with one slash before each name and no other, so that a directory has one spelling.
std::string normal_path(std::string_view path);

enum class Verdict { dont_care, accept, reject };

/// True when the name has the address; may suspend.
using NameCheck = std::function<bool(const std::string& name, const std::string& address)>;

/// The verdict of the address lists auth.addr.BRICK.allow and .reject.
Verdict judge_address(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                      bool insecure_ports_allowed, const NameCheck& has_address);
/// The verdict of user name and password.
Verdict judge_login(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                    bool strict);
/// The verdict of the list of common names auth.login.BRICK.ssl-allow, which concerns clients with
/// TLS.
Verdict judge_certificate(const OptionMap& options, std::string_view brick,
                          const Applicant& applicant);
/// Any rejection refuses; otherwise one acceptance is needed.
bool is_let_in(std::initializer_list<Verdict> verdicts);

/// Whether `address` matches one list entry: "*", an address, a pattern, a CIDR range or a host
/// name. A leading "!" negates the entry.
bool entry_matches(std::string_view entry, const std::string& address,
                   const NameCheck& has_address);

/// The NameCheck that asks the resolver, in the pool. Suspends.
bool resolves_to(const std::string& name, const std::string& address);

}  // namespace ashlar::server
