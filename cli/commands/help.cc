#include "cli/commands/help.h"

#include <fmt/format.h>

#include <span>

#include "cli/commands/patterns.h"
#include "cli/version.h"

namespace ashlar::cli {
namespace {

struct Entry {
  const char* pattern;
  const char* description;
};

/// A group's entries are kept sorted by pattern, as they are shown.
struct Group {
  const char* name;
  int underline;  ///< length of the line of '='
  std::span<const Entry> entries;
};

constexpr Entry peer_entries[] = {
    {pattern::peer_detach, "take a peer out of the pool"},
    {"peer help", "show this list"},
    {pattern::peer_probe, "add a peer to the pool"},
    {pattern::peer_status, "show the other nodes of the pool and their state"},
    {pattern::pool_list, "list every node of the pool, this one as localhost"},
};

constexpr Entry volume_entries[] = {
    {pattern::volume_add_brick, "add bricks to a volume"},
    {pattern::volume_barrier, "hold back or let go acknowledgements of changes on a volume"},
    {pattern::volume_clear_locks, "take away locks held or waited for on a path"},
    {pattern::volume_create, "make a volume of the given kind out of bricks"},
    {pattern::volume_delete, "forget a stopped volume; its bricks keep their files"},
    {pattern::volume_geo_replication, "replicate a volume to another site"},
    {pattern::volume_get,
     "show the value of one option or of all; all all shows the cluster's own options"},
    {pattern::volume_heal, "heal replicated or dispersed files, or show what needs healing"},
    {"volume help", "show this list"},
    {pattern::volume_info, "show how one volume or every volume is made up"},
    {pattern::volume_list, "list the names of all volumes"},
    {pattern::volume_log, "start new log files of a volume's bricks"},
    {pattern::volume_profile, "count and time the operations on a volume's bricks"},
    {pattern::volume_rebalance, "spread files evenly over the bricks"},
    {pattern::volume_remove_brick, "drain bricks and take them out of a volume"},
    {pattern::volume_replace_brick, "put a new brick in the place of another"},
    {pattern::volume_reset, "return one option or all options to their defaults"},
    {pattern::volume_reset_brick, "bring a brick back after its disk was renewed"},
    {pattern::volume_set, "change options of a volume"},
    {pattern::volume_set_group,
     "change the options listed as key=value lines in a file below /var/lib/glusterd/groups"},
    {pattern::volume_start, "start the bricks of a volume"},
    {pattern::volume_statedump, "make the processes of a volume write their state to files"},
    {pattern::volume_status, "show the processes of volumes, or details of them"},
    {pattern::volume_stop, "stop the bricks of a volume"},
    {pattern::volume_sync, "fetch volume definitions from a peer"},
    {pattern::volume_top, "show which files of a volume's bricks are used most"},
};

constexpr Entry bitrot_entries[] = {
    {pattern::bitrot_scrub, "pause, resume, show or start at once the check of stored files"},
    {pattern::bitrot_scrub_frequency, "how often files are checked"},
    {pattern::bitrot_scrub_throttle, "how fast files are checked"},
    {pattern::bitrot_signer_threads, "how many threads sign files; the number of cores, say"},
    {pattern::bitrot_signing_time, "seconds from the last close of a file to its signing"},
    {pattern::bitrot_enable, "switch the detection of silent damage on or off"},
    {"volume bitrot help", "show this list"},
};

constexpr Entry quota_entries[] = {
    {pattern::inode_quota, "limit the number of files as well"},
    {pattern::quota_timeouts, "how long usage figures and warnings hold"},
    {pattern::quota, "switch quota on or off, show or remove limits"},
    {pattern::quota_limit_objects, "limit how many entries a directory may hold"},
    {pattern::quota_limit_usage, "limit how many bytes a directory may hold"},
    {"volume quota help", "show this list"},
};

constexpr Entry snapshot_entries[] = {
    {pattern::snapshot_activate, "start the bricks of a snapshot"},
    {pattern::snapshot_clone, "make a volume out of a snapshot"},
    {pattern::snapshot_config, "show or change the limits of snapshots"},
    {pattern::snapshot_create, "take a snapshot of a volume"},
    {pattern::snapshot_deactivate, "stop the bricks of a snapshot"},
    {pattern::snapshot_delete, "delete snapshots"},
    {"snapshot help", "show this list"},
    {pattern::snapshot_info, "show how snapshots are made up"},
    {pattern::snapshot_list, "list the names of snapshots"},
    {pattern::snapshot_restore, "turn a volume back into its snapshot"},
    {pattern::snapshot_status, "show the bricks of snapshots"},
};

constexpr Entry global_entries[] = {
    {pattern::get_state, "write what the daemon knows to a file"},
    {"global help", "show this list"},
    {pattern::nfs_ganesha, "switch the export by NFS-Ganesha on or off"},
};

constexpr Entry system_entries[] = {
    {pattern::system_copy_file, "copy a file of the working directory to every node"},
    {pattern::system_execute, "run a script of the installation on every node"},
    {pattern::system_fsm_log, "show how a peer came to its present state"},
    {pattern::system_getspec, "print a volume file"},
    {pattern::system_getwd, "print the daemon's working directory"},
    {"system:: help", "show this list"},
    {pattern::system_mount, "ask the daemon for a mount"},
    {pattern::system_portmap, "print the port of a brick"},
    {pattern::system_umount, "give a mount back to the daemon"},
    {pattern::system_uuid_get, "print this node's uuid"},
    {pattern::system_uuid_reset, "give this node a new uuid"},
};

constexpr Group peer_group{"peer", 22, peer_entries};
constexpr Group volume_group{"volume", 24, volume_entries};
constexpr Group bitrot_group{"bitrot", 24, bitrot_entries};
constexpr Group quota_group{"quota", 23, quota_entries};
constexpr Group snapshot_group{"snapshot", 25, snapshot_entries};
constexpr Group global_group{"global", 24, global_entries};

std::string entry_lines(std::span<const Entry> entries) {
  std::string lines;
  for (const Entry& entry : entries)
    lines += fmt::format("{} - {}\n", entry.pattern, entry.description);
  return lines;
}

std::string group_help(const Group& group) {
  return fmt::format("\ngluster {} commands\n{:=>{}}\n\n{}\n\n", group.name, "", group.underline,
                     entry_lines(group.entries));
}

std::string version_text() {
  return fmt::format(
      "glusterfs {}\n"
      "Ashlar {}, a distributed filesystem compatible with GlusterFS {}\n"
      "MIT License. There is no warranty.\n",
      compatible_version, ashlar_version, compatible_version);
}

Output printed(std::string text) { return {.out = std::move(text), .err = "", .exit_code = 0}; }

}  // namespace

std::string help_index() {
  return " peer help                - display help for peer commands\n"
         " volume help              - display help for volume commands\n"
         " volume bitrot help       - display help for volume bitrot commands\n"
         " volume quota help        - display help for volume quota commands\n"
         " snapshot help            - display help for snapshot commands\n"
         " global help              - list global commands\n"
         "\n";
}

std::string usage_block() {
  return "\n"
         " Usage: gluster [options] <help> <peer> <pool> <volume>\n"
         " Options:\n"
         " --help  Shows the help information\n"
         " --version  Shows the version\n"
         " --print-logdir  Shows the log directory\n"
         " --print-statedumpdir Shows the state dump directory\n"
         "\n";
}

Output show_information(Options::Show show) {
  switch (show) {
    case Options::Show::help:
      return printed(help_index());
    case Options::Show::version:
      return printed(version_text());
    case Options::Show::log_directory:
      return printed("/var/log/glusterfs\n");
    case Options::Show::statedump_directory:
      return printed("/var/run/gluster\n");
    case Options::Show::nothing:
      break;
  }
  return {};
}

Output show_help(Session&, Args) { return printed(help_index() + "\n"); }

Output show_help_all(Session&, Args) {
  return printed(group_help(peer_group) + group_help(volume_group) + group_help(bitrot_group) +
                 group_help(quota_group) + group_help(snapshot_group) + group_help(global_group) +
                 "\n\n");
}

Output show_peer_help(Session&, Args) { return printed(group_help(peer_group)); }
Output show_volume_help(Session&, Args) { return printed(group_help(volume_group)); }
Output show_bitrot_help(Session&, Args) { return printed(group_help(bitrot_group)); }
Output show_quota_help(Session&, Args) { return printed(group_help(quota_group)); }
Output show_snapshot_help(Session&, Args) { return printed(group_help(snapshot_group)); }
Output show_global_help(Session&, Args) { return printed(group_help(global_group)); }
Output show_system_help(Session&, Args) { return printed(entry_lines(system_entries)); }

}  // namespace ashlar::cli
