#pragma once

#include <functional>
#include <set>
#include <string>
#include <vector>

#include "core/graph.h"
#include "core/xlator.h"
#include "xlators/cluster/distribute/namespace/lock_set.h"
#include "xlators/cluster/distribute/namespace/name_hints.h"
#include "xlators/cluster/distribute/options.h"
#include "xlators/cluster/distribute/layout/space.h"
#include "xlators/cluster/distribute/state.h"

namespace ashlar::distribute {

class Rebalance;

/// Of a rename that a subvolume did not carry out, as it says: has it perhaps all the same?
bool may_have_happened(const Error& failure);
/// The entry of a directory that is itself, or what it is in.
bool is_dot(std::string_view name);

/// cluster/distribute: files of a volume spread over its subvolumes by the hash of their names.
///
/// Place    client graph, above replicate, disperse or the leaves; any number of children.
/// Promise  a name leads to its file from every client, whatever they do at the same time; what a
///          failure of a subvolume or of a client leaves behind is mended by the next lookup.
///          With one child a fop costs what it costs without distribute.
/// source   `spec/cluster.md` §2
class Distribute final : public EveryFopXlator<Distribute> {
 public:
  using Options = distribute::Options;
  Distribute(Setup setup, Options options);
  ~Distribute() override;

  Result<Void> init() override;
  Result<Void> reconfigure(const OptionMap& map) override;
  void notify(Xlator& from, const Event& event) override;
  void dump(StateDump& out) const override;
  void fini() override;

  using EveryFopXlator<Distribute>::fop;
  Result<Lookup::Reply> fop(Call& call, Lookup& op) override;
  Result<Create::Reply> fop(Call& call, Create& op) override;
  Result<Mknod::Reply> fop(Call& call, Mknod& op) override;
  Result<Symlink::Reply> fop(Call& call, Symlink& op) override;
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override;
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override;
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override;
  Result<Link::Reply> fop(Call& call, Link& op) override;
  Result<Rename::Reply> fop(Call& call, Rename& op) override;
  Result<Open::Reply> fop(Call& call, Open& op) override;
  Result<Opendir::Reply> fop(Call& call, Opendir& op) override;
  Result<Flush::Reply> fop(Call& call, Flush& op) override;
  Result<Fsyncdir::Reply> fop(Call& call, Fsyncdir& op) override;
  Result<Readdir::Reply> fop(Call& call, Readdir& op) override;
  Result<Readdirp::Reply> fop(Call& call, Readdirp& op) override;
  Result<Statfs::Reply> fop(Call& call, Statfs& op) override;
  Result<CopyFileRange::Reply> fop(Call& call, CopyFileRange& op) override;
  Result<Ipc::Reply> fop(Call& call, Ipc& op) override;

  /// All the others: those on an inode and those on an open file.
  template <class F>
  Result<typename F::Reply> every(Call& call, F& op);

 private:
  friend class LockSet;
  friend class FileMover;
  friend class Rebalance;

  bool is_single() const { return children().size() == 1; }
  const std::string& child_name(Child child) const { return children()[child]->name(); }
  std::optional<Child> child_named(std::string_view name) const;
  template <class F>
  Result<typename F::Reply> at(Child child, Call& call, F& op) {
    return children()[child]->fop(call, op);
  }
  /// The same request to all, at once; a copy of it to each.
  template <class F>
  Answers<F> at_all(Call& call, const F& op) {
    return at_some<F>(all_, call, [&](Child) { return op; });
  }
  template <class F, class MakeOp>
  Answers<F> at_some(const std::vector<Child>& which, Call& call, MakeOp make_op) {
    return parallel(which, [&](Child child) {
      Call own = call;
      F op = make_op(child);
      return at(child, own, op);
    });
  }
  std::vector<Child> others_than(Child child) const;
  /// The request as made by the volume itself.
  static Call as_root(const Call& call);
  /// Mends what could not be mended, once all of `needed` are there; gives up when the work fails for another reason than that
  /// a subvolume is out of reach. Does not suspend
  void later(const Call& caller, std::vector<Child> needed,
             std::function<Result<Void>(Call&)> work);

  InodeState& state_of(Inode& inode) { return inode.slots().get_or_make<InodeState>(index()); }
  void note_file(const Iatt& stat, Child cached);

