// The options of storage/posix.
#pragma once

#include "core/options.h"

namespace ashlar::posix {

/// The options as the volfile has them. Some are accepted without effect; their descriptions say
/// so.
struct Options {
  std::string directory;
  std::string volume_id;
  std::string xattr_form = "any";
  std::string glusterd_uuid;
  std::string hostname;
  bool o_direct = false;
  bool mandate_attribute = true;
  bool export_statfs_size = true;
  bool background_unlink = false;
  Seconds janitor_sleep{10};
  bool linux_aio = false;
  bool linux_io_uring = false;
  std::int64_t brick_uid = -1;
  std::int64_t brick_gid = -1;
  bool node_uuid_pathinfo = false;
  Seconds health_check_interval{30};
  Seconds health_check_timeout{20};
  std::string reserve = "1";
  std::string batch_fsync_mode = "reverse-fsync";
  std::uint32_t batch_fsync_delay_us = 0;
  std::string xattr_user_namespace_mode = "none";
  bool update_link_count_parent = false;
  bool gfid2path = true;
  std::string gfid2path_separator = ":";
  std::uint32_t shared_brick_count = 1;
  bool disable_landfill_purge = false;
  std::string force_create_mode = "0000";
  std::string force_directory_mode = "0000";
  std::string create_mask = "0777";
  std::string create_directory_mask = "0777";
  std::uint32_t max_hardlinks = 100;
  bool fips_mode_rchecksum = false;
  bool ctime = true;
  bool has_checksums = false, has_peers = false;
  bool is_scrub_paused = false;
  std::string scrub_throttle = "lazy";
  std::string scrub_frequency = "biweekly";
  Seconds salvage_time{604800};

  static constexpr auto keys = std::tuple{
      key("directory", &Options::directory, "The brick directory"),
      key("volume-id", &Options::volume_id, "UUID that the brick directory must carry"),
      key("xattr-form", &Options::xattr_form, "The form that the brick's xattrs must have")
          .one_of("any|trusted|user"),
      key("glusterd-uuid", &Options::glusterd_uuid, "UUID of this node's glusterd"),
      key("hostname", &Options::hostname, "Host name in pathinfo; the system's own by default"),
      key("o-direct", &Options::o_direct, "Open files with O_DIRECT"),
      key("mandate-attribute", &Options::mandate_attribute,
          "Refuse a file system without extended attributes"),
      key("export-statfs-size", &Options::export_statfs_size, "Report the brick's size to clients"),
      key("background-unlink", &Options::background_unlink,
          "Keep big files open while they are unlinked"),
      key("janitor-sleep-duration", &Options::janitor_sleep, "Seconds between landfill cleanings")
          .range(1, 1e9),
      key("linux-aio", &Options::linux_aio, "No effect: blocking I/O runs on a pool of threads"),
      key("linux-io_uring", &Options::linux_io_uring,
          "No effect: blocking I/O runs on a pool of threads"),
      key("brick-uid", &Options::brick_uid, "Owner of the brick's root; -1 leaves it")
          .range(-1, 4294967295.0),
      key("brick-gid", &Options::brick_gid, "Group of the brick's root; -1 leaves it")
          .range(-1, 4294967295.0),
      key("node-uuid-pathinfo", &Options::node_uuid_pathinfo,
          "pathinfo reports the node's UUID, not its host name"),
      key("health-check-interval", &Options::health_check_interval,
          "Seconds between health checks; 0 for none")
          .range(0, 1e9),
      key("health-check-timeout", &Options::health_check_timeout,
          "Seconds for which a health check waits while the disk completes no request; 0 for no "
          "limit")
          .range(0, 1e9),
      key("reserve", &Options::reserve, "Space kept free: percent below 100, else bytes"),
      key("batch-fsync-mode", &Options::batch_fsync_mode,
          "No effect: the file system combines concurrent fsyncs")
          .one_of("none|syncfs|syncfs-single-fsync|syncfs-reverse-fsync|reverse-fsync"),
      key("batch-fsync-delay-usec", &Options::batch_fsync_delay_us,
          "No effect: the file system combines concurrent fsyncs"),
      key("xattr-user-namespace-mode", &Options::xattr_user_namespace_mode,
          "No effect on Linux, which has xattr namespaces"),
      key("update-link-count-parent", &Options::update_link_count_parent,
          "Keep trusted.pgfid.* link counters"),
      key("gfid2path", &Options::gfid2path, "Keep trusted.gfid2path.* back references"),
      key("gfid2path-separator", &Options::gfid2path_separator,
          "Separator of the paths in glusterfs.gfidtopath"),
      key("shared-brick-count", &Options::shared_brick_count,
          "Bricks that share this file system; statfs is divided by it"),
      key("disable-landfill-purge", &Options::disable_landfill_purge, "Never empty the landfill"),
      key("force-create-mode", &Options::force_create_mode, "Mode bits that every file gets"),
      key("force-directory-mode", &Options::force_directory_mode,
          "Mode bits that every directory gets"),
      key("create-mask", &Options::create_mask, "Mode bits that files may have"),
      key("create-directory-mask", &Options::create_directory_mask,
          "Mode bits that directories may have"),
      key("max-hardlinks", &Options::max_hardlinks, "Links of one file; 0 for any number"),
      key("fips-mode-rchecksum", &Options::fips_mode_rchecksum, "rchecksum by SHA-256, not MD5"),
      key("ctime", &Options::ctime, "Keep clients' times in trusted.glusterfs.mdata"),
      key("ashlar.bitrot", &Options::has_checksums, "Keep and verify a checksum for each block"),
      key("ashlar.has-peers", &Options::has_peers,
          "Other bricks can confirm or correct a block whose checksum is in doubt"),
      key("ashlar.scrub-paused", &Options::is_scrub_paused, "Pause the scrubber"),
      key("ashlar.scrub-throttle", &Options::scrub_throttle, "How fast the scrubber reads")
          .one_of("lazy|normal|aggressive"),
      key("ashlar.scrub-frequency", &Options::scrub_frequency, "How often all files are verified")
          .one_of("minute|hourly|daily|weekly|biweekly|monthly"),
      key("ashlar.salvage-time", &Options::salvage_time,
          "Seconds for which files that a repair has removed are kept")
          .range(0, 1e9),
  };
};

/// The validated options. Immutable; a reconfigure creates a new instance.
struct Settings {
  Options options;
  std::uint32_t force_create_mode = 0, force_directory_mode = 0;
  std::uint32_t create_mask = 0777, create_directory_mask = 0777;
  double reserve_percent = 0;       ///< Below 100.
  std::uint64_t reserve_bytes = 0;  ///< Replaces reserve_percent unless it is 0.
  std::string hostname;

  /// errors  inval, naming option, value and what was expected
  static Result<Settings> from(Options options, std::string_view xlator);
  std::uint32_t file_mode(std::uint32_t mode) const {
    return (mode & 07000) | ((mode & 0777 & create_mask) | force_create_mode);
  }
  std::uint32_t directory_mode(std::uint32_t mode) const {
    return (mode & 07000) | ((mode & 0777 & create_directory_mask) | force_directory_mode);
  }
};

}  // namespace ashlar::posix
