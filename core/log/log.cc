// Formats and rate-limits log lines, and writes them to the file or to syslog.
#include "core/log.h"

#include <fcntl.h>
#include <pthread.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <syslog.h>
#include <time.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <cstring>
#include <filesystem>
#include <map>
#include <mutex>

#include "core/iatt.h"
#include "core/log/log_fatal.h"
#include "core/log/log_settings.h"
#include "core/log/log_text.h"
#include "core/log/log_unmuted.h"
#include "core/log/log_writer.h"

namespace ashlar {
namespace {

constexpr std::array<std::string_view, 10> level_names = {
    "NONE",    "EMERGENCY", "ALERT", "CRITICAL", "ERROR",
    "WARNING", "NOTICE",    "INFO",  "DEBUG",    "TRACE"};
constexpr std::string_view level_letters = " MACEWNIDT";
constexpr std::int64_t period_s = 10;
constexpr std::chrono::seconds open_interval(2);

struct Place {
  std::int64_t period = 0;
  int lines = 0;
  int dropped = 0;
};

struct Sink {
  std::mutex mutex;
  std::atomic<int> fd = STDERR_FILENO;  // write_fatal() reads it without the mutex
  std::string path = "-";
  /// Set while `path` could not be opened. `fd` is then the file before its rotation, or -1.
  std::optional<std::chrono::steady_clock::time_point> next_open;
  std::map<std::pair<const char*, std::uint32_t>, Place> places;
  std::atomic<LogLevel> level = LogLevel::info;      // the volume's, or else own_level
  std::atomic<LogLevel> own_level = LogLevel::info;  // from the command line or the program
  std::atomic<bool> uses_local_time = false;
  bool uses_syslog = false;
  log_sink::VolumeSettings volume;
  int syslog_fd = -1;
  std::atomic<void (*)(LogLevel, std::string_view)> observer = nullptr;
};

Sink& sink();

/// If a process forked while another thread held the mutex, the child would block on its first
/// line.
Sink* make_sink() {
  ::pthread_atfork([] { sink().mutex.lock(); }, [] { sink().mutex.unlock(); },
                   [] { sink().mutex.unlock(); });
  return new Sink;
}

Sink& sink() {
  static auto* instance = make_sink();  // never destroyed: threads may log to the end
  return *instance;
}

std::string_view base_name(std::string_view path) {
  const std::size_t slash = path.rfind('/');
  return slash == std::string_view::npos ? path : path.substr(slash + 1);
}

// "virtual Result<T> ashlar::Posix::fop(…)" → "fop".
std::string_view plain_function(std::string_view pretty) {
  pretty = pretty.substr(0, pretty.find('('));
  const std::size_t start = pretty.find_last_of(" :");
  return start == std::string_view::npos ? pretty : pretty.substr(start + 1);
}

std::string timestamp_of(const timespec& now) {
  if (!sink().uses_local_time)
    return utc_text({.sec = now.tv_sec, .nsec = static_cast<std::uint32_t>(now.tv_nsec)});
  tm local{};
  ::localtime_r(&now.tv_sec, &local);
  const long minutes = std::abs(local.tm_gmtoff) / 60;
  return fmt::format("{:04}-{:02}-{:02} {:02}:{:02}:{:02}.{:06} {}{:02}{:02}", local.tm_year + 1900,
                     local.tm_mon + 1, local.tm_mday, local.tm_hour, local.tm_min, local.tm_sec,
                     now.tv_nsec / 1000, local.tm_gmtoff < 0 ? '-' : '+', minutes / 60,
                     minutes % 60);
}

std::string line_of(LogLevel level, std::string_view name, std::string_view text, int message_id,
                    const std::source_location& where, const timespec& now) {
  std::string id = message_id ? fmt::format("[MSGID: {}] ", message_id) : std::string();
  return fmt::format("[{}] {} {}[{}:{}:{}] 0-{}: {}\n", timestamp_of(now),
                     level_letters[static_cast<std::size_t>(level)], id,
                     base_name(where.file_name()), where.line(),
                     plain_function(where.function_name()), escape_for_log(name),
                     escape_for_log(text));
}

/// Returns false if syslog does not accept the line at once. syslog(3) is not used because it can
/// block, and because its settings belong to the program that has loaded libgfapi. `socket` is
/// opened if it is negative. Does not allocate.
bool send_to_syslog(int& socket, LogLevel level, std::string_view line) {
  sockaddr_un address{.sun_family = AF_UNIX, .sun_path = "/dev/log"};
  if (socket < 0) socket = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  // LogLevel has syslog's severities in their order, after `none`.
  const int severity = std::min(static_cast<int>(level) - 1, LOG_DEBUG);
  std::array<char, 128> head;
  const char* const head_end =
      fmt::format_to_n(head.data(), head.size(), "<{}>{}[{}]: ", LOG_DAEMON | severity,
                       program_invocation_short_name, ::getpid())
          .out;
  line.remove_prefix(line.find("] ") + 2);  // syslog adds the time
  std::array<iovec, 2> pieces{{{head.data(), static_cast<std::size_t>(head_end - head.data())},
                               {const_cast<char*>(line.data()), line.size() - 1}}};
  msghdr message{};
  message.msg_name = &address;
  message.msg_namelen = sizeof address;
  message.msg_iov = pieces.data();
  message.msg_iovlen = pieces.size();
  return ::sendmsg(socket, &message, MSG_DONTWAIT | MSG_NOSIGNAL) >= 0;
}

/// Returns -1 and sets errno if the file or its directory cannot be made.
int open_file(const std::string& path) {
  if (path == "-") return STDERR_FILENO;
  // The mode is explicit, because a brick or a mount has cleared its umask by the second attempt.
  int directory_error = 0;
  std::filesystem::path directory;
  for (const auto& name : std::filesystem::path(path).parent_path()) {
    directory /= name;
    if (::mkdir(directory.c_str(), 0755) != 0 && errno != EEXIST && directory_error == 0)
      directory_error = errno;
  }
  const int fd = ::open(path.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (fd < 0 && errno == ENOENT && directory_error != 0) errno = directory_error;
  return fd;
}

void use_file(Sink& s, int fd) {
  if (const int old = s.fd.exchange(fd); old >= 0 && old != STDERR_FILENO) ::close(old);
  s.next_open.reset();
}

void open_later(Sink& s) { s.next_open = std::chrono::steady_clock::now() + open_interval; }

void emit(Sink& s, LogLevel level, std::string_view line) {
  if (s.next_open && std::chrono::steady_clock::now() >= *s.next_open) {
    open_later(s);
    if (const int fd = open_file(s.path); fd >= 0) use_file(s, fd);
  }
  if (s.fd < 0 || s.volume.uses_syslog.value_or(s.uses_syslog)) {
    if (send_to_syslog(s.syslog_fd, level, line) || s.fd < 0) return;
  } else if (level <= s.volume.syslog_level) {
    send_to_syslog(s.syslog_fd, level, line);  // the file gets the line in any case
  }
  if (log_writer::write(s.fd, line)) return;
  while (!line.empty()) {
    const ssize_t written = ::write(s.fd, line.data(), line.size());
    // A log that cannot be written must not stop the file system; there is nowhere else to say so.
    if (written <= 0) return;
    line.remove_prefix(static_cast<std::size_t>(written));
  }
}

}  // namespace

std::string escape_for_log(std::string_view text) {
  std::string escaped;
  escaped.reserve(text.size());
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < 0x20 || byte == 0x7f)
      escaped += fmt::format("\\x{:02x}", byte);
    else
      escaped += c;
  }
  return escaped;
}

