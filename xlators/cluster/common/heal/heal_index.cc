// Heals the objects that a brick's indices list, one window after another. In each window the
// directories come first, together with everything that their heal creates. Then come the files,
// beginning with those that are closest to being lost. Deleted files that are open come last.
// Large files are handed to the daemon's queue, and nothing here waits for them.
#include <algorithm>
#include <mutex>
#include <set>

#include "core/runtime/reached.h"
#include "protocol/brick/deleted_survey.h"
#include "protocol/fops/gone.h"
#include "xlators/cluster/common/heal/heal_daemon.h"
#include "xlators/cluster/common/heal/index_reader.h"

namespace ashlar::cluster {
namespace {

/// The entries that a sweep holds in memory, and those that its search for files at risk holds.
constexpr std::size_t window_entries = 10000, search_entries = 1000;
/// A smaller backlog is examined in every sweep, even if it waits for a brick.
constexpr std::size_t waiting_entries_min = 1000;
/// The heal of a directory pauses to heal the files that it has created, once they are so many.
constexpr std::size_t created_files_max = 64;
/// The heal of a small file mostly waits for round trips and syncs, which concurrent ones share.
constexpr std::size_t small_files_per_slot = 8, small_files_max = 32;
/// A brick that keeps reconnecting must not postpone the heal of files for ever.
constexpr int fruitless_restarts_max = 2;

}  // namespace

class HealDaemon::Sweep {
 public:
  Sweep(HealDaemon& daemon, std::size_t child, HealCrawl& crawl)
      : daemon_(daemon),
        group_(daemon.group_),
        child_(child),
        crawl_(crawl),
        waiting_(daemon.waiting_[child]),
        reader_(group_, daemon_call(), child, !waiting_.is_skipping()) {}

  Result<Void> run() {
    daemon_.backlog_.restart(daemon_.large_files_.estimates());
    if (daemon_.work_.heal_policy().begins_at_root) {
      Listed root{{.gfid = Gfid::root(), .type = S_IFDIR}};
      heal_directory(root);
      if (root.outcome == Healed::incomplete) record_incomplete(root);
      descend();
    }
    Result<Void> done = heal_windows();
    if (done && goes_on()) done = heal_deleted_files();
    {
      // A full crawl that has met the sweep in a directory may still be healing its files.
      const std::lock_guard last_turn(healing_created_);
      search_.close();
    }
    if (done && reader_.is_done() && goes_on() && crawl_.healed == 0) waiting_.confirm();
    // The sweep of a child with an empty index must not reset the count of restarts.
    if (has_met_files_) {
      const bool is_fruitless = !is_current() && crawl_.healed == 0;
      daemon_.fruitless_restarts_ = is_fruitless ? daemon_.fruitless_restarts_ + 1 : 0;
      if (!is_current()) daemon_.wake();
    }
    return done;
  }

 private:
  struct Listed : IndexEntry {
    HealEstimate estimate = {};
    std::optional<Healed> outcome = Healed::incomplete;  ///< Empty after an error, or if skipped.
    bool is_examined = false;
  };
  using Some = std::vector<Listed*>;

  /// When a child connects or disconnects, the margins change, and a new sweep takes over.
  bool is_current() const {
    return (group_.generation() == generation_ || !may_restart_) && !daemon_.nursery_.is_closing();
  }
  bool goes_on() const {
    return is_current() && daemon_.may_run(child_) && !this_fiber::stopping();
  }
  InodePtr inode_of(const IndexEntry& entry) const {
    return entry.gfid.is_root() ? group_.inodes().root()
                                : group_.inodes().intern(entry.gfid, entry.type);
  }

  /// with_slot() makes the larger files among them wait for a slot.
  void for_each_file(auto& files, auto work) {
    const std::size_t slots = daemon_.work_.heal_policy().threads;
    daemon_.for_each_parallel(child_, files, work,
                              std::min(slots * small_files_per_slot, small_files_max));
  }

  // --- Windows ----------------------------------------------------------------------------------

  Result<Void> heal_windows() {
    for (bool is_first = true; !reader_.is_done() && (is_first || goes_on()); is_first = false) {
      TRY(std::vector<Listed> window, read_window());
      Some unknown, directories, files;
      for (Listed& one : window)
        if (one.type == 0) unknown.push_back(&one);
      daemon_.for_each_parallel(child_, unknown, [&](Listed* one) { find_type(*one); });
      for (Listed& one : window)
        if (one.type != 0) (one.type == S_IFDIR ? directories : files).push_back(&one);
      for (const Listed* one : files) due_files_.insert(one->gfid);
      heal_directories(std::move(directories));
      std::erase_if(files, [&](const Listed* one) { return !due_files_.contains(one->gfid); });
      due_files_.clear();
      heal_files(files);
    }
    return Void{};
  }

