// smallfile: puts many small files through a directory, one phase per run, and prints its rate as
// JSON.
//
//     smallfile PHASE DIR FILES THREADS BYTES
//
// PHASE   create, list (what ls -l does), read, append (BYTES more), rename (f0 to f0.new ...) and
//         delete (of what rename left), in this order; mkdir, rmdir (f0.dir ...) without files;
//         miss (looks up names that do not exist)
// FILES   in total; each thread works in a folder of its own below DIR
// BYTES   that a file is made with
//
// The folders are made and the threads are started before the clock starts. Any error ends the run
// with status 1: a rate that counts failures is no rate.
#include <dirent.h>
#include <fcntl.h>
#include <sys/stat.h>
#include <sys/xattr.h>
#include <unistd.h>

#include <algorithm>
#include <barrier>
#include <cerrno>
#include <charconv>
#include <chrono>
#include <cstdio>
#include <cstdlib>
#include <cstring>
#include <map>
#include <string>
#include <thread>
#include <vector>

namespace {

using Clock = std::chrono::steady_clock;

[[noreturn]] void die(const std::string& what, const std::string& path) {
  std::fprintf(stderr, "smallfile: %s %s: %s\n", what.c_str(), path.c_str(), std::strerror(errno));
  std::exit(1);
}

void create(const std::string& path, std::string& data) {
  const int fd = ::open(path.c_str(), O_CREAT | O_EXCL | O_WRONLY | O_CLOEXEC, 0644);
  if (fd < 0) die("cannot create", path);
  if (::write(fd, data.data(), data.size()) != static_cast<ssize_t>(data.size()))
    die("cannot write", path);
  if (::close(fd) != 0) die("cannot close", path);
}

void read_back(const std::string& path, std::string& data) {
  const int fd = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (fd < 0) die("cannot open", path);
  // A byte more than there should be, so that a file that is too long is noticed as well.
  std::string found(data.size() + 1, '\0');
  const ssize_t bytes = ::read(fd, found.data(), found.size());
  if (bytes < 0) die("cannot read", path);
  if (std::string_view(found.data(), static_cast<std::size_t>(bytes)) != data) {
    std::fprintf(stderr, "smallfile: %s has other contents than were written\n", path.c_str());
    std::exit(1);
  }
  ::close(fd);
}

void append(const std::string& path, std::string& data) {
  const int fd = ::open(path.c_str(), O_WRONLY | O_APPEND | O_CLOEXEC);
  if (fd < 0) die("cannot open", path);
  if (::write(fd, data.data(), data.size()) != static_cast<ssize_t>(data.size()))
    die("cannot append to", path);
  if (::close(fd) != 0) die("cannot close", path);
}

void rename_one(const std::string& path, std::string&) {
  if (::rename(path.c_str(), (path + ".new").c_str()) != 0) die("cannot rename", path);
}

void delete_one(const std::string& path, std::string&) {
  const std::string name = path + ".new";
  if (::unlink(name.c_str()) != 0) die("cannot delete", name);
}

void make_folder(const std::string& path, std::string&) {
  const std::string name = path + ".dir";
  if (::mkdir(name.c_str(), 0755) != 0) die("cannot make", name);
}

void remove_folder(const std::string& path, std::string&) {
  const std::string name = path + ".dir";
  if (::rmdir(name.c_str()) != 0) die("cannot remove", name);
}

void look_up_missing(const std::string& path, std::string&) {
  const std::string name = path + ".missing";
  if (::access(name.c_str(), F_OK) == 0) errno = EEXIST;
  if (errno != ENOENT) die("expected no file at", name);
}

/// What one thread does, and how it went.
struct Work {
  std::string folder;
  long files;
  long bytes;  ///< Size of each file.
  std::vector<long> latencies_ns{};
  Clock::time_point begun{}, ended{};

