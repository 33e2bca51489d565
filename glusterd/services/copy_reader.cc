// Reads heal indices, gfid handles and xattrs as docs/internals/on-disk-format.md describes them.
#include "glusterd/services/copy_reader.h"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <linux/limits.h>
#include <sys/stat.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <cerrno>
#include <chrono>
#include <deque>
#include <memory>
#include <optional>
#include <ranges>
#include <string_view>
#include <utility>
#include <vector>

#include "core/log.h"
#include "core/storage/files.h"
#include "glusterd/pool/longest_pause.h"
#include "glusterd/services/brick_directory.h"
#include "glusterd/services/disk_watch.h"
#include "glusterd/services/recovery/former_brick.h"
#include "glusterd/state/json_text.h"
#include "glusterd/store/file_ops.h"
#include "protocol/bitrot.h"
#include "protocol/recovery/record.h"
#include "protocol/sync_mark.h"

namespace ashlar::glusterd {
namespace {

using Json = nlohmann::json;

/// Returns an empty text if the object lacks the xattr. Blocks.
Result<std::string> read_short_xattr(BrickXattrs xattrs, const std::string& path, KeyName name) {
  std::array<char, 256> value{};
  const ssize_t size = xattrs.get(path, std::string(name.text).c_str(), value.data(), value.size());
  if (size >= 0) return std::string(value.data(), static_cast<std::size_t>(size));
  if (errno == ENODATA || errno == ENOENT) return std::string();
  return fail_errno("getxattr", path);
}

/// The directory of a brick or of its copy. All members but objects_read() block.
class StoredCopy {
 public:
  StoredCopy(std::string root, bool is_down) : root_(std::move(root)), is_down_(is_down) {}

  /// Another thread may call this during answer().
  std::uint64_t objects_read() const { return objects_read_; }

  Result<Json> answer(const Json& args) {
    const std::string question = text_in(args, "question");
    if (question == copy_question::contents) return contents(args);
    if (question == copy_question::former) return former_use();
    const Result<BrickXattrs> xattrs = BrickXattrs::of_root(root_);
    std::string obstacle = missing_privileges(root_);
    if (!xattrs && is_of_unknown_form(xattrs.error())) obstacle = xattrs.error().detail;
    if (!obstacle.empty()) {
      Json answer = answer_with(CopyState::unreachable);
      answer["obstacle"] = obstacle;
      return answer;
    }
    if (!xattrs) return answer_with(CopyState::lost);
    xattrs_ = *xattrs;
    if (xattrs_.get(root_, "trusted.gfid", nullptr, 0) < 0) {
      const bool is_blank = errno == ENODATA && !has_volume_id(root_);
      return answer_with(is_blank ? CopyState::blank : CopyState::lost);
    }
    Json answer = answer_with(CopyState::present);
    if (question == copy_question::state) {
      answer["is_unverified"] = is_unverified_brick(root_, is_down_);
      TRY(answer["heal_stamp"],
          read_short_xattr(xattrs_, root_ + "/.glusterfs/indices", heal_stamp::key));
      if (flag_in(args, "has_checksums")) {
        TRY(answer["corrupted"], corrupted_files());
      }
    } else if (question == copy_question::checkpoint && is_down_) {
      TRY(answer["is_unsynced"], has_failed_write_back());
    } else if (question == copy_question::index) {
      TRY(answer["gfids"], index_after(text_in(args, "after")));
    } else if (question == copy_question::deleted) {
      TRY(answer["gfids"], deleted_files());
    }
    const std::vector<Json> names = list_in(args, "names");
    for (const Json& text : list_in(args, "gfids")) {
      TRY(const Gfid gfid, value_of_json<Gfid>(text, "gfid"));
      ++objects_read_;
      if (question == copy_question::paths) {
        answer["paths"].push_back(path_of(gfid));
        continue;
      }
      Result<Json> counters = counters_of(gfid, names, flag_in(args, "are_deleted"));
      if (!counters && counters.error() != Errno::noent && counters.error() != Errno::notdir)
        return counters;
      TRY(const bool is_damaged, counters ? is_damaged_fragment(gfid) : false);
      if (is_damaged) answer["damaged"].push_back(text);
      answer["objects"].push_back(std::move(counters).value_or(nullptr));
    }
    return answer;
  }

 private:
  using Components = std::deque<std::string>;

  std::string deleted_directory() const { return root_ + "/.glusterfs/unlink/"; }
  std::string handle_of(const Gfid& gfid) const {
    return fmt::format("{}/.glusterfs/{:02x}/{:02x}/{}", root_, gfid.bytes[0], gfid.bytes[1],
                       gfid.text());
  }

  Result<Json> contents(const Json& args) const {
    TRY(DirectoryContents found, read_directory_contents(root_));
    if (args.contains("among")) {
      TRY(const auto among, value_of_json<std::set<std::string>>(args["among"], "names"));
      std::erase_if(found.names, [&](const std::string& name) { return !among.contains(name); });
    }
    found.names.resize(std::min(found.names.size(), copy_question::contents_page));
    Json answer = answer_with(CopyState::present);
    answer.update(
        {{"volume_id", read_volume_id(root_).text()},
         {"names", found.names},
         {"has_gfids", found.has_gfids},
         {"has_user_form", read_xattr_form(root_).value_or(std::nullopt) == XattrForm::user},
         {"lacks_sys_admin", !may_use_trusted_xattrs()}});
    return answer;
  }

