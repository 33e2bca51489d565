// Renders `volume status` as XML.
#include <fmt/format.h>

#include "cli/render/fields.h"
#include "cli/render/render.h"
#include "cli/render/xml.h"

namespace ashlar::cli {
namespace {

using Json = nlohmann::json;

void add_address(XmlDocument& xml, const Json& node) {
  const std::string& kind = text(node, "kind");
  const bool is_brick = kind == "brick";
  xml.element("hostname", is_brick ? std::string_view(text(node, "hostname")) : process_name(kind));
  xml.element("path", is_brick ? text(node, "path") : text(node, "hostname"));
  xml.element("peerid", text(node, "peerid"));
  const bool online = flag(node, "online");
  const auto port_text = [&](const char* name) {
    const auto port = online ? number(node, name) : 0;
    return port != 0 ? std::to_string(port) : "N/A";
  };
  const std::string tcp = port_text("port"), rdma = port_text("rdma_port");
  xml.element("status", online ? 1 : 0);
  xml.element("port", tcp == "N/A" ? rdma : tcp);
  xml.begin("ports");
  xml.element("tcp", tcp);
  xml.element("rdma", rdma);
  xml.end();
  xml.element("pid", online ? number(node, "pid") : -1);
}

void add_if_known(XmlDocument& xml, const char* element, const Json& detail, const char* name) {
  const Json& value = field(detail, name);
  if (value.is_number_integer())
    xml.element(element, value.get<std::int64_t>());
  else if (value.is_string() && !value.get_ref<const std::string&>().empty())
    xml.element(element, value.get_ref<const std::string&>());
}

void add_detail(XmlDocument& xml, const Json& node) {
  const Json& detail = field(node, "detail");
  if (!detail.is_object()) return;
  add_if_known(xml, "sizeTotal", detail, "size_total");
  add_if_known(xml, "sizeFree", detail, "size_free");
  add_if_known(xml, "device", detail, "device");
  add_if_known(xml, "blockSize", detail, "block_size");
  add_if_known(xml, "mntOptions", detail, "mount_options");
  add_if_known(xml, "fsName", detail, "fs_name");
  add_if_known(xml, "inodeSize", detail, "inode_size");
  add_if_known(xml, "inodesTotal", detail, "inodes_total");
  add_if_known(xml, "inodesFree", detail, "inodes_free");
}

void add_clients(XmlDocument& xml, const Json& node) {
  const Json& clients = list(node, "clients");
  xml.begin("clientsStatus");
  xml.element("clientCount", static_cast<std::int64_t>(clients.size()));
  for (const Json& client : clients) {
    xml.begin("client");
    xml.element("hostname", text(client, "hostname"));
    xml.element("bytesRead", number(client, "bytes_read"));
    xml.element("bytesWrite", number(client, "bytes_written"));
    xml.element("opVersion", number(client, "op_version"));
    xml.end();
  }
  xml.end();
}

void add_memory(XmlDocument& xml, const Json& node) {
  const Json& memory = object(node, "mem");
  xml.begin("memStatus");
  xml.begin("mallinfo");
  for (const char* name : {"arena", "ordblks", "smblks", "hblks", "hblkhd", "usmblks", "fsmblks",
                           "uordblks", "fordblks", "keepcost"})
    xml.element(name, number(memory, name));
  xml.end();
  xml.begin("mempool");
  xml.end();
  xml.end();
}

void add_inodes(XmlDocument& xml, const Json& node) {
  const Json& tables = list(node, "inode_tables");
  xml.begin("inodeStatus");
  xml.element("connections", static_cast<std::int64_t>(tables.size()));
  for (const Json& table : tables) {
    xml.begin("connection");
    if (!table.is_null()) {
      xml.element("activeSize", number(table, "active_size"));
      xml.element("lruSize", number(table, "lru_size"));
      xml.element("purgeSize", number(table, "purge_size"));
    }
    xml.end();
  }
  xml.end();
}

void add_fds(XmlDocument& xml, const Json& node) {
  const Json& tables = list(node, "fd_tables");
  xml.begin("fdStatus");
  xml.element("connections", static_cast<std::int64_t>(tables.size()));
  for (const Json& table : tables) {
    xml.begin("connection");
    xml.begin("fdTable");
    xml.element("refCount", number(table, "ref_count"));
    xml.element("maxFds", number(table, "max_fds"));
    xml.element("firstFree", number(table, "first_free"));
    for (const Json& fd : list(table, "fds")) {
      xml.begin("fd");
      xml.element("entry", number(fd, "entry"));
      xml.element("pid", number(fd, "pid"));
      xml.element("refCount", number(fd, "ref_count"));
      xml.element("flags", number(fd, "flags"));
      xml.end();
    }
    xml.end();
    xml.end();
  }
  xml.end();
}

void add_frame(XmlDocument& xml, const Json& frame) {
  xml.begin("callFrame");
  const std::string translator = optional_text(frame, "translator");
  const std::string parent = optional_text(frame, "parent");
  if (!translator.empty()) xml.element("translator", translator);
  if (!parent.empty()) xml.element("parent", parent);
  xml.end();
}

void add_calls(XmlDocument& xml, const Json& node) {
  const Json& calls = list(node, "calls");
  xml.begin("callpoolStatus");
  xml.element("count", static_cast<std::int64_t>(calls.size()));
  for (const Json& call : calls) {
    xml.begin("callStack");
    xml.element("uid", number(call, "uid"));
    xml.element("gid", number(call, "gid"));
    xml.element("pid", number(call, "pid"));
    xml.element("unique", number(call, "unique"));
    const std::string op = optional_text(call, "op");
    if (!op.empty()) xml.element("op", op);
    xml.element("frameCount", static_cast<std::int64_t>(list(call, "frames").size()));
    for (const Json& frame : list(call, "frames")) add_frame(xml, frame);
    xml.end();
  }
  xml.end();
}

void add_tasks(XmlDocument& xml, const Json& volume) {
  xml.begin("tasks");
  for (const Json& task : list(volume, "tasks")) {
    xml.begin("task");
    xml.element("type", text(task, "type"));
    xml.element("id", text(task, "id"));
    xml.element("status", number(task, "status"));
    xml.element("statusStr", text(task, "status_str"));
    if (!list(task, "bricks").empty()) {
      xml.begin("params");
      for (const Json& brick : list(task, "bricks")) xml.element("brick", as_text(brick));
      xml.end();
    }
    xml.end();
  }
  xml.end();
}

void add_node(XmlDocument& xml, const Json& node, std::string_view what) {
  xml.begin("node");
  add_address(xml, node);
  if (what == "detail") add_detail(xml, node);
  if (flag(node, "online")) {
    if (what == "clients") add_clients(xml, node);
    if (what == "mem") add_memory(xml, node);
    if (what == "inode") add_inodes(xml, node);
    if (what == "fd") add_fds(xml, node);
    if (what == "callpool") add_calls(xml, node);
  }
  xml.end();
}

void add_volume_status(XmlDocument& xml, const Json& volume, std::string_view what,
                       std::string_view process) {
  xml.begin("volume");
  xml.element("volName", text(volume, "name"));
  if (what != "tasks") {
    const Json& nodes = list(volume, "nodes");
    xml.element("nodeCount", static_cast<std::int64_t>(nodes.size()));
    for (const Json& node : nodes) add_node(xml, node, what);
  }
  if (what == "tasks" || (what.empty() && process.empty())) add_tasks(xml, volume);
  xml.end();
}

}  // namespace

std::string render_xml_volume_status(const Reply& reply, std::string_view what,
                                     std::string_view process) {
  XmlDocument xml;
  xml.begin_envelope(reply);
  xml.begin("volStatus");
  xml.begin("volumes");
  for (const Json& volume : list(reply.data, "volumes"))
    if (flag(volume, "started")) add_volume_status(xml, volume, what, process);
  return xml.finish();
}

}  // namespace ashlar::cli