  Result<std::vector<Listed>> read_window() {
    TRY(const std::vector<IndexEntry> entries, reader_.next(window_entries));
    std::vector<Listed> window;
    window.reserve(entries.size());
    for (const IndexEntry& entry : entries)
      if (!waiting_.skips(entry.gfid)) window.push_back({entry});
    if (group_.up() != group_.all() && entries.size() >= waiting_entries_min)
      for (const IndexEntry& entry : entries) waiting_.add(entry.gfid);
    return window;
  }

  /// cost  1 round trip. Suspends.
  void find_type(Listed& listed) {
    Call call = deleted_files::reaching(daemon_call());
    const auto there = group_.wind(child_, call, Lookup{.loc = Loc::of(inode_of(listed))});
    if (there && !there->stat.is_dir() && there->stat.nlink == 0)
      of_deleted_files_.push_back(listed);
    else if (there)
      listed.type = there->stat.type();
    else if (is_gone(there.error().code))
      reader_.drop(listed);
  }

  // --- Directories ------------------------------------------------------------------------------

  /// A directory that a brick lacks is created by the heal of its parent, so this retries while
  /// there is progress. Suspends.
  void heal_directories(Some directories) {
    while (!directories.empty()) {
      daemon_.for_each_parallel(child_, directories, [&](Listed* one) { heal_directory(*one); });
      descend();
      const std::size_t before = directories.size();
      std::erase_if(directories,
                    [](const Listed* one) { return one->outcome != Healed::incomplete; });
      if (directories.size() == before || !daemon_.may_run(child_)) break;
    }
    for (const Listed* one : directories) record_incomplete(*one);
  }

  /// Also heals the files that this creates, and notes the subdirectories for descend(). All of
  /// them are in the index too, so any that are left out wait for the next sweep. Suspends.
  void heal_directory(Listed& directory) {
    std::vector<Listed> files;
    RunningHeal heal;
    heal.on_created = [&](const HealWork::Created& entry) {
      const Iatt& made = entry.stat;
      std::vector<Listed>& created = made.is_dir() ? created_directories_ : files;
      if (created.size() < window_entries && (made.is_dir() || made.is_regular()))
        created.push_back({{.gfid = made.gfid, .type = made.type()},
                           entry.estimate.value_or(HealEstimate{}),
                           Healed::incomplete,
                           entry.estimate.has_value()});
    };
    heal.on_step = [&] {
      if (files.size() >= created_files_max) heal_created(std::exchange(files, {}));
    };
    examine(directory);
    heal_listed(directory, std::move(heal));
    heal_created(std::move(files));
  }

  /// Heals the created directories depth first, which keeps their list and the index short.
  /// Suspends.
  void descend() {
    while (!created_directories_.empty() && goes_on()) {
      reached("heal daemon: a sweep descends into a directory that it has created");
      const std::size_t count = std::clamp<std::size_t>(daemon_.work_.heal_policy().threads, 1,
                                                        created_directories_.size());
      std::vector<Listed> last(created_directories_.end() - static_cast<std::ptrdiff_t>(count),
                               created_directories_.end());
      created_directories_.resize(created_directories_.size() - count);
      daemon_.for_each_parallel(child_, last, [&](Listed& one) { heal_directory(one); });
    }
  }

  /// Directories take turns, so that no more files are healed at once than the policy allows.
  void heal_created(std::vector<Listed> files) {
    if (files.empty()) return;
    const std::lock_guard turn(healing_created_);
    for_each_file(files, [&](Listed& one) {
      if (!is_current()) return;
      if (!one.is_examined) examine(one);
      if (one.estimate.margin > 0 && ++created_with_margin_ >= created_files_max) begin_search();
      daemon_.backlog_.add_unqueued(one.estimate, group_.lane().now());
      heal_file(one);
      if (one.outcome == Healed::healed) due_files_.erase(one.gfid);
    });
  }

  // --- Files ------------------------------------------------------------------------------------

