#include "tests/sim/check.h"

#include <fmt/ranges.h>

#include <algorithm>
#include <cstring>
#include <filesystem>
#include <optional>

#include "core/runtime/reached.h"
#include "core/storage/files.h"
#include "protocol/cluster/lead.h"
#include "protocol/recycle.h"
#include "tests/sim/copies.h"
#include "tests/sim/history.h"
#include "xlators/cluster/disperse/coding/codec.h"
#include "xlators/cluster/distribute/layout/layout.h"
#include "xlators/cluster/distribute/layout/name_rules.h"

namespace ashlar::sim {
namespace {

std::string summary(const std::string& data) {
  return fmt::format("{} bytes, hash {:x}", data.size(), std::hash<std::string>()(data));
}

/// Where replicate sets aside what was renamed while a brick was away.
bool is_internal(const std::string& path) { return path.starts_with(".glusterfs-anonymous-inode"); }

/// Each brick fills its trash without regard to layouts.
bool is_in_trash(const std::string& path) { return path.starts_with(".trashcan"); }

/// The directories of VolumeChecker, of the volume check and of the trash.
bool is_outside_model(const std::string& path) {
  return path.starts_with("planted") || path.starts_with("lost+found") || is_in_trash(path);
}

class Check {
 public:
  explicit Check(Cluster& cluster) : cluster_(cluster), shape_(cluster.shape()) {
    for (const std::size_t brick : cluster_.volume().bricks()) {
      bricks_[brick] = copies_on(cluster_.path(brick));
      if (shape_.has_disk_faults()) drop_surplus_back_references(bricks_[brick]);
    }
  }

  void leftovers(std::size_t brick) {
    // The self-heal daemon may be looking around just now, which it does every few seconds.
    for (int looks = 0; looks < 3 && cluster_.locks(brick) + cluster_.open_fds(brick) > 0; ++looks)
      this_fiber::sleep_for(std::chrono::milliseconds(300));
    if (const std::size_t locks = cluster_.locks(brick); locks > 0)
      wrong("brick {} has {} locks left", brick, locks);
    if (const std::size_t fds = cluster_.open_fds(brick); fds > 0)
      wrong("brick {} has {} fds left", brick, fds);
    if (const auto due = index_of(cluster_.path(brick)); !due.empty())
      wrong("the index of brick {} has {}", brick, fmt::join(due, ", "));
  }
  void handles(std::size_t brick) {
    std::set<std::string> gfids;
    for (const auto& [path, copy] : bricks_[brick]) gfids.insert(copy.gfid);
    const std::set<std::string> handles = handles_on(cluster_.path(brick));
    for (const std::string& gfid : handles)
      if (!gfids.contains(gfid)) wrong("brick {} has {} without a name", brick, gfid);
    for (const auto& [path, copy] : bricks_[brick])
      if (!handles.contains(copy.gfid)) wrong("{} on brick {} has no handle", path, brick);
  }
  void replica(std::size_t brick) {
    const Copies& first = bricks_[brick - brick % shape_.replica];
    for (const auto& [path, copy] : bricks_[brick]) {
      if (copy.looks.find("trusted.afr.") != std::string::npos ||
          copy.looks.find("trusted.ec.dirty") != std::string::npos)
        wrong("{} on brick {} blames: {}", path, brick, copy.looks);
      const auto other = first.find(path);
      if (other == first.end())
        wrong("{} is on brick {}, but not on the first of its group", path, brick);
      else if (copy.looks != other->second.looks)
        wrong("{} differs on brick {}: {}\n    from {}", path, brick, copy.looks,
              other->second.looks);
      else if (!shape_.is_dispersed(brick / shape_.replica) && !shape_.is_arbiter(brick) &&
               copy.data != other->second.data)
        wrong("{} differs on brick {}: {}, not {}", path, brick, summary(copy.data),
              summary(other->second.data));
    }
    for (const auto& [path, copy] : first)
      if (!bricks_[brick].contains(path)) wrong("{} is not on brick {}", path, brick);
  }
  /// The first brick of a stripe says which files and directories there are. Others may have what failures left (docs/guide/striping.md).
  void pieces(std::size_t brick) {
    for (const auto& [path, copy] : bricks_[brick - brick % shape_.replica]) {
      const bool has_pieces = copy.is_dir || copy.looks.find("stripe-size") != std::string::npos;
      if (!has_pieces || !copy.linkto.empty()) continue;
      const auto is_piece = [&](const auto& other) { return other.second.gfid == copy.gfid; };
      const auto piece = bricks_[brick].find(path);
      if (piece != bricks_[brick].end() && is_piece(*piece)) continue;
      // The next use of a name repairs it, and no client has used the names in the recycle bin. The repair
      // finds a piece under any name, and creates the directory or empty piece that a failure has left out.
      const bool is_repairable =
          (path.starts_with(recycle::root_name) || is_in_trash(path)) &&
          (copy.is_dir || copy.data.empty() || std::ranges::any_of(bricks_[brick], is_piece));
      if (!is_repairable) wrong("{} is not on brick {}", path, brick);
    }
  }
  /// Whatever fragments a file is made of, it must be the same.
  void fragments() {
    for (const std::size_t group : cluster_.volume().groups())
      for (const auto& [path, copy] : first_of(group))
        if (shape_.is_dispersed(group) && !copy.data.empty())
          fragments_of(path, group * shape_.replica);
  }
  void spread(const std::set<std::string>& seen) {
    std::set<std::string> there;
    for (const std::size_t group : cluster_.volume().groups())
      for (const auto& [path, copy] : first_of(group))
        if (!path.empty() && !is_internal(path) && !path.starts_with(recycle::root_name) &&
            !is_outside_model(path) && copy.linkto.empty())
          there.insert(path);
    for (const std::string& path : there) {
      if (is_shard(path))
        shard(path);
      else if (!seen.contains(path))
        wrong("{} is on bricks, but no client sees it", path);
      one(path);
    }
    for (const std::string& path : seen)
      if (!there.contains(path)) wrong("clients see {}, which no brick has", path);
  }
  /// The recycle bin has an entry for each acknowledged unlink.
  void deletions() {
    for (const auto& [ending, count] : cluster_.deletions) {
      std::set<std::string> entries;
      for (const std::size_t group : cluster_.volume().groups())
        for (const auto& [path, copy] : first_of(group))
          if (path.ends_with(ending) && copy.linkto.empty()) entries.insert(path);
      if (entries.size() < count)
        wrong("the bin has {} of {} deletions of {}", entries.size(), count, ending);
    }
  }
  /// Each name leads from where it hashes to to the file, and those with one name are there.
  void homes() {
    if (!shape_.grows || cluster_.volume().groups().size() < 2) return;
    for (const std::size_t group : cluster_.volume().groups())
      for (const auto& [path, copy] : first_of(group))
        if (!copy.is_dir && !is_outside_model(path)) home(path, copy, group);
  }

