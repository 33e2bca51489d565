// Decides which clients a brick accepts (docs/internals/wire-protocol.md).
#pragma once

#include <initializer_list>
#include <optional>
#include <string>
#include <string_view>

#include "core/options.h"
#include "protocol/access/address_list.h"

namespace ashlar {
class Connection;
}

namespace ashlar::server {

/// A client that asks for access, as its SETVOLUME request and its connection describe it.
struct Applicant {
  std::string host;        ///< Numeric address; empty for unix sockets.
  std::uint16_t port = 0;  ///< 0 for unix sockets.
  /// "/" when the whole volume is mounted. It has no value before the client has named one.
  std::optional<std::string> subdir = {};
  std::string username = {};
  std::string password = {};
  std::optional<std::string> certified_name = {};  ///< The common name of its TLS certificate.
  std::string key = {};  ///< Of its credential; empty if it has shown none.
  bool is_on_own_host = false;
};

/// Returns what the connection itself shows about its peer.
Applicant applicant_on(Connection& connection);

/// needs_privileged_port  counts as dont_care: the address would admit root on that host
enum class Verdict { dont_care, accept, reject, needs_privileged_port };

/// What the auth options say about a client.
struct Authorization {
  bool is_allowed = false;
  /// It has no value if a wrong password or certificate has refused the client.
  std::optional<Verdict> address = {};
};

using address_list::NameCheck;

/// Whether the address list auth.addr.BRICK.reject matches.
bool is_rejected(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                 const NameCheck& has_address);
/// The verdict of that list and of auth.addr.BRICK.allow. Any user can have an unprivileged port,
/// so the address alone admits nobody from one, unless `insecure_ports_allowed` is set.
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

/// Whether the options that these functions and their callers read are the same in both maps.
bool have_same_auth(const OptionMap& one, const OptionMap& other);

/// The NameCheck that asks the resolver, in the pool. Suspends.
bool resolves_to(const std::string& name, const std::string& address);

}  // namespace ashlar::server
