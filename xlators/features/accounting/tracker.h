// Tracker: keeps a brick's ledger in step with its disk, through fops and through counts.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

#include "core/storage/files.h"
#include "core/xlator.h"
#include "protocol/brick/handle_walk.h"
#include "protocol/qos/pacer.h"
#include "protocol/quota_charge.h"
#include "xlators/features/accounting/ledger.h"
#include "xlators/features/accounting/state_file.h"

namespace ashlar::quota {

/// What the translator keeps with an inode.
struct InodeState final : Slot {
  Charge charge;  ///< As last entered. Valid if is_loaded.
  bool is_loaded = false;
  std::uint32_t changes = 0;        ///< In progress.
  std::uint32_t changes_begun = 0;  ///< Ever.
  /// The blocks in the last refused update of a sharded file's size. They stay allocated, so a
  /// client that repeats its write reports none.
  std::uint64_t refused_blocks = 0;
  Mutex reading;  ///< Held while the charge is read from the disk and entered.
  /// On a directory: held while one of its names changes, so that a name keeps leading to the
  /// object that was looked up.
  Mutex names;
};

/// Invariant: an exact ledger is the sum over all objects of the charge in the object's InodeState,
/// or on the disk if none is loaded. So every fop that can alter a charge runs within a Change.
///
/// Lock order: InodeState::names (by gfid), InodeState::reading, directory_renames().
class Tracker {
 public:
  /// `owner` is the translator directly above storage/posix. Unless `is_exact`, the ledger has
  /// estimates for some accounts, which serve until count() has finished.
  Tracker(Xlator& owner, std::string brick, Ledger ledger, bool is_exact)
      : owner_(owner), brick_(std::move(brick)), ledger_(std::move(ledger)), is_exact_(is_exact) {}

  /// One fop on one object, from before it starts until its effect is entered.
  class Change {
   public:
    enum class Intent : std::uint8_t { change, only_read };

    /// Loads the object's charge, and the ancestry of its directory. Suspends.
    Change(Tracker& tracker, InodePtr inode, Intent intent = Intent::change);
    ~Change();
    Change(const Change&) = delete;
    Change& operator=(const Change&) = delete;

    Gfid gfid() const { return inode_->gfid(); }
    const Charge& charge() const { return state_.charge; }
    InodeState& state() const { return state_; }
    /// The error with which the charge could not be loaded. It is then that of a missing object.
    const Result<Void>& loaded() const { return loaded_; }
    /// Enters a provisional charge, so that concurrent fops see it. finish() must follow.
    void expect(const Charge& charge);
    /// The fop may give the file this name. finish() uses it if the xattrs do not record it.
    void add_name(std::string reference) { new_names_.push_back(std::move(reference)); }
    /// Enters the fop's effect. `known` is the new charge if the reply tells it. The disk is read
    /// if it does not, or if another fop has overlapped with this one. Suspends.
    void finish(const std::optional<Charge>& known);

   private:
    Tracker& tracker_;
    InodePtr inode_;
    InodeState& state_;
    const bool began_alone_;
    const std::uint32_t number_;
    Result<Void> loaded_;
    std::vector<std::string> new_names_;
  };

  /// Replaces the ledger with a count of all gfid handles, while fops continue. Suspends, and
  /// pauses while clients are active.
  /// errors  canceled · those of listing a directory of handles; the old ledger stays
  /// version  the quota-version, without which a saved count is not continued
  /// is_obsolete  another count is wanted after this one, so this one is not worth saving
  Result<Void> count(std::uint32_t version, const bool& is_obsolete);
  /// Looks for the unfinished count of an earlier process. No fop may have begun yet. Suspends.
  void find_saved_count();
  /// A saved count is valid only while the brick stays unchanged. Suspends if there is one.
  void discard_saved_count();
  struct Progress {
    std::uint64_t permille = 0, seconds_left = 0;
  };
  /// Empty unless a count is running.
  std::optional<Progress> count_progress() const;

  /// Reads the sparse files again that were changed a while ago. File systems allocate and release
  /// blocks after a write has returned: XFS, for example, keeps spare blocks for minutes. Suspends.
  void update_allocations();

