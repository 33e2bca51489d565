// TODO
#pragma once

#include "xlators/cluster/distribute/component.h"

namespace ashlar::distribute {

class Directories;
class DirectoryFops;
class DirectoryHeal;
class LinktoRepair;
class NameLookup;

class ReaddirFops : Component {
 public:
  ReaddirFops(Context& context, Directories& directories, DirectoryHeal& heal, NameLookup& lookup,
              LinktoRepair& linkto, DirectoryFops& directory_fops)
      : Component(context),
        directories_(directories),
        heal_(heal),
        lookup_(lookup),
        linkto_(linkto),
        directory_fops_(directory_fops) {}

  Result<Opendir::Reply> fop(Call& call, Opendir& op);
  Result<Readdirp::Reply> read_directory(Call& call, Readdirp& op);
  void map_leaves();

 private:
  struct Batch {
    std::vector<DirEntry> entries;
    std::uint64_t next_offset = 0;
    bool at_end = false;
    bool does_not_fit = false;  ///< It was not taken.
  };

  Result<Readdirp::Reply> read_subvolumes(Call& call, Readdirp& op);
  void read_ahead(const Call& call, const Readdirp& op, ReadAhead& ahead);
  Result<Batch> take_batch(Call& call, const Readdirp& op, Child child, std::uint64_t offset,
                           ReadAhead& ahead, std::size_t room);
  Result<Readdirp::Reply> read_one(Call& call, const Readdirp& op, Child child,
                                   std::uint64_t offset);
  Result<bool> is_listed_linkto(const InodePtr& directory, Child child, DirEntry& entry);
  Result<bool> is_pending_link(const InodePtr& directory, Child child, const DirEntry& entry);
  void filter(const FdPtr& fd, Child child, std::vector<DirEntry>& entries);
  bool shows_directory(const std::vector<bool>& is_up, const LayoutPtr& layout,
                       std::string_view entry_name, Child child) const;

  Directories& directories_;
  DirectoryHeal& heal_;
  NameLookup& lookup_;
  LinktoRepair& linkto_;
  DirectoryFops& directory_fops_;
  std::uint64_t leaf_count_ = 0;
  std::vector<std::optional<Child>> child_of_leaf_;
};

}  // namespace ashlar::distribute
