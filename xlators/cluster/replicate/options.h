// The options of cluster/replicate.
#pragma once

#include <string>
#include <tuple>

#include "core/options.h"

namespace ashlar::replicate {

struct Options {
  std::string read_subvolume;
  std::int64_t read_subvolume_index = -1;
  std::int64_t read_hash_mode = 1;
  bool choose_local = true;
  bool hedges_reads = true;
  std::string relay_writes = "auto";
  Size relay_size_min{.bytes = 256 << 10};
  std::uint32_t background_heals_max = 8;
  std::uint32_t waiting_heals_max = 128;
  std::string data_heal = "off";
  bool metadata_heal = false;
  bool entry_heal = false;
  std::string data_heal_algorithm;
  std::uint32_t data_heal_window = 8;
  bool optimistic = true;
  bool pre_op_compat = true;
  bool eager_lock = true;
  bool heal_daemon_enabled = true;
  bool is_heal_daemon = false;
  bool is_nfs_daemon = false;
  std::string quorum_type;
  std::uint32_t quorum_count = 0;
  bool quorum_reads = false;
  Seconds post_op_delay{1};
  bool ensure_durability = true;
  std::string dirty_xattr = "trusted.afr.dirty";
  std::string pending_xattr;
  bool forced_metadata_heal = false;
  Seconds heal_timeout{600};
  bool consistent_metadata = false;
  bool consistent_io = false;
  std::uint32_t arbiter_count = 0;
  std::string thin_arbiter;
  bool has_lead = false;
  std::uint32_t heal_threads = 4;
  std::uint32_t heal_queue_length = 1024;
  bool heals_at_once = true;
  bool has_atomic_names = true;
  std::string locking_scheme = "full";
  bool full_lock = true;
  bool granular_entry_heal = false;
  std::string favorite_child = "none";
  bool use_anonymous_inode = false;
  std::string volume_id;
  std::string node_uuid;
  bool has_checksums = false;
  bool has_trash = false;
  bool halo_enabled = false;
  std::string mandatory_locking = "off";

  bool heals_data() const { return data_heal_on_lookup() || data_heal == "open"; }
  bool data_heal_on_lookup() const {
    const auto on = option_text::parse_bool(data_heal);
    return on && *on;
  }

