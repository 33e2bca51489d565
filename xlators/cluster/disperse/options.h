// The options of cluster/disperse.
#pragma once

#include <string>
#include <tuple>

#include "core/options.h"

namespace ashlar::disperse {

struct Options {
  std::uint32_t redundancy = 0;
  bool eager_lock = true;
  bool other_eager_lock = true;
  Seconds eager_lock_timeout{1};
  Seconds other_eager_lock_timeout{1};
  std::uint32_t background_heals_max = 8;
  std::uint32_t waiting_heals_max = 128;
  Seconds heal_timeout{600};
  bool heal_daemon_enabled = true;
  bool is_heal_daemon = false;
  std::string node_uuid;
  bool has_checksums = false;
  std::string read_policy = "gfid-hash";
  bool hedges_reads = true;
  std::uint32_t heal_threads = 4;
  std::uint32_t heal_queue_length = 1024;
  std::string cpu_extensions = "auto";
  std::uint32_t heal_window = 32;
  bool heals_at_once = true;
  bool has_atomic_names = true;
  bool optimistic = true;
  bool parallel_writes = true;
  std::uint32_t stripe_cache = 4;
  std::uint32_t quorum_count = 0;

  static constexpr auto keys = std::tuple{
      key("redundancy", &Options::redundancy, "Bricks that may be lost").range(1, 15),
      key("eager-lock", &Options::eager_lock, "Keep locks of files between operations"),
      key("other-eager-lock", &Options::other_eager_lock,
          "Keep locks of directories and other objects between operations"),
      key("eager-lock-timeout", &Options::eager_lock_timeout,
          "How long an unused lock of a file is kept")
          .range(1, 60),
      key("other-eager-lock-timeout", &Options::other_eager_lock_timeout,
          "How long an unused lock of another object is kept")
          .range(1, 60),
      key("background-heals", &Options::background_heals_max, "Heals that a client runs at a time")
          .range(0, 256),
      key("heal-wait-qlength", &Options::waiting_heals_max, "Heals that may wait for their turn")
          .range(0, 65536),
      key("heal-timeout", &Options::heal_timeout, "Seconds between crawls of the heal daemon")
          .range(5, 2147483647),
      key("self-heal-daemon", &Options::heal_daemon_enabled,
          "The self-heal daemon heals this volume"),
      key("iam-self-heal-daemon", &Options::is_heal_daemon, "This process is the heal daemon"),
      key("ashlar.bitrot", &Options::has_checksums,
          "Bitrot detection is on: repair bad blocks, and trust no single brick's names"),
      key("node-uuid", &Options::node_uuid,
          "The id of this node, for the heal daemon; unset: bricks of this host are its own"),
      key("read-policy", &Options::read_policy, "How the bricks to read from are chosen")
          .one_of("round-robin|gfid-hash"),
      key("ashlar.hedged-reads", &Options::hedges_reads,
          "Ask another brick as well if one answers a read late"),
      key("shd-max-threads", &Options::heal_threads, "Heals of a brick that run at a time")
          .range(1, 64),
      key("shd-wait-qlength", &Options::heal_queue_length, "Heals of a brick that may wait")
          .range(1, 65536),
      key("cpu-extensions", &Options::cpu_extensions,
          "Instructions that the code may use: auto takes the best")
          .one_of("none|auto|x64|sse|avx"),
      key("self-heal-window-size", &Options::heal_window,
          "Blocks of 128 KiB that a heal locks and rebuilds at a time")
          .range(1, 1024),
      key("ashlar.name-records", &Options::has_atomic_names,
          "For tests: off changes names without a record on the bricks, as GlusterFS does"),
      key("ashlar.heal-at-once", &Options::heals_at_once,
          "Heal small files, and directories that lack few names, under a single lock"),
      key("optimistic-change-log", &Options::optimistic,
          "Entry and metadata changes skip the pre-op while all bricks take part"),
      key("parallel-writes", &Options::parallel_writes,
          "Concurrent writes to different stripes of a file are sent in one request"),
      key("stripe-cache", &Options::stripe_cache,
          "Partly written stripes that are cached, so that the next write need not read them")
          .range(0, 10),
      key("quorum-count", &Options::quorum_count,
          "Bricks that must have a change; 0: as many as are needed to read it")
          .range(0, 31),
  };
};

}  // namespace ashlar::disperse
