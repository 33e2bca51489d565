// Logging, in GlusterFS's line format.
#pragma once

#include <fmt/core.h>

#include <cstdint>
#include <source_location>
#include <string>
#include <string_view>

namespace ashlar {

/// GlusterFS's levels, most severe first; the letter stands in the log line.
enum class LogLevel : std::uint8_t {
  none,
  emergency,
  alert,
  critical,
  error,
  warning,
  notice,
  info,
  debug,
  trace
};

/// "INFO", "debug" …, in any case; false when it is no level.
bool parse_log_level(std::string_view text, LogLevel& out);

/// Where log lines of this process go. One sink for all lanes; may be used from any thread.
namespace log_sink {

/// Appends to the file from now on, making it and its directory; "-" is standard error.
/// False (and no change) when it cannot be opened; errno tells why.
bool open(const std::string& path);
/// Opens the same path again, after rotation.
void reopen();
void set_level(LogLevel level);
LogLevel level();
/// Called with each line before it is written; for tests. An empty function takes it away.
void set_observer(void (*observer)(LogLevel level, std::string_view line));
/// Writes one line in GlusterFS's form:
/// [YYYY-MM-DD HH:MM:SS.uuuuuu +0000] L [MSGID: n] [file.cc:line:function] 0-name: text
/// A source line that logs more than burst_max times in a period of 10 s is muted for the rest of
/// the period. Its next message reports how many were dropped.
void write(LogLevel level, std::string_view name, std::string_view text, int message_id,
           const std::source_location& where);

inline constexpr int burst_max = 50;

}  // namespace log_sink

/// A format string that remembers where it was written.
template <class... Args>
struct LogFormat {
  fmt::format_string<Args...> text;
  std::source_location where;
  template <class S>
  consteval LogFormat(const S& s,  // NOLINT(google-explicit-constructor): so that literals convert
                      std::source_location w = std::source_location::current())
      : text(s), where(w) {}
};

/// The logger of one component: log.warning("cannot keep {}: {}", path, describe(error)).
class Log {
 public:
  explicit Log(std::string name) : name_(std::move(name)) {}
  const std::string& name() const { return name_; }

  template <class... Args>
  void error(std::type_identity_t<LogFormat<Args...>> format, Args&&... args) const {
    write(LogLevel::error, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void warning(std::type_identity_t<LogFormat<Args...>> format, Args&&... args) const {
    write(LogLevel::warning, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void info(std::type_identity_t<LogFormat<Args...>> format, Args&&... args) const {
    write(LogLevel::info, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void debug(std::type_identity_t<LogFormat<Args...>> format, Args&&... args) const {
    write(LogLevel::debug, format, std::forward<Args>(args)...);
  }
  template <class... Args>
  void trace(std::type_identity_t<LogFormat<Args...>> format, Args&&... args) const {
    write(LogLevel::trace, format, std::forward<Args>(args)...);
  }

 private:
  template <class... Args>
  void write(LogLevel level, const LogFormat<Args...>& format, Args&&... args) const {
    if (level > log_sink::level()) return;
    log_sink::write(level, name_, fmt::format(format.text, std::forward<Args>(args)...), 0,
                    format.where);
  }
  std::string name_;
};

}  // namespace ashlar
