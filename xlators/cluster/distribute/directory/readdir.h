// Opens and lists directories.
#pragma once

#include <map>

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Directories;
class DirectoryFops;
class DirectoryHeal;
class LinktoRepair;
class NameLookup;
class TrashDirectories;

/// Lists one subvolume after the other, without linkto files and with each name once, also while
/// files migrate.
class ReaddirFops : Component {
 public:
  ReaddirFops(Context& context, Directories& directories, DirectoryHeal& heal, NameLookup& lookup,
              LinktoRepair& linkto, DirectoryFops& directory_fops, TrashDirectories& trash)
      : Component(context),
        directories_(directories),
        heal_(heal),
        lookup_(lookup),
        linkto_(linkto),
        directory_fops_(directory_fops),
        trash_(trash) {}

  /// Opens the directory on all subvolumes. cost  1 round trip
  Result<Opendir::Reply> fop(Call& call, Opendir& op);
  /// Returns the next entries, with their attributes unless the request has s3_keys::plain_names.
  /// errors  those of subvolumes · stale: the listing cannot be completed, and must be repeated
  /// cost  1 round trip, and 1 for each further subvolume if the entries do not fill the reply; at
  ///       the end, a lookup of each file that has migrated past the listing
  Result<Readdirp::Reply> read_directory(Call& call, Readdirp& op);
  /// Answers a request with sorted_window::from. errors  those of subvolumes. cost  2 round trips
  Result<Readdir::Reply> read_window(Call& call, Readdir op);
  /// Records which subvolume each protocol/client is below. Call once, when the graph is complete.
  void map_leaves();

 private:
  struct Batch {
    std::vector<DirEntry> entries;
    std::uint64_t next_offset = 0;
    bool at_end = false;
    bool does_not_fit = false;  ///< The batch was left in the read-ahead buffer.
  };

  Result<Readdirp::Reply> read_subvolumes(Call& call, Readdirp& op);
  void read_ahead(const Call& call, const Readdirp& op, ReadAhead& ahead, Child reached);
  Result<Batch> take_batch(Call& call, const Readdirp& op, Child child, std::uint64_t offset,
                           ReadAhead& ahead, std::size_t room);
  Result<Readdirp::Reply> read_one(Call& call, const Readdirp& op, Child child,
                                   std::uint64_t offset);
  Result<Readdirp::Reply> send(Call& call, Readdirp op, Child child, std::uint64_t offset);
  Result<bool> is_listed_linkto(const Call& call, const InodePtr& directory, Child child,
                                DirEntry& entry);
  Result<bool> is_left_after_rename(const Call& call, const InodePtr& directory, Child child,
                                    DirEntry& entry);
  void add_attributes(const Inode& directory, std::map<Child, Lookup::Reply> copies, Dict& xdata);
  void filter(const Call& call, const FdPtr& fd, Child child, std::vector<DirEntry>& entries);
  void filter_names(const FdPtr& fd, Child child, std::vector<DirEntry>& entries);
  bool shows_directory(const std::vector<bool>& is_up, const LayoutPtr& layout,
                       std::string_view entry_name, Child child) const;

  // moved_files.cc
  static bool is_offset_of_moved_file(std::uint64_t offset);
  static bool may_have_missed_files(ListedNames& shown);
  Result<Readdirp::Reply> read_moved_files(Call& call, const Readdirp& op);
  Result<std::optional<Iatt>> find_suspect(const Call& call, const Loc& loc, ListedNames& shown);
  Result<bool> have_files_moved(Call& call, const FdPtr& fd, ListedNames& shown);
  Result<Void> suspect_all_names(Call& call, const FdPtr& fd);

  Directories& directories_;
  DirectoryHeal& heal_;
  NameLookup& lookup_;
  LinktoRepair& linkto_;
  DirectoryFops& directory_fops_;
  TrashDirectories& trash_;
  std::uint64_t leaf_count_ = 0;
  std::vector<std::optional<Child>> child_of_leaf_;
};

}  // namespace ashlar::distribute
