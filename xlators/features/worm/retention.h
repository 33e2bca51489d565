// The retention of single files (features.worm-file-level). See docs/guide/worm.md.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "core/xlator.h"

namespace ashlar::worm {

struct RetentionPolicy {
  std::int64_t auto_commit_s = 0;  ///< A file is committed after this time without a change.
  std::int64_t period_s = 0;
  bool is_enterprise = false;  ///< A retention can only be extended.
  bool allows_removal = true;  ///< Of committed files whose retention has ended.
};

/// Decides about changes of the files that were created while the option was on. Such a file is
/// writable until it is committed. From then on its data and names cannot change, and it cannot be
/// removed until its retention ends. The state is in GlusterFS's xattrs, and is brought up to date
/// by the next attempt to change the file. All functions suspend and cost a lookup on the brick.
class Retention {
 public:
  /// `self` sends the requests to its child.
  /// `committed` is called for each file that is committed, which changes its times.
  Retention(Xlator& self, RetentionPolicy policy, std::function<void(const Gfid&)> committed)
      : self_(self), policy_(policy), committed_(std::move(committed)) {}

  /// Whether the xattr holds the state, which only internal callers may change.
  static bool is_own_xattr(std::string_view name);
  /// Adds the xattrs of a new file to the xdata of its create.
  void mark_new(const Call& call, Dict& xdata) const;

  /// errors  rofs: the file is committed
  Result<Void> check_change(const Call& call, const Loc& loc);
  /// As check_change, but commits nothing, because a client asks only one brick.
  Result<Void> check_access(const Call& call, const Loc& loc);
  /// As check_change, for a change of data.
  Result<Void> check_write(const Call& call, const Loc& loc);
  /// errors  rofs: the file is retained, or is committed and the policy forbids its removal
  Result<Void> check_removal(const Call& call, const Loc& loc);
  /// Passes a Setattr or Fsetattr. Removing all write permissions commits the file, and setting the
  /// atime of a committed file moves the end of its retention.
  /// errors  rofs: the change is not allowed
  template <class F>
  Result<PrePostReply> set_attributes(Call& call, F& op);

 private:
  /// The value of trusted.reten_state.
  struct Commit {
    std::int64_t bits = 0, period_s = 0, auto_commit_s = 0, end_s = 0;
  };
  struct File {
    Iatt stat;
    std::optional<Commit> commit;
    bool is_due = false;  ///< It has been idle for the auto-commit period.
  };

  std::int64_t now_s(const Call& call) const;
  Result<std::optional<File>> read_state(const Call& call, const Loc& loc);
  Result<std::optional<File>> examine(const Call& call, const Loc& loc);
  Result<Void> commit(const Call& call, File& file);
  Result<Void> store(const File& file);
  Result<Void> set_time(const Iatt& file, std::uint32_t which, std::int64_t seconds);
  Loc loc_of(const Iatt& file) const { return Loc::of(self_.inodes().intern(file)); }
  std::unexpected<Error> refuse() const { return fail(Errno::rofs, self_.name()); }

  Xlator& self_;
  const RetentionPolicy policy_;
  const std::function<void(const Gfid&)> committed_;
};

}  // namespace ashlar::worm
