#include "xlators/mount/front/closed_files.h"

#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <map>
#include <ranges>
#include <string>
#include <utility>

#include "core/text/name_text.h"
#include "protocol/fops/file_client.h"
#include "xlators/cluster/common/redundant_bricks.h"

namespace ashlar::front {
namespace {

/// No translator has this index.
constexpr std::size_t closed_files_slot = ledger::Ledger::slot_index - 2;

/// The slot of a file, until its loss has been assigned to that process.
struct LastWriter final : Slot {
  std::int32_t pid = 0;
  pid_t group = -1;
};

/// The slot of the root, which protocol/client keeps in memory after a crash.
struct UninformedWriters final : Slot {
  std::uint32_t crashes = 0;  ///< The Ledger::crashes that have been examined.
  struct Writer {
    pid_t group = -1;
    Nanos until{0};  ///< After this time, its numbers may be those of other processes.
  };
  std::map<std::int32_t, Writer> by_pid;
};

/// A brick that is down cannot vouch for its unsynced changes.
bool has_final_loss(const Graph& graph, Inode& file) {
  const ledger::Ledger* const known = ledger::Ledger::find(file);
  if (known == nullptr) return false;
  const auto lacks = [&](const Xlator& peer) {
    const auto* const brick = dynamic_cast<const ledger::Brick*>(&peer);
    const ledger::Account* const account = ledger::find_account(file, peer);
    return brick != nullptr && account != nullptr && account->is_at_risk() &&
           (account->due_loss() != nullptr || brick->lost_at() != never);
  };
  const auto is_final = [&](const auto& one) {
    const Xlator& keeper = *graph.xlators()[one.first];
    return keeper.children().empty() && one.second.due_loss() != nullptr && lacks(keeper) &&
           !ledger::is_dispensable(keeper, &file, lacks);
  };
  return std::ranges::any_of(known->accounts, is_final);
}

bool has_lost_data(const Graph& graph, Inode& file) {
  const ledger::Ledger* const known = ledger::Ledger::find(file);
  const auto is_lost = [&](const auto& one) { return has_final_loss(graph, *one.second.inode); };
  return has_final_loss(graph, file) ||
         (known != nullptr && known->shards && std::ranges::any_of(*known->shards, is_lost));
}

/// The descriptors of an open file report its loss themselves.
std::vector<InodePtr> assign_losses(Graph& graph, UninformedWriters& writers) {
  constexpr Nanos memory = std::chrono::minutes(10);
  std::vector<InodePtr> lost;
  graph.inodes().for_each([&](Inode& file) {
    LastWriter* const writer =
        file.is_dir() ? nullptr : file.slots().get<LastWriter>(closed_files_slot);
    if (writer == nullptr || writer->pid == 0 || file.open_fds() > 0 || !has_lost_data(graph, file))
      return;
    writers.by_pid[std::exchange(writer->pid, 0)] = {writer->group, graph.lane().now() + memory};
    lost.emplace_back(&file);
  });
  return lost;
}

}  // namespace

Result<Void> report_closed_files(Graph& graph, Inode& file, std::int32_t pid, const Log& log) {
  const pid_t group = pid > 0 ? ::getpgid(pid) : -1;
  if (!file.is_dir()) {
    LastWriter& writer = file.slots().get_or_make<LastWriter>(closed_files_slot);
    writer.pid = pid;
    writer.group = group;
  }
  const InodePtr root = graph.inodes().root();
  const ledger::Ledger* const of_root = ledger::Ledger::find(*root);
  if (of_root == nullptr || of_root->crashes == 0) return Void{};
  auto& writers = root->slots().get_or_make<UninformedWriters>(closed_files_slot);
  if (std::exchange(writers.crashes, of_root->crashes) != of_root->crashes) {
    const std::vector<InodePtr> lost = assign_losses(graph, writers);
    if (!lost.empty()) log.error("bricks went down before some closed files were on their disks");
    log_paths(graph, lost, log);
  }
  std::erase_if(writers.by_pid,
                [&](const auto& one) { return one.second.until < graph.lane().now(); });
  // The commands of a script share a process group, so the next one hears of those that have ended.
  const auto is_owed = [&](const auto& one) {
    return one.first == pid || (group > 0 && one.second.group == group && ::getpgid(one.first) < 0);
  };
  if (std::erase_if(writers.by_pid, is_owed) == 0) return Void{};
  return fail(Errno::io, {}, "files that this process or its script has closed may be lost");
}

/// The bricks know the paths, unless they are down or have lost the files. Suspends.
void log_paths(Graph& graph, const std::vector<InodePtr>& files, const Log& log) {
  constexpr KeyName path_key{"glusterfs.gfidtopath"};
  constexpr std::size_t named_max = 1000;
  const FileClient volume(graph.top(), {.deadline = graph.lane().now() + std::chrono::seconds(5)});
  for (const InodePtr& file : files | std::views::take(named_max)) {
    const Loc loc = Loc::of(file);
    const Result<DictReply> reply =
        graph.lane().now() < volume.call().deadline
            ? volume.send(Getxattr{.loc = loc, .name_ = std::string(path_key.text)})
            : fail(Errno::timedout);
    const auto path = reply ? reply->dict.get_text(path_key) : std::nullopt;
    log.error("check {}", path ? name_text::for_terminal(*path) : describe(loc));
  }
  if (files.size() > named_max) log.error("{} more may be affected", files.size() - named_max);
}

}  // namespace ashlar::front
