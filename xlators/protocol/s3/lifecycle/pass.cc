// A listing only finds the candidates. Each deletion is decided under the key's lock, from a new
// lookup of the file and of the rules.
#include "xlators/protocol/s3/lifecycle/pass.h"

#include <algorithm>

#include "core/text/name_text.h"
#include "protocol/names/replace_condition.h"
#include "xlators/protocol/s3/errors.h"
#include "xlators/protocol/s3/listing/history_walk.h"
#include "xlators/protocol/s3/model/tags.h"
#include "xlators/protocol/s3/store/clocks.h"
#include "xlators/protocol/s3/store/settings_file.h"
#include "xlators/protocol/s3/store/upload.h"
#include "xlators/protocol/s3/versions/locked_key.h"

namespace ashlar::s3 {
namespace {

bool is_due(const Bucket& bucket, const std::optional<Expiry>& expiry) {
  return expiry && expiry->due_s <= bucket.files().lane().wall_time().sec;
}

/// Removes the due versions and markers of one key.
class KeyExpiry {
 public:
  /// Other requests for the key wait during so many deletions at most.
  static constexpr std::size_t deletions_max = 1000;

  /// deletions  counts those of all attempts under one lock
  KeyExpiry(LockedKey& locked, RuleDay day, std::size_t& deletions)
      : locked_(locked),
        bucket_(locked.bucket()),
        rules_(*bucket_.settings().lifecycle),
        versions_(locked.history().versions()),
        day_(day),
        deletions_(deletions) {}

  /// It works upwards from the oldest entry, so a removal changes no index that is still to come.
  Result<Void> run() {
    TRY_VOID(expire_current());
    const auto is_old = [](const Version& one) { return !one.is_marker && !one.is_current(); };
    auto old_count = static_cast<std::size_t>(std::ranges::count_if(versions_, is_old));
    for (std::size_t end = versions_.size(); end > 0 && deletions_ < deletions_max; --end) {
      if (end > versions_.size()) continue;  // an implied marker has gone with the last version
      const Version& version = versions_[end - 1];
      if (is_old(version))
        TRY_VOID(expire_old(version, --old_count));
      else if (version.is_marker && end == versions_.size())
        TRY_VOID(expire_marker(version, old_count > 0 || versions_.front().is_current()));
    }
    return Void{};
  }

 private:
  Result<Void> expire_current() {
    const Version* current = locked_.history().current();
    if (current == nullptr) return Void{};
    TRY(const Object object, locked_.look_up(*current));
    const Iatt& stat = object.node.stat;
    const Fields tags = tags_from_xattr(object.node.xattrs.get_bytes(xattrs::tags));
    const RuleSubject subject{locked_.key().text(), stat.size, &tags};
    std::int64_t dated_s = std::max(stat.mtime, stat.ctime).sec;
    const bool is_from_mount = object.metadata == ObjectMetadata::derived(stat);
    if (is_from_mount && is_due(bucket_, rules_.of_current(subject, dated_s, day_))) {
      TRY(const std::int64_t changed_s, last_change_on_bricks(bucket_.files(), object.node.inode));
      dated_s = std::max(dated_s, changed_s);
    }
    if (const auto of_all = rules_.of_all_versions(subject, dated_s, day_); is_due(bucket_, of_all))
      return expire_all(*of_all);
    const std::optional<Expiry> expiry = rules_.of_current(subject, dated_s, day_);
    if (!is_due(bucket_, expiry)) return Void{};
    TRY_VOID(prepare(*expiry));
    if (bucket_.settings().has_versions())
      TRY_VOID(locked_.add_marker());
    else
      TRY_VOID(locked_.remove(*current));
    ++deletions_;
    return Void{};
  }

  /// The current version goes last, so that an interruption brings no old one back.
  Result<Void> expire_all(const Expiry& expiry) {
    for (std::size_t left = versions_.size(); left > 0 && deletions_ < deletions_max; --left)
      TRY_VOID(remove_if_due(versions_.back(), expiry));
    return Void{};
  }

  Result<Void> expire_old(const Version& version, std::size_t newer_count) {
    RuleSubject subject{locked_.key().text(), version.stat.size};
    const std::int64_t since_s = version.since_ns / second_ns;
    if (!is_due(bucket_, rules_.of_old(subject, since_s, newer_count, day_))) return Void{};
    TRY(const Object object, locked_.look_up(version));
    // A locked version stays, but must not keep the newer ones from expiring.
    if (!bucket_.lock_of(object).check_removal(bucket_.files().lane().wall_time(), false))
      return Void{};
    const Fields tags = tags_from_xattr(object.node.xattrs.get_bytes(xattrs::tags));
    subject.tags = &tags;
    return remove_if_due(version, rules_.of_old(subject, since_s, newer_count, day_));
  }

  Result<Void> expire_marker(const Version& marker, bool has_versions) {
    return remove_if_due(marker, rules_.of_marker(locked_.key().text(), marker.order_ns / second_ns,
                                                  versions_.size() == 1, has_versions, day_));
  }

