// The life cycle of a glfs_t: settings, init and fini, and the handlers for fork and exit.
#include "client/libgfapi/instance/instance.h"

#include <fmt/format.h>
#include <pthread.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <set>

#include "client/libgfapi/instance/upcalls.h"
#include "client/places.h"

namespace ashlar::gfapi {
namespace {

/// How long an exiting process waits for acknowledged writes to reach the bricks.
constexpr Nanos exit_timeout = std::chrono::seconds(10);

/// All instances of the process, for the fork and exit handlers.
struct Registry {
  std::mutex mutex;
  std::set<Instance*> instances;

  Registry() {
    ::pthread_atfork([] { get().before_fork(); }, [] { get().after_fork_in_parent(); },
                     [] { get().after_fork_in_child(); });
    std::atexit([] {
      std::lock_guard lock(get().mutex);
      for (Instance* instance : get().instances) instance->at_exit();
    });
  }
  static Registry& get() {
    // Never destroyed: threads may call the library during exit.
    static auto* registry = new Registry;
    return *registry;
  }
  void before_fork() {
    mutex.lock();
    for (Instance* instance : instances) instance->before_fork();
  }
  void after_fork_in_parent() {
    for (Instance* instance : instances) instance->after_fork_in_parent();
    mutex.unlock();
  }
  void after_fork_in_child() {
    for (Instance* instance : instances) instance->after_fork_in_child();
    mutex.unlock();
  }
};

std::string thread_name() {
  char name[16] = {};
  ::pthread_getname_np(::pthread_self(), name, sizeof name);
  return name;
}

bool is_same(const Endpoint& a, const Endpoint& b) {
  return a.kind == b.kind && a.host == b.host && a.port == b.port && a.path == b.path;
}

}  // namespace

SessionUse::SessionUse(Instance& instance) : instance_(instance) {
  if (instance.is_forked_) instance.reopen_after_fork();
  instance.calls_.fetch_add(1);
  session_ = instance.usable_;
}

SessionUse::~SessionUse() {
  if (instance_.calls_.fetch_sub(1) == 1) instance_.calls_.notify_all();
}

Instance::Instance(std::string volume_name) : upcalls_(std::make_unique<Upcalls>(*this)) {
  arguments_.volfile_id = std::move(volume_name);
  arguments_.process_name = "gfapi." + thread_name();
  std::lock_guard lock(Registry::get().mutex);
  Registry::get().instances.insert(this);
}

Instance::~Instance() {
  std::lock_guard lock(Registry::get().mutex);
  Registry::get().instances.erase(this);
}

// --- Settings -----------------------------------------------------------------------------------

bool Instance::set_volfile(const std::string& path) {
  std::lock_guard lock(mutex_);
  if (!arguments_.volfile.empty() || !servers_.empty()) return false;
  arguments_.volfile = path;
  return true;
}

bool Instance::add_server(Endpoint server) {
  std::lock_guard lock(mutex_);
  if (!arguments_.volfile.empty()) return false;
  if (std::ranges::none_of(servers_, [&](const Endpoint& known) { return is_same(known, server); }))
    servers_.push_back(std::move(server));
  return true;
}

bool Instance::remove_server(const Endpoint& server) {
  std::lock_guard lock(mutex_);
  for (std::size_t i = 1; i < servers_.size(); ++i) {
    if (!is_same(servers_[i], server)) continue;
    servers_.erase(servers_.begin() + static_cast<std::ptrdiff_t>(i));
    return true;
  }
  return false;
}

void Instance::set_option(XlatorOverride option) {
  std::lock_guard lock(mutex_);
  arguments_.overrides.push_back(option);
  if (!session_ || is_forked_) return;
  session_->thread.run([&] {
    session_->volume->set_option(std::move(option));
    return true;
  });
}

std::string Instance::default_log_file() const {
  std::string server = "local";
  if (!servers_.empty())
    server = servers_.front().kind == Endpoint::Kind::unix_socket ? servers_.front().path
                                                                  : servers_.front().host;
  if (server.starts_with('/')) server.erase(0, 1);
  std::string volume = arguments_.volfile_id;
  std::ranges::replace(server, '/', '-');
  std::ranges::replace(volume, '/', '-');
  return fmt::format("{}/{}-{}-{}.log", places::log_dir, server, volume, ::getpid());
}

void Instance::set_statedump_directory(std::string path) {
  const std::lock_guard lock(statedump_mutex_);
  statedump_directory_ = std::move(path);
}

std::string Instance::statedump_directory() {
  const std::lock_guard lock(statedump_mutex_);
  return statedump_directory_;
}

Result<Void> Instance::write_statedump() {
  return serve([](Request& request) { return request.volume().write_statedump(request.graph()); });
}

// --- Init and fini ------------------------------------------------------------------------------

Result<std::unique_ptr<Session>> Instance::begin_session() {
  find_default_credential(arguments_, servers_);
  auto session = std::make_unique<Session>();
  const Result<Void> up = session->thread.run([&]() -> Result<Void> {
    const auto listener = [this, callbacks = &session->callbacks](const Event& event) {
      upcalls_->handle_event(event, *callbacks);
    };
    const auto on_switch = [this, callbacks = &session->callbacks](Graph& old) {
      upcalls_->invalidate_all(old, *callbacks);
    };
    session->volume =
        std::make_unique<Volume>(session->thread.lane(), arguments_, servers_, client_pid_,
                                 listener, on_switch, [this] { return statedump_directory(); });
    return session->volume->bring_up();
  });
  if (up) return session;
  Log("gfapi").error("{}", describe(up.error()));
  (void)end_session(std::move(session));  // it has changed nothing
  return std::unexpected(up.error());
}

Result<Void> Instance::end_session(std::unique_ptr<Session> session) {
  return session->thread.run([&] {
    Result<Void> synced = session->volume->take_down();
    session->volume.reset();
    return synced;
  });
}

Result<Void> Instance::init() {
  std::lock_guard lock(mutex_);
  if (session_) return Void{};
  if (arguments_.volfile.empty() && servers_.empty())
    return fail(
        Errno::inval, "gfapi",
        "no volfile source; call glfs_set_volfile_server or glfs_set_volfile before glfs_init");
  TRY(session_, begin_session());
  usable_ = session_.get();
  return Void{};
}

bool Instance::fini() {
  std::lock_guard lock(mutex_);
  if (!session_) return false;
  usable_ = nullptr;
  if (is_forked_) {
    forget_session();
    return true;
  }
  session_->thread.run([this] {
    session_->volume->end_calls();
    return true;
  });
  while (const std::uint32_t left = calls_) calls_.wait(left);
  if (end_session(std::move(session_))) return true;
  errno = EIO;
  return false;
}

bool Instance::is_usable() { return static_cast<bool>(SessionUse(*this)); }

// --- Fork and exit ------------------------------------------------------------------------------

void Instance::before_fork() {
  // Only try: a thread in init() or fini() may hold the mutex for a long time.
  is_held_for_fork_ = mutex_.try_lock();
  if (is_held_for_fork_ && session_ && !is_forked_) session_->thread.pause();
}

void Instance::after_fork_in_parent() {
  if (!is_held_for_fork_) return;
  if (session_ && !is_forked_) session_->thread.resume();
  mutex_.unlock();
}

void Instance::after_fork_in_child() {
  calls_ = 0;
  if (!is_held_for_fork_) {
    new (&mutex_) std::mutex;
    forget_session();
    return;
  }
  if (session_ && !is_forked_) session_->thread.close_inherited_fds();
  if (session_) is_forked_ = true;
  mutex_.unlock();
}

/// Leaks the session inherited from the parent. Its threads do not exist in the child, so it cannot
/// be shut down.
void Instance::forget_session() {
  usable_ = nullptr;
  is_forked_ = false;
  (void)session_.release();  // NOLINT(bugprone-unused-return-value)
}

/// Starts a new session in the child and reopens the files that were open at the fork.
void Instance::reopen_after_fork() {
  std::lock_guard lock(mutex_);
  if (!is_forked_) return;
  const Volume::Files open = session_->volume->files();
  const Trail working_directory = session_->volume->working_directory;
  arguments_.volume_id = session_->volume->pinned_id();
  forget_session();
  Result<std::unique_ptr<Session>> own = begin_session();
  if (!own) return;
  session_ = *std::move(own);
  session_->thread.run([&] {
    session_->volume->working_directory = working_directory;
    session_->volume->adopt({open.begin(), open.end()});
    return true;
  });
  usable_ = session_.get();
}

void Instance::at_exit() {
  if (!mutex_.try_lock()) return;  // in init() or fini(): nothing to flush
  if (Session* session = usable_; session && !is_forked_) {
    const auto post = [session](Task work) {
      const auto done = std::make_shared<Gate>();
      session->thread.post([done, work = std::move(work)]() mutable {
        work();
        done->open();
      });
      return done;
    };
    // The writes may take any time on a slow link. But if exit() was called by a signal handler
    // that has interrupted the lane, the lane never runs again.
    const auto done = post([session] { session->volume->catch_up(); });
    while (post([] {})->wait_for(exit_timeout))
      if (done->wait_for(exit_timeout)) break;
  }
  mutex_.unlock();
}

}  // namespace ashlar::gfapi
