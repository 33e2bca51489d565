// The readdir implementation of translators whose children all have the same names.
#pragma once

#include <functional>
#include <optional>
#include <unordered_set>

#include "protocol/cluster/listings.h"
#include "xlators/cluster/common/child_group.h"

namespace ashlar::cluster {

/// Lists open directories. Each listing stays on one child, because offsets differ between
/// children. If that child fails, another child continues and the entries already returned are
/// skipped.
///
/// No heal counter shows a name that another program has removed from a brick. Where that matters,
/// a listing begins with a comparison of the children's digests, in the same round trip.
///
/// A listing with an attached ACQUIRE sends one request to each child that is up. It returns no
/// entries unless all of them grant the delegation, and every change has to reach one of them.
class DirectoryReader {
 public:
  explicit DirectoryReader(ChildGroup& group) : group_(group) {}

  /// cost  1 round trip; after a failure 1 more, and 1 for each batch without new entries.
  ///       Suspends.
  template <class F>
  Result<Readdir::Reply> list(Call& call, F& op);

 protected:
  ~DirectoryReader() = default;

  using SendLookup = std::function<Answers<Lookup>(const Lookup&)>;

  /// Assesses a directory as a lookup would, with a request that `send` takes to all children
  /// that are up. Returns the children that have all its names and attributes, or none if a child
  /// has not answered. Suspends in `send`.
  virtual ChildSet assess_directory(const Lookup& op, const SendLookup& send) = 0;
  /// The children that are never listed, and whose digests are not compared.
  virtual ChildSet never_listed() const { return {}; }
  /// Whether enough children are up to list a directory.
  virtual bool may_list() const = 0;
  /// Whether these children can serve reads, and every acknowledged change reaches one of them.
  virtual bool meet_every_quorum(ChildSet children) const = 0;
  /// The children that have all names of the directory; never empty. May suspend.
  /// errors  notconn, io
  virtual Result<ChildSet> good_listings(const Call& call, const InodePtr& directory) = 0;
  /// Precedes a listing through an open descriptor, which may be much older than the last lookup.
  /// May suspend.
  virtual void recheck_listings(const Call&, const InodePtr&) {}
  /// Chooses one of the `good` children.
  virtual std::size_t choose_listing(ChildSet good, const Inode& directory) const = 0;
  /// What a listing compares when it begins, if anything. See listing_keys::must_agree.
  virtual std::optional<listing_keys::Digest> digest_for(bool must_agree) const = 0;
  /// The children that may have lost different changes of the directory with their power, and whose
  /// names may prevail. The caller has just assessed it with good_listings().
  virtual ChildSet rival_listings(Inode& directory, ChildSet good) = 0;
  /// Precedes the lookup of a name that some children lack, if a lookup does not heal it at once.
  /// May suspend.
  virtual void heal_listed_name(const Call&, const Loc&) {}
  /// Discards the cached assessment of an object, and those that are under way.
  virtual void invalidate_listings(Inode& object) = 0;
  /// Removes hidden entries, and attributes that may be stale on this child.
  /// are_settled  an entry counts as current unless the child is known to be stale for it
  virtual void check_listing(const Inode& directory, const Call& call, std::size_t child,
                             std::vector<DirEntry>& entries, bool are_settled) = 0;
  /// The number of other children that must show the same attributes for a listed entry.
  virtual std::size_t witnesses_needed() const { return 0; }
  /// Adds the keys that check_listing() needs to the request for those children.
  virtual void ask_witness(Dict&) const {}

 private:
  /// What a comparison of the listings has found, before the names were healed.
  struct Disagreement {
    bool has_surplus = false;  ///< A child has listed a name that is gone.
    bool is_confirmed = false;
    ChildSet incomplete;  ///< The children that lacked an existing name.
  };

  template <class F>
  Result<Readdir::Reply> begin_listing(Call& call, const F& op);
  template <class F>
  Result<Readdir::Reply> list_window(Call& call, const F& op, ChildSet good);
  Result<Readdir::Reply> acquire_and_list(Call& call, Readdirp op);
  Result<ChildSet> find_sources(const Answers<Readdir>& answers, const Answers<Lookup>& copies,
                                ChildSet good) const;
  void forget_unsettled(Inode& directory, const std::unordered_set<Gfid, GfidHash>& unsettled);
  Result<Disagreement> resolve_differences(Call& call, const InodePtr& directory, ChildSet good,
                                           listing_keys::Digest digest);
  template <class F>
  Result<Readdir::Reply> restart_listing(Call& call, const F& op, ChildSet tried);
  template <class F>
  Result<Readdir::Reply> read_unlisted(Call& call, F op, std::size_t child);
  void record_entries(Fd& fd, const Call& call, std::size_t child, std::vector<DirEntry>& entries);

  // listed_attributes.cc
  ChildSet choose_witnesses(ChildSet children, const Inode& directory) const;
  void confirm_attributes(const Call& call, const InodePtr& directory, std::size_t lister,
                          std::vector<DirEntry>& entries, Answers<Readdirp> listings = {});

  ChildGroup& group_;
};

}  // namespace ashlar::cluster