 private:
  template <class... Args>
  void wrong(fmt::format_string<Args...> format, Args&&... args) {
    cluster_.trace().wrong("in the end {}", fmt::format(format, std::forward<Args>(args)...));
  }
  /// Made new of the first ones that are enough.
  void fragments_of(const std::string& path, std::size_t first) {
    const disperse::Codec codec(shape_.replica - shape_.redundancy);
    const std::size_t bytes = bricks_[first].at(path).data.size();
    std::vector<const std::byte*> there(shape_.replica);
    std::vector<std::string> due(shape_.replica, std::string(bytes, '\0'));
    std::vector<std::byte*> out(shape_.replica);
    for (std::size_t i = 0; i < shape_.replica; ++i) {
      const auto copy = bricks_[first + i].find(path);
      if (copy == bricks_[first + i].end()) return;  // told by replica()
      if (copy->second.data.size() != bytes)
        return wrong("{} has {} bytes on brick {}, and {} on brick {}", path, bytes, first,
                     copy->second.data.size(), first + i);
      there[i] = reinterpret_cast<const std::byte*>(copy->second.data.data());
      out[i] = reinterpret_cast<std::byte*>(due[i].data());
    }
    const std::size_t chunks = bytes / disperse::chunk_bytes;
    std::string file(chunks * codec.stripe_bytes(), '\0');
    auto* stripes = reinterpret_cast<std::byte*>(file.data());
    codec.decode(cluster::ChildSet::first_of(codec.width()), there, chunks, stripes);
    codec.encode(stripes, chunks, cluster::ChildSet::first_of(shape_.replica), out);
    for (std::size_t i = 0; i < shape_.replica; ++i)
      if (std::memcmp(there[i], due[i].data(), bytes) != 0)
        wrong("{} on brick {} does not fit to the other fragments", path, first + i);
  }
  void one(const std::string& path) {
    std::size_t data = 0, directories = 0;
    std::set<std::string> gfids;
    const auto& groups = cluster_.volume().groups();
    for (const std::size_t group : groups) {
      const auto found = first_of(group).find(path);
      if (found == first_of(group).end()) continue;
      gfids.insert(found->second.gfid);
      directories += found->second.is_dir;
      data += found->second.is_file();
    }
    if (gfids.size() > 1) wrong("{} has the gfids {}", path, fmt::join(gfids, ", "));
    // Whoever needs that of shards looks for it first, and makes what is missing.
    if (directories > 0 && directories != groups.size() && path != ".shard")
      wrong("directory {} is in {} of {} groups", path, directories, groups.size());
    if (data > 1 || (data > 0 && directories > 0)) wrong("{} is in {} groups", path, data);
  }
  void home(const std::string& path, const Copy& copy, std::size_t group) {
    const std::size_t slash = path.rfind('/');
    const std::string parent = slash == std::string::npos ? "" : path.substr(0, slash);
    const std::uint32_t hash = rules_.hash(path.substr(slash + 1));
    std::optional<std::size_t> hashed;
    for (const std::size_t one : cluster_.volume().groups()) {
      const auto directory = first_of(one).find(parent);
      if (directory == first_of(one).end()) continue;  // told by one()
      const auto range = distribute::Range::parse(directory->second.layout);
      if (range && range->contains(hash)) hashed = one;
    }
    if (!hashed) return wrong("no group takes the name {}", path);
    if (!copy.linkto.empty()) {
      if (group != *hashed)
        wrong("{} has a linkto file in group {}, and hashes to {}", path, group, *hashed);
      return;
    }
    // The handle is a link too. A file with several names stays where it is.
    if (shape_.has_classes && copy.links <= 2) class_of(path, copy, group);
    if (group == *hashed) return;
    const auto linkto = first_of(*hashed).find(path);
    const bool is_clone = copy.looks.contains("dht.clone");
    if (copy.links <= 2 && !is_clone && !shape_.has_classes)
      wrong("{} is in group {}, and belongs to {}", path, group, *hashed);
    if (linkto == first_of(*hashed).end())
      wrong("{} is in group {}, and there is no linkto file in {}", path, group, *hashed);
  }
  /// A shard is in the class of its file, and any other file in that of its rule or directory. Files in the recycle bin stay in their class.
  void class_of(const std::string& path, const Copy& copy, std::size_t group) {
    if (is_internal(path) || path.starts_with(".shard/.remove_me") ||
        path.starts_with(recycle::root_name))
      return;
    const std::optional<bool> is_cold =
        is_shard(path) ? is_file_of_shard_cold(path) : belongs_to_cold(path, copy, group);
    if (is_cold && *is_cold != shape_.is_cold(group))
      wrong("{} is in group {}, which has the wrong class", path, group);
  }
  std::optional<bool> is_file_of_shard_cold(const std::string& path) const {
    const std::string name = path.substr(path.rfind('/') + 1);
    const std::optional<Gfid> gfid = Gfid::parse(name.substr(0, name.find('.')));
    for (const std::size_t group : cluster_.volume().groups())
      for (const auto& [other, copy] : first_of(group))
        if (copy.is_file() && gfid_of(copy) == gfid) return shape_.is_cold(group);
    return std::nullopt;
  }
  /// Nothing if that depends on the size, which a brick does not show.
  std::optional<bool> belongs_to_cold(const std::string& path, const Copy& copy,
                                      std::size_t group) const {
    const classes::Policy& policy = cluster_.volume().policy;
    classes::Scope scope = policy.enter({}, Gfid::root());
    for (std::size_t end = path.find('/'); end != std::string::npos; end = path.find('/', end + 1))
      scope =
          policy.enter(scope, gfid_of(first_of(group).at(path.substr(0, end))).value_or(Gfid{}));
    const std::string name = path.substr(path.rfind('/') + 1);
    const classes::Rule* rule =
        copy.is_regular ? policy.match(scope, {.name = name, .bytes = UINT64_MAX}) : nullptr;
    if (rule != nullptr && rule->larger_than_bytes) return std::nullopt;
    return (rule != nullptr ? rule->class_name : scope.class_name) == "cold";
  }
  /// Of a file that is there, and not beyond its end.
  void shard(const std::string& path) {
    const std::string name = path.substr(std::min(path.size(), std::string(".shard/").size()));
    if (name.empty() || name == ".remove_me") return;
    if (name.starts_with(".remove_me/")) return wrong("{} is left", path);
    std::string gfid = name.substr(0, name.find('.'));
    std::erase(gfid, '-');
    for (const auto& [brick, copies] : bricks_)
      for (const auto& [other, copy] : copies)
        if (copy.gfid == gfid && copy.is_file()) return within_file(path, copy);
    wrong("{} belongs to no file", path);
  }
  /// Data beyond the end would reappear when the file grows. Only a failed change may leave some.
  void within_file(const std::string& shard, const Copy& file) {
    const std::size_t begin = std::stoul(shard.substr(shard.rfind('.') + 1)) * Volume::shard_bytes;
    if (begin < file.sharded_bytes || cluster_.interrupted_files.contains(*gfid_of(file))) return;
    for (const auto& [brick, copies] : bricks_)
      if (const auto copy = copies.find(shard);
          copy != copies.end() && copy->second.data.find_first_not_of('\0') != std::string::npos)
        return wrong("{} has data beyond the {} bytes of its file", shard, file.sharded_bytes);
  }
  const Copies& first_of(std::size_t group) const { return bricks_.at(group * shape_.replica); }
  static bool is_shard(const std::string& path) {
    return path == ".shard" || path.starts_with(".shard/");
  }

