// The options of cluster/distribute. Their names and defaults are GlusterFS's.
#pragma once

#include <string>
#include <tuple>

#include "core/options.h"
#include "xlators/cluster/distribute/layout/name_rules.h"

namespace ashlar::distribute {

struct Options {
  std::string lookup_unhashed = "on";
  bool lookup_optimize = true;
  std::string min_free_disk = "10%";
  Percent min_free_inodes{5};
  bool rebalance_stats = false;
  std::uint32_t spread = 0;
  bool readdir_optimize = false;
  std::string rsync_hash_regex{NameRules::rsync_default};
  std::string extra_hash_regex;
  std::string xattr_name = "trusted.glusterfs.dht";
  bool randomize_by_gfid = false;
  bool weighted_rebalance = true;
  bool equal_ranges = false;
  std::string rebal_throttle = "normal";
  bool lock_migration = false;
  bool force_migration = false;
  bool use_readdirp = true;
  std::string local_volume_name;
  bool unhashed_sticky_bit = false;
  bool assert_no_child_down = false;
  std::string decommissioned_bricks;
  std::string staying_bricks;
  std::uint32_t commit_hash = 0;
  std::string node_uuid;
  int rebalance_cmd = 0;
  std::string rebalance_share = "off";
  std::string rebalance_task;
  std::string rebalance_checkpoint;
  bool ensure_durability = true;
  std::string rebalance_filter;
  Size clone_size_min{.bytes = 16 << 20};
  Seconds du_refresh_interval{60};
  std::string classes;
  std::string class_policy;
  std::string class_directory;

  static constexpr auto keys = std::tuple{
      key("lookup-unhashed", &Options::lookup_unhashed,
          "Look for a name on all subvolumes if its hashed subvolume lacks it")
          .one_of("auto|yes|no|enable|disable|1|0|on|off|true|false"),
      key("lookup-optimize", &Options::lookup_optimize,
          "Skip that search in directories that have the volume's commit hash"),
      key("min-free-disk", &Options::min_free_disk,
          "New files go elsewhere when less than this percentage or size is free"),
      key("min-free-inodes", &Options::min_free_inodes,
          "New files go elsewhere when less than this percentage of the inodes is free")
          .range(0, 100),
      key("rebalance-stats", &Options::rebalance_stats, "Log how long each migration took"),
      key("directory-layout-spread", &Options::spread,
          "Number of subvolumes that get a range of each directory; 0: all"),
      key("readdir-optimize", &Options::readdir_optimize,
          "No effect: a listing asks all subvolumes for the names of directories"),
      key("rsync-hash-regex", &Options::rsync_hash_regex,
          "Which part of the temporary names of rsync is hashed; none: the whole"),
      key("extra-hash-regex", &Options::extra_hash_regex,
          "Which part of other temporary names is hashed"),
      key("xattr-name", &Options::xattr_name, "The xattr that holds a directory's layout"),
      key("randomize-hash-range-by-gfid", &Options::randomize_by_gfid,
          "Choose a layout's first subvolume by the directory's gfid; Ashlar always does"),
      key("weighted-rebalance", &Options::weighted_rebalance,
          "Larger subvolumes get larger ranges"),
      key("rebalance-equal-ranges", &Options::equal_ranges,
          "A rebalance spreads every directory evenly, although more files then move"),
      key("rebal-throttle", &Options::rebal_throttle, "How many files migrate at once"),
      key("lock-migration", &Options::lock_migration, "Locks migrate with their file"),
      key("force-migration", &Options::force_migration, "Files migrate while they are written"),
      key("use-readdirp", &Options::use_readdirp, "Directories are read with attributes"),
      key("local-volume-name", &Options::local_volume_name,
          "For cluster/nufa: the subvolume or host that counts as local"),
      key("unhashed-sticky-bit", &Options::unhashed_sticky_bit,
          "Files that are not on their hashed subvolume are shown with the sticky bit"),
      key("assert-no-child-down", &Options::assert_no_child_down,
          "Report the volume as down when any subvolume is down"),
      key("decommissioned-bricks", &Options::decommissioned_bricks,
          "Subvolumes that get no new names, separated by commas"),
      key("ashlar.staying-bricks", &Options::staying_bricks,
          "Subvolumes that are in decommissioned-bricks only to keep older clients off them"),
      key("ashlar.clone-min-size", &Options::clone_size_min,
          "The clone of a file of at least this size stays on the subvolume of its source"),
      key("commit-hash", &Options::commit_hash, "Commit hash that a rebalance writes"),
      key("node-uuid", &Options::node_uuid, "The host that a rebalance runs on"),
      key("rebalance-cmd", &Options::rebalance_cmd, "The task of a rebalance process"),
      key("rebalance-share", &Options::rebalance_share,
          "Migrate only this node's files; the first job writes the commit hash, and the others "
          "wait for it")
          .one_of("off|first|other"),
      key("rebalance-task", &Options::rebalance_task, "The id of the task of a rebalance process"),
      key("rebalance-checkpoint", &Options::rebalance_checkpoint,
          "The file from which the task resumes after a restart or an outage of a subvolume"),
      key("ensure-durability", &Options::ensure_durability,
          "Migrated files are synced before they replace their source"),
      key("rebalance-filter", &Options::rebalance_filter, "Which files migrate"),
      key("du-refresh-interval-sec", &Options::du_refresh_interval,
          "Seconds for which the free space of a subvolume is cached")
          .range(0, 3600),
      key("ashlar.classes", &Options::classes,
          "The storage class of each subvolume, separated by commas"),
      key("ashlar.class-policy", &Options::class_policy,
          "For a rebalance process: the encoded directories and rules of the classes"),
      key("class-directory", &Options::class_directory,
          "For a rebalance process: the gfid of the directory whose class has been set"),
  };
};

}  // namespace ashlar::distribute