  static constexpr auto keys = std::tuple{
      key("read-subvolume", &Options::read_subvolume,
          "Brick to read from while its replica is good"),
      key("read-subvolume-index", &Options::read_subvolume_index,
          "The same by number, from 0; -1: none")
          .range(-1, 15),
      key("read-hash-mode", &Options::read_hash_mode,
          "How the brick to read from is chosen: 0 the first good one, 1 by gfid, 2 by gfid and "
          "client, 3 fewest reads under way, 4 lowest latency, 5 both")
          .range(0, 5),
      key("choose-local", &Options::choose_local, "Read from a brick on this host, if it is good"),
      key("ashlar.hedged-reads", &Options::hedges_reads,
          "Ask another brick as well if one answers a read late"),
      key("ashlar.relay-writes", &Options::relay_writes,
          "When bricks pass large writes on to each other; auto: while that is faster")
          .one_of("auto|always|off"),
      key("ashlar.relay-min-size", &Options::relay_size_min, "Smaller writes are not relayed")
          .range(1, 1 << 30),
      key("background-self-heal-count", &Options::background_heals_max,
          "Heals that a client runs at a time")
          .range(0, 256),
      key("heal-wait-queue-length", &Options::waiting_heals_max,
          "Heals that may wait for their turn")
          .range(0, 10000),
      key("data-self-heal", &Options::data_heal,
          "Clients heal data that they find damaged: a boolean, or open: when a file is opened")
          .one_of("1|on|yes|true|enable|0|off|no|false|disable|open"),
      key("metadata-self-heal", &Options::metadata_heal,
          "Clients heal attributes that they find damaged"),
      key("entry-self-heal", &Options::entry_heal,
          "Clients heal directories that they find damaged"),
      key("data-self-heal-algorithm", &Options::data_heal_algorithm,
          "full: copy, diff: compare checksums first; unset: chosen by file")
          .one_of("full|diff|"),
      key("data-self-heal-window-size", &Options::data_heal_window,
          "Blocks of 128 KiB that a heal locks and copies at a time")
          .range(1, 1024),
      key("optimistic-change-log", &Options::optimistic,
          "Entry and metadata changes skip the pre-op while all bricks take part"),
      key("pre-op-compat", &Options::pre_op_compat, "No effect"),
      key("eager-lock", &Options::eager_lock, "Keep locks between operations"),
      key("self-heal-daemon", &Options::heal_daemon_enabled,
          "The self-heal daemon heals this volume"),
      key("iam-self-heal-daemon", &Options::is_heal_daemon, "This process is the heal daemon"),
      key("iam-nfs-daemon", &Options::is_nfs_daemon, "This process is an NFS server"),
      key("quorum-type", &Options::quorum_type, "none, auto: a majority, fixed: quorum-count")
          .one_of("none|auto|fixed|"),
      key("quorum-count", &Options::quorum_count, "Bricks that must take part").range(0, 1 << 30),
      key("quorum-reads", &Options::quorum_reads, "No effect: reads always need quorum"),
      key("post-op-delay-secs", &Options::post_op_delay,
          "How long a lock is kept for the next change")
          .range(0, 2147483647),
      key("ensure-durability", &Options::ensure_durability,
          "Data is synced to disk before the dirty xattr is cleared"),
      key("afr-dirty-xattr", &Options::dirty_xattr, "Name of the dirty xattr"),
      key("afr-pending-xattr", &Options::pending_xattr,
          "Comma-separated brick names for the pending xattrs; unset: the subvolumes' names"),
      key("metadata-splitbrain-forced-heal", &Options::forced_metadata_heal,
          "Resolve a metadata split brain in favor of the first brick"),
      key("heal-timeout", &Options::heal_timeout, "Seconds between crawls of the heal daemon")
          .range(5, 2147483647),
      key("consistent-metadata", &Options::consistent_metadata,
          "readdirp gives attributes only from bricks where they are good"),
      key("consistent-io", &Options::consistent_io, "Changes need all bricks"),
      key("arbiter-count", &Options::arbiter_count, "1: the third brick has no data").range(0, 1),
      key("thin-arbiter", &Options::thin_arbiter,
          "HOST:PATH of the thin arbiter, to which the third subvolume leads"),
      key("ashlar.lead", &Options::has_lead,
          "Without a quorum-type, use one of two bricks alone only while it has the lead"),
      key("shd-max-threads", &Options::heal_threads, "Heals of a brick that run at a time")
          .range(1, 64),
      key("shd-wait-qlength", &Options::heal_queue_length, "Heals of a brick that may wait")
          .range(1, 655536),
      key("ashlar.name-records", &Options::has_atomic_names,
          "For tests: off changes names without a record on the bricks, as GlusterFS does"),
      key("ashlar.heal-at-once", &Options::heals_at_once,
          "Heal a small file's data and attributes under a single lock"),
      key("locking-scheme", &Options::locking_scheme, "full or granular").one_of("full|granular"),
      key("full-lock", &Options::full_lock, "Writes lock the whole file"),
      key("granular-entry-heal", &Options::granular_entry_heal,
          "Bricks index the names that changed in a directory"),

      key("favorite-child-policy", &Options::favorite_child, "Which replica wins in a split brain")
          .one_of("none|size|ctime|mtime|majority"),
      key("use-anonymous-inode", &Options::use_anonymous_inode,
          "Heal sets renamed directories aside instead of removing them"),
      key("mandatory-locking", &Options::mandatory_locking, "As on the bricks' features/locks")
          .one_of("off|file|forced|optimal"),
      key("volume-id", &Options::volume_id, "The volume's id"),
      key("ashlar.bitrot", &Options::has_checksums,
          "Bitrot detection is on: repair bad blocks, and trust no single brick's names"),
      key("ashlar.trash", &Options::has_trash,
          "The bricks move deleted and truncated files to their trash"),
      key("node-uuid", &Options::node_uuid, "The id of this node"),
      key("halo-enabled", &Options::halo_enabled, "Not built"),
  };
};

}  // namespace ashlar::replicate
