// Admission, validation and LRU eviction of cached file contents.
#include "contents.h"

#include <cstdlib>

namespace ashlar {
namespace {

/// The memory charged for a content: its pages, plus an estimate of the bookkeeping.
std::uint64_t cost_of(const Content& content) {
  constexpr std::uint64_t page = 4096, beside = 512;
  return (content.bytes.size() + page - 1) / page * page + beside;
}

bool is_same_version(const Iatt& a, const Iatt& b) {
  return a.size == b.size && a.mtime == b.mtime && a.ctime == b.ctime;
}

}  // namespace

KnownFile::~KnownFile() {
  owner_.drop(*this);
  // Remember the file's last change, so that a reply still in flight is not cached.
  if (is_changed_here_)
    owner_.changed(nullptr);
  else
    owner_.lost_change_ = std::max(owner_.lost_change_, changed_);
}

void Contents::set_limits(const Limits& limits) {
  limits_ = limits;
  for (auto next = recent_.begin(); next != recent_.end();) {
    KnownFile& file = **next++;
    if (!may_be_kept(file.content_->bytes.size())) drop(file);
  }
  trim();
}

bool Contents::is_fresh(const KnownFile& file, Nanos now) const {
  const Content* content = file.content();
  return content && now - content->confirmed < limits_.timeout && content->confirmed > valid_since_;
}

void Contents::observe(KnownFile& file, const Iatt& stat, const Query& query) {
  if (!stat.is_valid()) return;
  file.size_ = stat.size;
  file.newest_ctime_ = std::max(file.newest_ctime_, stat.ctime);
  Content* content = file.content_.get();
  if (!content) return;
  // A file's times never go back, so a write does not change them while the clocks are set back.
  const bool is_clock_set =
      std::abs(query.clock_offset_s() - content->clock_offset_s) > stable_after_s;
  if (is_clock_set || !is_same_version(stat, content->stat))
    drop(file);
  else if (content->is_stable)
    content->confirmed = std::max(content->confirmed, query.asked);
}

bool Contents::may_be_outdated(const KnownFile& file, const Iatt& stat, const Query& query) const {
  return file.changing_ > 0 || file.changed_ > query.change || lost_change_ > query.change ||
         (file.is_changed_here_ && !query.names_inode) || stat.ctime < file.newest_ctime_;
}

void Contents::keep(KnownFile& file, const Iatt& stat, std::string_view bytes, const Query& query) {
  if (bytes.size() != stat.size || !stat.is_regular() || !may_be_kept(stat.size)) return;
  if (may_be_outdated(file, stat, query)) return;
  drop(file);
  file.is_changed_here_ = false;
  file.is_withheld = false;
  file.content_ = std::make_unique<Content>(
      Content{.bytes = IoBuf::copy_of(bytes),
              .stat = stat,
              .confirmed = query.asked,
              .is_stable = stat.ctime.sec + stable_after_s < query.wall.sec,
              .clock_offset_s = query.clock_offset_s(),
              .place = recent_.insert(recent_.end(), &file)});
  bytes_ += cost_of(*file.content_);
  trim();
}

void Contents::drop(KnownFile& file) {
  if (!file.content_) return;
  bytes_ -= cost_of(*file.content_);
  recent_.erase(file.content_->place);
  file.content_.reset();
}

void Contents::change_began(KnownFile& file) {
  ++file.changing_;
  file.is_changed_here_ = true;
  changed(&file);
}

void Contents::change_ended(KnownFile& file) {
  --file.changing_;
  changed(&file);
}

void Contents::changed(KnownFile* file) {
  ++changes_;
  if (!file) {
    lost_change_ = changes_;
    return;
  }
  file->changed_ = changes_;
  drop(*file);
}

void Contents::trim() {
  while (bytes_ > limits_.bytes && !recent_.empty()) drop(*recent_.front());
}

}  // namespace ashlar
