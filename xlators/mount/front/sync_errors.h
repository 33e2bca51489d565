// Keeps the errors of the syncs that a graph switch performs for the application's next fsync.
//
// A brick reports a failed write-back only once. If the switch receives that report, the fsync of
// the application on the new graph would otherwise succeed. The same holds for the errors of
// changes that the old graph has logged under write delegations.
#pragma once

#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/gfid.h"
#include "core/result.h"
#include "protocol/mount/failed_changes.h"

namespace ashlar::front {

class SyncErrors {
 public:
  static bool is_disk_error(Errno code) {
    return code == Errno::io || code == Errno::nospc || code == Errno::dquot || code == Errno::rofs;
  }
  /// Keeps `code` if it means that data of the file may be lost. Other errors only mean that the
  /// old graph no longer reaches the file.
  void record(const Gfid& file, Errno code, std::string cause = {}) {
    if (cause.empty()) cause = "earlier writes did not reach the disk";
    if (is_disk_error(code)) errors_.emplace(file, Error(code, {}, std::move(cause)));
  }
  /// Keeps the error of a close that has discarded writes, unless the file has an error already. An
  /// NFS server ignores the result of a close, and commits through another descriptor.
  void record_failed_close(const Gfid& file, const Error& error) {
    if (contains(file)) return;
    record(file, is_disk_error(error.code) ? error.code : Errno::io,
           "earlier writes have failed: " + describe(error));
  }
  /// Returns one of the file's errors, if it has any, and forgets it.
  Result<Void> take(const Gfid& file) {
    if (auto own = errors_.extract(file)) return std::unexpected(std::move(own.mapped()));
    const auto found = errors_.find(failed_changes::every_file());
    if (found == errors_.end()) return Void{};
    return std::unexpected(found->second);
  }
  /// Returns an error that a sync of the directory must report, and forgets all such errors.
  Result<Void> take_for_directory(const Gfid& directory) {
    Result<Void> outcome = Void{};
    for (const Gfid& object :
         {failed_changes::every_file(), failed_changes::any_directory(), directory}) {
      if (const auto found = errors_.find(object); found != errors_.end())
        outcome = std::unexpected(found->second);
      errors_.erase(object);
    }
    return outcome;
  }
  std::size_t size() const { return errors_.size(); }
  bool contains(const Gfid& file) const { return errors_.contains(file); }
  std::vector<std::pair<Gfid, Errno>> all() const {
    std::vector<std::pair<Gfid, Errno>> codes;
    for (const auto& [file, error] : errors_) codes.emplace_back(file, error.code);
    return codes;
  }

 private:
  std::unordered_multimap<Gfid, Error, GfidHash> errors_;
};

}  // namespace ashlar::front
