// ChangeList: turns batches from the change journal into the lines of glusterfind.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "client/journal/volume_tree.h"
#include "core/result.h"
#include "protocol/journal/reader.h"

namespace ashlar::journal {

/// The records only select what to look at. The lines describe the volume as it is now, so they do
/// not depend on the order of the records. A rename becomes a removal and a new tree.
class ChangeList {
 public:
  enum class Tag : std::uint8_t { removed, added, modified };
  using Output = std::function<Result<Void>(Tag, const std::string& path)>;

  ChangeList(VolumeTree& tree, bool has_modifications)
      : tree_(tree), has_modifications_(has_modifications) {}

  void add(const Batch& batch);
  /// Anything may have changed, so further batches add nothing.
  bool is_everything() const { return is_everything_; }

  /// Writes all removals, entries before their directory, and then the other lines, directories
  /// before their entries. Suspends.
  /// top_names  what the backup has in its root, if that is known. It is updated
  /// errors     nodata: records are missing, and `top_names` is needed · those of the volume
  Result<Void> write(std::optional<std::set<std::string>>& top_names, const Output& output);

 private:
  /// What is known of one path.
  struct Line {
    bool is_removed = false;  ///< What the backup has there must go. A directory is listed anew.
    std::optional<Tag> tag;   ///< Set if the path exists.
    Gfid directory;           ///< Null for other objects.
  };

  void add_line(const std::string& path, Tag tag, const Gfid& directory, bool is_removed);
  Result<std::optional<std::string>> former_path(Gfid directory);
  Result<Void> examine_name(const Name& name, bool is_replaced);
  Result<Void> examine_object(const Gfid& gfid);
  Result<Void> examine_objects();
  Result<Void> examine_root(const std::set<std::string>& top_names);
  Result<Void> write_lines(const Output& output);

  VolumeTree& tree_;
  const bool has_modifications_;
  bool is_everything_ = false;
  std::map<Name, bool> names_;  ///< Whether the former object must be removed first.
  std::map<Gfid, Name> removed_directories_;
  std::set<Gfid> objects_, scanned_directories_;
  std::set<Gfid> listed_, sharded_, without_path_;
  std::map<std::string, Line, std::less<>> lines_;
};

}  // namespace ashlar::journal
