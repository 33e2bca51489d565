// Evaluates the auth.* options: address lists, logins and certificate names.
#include "xlators/protocol/server/auth.h"

#include <arpa/inet.h>
#include <fnmatch.h>
#include <netdb.h>

#include <algorithm>
#include <ranges>
#include <vector>

#include "core/lane.h"
#include "core/text/text_parts.h"
#include "rpc/tls/tls.h"

namespace ashlar::server {
namespace {

std::vector<std::string_view> words_of(std::string_view list) {
  std::vector<std::string_view> names;
  for (const std::string_view entry : address_list::entries_of(list))
    names.append_range(nonempty_parts(entry, ' '));
  return names;
}

const std::string* find(const OptionMap& options, std::string_view prefix, std::string_view middle,
                        std::string_view suffix) {
  const auto found = options.find(std::string(prefix) + std::string(middle) + std::string(suffix));
  return found == options.end() ? nullptr : &found->second;
}

}  // namespace

bool is_rejected(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                 const NameCheck& has_address) {
  const std::string* reject = find(options, "auth.addr.", brick, ".reject");
  // The list is copied, because the options can be replaced while a name is resolved.
  return reject != nullptr &&
         address_list::matches(std::string(*reject),
                               {applicant.host, applicant.subdir.value_or("")}, has_address);
}

Verdict judge_address(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                      bool insecure_ports_allowed, const NameCheck& has_address) {
  const std::string* allow = find(options, "auth.addr.", brick, ".allow");
  if (!allow) allow = find(options, "auth.ip.", brick, ".allow");
  const std::string allowed = allow ? *allow : "";
  if (is_rejected(options, brick, applicant, has_address)) return Verdict::reject;
  // A credential counts only if Server::admit() accepts it too. glusterd lists the other nodes.
  const bool has_credential = !applicant.key.empty();
  const bool is_local = applicant.is_on_own_host || applicant.host.empty() ||
                        applicant.host.starts_with("127.") || applicant.host == "::1";
  if (!address_list::matches(
          allowed, {applicant.host, applicant.subdir, has_credential || is_local}, has_address))
    return Verdict::dont_care;
  return insecure_ports_allowed || has_credential || applicant.port < IPPORT_RESERVED
             ? Verdict::accept
             : Verdict::needs_privileged_port;
}

Verdict judge_login(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                    bool strict) {
  const Verdict otherwise = strict ? Verdict::reject : Verdict::dont_care;
  if (applicant.username.empty() || applicant.password.empty()) return otherwise;
  const std::string* allow = find(options, "auth.login.", brick, ".allow");
  if (!allow) return Verdict::dont_care;
  for (std::string_view user : words_of(*allow)) {
    const std::string pattern(user);
    if (::fnmatch(pattern.c_str(), applicant.username.c_str(), 0) != 0) continue;
    const std::string* password = find(options, "auth.login.", applicant.username, ".password");
    return password && is_same_secret(applicant.password, *password) ? Verdict::accept
                                                                     : Verdict::reject;
  }
  return otherwise;
}

Verdict judge_certificate(const OptionMap& options, std::string_view brick,
                          const Applicant& applicant) {
  const std::string* allow = find(options, "auth.login.", brick, ".ssl-allow");
  if (!allow || !applicant.certified_name) return Verdict::dont_care;
  for (std::string_view entry : words_of(*allow)) {
    const std::string pattern(entry);
    if (::fnmatch(pattern.c_str(), applicant.certified_name->c_str(), 0) == 0)
      return Verdict::accept;
  }
  return Verdict::reject;
}

bool is_let_in(std::initializer_list<Verdict> verdicts) {
  if (std::ranges::find(verdicts, Verdict::reject) != verdicts.end()) return false;
  return std::ranges::find(verdicts, Verdict::accept) != verdicts.end();
}

bool have_same_auth(const OptionMap& one, const OptionMap& other) {
  const auto of_auth =
      std::views::filter([](const auto& option) { return option.first.contains("auth"); });
  return std::ranges::equal(one | of_auth, other | of_auth);
}

bool resolves_to(const std::string& name, const std::string& address) {
  return offload([&] {
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* list = nullptr;
    if (::getaddrinfo(name.c_str(), nullptr, &hints, &list) != 0) return false;
    bool found = false;
    for (const addrinfo* one = list; one && !found; one = one->ai_next) {
      char text[INET6_ADDRSTRLEN] = {};
      if (::getnameinfo(one->ai_addr, one->ai_addrlen, text, sizeof text, nullptr, 0,
                        NI_NUMERICHOST) == 0)
        found = address == text;
    }
    ::freeaddrinfo(list);
    return found;
  });
}

}  // namespace ashlar::server
