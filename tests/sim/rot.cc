#include "tests/sim/rot.h"

#include <fmt/format.h>

#include <algorithm>
#include <fstream>
#include <ranges>
#include <string_view>

#include "core/runtime/reached.h"
#include "protocol/bitrot.h"
#include "tests/sim/cluster.h"
#include "tests/sim/copies.h"

namespace ashlar::sim {
namespace {

constexpr std::string_view marker_prefix = "ROT#";
constexpr std::size_t marker_bytes = 8;

void replace_bytes(Cluster& cluster, std::size_t brick, const std::string& path, std::size_t offset,
                   const std::string& bytes) {
  const std::string file = cluster.path(brick) + "/" + path;
  if (cluster.shape().has_disk_faults())
    return cluster.file_system(brick).replace_silently(file, offset, bytes);
  std::fstream out(file, std::ios::in | std::ios::out | std::ios::binary);
  out.seekp(static_cast<std::streamoff>(offset));
  check(static_cast<bool>(out << bytes << std::flush), "a file on a brick can be written");
}

Result<Ipc::Reply> ask_storage(Cluster& cluster, std::size_t brick, Ipc op) {
  Result<Ipc::Reply> reply = fail(Errno::notconn);
  cluster.with_running_brick(brick, [&](Graph& graph) {
    Call call;
    reply = graph.find("vol-posix")->fop(call, op);
  });
  return reply;
}

/// If all disks lose a block's checksum, nothing tells damage from an interrupted write. Returns
/// false if the group has yet to recover from a power loss. Suspends.
bool store_checksums(Cluster& cluster, std::size_t first) {
  const auto bricks = std::views::iota(first, first + cluster.shape().replica);
  const auto has_recovered = [&](std::size_t brick) {
    const auto status = ask_storage(cluster, brick, bitrot::request(bitrot::Request::status));
    return status && status->xdata.get_int("renewing") == 0 &&
           status->xdata.get_int("unconfirmed_files") == 0 && !cluster.is_unverified(brick);
  };
  if (!std::ranges::all_of(bricks, has_recovered) ||
      !std::ranges::all_of(bricks, [&](std::size_t brick) { return cluster.is_serving(brick); }))
    return false;
  for (const std::size_t brick : bricks) cluster.file_system(brick).write_back();
  return true;
}

/// A block stays bad if writes have replaced the changed bytes, but never all of the block at once.
void accept_overwritten_damage(Cluster& cluster, std::size_t brick) {
  using bitrot::Request;
  const auto listed = ask_storage(cluster, brick, bitrot::request(Request::list_damage));
  if (!listed) return;
  const bitrot::Damage damage =
      bitrot::decode_damage(listed->xdata.get_bytes(bitrot::damage_key).value_or(""));
  for (const auto& [path, copy] : copies_on(cluster.path(brick)))
    if (const auto gfid = gfid_of(copy);
        gfid && damage.contains(*gfid) && !copy.data.contains(marker_prefix) &&
        ask_storage(cluster, brick, bitrot::request(Request::accept, *gfid)))
      cluster.trace().add(Trace::fault, "* the damage of {} on brick {} is accepted", path, brick);
}

}  // namespace

void Rot::strike(Cluster& cluster, RandomStream& random, std::optional<std::size_t> member) {
  const Shape& shape = cluster.shape();
  if (!shape.has_rot) return;
  if (!member_) member_ = member.value_or(random.below(shape.replica - shape.has_arbiter));
  const std::vector<std::size_t> groups = cluster.volume().groups();
  const std::size_t first = groups[random.below(groups.size())] * shape.replica;
  const std::size_t brick = first + *member_;
  if (shape.guarantee == Guarantee::durability && (!store_checksums(cluster, first) || !member_))
    return;
  Copies files = copies_on(cluster.path(brick));
  std::erase_if(files, [&](const auto& file) {
    return file.second.data.size() < marker_bytes || struck_.contains(file.second.gfid) ||
           file.second.data.contains(marker_prefix);
  });
  if (files.empty()) return;
  const auto& [path, copy] = *std::next(files.begin(), random.below(files.size()));
  const std::size_t offset = random.below(copy.data.size() / marker_bytes) * marker_bytes;
  // After a power loss of all disks, bytes in place of zeros look like a write that one has kept.
  if (shape.guarantee == Guarantee::durability &&
      copy.data.compare(offset, marker_bytes, std::string(marker_bytes, '\0')) == 0)
    return;
  cluster.trace().add(Trace::fault, "* the disk of brick {} changes {} ({}) at offset {}", brick,
                      path, copy.gfid.substr(0, 8), offset);
  reached("a disk changes the bytes of a file");
  replace_bytes(cluster, brick, path, offset,
                fmt::format("{}{:04}", marker_prefix, originals_.size()));
  originals_.push_back(copy.data.substr(offset, marker_bytes));
  struck_.insert(copy.gfid);
}

std::vector<Rot::Marker> Rot::find_markers(Cluster& cluster) const {
  std::vector<Marker> markers;
  for (const std::size_t brick : cluster.volume().bricks())
    for (const auto& [path, copy] : copies_on(cluster.path(brick)))
      for (std::size_t at = copy.data.find(marker_prefix); at != std::string::npos;
           at = copy.data.find(marker_prefix, at + 1)) {
        if (brick % cluster.shape().replica != member_)
          cluster.trace().wrong("the damage of {} at offset {} has spread to brick {}", path, at,
                                brick);
        markers.push_back({brick, path, at});
      }
  return markers;
}

std::string Rot::original_of(const std::string& data, std::size_t offset) const {
  return originals_.at(
      std::stoul(data.substr(offset + marker_prefix.size(), marker_bytes - marker_prefix.size())));
}

/// The bricks' files do not show whether enough fragments are current.
bool Rot::has_intact_copy(Cluster& cluster, const Marker& marker) const {
  const std::size_t replica = cluster.shape().replica;
  if (cluster.shape().is_dispersed(marker.brick / replica)) return false;
  Copy intact = copies_on(cluster.path(marker.brick)).at(marker.path);
  intact.data.replace(marker.offset, marker_bytes, original_of(intact.data, marker.offset));
  for (std::size_t member = 0; member < replica; ++member)
    for (const auto& [path, copy] :
         copies_on(cluster.path(marker.brick / replica * replica + member)))
      if (copy.gfid == intact.gfid && copy.data == intact.data) return true;
  return false;
}

void Rot::restore_lost_bytes(Cluster& cluster) {
  if (!member_) return;
  for (const std::size_t brick : cluster.volume().bricks())
    if (brick % cluster.shape().replica == member_) accept_overwritten_damage(cluster, brick);
  for (const Marker& marker : find_markers(cluster)) {
    const std::string data = copies_on(cluster.path(marker.brick)).at(marker.path).data;
    const bool is_restored = !data.substr(marker.offset).starts_with(marker_prefix);  // a link
    if (is_restored || has_intact_copy(cluster, marker)) continue;
    reached("damaged bytes may have no intact copy");
    cluster.trace().add(Trace::fault, "* the disk of brick {} restores {}", marker.brick,
                        marker.path);
    replace_bytes(cluster, marker.brick, marker.path, marker.offset,
                  original_of(data, marker.offset));
  }
}

void Rot::repair(Cluster& cluster) {
  using namespace std::chrono_literals;
  if (!member_) return;
  const Nanos deadline = cluster.lane().now() + 30min;
  std::set<std::size_t> scrubbed;
  for (Nanos pause = 2s;; pause = std::min<Nanos>(pause * 2, 1min)) {
    const std::vector<Marker> markers = find_markers(cluster);
    if (markers.empty()) break;
    if (cluster.lane().now() > deadline) {
      cluster.trace().wrong("a scrub does not repair {} at offset {} on brick {}", markers[0].path,
                            markers[0].offset, markers[0].brick);
      break;
    }
    // This fails while the brick is down, or runs an earlier scrub.
    const Ipc start = bitrot::request(bitrot::Request::start_scrub);
    for (const Marker& marker : markers)
      if (!scrubbed.contains(marker.brick) && ask_storage(cluster, marker.brick, start))
        scrubbed.insert(marker.brick);
    this_fiber::sleep_for(pause);
  }
  if (!scrubbed.empty()) reached("a scrub repairs changed bytes");
  member_.reset();
  struck_.clear();
}

}  // namespace ashlar::sim
