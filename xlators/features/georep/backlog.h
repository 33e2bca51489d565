// Backlog: the names, objects and directories that may differ between the sites, and the work that
// makes them equal. An item that fails stays in the backlog and is retried.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

#include "xlators/features/georep/flags.h"
#include "xlators/features/georep/names.h"
#include "xlators/features/georep/objects.h"
#include "xlators/features/georep/site.h"

namespace ashlar::georep {

/// Where an item comes from. The items that it leads to inherit this.
struct Origin {
  std::uint64_t round = 0;  ///< The round of the worker that has read it from the journals.
  bool is_scanned = false;  ///< A scan has reported it, so it has probably not changed.
};

class Backlog {
 public:
  /// may_proceed  is asked before each item; an error leaves the remaining items in the backlog
  Backlog(Site& primary, Site& secondary, bool is_sharded,
          std::function<Result<Void>()> may_proceed);

  /// Reads what earlier workers have left on the secondary. The items that they have skipped become
  /// items of `round`. Suspends.
  Result<Void> load(std::uint64_t round);

  void add_name(const Name& name, Origin origin);
  /// The attributes and xattrs of the object, and its data in `ranges`.
  void add_object(const Gfid& gfid, const Ranges& ranges, Origin origin);
  /// All names that the directory has on either site.
  void add_directory(const Gfid& gfid, Origin origin);

  struct Round {
    std::uint64_t number = 0;
    bool is_caught_up = false;  ///< It has read all journals to their ends.
    /// The data of a scanned file is taken to be equal if size and mtime are, and both ctimes are
    /// earlier than this.
    std::int64_t unchanged_before_s = 0;
    bool keeps_vanished = false;  ///< See Names::begin_round.
  };
  /// Works on all items that are due, and syncs what it changes. Returns whether it has finished
  /// any. Suspends.
  /// errors  the secondary could not sync, so finished items may be lost
  Result<bool> work(const Round& round);
  /// Removes obsolete parked objects. That can add names of `round`. Suspends.
  void clean_parking(std::uint64_t round);
  /// Called after a round that has read all journals to their ends. A name that outlasts several
  /// such rounds counts as failed, because no record can be expected that lets it finish.
  void count_caught_up_round();

  /// The rounds that have unfinished items, other than skipped ones.
  std::set<std::uint64_t> open_rounds() const;
  /// Whether there are items that work() has not tried yet.
  bool has_new_items() const;
  struct Summary {
    std::uint64_t names = 0, data = 0, attributes = 0, failures = 0, parked = 0;
    std::uint64_t skipped = 0;  ///< Among the failures.
    std::uint64_t finished = 0, bytes_sent = 0;
    std::vector<std::string> errors;  ///< Of the first few failures.
  };
  Summary summary() const;

 private:
  struct Item {
    Origin origin;
    Ranges ranges = {};
    bool has_news = true;            ///< It was added again since the last attempt began.
    bool waits = false;              ///< For another name, which is no failure.
    Scope scope = Scope::additions;  ///< What the last attempt on a name has needed.
    bool exceeded_limit = false;     ///< In the last attempt.
    /// It has exceeded a limit twice in a row. A flag keeps it instead of the stored position.
    bool is_skipped = false;
    std::string error = {};
    Nanos due{}, interval{};
    int caught_up_rounds = 0;

    bool is_stuck() const { return caught_up_rounds >= 5; }
  };
  template <class Key>
  static Item& add(std::map<Key, Item>& items, const Key& key, Origin origin);
  template <class Key, class Work>
  bool attempt(std::map<Key, Item>& items, const std::vector<Key>& keys, Work work);
  template <class Key>
  static std::vector<Key> due(const std::map<Key, Item>& items);
  Result<Void> compare_listings(const Gfid& directory, Origin origin);
  void record_failure(Item& item, const Error& error, const std::string& label);
  void work_on_names(std::vector<Name> names, Scope scope);
  std::vector<Name> waiting_names(Scope scope) const;
  Result<Void> make_name_equal(const Name& name, Item& item, Scope scope, std::size_t& displaced);
  void work_on_objects();
  Result<Void> make_object_equal(const Gfid& gfid, Item& item, bool are_shards_done);
  Result<Void> update_flags();

  Site& primary_;
  Site& secondary_;
  const std::function<Result<Void>()> may_proceed_;
  const Log log_{"georep"};
  Names names_{primary_, secondary_};
  Flags flags_{secondary_};
  Objects contents_;
  Round round_;
  std::map<Name, Item> dirty_names_;
  std::map<Gfid, Item> objects_, directories_;
  std::map<Gfid, std::string> parking_errors_;
  std::uint64_t finished_ = 0;
};

}  // namespace ashlar::georep
