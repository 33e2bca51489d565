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
  Nanos confirmed{0};       ///< It was the file's content then.
  bool is_stable = false;  ///< So old when it was read that any later write shows in the times.
  std::list<KnownFile*>::iterator place;  ///< In Contents' list.
};

/// What is known of one file.
class KnownFile final : public Slot {
 public:
  explicit KnownFile(Contents& owner) : owner_(owner) {}
  ~KnownFile() override;

  /// Null: not here.
  const Content* content() const { return content_.get(); }
  /// Last seen size in bytes.
  std::optional<std::uint64_t> size() const { return size_; }
  /// The latest change time that the bricks have reported.
  const FileTime& newest_ctime() const { return newest_ctime_; }
  /// Since the last content came, this mount has changed the file, and a lookup by name may have
  /// overtaken the change in an xlator below: only one that names the inode is ordered after it.
  bool is_changed_here() const { return is_changed_here_; }

  bool is_fetching = false;  ///< A read looks for the content; others do not wait for it.
  bool is_withheld = false;  ///< The bricks do not give it, small as it is; reads do not ask.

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

/// A request for content or attributes, as of its start.
struct Query {
  Nanos asked{0};            ///< Lane time.
  FileTime wall;             ///< Wall-clock time.
  std::uint64_t change = 0;  ///< Contents::last_change().
  bool names_inode = false;  ///< See KnownFile::is_changed_here.
};

/// The contents of all files, least recently read dropped first. Changes are numbered, so that an
/// answer that was under way while the file changed is told from a later one.
class Contents {
 public:
  /// A write this much later than the change that a file shows carries another time stamp,
  /// whatever the difference of two clients' clocks, or the tick of a brick's clock.
  static constexpr std::int64_t stable_after_s = 2;

  struct Limits {
    std::uint64_t bytes = 0;       ///< Of all contents, in whole pages.
    std::uint64_t file_bytes = 0;  ///< Larger files are not kept.
    Nanos timeout{0};              ///< For which a content is believed without asking.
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
  /// The content, now old, becomes fresh when the attributes are still the same.
  bool can_be_confirmed(const KnownFile& file) const {
    return file.content_ && file.content_->is_stable;
  }
  /// A reader gets the content.
  void record_read(const Content& content) { recent_.splice(recent_.end(), recent_, content.place); }

  /// Attributes came: confirms the content, or drops it.
  void observe(KnownFile& file, const Iatt& stat, const Query& query);
  /// Content came with its attributes: keeps it, unless it is not whole or may be overtaken.
  void keep(KnownFile& file, const Iatt& stat, std::string_view bytes, const Query& query);
  void drop(KnownFile& file);

  /// A change by this mount begins or ends; content that is asked for before it ends is not kept.
  void change_began(KnownFile& file);
  void change_ended(KnownFile& file);
  /// Somebody has changed the file, or any file that is not known here.
  void changed(KnownFile* file);
  /// Nothing that was confirmed until now is believed any more.
  void expire_all(Nanos now) { valid_since_ = now; }

 private:
  friend class KnownFile;
  bool may_be_outdated(const KnownFile& file, const Iatt& stat, const Query& query) const;
  void trim();

  Limits limits_;
  std::list<KnownFile*> recent_;  ///< Those with content.
  std::uint64_t bytes_ = 0;
  std::uint64_t changes_ = 0;
  /// Last change of a file whose KnownFile is gone.
  std::uint64_t lost_change_ = 0;
  Nanos valid_since_{Nanos::min()};
};

}  // namespace ashlar
