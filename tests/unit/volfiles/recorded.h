#pragma once

#include <filesystem>
#include <string>
#include <vector>

#include "tests/lib/places.h"
#include "volfiles/volfile.h"
#include "volfiles/volume.h"

namespace ashlar::recorded {

/// The folder with volfiles that GlusterFS 10.3 wrote.
inline std::filesystem::path folder() {
  return places::source("tests/data/glusterfs-10.3/volfiles");
}

/// A recorded file's text. Some start with a comment that says which command led to them.
std::string text(const std::filesystem::path& file);

/// The same without that comment.
std::string volfile_text(const std::filesystem::path& file);

/// The words of the comment, empty without one.
std::vector<std::string> command(const std::filesystem::path& file);

/// `volfile` with each block's options sorted: their order has no meaning.
Volfile sorted(Volfile volfile);

/// Replaces our defaults for access by those of GlusterFS, which admit every host and every port,
/// and switches the checksums off. An option that `volume` stores is left as it is.
void restore_open_defaults(Volfile& volfile, const Volume& volume);

/// What a test expects of a recorded volume; its bricks are /bricks/NAME/b1… on host "solo".
struct Kind {
  std::string folder;
  std::string name;
  VolumeType type;
  std::uint32_t brick_count;
  std::uint32_t replica = 1;
  std::uint32_t arbiter = 0;
  std::uint32_t disperse = 0;
  std::uint32_t redundancy = 0;
};

/// The volume of that kind, with id and credentials as in the recorded files.
Volume volume(const Kind& kind);

/// Takes volume id, user name and password out of a recorded brick file.
void adopt_identity(Volume& volume, const std::filesystem::path& brick_file);

}  // namespace ashlar::recorded
