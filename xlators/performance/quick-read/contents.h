// The cache of small files in performance/quick-read.
#pragma once

#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string_view>

#include "core/fops.h"

namespace ashlar {

class Contents;
class KnownFile;

/// All bytes of a file, with the attributes that they belong to.
struct Content {
  IoBuf bytes;
  Iatt stat;
  Nanos confirmed{0};      ///< When the content was last known to be current.
  bool is_stable = false;  ///< It was old enough when read that any later write changes the times.
  std::int64_t clock_offset_s = 0;        ///< Query::clock_offset_s when it was read.
  std::list<KnownFile*>::iterator place;  ///< In Contents' list.
};

/// The cached state of one file.
class KnownFile final : public Slot {
 public:
  explicit KnownFile(Contents& owner) : owner_(owner) {}
  ~KnownFile() override;

  /// Null if the content is not cached.
  const Content* content() const { return content_.get(); }
  /// Last seen size in bytes.
  std::optional<std::uint64_t> size() const { return size_; }
  /// True if this client has changed the file since its content was last cached. A lookup by name
  /// may pass that change in a translator below; only one that has the inode is ordered after it.
  bool is_changed_here() const { return is_changed_here_; }

  bool is_fetching = false;  ///< A read is fetching the content; other reads do not wait for it.
  bool is_withheld = false;  ///< The bricks returned no content, so reads do not ask again.

 private:
  friend class Contents;

  Contents& owner_;
  std::unique_ptr<Content> content_;
  std::optional<std::uint64_t> size_;
  FileTime newest_ctime_;
  std::uint64_t changed_ = 0;  ///< Number of the last change, see Contents.
  std::uint32_t changing_ = 0;
  bool is_changed_here_ = false;
};

/// The state of the cache at the start of a request for content or attributes.
struct Query {
  Nanos asked{0};            ///< Lane time.
  FileTime wall;             ///< Wall-clock time.
  std::uint64_t change = 0;  ///< Contents::last_change().
  bool names_inode = false;  ///< See KnownFile::is_changed_here.

  /// Stays the same unless the wall clock is set.
  std::int64_t clock_offset_s() const {
    return wall.sec - std::chrono::duration_cast<std::chrono::seconds>(asked).count();
  }
};

/// The contents of all files; the least recently read is evicted first. Changes are numbered, so
/// that a reply that was in flight during a change can be recognized and discarded.
class Contents {
 public:
  /// A write that follows a file's last change by this much gets a different timestamp, despite
  /// clock differences between clients and the granularity of a brick's clock.
  static constexpr std::int64_t stable_after_s = 2;

  struct Limits {
    std::uint64_t bytes = 0;       ///< The total of all contents, in whole pages.
    std::uint64_t file_bytes = 0;  ///< Larger files are not kept.
    Nanos timeout{0};              ///< How long a content is used without revalidation.
  };
  explicit Contents(const Limits& limits) : limits_(limits) {}

  void set_limits(const Limits& limits);
  const Limits& limits() const { return limits_; }
  std::size_t files() const { return recent_.size(); }
  std::uint64_t bytes() const { return bytes_; }
  std::uint64_t last_change() const { return changes_; }

  bool may_be_kept(std::uint64_t size) const { return size <= limits_.file_bytes; }
  /// The content may be given to a reader.
  bool is_fresh(const KnownFile& file, Nanos now) const;
  /// Whether unchanged attributes are enough to revalidate the content.
  bool can_be_confirmed(const KnownFile& file) const {
    return file.content_ && file.content_->is_stable;
  }
  /// Moves the content to the most recently used end of the list.
  void record_read(const Content& content) {
    recent_.splice(recent_.end(), recent_, content.place);
  }

  /// Confirms or drops the content according to the attributes in a reply.
  void observe(KnownFile& file, const Iatt& stat, const Query& query);
  /// Caches the content in a reply, unless it is incomplete or may be outdated.
  void keep(KnownFile& file, const Iatt& stat, std::string_view bytes, const Query& query);
  void drop(KnownFile& file);

  /// Bracket a change by this client. Content that is requested before the end is not cached.
  void change_began(KnownFile& file);
  void change_ended(KnownFile& file);
  /// Records a change to the file, or to an unknown file if `file` is null.
  void changed(KnownFile* file);
  /// Requires every content to be revalidated before its next use.
  void expire_all(Nanos now) { valid_since_ = now; }

 private:
  friend class KnownFile;
  bool may_be_outdated(const KnownFile& file, const Iatt& stat, const Query& query) const;
  void trim();

  Limits limits_;
  std::list<KnownFile*> recent_;  ///< The files that have a content, in LRU order.
  std::uint64_t bytes_ = 0;
  std::uint64_t changes_ = 0;
  /// Last change of a file whose KnownFile is gone.
  std::uint64_t lost_change_ = 0;
  Nanos valid_since_{Nanos::min()};
};

}  // namespace ashlar
