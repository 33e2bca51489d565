// The volfiles that a volume has in its directory.   source  `spec/volfiles.md` §3
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/gfid.h"
#include "glusterd/state/state.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// File name, text.
using VolfileSet = std::map<std::string, std::string>;

/// Every volfile of the volume as seen from `node`.
/// cost  one graph for each brick and kind of client
VolfileSet make_volfiles(const Volume& volume, const Gfid& node,
                         std::string_view working_directory);

/// "path-with-dashes", without the leading one.
std::string dashed_path(std::string_view path);

/// Where GETSPEC finds the text for a key.
/// directory  below the working directory, "vols/VOL"      file  name in it
/// is_public  the file is the ordinary client's, the only kind without the volume's credentials
struct VolfilePlace {
  std::string directory;
  std::string file;
  bool is_public = false;
};

/// Where GETSPEC looks for the text of `key`, best place first; empty when no volume fits.
/// is_trusted  the asker is root on this node
/// source      `spec/wire.md` §4.2 (key forms), `spec/volfiles.md` §3
std::vector<VolfilePlace> volfile_places(const std::map<std::string, VolumeRecord>& volumes,
                                         std::string_view key, bool is_trusted);

}  // namespace ashlar::glusterd