  /// Examines all files of a window, and heals them in the order of the backlog. Suspends.
  void heal_files(Some& files) {
    if (files.empty()) return;
    has_met_files_ = true;
    Backlog& backlog = daemon_.backlog_;
    backlog.expect(files.size());
    for_each_file(files, [&](Listed*& one) {
      if (!is_current()) return;
      examine(*one);
      backlog.add(static_cast<std::size_t>(&one - files.data()), one->estimate);
    });
    for_each_file(files, [&](const Listed*) {
      if (!backlog.has_next() || !is_current()) return;
      Listed& one = *files[backlog.take(group_.lane().now())];
      if (one.estimate.margin > 0 && !reader_.is_done()) begin_search();
      // Such a heal begins with its locks, and another daemon may have done it since.
      if (one.estimate.small_source && !reader_.still_lists(one))
        return backlog.remove(one.estimate);
      heal_file(one);
      if (one.outcome == Healed::incomplete) record_incomplete(one);
    });
    backlog.clear_queue();
  }

  /// The backlog counts the file already. Suspends.
  void heal_file(Listed& file) {
    if (hand_over(file)) return daemon_.backlog_.forget(file.estimate);
    file.outcome.reset();
    with_slot(file, [&] { heal_listed(file, {}); });
    if (file.outcome == Healed::healed || file.outcome == Healed::clean)
      daemon_.backlog_.remove(file.estimate);
  }

  /// Runs `heal` unless a new sweep takes over meanwhile. A small file needs no slot. Suspends.
  void with_slot(const Listed& file, auto heal) {
    const std::size_t slots = file.estimate.work_bytes > HealEstimate::small_bytes_max ? 1 : 0;
    daemon_.slot_freed_.wait_until([&] { return slots == 0 || has_free_slot(); });
    used_slots_ += slots;
    if (is_current()) heal();
    used_slots_ -= slots;
    if (slots > 0) daemon_.slot_freed_.notify_all();
  }

  /// Large files count against the policy's limit, but never take the sweep's last slot.
  bool has_free_slot() const {
    return used_slots_ == 0 ||
           used_slots_ + daemon_.large_files_.running() < daemon_.work_.heal_policy().threads;
  }

  bool hand_over(Listed& file, bool is_deleted = false) {
    const bool is_handed_over = daemon_.hand_over(
        {.gfid = file.gfid, .estimate = file.estimate, .child = child_, .is_deleted = is_deleted});
    if (is_handed_over) file.outcome.reset();
    return is_handed_over;
  }

  /// Files without a margin must not wait for the windows before theirs, or for a long descent. A
  /// second fiber therefore reads the whole index once, and heals only those.
  void begin_search() {
    if (std::exchange(has_searched_, true) || waiting_.is_skipping()) return;
    search_.spawn([this] {
      for (IndexReader reader(group_, daemon_call(), child_, true);
           !reader.is_done() && goes_on();) {
        const Result<std::vector<IndexEntry>> entries = reader.next(search_entries);
        if (!entries) return;  // the sweep meets the same error, and reports it
        for_each_file(*entries, [&](const IndexEntry& one) { rescue(one); });
      }
    });
  }

  /// The sweep comes to the file later, and reports a failure then.
  void rescue(const IndexEntry& entry) {
    if (entry.type != S_IFREG || !is_current()) return;
    Listed file{entry};
    examine(file);
    if (file.estimate.margin > 0 || daemon_.running_.contains(file.gfid) || hand_over(file)) return;
    with_slot(file, [&] {
      if (daemon_.heal_paced(inode_of(file), {.estimate = file.estimate}) == Healed::healed)
        daemon_.record_outcome(file.gfid, Healed::healed, crawl_);
    });
  }

  // --- Deleted files ----------------------------------------------------------------------------

  /// The index does not list a deleted file that merely lacks a copy, because no directory has it.
  /// Its entries stay while its blame matters, for all who judge a brick by its index. Suspends.
  Result<Void> heal_deleted_files() {
    TRY(const deleted_files::Survey survey,
        deleted_files::survey(group_.xlator().children(), daemon_call()));
    for (const IndexEntry& entry : of_deleted_files_)
      if (const auto file = survey.find(entry.gfid);
          file == survey.end() ? !is_open(entry) : !file->second.matters())
        reader_.drop(entry);
    std::vector<const deleted_files::Survey::value_type*> own;
    for (const auto& file : survey)
      if (std::ranges::count(file.second.holders, child_) > 0) own.push_back(&file);
    daemon_.for_each_parallel(child_, own, [&](const auto* file) {
      if (is_current()) heal_deleted(file->first, file->second);
    });
    return Void{};
  }

