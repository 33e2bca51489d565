// What a name leads to: the hashed subvolume knows, or knows who knows (spec/cluster.md §2.8).
//
// A lookup takes no lock as long as what it sees fits together: data where the name hashes to, or a
// linkto file there and the data where it points. What does not fit is either a change that another
// client is in the middle of, or what a failure left; both look alike. So the lookup then takes the
// namespace lock, which awaits the end of the change, and looks again (settle.cc).
#include <algorithm>

#include "xlators/cluster/distribute/distribute.h"

namespace ashlar::distribute {

Dict Distribute::with_own_keys(const Dict& xdata, bool is_root) const {
  Dict keyed = xdata;
  keyed.erase(keys::gfid_req);
  keyed.set_int(DictKey(xattrs_.layout), static_cast<std::int64_t>(16));
  keyed.set_int(DictKey(xattrs_.mds), static_cast<std::int64_t>(4));
  keyed.set_int(DictKey(xattrs_.linkto), static_cast<std::int64_t>(256));
  keyed.set_int(DictKey(xattrs_.move), static_cast<std::int64_t>(64));
  if (is_root) keyed.set_int(DictKey(xattrs_.commit), static_cast<std::int64_t>(4));
  return keyed;
}

/// The subvolume that a linkto file points to; nothing when it is no linkto file, or one to a
/// subvolume that this volume does not have.
std::optional<Child> Distribute::linkto_of(const Iatt& stat, const Dict& xdata) const {
  if (!looks_like_linkto(stat)) return std::nullopt;
  const auto target = xdata.get_text(xattrs_.linkto);
  return target ? child_named(*target) : std::nullopt;
}

bool Distribute::is_linkto(const Result<Lookup::Reply>& answer) const {
  return answer && looks_like_linkto(answer->stat) && answer->xdata.contains(xattrs_.linkto);
}

/// Could a name that its hashed subvolume does not have be elsewhere all the same?
/// source  `spec/cluster.md` §2.6
bool Distribute::must_look_everywhere(const Layout& parent) const {
  if (is_single()) return false;
  if (options_.lookup_optimize && options_.rebalance_cmd == 0)
    return parent.commit() != commit_hash_;
  if (options_.lookup_unhashed == "auto")
    return parent.commit() == Range::no_commit || parent.commit() == Range::changed;
  return option_text::parse_bool(options_.lookup_unhashed).value_or(true);
}

Answers<Lookup> Distribute::ask_all(Call& call, const Loc& loc, const Dict& xdata) {
  Lookup op{.loc = loc, .xdata = xdata};
  // What should be there is for the caller to compare.
  if (op.loc.is_named()) op.loc.inode = {};
  return at_all(call, op);
}

/// A file here and a directory there: without the namespace lock that may be a name that changed
/// while the subvolumes were asked.
bool Distribute::is_mixed(const Answers<Lookup>& answers) const {
  bool has_file = false, has_directory = false;
  for (const auto& answer : answers) {
    if (!answer || is_linkto(answer)) continue;
    (answer->stat.is_dir() ? has_directory : has_file) = true;
  }
  return has_file && has_directory;
}

/// Where the source of a move is whose target, complete, `child` has. Nothing: it has no such.
std::optional<Child> Distribute::source_of(const Answers<Lookup>& answers, Child child) const {
  if (!answers[child] || !is_migrating(answers[child]->stat)) return std::nullopt;
  const Moving target = moving_from(*answers[child]);
  return target.role == Moving::Role::target ? target.peer : std::nullopt;
}

/// The move was broken off when its target was complete: the source went on alone, and what the target has is old.
bool Distribute::is_abandoned(const Answers<Lookup>& answers, Child child) const {
  const auto source = source_of(answers, child);
  if (!source || !answers[*source]) return false;
  const Iatt& file = answers[*source]->stat;
  return file.gfid == answers[child]->stat.gfid && file.is_regular() && !looks_like_linkto(file) &&
         !is_migrating(file);
}

/// What the answers of all subvolumes mean for one name.
///
/// errors  notconn: only a subvolume that is down knows whether a move has ended · io: a file and a directory · those of
///         the hashed subvolume, or notconn, when nothing was found and the name may exist all the same
Result<Place> Distribute::judge(const Loc& loc, std::optional<Child> hashed,
                                const Answers<Lookup>& answers) const {
  Place place{.hashed = hashed.value_or(0)};
  std::vector<Child> files, directories;
  bool has_linktos = false;
  std::optional<Errno> failure;
  for (Child child = 0; child < answers.size(); ++child) {
    const auto& answer = answers[child];
    if (!answer) {
      if (!is_absent(answer.error().code) && (!failure || child == hashed))
        failure = answer.error().code;
    } else if (answer->stat.is_dir()) {
      directories.push_back(child);
    } else if (is_linkto(answer) || is_abandoned(answers, child)) {
      has_linktos = true;
    } else {
      const auto source = source_of(answers, child);
      if (source && !answers[*source] && !is_absent(answers[*source].error().code))
        return raise(answers[*source].error().code);
      files.push_back(child);
    }
  }
  if (!files.empty() && !directories.empty()) {
    log_.error("{} is a file on {} and a directory on {}; remove one of them on its brick",
               describe(loc), child_name(files[0]), child_name(directories[0]));
    return raise(Errno::io);
  }
  const bool hashed_knows =
      hashed && (answers[*hashed] || is_absent(answers[*hashed].error().code));
  if (files.empty() && directories.empty()) {
    // A linkto file may lead to data that is only out of sight.
    if (failure && (!hashed_knows || has_linktos)) return raise(*failure);
    place.is_settled = !has_linktos;
    place.is_unconfirmed = true;
    place.is_partial = failure.has_value();
    return place;
  }
  const std::vector<Child>& found = files.empty() ? directories : files;
  place.cached = found.front();
  if (hashed && std::ranges::find(found, *hashed) != found.end()) place.cached = *hashed;
  const std::optional<Child> linked =
      hashed && is_linkto(answers[*hashed])
          ? linkto_of(answers[*hashed]->stat, answers[*hashed]->xdata)
          : std::nullopt;
  if (linked && std::ranges::find(files, *linked) != files.end() &&
      answers[*linked]->stat.gfid == answers[*hashed]->stat.gfid) {
    place.cached = *linked;
    place.has_linkto = true;
  }
  if (files.size() > 1 && !place.has_linkto && place.cached != hashed) {
    // The layout has changed since a rename stopped half way: what the hashed subvolume of then has tells whether it happened.
    for (const Child child : files)
      if (const auto successor = successor_of(answers, child))
        place.cached = has_linkto_to(answers, answers[*successor]->stat.gfid) ? *successor : child;
  }
  if (files.size() > 1)
    log_.warning("{} has data on {} subvolumes; that on {} counts", describe(loc), files.size(),
                 child_name(*place.cached));
  place.stat = answers[*place.cached]->stat;
  place.xdata = answers[*place.cached]->xdata;
  place.postparent = answers[*place.cached]->postparent;
  place.is_settled =
      !directories.empty() || !hashed_knows || place.cached == hashed || place.has_linkto;
  for (const Child child : files)
    if (hashed_knows &&
        (place.is_stray(child, answers[child]->stat) || is_left_by_rename(answers, place, child)))
      place.is_settled = false;
  for (const Child child : all_)
    if (is_abandoned(answers, child)) place.is_settled = false;
  return place;
}

/// Reads the linkto file that the hashed subvolume has, and looks where it points. Not settled:
/// whatever it saw does not fit. Suspends; cost 1 round trip, 2 when the linkto was a surprise
Result<Place> Distribute::follow(Call& call, const Loc& loc, Child hashed, const Dict& xdata) {
  Place unsettled{.hashed = hashed, .is_settled = false};
  Lookup linkto{.loc = Loc::of(loc.parent, loc.name), .xdata = with_own_keys(xdata)};
  const Result<Lookup::Reply> link = at(hashed, call, linkto);
  if (!link) {
    if (is_absent(link.error().code)) return unsettled;
    return std::unexpected(link.error());
  }
  if (!is_linkto(link)) {
    if (looks_like_linkto(link->stat))  // an empty file of that mode, as applications may make them
      return Place{.hashed = hashed,
                   .cached = hashed,
                   .stat = link->stat,
                   .postparent = link->postparent,
                   .xdata = link->xdata};
    return unsettled;
  }
  const auto target = linkto_of(link->stat, link->xdata);
  if (!target || *target == hashed) return unsettled;
  Lookup data{.loc = Loc::of(loc.parent, loc.name), .xdata = xdata};
  data.xdata.erase(keys::gfid_req);
  Result<Lookup::Reply> found = at(*target, call, data);
  if (!found) {
    if (is_absent(found.error().code)) return unsettled;
    return std::unexpected(found.error());
  }
  if (found->stat.gfid != link->stat.gfid || found->stat.is_dir() || looks_like_linkto(found->stat))
    return unsettled;
  return Place{.hashed = hashed,
               .cached = *target,
               .has_linkto = true,
               .stat = found->stat,
               .postparent = found->postparent,
               .xdata = std::move(found->xdata)};
}

/// Had the subvolume this range of the parent when it missed the name? A rebalance may have given
/// the directory a new layout, of which nothing tells, and moved the file. Ashlar's bricks say so
/// with the miss; GlusterFS's are asked. Suspends then; cost 1 round trip
Result<bool> Distribute::is_of_range(Call& call, const Loc& loc, Child hashed, const Range& range,
                                     const Error& miss) {
  if (const auto has_failed = miss.xdata.get_int(keys::preop_check_failed)) return *has_failed == 0;
  return has_range(call, loc.parent, hashed, range);
}

/// What is under the name, as far as one can tell without locks. A directory is merged, and healed
/// if need be.
/// range  a miss is believed as long as the hashed subvolume has it; nothing: never
/// Suspends; cost 1 round trip for a file where it hashes to, for a name that there is not and for
/// directories that were seen before, 2 for others, 2 to 3 for files elsewhere
Result<Place> Distribute::look(Call& call, const Loc& loc, Child hashed,
                               const std::optional<Range>& range, const Dict& xdata) {
  const NameHints::Kind hint = hints_.find(loc);
  if (hint == NameHints::Kind::linked) {
    TRY(Place place, follow(call, loc, hashed, xdata));
    if (place.is_settled) return place;
  } else if (hint != NameHints::Kind::directory) {
    Lookup op{.loc = Loc::of(loc.parent, loc.name), .xdata = xdata};
    op.xdata.erase(keys::gfid_req);
    if (range) op.xdata.set_bytes(keys::preop_parent_key, xattrs_.layout + '\0' + range->bytes());
    Result<Lookup::Reply> answer = at(hashed, call, op);
    if (!answer) {
      const Errno code = answer.error().code;
      if (code == Errno::noent && range) {
        TRY(const bool is_current, is_of_range(call, loc, hashed, *range, answer.error()));
        return Place{.hashed = hashed, .is_misled = !is_current};
      }
      if (code != Errno::noent && code != Errno::notconn && code != Errno::nodata)
        return std::unexpected(std::move(answer).error());
    } else if (looks_like_linkto(answer->stat)) {
      TRY(Place place, follow(call, loc, hashed, xdata));
      if (place.is_settled) return place;
    } else if (!answer->stat.is_dir() && !is_migrating(answer->stat)) {
      return Place{.hashed = hashed,
                   .cached = hashed,
                   .stat = answer->stat,
                   .postparent = answer->postparent,
                   .xdata = std::move(answer->xdata)};
    }
  }
  Answers<Lookup> answers = ask_all(call, loc, with_own_keys(xdata));
  TRY_VOID(adopt(call, loc, xdata, answers));
  if (is_mixed(answers)) return Place{.hashed = hashed, .is_settled = false};
  TRY(Place place, judge(loc, hashed, answers));
  if (place.is_dir()) return directory(call, loc, hashed, answers);
  return place;
}

/// By the layout that the directory has now. Suspends; cost 2 round trips
Result<Place> Distribute::look_anew(Call& call, const Loc& loc, const Dict& xdata) {
  hints_.forget(loc);
  TRY_VOID(refresh_layout(call, loc.parent));
  TRY(const LayoutPtr layout, whole_layout(call, loc.parent));
  TRY(const Child hashed, hashed_child(*layout, loc.name));
  return look(call, loc, hashed, std::nullopt, xdata);
}

/// Objects that were put on a brick without GlusterFS get their gfid: the one that others have for
/// the name, or the one that the caller offers. Suspends; cost 1 round trip when there are any
Result<Void> Distribute::adopt(Call& call, const Loc& loc, const Dict& xdata,
                               Answers<Lookup>& answers) {
  auto lacks_gfid = [](const auto& answer) {
    return !answer && answer.error().code == Errno::nodata;
  };
  if (std::ranges::none_of(answers, lacks_gfid)) return Void{};
  Gfid gfid = xdata.get_gfid(keys::gfid_req).value_or(Gfid::null());
  for (const auto& answer : answers)
    if (answer) gfid = answer->stat.gfid;
  if (gfid.is_null()) return Void{};
  Dict keyed = with_own_keys(xdata);
  keyed.set_gfid(keys::gfid_req, gfid);
  answers = ask_all(call, loc, keyed);
  return Void{};
}

/// None of the subvolumes that answered has the name, which lies in this range.
/// errors  notconn: another one may have it, as a rebalance has not done this directory, or heal gave it other ranges
Result<Void> Distribute::check_sight(const Place& miss, const Range& range) const {
  const bool is_believed = commit_hash_ == 0 && range.commit != Range::changed;
  if (!miss.is_partial || is_believed || range.commit == commit_hash_) return Void{};
  return raise(Errno::notconn, "a subvolume that may have the name is down");
}

/// Of several subvolumes none had the name; but a rebalance may have moved the file from one that was asked late to one
/// that was asked before. It can only have gone where the name hashes to, which is asked again.
/// errors  as check_sight. Suspends; cost 1 round trip, 3 more when the layout has changed
Result<Place> Distribute::confirm_miss(Call& call, const Loc& loc, Place place, const Dict& xdata) {
  constexpr int attempts_max = 8;
  for (int attempt = 0; attempt < attempts_max; ++attempt) {
    TRY(const LayoutPtr layout, whole_layout(call, loc.parent));
    TRY(const Child hashed, hashed_child(*layout, loc.name));
    const Range& range = (*layout)[hashed].range;
    TRY_VOID(check_sight(place, range));
    hints_.forget(loc);
    TRY(place, look(call, loc, hashed, range, xdata));
    if (!place.is_misled) return place;
    TRY(place, look_anew(call, loc, xdata));
    if (place.exists() || !place.is_settled) return place;
  }
  return raise(Errno::io, "the layout of the directory changes again and again");
}

/// What is under the name; what does not fit together is settled. No such name is a Place, too.
/// errors  those of the hashed subvolume · io. Suspends; cost as look; 1 round trip more for the first
///         name that a directory lacks
Result<Place> Distribute::find(Call& call, const Loc& loc, const Dict& xdata) {
  TRY(const LayoutPtr layout, whole_layout(call, loc.parent));
  const std::optional<Child> hashed = layout->child_at(rules_.hash(loc.name));
  Result<Place> place = raise(Errno::io);
  if (hashed && !left_links_.empty() && left_links_.contains({loc.pargfid(), loc.name})) {
    // Were the name made anew beside that link, two files would have it.
    place = look(call, loc, *hashed, std::nullopt, xdata);
    if (place && place->is_partial)
      return raise(Errno::notconn, "a rename to this name was cut short, and a subvolume is down");
    if (place && !place->exists()) place->is_settled = false;
  } else if (hashed) {
    std::optional<Range> range;
    if (!must_look_everywhere(*layout)) range = (*layout)[*hashed].range;
    place = look(call, loc, *hashed, range, xdata);
    if (place && place->is_misled) {
      place = look_anew(call, loc, xdata);
    } else if (place && !place->exists() && !state_of(*loc.parent).has_later_commit) {
      TRY_VOID(refresh_layout(call, inodes().root()));
      state_of(*loc.parent).has_later_commit = true;
      if (range && must_look_everywhere(*layout))
        place = look(call, loc, *hashed, std::nullopt, xdata);
    }
    if (place && !place->exists() && place->is_settled && place->is_unconfirmed)
      place = confirm_miss(call, loc, *std::move(place), xdata);
  } else {
    // A part of the directory is out of sight; others may have the name.
    const Answers<Lookup> answers = ask_all(call, loc, with_own_keys(xdata));
    place = judge(loc, std::nullopt, answers);
    if (place && place->is_dir()) return directory(call, loc, place->hashed, answers);
    if (place && !place->exists()) return raise(Errno::notconn);
  }
  if (place && !place->is_settled) {
    Result<Place> settled = settle(call, loc, xdata);
    if (settled || !place->exists()) return settled;
    log_.warning("{}: cannot mend its linkto file: {}", describe(loc), describe(settled.error()));
  }
  if (!place) return place;
  using Kind = NameHints::Kind;
  if (place->exists())
    hints_.note(loc, place->is_dir()                  ? Kind::directory
                     : place->cached == place->hashed ? Kind::at_hashed
                                                      : Kind::linked);
  else
    hints_.forget(loc);
  return place;
}

/// By name: see look. By gfid: all subvolumes are asked at once.
/// errors  noent · stale: the name leads to another object than the caller expects; "gfid-changed"
///         says so · io · those of subvolumes. Suspends; cost 1 to 3 round trips, see look
Result<Lookup::Reply> Distribute::fop(Call& call, Lookup& op) {
  if (is_single()) return lookup_single(call, op);
  if (!op.loc.is_named()) return discover(call, op);
  TRY(Place place, find(call, op.loc, op.xdata));
  if (!place.exists()) return raise(Errno::noent);
  if (op.loc.inode && op.loc.gfid() != place.stat.gfid) {
    Error changed(Errno::stale, name());
    changed.xdata.set_int(words::gfid_changed, static_cast<std::int64_t>(1));
    return std::unexpected(std::move(changed));
  }
  if (!place.is_dir()) note_file(place.stat, *place.cached);
  Lookup::Reply reply{
      .stat = place.stat, .postparent = place.postparent, .xdata = std::move(place.xdata)};
  hide_migration(reply.stat);
  if (options_.unhashed_sticky_bit && !reply.stat.is_dir() && place.cached != place.hashed)
    reply.stat.mode |= S_ISVTX;
  normalise(reply.stat);
  normalise(reply.postparent);
  xattrs_.drop_from(reply.xdata);
  return reply;
}

void Distribute::note_file(const Iatt& stat, Child cached) {
  state_of(*inodes().intern(stat)).cached = cached;
}

}  // namespace ashlar::distribute
