// The volfiles in a volume's directory, and the mapping from GETSPEC keys to those files.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/state.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Maps file names to volfile text.
using VolfileSet = std::map<std::string, std::string>;

/// Generates every volfile of the volume for the node `node`.
/// cost  one graph for each brick and each kind of client
VolfileSet make_volfiles(const Volume& volume, const Gfid& node,
                         std::string_view working_directory);

/// Generates the client, brick or self-heal volfile of a snapshot_volume(). These are not stored.
/// errors  noent · acces: it contains credentials, and the caller is not trusted
Result<std::string> snapshot_volfile(const Volume& stored, const VolfileId& id, bool is_trusted,
                                     const Gfid& node, std::string_view working_directory);

/// Turns "/a/b" into "a-b".
std::string dashed_path(std::string_view path);

/// The location of a volfile.
/// directory  relative to the working directory, such as "vols/VOL"
/// file       the name in that directory
/// is_public  it is the ordinary client volfile, the only kind without the volume's credentials
struct VolfilePlace {
  std::string directory;
  std::string file;
  bool is_public = false;
};

/// Returns the files that GETSPEC tries for `key`, in order. The list is empty if no volume
/// matches. docs/internals/glusterd.md lists the key forms.
/// is_trusted  the caller is root on this node
std::vector<VolfilePlace> volfile_places(const std::map<std::string, VolumeRecord>& volumes,
                                         std::string_view key, bool is_trusted);

}  // namespace ashlar::glusterd
