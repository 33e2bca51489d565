// Restore: moves entries out of the recycle bin, and creates the directories that they need.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/recycle/contents.h"
#include "client/recycle/system.h"

namespace ashlar::recycle {

/// It replaces nothing, follows no symbolic link, and can be run again after an interruption.
class Restore {
 public:
  struct Plan {
    std::string mount_path;  ///< For messages.
    std::string top;         ///< The path that the user has named, from the volume's root.
    /// The directory that gets `top`, instead of its own parent.
    std::optional<Directory> elsewhere;
    /// The bin is another user's, who must not choose where root puts files.
    bool is_for_other_user = false;
  };
  struct Counts {
    std::size_t files = 0, directories = 0, failures = 0;
    std::vector<const Item*> restored;  ///< The oldest first. Their records are obsolete.
  };

  Restore(const Directory& mount, const Contents& contents, Plan plan)
      : mount_(mount), contents_(contents), plan_(std::move(plan)) {}

  /// items  the oldest first. Of those with one path, the newest is restored.
  /// Each failure is reported.
  Counts run(const std::vector<const Item*>& items);

 private:
  using Shared = std::shared_ptr<const Directory>;

  void choose_records(const std::vector<const Item*>& items);
  Result<Shared> open_parent(const Item& item);
  Result<Directory> open_existing(const Gfid& gfid, const std::string& path);
  Result<Directory> open_current(const Directory& parent, const Item& removal) const;
  Result<Directory> open_new(const Directory& parent, const Item& removal) const;
  Result<Directory> make_directory(const Item& removal);
  Result<Void> add_directory(const Item& removal);
  Result<Void> move_file(const Item& item);
  Result<Void> make_link(const Item& item);
  Result<Void> finish_directory(const Item& removal);
  static Result<Void> set_attributes(const Directory& directory, const Item& removal);
  void report(const Item& item, const Result<Void>& outcome);

  const Directory& mount_;
  const Contents& contents_;
  const Plan plan_;
  std::map<Gfid, Shared> open_;
  /// The record from which the mount creates a directory, by path: the newest one.
  std::map<std::string, const Item*> records_;
  /// The directories that still need their attributes, by path.
  std::map<std::string, const Item*> unfinished_;
  std::map<const Item*, bool> has_succeeded_;
  Counts counts_;
};

}  // namespace ashlar::recycle
