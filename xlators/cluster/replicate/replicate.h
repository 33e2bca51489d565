// The cluster/replicate translator (AFR). Comments name the source file of each group of members.
#pragma once

#include <memory>

#include "protocol/brick/disk_waits.h"
#include "protocol/keys.h"
#include "xlators/cluster/common/child_status.h"
#include "xlators/cluster/common/directory_reader.h"
#include "xlators/cluster/common/directory_removal.h"
#include "xlators/cluster/common/heal/background_heals.h"
#include "xlators/cluster/common/hedged_reads.h"
#include "xlators/cluster/common/lagging_children.h"
#include "xlators/cluster/common/lock/set_locks.h"
#include "xlators/cluster/common/names/shared_syncs.h"
#include "xlators/cluster/common/partial_opens.h"
#include "xlators/cluster/common/state_event.h"
#include "xlators/cluster/replicate/heal/healer.h"
#include "xlators/cluster/replicate/mandatory_locks.h"
#include "xlators/cluster/replicate/transaction/reply.h"

namespace ashlar::replicate {

/// Fops for which the answer depends on a file's content.
template <class F>
concept ReadsData = AnyOf<F, Read, Seek, Rchecksum>;
/// Not offered here, and not by GlusterFS either.
template <class F>
concept Unsupported = AnyOf<F, Icreate, Namelink, Getactivelk, Setactivelk>;

/// cluster/replicate: every child has a replica of every object.
///
/// Place    client graph, above one protocol/client for each brick of the replica set.
/// Promise  an acknowledged change survives every failure that the quorum permits. Children that
///          may lack it are blamed on the others, on disk, before it is acknowledged. Reads come
///          only from children that are not blamed.
/// Cost     1 round trip for a read, and for a change under a held lock; see Transaction.
/// Design   docs/internals/replication.md
class Replicate final : public EveryFopXlator<Replicate>,
                        public ledger::Set,
                        private DirectoryReader {
 public:
  using Options = replicate::Options;
  Replicate(Setup setup, Options options);

  Result<Void> init() override;
  void catch_up() override;
  void fini() override;
  Result<Void> reconfigure(const OptionMap& options) override;
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;

  using EveryFopXlator<Replicate>::fop;
  /// cost  changes: see Transaction · reads: see read()
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (BlockedByLocks<F>)
      if (mandatory_.is_on()) return mandatory_.admit(call, op, [&] { return serve(call, op); });
    return serve(call, op);
  }
  template <class F>
  Result<typename F::Reply> serve(Call& call, F& op) {
    if constexpr (Change<F> && !std::same_as<F, CopyFileRange>)
      return change(call, op);
    else if constexpr (InodeRead<F>)
      return read(call, op);
    else
      return raise(Errno::opnotsupp);
  }

  // lookup.cc
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  // files.cc
  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Opendir::Reply> fop(Call& call, Opendir& op) override;
  Result<Flush::Reply> fop(Call& call, Flush& op) override;
  Result<Statfs::Reply> fop(Call& call, Statfs& op) override;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  // transaction/copy_range.cc
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override;
  // sync.cc
  Result<Fsync::Reply> fop(Call& call, Fsync& op) override;
  Result<Fsyncdir::Reply> fop(Call& call, Fsyncdir& op) override;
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
  Result<Setxattr::Reply> fop(Call& call, Setxattr& op) override;
  Result<Fsetxattr::Reply> fop(Call& call, Fsetxattr& op) override;
  Result<Removexattr::Reply> fop(Call& call, Removexattr& op) override;
  Result<Fremovexattr::Reply> fop(Call& call, Fremovexattr& op) override;

