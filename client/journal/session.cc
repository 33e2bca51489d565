// Reads and replaces the files of a glusterfind session.
#include "client/journal/session.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <cerrno>
#include <filesystem>
#include <fstream>
#include <utility>

namespace ashlar::journal {
namespace {

namespace fs = std::filesystem;

bool is_present(const std::string& path) { return ::access(path.c_str(), F_OK) == 0; }

}  // namespace

std::string escape_path(std::string_view path) {
  std::string text;
  for (const char letter : path) {
    if (letter == '%' || letter == ' ' || letter == '\n')
      text += fmt::format("%{:02X}", static_cast<int>(letter));
    else
      text += letter;
  }
  return text;
}

NewFile::NewFile(const std::string& path) {
  std::error_code ignored;  // fopen() reports what matters
  const fs::file_status status = fs::status(path, ignored);
  const bool is_special = fs::exists(status) && !fs::is_regular_file(status);
  path_ = fs::is_regular_file(status) ? fs::canonical(path, ignored) : fs::absolute(path, ignored);
  if (!is_special) {
    fs::create_directories(fs::path(path_).parent_path(), ignored);
    temporary_ = fmt::format("{}.{}.tmp", path_, ::getpid());
    ::unlink(temporary_.c_str());
  }
  file_ = is_special ? std::fopen(path_.c_str(), "we") : std::fopen(temporary_.c_str(), "wxe");
  if (file_ == nullptr) open_error_ = last_errno();
}

NewFile::~NewFile() {
  if (file_ == nullptr) return;
  static_cast<void>(std::fclose(file_));  // commit() has flushed what is to be kept
  if (!temporary_.empty()) ::unlink(temporary_.c_str());
}

std::unexpected<Error> NewFile::failure(Errno code) const {
  return fail(code, {}, "cannot write " + path_);
}

Result<Void> NewFile::write(std::string_view text) {
  if (file_ == nullptr) return failure(open_error_);
  if (std::fwrite(text.data(), 1, text.size(), file_) != text.size()) return failure(last_errno());
  return Void{};
}

Result<Void> NewFile::commit() {
  if (file_ == nullptr) return failure(open_error_);
  if (std::fflush(file_) != 0) return failure(last_errno());
  if (temporary_.empty()) return Void{};
  if (::fsync(::fileno(file_)) != 0 || std::rename(temporary_.c_str(), path_.c_str()) != 0)
    return failure(last_errno());
  temporary_.clear();
  const Errno synced = sync_directory(fs::path(path_).parent_path());
  if (synced != Errno::ok) return failure(synced);
  return Void{};
}

Session::Session(std::string_view name, std::string_view volume)
    : directory_(fmt::format("{}/{}/{}", sessions_directory, name, volume)) {}

bool Session::exists() const { return is_present(directory_ + "/status"); }
bool Session::has_next() const { return is_present(directory_ + "/status.pre"); }

Result<Void> Session::lock() {
  std::error_code error;
  fs::create_directories(directory_, error);
  if (error) return fail(static_cast<Errno>(error.value()), {}, "cannot create " + directory_);
  lock_ = Descriptor(::open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock_ && ::flock(lock_.get(), LOCK_EX | LOCK_NB) == 0) return Void{};
  const Errno code = last_errno();
  if (code == Errno::again) return fail(Errno::ok, {}, "Another glusterfind is using the session");
  return fail(code, {}, "cannot lock " + directory_);
}

Result<SessionState> Session::load() const {
  const auto damaged = [&] {
    return fail(Errno::ok, {},
                fmt::format("The session in {} is damaged; create it again with --force "
                            "--reset-session-time, and make a new backup with --full",
                            directory_));
  };
  SessionState state;
  if (std::ifstream status(directory_ + "/status"); !(status >> state.time_s)) return damaged();
  state.position.since_s = state.time_s;
  if (!is_present(directory_ + "/position")) return state;
  std::ifstream file(directory_ + "/position");
  std::string text;
  std::getline(file, text);
  Result<Position> position = Position::decode(text);
  std::set<std::string>& names = state.top_names.emplace();
  while (std::getline(file, text, '/')) names.insert(text);
  if (!position || file.bad()) return damaged();
  state.position = *std::move(position);
  return state;
}

Result<Void> Session::store_next(const SessionState& state) const {
  if (state.top_names) {
    NewFile position(directory_ + "/position.pre");
    TRY_VOID(position.write(state.position.encode() + '\n'));
    for (const std::string& name : *state.top_names) TRY_VOID(position.write(name + '/'));
    TRY_VOID(position.commit());
  }
  NewFile status(directory_ + "/status.pre");
  TRY_VOID(status.write(std::to_string(state.time_s)));
  return status.commit();
}

/// The position is missing if GlusterFS ran `pre`, or if an earlier attempt was interrupted.
Result<Void> Session::advance() const {
  for (const char* name : {"/position", "/status"}) {
    const std::string path = directory_ + name, next = path + ".pre";
    if (std::rename(next.c_str(), path.c_str()) == 0) continue;
    if (const Errno code = last_errno(); code != Errno::noent)
      return fail(code, {}, "cannot replace " + path);
  }
  const Errno synced = sync_directory(directory_);
  if (synced != Errno::ok) return fail(synced, {}, "cannot sync " + directory_);
  return Void{};
}

Result<Void> Session::remove() const {
  std::error_code error;
  fs::remove_all(directory_, error);
  if (error) return fail(static_cast<Errno>(error.value()), {}, "cannot remove " + directory_);
  ::rmdir(fs::path(directory_).parent_path().c_str());  // it stays if it has other volumes
  return Void{};
}

}  // namespace ashlar::journal
