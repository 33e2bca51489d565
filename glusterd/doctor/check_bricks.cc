// Doctor checks of local bricks: processes, directories, xattr support and pending heals.
#include <fmt/format.h>

#include <algorithm>
#include <optional>

#include "core/log.h"
#include "core/manual.h"
#include "glusterd/doctor/check_file_system.h"
#include "glusterd/doctor/checks.h"
#include "glusterd/monitor/heal_backlog.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/store/file_ops.h"
#include "protocol/check/lost_found.h"
#include "protocol/cluster/stray_objects.h"

namespace ashlar::glusterd {
namespace {

/// Returns the last error line of a log, or an empty string. Blocks.
std::string last_error_in(const std::string& log) {
  const Result<std::string> text = read_file(log);
  if (!text) return "";
  std::string_view rest = *text;
  while (!rest.empty()) {
    if (rest.ends_with('\n')) rest.remove_suffix(1);
    const std::size_t start = rest.rfind('\n') + 1;  // npos + 1 is 0
    const std::string_view line = rest.substr(start);
    // "[2026-11-22 06:31:38.832427 +0000] E [file:line:function] …"
    const std::size_t level = line.find("] ");
    if (level != std::string_view::npos && line.size() > level + 3 && line[level + 3] == ' ' &&
        (line[level + 2] == 'E' || line[level + 2] == 'C'))
      return std::string(line.substr(0, 500));
    rest = rest.substr(0, start);
  }
  return "";
}

void report_down(Services& services, const Volume& volume, const Brick& brick, bool is_held,
                 bool has_directory, Findings& findings) {
  const std::string name = brick_name(brick);
  if (is_held) {
    return findings.problem(
        "bricks",
        fmt::format("brick {} of volume {} waits until this node reaches enough of the pool "
                    "(cluster.server-quorum-type)",
                    name, volume.name),
        "Bring the other nodes back; see 'gluster peer status'");
  }
  const ServiceNames names = names_of_brick(services.settings, volume, brick);
  const std::string reason = offload([&] { return last_error_in(names.log_file); });
  findings.problem("bricks",
                   fmt::format("brick {} of volume {} does not run{}{}", name, volume.name,
                               reason.empty() ? "" : ". The last error in its log: ", reason),
                   has_directory
                       ? fmt::format("See {}; 'gluster volume start {} force' starts it again",
                                     names.log_file, volume.name)
                       : "Solve the problem with its directory before you start it");
}

/// Whether the brick has a file that a repair has put into the volume's /lost+found. Linkto files
/// and what e2fsck has put there lack the label. Blocks.
Result<bool> has_found_files(const Brick& brick) {
  const std::string directory = fmt::format("{}/{}/", brick.path, fsck::lost_found_name);
  const Result<std::vector<std::string>> names = list_directory(directory);
  if (!names && names.error() == Errno::notdir) return false;
  if (!names) return std::unexpected(names.error());
  if (names->empty()) return false;
  TRY(const BrickXattrs xattrs, BrickXattrs::of_root(brick.path));
  const std::string label(fsck::found_as_xattr.text);
  for (const std::string& name : *names) {
    if (xattrs.get(directory + name, label.c_str(), nullptr, 0) >= 0) return true;
    if (const Errno code = last_errno(); code != Errno::nodata && code != Errno::noent)
      return fail(code);
  }
  return false;
}

void check_lost_found(const Brick& brick, Findings& findings) {
  const Result<bool> has_files = offload([&] { return has_found_files(brick); });
  if (has_files && !*has_files) return;
  findings.warning(
      coded("files-set-aside"),
      has_files ? fmt::format("a repair has moved files of brick {} to the volume's /lost+found, "
                              "which may have the only copy of their data",
                              brick_name(brick))
                : fmt::format("cannot examine /lost+found on brick {}: {}", brick_name(brick),
                              describe(has_files.error())),
      fmt::format("On a mount, 'getfattr -n {} lost+found/*' shows where each file came from. "
                  "Move what you need to a name that is free, because a file under the old name "
                  "may be newer. Delete only files that you have examined",
                  fsck::found_as_xattr.text));
}

void check_set_aside(const Brick& brick, Findings& findings) {
  check_lost_found(brick, findings);
  const std::string directory = brick.path + "/.glusterfs/" + strays::directory;
  const Result<std::vector<std::string>> ids = offload([&] { return list_directory(directory); });
  if (ids && ids->empty()) return;
  findings.warning(
      coded("files-set-aside"),
      ids ? fmt::format("self-heal has moved files or directories of brick {} aside, because they "
                        "were not part of the volume: {}",
                        brick_name(brick), ids->size())
          : fmt::format("cannot list the files that self-heal has moved aside on brick {}: {}",
                        brick_name(brick), describe(ids.error())),
      fmt::format("Copy what you need from {0} into a new directory on a mount, because the volume "
                  "may have other files under the same names. Then delete {0}",
                  directory));
}

void check_file_system(const Volume& volume, const Brick& brick, Findings& findings) {
  Findings found;
  offload([&] {
    check_durability(brick, "durability", found);
    check_inode_size(volume, brick, found);
  });
  for (const Finding& one : found.list()) findings.add(one);
}

bool check_directory(const Volume& volume, const Brick& brick, Findings& findings) {
  const Outcome<bool> startable = offload([&] { return check_brick_start(volume, brick, false); });
  if (startable) return true;
  if (!offload([&] { return missing_privileges(brick.path); }).empty()) {
    findings.problem(coded("brick-directory"), startable.error().text,
                     "Restart glusterd with the missing capabilities. The brick may be intact, and "
                     "may have changes that the other bricks lack");
    return false;
  }
  findings.problem(
      coded("brick-directory"), startable.error().text,
      "Mount the brick's disk. If it is mounted, its file system may have failed: read the "
      "kernel log. If it is a new disk, see 'gluster volume reset-brick'");
  return false;
}

void check_attributes(const Volume& volume, const Brick& brick, Findings& findings) {
  if (volume.xattr_form == XattrForm::user &&
      !offload([&] { return has_private_ancestor(brick.path); }))
    findings.problem(
        "attributes",
        fmt::format("local users can reach brick {}, and can change the user.* xattrs in which it "
                    "keeps the state of their files",
                    brick_name(brick)),
        "Give a directory above the brick to root, and set its mode to 700");
  const Outcome<Void> xattrs = offload([&] { return check_xattrs(brick, volume.xattr_form); });
  if (xattrs) return;
  findings.problem("attributes", xattrs.error().text,
                   "Use XFS or ext4 for bricks, mounted for writing; glusterd runs as root");
}

void check_volume(Services& services, const Volume& volume, Findings& findings) {
  if (volume.status != VolumeStatus::started) return;
  const Outcome<Void> fits = services.graph_check.check(volume);
  if (fits) return;
  findings.problem(
      coded("volume-unsupported"),
      fmt::format("volume {} cannot be served by this release: {}", volume.name, fits.error().text),
      fmt::format("'gluster volume info {}' shows the option in question", volume.name));
}

/// Reports the files in split brain, which self-heal never repairs. Suspends.
void check_split_brain(Services& services, const Volume& volume, Findings& findings) {
  const std::optional<HealBacklog> backlog = inspect_backlog(services.self_heal, volume);
  // Without a reply, the warning about pending heals names the command that lists them.
  if (!backlog || backlog->split_brains == 0) return;
  findings.problem(
      "heals",
      fmt::format("volume {} has files in split brain: {}", volume.name, backlog->split_brains),
      fmt::format("'gluster volume heal {} info split-brain' lists them, and " ASHLAR_DOC_DIR
                  "docs/guide/heal-and-split-brain.md explains how to resolve them",
                  volume.name));
}

// The count of pending heals includes files in split brain, which only replicated volumes list.
std::string heal_advice(const Volume& volume) {
  std::string advice = fmt::format(
      "'gluster volume heal {} info' names them. Self-heal repairs them when all bricks are up",
      volume.name);
  if (has_type(volume, VolumeType::replicate))
    advice += fmt::format(
        ", unless they are in split brain: 'gluster volume heal {} info split-brain' lists those, "
        "and " ASHLAR_DOC_DIR "docs/guide/heal-and-split-brain.md explains how to resolve them",
        volume.name);
  return advice;
}

}  // namespace

void check_brick_directories(Services& services, const NodeFacts& facts, Findings& all) {
  const auto records = services.cluster.state().volumes;  // a copy, because the checks suspend
  for (const auto& [name, record] : records) {
    Findings findings = all.about(name);
    check_volume(services, record.volume, findings);
    for (const BrickFacts& one : facts.bricks)
      if (const Brick* brick = find_brick(record.volume, one.name);
          brick != nullptr && one.disk && check_directory(record.volume, *brick, findings))
        check_set_aside(*brick, findings);
  }
}

void check_bricks(Services& services, const NodeFacts& facts, Findings& findings) {
  std::vector<Volume> volumes;
  for (const auto& [name, record] : services.cluster.state().volumes)
    volumes.push_back(record.volume);
  for (const Volume& volume : volumes) check_volume(services, volume, findings);
  for (const BrickFacts& one : facts.bricks) {
    const auto volume = std::ranges::find(volumes, one.volume, &Volume::name);
    const Brick* brick = volume == volumes.end() ? nullptr : find_brick(*volume, one.name);
    if (brick == nullptr) continue;  // removed meanwhile
    if (one.restarts.keeps_crashing())
      findings.problem("bricks", fmt::format("brick {} {}", one.name, one.restarts.crash_text()),
                       RestartFacts::crash_remedy(brick->host));
    if (!one.is_responsive) {
      findings.problem("bricks", fmt::format("brick {} runs but does not respond", one.name),
                       fmt::format("If its process is stopped or stuck, kill it and run 'gluster "
                                   "volume start {} force'",
                                   one.volume));
      continue;
    }
    if (!one.disk) {
      findings.problem("bricks", fmt::format("the disk of brick {} does not answer", one.name),
                       "See the kernel's log (dmesg) for errors of that disk");
      continue;
    }
    const bool has_directory = check_directory(*volume, *brick, findings);
    if (has_directory) {
      check_attributes(*volume, *brick, findings);
      check_file_system(*volume, *brick, findings);
      check_set_aside(*brick, findings);
    }
    if (!one.is_up) report_down(services, *volume, *brick, one.is_held, has_directory, findings);
    if (one.disk->heals_pending > 0)
      findings.warning(
          "heals",
          fmt::format(
              "brick {} lists {} files that need heal on other bricks or are being modified",
              one.name, one.disk->heals_pending),
          heal_advice(*volume));
  }
  parallel(volumes, [&](const Volume& volume) {
    if (has_type(volume, VolumeType::replicate) && is_worth_inspecting(volume, facts))
      check_split_brain(services, volume, findings);
    return Void{};
  });
  for (const VolumeFacts& volume : facts.volumes)
    if (volume.is_self_heal_up && !*volume.is_self_heal_up)
      findings.problem("heals",
                       fmt::format("the self-heal daemon of volume {} does not run", volume.name),
                       fmt::format("It is started again at intervals; see {}/glustershd.log",
                                   services.settings.log_directory));
  if (facts.bricks.empty())
    return findings.otherwise_good("bricks", "this node has no bricks of volumes that are started");
  findings.otherwise_good(
      "bricks", fmt::format("all bricks on this node are running: {}", facts.bricks.size()));
  findings.otherwise_good("attributes", "the bricks' file systems keep extended attributes");
  // What an offline brick has missed is listed only on the other bricks.
  if (std::ranges::all_of(facts.bricks, &BrickFacts::is_up))
    findings.otherwise_good("heals", "nothing waits to be healed");
}

}  // namespace ashlar::glusterd
