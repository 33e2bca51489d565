// The object behind a glfs_t, and the functions that run a program's call on its lane.
#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "client/libgfapi/abi/outcome.h"
#include "client/libgfapi/instance/callback_thread.h"
#include "client/libgfapi/instance/lane_thread.h"
#include "client/libgfapi/request/request.h"

namespace ashlar::gfapi {

class Upcalls;

/// The threads and the volume that exist between glfs_init and glfs_fini.
struct Session {
  LaneThread thread;
  CallbackThread callbacks;
  std::unique_ptr<Volume> volume;  ///< Used only on the lane.
};

class Instance;

/// Keeps the session alive for the duration of a call.
class SessionUse {
 public:
  explicit SessionUse(Instance& instance);
  ~SessionUse();
  SessionUse(const SessionUse&) = delete;
  SessionUse& operator=(const SessionUse&) = delete;
  /// False if the instance is not initialized.
  explicit operator bool() const { return session_ != nullptr; }
  Session* get() const { return session_; }
  Session* operator->() const { return session_; }

 private:
  Instance& instance_;
  Session* session_;
};

/// The implementation of glfs_t. Any thread may call it.
class Instance {
 public:
  explicit Instance(std::string volume_name);
  ~Instance();
  Instance(const Instance&) = delete;
  Instance& operator=(const Instance&) = delete;

  // Settings, to be made before init(). set_volfile returns false if a file or a server is set.
  bool set_volfile(const std::string& path);
  /// Returns false if a volfile is set.
  bool add_server(Endpoint server);
  /// Returns false if the server is not in the list, or is its first entry.
  bool remove_server(const Endpoint& server);
  void set_option(XlatorOverride option);

  /// errors  as Volume::bring_up
  Result<Void> init();
  /// Stops everything that runs for the instance. Returns false if it was never initialized, and
  /// with errno EIO if its changes may not be on the disks.
  bool fini();

  /// Runs `body(Request&)` on the lane and returns its Result. In a forked child, the first call
  /// reconnects to the volume.
  /// errors  io: init() has not succeeded
  template <class F>
  std::invoke_result_t<F&, Request&> serve(F&& body, const Caller& caller = Caller::current()) {
    const SessionUse session(*this);
    if (!session) return fail(Errno::io);
    const auto work = [&] {
      Request request(*session->volume, caller);
      return body(request);
    };
    return session->thread.run(work, caller.thread_user);
  }
  /// As serve(), for calls that begin with a path or a handle. If the object is gone by the time it
  /// is used, the call is repeated for as long as its path leads to a different object each time.
  template <class F>
  std::invoke_result_t<F&, Request&> serve_name(F&& body) {
    return serve([&](Request& request) {
      constexpr int attempts_max = 100;
      for (int attempt = 1;; ++attempt) {
        const Gfid before = request.last_found();
        auto outcome = body(request);
        if (!is_gone(outcome) || attempt == attempts_max) return outcome;
        const bool is_first_stale = attempt == 1 && outcome.error() == Errno::stale;
        if (!is_first_stale && request.last_found() == before) return outcome;
      }
    });
  }

  /// In a forked child, reconnects to the volume first.
  bool is_usable();
  /// The log file that is used when the program names none.
  std::string default_log_file() const;
  const std::string& volume_name() const { return arguments_.volfile_id; }
  Upcalls& upcalls() { return *upcalls_; }
  void set_client_pid(std::int32_t pid) { client_pid_ = pid; }
  void set_statedump_directory(std::string path);
  std::string statedump_directory();
  /// errors  as open(2)
  Result<Void> write_statedump();

  // The pthread_atfork handlers. They pause the lane while the process forks.
  void before_fork();
  void after_fork_in_parent();
  void after_fork_in_child();
  /// Sends acknowledged writes to the bricks when the process exits without fini().
  void at_exit();

 private:
  friend class SessionUse;
  Result<std::unique_ptr<Session>> begin_session();
  Result<Void> end_session(std::unique_ptr<Session> session);
  void forget_session();
  void reopen_after_fork();

  std::mutex mutex_;  ///< Guards the members below; held while a session begins or ends.
  Arguments arguments_;
  std::vector<Endpoint> servers_;
  std::optional<std::int32_t> client_pid_;
  std::mutex statedump_mutex_;  ///< Not `mutex_`, whose holders may wait for the lane.
  std::string statedump_directory_;
  std::unique_ptr<Session> session_;
  std::atomic<Session*> usable_ = nullptr;
  std::atomic<std::uint32_t> calls_ = 0;  ///< The number of live SessionUse objects.
  std::atomic<bool> is_forked_ = false;
  bool is_held_for_fork_ = false;
  std::unique_ptr<Upcalls> upcalls_;
};

/// Runs `body(Request&, const FdPtr&)` for a call that takes an open file.
/// errors  badf, badfd, and those of `body`
template <class F>
std::invoke_result_t<F&, Request&, const FdPtr&> serve_file(glfs_fd* given, F&& body) {
  const FileUse file(given);
  if (!file) return fail(Errno::badf);
  return file->instance->serve(
      [&](Request& request) -> std::invoke_result_t<F&, Request&, const FdPtr&> {
        TRY(const FdPtr fd, request.use(*file));
        return body(request, fd);
      },
      Caller::with_open_file());
}

}  // namespace ashlar::gfapi

struct glfs final : ashlar::gfapi::Instance {
  using Instance::Instance;
};
