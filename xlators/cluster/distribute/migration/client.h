// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"

namespace ashlar::distribute {

class Durability;
class MigrationSteps;
class NameLookup;

/// Bytes of a file.
struct Extent {
  std::uint64_t offset = 0, size = 0;
};

/// What has become of a change to a file that moves.
enum class Propagation : std::uint8_t {
  done,     ///< Wherever the file will be, it has the change.
  moved,    ///< The file has gone elsewhere, perhaps without it.
  dropped,  ///< It was made at a target that the file did not come to.
};

/// An append that a subvolume carried out, and where it put the data. When the file has moved since, the new place has
/// these bytes, though perhaps not yet what is in them: the file moves only when it is as long as it was copied.
struct AppendRecord {
  Child child;
  Extent extent;
  bool was_file;  ///< False: it had only a linkto file by then.
};

class MigrationClient : Component {
 public:
  MigrationClient(Context& context, Durability& durability, NameLookup& lookup,
                  MigrationSteps& steps)
      : Component(context), durability_(durability), lookup_(lookup), steps_(steps) {}

  template <class F>
  Result<typename F::Reply> on_file(Call& call, F& op);
  Result<Open::Reply> fop(Call& call, Open& op);
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op);
  Result<Void> flush_other_fds(Call& call, const FdPtr& fd);
  void record_first_fd(const FdPtr& fd, Child child);
  Result<Void> link_at_target(Call& call, const Link& op, Child source);
  Result<bool> has_left(Call& call, const InodePtr& inode, Child child);
  Result<bool> is_suspect_refusal(Call& call, const InodePtr& inode, Child child);

 private:
  template <class F>
  Result<bool> has_left(Call& call, const F& op, Child child);
  template <class F>
  Result<bool> is_suspect_refusal(Call& call, const F& op, Child child);
  template <class F>
  Result<typename F::Reply> send_to(Child child, Call& call, F& op);
  Result<FdPtr> fd_on(Child child, Call& call, const FdPtr& fd);
  Result<bool> is_elsewhere(Call& call, const InodePtr& inode, Child child,
                            bool was_missing = false);
  template <class F>
  Result<bool> reached_old_location(Call& call, const F& op, typename F::Reply& reply, Child child);
  template <class F>
  Result<std::optional<typename F::Reply>> reply_if_applied(
      Call& call, F& op, Child child, const std::vector<AppendRecord>& appends,
      const std::optional<typename F::Reply>& done_before);
  Result<Void> drop_lone_bit(Call& call, const InodePtr& inode, Child child, PrePostReply& changed);
  Result<bool> has_counters(Call& call, const InodePtr& inode, Child child, const Dict& added,
                            const Dict& sums);
  template <class F>
  Result<Void> undo_chmod(Call& call, F op, Child child);
  bool drop_old_fd(Call& call, const FdPtr& fd, Child child);
  Result<bool> is_append_kept(Call& call, const FdPtr& fd,
                              const std::vector<AppendRecord>& appends);
  Result<Void> cancel_migration(Call& call, const InodePtr& inode, Child source,
                                const MigrationState& seen, const Error& why);
  template <class F>
  Result<Propagation> propagate(Call& call, const F& op, const Extent& written,
                                const InodePtr& inode, Child child, std::optional<LockSet>& lock);
  template <class F>
  Result<Void> mirror(Call& call, const F& op, const Extent& written, const InodePtr& inode,
                      Child source, Child target);
  static bool place_append(Write& op, Child child, const std::vector<AppendRecord>& appends);
  template <class F>
  Result<bool> keep_migration_mode(Call& call, F& op, const InodePtr& inode, Child child,
                                   std::optional<LockSet>& lock);
  template <class F>
  Result<Void> repeat_at_target(Call& call, const F& op, const Extent& written, Child target);
  Result<Lk::Reply> lock_range(Call& call, Lk& op);

  Durability& durability_;
  NameLookup& lookup_;
  MigrationSteps& steps_;
};

}  // namespace ashlar::distribute
