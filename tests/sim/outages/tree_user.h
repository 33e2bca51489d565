// TreeUser: the application of a history with outages.
#pragma once

#include <string>

#include "tests/sim/outages/promised_tree.h"
#include "tests/sim/session.h"

namespace ashlar::sim {

/// Changes data, attributes and names, syncs some of the changes, and records the promises that
/// result. Every call must succeed unless its client is killed. All public functions suspend.
class TreeUser {
 public:
  /// The operations of one period of work.
  enum class Mix : std::uint8_t {
    any,
    data,
    log,
    names,
    attributes,
    copies,
    // `any` and `mixes` do not include the following.
    renames,
    moves,  ///< Renames and removals of files, which need no new data.
    reuse,  ///< A name goes to a new object.
  };
  static constexpr std::size_t mixes = 6;

  TreeUser(Cluster& cluster, PromisedTree& tree)
      : cluster_(cluster), tree_(tree), plan_(cluster.streams().workload.fork()) {}

  /// Creates and syncs some directories and files.
  void prepare();
  /// Carries out one operation, and syncs its result if `syncs` is set.
  void act(Mix mix, bool syncs);
  /// Appends a few records to the file of the last operation, without a sync.
  void append_more();
  /// Does so with two writes on one descriptor, and calls `between` after the first.
  void append_twice(const std::function<void()>& between);
  /// Appends twice through one descriptor, and reads the file while `between` runs, so that the
  /// client keeps its lock. Calls `before_second` right before the second append.
  void append_while_reading(const std::function<void()>& between,
                            const std::function<void()>& before_second);
  /// Syncs every file, without a change.
  void sync_files();
  /// See inspect_tree().
  void inspect(bool is_healed);
  /// Reads the files without checking them, so that the client begins to repair them.
  void browse() { browse(tree_.paths); }
  void browse(const std::map<std::string, Gfid>& paths);

  std::size_t client = 0;
  std::string occasion = "before any fault";  ///< Ends each message.

 private:
  using Operation = Result<Void> (TreeUser::*)();
  using Place = Session::Place;
  enum class Kind : std::uint8_t { file, directory, any };

  void run(Operation operation);
  template <class R>
  R traced(const std::string& what, R outcome);
  std::string pick(Kind kind);
  std::string new_path();
  Result<Place> find(const std::string& path);

  Result<Void> create() { return create_at(new_path()); }
  Result<Void> create_at(const std::string& path);
  Result<Void> make_directory() { return make_directory_at(new_path()); }
  Result<Void> make_directory_at(const std::string& path);
  void note_creation(bool is_acknowledged, const std::string& path, const Loc& loc,
                     const Gfid& gfid, bool is_dir);
  Result<Void> rename_file();
  Result<Void> rename_directory();
  Result<Void> replace();
  Result<Void> replace_for_certain();
  Result<Void> save();
  Result<Void> rename(const std::string& from, const std::string& to);
  Result<Void> link();
  Result<Void> unlink() { return unlink_at(pick(Kind::file)); }
  Result<Void> unlink_at(const std::string& path);
  Result<Void> save_again();
  Result<Void> recreate_file();
  Result<Void> recreate_directory();
  Result<Void> sync_names(const InodePtr& directory);

  Result<Void> append();
  Result<Void> append_to_log();
  Result<Void> append_to_last();
  Result<Void> append_to(const std::string& path, std::size_t count);
  Result<Void> append_around_reads();
  Result<Void> overwrite();
  Result<Void> truncate();
  Result<Void> write(const FdPtr& fd, std::size_t begin, std::size_t count);
  Result<Void> set_mode();
  Result<Void> set_xattr();
  Result<Void> sync_object(const Place& place);
  Result<Void> sync_each_file();

  Cluster& cluster_;
  PromisedTree& tree_;
  RandomStream plan_;
  std::uint64_t operations_ = 0, numbers_ = 0;
  std::string last_path_;  ///< Many operations use the same file as the previous one.

  // These belong to the current operation.
  RandomStream random_{0};
  Session* session_ = nullptr;
  bool syncs_ = true;
  std::function<void()> after_first_write_, during_reads_, after_reads_;
  bool has_outdated_path_ = false;
  std::string last_call_;
};

}  // namespace ashlar::sim
