// Admits files to .glusterfs/salvage, and evicts them by age and for space.
#include "xlators/storage/posix/salvage/salvage.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "xlators/storage/posix/backend/handle_check.h"
#include "xlators/storage/posix/options.h"

namespace ashlar::posix {
namespace {

constexpr const char* salvage_directory = "salvage";
constexpr std::string_view rolled_back_suffix = "-rolled-back";
/// Of the file system's space, and of its inodes.
constexpr std::uint64_t salvage_percent_max = 5;
/// This bounds the memory of the index.
constexpr std::uint64_t salvage_files_max = 1'000'000;

std::uint64_t capacity_of(const struct statvfs& disk) {
  return disk.f_blocks * disk.f_frsize / 100 * salvage_percent_max;
}

std::string salvage_mark(const Gfid& gfid) { return gfid.text() + ".salvage"; }

bool is_lack_of_space(Errno code) { return code == Errno::nospc || code == Errno::dquot; }

std::optional<Salvage::Entry> parse_salvage_name(std::string_view name) {
  const std::size_t first = name.find('.'), last = name.rfind('.');
  if (first == last) return std::nullopt;
  Salvage::Entry entry{.gfid =
                           Gfid::parse(name.substr(first + 1, last - first - 1)).value_or(Gfid())};
  std::from_chars(name.data(), name.data() + first, entry.removed_s);
  std::from_chars(name.data() + last + 1, name.data() + name.size(), entry.allocated_bytes);
  entry.is_rolled_back = name.ends_with(rolled_back_suffix);
  // A part that could not be parsed gives another name.
  if (entry.path() != fmt::format("{}/{}", salvage_directory, name)) return std::nullopt;
  return entry;
}

}  // namespace

std::string Salvage::Entry::path() const {
  return fmt::format("{}/{}.{}.{}{}", salvage_directory, removed_s, gfid.text(), allocated_bytes,
                     is_rolled_back ? rolled_back_suffix : "");
}

Result<Void> Salvage::load(std::vector<std::string>& spared) {
  TRY(const auto kept, list_directory(salvage_directory, brick_.private_dir()));
  for (const std::string& name : kept)
    if (const std::optional<Entry> entry = parse_salvage_name(name)) add(*entry);
  TRY(const auto unlinked, list_directory(".", brick_.unlink_dir()));
  for (const std::string& name : unlinked) {
    const std::optional<Gfid> gfid = Gfid::parse(name.substr(0, Gfid::text_length));
    if (!gfid || name != salvage_mark(*gfid)) continue;
    if (std::ranges::count(spared, gfid->text()) == 0) {
      TRY_VOID(keep(brick_.unlinked(*gfid), *gfid));
    } else {
      marks_.insert(*gfid);
      spared.push_back(name);
    }
  }
  return Void{};
}

// --- Admission ----------------------------------------------------------------------------------

Result<bool> Salvage::is_worth_keeping(const Node& file, const struct stat& st) const {
  if (period_s_ == 0 || !S_ISREG(st.st_mode)) return false;
  if (!is_linkto(st)) {
    TRY(const bool is_empty, is_empty_file(file, st));
    return !is_empty;
  }
  if (st.st_size == 0) return false;
  // A migration gives the role "x" to the end that it no longer needs.
  const Result<std::string> role = file.get_xattr("trusted.glusterfs.dht.move");
  if (!role && role.error() != Errno::nodata) return std::unexpected(role.error());
  return !role || !role->starts_with('x');
}

Result<Void> Salvage::keep(const Node& file, const Gfid& gfid) {
  struct stat st{};
  const Errno found = file.stat(st);
  if (found != Errno::ok && found != Errno::noent) return fail(found);
  if (found == Errno::noent || st.st_nlink > 1) return Void{};
  TRY(const bool is_wanted, is_worth_keeping(file, st));
  if (!is_wanted) return Void{};
  Result<Void> admitted = admit(file, st, {.removed_s = now_s_(), .gfid = gfid});
  if (admitted || !is_lack_of_space(admitted.error().code)) return admitted;
  log_.warning("salvage has no room for <gfid:{}>, which a repair has removed", gfid.text());
  return Void{};
}

Result<Void> Salvage::keep_rolled_back(const Node& copy, const Gfid& gfid, std::int64_t changed_s) {
  struct stat st{};
  if (const Errno found = copy.stat(st); found != Errno::ok) return fail(found);
  // If the server has booted with a slow clock, its correction must not expire the copy at once.
  return admit(copy, st,
               {.removed_s = std::max(now_s_(), changed_s), .gfid = gfid, .is_rolled_back = true});
}

Result<std::uint64_t> Salvage::capacity_bytes() const {
  TRY(const struct statvfs disk, measure());
  return capacity_of(disk);
}

Result<Void> Salvage::admit(const Node& file, const struct stat& st, Entry entry) {
  const Gfid& gfid = entry.gfid;
  TRY(const struct statvfs disk, measure());
  const std::uint64_t bytes_max = capacity_of(disk);
  std::uint64_t files_max = salvage_files_max;
  if (disk.f_files > 0)
    files_max = std::min<std::uint64_t>(files_max, disk.f_files / (100 / salvage_percent_max));
  entry.allocated_bytes = static_cast<std::uint64_t>(st.st_blocks) * S_BLKSIZE;
  if (entry.allocated_bytes > bytes_max && !entry.is_rolled_back) return fail(Errno::nospc);
  const std::lock_guard lock(mutex_);
  // Two copies of one file get different times, which say which is the later.
  while (entries_.lower_bound({entry.removed_s, gfid, 0}) !=
         entries_.upper_bound({entry.removed_s, gfid, UINT64_MAX}))
    ++entry.removed_s;
  if (::mkdirat(brick_.private_dir(), salvage_directory, 0700) != 0 && errno != EEXIST)
    return fail(last_errno());
  if (::renameat(file.dirfd(), file.name(), brick_.private_dir(), entry.path().c_str()) != 0)
    return fail(last_errno());
  add(entry);
  // Heal may have linked the file just before the rename.
  if (struct stat now{}; node(entry).stat(now) == Errno::ok && now.st_nlink > 1)
    return remove(entry);
  reached("salvage: a brick keeps a file that a repair has removed");
  // A rolled-back fragment has the only copy of its data, so it may use all free space.
  while (bytes_ - rolled_back_bytes_ > bytes_max)
    evict(*std::ranges::find(entries_, false, &Entry::is_rolled_back));
  while (files_ > files_max) evict_oldest();
  return Void{};
}

Result<bool> Salvage::mark(const Node& file, const struct stat& st, const Gfid& gfid) {
  TRY(const bool is_wanted, is_worth_keeping(file, st));
  if (!is_wanted) return false;
  if (::mknodat(brick_.unlink_dir(), salvage_mark(gfid).c_str(), S_IFREG | 0600, 0) != 0 &&
      errno != EEXIST) {
    if (!is_lack_of_space(last_errno())) return fail(last_errno());
    log_.warning("salvage has no room for <gfid:{}>, which a repair removes", gfid.text());
    return false;
  }
  const std::lock_guard lock(marks_mutex_);
  marks_.insert(gfid);
  return true;
}

bool Salvage::collect(const Gfid& gfid) {
  if (const std::lock_guard lock(marks_mutex_); marks_.erase(gfid) == 0) return true;
  if (const Result<Void> kept = keep(brick_.unlinked(gfid), gfid); !kept) {
    log_.error("cannot move <gfid:{}> to salvage: {}; the next start tries again", gfid.text(),
               describe(kept.error()));
    return false;
  }
  ::unlinkat(brick_.unlink_dir(), salvage_mark(gfid).c_str(), 0);  // a start removes leftovers
  return true;
}

// --- Eviction -----------------------------------------------------------------------------------

Result<struct statvfs> Salvage::measure() const {
  struct statvfs disk{};
  if (::fstatvfs(brick_.root(), &disk) != 0) return fail(last_errno());
  return disk;
}

void Salvage::make_room(std::uint64_t wanted_bytes) { evict_for(wanted_bytes, 0); }

void Salvage::make_room(std::uint64_t wanted_bytes, const Settings& settings) {
  evict_for(wanted_bytes + settings.reserve_bytes, settings.reserve_percent);
}

bool Salvage::lacks_room(std::uint64_t wanted_bytes, const Settings& settings) {
  return !shortfall(wanted_bytes + settings.reserve_bytes, settings.reserve_percent).is_zero();
}

/// The margins are for what no request announces: metadata, undo logs, the heal index, the change
/// journal, and other users of the file system.
Salvage::Room Salvage::shortfall(std::uint64_t wanted_bytes, double wanted_percent) {
  constexpr std::uint64_t margin_bytes_min = 32 << 20, margin_inodes = 1024;
  const std::lock_guard lock(freed_mutex_);
  const Result<struct statvfs> disk = measure();
  if (!disk) {
    log_.warning("cannot read the free space: {}", describe(disk.error()));
    return {};
  }
  const std::uint64_t percent = disk->f_blocks * disk->f_frsize / 100;
  const std::uint64_t margin = std::max(percent, margin_bytes_min);
  const std::uint64_t needed =
      wanted_bytes + margin +
      static_cast<std::uint64_t>(wanted_percent * static_cast<double>(percent));
  const std::int64_t now_s = now_s_();
  const std::uint64_t free_bytes =
      freed_bytes_.total(disk->f_bavail * disk->f_frsize, margin / 2, now_s);
  const std::uint64_t free_inodes =
      disk->f_files == 0 ? margin_inodes
                         : freed_inodes_.total(disk->f_favail, margin_inodes / 2, now_s);
  return {.bytes = needed - std::min(needed, free_bytes),
          .inodes = margin_inodes - std::min(margin_inodes, free_inodes)};
}

void Salvage::evict_for(std::uint64_t wanted_bytes, double wanted_percent) {
  if (files_ == 0 || shortfall(wanted_bytes, wanted_percent).is_zero()) return;
  const std::lock_guard lock(mutex_);  // its holder may be freeing enough, so this measures again
  const Room lacking = shortfall(wanted_bytes, wanted_percent);
  if (lacking.is_zero()) return;
  std::unique_lock counts(freed_mutex_);
  const Room shown{.bytes = freed_bytes_.last_shown(), .inodes = freed_inodes_.last_shown()};
  counts.unlock();
  const Room held{.bytes = bytes_, .inodes = files_};
  while (files_ > 0 &&
         (held.bytes - bytes_ < lacking.bytes || held.inodes - files_ < lacking.inodes))
    evict_oldest();
  counts.lock();
  freed_bytes_.add(held.bytes - bytes_, shown.bytes, now_s_());
  freed_inodes_.add(held.inodes - files_, shown.inodes, now_s_());
  counts.unlock();
  // Most file systems show the space at once, and the caller's write would hide that.
  if (shortfall(wanted_bytes, wanted_percent).is_zero()) return;
  if (const Errno committed = brick_.commit_metadata(); committed != Errno::ok)
    log_.warning("cannot commit the removal of files from salvage: {}", describe(committed));
}

void Salvage::expire() {
  for (;;) {
    const std::lock_guard lock(mutex_);
    if (entries_.empty()) return;
    if (period_s_ > 0 && now_s_() - entries_.begin()->removed_s < period_s_) return;
    evict_oldest();
  }
}

void Salvage::evict(Entry entry) {
  const Result<Void> removed = remove(entry);
  if (removed) return;
  log_.error("cannot remove {}/.glusterfs/{}: {}; the next start tries again", brick_.path(),
             entry.path(), describe(removed.error()));
  forget(entry);
}

// --- The index ----------------------------------------------------------------------------------

void Salvage::add(const Entry& entry) {
  const bool is_new = entries_.insert(entry).second;
  invariant(is_new, "a file in salvage replaces no other");
  if (is_new) bytes_ += entry.allocated_bytes;
  if (is_new && entry.is_rolled_back) rolled_back_bytes_ += entry.allocated_bytes;
  files_ = entries_.size();
}

void Salvage::forget(const Entry& entry) {
  if (entries_.erase(entry) == 0) return;
  bytes_ -= entry.allocated_bytes;
  if (entry.is_rolled_back) rolled_back_bytes_ -= entry.allocated_bytes;
  files_ = entries_.size();
}

Result<Void> Salvage::remove(const Entry& entry) {
  if (::unlinkat(brick_.private_dir(), entry.path().c_str(), 0) != 0 && errno != ENOENT)
    return fail(last_errno());
  forget(entry);
  return Void{};
}

std::vector<Salvage::Entry> Salvage::entries(const Gfid& gfid) const {
  const std::lock_guard lock(mutex_);
  std::vector<Entry> found;
  for (const Entry& entry : entries_)
    if (gfid.is_null() || entry.gfid == gfid) found.push_back(entry);
  return found;
}

Result<Void> Salvage::restore(const Entry& entry) {
  if (const Errno made = brick_.make_second_level(entry.gfid); made != Errno::ok) return fail(made);
  const Node handle = brick_.handle(entry.gfid);
  const std::lock_guard lock(mutex_);
  if (::renameat(brick_.private_dir(), entry.path().c_str(), handle.dirfd(), handle.name()) != 0)
    return fail(last_errno());
  forget(entry);
  return Void{};
}

Result<Void> Salvage::purge(const Entry& entry) {
  const std::lock_guard lock(mutex_);
  return remove(entry);
}

}  // namespace ashlar::posix
