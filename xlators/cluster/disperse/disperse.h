// The cluster/disperse translator. Comments name the source file of each group of members.
#pragma once

#include "xlators/cluster/common/child_status.h"
#include "xlators/cluster/common/directory_reader.h"
#include "xlators/cluster/common/directory_removal.h"
#include "xlators/cluster/common/heal/background_heals.h"
#include "xlators/cluster/common/lagging_children.h"
#include "xlators/cluster/common/lock/set_locks.h"
#include "xlators/cluster/common/names/name_attempt.h"
#include "xlators/cluster/common/names/shared_syncs.h"
#include "xlators/cluster/common/partial_opens.h"
#include "xlators/cluster/common/state_event.h"
#include "xlators/cluster/disperse/group_commit.h"
#include "xlators/cluster/disperse/heal/healer.h"

namespace ashlar::disperse {

/// The fops that change an inode's attributes or xattrs.
template <class F>
concept AttributeChange =
    AnyOf<F, Setattr, Fsetattr, Setxattr, Fsetxattr, Removexattr, Fremovexattr, Xattrop, Fxattrop>;
/// The fops that any up-to-date brick can answer alone.
template <class F>
concept ReadOfOne = AnyOf<F, Readlink, Access, Getxattr, Fgetxattr>;

/// cluster/disperse: each child has a fragment of every file, and any `needed` fragments restore
/// it.
///
/// Place    client graph, above one protocol/client for each brick of the disperse set.
/// Promise  an acknowledged change survives the loss of `redundancy` bricks. A change that was not
///          acknowledged takes effect completely or not at all. Data is never decoded from
///          inconsistent fragments.
/// Cost     1 round trip for a read or change while the lock is held; 2 for the first.
/// Design   docs/internals/erasure-coding.md
class Disperse final : public EveryFopXlator<Disperse>,
                       public ledger::Set,
                       private DirectoryReader {
 public:
  using Options = disperse::Options;
  Disperse(Setup setup, Options options);

  Result<Void> init() override;
  void catch_up() override;
  void fini() override;
  Result<Void> reconfigure(const OptionMap& options) override;
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;

  using EveryFopXlator<Disperse>::fop;
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (std::same_as<F, Rmdir>) TRY_VOID(resolve_directory(*this, call, op));
    if constexpr (EntryWriteOrPut<F>)
      return change_names(call, op);
    else if constexpr (AttributeChange<F>)
      return change_attributes(call, op);
    else if constexpr (ReadOfOne<F>)
      return ask_one(call, op);
    else
      return raise(Errno::opnotsupp);  // GlusterFS's clients do not send the others either
  }

  // lookup.cc
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Stat::Reply> fop(Call& call, Stat& op) override;
  Result<Fstat::Reply> fop(Call& call, Fstat& op) override;
  // files.cc
  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Opendir::Reply> fop(Call& call, Opendir& op) override;
  Result<Flush::Reply> fop(Call& call, Flush& op) override;
  Result<Fsync::Reply> fop(Call& call, Fsync& op) override;
  Result<Fsyncdir::Reply> fop(Call& call, Fsyncdir& op) override;
  Result<Statfs::Reply> fop(Call& call, Statfs& op) override;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  // data.cc
  Result<Read::Reply> fop(Call& call, Read& op) override;
  Result<Write::Reply> fop(Call& call, Write& op) override;
  Result<Truncate::Reply> fop(Call& call, Truncate& op) override;
  Result<Ftruncate::Reply> fop(Call& call, Ftruncate& op) override;
  // space.cc
  Result<Fallocate::Reply> fop(Call& call, Fallocate& op) override;
  Result<Discard::Reply> fop(Call& call, Discard& op) override;
  Result<Zerofill::Reply> fop(Call& call, Zerofill& op) override;
  Result<Seek::Reply> fop(Call& call, Seek& op) override;
  // copy_range.cc
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override;
  // locks.cc
  Result<Lk::Reply> fop(Call& call, Lk& op) override;
  Result<Lease::Reply> fop(Call& call, Lease& op) override;
  Result<Inodelk::Reply> fop(Call& call, Inodelk& op) override;
  Result<Finodelk::Reply> fop(Call& call, Finodelk& op) override;
  Result<Entrylk::Reply> fop(Call& call, Entrylk& op) override;
  Result<Fentrylk::Reply> fop(Call& call, Fentrylk& op) override;
  // xattrs.cc
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override;
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override;