  // subdirectories.cc
  Result<Void> for_each_name(Call& call, Child child, const InodePtr& directory,
                             const std::function<void(const DirEntry&)>& visit);
  Result<Void> complete_subdirectories(const Call& caller, const InodePtr& parent);
  Result<Void> complete_directories(const Call& caller, const InodePtr& parent,
                                    const std::set<std::string>& wanted);
  void prepare_listing(const Call& call, const InodePtr& directory);

  // lookup.cc: what is under a name
  Dict with_own_keys(const Dict& xdata, bool is_root = false) const;
  std::optional<Child> linkto_of(const Iatt& stat, const Dict& xdata) const;
  bool is_linkto(const Result<Lookup::Reply>& answer) const;
  bool must_look_everywhere(const Layout& parent) const;
  Result<Place> find(Call& call, const Loc& loc, const Dict& xdata);
  Result<Place> look(Call& call, const Loc& loc, Child hashed, const std::optional<Range>& range,
                     const Dict& xdata);
  Result<bool> is_of_range(Call& call, const Loc& loc, Child hashed, const Range& range,
                           const Error& miss);
  Result<Place> look_anew(Call& call, const Loc& loc, const Dict& xdata);
  Result<Void> check_sight(const Place& miss, const Range& range) const;
  Result<Place> confirm_miss(Call& call, const Loc& loc, Place place, const Dict& xdata);
  Result<Place> follow(Call& call, const Loc& loc, Child hashed, const Dict& xdata);
  bool is_mixed(const Answers<Lookup>& answers) const;
  static bool is_nowhere(const Answers<Lookup>& answers);
  std::optional<Child> source_of(const Answers<Lookup>& answers, Child child) const;
  bool is_abandoned(const Answers<Lookup>& answers, Child child) const;
  bool has_only_linktos(const Answers<Lookup>& answers) const;
  Result<Place> judge(const Loc& loc, std::optional<Child> hashed,
                      const Answers<Lookup>& answers) const;
  Answers<Lookup> ask_all(Call& call, const Loc& loc, const Dict& xdata);
  Result<Void> adopt(Call& call, const Loc& loc, const Dict& xdata, Answers<Lookup>& answers);

  // settle.cc: linkto files
  Result<Place> settle(Call& call, const Loc& loc, const Dict& xdata);
  Result<Place> settle_locked(Call& call, const Loc& loc, Child hashed, const Dict& xdata);
  Result<Place> settle_once(Call& call, const Loc& loc, Child hashed, const Dict& xdata,
                            bool& is_moving);
  Result<bool> end_moves(Call& call, const Answers<Lookup>& answers);
  Result<bool> clear_way(Call& caller, const Loc& loc, Child hashed,
                         const Answers<Lookup>& answers);
  Result<Void> check_no_stray(const Loc& loc, const Place& place) const;
  void remove_strays(Call& caller, const Loc& loc, Place& place, const Answers<Lookup>& answers);
  Result<Iatt> make_linkto(Call& call, const Loc& loc, Child child, Child target, const Iatt& file);
  Result<Void> give_linkto(const Call& call, Child child, const Iatt& file);
  Result<Void> remove_linkto(Call& call, const Loc& loc, Child child, bool even_open = false);
  Result<Void> remove_last_trace(Call& call, const Loc& loc, Child hashed);
  void drop_linkto(Call& call, const Loc& loc, Child child);
  Result<Void> drop_linkto_unless_needed(Call& call, const Loc& loc, Child child);

  // last_copy.cc: linkto files that hold the only copy of a file
  bool may_be_last_copy(const Result<Lookup::Reply>& answer) const;
  Result<bool> recover_last_copy(Call& call, const Loc& loc, const Answers<Lookup>& answers);
  Result<bool> recover_if_last_copy(const Call& call, const Loc& loc, Child child);

  // durability.cc
  Result<Void> sync_file(const Call& call, const FdPtr& fd, Child child);
  Result<Void> sync_file(const Call& call, const InodePtr& inode, Child child);
  Result<Void> sync_directory(const Call& call, const InodePtr& inode, Child child);
  Result<Void> commit_names(const Call& call, const InodePtr& directory, Child child);
  Result<Void> sync_new_name(const Call& call, const Loc& name, const Gfid& gfid, Child child);
  Result<Unlink::Reply> unlink_on(Child child, Call& call, Unlink& op);
  Result<Void> sync_new_parent(const Call& call, Inode& file, Child cached);
  Result<Void> mark_disposable(const Call& call, const InodePtr& inode, Child child);
  Result<Void> discard_copy(Call& call, const InodePtr& inode, Child child);