  /// The source of a migration does not count, because clients use the file on another subvolume.
  /// cost  1 round trip. Suspends.
  bool is_open(const IndexEntry& entry) {
    Call call = deleted_files::reaching(daemon_call());
    Lookup op{.loc = Loc::of(inode_of(entry))};
    op.xdata.set_int(keys::open_fd_count, 0);
    const auto found = group_.wind(child_, call, op);
    return found && (found->stat.mode & 07777) != S_ISVTX &&
           found->xdata.get_int(keys::open_fd_count).value_or(0) > 0;
  }

  void heal_deleted(const Gfid& gfid, const deleted_files::SurveyedFile& file) {
    Call call = deleted_files::reaching(daemon_call());
    const InodePtr inode = group_.inodes().intern(gfid, S_IFREG);
    if (file.is_overdue) {
      Ipc discard{.op = deleted_files::discard_ipc};
      discard.xdata.set_gfid(keys::gfid_req, gfid);
      // After a failure, the next sweep finds the file again.
      (void)group_.wind_all(group_.up(), call, discard);
      return reader_.drop({.gfid = gfid, .lists = {true, true}});
    }
    if (!file.matters()) return;
    const Result<Void> made =
        file.lacks_copy() ? daemon_.work_.restore_deleted(call, inode) : Void{};
    // The attempt has made each holder list the file again, also those that were swept before.
    if (!made && made.error() == Errno::nodata)
      for (const std::size_t holder : file.holders)
        IndexReader(group_, daemon_call(), holder, false)
            .find_and_drop({.gfid = gfid, .lists = {true, true}});
    if (!made) return daemon_.record_outcome(gfid, std::unexpected(made.error()), crawl_);
    // After an error, the heal reports it.
    Listed listed{{.gfid = gfid}, daemon_.work_.estimate(call, inode).value_or(HealEstimate{})};
    if (hand_over(listed, true)) return;
    const Result<Healed> outcome = daemon_.heal_paced(inode, {.is_deleted = true});
    // Programs close such files at any time.
    if (!outcome && is_gone(outcome.error())) return;
    if (outcome == Healed::clean && std::ranges::count(of_deleted_files_, gfid, &IndexEntry::gfid))
      daemon_.clear_index_entries(inode, true);
    daemon_.record_outcome(gfid, outcome, crawl_);
  }

  // --- One object -------------------------------------------------------------------------------

  /// An object that cannot be examined comes last; its heal reports the error. Suspends.
  void examine(Listed& listed) {
    listed.estimate = daemon_.work_.estimate(daemon_call(), inode_of(listed))
                          .value_or(HealEstimate{.margin = children_max});
  }

  /// The caller records an incomplete heal, because it may retry the object. Suspends.
  void heal_listed(Listed& listed, RunningHeal heal) {
    const InodePtr inode = inode_of(listed);
    heal.estimate = listed.estimate;
    const Result<Healed> outcome = daemon_.heal_paced(inode, std::move(heal));
    listed.outcome = outcome ? std::optional(*outcome) : std::nullopt;
    if (outcome == Healed::clean && reader_.still_lists(listed))
      daemon_.clear_index_entries(inode, false);
    if (outcome != Healed::incomplete) daemon_.record_outcome(listed.gfid, outcome, crawl_);
  }

  void record_incomplete(const Listed& listed) {
    daemon_.record_outcome(listed.gfid, Healed::incomplete, crawl_);
  }

  HealDaemon& daemon_;
  ChildGroup& group_;
  const std::size_t child_;
  HealCrawl& crawl_;
  WaitingObjects& waiting_;
  IndexReader reader_;
  const std::uint32_t generation_ = group_.generation();
  const bool may_restart_ = daemon_.fruitless_restarts_ < fruitless_restarts_max;
  std::vector<Listed> created_directories_;
  std::vector<IndexEntry> of_deleted_files_;
  std::set<Gfid> due_files_;  ///< The files of the window that no directory's heal has filled.
  Mutex healing_created_;
  std::size_t created_with_margin_ = 0, used_slots_ = 0;
  bool has_met_files_ = false, has_searched_ = false;
  Nursery search_;
};

Result<Void> HealDaemon::heal_index(std::size_t child, HealCrawl& crawl) {
  waiting_[child].begin({group_.generation(), wakes_ + own_wakes_});
  TRY_VOID(Sweep(*this, child, crawl).run());
  if (this_fiber::stopping()) return group_.raise(Errno::canceled);
  return Void{};
}

}  // namespace ashlar::cluster