 private:
  // names.cc
  template <EntryWriteOrPut F>
  Result<typename F::Reply> change_names(Call& call, F& op);
  template <EntryWriteOrPut F>
  Result<typename F::Reply> lock_and_change(Call& call, F& op, bool& is_sent);
  template <EntryWriteOrPut F>
  Answers<F> send(ChildSet targets, ChildSet unfilled, Call& call, F& op);
  void index_recreated(const Call& call, const InodePtr& inode);
  // attributes.cc
  template <AttributeChange F>
  Result<typename F::Reply> change_attributes(Call& call, F& op);
  template <AttributeChange F>
  Result<typename F::Reply> lock_and_change_attributes(Call& call, F& op, SetattrWithLock* change);
  template <ReadOfOne F>
  Result<typename F::Reply> ask_one(Call& call, F& op);

  // lookup.cc
  /// The children that are known to have every change of the inode; never empty.
  /// cost  0 when it was seen lately; else 1 to 3 round trips. Suspends.
  /// errors  as HeldLock::begin
  Result<ChildSet> good_children(const Call& caller, const InodePtr& inode, const FdPtr& fd = {});
  /// The file's attributes, and the xattrs that `xdata` asks for, read under the lock.
  /// cost  1 to 3 round trips. Suspends.
  /// errors  as HeldLock::begin
  Result<StatReply> attributes(const Call& caller, const InodePtr& inode, const FdPtr& fd = {},
                               const Dict& xdata = {});
  /// As attributes(), for a caller that holds the lock. Acquiring it again could deadlock.
  Result<StatReply> attributes_locked(const HeldLock& held, const FdPtr& fd,
                                      const Dict& xdata = {});
  struct Known {
    ChildSet up_to_date;                ///< Empty if too few bricks agree.
    std::optional<std::uint64_t> size;  ///< Empty if only a lock can determine it.
  };
  Lookup request_of(const Lookup& op) const;
  Answers<Lookup> ask(Call& call, const Lookup& op, ChildSet children, ChildSet senders);
  Answers<Lookup> send_lookup(Call& call, const Lookup& op);
  ChildSet assess_directory(const Lookup& op, const SendLookup& send) override;
  std::uint64_t content_limit(const Lookup& op) const;
  ChildSet content_senders(const Lookup& op);
  void add_content(const Lookup& op, const Answers<Lookup>& answers, ChildSet up_to_date,
                   std::uint64_t size, Dict& reply) const;
  bool has_undecided_attributes(const Answers<Lookup>& answers, ChildSet having) const;
  std::uint32_t count_links(const Call& call, const Loc& loc, const Answers<Lookup>& answers,
                            ChildSet having);
  ChildSet with_common_attributes(const Answers<Lookup>& answers, ChildSet having) const;
  bool has_divergent_brick(Inode& inode, const Answers<Lookup>& answers, ChildSet up_to_date,
                           std::uint64_t size) const;
  Result<Void> complete_size(Call& call, const Lookup& op, const Known& known,
                             std::uint64_t asked_at, Lookup::Reply& reply);
  Result<Lookup::Reply> ask_all(Call& call, const Lookup& op);
  Result<Void> settle_name(Call& call, const Loc& name, const Gfid& gfid);
  void settle_names_of(const Call& caller, const InodePtr& file);
  Result<Write::Reply> lock_and_write(Call& call, Write& op);
  Result<ChildSet> heal_and_look_up(Call& call, const Lookup& op, Answers<Lookup>& answers);
  Result<ChildSet> choose_trusted(Call& call, const Lookup& op, Answers<Lookup>& answers);
  Result<Lookup::Reply> merge_replies(Call& call, const Lookup& op, Answers<Lookup>& answers,
                                      std::uint64_t asked_at);
  Known learn(Inode& inode, const Answers<Lookup>& answers, ChildSet having,
              std::uint64_t asked_at);
  void record_index_state(const Answers<Lookup>& answers, std::uint64_t asked_at, Nanos began);
  /// Whether all heal indices were empty within the last second, so that any brick can be trusted.
  bool is_clean() const;

  // lookup_subset.cc
  HeldLockPtr directory_lock(const Loc& loc);
  bool is_known_absent(const Call& call, const Lookup& op);
  bool may_use_subset(const Call& call, const Lookup& op);
  std::optional<Result<Lookup::Reply>> lookup_on_subset(Call& call, const Lookup& op);
  std::optional<Result<Lookup::Reply>> merge_subset(const Lookup& op,
                                                    const Answers<Lookup>& answers, ChildSet asked);
  void check_later(const Loc& loc, const InodePtr& inode, ChildSet asked,
                   const Lookup::Reply& seen);