  // directory.cc: one directory on all subvolumes
  Result<LayoutPtr> layout_of(Call& call, const InodePtr& inode);
  Result<Layout> layout_as_it_is(Call& call, const InodePtr& inode);
  Result<LayoutPtr> whole_layout(Call& call, const InodePtr& inode);
  Result<LayoutPtr> refresh_layout(Call& call, const InodePtr& inode);
  Result<Child> hashed_child(const Layout& layout, std::string_view name) const;
  DirectoryView merge(const Gfid& gfid, const Answers<Lookup>& answers) const;
  Result<Place> directory(Call& call, const Loc& loc, Child hashed, const Answers<Lookup>& answers);
  Result<Lookup::Reply> discover(Call& call, Lookup& op);
  void note_directory(const DirectoryView& view);
  Iatt note_healed(Call& call, const InodePtr& inode, DirectoryView view);
  void note_commit_hash(const Answers<Lookup>& answers);

  // heal.cc: what directories lack
  /// errors  noent: no subvolume has the directory · notconn: nobody knows, as one is down
  Result<Void> check_there(const DirectoryView& view) const;
  bool needs_heal(const DirectoryView& view) const;
  Result<DirectoryView> heal(Call& call, const Loc& loc, const Gfid& gfid);
  Result<Void> heal_path(Call& call, const InodePtr& inode);
  Result<DirectoryView> heal_one(Call& call, const Loc& loc, const Gfid& gfid,
                                 bool is_renamed = false);
  Result<std::optional<Loc>> name_after(Call& call, const Loc& loc, const InodePtr& inode,
                                        Child hashed);
  Result<DirectoryView> heal_locked(Call& call, const Loc& loc, const Gfid& gfid, Child hashed);
  Result<Void> make_missing(Call& call, const Loc& loc, const DirectoryView& view, Child source);
  Result<Void> make_copy(Call& call, const Loc& loc, Child child, const DirectoryView& view,
                         const Dict& xattrs);
  Result<Void> heal_attributes(Call& call, const DirectoryView& view, std::vector<Child> copies);
  Result<Void> heal_root(Call& call, const InodePtr& inode);
  Result<Void> leave_names_in_place(Call& call, const InodePtr& inode, Layout& layout);
  Result<Void> heal_ranges(Call& call, const InodePtr& inode);
  Result<Void> copy_xattrs(Call& call, const InodePtr& inode, Child mds);
  Result<Void> share_xattrs(Call& call, const InodePtr& inode);
  Result<Dict> user_xattrs(Call& call, const InodePtr& inode, Child child);
  Result<std::vector<std::string>> path_on(Call& call, Child child, const InodePtr& inode);
  Result<std::optional<Loc>> name_of_all_others(Call& call, const InodePtr& inode, Child lone,
                                                const Answers<Lookup>& answers);
  Result<std::optional<Loc>> other_name(Call& call, Child child, const InodePtr& inode);
  static std::uint32_t common_commit(const DirectoryView& view);
  Setxattr range_write(const InodePtr& inode, const Range& range) const;
  Assignment assignment_for(const Gfid& gfid, std::uint32_t commit) const;
  void mark_usable(Layout& layout) const;

  // outlived.cc: copies of directories that an rmdir missed
  bool is_spare(const Result<Lookup::Reply>& copy) const;
  std::vector<Child> may_have_outlived(Child hashed, const Answers<Lookup>& answers) const;
  Result<Answers<Lookup>> ask_all_locked(Call& call, const Loc& loc, Child hashed,
                                         const Dict& xdata);
  Result<bool> lives_on(Call& call, const InodePtr& directory);
  Result<Void> remove_spare_tree(Call& call, const Loc& top, Child child);

  // lock_set.cc
  Result<NamespaceLock> lock_names(Call& call, const std::vector<Loc>& names);
  Result<Void> check_held(const NamespaceLock& lock);
  Result<Void> confirm_name(Call& call, const Loc& loc, NamespaceLock& lock);
  Result<bool> lock_and_check(Call& call, const std::vector<Loc>& names, NamespaceLock& out);
  Result<bool> has_range(Call& call, const InodePtr& directory, Child child, const Range& expected);