 private:
  /// Takes the hint of the client's delegations from the request.
  template <LocFop F>
  GoodReplicas::Presumption presume(F& op) {
    std::optional<delegation::Agreement> hint = delegation::Agreement::take_from(op.xdata);
    if (!pending_heal_.empty() || group_.up() != group_.all()) hint.reset();
    return {replicas_, op.loc.inode.get(), hint};
  }
  template <class F>
  GoodReplicas::Presumption presume(F&) {
    return {replicas_, nullptr, std::nullopt};
  }
  template <Change F>
  Result<typename F::Reply> change(Call& call, F& op) {
    if constexpr (std::same_as<F, Setattr>)
      if (op.xdata.erase(cluster::await_changes_key)) return change_between_writes(call, op);
    const GoodReplicas::Presumption presumed = presume(op);
    if constexpr (std::same_as<F, Rmdir>) TRY_VOID(resolve_directory(*this, call, op));
    if constexpr (AnyOf<F, Unlink, Truncate, Ftruncate>)
      if (options_.has_trash && !group_.arbiters().empty()) describe_file_for_trash(call, op);
    const auto attempt = [&] { return Transaction<F>(engine_, call, op).run(); };
    Result<typename F::Reply> reply = NameAttempt::repeat_if_overruled(op.xdata, attempt);
    if constexpr (std::same_as<F, Rmdir>)
      if (reply) locks_.record_rmdir();
    if constexpr (Counts<F>)
      if (!reply && reply.error() == Errno::again)
        TRY_VOID(make_equal(call, InodePtr(target_inode(op))));
    if constexpr (std::same_as<F, Unlink>)
      if (!reply && reply.error() == Errno::busy && has_condition(op.xdata) &&
          heal_file_mode(call, op.loc))
        return NameAttempt::repeat_if_overruled(op.xdata, attempt);
    return reply;
  }
  std::optional<std::size_t> before_root_stat(Call& call);
  template <InodeRead F>
  Result<typename F::Reply> read(Call& call, F& op);
  template <class F>
  Result<Void> add_size(Call& call, F& op, std::size_t child, typename F::Reply& reply);
  Result<Read::Reply> read_data(Call& call, const Read& op, std::size_t child, ChildSet good);
  template <class F>
  void describe_file_for_trash(Call& call, F& op);
  void report_unreadable(const Call& call, const InodePtr& file);
  void report_lost_write_back(const Call& call, const InodePtr& file);

  // lookup.cc
  bool is_hidden(const Loc& loc, const Call& call) const;
  bool is_hidden(const Inode& parent, std::string_view entry, const Call& call) const;
  Lookup request_of(const Lookup& op) const;
  Answers<Lookup> send_lookup(Call& call, const Lookup& op);
  Answers<Lookup> send_before_rmdir(Call& call, const Lookup& request, const Gfid& directory);
  ChildSet assess_directory(const Lookup& op, const SendLookup& send) override;
  /// Whether the children differ in the existence or the object of a name.
  bool differ(const Lookup& op, const Answers<Lookup>& answers) const;
  bool lacks_quorum(const Lookup& op, const Answers<Lookup>& answers) const;
  std::uint32_t heal_other_names(const Call& call, const Answers<Lookup>& answers);
  bool is_failed_creation(const Call& call, const Answers<Lookup>& answers, ChildSet trusted);
  Result<Healed> heal_name_if_possible(Call& call, const Lookup& op,
                                       const Answers<Lookup>& answers);
  void finish_resolution(Call& call, const Lookup& op, Lookup::Reply& reply);
  Error name_in_split_brain(const Loc& name) const;
  InodePtr find_dirty_attributes(const Answers<Lookup>& answers);
  InodePtr find_torn_layout(const Answers<Lookup>& answers);
  std::optional<std::uint64_t> repair_torn_layout(Call& call, const Lookup& op,
                                                  Answers<Lookup>& answers);
  Result<Void> confirm_absence(const Call& call, const InodePtr& directory);
  Error absence_error(Call& call, const Lookup& op, const Answers<Lookup>& answers);
  Result<ChildSet> choose_trusted(Call& call, const Lookup& op, const Answers<Lookup>& answers,
                                  ChildSet good_before);
  Result<ChildSet> of_one_type(const Lookup& op, const Answers<Lookup>& answers) const;
  Result<Lookup::Reply> merge_replies(Call& call, const Lookup& op, Answers<Lookup>& answers,
                                      ChildSet good_before, std::uint64_t asked_at);
  /// The children that supply the parts of a lookup's reply.
  struct Sources {
    std::size_t chosen;       ///< A child that has the object.
    ChildSet good_for_names;  ///< The good replicas of the parent, if it was assessed; else all.
    bool has_heard_all;
  };
  Result<Lookup::Reply> reply_from(const Answers<Lookup>& answers, const ReplicaStates& seen,
                                   const Readable& readable, const Sources& sources);

