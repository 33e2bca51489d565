// What a process records about its end. Each case runs in a child process.
#include "core/process/exit_cause.h"

#include <gtest/gtest.h>
#include <signal.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <functional>
#include <stdexcept>
#include <string>

#include "core/check.h"
#include "core/log.h"
#include "core/runtime/real_lane.h"

namespace ashlar {
namespace {

[[gnu::noinline]] int overflow_stack(const volatile int* outer) {
  const volatile int depth = *outer + 1;
  return depth < 0 ? 0 : overflow_stack(&depth) + depth;
}

/// Runs `body` on a fiber of a child, which must not survive it. Returns the child's record.
std::string record_after(const std::function<void()>& body) {
  const std::string pid_file = testing::TempDir() + "exit-cause-" + std::to_string(::getpid());
  const std::string file = exit_cause::file_of(pid_file);
  std::ofstream(file) << "earlier";
  const pid_t child = ::fork();
  if (child == 0) {
    const rlimit no_core{};
    ::setrlimit(RLIMIT_CORE, &no_core);
    exit_cause::enable(pid_file);
    RealLane lane;
    lane.spawn([&] {
      body();
      std::_Exit(0);
    });
    lane.run();
  }
  int status = 0;
  EXPECT_EQ(::waitpid(child, &status, 0), child);
  EXPECT_NE(status, 0);
  std::string cause = "none";
  std::ifstream(file) >> cause;
  std::remove(file.c_str());
  return cause;
}

TEST(ExitCause, NamesTheSignalOfACrash) {
  EXPECT_EQ(record_after([] { std::abort(); }), "SIGABRT");
  EXPECT_EQ(record_after([] { ::raise(SIGBUS); }), "SIGBUS");
  EXPECT_EQ(record_after([] { ::raise(SIGILL); }), "SIGILL");
  EXPECT_EQ(record_after([] { ::raise(SIGFPE); }), "SIGFPE");
}

TEST(ExitCause, SurvivesAStackOverflowOnAFiberAndInOffloadedWork) {
  static constexpr int zero = 0;
  EXPECT_EQ(record_after([] { overflow_stack(&zero); }), "SIGSEGV");
  EXPECT_EQ(record_after([] { offload([] { return overflow_stack(&zero); }); }), "SIGSEGV");
}

TEST(ExitCause, IsRecordedWithoutAFreeDescriptor) {
  const auto crash = [] {
    const rlimit one{.rlim_cur = 1, .rlim_max = 1};
    ::setrlimit(RLIMIT_NOFILE, &one);
    std::abort();
  };
  EXPECT_EQ(record_after(crash), "SIGABRT");
}

TEST(ExitCause, IsLogged) {
  const auto log_after = [](const std::function<void()>& crash) {
    const std::string file = testing::TempDir() + "exit-log-" + std::to_string(::getpid());
    record_after([&] {
      log_sink::open(file);
      crash();
    });
    std::string text;
    std::getline(std::ifstream(file), text, '\0');
    std::remove(file.c_str());
    return text;
  };
  EXPECT_TRUE(log_after([] { check(false, "the moon is full"); }).contains("the moon is full"));
  EXPECT_TRUE(log_after([] { throw std::runtime_error("no moon"); }).contains("no moon"));
  EXPECT_TRUE(log_after([] { throw std::bad_alloc(); }).contains("out of memory"));
  EXPECT_TRUE(log_after([] { ::raise(SIGBUS); }).contains("crashed with SIGBUS"));
}

TEST(ExitCause, IsAbsentAfterAKill) {
  EXPECT_EQ(record_after([] { ::raise(SIGKILL); }), "none");
}

TEST(ExitCause, KeepsTheFirstCause) {
  const auto crash_after = [](const char* cause) {
    return record_after([cause] {
      exit_cause::record(cause);
      std::abort();
    });
  };
  EXPECT_EQ(crash_after(exit_cause::disk_failure), exit_cause::disk_failure);
  EXPECT_EQ(crash_after(nullptr), "none");
}

}  // namespace
}  // namespace ashlar
