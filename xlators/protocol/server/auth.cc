// Evaluates the auth.* options: address lists, logins and certificate names.
#include "xlators/protocol/server/auth.h"

#include <arpa/inet.h>
#include <fnmatch.h>
#include <netdb.h>

#include <algorithm>
#include <array>
#include <cstring>
#include <vector>

#include "core/lane.h"
#include "core/text/text_parts.h"

namespace ashlar::server {
namespace {

std::string_view trimmed(std::string_view text) {
  while (!text.empty() && text.front() == ' ') text.remove_prefix(1);
  while (!text.empty() && text.back() == ' ') text.remove_suffix(1);
  return text;
}

std::vector<std::string_view> split(std::string_view text, std::string_view separators) {
  std::vector<std::string_view> parts;
  while (!text.empty()) {
    const std::size_t end = text.find_first_of(separators);
    if (const std::string_view part = trimmed(text.substr(0, end)); !part.empty())
      parts.push_back(part);
    if (end == std::string_view::npos) break;
    text.remove_prefix(end + 1);
  }
  return parts;
}

/// Parses an IPv4 or IPv6 address into `bytes`. Returns false if the text is neither.
bool parse_address(std::string_view text, std::array<std::uint8_t, 16>& bytes, bool& is_v4) {
  const std::string copy(text);
  bytes = {};
  is_v4 = ::inet_pton(AF_INET, copy.c_str(), bytes.data()) == 1;
  return is_v4 || ::inet_pton(AF_INET6, copy.c_str(), bytes.data()) == 1;
}

bool in_range(std::string_view range, std::string_view address) {
  const std::size_t slash = range.find('/');
  std::array<std::uint8_t, 16> net, host;
  bool net_v4, host_v4;
  if (!parse_address(range.substr(0, slash), net, net_v4) ||
      !parse_address(address, host, host_v4) || net_v4 != host_v4)
    return false;
  unsigned bits = 0;
  if (!parse_whole(range.substr(slash + 1), bits) || bits > (net_v4 ? 32 : 128)) return false;
  for (std::size_t i = 0; bits > 0; ++i) {
    const unsigned taken = std::min(bits, 8u);
    const auto mask = static_cast<std::uint8_t>(0xff00u >> taken);
    if ((net[i] & mask) != (host[i] & mask)) return false;
    bits -= taken;
  }
  return true;
}

/// Returns the addresses of one list entry, "/dir(a|b)" or "a", if it applies to the subdirectory.
std::vector<std::string_view> addresses_for(std::string_view entry, std::string_view subdir) {
  if (!entry.starts_with('/')) return split(entry, " ");
  const std::size_t open = entry.find('('), close = entry.rfind(')');
  if (normal_path(trimmed(entry.substr(0, open))) != subdir) return {};
  if (open == std::string_view::npos) return {"*"};
  if (close == std::string_view::npos || close < open) return {};
  return split(entry.substr(open + 1, close - open - 1), " |");
}

bool list_matches(std::string_view list, const Applicant& applicant, const NameCheck& has_address) {
  for (std::string_view entry : split(list, ","))
    for (std::string_view address : addresses_for(entry, applicant.subdir))
      if (entry_matches(address, applicant.host, has_address)) return true;
  return false;
}

const std::string* find(const OptionMap& options, std::string_view prefix, std::string_view middle,
                        std::string_view suffix) {
  const auto found = options.find(std::string(prefix) + std::string(middle) + std::string(suffix));
  return found == options.end() ? nullptr : &found->second;
}

/// Compares in constant time.
bool same_secret(std::string_view a, std::string_view b) {
  unsigned difference = a.size() == b.size() ? 0 : 1;
  for (std::size_t i = 0; i < a.size(); ++i)
    difference |= static_cast<unsigned>(a[i] ^ (i < b.size() ? b[i] : '\0'));
  return difference == 0;
}

}  // namespace

std::string normal_path(std::string_view path) {
  std::string normal;
  for (const std::string_view name : nonempty_parts(path, '/')) normal.append("/").append(name);
  return normal.empty() ? "/" : normal;
}

bool entry_matches(std::string_view entry, const std::string& address,
                   const NameCheck& has_address) {
  if (entry.starts_with('!')) return !entry_matches(entry.substr(1), address, has_address);
  if (entry == "*") return true;
  if (address.empty()) return false;
  if (entry.find('/') != std::string_view::npos) return in_range(entry, address);
  const std::string pattern(entry);
  if (::fnmatch(pattern.c_str(), address.c_str(), 0) == 0) return true;
  std::array<std::uint8_t, 16> bytes, other;
  bool is_v4, other_v4;
  if (parse_address(entry, bytes, is_v4))
    return parse_address(address, other, other_v4) && is_v4 == other_v4 && bytes == other;
  if (pattern.find_first_of("*?[") != std::string::npos) return false;
  return has_address(pattern, address);
}

Verdict judge_address(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                      bool insecure_ports_allowed, const NameCheck& has_address) {
  const std::string* allow = find(options, "auth.addr.", brick, ".allow");
  if (!allow) allow = find(options, "auth.ip.", brick, ".allow");
  const std::string* reject = find(options, "auth.addr.", brick, ".reject");
  if (!allow && !reject) return Verdict::dont_care;
  if (!insecure_ports_allowed && applicant.port >= 1024) return Verdict::reject;
  // The options can be replaced while a name is resolved.
  const std::string allowed = allow ? *allow : "", rejected = reject ? *reject : "";
  if (reject && list_matches(rejected, applicant, has_address)) return Verdict::reject;
  if (allow && list_matches(allowed, applicant, has_address)) return Verdict::accept;
  return Verdict::dont_care;
}

Verdict judge_login(const OptionMap& options, std::string_view brick, const Applicant& applicant,
                    bool strict) {
  const Verdict otherwise = strict ? Verdict::reject : Verdict::dont_care;
  if (applicant.username.empty() || applicant.password.empty()) return otherwise;
  const std::string* allow = find(options, "auth.login.", brick, ".allow");
  if (!allow) return Verdict::dont_care;
  for (std::string_view user : split(*allow, " ,")) {
    const std::string pattern(user);
    if (::fnmatch(pattern.c_str(), applicant.username.c_str(), 0) != 0) continue;
    const std::string* password = find(options, "auth.login.", applicant.username, ".password");
    return password && same_secret(applicant.password, *password) ? Verdict::accept
                                                                  : Verdict::reject;
  }
  return otherwise;
}

Verdict judge_certificate(const OptionMap& options, std::string_view brick,
                          const Applicant& applicant) {
  const std::string* allow = find(options, "auth.login.", brick, ".ssl-allow");
  if (!allow || !applicant.certified_name) return Verdict::dont_care;
  for (std::string_view entry : split(*allow, " ,")) {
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