  // transaction/late_blame.cc
  Result<Void> blame_for_name_change(const name_votes::Effect& effect, ChildSet done);

  // recheck.cc
  void recheck_blame(const Call& call, const InodePtr& inode);

  // lookup_subset.cc
  /// How long the client relies on a report that nothing is blamed.
  static constexpr Nanos clean_for = std::chrono::seconds(1);
  bool are_indices_empty() const {
    return clean_ == group_.all() && lane().now() - clean_at_ < clean_for;
  }
  void record_indices(const Answers<Lookup>& answers, const Sessions& sessions, Nanos asked_at);
  void record_index_state(const Answers<Lookup>& answers, const Sessions& sessions, Nanos asked_at);
  bool may_use_subset(const Call& call, const Lookup& op) const;
  HeldLockPtr directory_lock(const Loc& loc) const;
  bool is_known_absent(const Call& call, const Lookup& op) const;
  void learn_names(Call& call, HeldLock& held, std::size_t child);
  std::optional<Result<Lookup::Reply>> lookup_on_subset(Call& call, const Lookup& op);

  // heal/client_heal.cc
  void heal_if_wanted(const Call& call, const InodePtr& inode, const ReplicaStates& seen);
  void fill_restored_file(const Call& call, const ReplicaStates& parent,
                          const Answers<Lookup>& found);
  void heal_in_background(const InodePtr& inode, Needs needs);
  bool heal_first(ChangeType type, const Call& call, const InodePtr& inode);
  bool heal_if_missing(const Call& call, const Loc& loc);
  void restore_missing(const Call& call, const InodePtr& inode, const Answers<Lookup>& answers);
  bool settle_attributes(const Call& call, const InodePtr& inode);
  bool settle_data(const Call& call, const InodePtr& file, bitrot::Blocks blocks);
  Result<Void> make_equal(const Call& call, const InodePtr& inode);
  bool heal_file_mode(const Call& call, const Loc& name);

  // files.cc
  template <class F>
  Result<typename F::Reply> open(Call& call, F& op, std::int32_t flags, Answers<F> answers = {});
  Result<Answers<Open>> assess_for_open(Call& call, const Open& request);
  bool may_list() const override;
  bool meet_every_quorum(ChildSet children) const override {
    return group_.quorum().may_heal(children);
  }
  ChildSet never_listed() const override { return group_.arbiters(); }
  Result<ChildSet> good_listings(const Call& call, const InodePtr& directory) override;
  void recheck_listings(const Call& call, const InodePtr& directory) override {
    recheck_blame(call, directory);
  }
  std::size_t choose_listing(ChildSet good, const Inode& directory) const override;
  std::optional<listing_keys::Digest> digest_for(bool must_agree) const override;
  ChildSet rival_listings(Inode& directory, ChildSet) override {
    return replicas_.state(directory).readable.with_names_in_doubt;
  }
  void invalidate_listings(Inode& directory) override;
  void check_listing(const Inode& directory, const Call& call, std::size_t child,
                     std::vector<DirEntry>& entries, bool are_settled) override;

  // sync.cc
  Result<Setattr::Reply> change_between_writes(Call& call, Setattr& op);
  Result<Void> await_changes(Call& call, const FdPtr& fd);
  bool may_sync_unlocked(const Call& call, const InodePtr& inode);

