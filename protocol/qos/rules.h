// The rules of `gluster volume qos`, which glusterd stores and the bricks apply.
#pragma once

#include <arpa/inet.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstdint>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "core/options.h"
#include "core/result.h"
#include "core/text/text_parts.h"
#include "core/text/units.h"
#include "protocol/keys.h"

namespace ashlar::qos {

struct Rule {
  std::string client;  ///< A numeric address. If it is empty, the rule is for `uid`.
  std::uint32_t uid = 0;
  std::uint64_t weight = 1;
  std::uint64_t iops = 0, bytes_per_s = 0;  ///< 0: no limit.

  bool applies_to(std::string_view host, std::uint32_t caller) const {
    return client.empty() ? uid == caller : client == host;
  }
  std::string subject() const {
    return client.empty() ? fmt::format("uid {}", uid) : "client " + client;
  }
};

/// errors  inval: not a decimal number from `low` to `high`
inline Result<std::uint64_t> parse_number(std::string_view what, std::string_view text,
                                          std::uint64_t low, std::uint64_t high) {
  std::uint64_t number = 0;
  if (parse_whole(text, number) && number >= low && number <= high) return number;
  return fail(Errno::inval, {},
              fmt::format("{} {}: give a number from {} to {}", what, text, low, high));
}

/// Returns the address as a brick prints it.
inline Result<std::string> parse_address(const std::string& text) {
  std::array<char, sizeof(in6_addr)> binary{};
  std::array<char, INET6_ADDRSTRLEN> printed{};
  for (const int family : {AF_INET, AF_INET6})
    if (::inet_pton(family, text.c_str(), binary.data()) == 1)
      return std::string(::inet_ntop(family, binary.data(), printed.data(), printed.size()));
  return fail(Errno::inval, {},
              fmt::format("client {}: give an IP address, as 'gluster volume status VOLNAME "
                          "clients' shows it, without the port",
                          text));
}

/// words   pairs: "uid" or "client" first, then any of "weight", "iops" and "bandwidth"
/// errors  inval, naming the word and what is allowed
inline Result<Rule> parse_rule(std::span<const std::string> words) {
  if (words.empty() || words.size() % 2 != 0 || (words[0] != "uid" && words[0] != "client"))
    return fail(Errno::inval, {},
                "give 'uid NUMBER', 'user NAME' or 'client ADDRESS', and a value for each setting");
  Rule rule;
  if (words[0] == "client") {
    TRY(rule.client, parse_address(words[1]));
  } else {
    TRY(const std::uint64_t uid, parse_number("uid", words[1], 0, UINT32_MAX - 1));
    rule.uid = static_cast<std::uint32_t>(uid);
  }
  for (std::size_t i = 2; i < words.size(); i += 2) {
    const std::string &key = words[i], &value = words[i + 1];
    if (key == "weight") {
      TRY(rule.weight, parse_number(key, value, 1, 1000));
    } else if (key == "iops") {
      TRY(rule.iops, parse_number(key, value, 10, 100'000'000));
    } else if (key == "bandwidth") {
      // All nodes must agree on whether a committed rule is valid. glusterd converts other units.
      rule.bytes_per_s = units::has_basic_unit(value) ? units::parse_size(value).value_or(0) : 0;
      if (rule.bytes_per_s < (std::uint64_t{1} << 20) ||
          rule.bytes_per_s > (std::uint64_t{1} << 40))
        return fail(
            Errno::inval, {},
            fmt::format("bandwidth {}: give the bytes per second, from 1MB to 1TB, such as 50MB/s",
                        value));
    } else {
      return fail(Errno::inval, {}, fmt::format("{}: give weight, iops or bandwidth", key));
    }
  }
  return rule;
}

/// The value of the option qos.rules, such as "uid=1000,weight=1,iops=500;client=::1,weight=4".
inline std::string encode(const std::vector<Rule>& rules) {
  std::string text;
  for (const Rule& rule : rules) {
    text += fmt::format("{}{},weight={}", text.empty() ? "" : ";", rule.subject(), rule.weight);
    if (rule.iops > 0) text += fmt::format(",iops={}", rule.iops);
    if (rule.bytes_per_s > 0) text += fmt::format(",bandwidth={}", rule.bytes_per_s);
  }
  std::ranges::replace(text, ' ', '=');
  return text;
}

/// errors  as parse_rule()
inline Result<std::vector<Rule>> decode_rules(std::string_view text) {
  std::vector<Rule> rules;
  std::vector<std::string> words;
  for (std::size_t at = 0; at < text.size();) {
    const std::size_t end = std::min(text.find_first_of("=,;", at), text.size());
    words.emplace_back(text.substr(at, end - at));
    at = end + 1;
    if (at < text.size() && text[end] != ';') continue;
    TRY(rules.emplace_back(), parse_rule(words));
    words.clear();
  }
  return rules;
}

}  // namespace ashlar::qos
