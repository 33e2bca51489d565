// Handlers of volume allow and volume disallow, which edit the option auth.allow.
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <ranges>
#include <string>
#include <vector>

#include "glusterd/commands/checks/option_rules.h"
#include "glusterd/credentials/survey.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/handlers/volume_option.h"
#include "protocol/access/address_list.h"
#include "volfiles/volume_options.h"

namespace ashlar::glusterd {
namespace {

using Entries = std::vector<std::string>;

constexpr const char* allow_key = "auth.allow";

/// Returns the entries of a list as the option stores them.
Outcome<Entries> stored_entries(const std::string& list) {
  TRY(const OptionSetting setting, admit_setting(allow_key, list));
  TRY(const std::string stored, or_refuse(validate_option(*find_option(allow_key), setting.value)));
  return std::ranges::to<Entries>(address_list::entries_of(stored));
}

Outcome<Entries> given_entries(const Fields& fields) {
  TRY(const Entries words, fields.texts("hosts"));
  TRY(Entries entries, stored_entries(fmt::format("{}", fmt::join(words, " "))));
  if (entries.empty()) return refuse("give at least one address");
  return entries;
}

bool is_one_host(std::string_view entry) {
  return entry != address_list::pool_keyword && entry.find_first_of("*?[/!") == entry.npos;
}

/// Returns the entry of the list that matches one of the host's addresses, if any. Suspends.
std::string entry_that_matches(Services& services, const Entries& list, const std::string& host) {
  if (!is_one_host(host)) return "";
  for (const std::string& address : offload([&] { return addresses_of(host); }))
    for (const std::string& entry : list)
      if (entry == address_list::pool_keyword ? services.hosts.is_node(address)
                                              : services.hosts.is_listed(entry, address))
        return entry;
  return "";
}

/// Returns when the bricks enforce the list, so that a mount can follow at once. Suspends.
Outcome<Json> store_list(Services& services, const std::string& volume, const Entries& list,
                         const Entries& notes) {
  TRY(Json reply,
      set_options(services, volume, {{allow_key, fmt::format("{}", fmt::join(list, ","))}}));
  reply.update(confirmed_reply(services, volume));
  for (const std::string& note : notes) reply["notes"].push_back(note);
  return reply;
}

Outcome<Json> allow_hosts(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const Entries given, given_entries(fields));
  TRY(Entries list, stored_entries(effective_value(volume, allow_key)));
  Entries rejected, notes;
  if (volume.options.contains("auth.reject")) rejected.push_back(volume.options.at("auth.reject"));
  for (const std::string& entry : given) {
    if (entry.starts_with('/') && !entry.contains('('))
      return refuse(fmt::format(
          "{0} would admit every host to that directory; name the hosts, as in '{0}(ADDRESS)'",
          entry));
    if (entry.starts_with('!') || entry.contains("(!") || entry.contains("|!") ||
        entry.contains(" !"))
      return refuse(
          fmt::format("{} would admit every other host; to keep a host out, use 'gluster "
                      "volume disallow' or the option auth.reject",
                      entry));
    if (!entry_that_matches(services, rejected, entry).empty())
      return refuse(
          fmt::format("the option auth.reject matches {}, and takes precedence; change "
                      "it first with 'gluster volume set {} auth.reject LIST'",
                      entry, volume.name));
    if (is_one_host(entry) && offload([&] { return addresses_of(entry); }).empty())
      notes.push_back(
          fmt::format("{} admits nobody until the servers can resolve that name.", entry));
    if (!std::ranges::contains(list, entry)) list.push_back(entry);
  }
  if (services.cluster.state().settings.access.is_secured())
    notes.push_back(
        fmt::format("The pool is secured, so clients also need a credential from "
                    "'gluster volume authorize {} NAME'.",
                    volume.name));
  return store_list(services, volume.name, list, notes);
}

Outcome<Json> disallow_hosts(Services& services, const Fields& fields) {
  TRY(const Volume volume, volume_of(services, fields));
  TRY(const Entries given, given_entries(fields));
  TRY(const Entries before, stored_entries(effective_value(volume, allow_key)));
  Entries list = before;
  std::erase_if(list,
                [&](const std::string& entry) { return std::ranges::contains(given, entry); });
  for (const std::string& entry : given) {
    if (const std::string other = entry_that_matches(services, list, entry); !other.empty())
      return refuse(fmt::format(
          "the entry {0} of auth.allow would still admit {1}; remove that entry too, or add the "
          "host to the option auth.reject if it is not a node",
          other, entry));
    if (!std::ranges::contains(before, entry))
      return refuse(fmt::format("auth.allow of volume {} has no entry {}; its entries are {}",
                                volume.name, entry, fmt::join(before, ", ")));
  }
  if (!list.empty()) return store_list(services, volume.name, list, {});
  if (std::ranges::contains(given, address_list::pool_keyword))
    return refuse("auth.allow cannot be empty; admit a host first, or stop the volume");
  return store_list(services, volume.name, {std::string(address_list::pool_keyword)},
                    {"The volume now admits the pool's nodes and the holders of its credentials."});
}

}  // namespace

std::span<const Operation> volume_allow_operations() {
  static constexpr Operation operations[] = {
      {cli_protocol::op::volume_allow, allow_hosts, Access::change, true},
      {cli_protocol::op::volume_disallow, disallow_hosts, Access::change, true},
  };
  return operations;
}

}  // namespace ashlar::glusterd
