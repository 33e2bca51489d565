// Compares the attributes in one child's listing with those on other children. No heal counter
// shows an owner, a mode or a size that has changed on a brick itself.
#include <fcntl.h>

#include <map>
#include <tuple>

#include "protocol/caller_flags.h"
#include "xlators/cluster/common/directory_reader.h"

namespace ashlar::cluster {
namespace {

/// The entries of a listing whose attributes too few witnesses have confirmed so far.
class UnconfirmedEntries {
 public:
  UnconfirmedEntries(std::vector<DirEntry>& entries, std::size_t needed) : needed_(needed) {
    for (DirEntry& entry : entries)
      if (entry.stat.is_valid()) open_[entry.name] = {.stat = &entry.stat, .witnesses = {}};
  }

  bool empty() const { return open_.empty(); }
  /// The value of listing_keys::listed_names.
  std::string names() const {
    std::string list;
    for (const auto& [name, entry] : open_) list.append(name).push_back('/');
    return list;
  }
  void compare(std::size_t witness, const std::vector<DirEntry>& theirs) {
    for (const DirEntry& entry : theirs) {
      const auto own = open_.find(entry.name);
      if (own == open_.end() || compared(*own->second.stat) != compared(entry.stat)) continue;
      own->second.witnesses.add(witness);
      if (own->second.witnesses.size() >= needed_) open_.erase(own);
    }
  }
  void drop_attributes() {
    for (auto& [name, entry] : open_) *entry.stat = {};
  }

 private:
  struct Entry {
    Iatt* stat = nullptr;
    ChildSet witnesses;
  };
  using Compared = std::tuple<Gfid, std::uint32_t, std::uint32_t, std::uint32_t, std::uint64_t>;
  static Compared compared(const Iatt& stat) {
    return {stat.gfid, stat.mode, stat.uid, stat.gid, stat.is_regular() ? stat.size : 0};
  }

  const std::size_t needed_;
  std::map<std::string_view, Entry> open_;
};

}  // namespace

ChildSet DirectoryReader::choose_witnesses(ChildSet children, const Inode& directory) const {
  ChildSet chosen;
  while (chosen.size() < witnesses_needed() && chosen != children)
    chosen.add(choose_listing(children - chosen, directory));
  return chosen;
}

/// Removes the attributes that too few other children confirm, so that the caller looks them up.
/// listings  what other children have listed already
/// cost  0 if `listings` suffice, else 1 round trip; more if the children differ. Suspends.
void DirectoryReader::confirm_attributes(const Call& call, const InodePtr& directory,
                                         std::size_t lister, std::vector<DirEntry>& entries,
                                         Answers<Readdirp> listings) {
  if (witnesses_needed() == 0) return;
  UnconfirmedEntries unconfirmed(entries, witnesses_needed());
  const auto compare = [&](std::size_t witness) {
    std::vector<DirEntry>& theirs = (*listings[witness])->entries;
    check_listing(*directory, call, witness, theirs, true);
    unconfirmed.compare(witness, theirs);
  };
  for (const std::size_t witness : succeeded(listings) - ChildSet::of(lister)) compare(witness);
  Call own = caller_flags::for_housekeeping(call);
  for (ChildSet left = group_.up() - ChildSet::of(lister); !left.empty() && !unconfirmed.empty();) {
    const ChildSet witnesses = choose_witnesses(left, *directory);
    left -= witnesses;
    // A brick that does not know the key returns the entries that fit, so the size is small.
    Readdirp ask{.fd = Fd::anonymous(directory, O_RDONLY | O_DIRECTORY), .size = 256};
    ask.xdata.set_bytes(listing_keys::listed_names, unconfirmed.names());
    ask_witness(ask.xdata);
    listings = group_.wind_all(witnesses, own, ask);
    for (const std::size_t witness : succeeded(listings)) {
      if ((*listings[witness])->xdata.contains(listing_keys::listed_names))
        compare(witness);
      else
        unconfirmed.compare(witness, entries);
    }
  }
  unconfirmed.drop_attributes();
}

}  // namespace ashlar::cluster
