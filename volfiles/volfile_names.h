// The names of volfiles: their file names in glusterd's directory, and the ids by which processes
// fetch them with GETSPEC.
#pragma once

#include <optional>
#include <string>
#include <string_view>

#include "core/result.h"
#include "volfiles/volume.h"

namespace ashlar {

enum class VolfileKind {
  client,
  brick,
  gfproxy_client,
  gfproxyd,
  self_heal,
  rebalance,
  snapd,
  quota_crawler,
  quotad,
  bitd,
  scrub,
  nfs,
  s3_gateway,
};

/// A parsed volfile id.
/// volume    empty for the daemons that serve the whole node
/// brick     "HOST.PATH-WITH-DASHES" of a brick or the crawler's brick. If it names no brick of a
///           known volume, GlusterFS answers with the client's graph
/// snapshot  the snapshot in which `volume` is looked up; empty for ordinary volumes
/// transport the transport that the id names. If none: tcp, or rdma for an rdma-only volume
struct VolfileId {
  VolfileKind kind = VolfileKind::client;
  std::string volume = {};
  std::string brick = {};
  std::string snapshot = {};
  std::optional<VolumeTransport> transport = std::nullopt;

  friend bool operator==(const VolfileId&, const VolfileId&) = default;
};

/// Parses the key of a GETSPEC request.
/// errors  inval: the id is too long, or it or a part is empty · noent: unknown gluster/SERVICE
Result<VolfileId> parse_volfile_id(std::string_view id);

/// The inverse of parse_volfile_id, in the usual spelling.
std::string volfile_id_text(const VolfileId& id);

/// "HOST.PATH-WITH-DASHES", the brick's part of ids and file names.
std::string brick_volfile_key(const Brick& brick);

/// The id a brick process fetches its graph by: "VOL.HOST.PATH-WITH-DASHES".
std::string brick_volfile_id(const Volume& volume, const Brick& brick);

/// Names of files in the volume's directory.
std::string brick_volfile_name(const Volume& volume, const Brick& brick);
std::string client_volfile_name(const Volume& volume, bool is_trusted, VolumeTransport transport);
std::string gfproxy_client_volfile_name(const Volume& volume);
std::string gfproxyd_volfile_name(const Volume& volume);
std::string self_heal_volfile_name(const Volume& volume);
std::string rebalance_volfile_name(const Volume& volume);
std::string snapd_volfile_name(const Volume& volume);

}  // namespace ashlar
