// Renders one process's part of `volume status VOLUME clients|mem|inode|fd|callpool` as text.
#include <fmt/format.h>

#include <array>

#include "cli/render/fields.h"
#include "cli/render/render.h"

namespace ashlar::cli {
namespace {

std::string clients_text(const nlohmann::json& node) {
  const nlohmann::json& clients = list(node, "clients");
  std::string lines = fmt::format("Clients connected : {}\n", clients.size());
  if (clients.empty()) return lines;
  constexpr auto row = "{:<48} {:>15} {:>15} {:>15}\n";
  lines += fmt::format(row, "Hostname", "BytesRead", "BytesWritten", "OpVersion");
  lines += fmt::format(row, "--------", "---------", "------------", "---------");
  for (const nlohmann::json& client : clients)
    lines += fmt::format(row, text(client, "hostname"), number(client, "bytes_read"),
                         number(client, "bytes_written"), number(client, "op_version"));
  return lines;
}

std::string memory_text(const nlohmann::json& node) {
  struct Row {
    const char* label;
    const char* name;
  };
  constexpr std::array<Row, 10> rows = {{{"Arena", "arena"},
                                         {"Ordblks", "ordblks"},
                                         {"Smblks", "smblks"},
                                         {"Hblks", "hblks"},
                                         {"Hblkhd", "hblkhd"},
                                         {"Usmblks", "usmblks"},
                                         {"Fsmblks", "fsmblks"},
                                         {"Uordblks", "uordblks"},
                                         {"Fordblks", "fordblks"},
                                         {"Keepcost", "keepcost"}}};
  const nlohmann::json& memory = object(node, "mem");
  std::string lines = "Mallinfo\n--------\n";
  for (const Row& row : rows)
    lines += fmt::format("{:<8} : {}\n", row.label, number(memory, row.name));
  return lines + " \n";
}

std::string inodes_text(const nlohmann::json& node) {
  const bool is_brick = text(node, "kind") == "brick";
  std::string lines;
  int connection = 0;
  for (const nlohmann::json& table : list(node, "inode_tables")) {
    if (is_brick) lines += fmt::format("Connection {}:\n", ++connection);
    if (!table.is_null())
      lines += fmt::format(
          "LRU limit     : {}\nActive Inodes : {}\nLRU Inodes    : {}\nPurge Inodes  : {}\n",
          number(table, "lru_limit"), number(table, "active_size"), number(table, "lru_size"),
          number(table, "purge_size"));
    lines += " \n";
  }
  return lines;
}

std::string fds_text(const nlohmann::json& node) {
  std::string lines;
  int connection = 0;
  for (const nlohmann::json& table : list(node, "fd_tables")) {
    lines += fmt::format("Connection {}:\nRefCount = {}  MaxFDs = {}  FirstFree = {}\n",
                         ++connection, number(table, "ref_count"), number(table, "max_fds"),
                         number(table, "first_free"));
    constexpr auto row = "{:<19} {:<19} {:<19} {:<19}\n";
    lines += fmt::format(row, "FD Entry", "PID", "RefCount", "Flags");
    lines += fmt::format(row, "--------", "---", "--------", "-----");
    for (const nlohmann::json& fd : list(table, "fds"))
      lines += fmt::format(row, number(fd, "entry"), number(fd, "pid"), number(fd, "ref_count"),
                           number(fd, "flags"));
    lines += " \n";
  }
  return lines;
}

std::string frame_text(const nlohmann::json& frame, int position) {
  std::string lines = fmt::format(" Frame {}\n", position);
  constexpr auto row = "  {:<12}= {}\n";
  const std::string translator = optional_text(frame, "translator");
  const std::string parent = optional_text(frame, "parent");
  if (!translator.empty()) lines += fmt::format(row, "Translator", translator);
  if (!parent.empty()) lines += fmt::format(row, "Parent", parent);
  return lines;
}

std::string calls_text(const nlohmann::json& node) {
  const nlohmann::json& calls = list(node, "calls");
  std::string lines = fmt::format("Pending calls: {}\n", calls.size());
  int position = 0;
  for (const nlohmann::json& call : calls) {
    lines += fmt::format("Call Stack{}\n UID    : {}\n GID    : {}\n PID    : {}\n Unique : {}\n",
                         ++position, number(call, "uid"), number(call, "gid"), number(call, "pid"),
                         number(call, "unique"));
    const std::string op = optional_text(call, "op");
    if (!op.empty()) lines += fmt::format(" Op     : {}\n", op);
    lines += fmt::format(" Frames : {}\n", list(call, "frames").size());
    int frame_position = 0;
    for (const nlohmann::json& frame : list(call, "frames"))
      lines += frame_text(frame, ++frame_position);
    lines += " \n";
  }
  return lines;
}

}  // namespace

std::string render_text_node_details(const nlohmann::json& node, std::string_view what) {
  if (what == "clients") return clients_text(node);
  if (what == "mem") return memory_text(node);
  if (what == "inode") return inodes_text(node);
  if (what == "fd") return fds_text(node);
  return calls_text(node);
}

}  // namespace ashlar::cli