  /// Also loads the ancestry of the object's directory. Suspends.
  Charge charge_of(const InodePtr& inode) {
    return Change(*this, inode, Change::Intent::only_read).charge();
  }
  /// Makes the ledger know the ancestors of `directory`. Suspends unless the ledger is exact.
  void load_ancestry(Gfid directory);

  const Ledger& ledger() const { return ledger_; }
  /// No fop and no count may run from now on.
  Ledger release_ledger() { return std::move(ledger_); }
  bool is_exact() const { return is_exact_; }
  /// Whether the ledger depends on names that only a count can find again.
  bool has_unrecorded_names() const { return !unrecorded_.empty(); }
  /// How often an object could not be read in full since the last count began.
  std::uint64_t unreadable() const { return unreadable_; }
  InodeState& state_of(Inode& inode) const {
    return inode.slots().get_or_make<InodeState>(owner_.index());
  }
  /// A directory's handle is missing during its rename, which makes all directories below it
  /// unreachable. Renames of directories hold this mutex, and so do reads of directories.
  Mutex& directory_renames() { return directory_renames_; }

 private:
  /// A count takes the gfids in the order of their first byte. The objects with one first byte are
  /// a group, and a batch of groups is read in the order of the disk.
  struct Count {
    Ledger ledger;                      ///< Of the groups before `group`.
    unsigned group = 0, end_group = 0;  ///< The batch that is being read.
    unsigned first_group = 0;           ///< Where this process began, at `began_at`.
    Nanos began_at{0};
    double batch_done = 0;  ///< From 0 to 1.
    bool is_in_batch(const Gfid& gfid) const {
      return gfid.bytes[0] >= group && gfid.bytes[0] < end_group;
    }
    /// The objects of the batch that fops have touched meanwhile. What was read of them may be out
    /// of date, so their InodeState is used instead.
    std::unordered_map<Gfid, InodePtr, GfidHash> touched;
    std::vector<Gfid> with_unknown_names;
    qos::Pacer pacer;
  };
  using Charges = std::vector<std::pair<Gfid, Charge>>;
  using Names = std::map<Gfid, std::vector<std::string>>;
  /// When update_allocations() reads a file next, and how long it has waited for that.
  struct Recheck {
    Nanos due, delay;
  };

  void enter(const Gfid& gfid, InodeState& state, const Charge& charge);
  bool lacks_handle(const Gfid& gfid) const;
  Result<Charge> read(const Gfid& gfid, bool is_directory, std::vector<std::string> new_names = {});
  Result<Charge> read_file(const Gfid& gfid, std::vector<std::string> new_names);
  Result<Charge> read_handle(const Gfid& gfid, std::vector<std::string>& unrecorded);
  Result<Charge> read_directory(const Gfid& gfid);
  void report_unreadable(const Gfid& gfid, const Error& error);

  // count.cc
  void resume(Count& count, std::uint32_t version);
  void save(Count& count, std::uint32_t version);
  Result<Void> count_batch(Count& count);
  Result<std::vector<HandleWalk::Handle>> list_batch(Count& count);
  Result<Charges> read_batch(Count& count);
  Charge complete(Count& count, const Gfid& gfid, Result<Charge> charge);
  Result<Names> search_names(const std::vector<Gfid>& files, qos::Pacer pacer = {}) const;

  Xlator& owner_;
  const std::string brick_;
  /// The brick's directory, if it can be opened. storage/posix has it open, so this does not block.
  const Descriptor root_{::open(brick_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
  const Log log_{"quota"};
  Ledger ledger_;
  bool is_exact_;
  Count* count_ = nullptr;
  const StateFile count_file_ = StateFile::of_count(brick_);
  bool is_count_saved_ = false;  ///< Or being saved.
  Mutex using_count_file_;
  std::uint64_t changes_ = 0;     ///< How many have begun.
  std::vector<Inode*> changing_;  ///< One element for each Change.
  std::uint64_t unreadable_ = 0;
  /// The names ("PARENT-GFID/NAME") of files whose xattrs lack them or cannot be listed.
  Names unrecorded_;
  std::map<Gfid, Recheck> rechecks_;
  Mutex directory_renames_;
};

}  // namespace ashlar::quota
