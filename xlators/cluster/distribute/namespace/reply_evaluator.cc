// Files that a rename replaces on another subvolume than that of the new file (rename.cc).
//
// For a while both files are under the new name, and a client that dies leaves them so. The hashed subvolume says which of
// the two the name leads to; but when that one is removed, the other would have the name. So the old file gets a mark first:
// the xattr move says by which file it is replaced ("r GFID"), and linkto keeps a brick from removing the name alone.
// Where the old file stays by another name, the mark goes after the rename. What stays because the rename failed, or its client
// died, keeps it until a rebalance: it is removed in more steps, no more.
#include <sys/xattr.h>

#include <algorithm>

#include "xlators/cluster/distribute/distribute.h"

namespace ashlar::distribute {
namespace {

constexpr std::string_view replaced_by = "r ";

}  // namespace

/// Under the name that the answers are of: who has the file by which that of `child` is, or was to be, replaced.
std::optional<Child> Distribute::successor_of(const Answers<Lookup>& answers, Child child) const {
  if (!answers[child] || looks_like_linkto(answers[child]->stat)) return std::nullopt;
  const auto mark = answers[child]->xdata.get_text(xattrs_.move);
  if (!mark || !mark->starts_with(replaced_by)) return std::nullopt;
  const std::string_view gfid = mark->substr(replaced_by.size());
  for (const Child other : all_)
    if (other != child && answers[other] && !is_linkto(answers[other]) &&
        answers[other]->stat.gfid.text() == gfid)
      return other;
  return std::nullopt;
}

/// The subvolume that would have that file, if it has not answered.
std::optional<Child> Distribute::unseen_successor(const Answers<Lookup>& answers,
                                                  Child child) const {
  const Dict& marks = answers[child]->xdata;
  if (!marks.get_text(xattrs_.move).value_or("").starts_with(replaced_by)) return std::nullopt;
  const std::optional<Child> other = child_named(marks.get_text(xattrs_.linkto).value_or(""));
  if (!other || answers[*other] || is_absent(answers[*other].error().code)) return std::nullopt;
  return other;
}

/// Is there a linkto file of this file under the name that the answers are of?
bool Distribute::has_linkto_to(const Answers<Lookup>& answers, const Gfid& gfid) const {
  return std::ranges::any_of(
      answers, [&](const auto& answer) { return is_linkto(answer) && answer->stat.gfid == gfid; });
}

/// Of a name that leads to `place`: has `child` what a rename left there that was cut short? The file that was replaced; or the one
/// that was to replace it, if the subvolume that the name hashes to says so. That goes even if it has lost its old name since:
/// somebody removed it.
bool Distribute::is_left_by_rename(const Answers<Lookup>& answers, const Place& place,
                                   Child child) const {
  if (!place.exists() || child == place.cached || !answers[child]) return false;
  if (successor_of(answers, child) == place.cached) return true;
  const bool is_agreed = place.cached == place.hashed || place.has_linkto;
  return is_agreed && successor_of(answers, *place.cached) == child &&
         !has_linkto_to(answers, answers[child]->stat.gfid);
}

/// With the mode of a linkto file, or of a file that moves, the mark would mean something else: such files get none. One that is
/// there already stays, as a move may have made it. For that reason the request is not sent again when its connection is
/// lost, and with it the lock on the file.
/// errors  notconn: begin anew. Suspends; cost 1 round trip
Result<Void> Distribute::mark_replaced(Call& caller, const Place& old, const Place& by) {
  if (looks_like_linkto(old.stat) || is_migrating(old.stat)) return Void{};
  Call call = as_root(caller);
  Setxattr mark{.loc = Loc::of(inodes().intern(old.stat)), .flags = XATTR_CREATE};
  mark.dict.set_text(DictKey(xattrs_.linkto), child_name(*by.cached));
  mark.dict.set_text(DictKey(xattrs_.move), std::string(replaced_by) + by.stat.gfid.text());
  const Result<Setxattr::Reply> marked = at(*old.cached, call, mark);
  if (!marked && marked.error() != Errno::exist) return std::unexpected(marked.error());
  return Void{};
}

}  // namespace ashlar::distribute
