// Renders `volume status` as XML.
#include <fmt/format.h>

#include "cli/render/document.h"
#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

void add_address(Element& parent, const Json& node) {
  const std::string& kind = text(node, "kind");
  const bool is_brick = kind == "brick";
  parent.add("hostname", is_brick ? std::string_view(text(node, "hostname")) : process_name(kind));
  parent.add("path", is_brick ? text(node, "path") : text(node, "hostname"));
  parent.add("peerid", text(node, "peerid"));
  const bool online = flag(node, "online");
  const auto port_text = [&](const char* name) {
    const auto port = online ? number(node, name) : 0;
    return port != 0 ? std::to_string(port) : "N/A";
  };
  const std::string tcp = port_text("port"), rdma = port_text("rdma_port");
  parent.add("status", online ? 1 : 0);
  parent.add("port", tcp == "N/A" ? rdma : tcp, JsonType::number);
  Element& ports = parent.group("ports");
  ports.add("tcp", tcp, JsonType::number);
  ports.add("rdma", rdma, JsonType::number);
  parent.add("pid", online ? number(node, "pid") : -1);
}

void add_if_known(Element& parent, const char* element, const Json& detail, const char* name,
                  JsonType type = JsonType::number) {
  const Json& value = field(detail, name);
  if (value.is_number_integer())
    parent.add(element, std::to_string(value.get<std::int64_t>()), type);
  else if (value.is_string() && !value.get_ref<const std::string&>().empty())
    parent.add(element, value.get_ref<const std::string&>(), type);
}

void add_detail(Element& parent, const Json& node) {
  const Json& detail = field(node, "detail");
  if (!detail.is_object()) return;
  add_if_known(parent, "sizeTotal", detail, "size_total");
  add_if_known(parent, "sizeFree", detail, "size_free");
  add_if_known(parent, "device", detail, "device", JsonType::text);
  add_if_known(parent, "blockSize", detail, "block_size");
  add_if_known(parent, "mntOptions", detail, "mount_options", JsonType::text);
  add_if_known(parent, "fsName", detail, "fs_name", JsonType::text);
  add_if_known(parent, "inodeSize", detail, "inode_size");
  add_if_known(parent, "inodesTotal", detail, "inodes_total");
  add_if_known(parent, "inodesFree", detail, "inodes_free");
}

void add_clients(Element& parent, const Json& node) {
  const Json& clients = list(node, "clients");
  Element& status = parent.group("clientsStatus", {"client"});
  status.add("clientCount", clients.size());
  for (const Json& client : clients) {
    Element& item = status.group("client");
    item.add("hostname", text(client, "hostname"));
    item.add("bytesRead", number(client, "bytes_read"));
    item.add("bytesWrite", number(client, "bytes_written"));
    item.add("opVersion", number(client, "op_version"));
  }
}

void add_memory(Element& parent, const Json& node) {
  const Json& memory = object(node, "mem");
  Element& status = parent.group("memStatus");
  Element& mallinfo = status.group("mallinfo");
  for (const char* name : {"arena", "ordblks", "smblks", "hblks", "hblkhd", "usmblks", "fsmblks",
                           "uordblks", "fordblks", "keepcost"})
    mallinfo.add(name, number(memory, name));
  status.group("mempool", {"pool"});
}

void add_inodes(Element& parent, const Json& node) {
  const Json& tables = list(node, "inode_tables");
  Element& status = parent.group("inodeStatus", {"connection"});
  status.add("connections", tables.size());
  for (const Json& table : tables) {
    Element& connection = status.group("connection");
    if (!table.is_null()) {
      connection.add("activeSize", number(table, "active_size"));
      connection.add("lruSize", number(table, "lru_size"));
      connection.add("purgeSize", number(table, "purge_size"));
    }
  }
}

void add_fds(Element& parent, const Json& node) {
  const Json& tables = list(node, "fd_tables");
  Element& status = parent.group("fdStatus", {"connection"});
  status.add("connections", tables.size());
  for (const Json& table : tables) {
    Element& fds = status.group("connection").group("fdTable", {"fd"});
    fds.add("refCount", number(table, "ref_count"));
    fds.add("maxFds", number(table, "max_fds"));
    fds.add("firstFree", number(table, "first_free"));
    for (const Json& fd : list(table, "fds")) {
      Element& item = fds.group("fd");
      item.add("entry", number(fd, "entry"));
      item.add("pid", number(fd, "pid"));
      item.add("refCount", number(fd, "ref_count"));
      item.add("flags", number(fd, "flags"));
    }
  }
}

void add_frame(Element& stack, const Json& frame) {
  Element& item = stack.group("callFrame");
  const std::string translator = optional_text(frame, "translator");
  const std::string parent = optional_text(frame, "parent");
  if (!translator.empty()) item.add("translator", translator);
  if (!parent.empty()) item.add("parent", parent);
}

void add_calls(Element& parent, const Json& node) {
  const Json& calls = list(node, "calls");
  Element& status = parent.group("callpoolStatus", {"callStack"});
  status.add("count", calls.size());
  for (const Json& call : calls) {
    Element& stack = status.group("callStack", {"callFrame"});
    stack.add("uid", number(call, "uid"));
    stack.add("gid", number(call, "gid"));
    stack.add("pid", number(call, "pid"));
    stack.add("unique", number(call, "unique"));
    const std::string op = optional_text(call, "op");
    if (!op.empty()) stack.add("op", op);
    stack.add("frameCount", list(call, "frames").size());
    for (const Json& frame : list(call, "frames")) add_frame(stack, frame);
  }
}

void add_tasks(Element& parent, const Json& volume) {
  Element& tasks = parent.group("tasks", {"task"});
  for (const Json& task : list(volume, "tasks")) {
    Element& item = tasks.group("task");
    item.add("type", text(task, "type"));
    item.add("id", text(task, "id"));
    item.add("status", number(task, "status"));
    item.add("statusStr", text(task, "status_str"));
    if (!list(task, "bricks").empty()) {
      Element& params = item.group("params", {"brick"});
      for (const Json& brick : list(task, "bricks")) params.add("brick", as_text(brick));
    }
  }
}

void add_node(Element& parent, const Json& node, std::string_view what) {
  Element& item = parent.group("node");
  add_address(item, node);
  if (what == "detail") add_detail(item, node);
  if (flag(node, "online")) {
    if (what == "clients") add_clients(item, node);
    if (what == "mem") add_memory(item, node);
    if (what == "inode") add_inodes(item, node);
    if (what == "fd") add_fds(item, node);
    if (what == "callpool") add_calls(item, node);
  }
}

void add_volume_status(Element& parent, const Json& volume, std::string_view what,
                       std::string_view process) {
  Element& item = parent.group("volume", {"node"});
  item.add("volName", text(volume, "name"));
  if (what != "tasks") {
    const Json& nodes = list(volume, "nodes");
    item.add("nodeCount", nodes.size());
    for (const Json& node : nodes) add_node(item, node, what);
  }
  if (what == "tasks" || (what.empty() && process.empty())) add_tasks(item, volume);
}

}  // namespace

Element render_xml_volume_status(const Reply& reply, std::string_view what,
                                 std::string_view process) {
  Element body("volStatus");
  Element& volumes = body.group("volumes", {"volume"});
  for (const Json& volume : list(reply.data, "volumes"))
    if (flag(volume, "started")) add_volume_status(volumes, volume, what, process);
  return body;
}

}  // namespace ashlar::cli
