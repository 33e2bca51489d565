// The handler of fatal signals, and the file that it writes.
#include "core/process/exit_cause.h"

#include <fcntl.h>
#include <signal.h>
#include <unistd.h>

#include <atomic>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <typeinfo>

#include "core/log/log_fatal.h"

namespace ashlar::exit_cause {
namespace {

struct FatalSignal {
  int number;
  const char* name;
  struct sigaction previous = {};  // the default action, or a sanitizer's handler
};
FatalSignal fatal_signals[] = {{SIGSEGV, "SIGSEGV"}, {SIGABRT, "SIGABRT"}, {SIGBUS, "SIGBUS"},
                               {SIGILL, "SIGILL"},   {SIGFPE, "SIGFPE"},   {SIGTRAP, "SIGTRAP"}};
std::atomic<const char*> record_path = nullptr;
std::atomic<bool> is_recording = false, has_handlers = false;

void on_fatal_signal(int number) {
  for (const FatalSignal& fatal : fatal_signals) {
    if (fatal.number != number) continue;
    ::close(STDIN_FILENO);  // the process may have run out of descriptors
    record(fatal.name);
    log_sink::write_fatal({"the process has crashed with ", fatal.name, "; please report this"});
    ::sigaction(number, &fatal.previous, nullptr);
  }
  ::raise(number);  // delivered when the handler returns
}

[[noreturn]] void on_terminate() {
  try {
    if (std::current_exception()) throw;
    log_sink::write_fatal({"aborting, because std::terminate was called"});
  } catch (const std::bad_alloc&) {
    log_sink::write_fatal({"aborting, because the process is out of memory"});
  } catch (const std::exception& error) {
    log_sink::write_fatal(
        {"aborting after the exception ", typeid(error).name(), ": ", error.what()});
  } catch (...) {
    log_sink::write_fatal({"aborting after an exception of an unknown type"});
  }
  std::abort();
}

}  // namespace

void enable(const std::string& pid_file) {
  record_path = ::strdup(file_of(pid_file).c_str());  // never freed: a process can crash in exit()
  ::unlink(record_path);
  is_recording = true;
  log_crashes();
}

void log_crashes() {
  if (has_handlers.exchange(true)) return;
  std::set_terminate(on_terminate);
  struct sigaction action = {};
  action.sa_handler = on_fatal_signal;
  action.sa_flags = SA_ONSTACK;
  ::sigfillset(&action.sa_mask);
  for (FatalSignal& fatal : fatal_signals) ::sigaction(fatal.number, &action, &fatal.previous);
}

// Several threads can crash at once, and the first to return ends the process. Each of them
// therefore writes, and the file counts as the record of a crash even if it is empty.
void record(const char* cause) {
  if (cause == nullptr) is_recording = false;
  if (cause == nullptr || !is_recording) return;
  const int fd = ::open(record_path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0644);
  if (fd < 0) return;
  [[maybe_unused]] const ssize_t written = ::write(fd, cause, std::strlen(cause));
  ::close(fd);
}

SignalStack::SignalStack() {
  constexpr std::size_t stack_bytes = std::size_t{64} << 10;
  stack_t stack = {};
  // A sanitizer has given the thread such a stack already.
  if (!has_handlers || ::sigaltstack(nullptr, &stack) != 0 || stack.ss_flags != SS_DISABLE) return;
  memory_ = std::make_unique_for_overwrite<char[]>(stack_bytes);
  stack = {.ss_sp = memory_.get(), .ss_flags = 0, .ss_size = stack_bytes};
  ::sigaltstack(&stack, nullptr);
}

SignalStack::~SignalStack() {
  const stack_t none = {.ss_sp = nullptr, .ss_flags = SS_DISABLE, .ss_size = 0};
  if (memory_ != nullptr) ::sigaltstack(&none, nullptr);
}

}  // namespace ashlar::exit_cause