bool parse_log_level(std::string_view text, LogLevel& out) {
  std::string upper(text);
  std::ranges::transform(upper, upper.begin(), [](unsigned char c) { return std::toupper(c); });
  auto found = std::ranges::find(level_names, upper);
  if (found == level_names.end()) return false;
  out = static_cast<LogLevel>(found - level_names.begin());
  return true;
}

namespace log_sink {

bool open(const std::string& path) {
  const int fd = open_file(path);
  if (fd < 0) return false;
  Sink& s = sink();
  std::lock_guard lock(s.mutex);
  use_file(s, fd);
  s.path = path;
  return true;
}

bool is_fault_of_file_system(int code) {
  return code == ENOSPC || code == EDQUOT || code == EROFS || code == EIO;
}

bool open_when_possible(const std::string& path) {
  if (open(path)) return true;
  const int code = errno;
  if (!is_fault_of_file_system(code)) return false;
  {
    Sink& s = sink();
    std::lock_guard lock(s.mutex);
    if (s.path != path) use_file(s, -1);
    s.path = path;
    open_later(s);
  }
  Log("log").warning("cannot open {}: {}; trying again later", path, std::strerror(code));
  return true;
}

void reopen() { open_when_possible(std::string(sink().path)); }
void set_level(LogLevel level) { sink().level = sink().own_level = level; }
LogLevel level() { return sink().level.load(std::memory_order_relaxed); }
void set_observer(void (*observer)(LogLevel, std::string_view)) { sink().observer = observer; }
void set_uses_local_time(bool is_used) { sink().uses_local_time = is_used; }
bool uses_local_time() { return sink().uses_local_time; }

void set_uses_syslog(bool is_used) {
  std::lock_guard lock(sink().mutex);
  sink().uses_syslog = is_used;
}

void apply(const VolumeSettings& settings) {
  Sink& s = sink();
  std::lock_guard lock(s.mutex);
  s.volume = settings;
  s.level = settings.level.value_or(s.own_level);
}

namespace {

/// Returns false if the line must be dropped, because its source line has reached the rate limit.
bool count_line(Sink& s, const std::source_location& where, std::int64_t now_s, int& dropped) {
  Place& place = s.places[{where.file_name(), where.line()}];
  if (place.period != now_s / period_s) {
    dropped = place.dropped;
    place = {.period = now_s / period_s};
  }
  if (++place.lines <= burst_max) return true;
  ++place.dropped;
  return false;
}

void write_line(LogLevel level, std::string_view name, std::string_view text, int message_id,
                const std::source_location& where, bool may_mute) {
  Sink& s = sink();
  if (level > s.level.load(std::memory_order_relaxed)) return;
  timespec now;
  ::clock_gettime(CLOCK_REALTIME, &now);
  const std::string line = line_of(level, name, text, message_id, where, now);
  if (auto* observer = s.observer.load()) observer(level, line);
  std::lock_guard lock(s.mutex);
  int dropped = 0;
  const bool is_due = !may_mute || count_line(s, where, now.tv_sec, dropped);
  if (dropped > 0)
    emit(s, level,
         line_of(level, name, fmt::format("{} similar messages were dropped", dropped), message_id,
                 where, now));
  if (is_due) emit(s, level, line);
}

}  // namespace

void write(LogLevel level, std::string_view name, std::string_view text, int message_id,
           const std::source_location& where) {
  write_line(level, name, text, message_id, where, true);
}

void write_fatal(std::initializer_list<std::string_view> parts, const std::source_location& where) {
  using namespace std::chrono;
  const auto now = floor<microseconds>(system_clock::now());
  const year_month_day date(floor<days>(now));
  const hh_mm_ss time(now - floor<days>(now));
  std::array<char, 1024> buffer;
  char* const last = &buffer.back();
  char* end =
      fmt::format_to_n(buffer.data(), buffer.size() - 1,
                       "[{:04}-{:02}-{:02} {:02}:{:02}:{:02}.{:06} +0000] C [{}:{}:{}] 0-ashlar: ",
                       int{date.year()}, unsigned{date.month()}, unsigned{date.day()},
                       time.hours().count(), time.minutes().count(), time.seconds().count(),
                       time.subseconds().count(), base_name(where.file_name()), where.line(),
                       plain_function(where.function_name()))
          .out;
  for (const std::string_view part : parts)
    for (const char c : part.substr(0, static_cast<std::size_t>(last - end)))
      *end++ = static_cast<unsigned char>(c) < 0x20 ? ' ' : c;
  *end++ = '\n';
  const std::string_view line(buffer.data(), end);
  if (::write(sink().fd, line.data(), line.size()) > 0) return;
  int socket = -1;
  send_to_syslog(socket, LogLevel::critical, line);  // there is nowhere else to say it
  ::close(socket);
}

bool is_standard_error() { return sink().fd == STDERR_FILENO; }

void write_unmuted(LogLevel level, std::string_view name, std::string_view text,
                   const std::source_location& where) {
  write_line(level, name, text, 0, where, false);
}

}  // namespace log_sink
}  // namespace ashlar