  Cluster& cluster_;
  const Shape& shape_;
  std::map<std::size_t, Copies> bricks_;
  const distribute::NameRules rules_;
};

/// No index lists what a brick has missed in the trash. The daemon crawls the trash when it starts,
/// as it does for `volume heal`.
void heal_trash(Cluster& cluster) {
  const std::shared_ptr<Process> daemon = cluster.daemon();
  if (!cluster.shape().has_trash || !daemon) return;
  await_checkpoints_of_damaged_disks(cluster);  // no client has read the copies
  cluster.crash(*daemon);
  this_fiber::sleep_for(std::chrono::minutes(1));
  if (!settle(cluster)) cluster.trace().wrong("the heal of the trash does not finish");
}

}  // namespace

void check_left(Cluster& cluster, std::size_t group,
                const std::function<bool(const std::string& path)>& may_be_gone) {
  const std::size_t replica = cluster.shape().replica;
  // A brick that was away may still have what has moved.
  const auto files_of = [&](std::size_t one) {
    std::map<std::string, std::pair<std::string, std::size_t>> files;
    for (std::size_t i = 0; i < replica; ++i)
      for (const auto& [path, copy] : copies_on(cluster.path(one * replica + i)))
        if (copy.is_file() && !is_internal(path)) {
          files[path].first = copy.gfid;
          ++files[path].second;
        }
    std::erase_if(files, [&](const auto& file) { return 2 * file.second.second <= replica; });
    return files;
  };
  auto left = files_of(group);
  if (left.empty()) return;
  // Heal may have made anew what had moved, but for a removal that reached too few bricks.
  for (const std::size_t other : cluster.volume().groups()) {
    if (other == group) continue;
    for (const auto& [path, file] : files_of(other))
      if (const auto same = left.find(path); same != left.end() && same->second.first == file.first)
        left.erase(same);
  }
  for (const auto& [path, file] : left)
    if (!may_be_gone(path))
      cluster.trace().wrong("{} is lost with group {}, which leaves", path, group);
}

static bool is_waiting(Cluster& cluster, std::size_t brick) {
  bool waits = false;
  cluster.with_running_brick(brick, [&](Graph& graph) {
    Call call;
    Ipc ask{.op = lead::state_ipc};
    const Result<Ipc::Reply> state = graph.top().fop(call, ask);
    waits = !state || state->xdata.contains(lead::is_waiting) ||
            state->xdata.contains(lead::lacks_witness) || !state->xdata.contains(lead::is_paired);
  });
  return waits;
}

bool is_heal_due(Cluster& cluster) {
  for (const std::size_t brick : cluster.volume().bricks()) {
    if (!index_of(cluster.path(brick)).empty()) return true;
    if (cluster.shape().has_redundancy() && cluster.is_unverified(brick)) return true;
    if (cluster.shape().has_lead() && is_waiting(cluster, brick)) return true;
  }
  return cluster.thin_arbiter() && cluster.thin_arbiter()->has_stale_brick();
}

bool is_quiet(Cluster& cluster) {
  return std::ranges::none_of(cluster.volume().bricks(), [&](std::size_t brick) {
    std::error_code is_absent;
    const std::filesystem::directory_iterator markers(cluster.path(brick) + "/.shard/.remove_me",
                                                      is_absent);
    return markers != std::filesystem::directory_iterator() ||
           cluster.locks(brick) + cluster.open_fds(brick) > 0;
  });
}

void check_no_salvage(Cluster& cluster) {
  reached("salvage must be empty");
  for (const std::size_t brick : cluster.volume().bricks()) {
    const auto kept = list_directory(cluster.path(brick) + "/.glusterfs/salvage");
    check(kept.has_value(), "salvage can be listed");
    for (const std::string& name : *kept)
      cluster.trace().wrong("brick {} keeps {} in salvage without a fault", brick, name);
  }
}

void check_copies(Cluster& cluster) {
  heal_trash(cluster);
  Check check(cluster);
  for (const std::size_t brick : cluster.volume().bricks())
    if (cluster.shape().has_redundancy()) check.replica(brick);
  check.fragments();
}

void check_bricks(Cluster& cluster, const std::set<std::string>& seen) {
  heal_trash(cluster);
  Check check(cluster);
  for (const std::size_t brick : cluster.volume().bricks()) {
    check.leftovers(brick);
    check.handles(brick);
    if (cluster.shape().is_striped)
      check.pieces(brick);
    else
      check.replica(brick);
  }
  check.fragments();
  check.spread(seen);
  check.homes();
  check.deletions();
}

}  // namespace ashlar::sim