  // make.cc
  template <class F>
  Result<typename F::Reply> make(Call& call, F& op);
  void demand_range(Dict& xdata, const Range& range) const;
  void place_anew(Call& call, const Loc& loc);
  template <class F>
  Result<typename F::Reply> make_at(Call& call, F& op, Child hashed, const Layout& layout);
  template <class F>
  Result<typename F::Reply> make_elsewhere(Call& call, F& op, Child target);
  Result<Mkdir::Reply> make_directory(Call& call, Mkdir& op, Child hashed);
  Result<Mkdir::Reply> make_next_copy(const Call& caller, Mkdir op, Child child);
  Result<Create::Reply> open_existing(Call& call, Create& op, const Place& place);
  /// Runs a change of a name at its hashed subvolume and, at the same time, looks whether the
  /// layout still sends the name there.
  template <class F>
  Result<typename F::Reply> at_checked(Child hashed, Call& call, F& op, const Loc& loc,
                                       const Range& range);

  // remove.cc, link.cc
  Result<Unlink::Reply> unlink_at_hashed(Call& call, Unlink& op, Child hashed, const Gfid& wanted,
                                         bool& is_done);
  Result<Unlink::Reply> unlink_locked(Call& call, Unlink& op);
  Result<Void> make_alone(Call& call, const Loc& loc, const Place& place);
  Result<Unlink::Reply> unlink_file(Call& call, Unlink& op, const Place& place);
  Result<Rmdir::Reply> rmdir_locked(Call& call, Rmdir& op, const Gfid& gfid, bool& is_lost);
  Result<Void> check_empty(Call& call, const InodePtr& inode);
  Result<Void> check_entry(Call& call, const InodePtr& inode, Child child, const DirEntry& entry);
  Result<Link::Reply> link_elsewhere(Call& call, Link& op, Child cached);
  Result<Void> link_at_target(Call& call, const Link& op, Child source);
  Result<Child> cached_of(Call& call, const InodePtr& inode);

  // single.cc
  Result<Lookup::Reply> lookup_single(Call& call, Lookup& op);
  Result<Readdirp::Reply> read_single(Call& call, Readdirp& op);
  template <class F>
  Result<typename F::Reply> make_single(Call& call, F& op);
  Result<Rename::Reply> rename_single(Call& call, Rename& op);
  Result<bool> drop_left_linkto(Call& call, const Loc& name);
  Result<bool> has_all_names(Call& call, const InodePtr& directory);

  // rename.cc, rename_directory.cc
  struct Move;
  Result<Rename::Reply> rename_file(Call& call, Rename& op, const Place& from, const Place& to,
                                    bool& is_moved_on);
  Result<Rename::Reply> carry_out(Call& call, const Move& move);
  Result<Rename::Reply> rename_and_sync(Call& call, const Move& move, Rename& op, Child child);
  Result<Void> prepare_names(Call& call, const Move& move);
  Result<Rename::Reply> carry_over(Call& call, const Move& move);
  Result<Void> drop_name(Call& call, const Move& move, const Loc& name, Child child);
  void drop_later(const Call& caller, const Move& move, Child child, const Gfid& gfid);
  Result<Void> drop_link(Call& call, const Loc& name, Child child, const Gfid& gfid);
  Result<Void> drop_old_link(Call& call, const Loc& name, Child child, const Gfid& gfid);
  Result<Void> clean_up(Call& call, const Move& move);
  Result<Rename::Reply> rename_directory(Call& call, Rename& op);
  Result<Void> heal_if_there(Call& call, const Loc& loc, const Gfid& gfid);
  bool rename_back(Call& call, const Rename& op, const std::vector<Child>& moved,
                   const std::optional<DirectoryView>& victim, const Dict& victim_xattrs);

  // replaced.cc
  std::optional<Child> successor_of(const Answers<Lookup>& answers, Child child) const;
  std::optional<Child> unseen_successor(const Answers<Lookup>& answers, Child child) const;
  bool has_linkto_to(const Answers<Lookup>& answers, const Gfid& gfid) const;
  bool is_left_by_rename(const Answers<Lookup>& answers, const Place& place, Child child) const;
  Result<Void> mark_replaced(Call& call, const Place& old, const Place& by);