  Result<Json> former_use() {
    TRY(const FormerBrick brick, survey_former_brick(root_, objects_read_));
    Json answer = answer_with(CopyState::present);
    answer.update({{"is_drained", brick.is_drained},
                   {"has_fragments", brick.has_fragments},
                   {"range", brick.range},
                   {"names", brick.names},
                   {"files", brick.files}});
    return answer;
  }

  /// Syncs what a killed brick has left in the page cache. The kernel would not repeat an error to
  /// the brick's next process, so this stores it in the recovery record.
  Result<bool> has_failed_write_back() const {
    const std::string file = root_ + "/.glusterfs/indices/" + RecoveryRecord::file_name;
    std::optional<RecoveryRecord> record = read_recovery_record(xattrs_, AT_FDCWD, file.c_str());
    if (!record || record->is_stopped || ashlar::sync_file_system(root_) == Errno::ok) return false;
    record->is_unverified = true;
    record->mount.clear();  // as after a power loss, so that the brick draws a new token
    const Errno stored = overwrite_sector(file, record->encode(), SyncPolicy::none);
    if (stored != Errno::ok) return fail(stored, "glusterd", "cannot write " + file);
    return true;
  }

  Result<std::set<std::string>> corrupted_files() const {
    TRY(const std::string text, read_if_there(root_ + "/.glusterfs/checksums/scrub"));
    std::set<std::string> gfids;
    // Only the lines of the damage list decode.
    for (const auto line : std::views::split(text, '\n'))
      for (const auto& [gfid, blocks] : bitrot::decode_damage({line.begin(), line.end()}))
        gfids.insert(gfid.text());
    return gfids;
  }

  Result<bool> is_damaged_fragment(const Gfid& gfid) const {
    TRY(const std::string bytes,
        read_short_xattr(xattrs_, handle_of(gfid), disperse_keys::sync_mark));
    const SyncMark mark = bytes.empty() ? SyncMark{} : SyncMark::decode(bytes);
    return mark.has_failed || mark.is_unreadable;
  }

  Result<std::vector<std::string>> index_after(const std::string& after) const {
    std::set<std::string> gfids;
    for (const char* index : {"xattrop", "dirty"}) {
      TRY(std::vector<std::string> names, list_directory(root_ + "/.glusterfs/indices/" + index));
      for (std::string& name : names) {
        if (name > after && Gfid::parse(name)) gfids.insert(std::move(name));
        if (gfids.size() > copy_question::index_page) gfids.erase(std::prev(gfids.end()));
      }
    }
    return std::vector<std::string>(gfids.begin(), gfids.end());
  }

  /// Omits the retired sources of migrations, which have the mode of a linkto file and no data.
  Result<std::vector<std::string>> deleted_files() const {
    const std::string directory = deleted_directory();
    TRY(std::vector<std::string> names, list_directory(directory));
    std::erase_if(names, [&](const std::string& name) {
      if (!Gfid::parse(name)) return true;  // the brick keeps some of its own state here
      struct stat status{};
      if (::lstat((directory + name).c_str(), &status) != 0) return errno == ENOENT;
      return (status.st_mode & ALLPERMS) == S_ISVTX;
    });
    if (names.size() > copy_question::index_page) names.resize(copy_question::index_page);
    return names;
  }

  /// Follows the handles up to the root. The kernel would stop after 40 symbolic links.
  Result<Components> path_of_directory(Gfid gfid) const {
    constexpr std::size_t depth_max = 1 << 16, parent_at = std::string_view("../../00/00/").size();
    Components names;
    while (!gfid.is_root()) {
      const std::string handle = handle_of(gfid);
      std::string target(PATH_MAX, '\0');
      const ssize_t size = ::readlink(handle.c_str(), target.data(), target.size());
      if (size < 0) return fail_errno("readlink", handle);
      target.resize(static_cast<std::size_t>(size));
      const std::size_t name_at = parent_at + Gfid::text_length + 1;
      const std::optional<Gfid> parent =
          target.size() > name_at ? Gfid::parse(target.substr(parent_at, Gfid::text_length))
                                  : std::nullopt;
      if (!parent || names.size() == depth_max) return fail(Errno::noent, "glusterd", handle);
      names.push_front(target.substr(name_at));
      gfid = *parent;
    }
    return names;
  }

  Result<Descriptor> open_directory(const Gfid& gfid) const {
    TRY(Components names, path_of_directory(gfid));
    names.push_front(root_);
    Descriptor at;
    for (const std::string& name : names) {
      const int next =
          ::openat(at ? at.get() : AT_FDCWD, name.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC);
      if (next < 0) return fail_errno("open", handle_of(gfid));
      at = Descriptor(next);
    }
    return at;
  }

