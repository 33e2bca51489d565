#include "tests/sim/delegation_audit.h"

#include <algorithm>

namespace ashlar::sim {

using namespace std::chrono_literals;

/// A client that connects again has dropped all its delegations.
DelegationLedger::Holder& DelegationLedger::holder_of(const Call& call) {
  const std::string& uid = call.client->uid();
  Holder& holder = holders_[uid.substr(0, uid.find("-RECON_NO:"))];
  if (holder.connection != uid) holder = {.connection = uid};
  return holder;
}

void DelegationLedger::restarted() {
  for (auto& [name, holder] : holders_)
    for (auto& [id, grant] : holder.grants) grant.is_write = false;
}

void DelegationLedger::renewing(const Call& call, const Dict& request) {
  Holder& holder = holder_of(call);
  if (const auto name = request.get_text(holder_name_key)) holder.name = *name;
  holder.sends_older_log |= request.contains(generation::holder_key);
  if (request.contains(delegation::last_key)) {
    holder.grants.clear();
    // The reply to a listing that is still under way may report a grant, which has no lease.
    holder.lease_end = Nanos(0);
  }
  for (const delegation::Id id : delegation::ids_in(request)) {
    holder.grants.erase(id);
    holder.returned.insert(id);
  }
}

/// A recalled delegation is extended only to let its holder send what it has logged.
void DelegationLedger::renewed(const Call& call, Nanos arrived, const Dict& reply) {
  Holder& holder = holder_of(call);
  const std::vector<delegation::Id> recalled = delegation::ids_in(reply);
  for (const delegation::Id id : recalled) holder.recalled.try_emplace(id, holder.lease_end);
  holder.lease_end = arrived + delegation::lease_time;
  for (auto& [id, grant] : holder.grants) {
    const bool is_recalled = std::ranges::count(recalled, id) > 0;
    if (is_recalled) grant.recalled_at = std::min(grant.recalled_at, arrived);
    if (!is_recalled)
      grant.usable_until = holder.lease_end;
    else if (grant.is_write && grant.usable_until > lane_.now())
      grant.usable_until = std::min(holder.lease_end, grant.recalled_at + 30s);
  }
}

void DelegationLedger::granted(const Call& call, const Gfid& directory, const Dict& request) {
  Holder& holder = holder_of(call);
  const auto id = static_cast<delegation::Id>(request.get_int(delegation::id_key).value_or(0));
  if (holder.returned.contains(id)) return;
  Grant& grant = holder.grants[id];
  grant.directory = directory;
  grant.objects = entries_[directory];
  grant.objects.insert(directory);
  grant.is_write |= request.contains(delegation::write_key);
  grant.usable_until = holder.lease_end;
  if (const auto recalled = holder.recalled.find(id);
      recalled != holder.recalled.end() && !grant.is_write)
    grant.usable_until = std::min(grant.usable_until, recalled->second);
}

void DelegationLedger::listed(const Gfid& directory, bool is_first,
                              const std::vector<DirEntry>& entries) {
  if (is_first) entries_[directory].clear();
  for (const DirEntry& entry : entries)
    if (entry.name != ".." && entry.stat.is_valid()) entries_[directory].insert(entry.stat.gfid);
}

/// The next graph of a client sends the log of its predecessor under that graph's delegations.
bool DelegationLedger::Holder::acts_for(const Holder& other) const {
  const std::string_view client = std::string_view(name).substr(0, name.find('/') + 1);
  return this == &other || (sends_older_log && !client.empty() && other.name.starts_with(client));
}

void DelegationLedger::passed(const Call& call, const Access& access) {
  const Holder* sender = &holder_of(call);
  for (const auto& [name, holder] : holders_)
    for (const auto& [id, grant] : holder.grants)
      for (const Gfid& gfid : access.objects)
        if (!sender->acts_for(holder) && grant.usable_until > lane_.now() &&
            (access.is_change || grant.is_write) && grant.objects.contains(gfid))
          trace_.wrong("{} of {} by process {} passes delegation {} of {}", access.fop,
                       gfid.text().substr(0, 8), call.pid, id, name);
}

bool DelegationLedger::protects(const std::string& holder, const Gfid& directory) const {
  for (const auto& [uid, one] : holders_)
    for (const auto& [id, grant] : one.grants)
      if (one.name == holder && grant.directory == directory && grant.usable_until > lane_.now())
        return true;
  return false;
}

void DelegationLedger::answered(std::string_view fop, Nanos arrived) {
  if (is_calm_ && lane_.now() - arrived > 1s)
    trace_.wrong("{} waits for a recall to time out, though nothing fails", fop);
}

}  // namespace ashlar::sim
