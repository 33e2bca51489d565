// Reports a process's clients, memory, inodes, open files and pending calls.
#include "glusterfsd/admin/brick_status.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "core/connected_client.h"
#include "glusterfsd/heap_use.h"
#include "protocol/brick/client_link.h"
#include "protocol/brick/held_files.h"
#include "protocol/brick/refused_clients.h"
#include "protocol/cluster/lag.h"
#include "protocol/cluster/thin_arbiter_link.h"
#include "protocol/credentials/admission.h"
#include "protocol/names/name_votes.h"
#include "protocol/previous_release.h"

namespace ashlar {
namespace {

using Json = nlohmann::json;

std::vector<ConnectedClient> clients_of(const Graph& graph) {
  for (const auto& xlator : graph.xlators())
    if (const auto* source = dynamic_cast<const ClientSource*>(xlator.get()))
      return source->connected_clients();
  return {};
}

/// Whether a brick that has left its volume is to keep running for its clients.
Result<Json> removal_json(Graph& graph) {
  Call call;
  Getxattr ask{.loc = Loc::of(graph.inodes().root()), .name_ = std::string(seal::is_set.text)};
  TRY(const Getxattr::Reply reply, graph.top().fop(call, ask));
  const bool is_sealed = reply.dict.get_int(seal::is_set) == 1;
  const bool has_clients = !clients_of(graph).empty();
  return Json{{"awaits_clients", is_sealed && has_clients}, {"has_clients", has_clients}};
}

Json clients_json(const Graph& graph) {
  Json clients = Json::array();
  for (const ConnectedClient& client : clients_of(graph)) {
    clients.push_back({{"hostname", client.address},
                       {"bytes_read", client.bytes_received},
                       {"bytes_written", client.bytes_sent},
                       {"op_version", client.op_version}});
  }
  return clients;
}

Json processes_json(const Graph& graph) {
  Json processes = Json::array();
  for (const ConnectedClient& client : clients_of(graph)) {
    const auto has_call = [&](std::string_view name) {
      return std::ranges::count(client.calls, name, &ConnectedClient::PendingCall::fop) > 0;
    };
    processes.push_back({{"uid", client.uid},
                         {"process", client.process},
                         {"is_reopening", has_call(reopening_call)},
                         {"lacks_thin_arbiter", has_call(thin_arbiter_report::connecting_call)}});
  }
  return processes;
}

Result<Json> admission_json(Graph& graph) {
  const auto* server = dynamic_cast<const admission::Enforcer*>(&graph.top());
  if (server == nullptr) return fail(Errno::opnotsupp, "brick", "this process serves no clients");
  Json clients = Json::array();
  for (const admission::Enforcer::Visitor& one : server->visitors())
    clients.push_back({{"uid", one.uid},
                       {"process", one.process},
                       {"proof", one.proof},
                       {"has_password", one.has_password}});
  return Json{{"rules", server->rules().encode()},
              {"volume_version", server->volume_version()},
              {"clients", clients},
              {previous_release::sign_of_brick_process, true}};
}

/// The list is absent if the brick keeps no records of changed names.
Result<Json> older_clients_json(Graph& graph) {
  const auto spec = std::ranges::find(graph.spec(), held_files::holder_type, &XlatorSpec::type);
  if (spec == graph.spec().end()) return Json::object();
  Call call;
  Ipc ask{.op = name_votes::older_clients_ipc};
  TRY(const Ipc::Reply reply, graph.find(spec->name)->fop(call, ask));
  using Ids = std::vector<std::string>;
  Json clients = Json::array();
  for (const std::string& uid : name_votes::find<Ids>(reply.xdata).value_or(Ids()))
    clients.push_back({{"uid", uid}});
  return Json{{"older_clients", std::move(clients)}, {previous_release::undoes_trash, true}};
}

Json refused_clients_json(Graph& graph) {
  Json clients = Json::array();
  if (const auto* server = dynamic_cast<const RefusalSource*>(&graph.top()))
    for (const RefusedClient& one : server->refused_clients())
      clients.push_back({{"uid", one.uid},
                         {"process", one.process},
                         {"reason", one.reason},
                         {"is_misdirected", one.cause == RefusedClient::Cause::wrong_brick}});
  return Json{{"clients", std::move(clients)}};
}

Json refused_hosts_json(Graph& graph) {
  using Cause = RefusedClient::Cause;
  Json hosts = Json::array();
  if (const auto* server = dynamic_cast<const RefusalSource*>(&graph.top()))
    for (const RefusedClient& one : server->refused_hosts())
      if (one.cause != Cause::rejected_host)
        hosts.push_back({{"host", one.host}, {"is_listed", one.cause == Cause::unprivileged_port}});
  return Json{{"hosts", std::move(hosts)}};
}

Json memory_json() {
  const HeapUse use = heap_use();
  return {{"arena", use.held}, {"ordblks", use.areas}, {"smblks", 0},
          {"hblks", 0},        {"hblkhd", 0},          {"usmblks", 0},
          {"fsmblks", 0},      {"uordblks", use.used}, {"fordblks", use.held - use.used},
          {"keepcost", 0}};
}

// A brick has one inode table. As in GlusterFS, it is shown with the first connection.
Json inode_tables_json(Graph& graph) {
  const InodeTable& inodes = graph.inodes();
  Json tables = Json::array();
  tables.push_back({{"lru_limit", inodes.lru_max()},
                    {"active_size", inodes.size() - inodes.lru_size()},
                    {"lru_size", inodes.lru_size()},
                    {"purge_size", 0}});
  for (std::size_t others = clients_of(graph).size(); others > 1; --others)
    tables.push_back(nullptr);
  return tables;
}

Json fd_tables_json(const Graph& graph) {
  Json tables = Json::array();
  for (const ConnectedClient& client : clients_of(graph)) {
    if (client.fds.empty()) continue;
    Json fds = Json::array();
    for (const ConnectedClient::OpenFd& fd : client.fds) {
      fds.push_back({{"entry", fd.number}, {"pid", fd.pid}, {"ref_count", 1}, {"flags", fd.flags}});
    }
    tables.push_back({{"ref_count", 1},
                      {"max_fds", client.fd_numbers},
                      {"first_free", client.first_free_fd},
                      {"fds", std::move(fds)}});
  }
  return tables;
}

// A call has no per-translator frames here, so it is shown with one frame: the top of the graph.
Json calls_json(const Graph& graph) {
  Json calls = Json::array();
  for (const ConnectedClient& client : clients_of(graph)) {
    for (const ConnectedClient::PendingCall& call : client.calls) {
      calls.push_back({{"uid", call.uid},
                       {"gid", call.gid},
                       {"pid", call.pid},
                       {"unique", call.id},
                       {"op", call.fop},
                       {"frames", Json::array({Json{{"translator", graph.top().name()}}})}});
    }
  }
  return calls;
}

}  // namespace

Result<Json> checked_client_list(Graph& graph) {
  Call call{.pid = pids::translator};
  Ipc check{.op = lag::check_ipc};
  TRY(const Ipc::Reply reply, graph.top().fop(call, check));
  const std::string_view silent = reply.xdata.get_text(lag::silent_clients).value_or("");
  Json processes = processes_json(graph);
  for (Json& process : processes)
    process["is_silent"] = silent.contains(process["uid"].get<std::string>() + "\n");
  return Json{{"processes", processes}};
}

Result<Json> brick_status(Graph& graph, const std::string& what) {
  if (what == "clients") return Json{{"clients", clients_json(graph)}};
  if (what == "client-list") return Json{{"processes", processes_json(graph)}};
  if (what == "admission") return admission_json(graph);
  if (what == "name-records") return older_clients_json(graph);
  if (what == "refused-clients") return refused_clients_json(graph);
  if (what == "refused-hosts") return refused_hosts_json(graph);
  if (what == "removal") return removal_json(graph);
  if (what == "mem") return Json{{"mem", memory_json()}};
  if (what == "inode") return Json{{"inode_tables", inode_tables_json(graph)}};
  if (what == "fd") return Json{{"fd_tables", fd_tables_json(graph)}};
  if (what == "callpool") return Json{{"calls", calls_json(graph)}};
  return fail(Errno::opnotsupp, "brick", fmt::format("there is no status called {}", what));
}

}  // namespace ashlar
