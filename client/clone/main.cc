// gluster-clone: copies a file with copy_file_range, so that the bricks share its extents. Unlike
// cp, it does that for a sparse file too. See docs/guide/clones.md.
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cerrno>
#include <csignal>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <string>
#include <string_view>
#include <vector>

#include "client/places.h"
#include "core/result.h"
#include "core/storage/files.h"
#include "core/text/name_text.h"
#include "protocol/json/bytes.h"

namespace ashlar {
namespace {

constexpr const char* usage = "Usage: gluster-clone [--json] SOURCE DESTINATION\n";
constexpr const char* help =
    "Creates DESTINATION as a clone of the file SOURCE, on the same mount. Where the bricks\n"
    "cannot share extents, the data is copied.\n"
    "\n"
    "  --json     Print the result as JSON.\n"
    "  --help     Print this text.\n"
    "  --version  Print the version.\n";

/// A smaller hole is cloned with the data around it, which saves requests.
constexpr off_t hole_bytes_min = 1 << 20;
/// The progress line changes after each request.
constexpr off_t request_bytes_max = 256 << 20;

struct Request {
  std::string source, destination;
  bool is_json = false;
};

struct Extent {
  off_t begin = 0, end = 0;
};

struct Summary {
  off_t size = 0, data_bytes = 0;
  std::size_t extents = 0;
};

/// The destination while it is incomplete, for the signal handler.
std::atomic<const char*> incomplete_path = nullptr;

extern "C" void remove_and_die(int signal) {
  if (const char* path = incomplete_path.load()) ::unlink(path);
  std::signal(signal, SIG_DFL);
  std::raise(signal);
}

/// The error of the last system call.
std::unexpected<Error> system_error(std::string_view action, const std::string& path) {
  const int code = errno;
  return fail(static_cast<Errno>(code), {},
              fmt::format("cannot {} {}: {}", action, path, std::strerror(code)));
}

/// Returns `size` if the file has no more data.
Result<off_t> seek(int fd, off_t offset, int whence, off_t size, const std::string& path) {
  const off_t found = offset < size ? ::lseek(fd, offset, whence) : size;
  if (found < 0 && errno != ENXIO) return system_error("find the data of", path);
  return found < 0 ? size : std::min(found, size);
}

Result<std::vector<Extent>> find_extents(int fd, off_t size, const std::string& path) {
  std::vector<Extent> extents;
  for (off_t offset = 0; offset < size;) {
    TRY(const off_t data, seek(fd, offset, SEEK_DATA, size, path));
    if (data == size) break;
    TRY(const off_t hole, seek(fd, data, SEEK_HOLE, size, path));
    if (data - offset >= hole_bytes_min)
      extents.push_back({.begin = data});
    else if (extents.empty())
      extents.push_back({.begin = 0});
    // A concurrent change can turn the data into a hole between the two calls.
    offset = extents.back().end = std::max(hole, data + 1);
  }
  if (!extents.empty() && size - extents.back().end < hole_bytes_min) extents.back().end = size;
  return extents;
}

/// Shows how much is done on the standard error, if that is a terminal.
class Progress {
 public:
  explicit Progress(off_t total) : total_(total) { add(0); }
  ~Progress() {
    if (is_shown_) std::fputs("\r\033[K", stderr);
  }
  Progress(const Progress&) = delete;
  Progress& operator=(const Progress&) = delete;

  void add(off_t bytes) {
    done_ += bytes;
    if (is_shown_) fmt::print(stderr, "\rCloned {} of {} MiB\033[K", done_ >> 20, total_ >> 20);
  }

