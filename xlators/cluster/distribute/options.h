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
  std::string rebal_throttle = "normal";
  bool lock_migration = false;
  bool force_migration = false;
  bool use_readdirp = true;
  std::string local_volume_name;
  bool unhashed_sticky_bit = false;
  bool assert_no_child_down = false;
  std::string decommissioned_bricks;
  std::uint32_t commit_hash = 0;
  std::string node_uuid;
  int rebalance_cmd = 0;
  std::string rebalance_share = "off";
  bool ensure_durability = true;
  std::string rebalance_filter;
  Seconds du_refresh_interval{60};

  static constexpr auto keys = std::tuple{
      key("lookup-unhashed", &Options::lookup_unhashed,
          "A name that is not where it hashes to is looked for everywhere")
          .one_of("auto|yes|no|enable|disable|1|0|on|off|true|false"),
      key("lookup-optimize", &Options::lookup_optimize,
          "It is not, in directories whose layout says that all names are where they hash to"),
      key("min-free-disk", &Options::min_free_disk,
          "New files go elsewhere when less than this share, or size, is free"),
      key("min-free-inodes", &Options::min_free_inodes,
          "New files go elsewhere when less than this share of the inodes is free")
          .range(0, 100),
      key("rebalance-stats", &Options::rebalance_stats, "Log how long each migration took"),
      key("directory-layout-spread", &Options::spread,
          "Subvolumes that the names of one directory are spread over; 0: all"),
      key("readdir-optimize", &Options::readdir_optimize,
          "Only the first subvolume is asked for the names of directories"),
      key("rsync-hash-regex", &Options::rsync_hash_regex,
          "Which part of the temporary names of rsync is hashed; none: the whole"),
      key("extra-hash-regex", &Options::extra_hash_regex,
          "Which part of other temporary names is hashed"),
      key("xattr-name", &Options::xattr_name, "The xattr that holds a directory's layout"),
      key("randomize-hash-range-by-gfid", &Options::randomize_by_gfid,
          "Layouts begin at a subvolume that follows from the gfid; Ashlar's always do"),
      key("weighted-rebalance", &Options::weighted_rebalance,
          "Larger subvolumes get larger ranges"),
      key("rebal-throttle", &Options::rebal_throttle, "How many files migrate at once"),
      key("lock-migration", &Options::lock_migration, "Locks migrate with their file"),
      key("force-migration", &Options::force_migration, "Files migrate while they are written"),
      key("use-readdirp", &Options::use_readdirp, "Directories are read with attributes"),
      key("local-volume-name", &Options::local_volume_name, "The subvolume on this host"),
      key("unhashed-sticky-bit", &Options::unhashed_sticky_bit,
          "Files that are not where they hash to are shown with the sticky bit"),
      key("assert-no-child-down", &Options::assert_no_child_down,
          "The whole counts as down when a subvolume is"),
      key("decommissioned-bricks", &Options::decommissioned_bricks,
          "Subvolumes that get no new names, separated by commas"),
      key("commit-hash", &Options::commit_hash, "Commit hash that a rebalance writes"),
      key("node-uuid", &Options::node_uuid, "The host that a rebalance runs on"),
      key("rebalance-cmd", &Options::rebalance_cmd, "What a rebalance process shall do"),
      key("rebalance-share", &Options::rebalance_share,
          "It moves only the files of its host; the first share writes the commit hash, others "
          "wait for it")
          .one_of("off|first|other"),
      key("ensure-durability", &Options::ensure_durability,
          "Migrated files are synced before they replace their source"),
      key("rebalance-filter", &Options::rebalance_filter, "Which files migrate"),
      key("du-refresh-interval-sec", &Options::du_refresh_interval,
          "Seconds for which the free space of a subvolume is believed")
          .range(0, 3600),
  };
};

}  // namespace ashlar::distribute
