// AuditTrail: turns the name records of all bricks into the deletions and renames of users.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

#include "client/journal/volume_tree.h"
#include "core/result.h"
#include "protocol/journal.h"

namespace ashlar::journal {

struct AuditEvent {
  FileTime time;
  std::string_view action;     ///< "unlink", "rmdir" or "rename".
  std::string path, new_path;  ///< As they were at the time. Only a rename has a new path.
  std::uint32_t uid = 0;
  std::int32_t pid = 0;
  std::string host;
};

class AuditTrail {
 public:
  explicit AuditTrail(VolumeTree& tree) : tree_(tree) {}

  void add(const NameChange& change);
  /// Returns the events in the order of their times. Their paths are right only if all records up
  /// to the present have been added. Call it once. Suspends.
  Result<std::vector<AuditEvent>> events();

 private:
  /// What the records of one request on several bricks have in common.
  using Request =
      std::tuple<FileTime, std::uint64_t, std::int32_t, NameChange::Fop, bool, Name, Name>;

  void join_renames();
  Result<std::optional<Name>> location(const Gfid& directory);
  Result<std::string> path_of(Name name);

  VolumeTree& tree_;
  /// How often each brick has had the request. A client that sends no time can repeat one.
  std::map<Request, std::map<std::uint32_t, std::size_t>> counts_;
  std::vector<NameChange> changes_;
  std::map<Gfid, Name> removed_directories_;
  /// Where directories were at the time of the event that is being examined.
  std::map<Gfid, std::optional<Name>> locations_;
};

}  // namespace ashlar::journal