  // file_fops.cc: on files
  template <class F>
  Result<typename F::Reply> on_file(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> send_to(Child child, Call& call, F& op);
  Result<FdPtr> fd_on(Child child, Call& call, const FdPtr& fd);
  void note_first(const FdPtr& fd, Child child);
  Result<Child> relocate(Call& call, const InodePtr& inode);
  Result<bool> is_elsewhere(Call& call, const InodePtr& inode, Child child,
                            bool was_missing = false);
  template <class F>
  Result<bool> came_too_late(Call& call, const F& op, typename F::Reply& reply, Child child);
  template <class F>
  Result<std::optional<typename F::Reply>> answer_again(
      Call& call, F& op, Child child, const std::vector<Landing>& landings,
      const std::optional<typename F::Reply>& done_before);
  Result<Void> drop_lone_bit(Call& call, const InodePtr& inode, Child child, PrePostReply& changed);
  Result<bool> has_counters(Call& call, const InodePtr& inode, Child child, const Dict& added,
                            const Dict& sums);
  template <class F>
  Result<Void> undo_chmod(Call& call, F op, Child child);
  Result<bool> has_left(Call& call, const InodePtr& inode, Child child);
  template <class F>
  Result<bool> has_left(Call& call, const F& op, Child child);
  Result<bool> doubts_refusal(Call& call, const InodePtr& inode, Child child);
  template <class F>
  Result<bool> doubts_refusal(Call& call, const F& op, Child child);
  bool drop_old_fd(Call& call, const FdPtr& fd, Child child);

  // moving.cc, moving_fops.h: files that move
  Result<Moving> moving_of(Call& call, const InodePtr& inode, Child child);
  Moving moving_from(const Lookup::Reply& reply) const;
  Result<Payload> read_block(Call& call, const FdPtr& fd, Child child, std::uint64_t offset,
                             std::uint32_t size);
  Result<Void> copy_block(Call& call, const Copying& copying, std::uint64_t offset,
                          std::uint32_t size, bool& at_end);
  Result<Void> sync_if_complete(Call& call, const Copying& copying, const Iatt& target);
  Result<Void> copy_written(Call& call, const Copying& copying, std::uint64_t offset,
                            std::uint64_t size);
  Result<Void> copy_range(Call& call, const Copying& copying, std::uint64_t offset,
                          std::uint64_t end);
  Result<Void> settle_target(Call& call, const InodePtr& inode, Child target, const Moving& seen);
  Result<bool> has_stayed(Call& call, const FdPtr& fd, const std::vector<Landing>& landings);
  Result<Void> give_linkto_mode(Call& call, const InodePtr& inode, Child child);
  Result<Void> confirm_source(Call& call, const InodePtr& inode, Child source, const Moving& seen);
  Result<Void> drop_marks(Call& call, const InodePtr& inode, Child child);
  Result<Void> copy_acl(Call& call, const InodePtr& inode, Child source, Child target);
  Result<bool> await_switch(Call& call, const InodePtr& inode, Child target, Child source);
  Result<std::uint32_t> exchange_mode(Call& call, const InodePtr& inode, Child child,
                                      std::uint32_t seen,
                                      const std::function<std::uint32_t(std::uint32_t)>& change);
  Result<Void> break_off(Call& call, const InodePtr& inode, Child source, const Moving& seen,
                         const Error& why);
  template <class F>
  Result<Kept> keep_up(Call& call, const F& op, const Extent& written, const InodePtr& inode,
                       Child child, std::optional<LockSet>& lock);
  template <class F>
  Result<Void> mirror(Call& call, const F& op, const Extent& written, const InodePtr& inode,
                      Child source, Child target);
  static bool place_append(Write& op, Child child, const std::vector<Landing>& landings);
  template <class F>
  Result<bool> keep_migration_mode(Call& call, F& op, const InodePtr& inode, Child child,
                                   std::optional<LockSet>& lock);
  template <class F>
  Result<Void> repeat_at_target(Call& call, const F& op, const Extent& written, Child target);
  Result<Lk::Reply> lock_range(Call& call, Lk& op);

  // directory_fops.h: on directories
  template <class F>
  Result<typename F::Reply> on_directory(Call& call, F& op);
  template <class F>
  F on_child(Child child, const F& op);
  template <class F>
  static bool changes_counted(const F& op);
  template <class F>
  Result<typename F::Reply> merge_all(Call& call, F& op);
  template <class F>
  Result<typename F::Reply> mds_first(Call& call, F& op, Child mds);
  template <class F>
  Result<typename F::Reply> change_counted(Call& call, F& op, Child mds);
  template <class F>
  Result<typename F::Reply> from_one(Call& call, F& op, std::optional<Child> mds);

  // xattr.cc: names with a meaning here, and the counter of changes
  template <class F>
  Result<Void> refuse_own(const Call& call, const F& op) const;
  std::optional<Result<DictReply>> answer_xattr(Call& call, const std::string& name,
                                                const InodePtr& inode);
  Result<DictReply> path_info(Call& call, const std::string& name, const InodePtr& inode);
  Result<DictReply> node_uuids(Call& call, const std::string& name, const InodePtr& inode);
  Result<std::optional<Child>> mds_of(Call& call, const InodePtr& inode);
  Result<Void> check_mds(Call& call, const InodePtr& inode, Child mds, const Error& why);
  Child lock_child(const InodePtr& inode);
  /// Where translators above lock directories: it stays when layouts change, which clients learn one by one.
  static constexpr Child inner_lock_child = 0;
  FdPtr directory_fd_on(Child child, const FdPtr& fd);
  Result<Void> count(Call& call, const InodePtr& inode, Child mds, std::int32_t change);

  // readdir.cc
  struct Batch {
    std::vector<DirEntry> entries;
    std::uint64_t next_offset = 0;
    bool at_end = false;
    bool does_not_fit = false;  ///< It was not taken.
  };
  Result<Readdirp::Reply> read_directory(Call& call, Readdirp& op);
  Result<Readdirp::Reply> read_subvolumes(Call& call, Readdirp& op);
  void read_ahead(const Call& call, const Readdirp& op, ReadAhead& ahead);
  Result<Batch> take_batch(Call& call, const Readdirp& op, Child child, std::uint64_t offset,
                           ReadAhead& ahead, std::size_t room);
  Result<Readdirp::Reply> read_one(Call& call, const Readdirp& op, Child child,
                                   std::uint64_t offset);
  Result<bool> is_listed_linkto(const InodePtr& directory, Child child, DirEntry& entry);
  Result<bool> is_left_link(const InodePtr& directory, Child child, const DirEntry& entry);
  void filter(const FdPtr& fd, Child child, std::vector<DirEntry>& entries);
  bool shows_directory(const std::vector<bool>& is_up, const LayoutPtr& layout,
                       std::string_view entry_name, Child child) const;

  // space.cc
  Result<Child> place_for(Call& call, const InodePtr& parent, const Layout& layout, Child hashed);
  void refresh_space(Call& call, const InodePtr& parent);
  bool is_full(Child child) const;

  void use(Options options);
  Result<Void> apply_options();
  void start_rebalance();
  DictReply tell_rebalance(const std::string& name) const;

  Options options_;
  XattrNames xattrs_{"trusted.glusterfs.dht"};
  NameRules rules_;
  SpaceLimits limits_;
  std::vector<Child> all_;
  std::vector<Space> space_;  ///< By child.
  Nanos space_read_at_ = Nanos::min();
  bool space_is_read_ = false;
  std::vector<bool> is_decommissioned_;
  std::vector<bool> is_up_, has_reported_;
  LocalNames names_in_use_;
  std::vector<std::uint64_t> connections_;  ///< By child: grows when one is lost or made.
  bool told_up_ = false;
  /// Of the volume (`spec/cluster.md` §2.6); new directories get it.
  std::uint32_t commit_hash_ = 0;
  NameHints hints_;
  /// By directory and name: where a rename has left a link that is yet to be dropped.
  std::multiset<std::pair<Gfid, std::string>> left_links_;
  std::unique_ptr<Rebalance> rebalance_;  ///< In a rebalance process, once all subvolumes answered.
  std::uint64_t leaf_count_ = 0;
  std::vector<std::optional<Child>> child_of_leaf_;
};

}  // namespace ashlar::distribute
