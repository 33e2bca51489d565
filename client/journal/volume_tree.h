// VolumeTree: the directories and names of a volume, as the readers of its journal need them.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"
#include "core/sync.h"
#include "core/xlator.h"
#include "protocol/journal.h"

namespace ashlar::journal {

/// Paths are relative to the root of the volume, which has the empty path.
std::string join(std::string_view directory, std::string_view name);
std::string_view first_name(std::string_view path);
bool is_within(std::string_view path, std::string_view directory);
/// Whether the path is in a directory that the volume keeps for itself, such as the recycle bin.
bool is_hidden(std::string_view path);

/// All methods suspend, and several fibers may call them at once. An empty result means that the
/// object is gone. A brick that is down gives an error instead.
class VolumeTree {
 public:
  struct Entry {
    std::string path;
    Gfid gfid;
    bool is_directory = false;
  };

  /// `top` is distribute.
  explicit VolumeTree(Xlator& top) : top_(top) {}

  Result<std::optional<Iatt>> find(const Gfid& gfid);
  Result<std::optional<Iatt>> find(const Name& name);
  /// The gfid at the path. The result is cached.
  Result<std::optional<Gfid>> resolve(std::string_view path);
  /// The result is cached.
  Result<std::optional<std::string>> directory_path(const Gfid& gfid);
  /// All paths of an object that is no directory. Empty if the bricks do not know them all.
  std::vector<std::string> paths(const Iatt& object);

  /// The entries of a directory in the order of their names, without hidden ones.
  Result<std::vector<Entry>> list(const Entry& directory);
  /// Visits everything below the directory, each directory before its entries.
  Result<Void> walk(const Entry& directory, const std::function<Result<Void>(const Entry&)>& visit);
  static Entry root() { return {.gfid = Gfid::root(), .is_directory = true}; }

 private:
  Result<std::optional<Iatt>> look_up(Loc loc);
  Result<bool> leads_to(const std::string& path, const Gfid& gfid);
  Result<std::string> read_paths(const Iatt& object);

  Xlator& top_;
  std::map<Gfid, std::optional<std::string>> directory_paths_{{Gfid::root(), ""}};
  std::map<std::string, Gfid, std::less<>> gfids_;
  Mutex searching_;
  bool has_searched_ = false;  ///< directory_paths_ has all directories of the volume.
};

}  // namespace ashlar::journal