  Result<Void> remove_if_due(const Version& version, const std::optional<Expiry>& expiry) {
    if (!is_due(bucket_, expiry)) return Void{};
    TRY_VOID(prepare(*expiry));
    TRY_VOID(locked_.remove(version));
    ++deletions_;
    return Void{};
  }

  /// errors  replace_condition::refusal: the settings have changed, so everything is decided again
  Result<Void> prepare(const Expiry& expiry) {
    TRY_VOID(locked_.begin_change());
    TRY_VOID(locked_.rely_on_time(expiry.due_s));
    TRY(const Bucket present, reload_settings(bucket_));
    if (&present.settings() != &bucket_.settings()) return replace_condition::refusal("s3");
    return Void{};
  }

  LockedKey& locked_;
  const Bucket& bucket_;
  const Lifecycle& rules_;
  const std::deque<Version>& versions_;
  const RuleDay day_;
  std::size_t& deletions_;
};

class Pass {
 public:
  Pass(const Bucket& bucket, DirectoryReader& reader, RuleDay day, std::uint64_t& deletions)
      : bucket_(bucket),
        rules_(*bucket.settings().lifecycle),
        reader_(reader),
        day_(day),
        deletions_(deletions) {}

  Result<Void> run() {
    for (const std::string& prefix : rules_.prefixes_to_walk()) TRY_VOID(walk(prefix));
    TRY_VOID(abort_due_uploads());
    return outcome_;
  }

 private:
  Result<Void> walk(const std::string& prefix) {
    ListQuery query{.prefix = prefix, .began = bucket_.files().lane().wall_time()};
    for (;;) {
      TRY(const ListPage page, list_keys(bucket_, reader_, query));
      for (const ListItem& item : page.items) {
        if (this_fiber::stopping()) return fail(Errno::canceled, "s3");
        const Result<Key> key = Key::parse(item.key);
        if (key && !key->is_directory() && may_be_due(item)) record(item.key, expire_key(*key));
      }
      if (!page.is_truncated) return Void{};
      query.marker = page.items.back().key;
    }
  }

  /// Neither the file's tags nor its ctime can make it due earlier than this assumes.
  bool may_be_due(const ListItem& item) const {
    return item.has_history || is_due(bucket_, rules_.of_current({item.key, item.object->size},
                                                                 item.object->mtime.sec, day_));
  }

  Result<Void> expire_key(const Key& key) {
    for (;;) {
      std::size_t count = 0;
      Result<Void> outcome = LockedKey::with(bucket_, key, [&](LockedKey& locked) -> Result<Void> {
        if (!locked.bucket().settings().lifecycle) return Void{};
        return KeyExpiry(locked, day_, count).run();
      });
      deletions_ += count;
      if (count > 0) bucket_.prune(key.parents());
      if (!outcome || count < KeyExpiry::deletions_max) return outcome;
    }
  }

  std::optional<Expiry> expiry_of(const Bucket& bucket, const UploadDescription& upload) const {
    const std::optional<Lifecycle>& rules = bucket.settings().lifecycle;
    return rules ? rules->of_upload(upload.key, upload.initiated_s, day_) : std::nullopt;
  }

  Result<Void> abort_due_uploads() {
    const auto aborts = [](const LifecycleRule& rule) { return rule.upload_days.has_value(); };
    if (std::ranges::none_of(rules_.rules, aborts)) return Void{};
    const auto abort_if_due = [&](const Upload& upload) -> Result<Void> {
      TRY(const Bucket present, reload_settings(upload.bucket()));
      const std::optional<Expiry> expiry = expiry_of(present, upload.description());
      if (!is_due(present, expiry)) return Void{};
      TRY_VOID(confirm_time(present.files(), expiry->due_s));
      TRY_VOID(upload.remove());
      ++deletions_;
      return Void{};
    };
    TRY(const std::vector<ListedUpload> uploads, list_uploads(bucket_));
    for (const auto& [id, description] : uploads)
      if (is_due(bucket_, expiry_of(bucket_, description)))
        record(description.key, Upload::with(bucket_, id, description.key, abort_if_due));
    return Void{};
  }

  /// A refusal, for example for lack of permission, would recur, so the pass still counts.
  void record(std::string_view key, const Result<Void>& outcome) {
    constexpr std::size_t logged_max = 10;
    if (outcome || code_of(outcome.error()).status == 404) return;
    if (++skipped_ <= logged_max)
      bucket_.files().log().warning("the lifecycle rules of the bucket {} skip {}: {}",
                                    bucket_.name(), name_text::for_terminal(key),
                                    describe(outcome.error()));
    if (outcome_ && code_of(outcome.error()).status >= 500) outcome_ = outcome;
  }

  const Bucket& bucket_;
  const Lifecycle& rules_;
  DirectoryReader& reader_;
  const RuleDay day_;
  std::uint64_t& deletions_;
  std::size_t skipped_ = 0;
  Result<Void> outcome_ = Void{};
};

}  // namespace

Result<Void> apply_lifecycle(const Bucket& bucket, DirectoryReader& reader, RuleDay day,
                             std::uint64_t& deletions) {
  return Pass(bucket, reader, day, deletions).run();
}

}  // namespace ashlar::s3
