// Sorts requests into latency buckets, and attributes them to client processes.
#include "traffic_meter.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <string_view>
#include <utility>

namespace ashlar {
namespace {

constexpr Nanos client_idle_time = std::chrono::minutes(1);

constexpr std::pair<Errno, const char*> counted_errors[] = {{Errno::io, "EIO"},
                                                            {Errno::nospc, "ENOSPC"},
                                                            {Errno::dquot, "EDQUOT"},
                                                            {Errno::rofs, "EROFS"},
                                                            {Errno::mfile, "EMFILE"}};

/// Turns "CTX_ID:…-PID:7-HOST:a-PC_NAME:…" into "a:7". The client chooses its id, so the result is
/// limited to short printable ASCII.
std::string client_process_name(std::string_view id) {
  constexpr std::size_t name_bytes_max = 100;
  constexpr std::string_view pid_key = "-PID:", host_key = "-HOST:";
  const std::size_t pid = id.find(pid_key), host = id.find(host_key), end = id.find("-PC_NAME:");
  const auto between = [&](std::size_t from, std::size_t to) {
    return std::string(id.substr(from, to - from));
  };
  std::string name(id);
  if (pid < host && host < end && end != std::string_view::npos)
    name = between(host + host_key.size(), end) + ":" + between(pid + pid_key.size(), host);
  name.resize(std::min(name.size(), name_bytes_max));
  std::ranges::replace_if(name, [](unsigned char c) { return c < ' ' || c > '~'; }, '?');
  return name;
}

}  // namespace

void TrafficMeter::recognize(const Call& call) {
  Client& client = *call.client;
  if (call.is_internal() || client.slots().get<ProcessSlot>(slot_) != nullptr) return;
  std::shared_ptr<Process>& process = client.slots().get_or_make<ProcessSlot>(slot_).process;
  std::erase_if(processes_, [](const auto& entry) { return entry.second.expired(); });
  std::weak_ptr<Process>& known = processes_[client_process_name(client.uid())];
  process = known.expired() ? std::make_shared<Process>() : known.lock();
  known = process;
}

void TrafficMeter::count(const Call& call, RequestKind kind, std::size_t bytes, Nanos start,
                         Nanos end) {
  const auto took_ns = static_cast<std::uint64_t>((end - start).count());
  std::size_t bucket = 0;
  while (bucket < latency_bounds_us.size() && took_ns > latency_bounds_us[bucket] * 1000) ++bucket;
  RequestCounts& counts = totals_.requests[static_cast<std::size_t>(kind)];
  ++counts.buckets[bucket];
  ++counts.count;
  counts.total_ns += took_ns;
  counts.bytes += bytes;
  // Heal and rebalance load the brick, but are no clients.
  const ProcessSlot* sender = call.client->slots().get<ProcessSlot>(slot_);
  if (sender == nullptr || call.is_internal()) return;
  Process& process = *sender->process;
  if (end - process.last_request > client_idle_time) process.counts = {};
  process.last_request = end;
  ++process.counts.requests;
  (kind == RequestKind::read ? process.counts.read_bytes : process.counts.written_bytes) += bytes;
}

void TrafficMeter::count_error(Errno code) {
  for (const auto& [counted, name] : counted_errors)
    if (code == counted) ++totals_.errors[name];
}

Traffic TrafficMeter::traffic(Nanos now) const {
  Traffic traffic = totals_;
  traffic.time_ns = static_cast<std::uint64_t>(now.count());
  // A counter must exist before its first error, or Prometheus sees no increase.
  for (const auto& [code, name] : counted_errors) traffic.errors.try_emplace(name, 0);
  for (const auto& [name, known] : processes_) {
    const std::shared_ptr<Process> process = known.lock();
    if (process == nullptr) continue;
    ++traffic.clients;
    if (now - process->last_request <= client_idle_time) traffic.active[name] = process->counts;
  }
  return traffic;
}

}  // namespace ashlar