  template <typename Operation>
  void timed(Operation operation) {
    const auto begin = Clock::now();
    operation();
    latencies_ns.push_back((Clock::now() - begin).count());
  }
};

template <void (*operation)(const std::string& path, std::string& data)>
void each_file(Work& work) {
  std::string data(static_cast<std::size_t>(work.bytes), 'x');
  for (long index = 0; index < work.files; ++index) {
    const std::string path = work.folder + "/f" + std::to_string(index);
    work.timed([&] { operation(path, data); });
  }
}

/// As ls -l: the names, and of each the attributes and whether there is an access control list.
void list(Work& work) {
  DIR* stream = ::opendir(work.folder.c_str());
  if (stream == nullptr) die("cannot open", work.folder);
  while (true) {
    errno = 0;
    const dirent* entry = ::readdir(stream);
    if (entry == nullptr && errno != 0) die("cannot list", work.folder);
    if (entry == nullptr) break;
    if (entry->d_name[0] == '.') continue;
    const std::string path = work.folder + "/" + entry->d_name;
    work.timed([&] {
      struct stat status{};
      if (::lstat(path.c_str(), &status) != 0 || status.st_size != work.bytes)
        die("wrong attributes:", path);
      if (::lgetxattr(path.c_str(), "system.posix_acl_access", nullptr, 0) < 0 &&
          errno != ENODATA && errno != EOPNOTSUPP)
        die("cannot ask for the access control list of", path);
    });
  }
  ::closedir(stream);
  if (std::ssize(work.latencies_ns) == work.files) return;
  std::fprintf(stderr, "smallfile: %s lists %zu files instead of %ld\n", work.folder.c_str(),
               work.latencies_ns.size(), work.files);
  std::exit(1);
}

using Phase = void (*)(Work& work);

const std::map<std::string_view, Phase> phases = {
    {"create", each_file<create>},        {"list", list},
    {"read", each_file<read_back>},       {"append", each_file<append>},
    {"rename", each_file<rename_one>},    {"delete", each_file<delete_one>},
    {"mkdir", each_file<make_folder>},    {"rmdir", each_file<remove_folder>},
    {"miss", each_file<look_up_missing>},
};

void run(Phase phase, Work& work, std::barrier<>& start) {
  work.latencies_ns.reserve(static_cast<std::size_t>(work.files));
  start.arrive_and_wait();
  work.begun = Clock::now();
  phase(work);
  work.ended = Clock::now();
}

long number(const char* text, long low) {
  long value = 0;
  const char* end = text + std::strlen(text);
  const auto [rest, error] = std::from_chars(text, end, value);
  if (error != std::errc{} || rest != end || value < low) {
    std::fprintf(stderr, "smallfile: '%s' is no number of at least %ld\n", text, low);
    std::exit(2);
  }
  return value;
}

void report(const std::vector<Work>& works) {
  const auto begin = std::ranges::min(works, {}, &Work::begun).begun;
  const auto end = std::ranges::max(works, {}, &Work::ended).ended;
  const double seconds = std::chrono::duration<double>(end - begin).count();
  std::vector<long> all;
  for (const Work& work : works)
    all.insert(all.end(), work.latencies_ns.begin(), work.latencies_ns.end());
  std::ranges::sort(all);
  const auto at = [&](std::size_t percent) {
    return static_cast<double>(all[(all.size() - 1) * percent / 100]) / 1000;
  };
  std::printf(
      "{\"files\": %zu, \"seconds\": %.6f, \"rate\": %.1f, \"p50_us\": %.1f, \"p99_us\": %.1f}\n",
      all.size(), seconds, static_cast<double>(all.size()) / seconds, at(50), at(99));
}

}  // namespace

int main(int argc, char** argv) {
  const auto phase = argc == 6 ? phases.find(argv[1]) : phases.end();
  if (phase == phases.end()) {
    std::fprintf(stderr,
                 "usage: smallfile PHASE DIR FILES THREADS BYTES, with PHASE one of "
                 "create list read append rename delete mkdir rmdir miss\n");
    return 2;
  }
  const long threads = number(argv[4], 1);
  const long files = number(argv[3], threads);
  const long bytes = number(argv[5], 0);
  std::vector<Work> works;
  for (long index = 0; index < threads; ++index) {
    const std::string folder = std::string(argv[2]) + "/t" + std::to_string(index);
    if (::mkdir(folder.c_str(), 0755) != 0 && errno != EEXIST) die("cannot make", folder);
    const long share = files / threads + (index < files % threads ? 1 : 0);
    works.push_back({.folder = folder, .files = share, .bytes = bytes});
  }
  std::barrier start(threads);
  std::vector<std::jthread> pool;
  for (Work& work : works)
    pool.emplace_back([&work, &start, run_phase = phase->second] { run(run_phase, work, start); });
  pool.clear();  // joins
  report(works);
  return 0;
}