  // locks.cc
  template <class F>
  Result<typename F::Reply> pass_lock(Call& call, F& op);
  SetLocks::Rules posix_lock_rules();

  // xattrs.cc
  template <class F>
  Result<DictReply> get_xattr(Call& call, F& op);
  template <class F>
  Result<XdataReply> set_xattr(Call& call, F& op);
  template <class F>
  Result<XdataReply> remove_xattr(Call& call, F& op);
  // heal/commands.cc
  std::optional<Result<DictReply>> answer_heal_question(Call& call, const InodePtr& inode,
                                                        std::string_view wanted, const Dict& xdata);
  std::optional<Result<XdataReply>> obey_heal_command(Call& call, const InodePtr& inode,
                                                      const Dict& dict);
  Result<XdataReply> blame_new_brick(Call& call, const InodePtr& root, std::string_view child);
  Result<std::string> split_brain_status(Call& call, const InodePtr& inode);
  Result<DictReply> ask_daemon(std::string_view wanted);
  std::string resolve(Call& call, const InodePtr& inode, const HealRequest& request);
  bool is_split(const ReplicaStates& seen, ChangeType type) const;

  // replicate.cc
  void child_changed(std::size_t child, bool is_up);
  NameAgreement::Rules name_rules();
  bool have_quorums_a_brick_in_common() const {
    return group_.voter() != nullptr || group_.quorum().needs_majority();
  }
  void find_out_if_local(std::size_t child);
  bool needs_lagging(const Answers<Lookup>& answers, ChildSet lagging) const;

  Options options_;
  Group group_;
  GoodReplicas replicas_;
  EagerLocks locks_;
  WriteSender writes_{group_};
  NameAgreement name_agreement_{group_, nursery_, name_rules()};
  Engine engine_;
  Healer healer_;
  HealDaemon daemon_;
  BackgroundHeals heals_;
  ChildStatus status_;
  StateEvent quorum_event_{"AFR_QUORUM_FAIL", "AFR_QUORUM_MET"};
  StateEvent children_event_{"AFR_SUBVOLS_DOWN", "AFR_SUBVOL_UP"};
  SetLocks posix_locks_{group_, nursery_, posix_lock_rules()};
  MandatoryLocks mandatory_{group_, posix_locks_};
  HedgedReads hedges_{
      group_,
      nursery_,
      {.read = std::bind_front(&Group::read_opened, &group_),
       .report_damage = [this](std::size_t, const Call& call, const InodePtr& file) {
         report_unreadable(call, file);
       }}};
  cluster::PartialOpens partial_opens_{group_, nursery_};
  cluster::SharedSyncs shared_syncs_{group_};
  LaggingChildren lagging_{
      group_,
      nursery_,
      {.is_quorum = [this](ChildSet children) { return group_.may_get_quorum(children); },
       .request = [this](Dict& xdata) { replicas_.request(xdata); },
       .needs_lagging = std::bind_front(&Replicate::needs_lagging, this),
       .lock_holders = [this] { return posix_locks_.holders(); },
       .has_tie_breaker = [this] { return group_.quorum().is_arbitrated(); },
       .refresh =
           [this] {
             if (ThinArbiter* arbiter = group_.thin_arbiter()) arbiter->inquire();
           },
       .obtain_vote =
           [this](ChildSet children) {
             return group_.options().is_heal_daemon || group_.seek_quorum(children);
           }}};
  /// The children that have reported an empty heal index on their current connection.
  ChildSet clean_;
  ChildSet pending_heal_;     ///< The children that are known to have pending heals.
  Nanos clean_at_{0};         ///< When all children last reported an empty heal index.
  Nanos pending_seen_at_{0};  ///< When the last report of a pending heal arrived.
  /// Objects have the mdata xattr, so their times are equal on all bricks.
  disk_waits::Reports disk_waits_;
  bool has_times_ = false;
  bool finds_names_ = false;  ///< The last lookup found something.
};

}  // namespace ashlar::replicate
