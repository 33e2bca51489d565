// Records why a process ends, in a file beside its pid file. glusterd is not the parent of a
// daemon, so it gets no exit status, and it may not be running when the daemon ends.
#pragma once

#include <memory>
#include <string>

namespace ashlar::exit_cause {

/// The file contains this word, or the name of a fatal signal such as "SIGSEGV".
inline constexpr const char* disk_failure = "disk-failure";

inline std::string file_of(const std::string& pid_file) { return pid_file + ".exit"; }

/// From now on logs the signal of a crash and any uncaught exception. They still end the process
/// and dump its core. Call it after the log is opened, and before any thread is started.
void log_crashes();
/// As log_crashes(), and also records the signal. Removes the record of an earlier process. Call it
/// once.
void enable(const std::string& pid_file);
/// Records `cause`, unless a cause is already known or enable() was not called. Null records
/// nothing, so that a crash during a requested shutdown does not count. Async-signal-safe.
void record(const char* cause);

/// A stack on which the calling thread can handle a signal after its own stack, or that of a fiber,
/// has overflowed. It does nothing unless crashes are logged.
class SignalStack {
 public:
  SignalStack();
  ~SignalStack();

 private:
  std::unique_ptr<char[]> memory_;
};

}  // namespace ashlar::exit_cause