 private:
  const bool is_shown_ = ::isatty(STDERR_FILENO) == 1;
  const off_t total_;
  off_t done_ = 0;
};

Result<Void> copy_extent(const Request& request, int from, int to, const Extent& extent,
                         Progress& progress) {
  for (off_t in = extent.begin, out = extent.begin; in < extent.end;) {
    const auto size = static_cast<std::size_t>(std::min(extent.end - in, request_bytes_max));
    const ssize_t copied = ::copy_file_range(from, &in, to, &out, size, 0);
    if (copied < 0 && errno == EXDEV)
      return fail(Errno::xdev, {},
                  fmt::format("{} and {} are on different mounts; use one mount for both, or cp",
                              request.source, request.destination));
    if (copied < 0) return system_error("clone " + request.source + " to", request.destination);
    if (copied == 0)
      return fail(
          Errno::again, {},
          fmt::format("{} has become shorter; stop the program that changes it", request.source));
    progress.add(copied);
  }
  return Void{};
}

Result<Void> sync_parent(const std::string& path) {
  const std::string parent = (std::filesystem::path(path).parent_path() / ".").native();
  const Descriptor directory(::open(parent.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (!directory && errno == EACCES) return Void{};  // only a reader can sync a directory
  if (!directory || ::fsync(directory.get()) != 0) return system_error("sync", parent);
  return Void{};
}

/// The size is set last, because a dispersed volume clones only to the end of a file.
Result<Summary> fill(const Request& request, int from, int to, off_t size) {
  TRY(const std::vector<Extent> extents, find_extents(from, size, request.source));
  Summary summary{.size = size, .extents = extents.size()};
  for (const Extent& extent : extents) summary.data_bytes += extent.end - extent.begin;
  Progress progress(summary.data_bytes);
  for (const Extent& extent : extents) TRY_VOID(copy_extent(request, from, to, extent, progress));
  const bool ends_in_hole = (extents.empty() ? 0 : extents.back().end) < size;
  if (ends_in_hole && ::ftruncate(to, size) != 0)
    return system_error("set the size of", request.destination);
  if (::fsync(to) != 0) return system_error("sync", request.destination);
  TRY_VOID(sync_parent(request.destination));
  return summary;
}

/// After an error, the destination is removed again.
Result<Summary> clone_file(const Request& request) {
  struct stat st{};
  // Opening a pipe would wait for a writer.
  if (::stat(request.source.c_str(), &st) == 0 && !S_ISREG(st.st_mode))
    return fail(Errno::inval, {},
                fmt::format("{} is not a regular file; name one file to clone", request.source));
  const Descriptor from(::open(request.source.c_str(), O_RDONLY | O_CLOEXEC));
  if (!from || ::fstat(from.get(), &st) != 0) return system_error("open", request.source);
  const char* const path = request.destination.c_str();
  const Descriptor to(::open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, st.st_mode & 0777));
  if (!to && (errno == EEXIST || errno == EISDIR))
    return fail(Errno::exist, {},
                fmt::format("{} exists; give the name of a new file", request.destination));
  if (!to) return system_error("create", request.destination);
  incomplete_path = path;
  Result<Summary> summary = fill(request, from.get(), to.get(), st.st_size);
  if (!summary && ::unlink(path) != 0)
    summary.error().detail += "; " + system_error("remove the incomplete", path).error().detail;
  incomplete_path = nullptr;
  return summary;
}

void print_json(const Request& request, const Result<Summary>& summary) {
  nlohmann::json document = {{"opRet", summary ? 0 : -1},
                             {"opErrno", summary ? 0 : static_cast<int>(summary.error().code)},
                             {"opErrstr", summary ? "" : summary.error().detail}};
  if (summary)
    document["clone"] = {{"source", request.source},
                         {"destination", request.destination},
                         {"size", summary->size},
                         {"dataBytes", summary->data_bytes},
                         {"extents", summary->extents}};
  fmt::print("{}\n", json_bytes::print(document, 2));
}

int refuse(std::string_view why) {
  fmt::print(stderr, "gluster-clone: {}\n{}", name_text::for_terminal(why), usage);
  return 2;
}

int run(const std::vector<std::string>& words) {
  Request request;
  std::vector<std::string> paths;
  bool takes_options = true;
  for (const std::string& word : words) {
    if (!takes_options || !word.starts_with('-'))
      paths.push_back(word);
    else if (word == "--")
      takes_options = false;
    else if (word == "--json")
      request.is_json = true;
    else if (word == "--help" || word == "-h")
      return std::printf("%s%s", usage, help) < 0 ? 1 : 0;
    else if (word == "--version")
      return std::puts(places::version_text) < 0 ? 1 : 0;
    else
      return refuse("unknown option " + word);
  }
  if (paths.size() != 2) return refuse("give one source and one destination");
  request.source = paths[0];
  request.destination = paths[1];
  for (const int signal : {SIGHUP, SIGINT, SIGTERM, SIGXFSZ})
    if (std::signal(signal, remove_and_die) == SIG_IGN) std::signal(signal, SIG_IGN);
  const Result<Summary> summary = clone_file(request);
  if (request.is_json)
    print_json(request, summary);
  else if (!summary)
    fmt::print(stderr, "gluster-clone: {}\n", name_text::for_terminal(summary.error().detail));
  return summary && std::fflush(stdout) == 0 ? 0 : 1;
}

}  // namespace
}  // namespace ashlar

int main(int argc, char** argv) {
  try {
    return ashlar::run({argv + 1, argv + argc});
  } catch (const std::exception& error) {
    std::fprintf(stderr, "gluster-clone: %s\n", error.what());
    return 1;
  }
}
