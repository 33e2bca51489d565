#include "tests/sim/file_system.h"

#include <fcntl.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "core/check.h"
#include "core/lane.h"
#include "core/storage/brick_xattrs.h"

namespace ashlar::sim {
namespace {

// Plain values, because system calls are also made while static objects are destroyed.
FileSystem* first_file_system = nullptr;
bool is_in_model = false;

/// While one exists, system calls go to the kernel unchanged.
class OwnCalls {
 public:
  OwnCalls() = default;
  ~OwnCalls() { is_in_model = was_in_model_; }
  OwnCalls(const OwnCalls&) = delete;
  OwnCalls& operator=(const OwnCalls&) = delete;

 private:
  const bool was_in_model_ = std::exchange(is_in_model, true);
};

struct stat stat_of(int fd) {
  struct stat st{};
  check(::fstat(fd, &st) == 0, "an open file has attributes");
  return st;
}

std::size_t size_of(int fd) { return static_cast<std::size_t>(stat_of(fd).st_size); }

/// Reuses the memory of `data`, because a brick's own files are large and are synced often.
std::string content_of(int fd, std::string data = {}) {
  data.resize(size_of(fd));
  check(::pread(fd, data.data(), data.size(), 0) == static_cast<ssize_t>(data.size()),
        "a file on a brick can be read");
  return data;
}

bool belongs_to_volume(int fd) {
  return BrickXattrs::of_served_brick().get(fd, "trusted.gfid", nullptr, 0) > 0;
}

}  // namespace

FileSystem::FileSystem(const std::string& brick, RandomStream random)
    : brick_(std::filesystem::canonical(brick)),
      random_(random),
      next_(std::exchange(first_file_system, this)) {}

FileSystem::~FileSystem() {
  forget_files();
  FileSystem** link = &first_file_system;
  while (*link != this) link = &(*link)->next_;
  *link = next_;
}

FileSystem* FileSystem::of(int fd) {
  if (!first_file_system || is_in_model) return nullptr;
  char path[256];  // the beginning is enough
  const ssize_t length = ::readlink(path_of_descriptor(fd).c_str(), path, sizeof path);
  return length > 0 ? of(std::string_view(path, static_cast<std::size_t>(length))) : nullptr;
}

FileSystem* FileSystem::of(std::string_view path) {
  if (is_in_model) return nullptr;
  FileSystem* one = first_file_system;
  while (one && !path.starts_with(one->brick_)) one = one->next_;
  return one;
}

/// Returns null for anything but a regular file.
FileSystem::File* FileSystem::file_at(const std::string& path) {
  struct stat st{};
  if (::stat(path.c_str(), &st) != 0 || !S_ISREG(st.st_mode)) return nullptr;
  File& file = files_[st.st_ino];
  if (file.fd < 0) file.fd = ::open(path.c_str(), O_RDWR | O_NOATIME | O_CLOEXEC);
  check(file.fd >= 0, "a file on a brick can be opened");
  return &file;
}

FileSystem::File* FileSystem::file_of(int fd) { return file_at(path_of_descriptor(fd)); }

void FileSystem::forget_files() {
  for (const auto& [ino, file] : files_) ::close(file.fd);
  files_.clear();
}

// --- Reading and writing ------------------------------------------------------------------------

void FileSystem::set_errors(const Errors& errors) {
  errors_ = errors;
  for (auto& [ino, file] : files_) file.bad_offset.reset();
}

void FileSystem::replace_silently(const std::string& path, std::size_t offset,
                                  const std::string& bytes) {
  const OwnCalls own;
  File& file = *file_at(path);
  const std::string before = content_of(file.fd).substr(offset, bytes.size());
  const auto replace_in = [&](std::string& data) {
    if (offset < data.size() && data.compare(offset, bytes.size(), before) == 0)
      data.replace(offset, bytes.size(), bytes);
  };
  replace_in(file.durable);
  const ino_t ino = stat_of(file.fd).st_ino;
  if (committed_ && committed_->nodes.contains(ino)) replace_in(committed_->nodes[ino].data);
  check(std::cmp_equal(::pwrite(file.fd, bytes.data(), bytes.size(), static_cast<off_t>(offset)),
                       bytes.size()),
        "a file on a brick can be written");
}

ssize_t FileSystem::before_read(int fd, std::size_t offset, std::size_t size) {
  const auto all = static_cast<ssize_t>(size);
  if (errors_.fails_in_background) perhaps_fail_in_background(fd);
  if (!errors_.has_bad_sectors || !belongs_to_volume(fd)) return all;
  const OwnCalls own;
  File* file = file_of(fd);
  const std::size_t file_bytes = size_of(fd);
  if (!file || offset >= file_bytes) return all;
  if (!file->bad_offset) file->bad_offset = random_.below(file_bytes) / sector_bytes * sector_bytes;
  const std::size_t bad = *file->bad_offset;
  if (bad >= std::min(offset + size, file_bytes) || bad + sector_bytes <= offset) return all;
  return bad > offset ? static_cast<ssize_t>(bad - offset) : -EIO;
}

ssize_t FileSystem::before_write(int fd, std::size_t size) {
  if (errors_.write == 0 || !belongs_to_volume(fd) || random_.one_in(2))
    return static_cast<ssize_t>(size);
  const std::size_t part = size > 0 ? random_.below(size) / sector_bytes * sector_bytes : 0;
  return part > 0 ? static_cast<ssize_t>(part) : -errors_.write;
}

int FileSystem::after_write(int fd, const struct stat& before, std::size_t offset,
                            std::size_t size) {
  const OwnCalls own;
  File* file = file_of(fd);
  if (!file) return 0;
  const struct stat after = stat_of(fd);
  file->needs_commit |= after.st_size != before.st_size || after.st_blocks != before.st_blocks;
  if (file->bad_offset >= offset && file->bad_offset < offset + size)
    file->bad_offset = std::string::npos;
  const int flags = ::fcntl(fd, F_GETFL);
  return flags & O_DSYNC ? sync_file(fd, (flags & O_SYNC) != O_SYNC) : 0;
}

void FileSystem::after_truncate(const std::string& path, std::size_t size) {
  const OwnCalls own;
  File* file = file_at(path);
  if (!file) return;
  file->durable.resize(size);
  file->needs_commit = true;
}

void FileSystem::after_fallocate(int fd, int mode, std::size_t offset, std::size_t size) {
  const OwnCalls own;
  File* file = file_of(fd);
  if (!file) return;
  std::string& durable = file->durable;
  if (!(mode & FALLOC_FL_KEEP_SIZE)) durable.resize(std::max(durable.size(), offset + size));
  if ((mode & (FALLOC_FL_PUNCH_HOLE | FALLOC_FL_ZERO_RANGE)) && offset < durable.size())
    std::fill_n(durable.data() + offset, std::min(size, durable.size() - offset), '\0');
  file->needs_commit = true;
}

// --- Syncing ------------------------------------------------------------------------------------

int FileSystem::sync_file(int fd, bool is_datasync) {
  const OwnCalls own;
  File* file = file_of(fd);
  if (!file) {
    commit_journal();
    return 0;
  }
  if (errors_.write_back != 0 && belongs_to_volume(fd) && content_of(file->fd) != file->durable) {
    fail_write_back(*file, size_of(file->fd));
  } else {
    file->durable = content_of(file->fd, std::move(file->durable));
    if (std::exchange(file->needs_commit, false) || !is_datasync)
      commit_journal();
    else if (committed_)
      committed_->nodes[stat_of(fd).st_ino].data = file->durable;
  }
  return take_error(fd);
}

int FileSystem::take_error(int fd) {
  const OwnCalls own;
  File* file = file_of(fd);
  const int unseen = file ? std::exchange(file->unseen_error, 0) : 0;
  const auto unreported = unreported_.extract(fd);
  return unreported ? unreported.mapped() : unseen;
}

/// The kernel keeps the size of a cached inode.
void FileSystem::perhaps_fail_in_background(int fd) {
  if (!belongs_to_volume(fd)) return;
  const OwnCalls own;
  File* file = file_of(fd);
  if (!file || content_of(file->fd) == file->durable || !random_.one_in(3)) return;
  file->durable.resize(size_of(file->fd));
  fail_write_back(*file, file->durable.size());
  file->unseen_error = errors_.write_back;
  foreign_errors = std::max(foreign_errors, 1U);
}

/// The file returns to its durable content, with its old or its new size.
void FileSystem::fail_write_back(File& file, std::size_t cached_bytes) {
  std::string& data = file.durable;
  if (random_.one_in(2)) data.resize(cached_bytes);
  check(::pwrite(file.fd, data.data(), data.size(), 0) == static_cast<ssize_t>(data.size()) &&
            ::ftruncate(file.fd, static_cast<off_t>(data.size())) == 0,
        "a file on a brick can be written");
  file.needs_commit = true;
  discarded_at_ = Lane::current().now();
  const struct stat failed = stat_of(file.fd);
  for (const auto& entry : std::filesystem::directory_iterator("/proc/self/fd")) {
    const int fd = std::stoi(entry.path().filename());
    struct stat st{};
    if (::fstat(fd, &st) == 0 && st.st_ino == failed.st_ino && st.st_dev == failed.st_dev)
      unreported_[fd] = errors_.write_back;
  }
}

void FileSystem::before_close(int fd) {
  for (FileSystem* one = first_file_system; one; one = one->next_) one->unreported_.erase(fd);
}

/// A syncfs that fails discards nothing, because no client would learn which files it affected.
int FileSystem::sync_all() {
  if (errors_.write_back != 0) return errors_.write_back;
  if (survived_) return 0;  // the brick is being torn down after a power loss
  if (is_brick_killed) return ECANCELED;
  if (foreign_errors > 0) {
    --foreign_errors;
    return EIO;
  }
  write_back();
  if (this_fiber::exists()) synced_at_ = Lane::current().now();
  return 0;
}

void FileSystem::write_back() {
  const OwnCalls own;
  for (auto& [ino, file] : files_) {
    file.durable = content_of(file.fd, std::move(file.durable));
    file.needs_commit = false;
  }
  commit_journal();
}

// --- Power loss ---------------------------------------------------------------------------------

void FileSystem::expect_power_loss(std::uint64_t changes) {
  const OwnCalls own;
  committed_.emplace();
  commit_journal();
  changes_until_commit_ = changes;
}

void FileSystem::before_metadata_change() {
  const OwnCalls own;
  if (changes_until_commit_ > 0 && --changes_until_commit_ == 0) commit_journal();
}

void FileSystem::commit_journal() {
  if (!committed_) return;
  if (on_commit) on_commit();
  committed_ = snapshot();
}

TreeImage FileSystem::snapshot() {
  const OwnCalls own;
  TreeImage image = TreeImage::of(brick_);
  // In the order of the names, because inode numbers differ from run to run.
  std::map<ino_t, TreeImage::Node> left = std::exchange(image.nodes, {});
  for (const auto& [name, ino] : image.names) {
    auto node = left.extract(ino);
    if (!node) continue;
    if (S_ISREG(node.mapped().st.st_mode)) {
      const File& file = *file_at(brick_ + name);
      node.mapped().data = partly_written(file.durable, content_of(file.fd));
    }
    image.nodes.insert(std::move(node));
  }
  return image;
}

/// Returns the content after the kernel has written back none, all or some of the cached changes.
std::string FileSystem::partly_written(const std::string& durable, const std::string& cached) {
  if (durable == cached || random_.one_in(2)) return durable;
  if (random_.one_in(3)) return cached;
  std::string data = durable;
  if (cached.size() > data.size()) {
    const std::size_t sectors = (cached.size() - data.size()) / sector_bytes;
    data.resize(data.size() + random_.below(sectors + 1) * sector_bytes);
  }
  const std::size_t common = std::min(data.size(), cached.size());
  for (std::size_t at = 0; at < common; at += sector_bytes)
    if (random_.one_in(2)) cached.copy(data.data() + at, std::min(sector_bytes, common - at), at);
  return data;
}

void FileSystem::cut_power() {
  const OwnCalls own;
  if (!committed_) expect_power_loss(0);
  TreeImage image = *std::exchange(committed_, std::nullopt);
  // An overwrite in place needs no commit, so data can also be newer than the metadata.
  for (const auto& [name, ino] : image.names) {
    const auto file = files_.find(ino);
    if (file == files_.end() || file->second.needs_commit) continue;
    std::string& data = image.nodes.at(ino).data;
    data = partly_written(data, content_of(file->second.fd));
  }
  survived_ = std::move(image);
}

void FileSystem::restore_power() {
  const std::optional<TreeImage> image = std::exchange(survived_, std::nullopt);
  check(image.has_value(), "the power was cut before it is restored");
  restore(*image);
}

void FileSystem::restore(const TreeImage& image) {
  const OwnCalls own;
  forget_files();
  committed_.reset();
  image.write_to(brick_);
  std::map<ino_t, ino_t> new_numbers;
  for (const auto& [name, ino] : image.names) {
    const TreeImage::Node& node = image.nodes.at(ino);
    if (!S_ISREG(node.st.st_mode)) continue;
    File& file = *file_at(brick_ + name);
    file.durable = node.data;
    file.needs_commit = false;
    new_numbers[ino] = stat_of(file.fd).st_ino;
  }
  // A checksum file begins with the inode number of its file, which a real disk would have kept.
  for (const auto& [name, ino] : image.names) {
    const std::string& data = image.nodes.at(ino).data;
    ino_t number = 0;
    if (!name.starts_with("/.glusterfs/checksums/") ||
        data.copy(reinterpret_cast<char*>(&number), sizeof number) != sizeof number ||
        !new_numbers.contains(number))
      continue;
    replace_silently(brick_ + name, 0,
                     {reinterpret_cast<const char*>(&new_numbers[number]), sizeof number});
  }
}

}  // namespace ashlar::sim
