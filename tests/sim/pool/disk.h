// The disk of one simulated machine, as one life of its glusterd changes it. A crash comes between any
// two steps, or within one: of what was being written a part may be there, and so of what nobody waited for;
// names that were not synced may be as before.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "core/lane.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::pool_sim {

class Disk final : public glusterd::FileOps {
 public:
  /// `on_death`: called once, at the first step that does not come to pass; it does not suspend.
  Disk(Lane& lane, std::function<void()> on_death) : lane_(lane), on_death_(std::move(on_death)) {}

  /// The process dies at the step after so many more.
  void die_after(std::uint64_t steps) { steps_left_ = steps; }
  /// Only the step after so many more fails.
  void fail_after(std::uint64_t steps) { steps_to_error_ = steps; }
  bool has_met_fault() const { return is_dead_ || has_failed_; }
  void cancel_faults() { steps_left_ = steps_to_error_ = std::nullopt; }
  /// It dies now. From then on nothing changes the files any more.
  void die();
  bool is_dead() const { return is_dead_; }

  Result<Void> make_directory(const std::string& path, mode_t mode) override;
  Result<Void> write_file(const std::string& path, std::string_view bytes, mode_t mode) override;
  Result<Void> write_unsynced(const std::string& path, std::string_view bytes,
                              mode_t mode) override;
  Result<Void> append_file(const std::string& path, std::string_view bytes) override;
  Result<Void> append_unsynced(const std::string& path, std::string_view bytes) override;
  Result<Void> truncate_file(const std::string& path, std::size_t bytes) override;
  Result<Void> rename(const std::string& from, const std::string& to) override;
  Result<Void> sync_directory(const std::string& path) override;
  Result<Void> remove_file(const std::string& path) override;
  Result<Void> remove_directory(const std::string& path) override;
  Result<Void> sync_all(const std::string& path) override;

 private:
  struct Renamed {
    std::string from, to;
    std::optional<std::string> replaced;  // the text of a file that was there
  };

  std::uint64_t draw(std::uint64_t below) { return lane_.random() % below; }
  /// Whether the process lives on through the next step; `dying` is what comes of that step otherwise.
  Result<Void> step(const std::function<void()>& dying);
  void take_back(const Renamed& one);
  void spoil(const std::string& path, std::size_t certain_bytes);
  void follow_rename(const std::string& from, const std::string& to);

  Lane& lane_;
  const std::function<void()> on_death_;
  glusterd::DiskOps files_;
  std::optional<std::uint64_t> steps_left_, steps_to_error_;
  bool is_dead_ = false, has_failed_ = false;
  std::vector<Renamed> unsynced_;
  std::map<std::string, std::size_t> loose_;  // files, and the bytes that are certain
};

}  // namespace ashlar::pool_sim