  // files.cc
  Result<Fsync::Reply> sync_and_unlock(Call& call, const Fsync& op, HeldLockPtr acquired);
  Result<Void> sync_for_close(Call& call, const FdPtr& fd);
  template <class F>
  Result<typename F::Reply> open(Call& call, F& op, std::int32_t flags, std::int32_t brick_flags);
  template <class F>
  Result<typename F::Reply> on_open_children(Call& call, F& op);
  bool may_list() const override { return group_.is_enough(group_.up()); }
  bool meet_every_quorum(ChildSet children) const override { return group_.is_enough(children); }
  Result<ChildSet> good_listings(const Call& call, const InodePtr& directory) override;
  std::size_t choose_listing(ChildSet up_to_date, const Inode& directory) const override;
  std::optional<listing_keys::Digest> digest_for(bool must_agree) const override;
  ChildSet rival_listings(Inode& directory, ChildSet good) override;
  void heal_listed_name(const Call& call, const Loc& place) override;
  void invalidate_listings(Inode& directory) override { good_bricks_.forget(directory); }
  void check_listing(const Inode& directory, const Call& call, std::size_t child,
                     std::vector<DirEntry>& entries, bool are_settled) override;
  std::size_t witnesses_needed() const override { return group_.enough_to_agree() - 1; }
  void ask_witness(Dict& xdata) const override { xdata.set_uint(keys::size, 0); }

  // data.cc
  Result<PrePostReply> resize(Call& call, const FdPtr& fd, std::uint64_t size);
  // space.cc
  Result<PrePostReply> allocate(Call& call, HeldLock& held, const Fallocate& op);
  Result<Seek::Reply> seek(Call& call, const HeldLock& held, const Seek& op);
  Result<PrePostReply> clear_data(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t begin,
                                  std::uint64_t end);
  Result<PrePostReply> write_zeros(Call& call, HeldLock& held, const FdPtr& fd, std::uint64_t begin,
                                   std::uint64_t end);
  // copy_range.cc
  Result<CopyFileRange::Reply> copy_locked(Call& call, const CopyFileRange& op,
                                           const HeldLock& source, HeldLock& destination);
  // locks.cc
  template <class F>
  Result<typename F::Reply> pass_lock(Call& call, F& op);
  // xattrs.cc
  template <class F>
  Result<DictReply> get_xattr(Call& call, F& op);

  // data.cc
  void report_unreadable(std::size_t child, const InodePtr& file);

  // disperse.cc
  void child_changed(std::size_t child, bool is_up);
  bool needs_lagging(const Answers<Lookup>& answers, ChildSet lagging) const;

  // transaction/late_blame.cc
  Result<Void> blame_for_name_change(const name_votes::Effect& effect, ChildSet done);

  // heal/commands.cc
  std::optional<Result<DictReply>> answer_heal_question(Call& call, const InodePtr& inode,
                                                        std::string_view wanted, const Dict& xdata);
  void heal_in_background(const InodePtr& inode);
  void heal_name_in_background(const Loc& place);

  Options options_;
  Group group_;
  GoodBricks good_bricks_;
  EagerLocks locks_;
  StripeIo io_;
  GroupCommit commits_{group_, io_};
  Healer healer_;
  HealDaemon daemon_;
  BackgroundHeals heals_;
  ChildStatus status_;
  StateEvent children_event_{"EC_MIN_BRICKS_NOT_UP", "EC_MIN_BRICKS_UP"};
  HedgedReads hedges_{
      group_,
      nursery_,
      {.read = [this](std::size_t child, Call& call,
                      Read op) { return group_.wind_opened(child, call, op); },
       .report_damage = [this](std::size_t child, const Call&,
                               const InodePtr& file) { report_unreadable(child, file); }}};
  SetLocks posix_locks_{
      group_,
      nursery_,
      {.is_enough = [this](ChildSet children, Inode&) { return group_.is_enough(children); },
       .is_quorum = [this](ChildSet children, Inode&) { return group_.is_enough(children); }}};
  NameAgreement name_agreement_{
      group_,
      nursery_,
      {.is_quorum = [this](ChildSet children) { return group_.is_enough(children); },
       .blame_others = std::bind_front(&Disperse::blame_for_name_change, this)}};
  cluster::PartialOpens partial_opens_{group_, nursery_};
  cluster::SharedSyncs shared_syncs_{group_};
  LaggingChildren lagging_{
      group_,
      nursery_,
      {.is_quorum = [this](ChildSet children) { return group_.is_quorum(children); },
       .request = &EcXattrs::request,
       .needs_lagging = std::bind_front(&Disperse::needs_lagging, this),
       .lock_holders = [this] { return posix_locks_.holders(); }}};
  std::uint64_t clean_epoch_ = 0;
  Nanos clean_at_{0};  ///< When all bricks were last asked whether their heal indices are empty.
  /// A lookup that only the bricks `asked` have answered; see check_later().
  struct Unchecked {
    Loc loc;
    ChildSet asked;
    Lookup::Reply seen;
  };
  std::vector<Unchecked> unchecked_;
  bool finds_names_ = false;  ///< The last lookup by name found something.
};

}  // namespace ashlar::disperse