  /// The handle of a directory is a symbolic link to it; that of any other object is a hard link.
  Result<bool> is_directory_handle(const Gfid& gfid) const {
    if (gfid.is_root()) return true;
    const std::string handle = handle_of(gfid);
    struct stat status{};
    if (::lstat(handle.c_str(), &status) != 0) return fail_errno("lstat", handle);
    return S_ISLNK(status.st_mode) && status.st_nlink == 1;
  }

  /// Replicate's xattrs have three big-endian counters of 32 bits, and disperse's have 64 bits.
  Result<Json> counters_of(const Gfid& gfid, const std::vector<Json>& names,
                           bool is_deleted) const {
    const std::string handle = is_deleted ? deleted_directory() + gfid.text() : handle_of(gfid);
    TRY(const bool is_directory, is_deleted ? false : is_directory_handle(gfid));
    Descriptor directory;
    if (is_directory) {
      TRY(directory, open_directory(gfid));
    }
    Json all = Json::array();
    for (const Json& text : names) {
      TRY(const std::string name, value_of_json<std::string>(text, "xattr"));
      std::array<unsigned char, 64> value{};
      const ssize_t size =
          is_directory ? xattrs_.get(directory.get(), name.c_str(), value.data(), value.size())
                       : xattrs_.get(handle, name.c_str(), value.data(), value.size());
      if (size < 0 && errno != ENODATA) return fail_errno("getxattr", handle);
      const std::size_t width = size == 12 ? 4 : 8;
      std::array<std::uint64_t, 3> counters{};
      for (std::size_t i = 0; std::cmp_less(i, size) && i / width < counters.size(); ++i)
        counters[i / width] = counters[i / width] << 8 | value[i];
      all.push_back(counters);
    }
    return all;
  }

  /// Returns "PARENT-GFID/NAME" for one name of a file, or an empty text.
  std::string back_reference_of(const Gfid& gfid) const {
    const std::string handle = handle_of(gfid);
    for (const std::string& name : xattrs_.list(handle).value_or(std::vector<std::string>())) {
      if (!name.starts_with("trusted.gfid2path.")) continue;
      std::string value(PATH_MAX, '\0');
      const ssize_t size = xattrs_.get(handle, name.c_str(), value.data(), value.size());
      return value.substr(0, size < 0 ? 0 : static_cast<std::size_t>(size));
    }
    return "";
  }

  std::string path_of(const Gfid& gfid) const {
    const bool is_directory = is_directory_handle(gfid).value_or(false);
    const std::string reference = is_directory ? "" : back_reference_of(gfid);
    const std::optional<Gfid> directory =
        is_directory ? gfid : Gfid::parse(reference.substr(0, Gfid::text_length));
    Result<Components> names = directory ? path_of_directory(*directory) : fail(Errno::noent);
    if (!names) return "";
    if (reference.size() > Gfid::text_length)
      names->push_back(reference.substr(Gfid::text_length + 1));
    return fmt::format("/{}", fmt::join(*names, "/"));
  }

  const std::string root_;
  const bool is_down_;
  BrickXattrs xattrs_{XattrForm::trusted};  ///< answer() sets it before any use.
  std::atomic<std::uint64_t> objects_read_ = 0;
};

}  // namespace

Json answer_with(CopyState state) { return {{"state", static_cast<int>(state)}}; }

CopyState state_in(const Json& answer) {
  const std::uint64_t state = number_in(answer, "state");
  return state > static_cast<std::uint64_t>(CopyState::lost) ? CopyState::unreachable
                                                             : static_cast<CopyState>(state);
}

Json CopyReader::read(const std::string& directory, const Json& args, bool is_down) {
  constexpr const char* is_hung = "its disk does not respond";
  const auto failed = [](const std::string& reason) {
    Json answer = answer_with(CopyState::lost);
    answer["failure"] = reason;
    return answer;
  };
  if (nursery_.is_closing()) return answer_with(CopyState::unreachable);
  if (hung_.contains(directory)) return failed(is_hung);
  const auto copy = std::make_shared<StoredCopy>(directory, is_down);
  const auto result = std::make_shared<std::optional<Result<Json>>>();
  nursery_.spawn([this, directory, args, copy, result] {
    result->emplace(offload([&] { return copy->answer(args); }));
    hung_.erase(directory);
    answered_.notify_all();
  });
  // The wait has many steps, so that a pause of glusterd itself counts as only one of them.
  constexpr std::chrono::seconds step(1);
  for (Nanos idle{0}; !*result && idle < longest_pause;) {
    const std::uint64_t before = copy->objects_read();
    if (answered_.wait_until([&] { return result->has_value(); }, Lane::current().now() + step) ==
        Wake::canceled)
      return answer_with(CopyState::unreachable);
    idle = copy->objects_read() == before ? idle + step : Nanos(0);
  }
  if (*result && **result) return std::move(***result);
  if (!*result) hung_.insert(directory);
  const std::string reason = *result ? describe((*result)->error()) : is_hung;
  Log("management").warning("cannot read the state of {}: {}", directory, reason);
  return failed(reason);
}

}  // namespace ashlar::glusterd
