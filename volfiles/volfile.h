// A volfile in memory, and its conversion from and to text.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar {

/// One `option KEY VALUE` of a volfile, unquoted.
struct VolfileOption {
  std::string key;
  std::string value;

  friend bool operator==(const VolfileOption&, const VolfileOption&) = default;
};

/// One `volume … end-volume`: an xlator of the graph, its options and its children.
/// options  in file order, each key once     line  where the block starts, from 1; 0 when generated
struct VolumeBlock {
  std::string name;
  std::string type;
  std::vector<VolfileOption> options = {};
  std::vector<std::string> subvolumes = {};
  std::size_t line = 0;

  /// The value of `key`, or nullptr. Linear in the number of options.
  const std::string* option(std::string_view key) const;
  /// Sets `key`; an existing one keeps its place.
  void set(std::string_view key, std::string_view value);
};

/// A parsed or generated volfile. Children precede their parents; the last volume is the root.
struct Volfile {
  std::vector<VolumeBlock> volumes;

  /// The block called `name`, or nullptr. Linear in the number of volumes.
  const VolumeBlock* find(std::string_view name) const;
};

/// Larger texts are refused: real volfiles are far smaller, and memory use grows with the text.
inline constexpr std::size_t volfile_bytes_max = std::size_t{64} << 20;

/// Reads volfile text. `file_name` is used only in error messages.
/// errors  inval, with file, line, column, the token and what was expected there; toobig
/// differs from GlusterFS: back-ticks outside comments are refused (GlusterFS runs them through the
///         shell, in comments too), and an undefined subvolume fails here instead of at start
/// cost    linear in the text, no recursion
Result<Volfile> parse_volfile(std::string_view text, std::string_view file_name);

/// Writes `volfile` as glusterd does: four blanks, options in their order, subvolumes last, one
/// empty line between blocks. Words the grammar would misread are quoted, which glusterd never
/// needs; parsing the text gives `volfile` again.
std::string print_volfile(const Volfile& volfile);

/// The graph below the volume called `root`: that volume last, and only what it reaches. An empty
/// `root` means the last volume. This implements `glusterfs --volume-name`.
/// errors  noent: no such volume · inval: a child is missing or follows its parent
Result<Volfile> select_root(const Volfile& volfile, std::string_view root);

}  // namespace ashlar
