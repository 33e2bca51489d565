#pragma once

#include <atomic>
#include <memory>
#include <mutex>
#include <string>

#include "client/libgfapi/instance/callback_thread.h"
#include "client/libgfapi/instance/lane_thread.h"
#include "client/libgfapi/abi/outcome.h"
#include "client/libgfapi/request/request.h"

namespace ashlar::gfapi {

class Upcalls;

/// What runs between glfs_init and glfs_fini.
struct Session {
  LaneThread thread;
  CallbackThread callbacks;
  std::unique_ptr<Volume> volume;  ///< The lane's.
};

class Instance;

/// Keeps a session while a call is on its way to the lane.
class SessionUse {
 public:
  explicit SessionUse(Instance& instance);
  ~SessionUse();
  SessionUse(const SessionUse&) = delete;
  SessionUse& operator=(const SessionUse&) = delete;
  /// False: the instance is not usable.
  explicit operator bool() const { return session_ != nullptr; }
  Session* get() const { return session_; }
  Session* operator->() const { return session_; }

 private:
  Instance& instance_;
  Session* session_;
};

/// What a program knows as glfs_t. Any thread may call it.
class Instance {
 public:
  explicit Instance(std::string volume_name);
  ~Instance();
  Instance(const Instance&) = delete;
  Instance& operator=(const Instance&) = delete;

  // Before init().
  /// False: a file was given already, or a server.
  bool set_volfile(const std::string& path);
  /// False: a file was given already.
  bool add_server(Endpoint server);
  /// False: there is none like it, or it is the first.
  bool remove_server(const Endpoint& server);
  void set_option(XlatorOverride option);

  /// errors  as Volume::bring_up
  Result<Void> init();
  /// False: it was never usable. Nothing of it runs any more.
  bool fini();

  /// Runs `body(Request&)` on the lane and gives its Result. In a forked child, the first call opens the volume
  /// anew. errors  io: there was no successful init()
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

  /// In a forked child, opens the volume anew first.
  bool is_usable();
  /// Where its log goes when the program names none.
  std::string default_log_file() const;
  const std::string& volume_name() const { return arguments_.volfile_id; }
  Upcalls& upcalls() { return *upcalls_; }
  void set_client_pid(std::int32_t pid) { client_pid_ = pid; }
  void set_statedump_directory(std::string path) { statedump_directory_ = std::move(path); }
  /// errors  as open(2)
  Result<Void> write_statedump();

  // For fork(2): nothing of the library is at work while the process is doubled.
  void before_fork();
  void after_fork_in_parent();
  void after_fork_in_child();
  /// The process ends without fini(): bricks get what was answered.
  void at_exit();

 private:
  friend class SessionUse;
  Result<std::unique_ptr<Session>> begin_session();
  void end_session(std::unique_ptr<Session> session);
  void forget_session();
  void reopen_after_fork();

  std::mutex mutex_;  ///< Of all below; held while a session begins or ends.
  Arguments arguments_;
  std::vector<Endpoint> servers_;
  std::optional<std::int32_t> client_pid_;
  std::string statedump_directory_;
  std::unique_ptr<Session> session_;
  std::atomic<Session*> usable_ = nullptr;
  std::atomic<std::uint32_t> calls_ = 0;  ///< SessionUses.
  std::atomic<bool> is_forked_ = false;
  bool is_held_for_fork_ = false;
  std::unique_ptr<Upcalls> upcalls_;
};

/// For functions that take an open file: `body(Request&, const FdPtr&)`.
/// errors  badf, badfd, and the body's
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
