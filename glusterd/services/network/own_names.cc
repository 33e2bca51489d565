// Recognizes this node's names, and lists the translated ones for the node's processes.
#include "glusterd/services/network/own_names.h"

#include <fmt/format.h>

#include <algorithm>
#include <mutex>
#include <utility>

#include "glusterd/store/file_ops.h"
#include "rpc/transport/own_names.h"

namespace ashlar::glusterd {
namespace {

/// Every user's processes read the file. An empty list removes it. Blocks.
Result<Void> write_own_names(const std::string& directory, const std::string& text) {
  DiskOps disk;
  const std::string path = fmt::format("{}/{}", directory, ::ashlar::own_names::file_name);
  if (text.empty()) return disk.remove_file(path);
  TRY_VOID(disk.make_directory(directory, 0755));
  TRY_VOID(disk.write_unsynced(path + ".tmp", text, 0644));
  return disk.rename(path + ".tmp", path);
}

}  // namespace

std::set<std::string> OwnNames::names() const {
  // A node has no contact until its pool has been loaded.
  const Contact contact = pool_.identity() ? pool_.own_contact() : Contact{};
  std::set<std::string> all(contact.hostnames.begin(), contact.hostnames.end());
  const ClusterState& state = cluster_.state();
  for (const auto& [name, record] : state.volumes)
    for (const Brick& brick : record.volume.bricks)
      if (brick.node == state.node) all.insert(brick.host);
  return all;
}

bool OwnNames::includes(const std::string& host) const {
  if (offload([&] { return node_.is_local(host); })) return true;
  const std::set<std::string> own = names();
  if (own.empty() || pool_.find_host(host)) return false;
  if (std::ranges::any_of(own, [&](const std::string& name) { return is_same_name(name, host); }))
    return true;
  return offload([&] { return shares_an_address(host, {own.begin(), own.end()}); });
}

// At boot, a name or an interface may not exist yet. Therefore the names are examined again for as
// long as one of them does not lead to an interface.
void OwnNames::publish_changes() {
  const std::lock_guard lock(publishing_);
  const std::set<std::string> own = names();
  if (own == examined_ && lane_.now() < next_examination_) return;
  const std::string local = settings_.bind_address.empty() ? "localhost" : settings_.bind_address;
  bool are_all_local = true;
  std::string text;
  const Result<Void> written = offload([&]() -> Result<Void> {
    for (const std::string& name : own) {
      if (node_.is_local(name)) continue;
      are_all_local = false;
      if (!addresses_of(name).empty()) text += fmt::format("{} {}\n", name, local);
    }
    return text == written_ ? Void{} : write_own_names(settings_.run_directory, text);
  });
  examined_ = own;
  if (written) written_ = text;
  const std::string failure = written ? "" : describe(written.error());
  if (std::exchange(failure_, failure) != failure && !written)
    Log("management").error("cannot list this node's names: {}; glusterd keeps trying", failure);
  next_examination_ = are_all_local && written ? never : lane_.now() + std::chrono::seconds(10);
  wake();
}

void OwnNames::supervise() {
  while (!is_closing_) {
    publish_changes();
    await_wake(next_examination_);
  }
}

}  // namespace ashlar::glusterd
