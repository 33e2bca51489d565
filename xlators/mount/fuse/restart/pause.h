// Brings a mount to a state from which another process can continue. See
// docs/internals/client-restart.md.
#pragma once

#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "core/inode.h"
#include "core/result.h"
#include "core/sync.h"

namespace ashlar::fuse {

class Bridge;
class Request;
struct StopState;

/// The side of a restart or a suspension that stops. FuseBridge documents its steps.
class Pause {
 public:
  explicit Pause(Bridge& bridge) : bridge_(bridge) {}

  Result<Void> begin(int directory);
  void end();
  void hand_over();
  /// Must precede the end of the handles. Suspends.
  void close();

  bool is_active() const { return state_ != State::serving; }
  bool is_handed_over() const { return state_ == State::handed_over; }

  /// Precedes a lock request that may block. During a pause, it waits for the outcome. Suspends.
  /// errors  intr: the application has interrupted the request · canceled: the request belongs to
  ///         the successor, and counts as answered
  Result<Void> hold_back(Request& request);

 private:
  enum class State : std::uint8_t { serving, paused, handed_over };
  /// A handle for work that may outlast the pause, and so the handle.
  struct OpenFile {
    std::uint64_t handle = 0;
    FdPtr fd;
    bool has_locks = false;
  };
  /// What that work shares with the pause.
  struct Work {
    std::map<std::uint64_t, Result<std::string>> lockinfo;  ///< By handle.
    bool is_done = false, is_abandoned = false;
    Condition ended;
  };

  std::vector<OpenFile> open_files() const;
  Result<std::shared_ptr<Work>> run_until(Nanos deadline, void (Pause::*step)(Work&));
  void sync_early(Work& work);
  void complete_writes(Work& work);
  void keep_sync_error(const OpenFile& file, const Error& error, bool had_changes);
  Result<Void> complete_requests(Nanos deadline);
  Result<Void> stop_and_save(int directory);
  StopState state_to_save() const;
  void take_back_locks();
  void serve_again();

  Bridge& bridge_;
  State state_ = State::serving;
  std::list<Request*> held_back_;
  std::map<std::uint64_t, std::string> lockinfo_;  ///< By handle.
  Condition changed_;
  Nursery background_;
};

}  // namespace ashlar::fuse
