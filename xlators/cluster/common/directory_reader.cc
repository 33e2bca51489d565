// Lists a directory from one child, and fails over to another in the middle of a listing.
#include "xlators/cluster/common/directory_reader.h"

#include <algorithm>
#include <map>
#include <ranges>
#include <span>
#include <tuple>
#include <unordered_set>

#include "core/graph.h"
#include "core/leaf_offset.h"
#include "core/runtime/reached.h"
#include "protocol/caller_flags.h"
#include "protocol/cluster/attached_acquire.h"
#include "protocol/cluster/listings.h"
#include "protocol/recovery/requests.h"
#include "xlators/cluster/common/listing.h"

namespace ashlar::cluster {
namespace {

namespace attached = delegation::attached;

/// Whether `value_of(reply)` is the same for all of the children, which have succeeded.
template <class A, class ValueOf>
bool all_agree(const A& answers, ChildSet children, ValueOf value_of) {
  for (const std::size_t child : children)
    if (value_of(**answers[child]) != value_of(**answers[children.front()])) return false;
  return true;
}

/// The sum of the reports that the children have sent with their grants.
struct Reports {
  std::unordered_set<Gfid, GfidHash> unsettled;
  bool need_heal = false;
  bool are_complete = true;  ///< Every child has sent one.
};

Reports reports_in(const Answers<Readdir>& answers) {
  Reports all;
  for (const std::size_t child : succeeded(answers)) {
    const auto report = delegation::GrantReport::in((*answers[child])->xdata);
    all.are_complete &= report.has_value();
    if (!report) continue;
    all.need_heal |= report->needs_heal;
    all.unsettled.insert(report->unsettled.begin(), report->unsettled.end());
  }
  return all;
}

bool have_same_attributes(const Answers<Lookup>& copies, ChildSet children) {
  return all_agree(copies, children, [](const Lookup::Reply& one) {
    return std::tuple(one.stat.mode, one.stat.uid, one.stat.gid, one.stat.mtime, one.stat.ctime);
  });
}

/// Returns the child whose brick is packed into a directory offset, if it is one of the group.
std::optional<std::size_t> child_of_offset(const ChildGroup& group, std::uint64_t offset) {
  const std::vector<const Xlator*> leaves = leaves_below(group.xlator().graph().top());
  const Xlator* leaf = leaves[LeafOffsets(0, leaves.size()).leaf_of(offset)];
  for (const std::size_t child : group.all())
    if (std::ranges::count(leaves_below(*group[child].xlator), leaf) > 0) return child;
  return std::nullopt;
}

}  // namespace

template <class F>
Result<Readdir::Reply> DirectoryReader::list(Call& call, F& op) {
  if (!op.fd) return group_.raise(Errno::badf);
  const FdPtr keep = op.fd;
  // A listing through an anonymous fd must stay on its child too.
  if (op.fd->is_anonymous()) op.fd->slots().template get_or_make<OpenFd>(group_.index());
  OpenFd* open = group_.open_fd(*op.fd);
  if constexpr (std::same_as<F, Readdirp>)
    if (op.offset == 0 && op.xdata.contains(delegation::id_key)) return acquire_and_list(call, op);
  if (op.offset == 0) return begin_listing(call, op);
  if (!may_list()) return group_.raise(Errno::notconn);
  // The attributes of later entries must not rely on what was known when the listing began.
  if (std::same_as<F, Readdirp> && !op.fd->is_anonymous()) recheck_listings(call, op.fd->inode());
  if (!open || open->listed.empty()) {
    // The listing began through another descriptor. Its offset means nothing to the other children.
    const std::optional<std::size_t> origin = child_of_offset(group_, op.offset);
    if (!origin || never_listed().contains(*origin)) return restart_listing(call, op, {});
    TRY(Readdir::Reply continued, group_.wind(*origin, call, op));
    record_entries(*op.fd, call, *origin, continued.entries);
    if (std::same_as<F, Readdirp>)
      confirm_attributes(call, keep->inode(), *origin, continued.entries);
    return continued;
  }
  // Translators above drop entries, and the kernel drops those that do not fit. The reader may
  // therefore continue from an entry before the last one.
  const auto is_here = [&](const OpenFd::ListedEntry& one) { return one.offset == op.offset; };
  const auto last = std::find_if(open->listed.rbegin(), open->listed.rend(), is_here);
  const bool can_resume = last != open->listed.rend();
  if (can_resume) open->listed.erase(last.base(), open->listed.end());
  const std::size_t child = open->listed.back().child;
  Result<Readdir::Reply> reply = read_unlisted(call, op, child);
  if (reply) {
    record_entries(*op.fd, call, child, reply->entries);
    if (std::same_as<F, Readdirp>) confirm_attributes(call, op.fd->inode(), child, reply->entries);
    return reply;
  }
  if (!is_child_failure(reply.error().code) || !can_resume) return reply;
  invalidate_listings(*op.fd->inode());
  return restart_listing(call, op, ChildSet::of(child));
}

/// cost  as restart_listing; if the digests differ, also as resolve_differences. Suspends.
/// errors  again: the request has listing_keys::must_agree, and the children differ
template <class F>
Result<Readdir::Reply> DirectoryReader::begin_listing(Call& call, const F& op) {
  const bool must_agree = op.xdata.contains(listing_keys::must_agree);
  if (!op.fd->is_anonymous()) recheck_listings(call, op.fd->inode());
  const InodePtr directory = op.fd->inode();
  TRY(ChildSet good, good_listings(call, directory));
  std::optional<listing_keys::Digest> digest = digest_for(must_agree);
  // Otherwise two directories, listed from different bricks, could both show a moved file.
  const ChildSet rivals = rival_listings(*directory, good);
  const bool is_in_doubt = !must_agree && !rivals.empty();
  if (is_in_doubt) {
    digest = listing_keys::Digest::names;
    good |= rivals & group_.up();
  }
  if (!digest) return restart_listing(call, op, {});
  // Comparing the whole directory for each window would cost more than one listing of it.
  if (op.xdata.contains(sorted_window::from))
    return is_in_doubt || must_agree ? Readdir::Reply{.at_end = true}
                                     : list_window(call, op, good - never_listed());
  Call own = caller_flags::for_housekeeping({.pid = call.pid, .priority = call.priority});
  bool are_alike = true;
  Nursery beside;
  beside.spawn([&] { are_alike = have_same_digest(group_, own, directory, good, *digest); });
  Result<Readdir::Reply> reply = restart_listing(call, op, {});
  beside.join();
  if (!reply || are_alike) return reply;
  TRY(const Disagreement found, resolve_differences(own, directory, good, *digest));
  if (must_agree && found.is_confirmed)
    return group_.raise(Errno::again, "the directory differs between the bricks");
  // Heal may have failed, so a child that lacked no name is preferred.
  TRY(good, good_listings(call, directory));
  OpenFd* open = group_.open_fd(*op.fd);
  // In a busy directory, the children differ by the changes that are under way.
  if (open && !open->listed.empty() && !is_in_doubt && !found.has_surplus &&
      (good - found.incomplete).contains(open->listed.front().child))
    return reply;
  if (open) open->listed.clear();
  const bool has_choice = open && !(good - found.incomplete).empty();
  return restart_listing(call, op, has_choice ? found.incomplete : ChildSet());
}

/// Adds the names of a second child to a window, because one child may have lost a name. The caller
/// looks each name up, which heals it. cost  1 round trip. Suspends.
template <class F>
Result<Readdir::Reply> DirectoryReader::list_window(Call& call, const F& op, ChildSet good) {
  const InodePtr directory = op.fd->inode();
  const ChildSet others =
      good.empty() ? good : good - ChildSet::of(choose_listing(good, *directory));
  Result<Readdir::Reply> second = fail(Errno::notconn);
  Nursery beside;
  if (!others.empty())
    beside.spawn([&, own = call] mutable { second = group_.wind(others.front(), own, F(op)); });
  Result<Readdir::Reply> reply = restart_listing(call, op, {});
  beside.join();
  const auto last = reply ? reply->xdata.get_bytes(sorted_window::last) : std::nullopt;
  // A child that fails leaves the listing to the other, as one that is down does.
  const auto second_last = second ? second->xdata.get_bytes(sorted_window::last) : std::nullopt;
  if (!last || !second_last) return reply;
  const bool is_shorter = !second_last->empty() && (last->empty() || *second_last < *last);
  const std::string end(is_shorter ? *second_last : *last);
  std::map<std::string, DirEntry> entries;  // by sort key
  check_listing(*directory, call, others.front(), second->entries, false);
  for (std::vector<DirEntry>* some : {&reply->entries, &second->entries})
    for (DirEntry& entry : *some)
      if (std::string key = sorted_window::sort_key(entry); end.empty() || key <= end)
        entries.try_emplace(std::move(key), std::move(entry));
  reply->entries = entries | std::views::values | std::ranges::to<std::vector>();
  reply->xdata.set_bytes(sorted_window::last, end);
  return reply;
}

/// One child and its witnesses get the READDIRP, and the others a READDIR. Each request carries the
/// ACQUIRE, the lookup that assesses the directory, and the request for the digest. The reply has
/// the result of the caller's lookup if the children agree on it.
/// cost  1 round trip; 2 if the child that lists is stale or unverified. If the children differ
///       without a need for heal, also as begin_listing. Suspends.
/// errors  again: a child has failed, or too few are up · as find_sources and begin_listing
Result<Readdir::Reply> DirectoryReader::acquire_and_list(Call& call, Readdirp op) {
  const InodePtr directory = op.fd->inode();
  attached::Request request = *attached::Request::take_from(op.xdata);
  const Lookup wanted{.loc = Loc::of(directory), .xdata = request.lookup};
  const ChildSet asked = group_.up(), compared = asked - never_listed();
  if (!meet_every_quorum(asked)) return group_.raise(Errno::again, "too few bricks are up");
  std::size_t chosen = choose_listing(compared, *directory);
  const std::optional<listing_keys::Digest> digest = digest_for(true);
  const ChildSet witnesses = choose_witnesses(compared - ChildSet::of(chosen), *directory);
  Answers<Readdir> answers;
  Answers<Lookup> copies(group_.size());
  const auto ask = [&](std::size_t child) {
    Dict xdata = child == chosen ? op.xdata : Dict();
    request.add_to(xdata);
    if (digest && compared.contains(child))
      xdata.set_int(listing_keys::digest, static_cast<std::int64_t>(*digest));
    if (witnesses.contains(child))
      ask_witness(xdata);
    else if (child != chosen)
      return group_.wind(child, call, Readdir{.fd = op.fd, .size = 256, .xdata = std::move(xdata)});
    return group_.wind(child, call,
                       Readdirp{.fd = op.fd, .size = op.size, .xdata = std::move(xdata)});
  };
  const ChildSet good = assess_directory(wanted, [&](const Lookup& lookup) {
    request.lookup = lookup.xdata;
    answers = group_.ask_all<Readdir>(asked, ask);
    for (const std::size_t child : succeeded(answers))
      if (auto copy = attached::lookup_reply_in((*answers[child])->xdata))
        copies[child].emplace(*std::move(copy));
    return copies;
  });
  if (!failed(answers).empty())
    return group_.raise(Errno::again, describe_answers(group_, answers));
  if (succeeded(copies) != asked) return Readdir::Reply{.at_end = true};  // a refusal
  Reports reports = reports_in(answers);
  ChildSet sources = compared;
  if (reports.need_heal) {
    TRY(sources, find_sources(answers, copies, good));
    forget_unsettled(*directory, reports.unsettled);
  }
  const bool are_alike = all_agree(answers, sources, [](const Readdir::Reply& one) {
    return one.xdata.get_int(listing_keys::digest);
  });
  if (!reports.need_heal && !(are_alike && good.contains(compared))) return begin_listing(call, op);
  if (!sources.contains(chosen)) {
    chosen = choose_listing(sources, *directory);
    answers[chosen].emplace(group_.wind(chosen, call, op));
  }
  TRY(Readdir::Reply reply, std::move(*answers[chosen]));
  reply.xdata.clear();
  if (have_same_attributes(copies, sources))
    attached::add_lookup_reply(reply.xdata, **copies[chosen]);
  if (OpenFd* open = group_.open_fd(*op.fd)) {
    open->listed.clear();
    open->has_failed_over = false;
    open->unsettled.reset();
    // If sizes differ, a file that no counter shows may be among those that do.
    if (are_alike && reports.are_complete && (reports.need_heal || asked != group_.all()))
      open->unsettled = std::move(reports.unsettled);
  }
  record_entries(*op.fd, call, chosen, reply.entries);
  confirm_attributes(call, directory, chosen, reply.entries, std::move(answers));
  return reply;
}

/// Returns the children that may list a delegated directory although something needs heal.
///
/// A brick recalls a delegation only for the entries that it has itself. One that has missed a
/// rename into the directory would let a change of that file pass, so it does not count. Nor does
/// an unverified brick.
/// errors  again: too few children count
Result<ChildSet> DirectoryReader::find_sources(const Answers<Readdir>& answers,
                                               const Answers<Lookup>& copies, ChildSet good) const {
  const auto entries_on = [&](std::size_t child) {
    return (*answers[child])->xdata.get_int(delegation::entries_key);
  };
  ChildSet verified, covering;
  for (const std::size_t child : succeeded(copies))
    if (!recovery_keys::unverified_in((*copies[child])->xdata)) verified.add(child);
  const ChildSet sources = (good & verified) - never_listed();
  if (sources.empty()) return group_.raise(Errno::again, "no verified brick is up to date");
  for (const std::size_t child : verified)
    if (entries_on(child) && entries_on(child) == entries_on(sources.front())) covering.add(child);
  if (!covering.contains(sources) || !meet_every_quorum(covering))
    return group_.raise(Errno::again, "too few verified bricks have the same entries");
  reached("a directory is delegated although something in it needs heal");
  if (verified != succeeded(copies)) reached("an unverified brick grants a delegation");
  return sources;
}

/// The cache is filled with ordinary fops, which must not rely on what was known before the grant.
void DirectoryReader::forget_unsettled(Inode& directory,
                                       const std::unordered_set<Gfid, GfidHash>& unsettled) {
  invalidate_listings(directory);
  for (const Gfid& gfid : unsettled)
    if (const InodePtr object = group_.inodes().find(gfid)) invalidate_listings(*object);
}

/// Looks up the entries that differ on all children. That heals a missing name, and keeps a shorter
/// replica from being read.
/// cost  as differing_entries, and a lookup with a name heal for each. Suspends.
Result<DirectoryReader::Disagreement> DirectoryReader::resolve_differences(
    Call& call, const InodePtr& directory, ChildSet good, listing_keys::Digest digest) {
  constexpr std::size_t lookups_max = 16;
  TRY(const std::vector<DifferingEntry> entries,
      differing_entries(group_, call, directory, good, digest));
  Disagreement found;
  const auto resolve = [&](const DifferingEntry& entry) {
    Call own = call;
    Lookup look{.loc = Loc::of(directory, entry.name)};
    if (!entry.lacking.empty()) heal_listed_name(own, look.loc);
    const Result<Lookup::Reply> reply = group_.xlator().fop(own, look);
    if (!reply && reply.error() == Errno::noent) {
      found.has_surplus = true;
      return Void{};
    }
    found.is_confirmed = true;
    found.incomplete |= entry.lacking;
    return Void{};
  };
  for (std::span rest(entries); !rest.empty();) {
    const std::span batch = rest.first(std::min(rest.size(), lookups_max));
    rest = rest.subspan(batch.size());
    parallel(batch, resolve);
  }
  return found;
}

/// Starts a listing on a child that is not in `tried`. When it resumes an interrupted listing, it
/// skips the entries that were already returned.
/// cost  1 round trip, and 1 for each batch without new entries. Suspends.
template <class F>
Result<Readdir::Reply> DirectoryReader::restart_listing(Call& call, const F& op, ChildSet tried) {
  const InodePtr directory = op.fd->inode();
  const bool resumes = !tried.empty();
  if (OpenFd* open = group_.open_fd(*op.fd)) {
    if (!resumes) open->listed.clear();
    open->has_failed_over = !open->listed.empty();
  }
  Error last(Errno::notconn);
  for (;;) {
    TRY(ChildSet good, good_listings(call, directory));
    good -= tried;
    if (good.empty()) return std::unexpected(std::move(last));
    const std::size_t child = choose_listing(good, *directory);
    F part = op;
    part.offset = resumes ? 0 : op.offset;
    Result<Readdir::Reply> reply = read_unlisted(call, part, child);
    if (reply) {
      record_entries(*op.fd, call, child, reply->entries);
      if (std::same_as<F, Readdirp>)
        confirm_attributes(call, op.fd->inode(), child, reply->entries);
      return reply;
    }
    if (!resumes && op.offset != 0) return reply;
    last = std::move(reply.error());
    tried.add(child);
    invalidate_listings(*directory);
  }
}

/// Reads the next batch. Each brick has its own order, so after a failover any batch can have names
/// that were already returned. cost  1 round trip, and 1 for each batch without new ones. Suspends.
template <class F>
Result<Readdir::Reply> DirectoryReader::read_unlisted(Call& call, F op, std::size_t child) {
  const std::hash<std::string> hash;
  for (;;) {
    TRY(Readdir::Reply reply, group_.wind(child, call, op));
    const OpenFd* const open = group_.open_fd(*op.fd);
    if (!open || !open->has_failed_over || reply.entries.empty()) return reply;
    op.offset = reply.entries.back().d_off;
    std::unordered_set<std::size_t> unlisted;
    for (const DirEntry& entry : reply.entries) unlisted.insert(hash(entry.name));
    for (const OpenFd::ListedEntry& one : open->listed) unlisted.erase(one.name);
    std::erase_if(reply.entries,
                  [&](const DirEntry& entry) { return !unlisted.contains(hash(entry.name)); });
    if (!reply.entries.empty() || reply.at_end) return reply;
  }
}

/// Records the entries as returned, and then filters them for the caller.
void DirectoryReader::record_entries(Fd& fd, const Call& call, std::size_t child,
                                     std::vector<DirEntry>& entries) {
  OpenFd* open = group_.open_fd(fd);
  if (open)
    for (const DirEntry& entry : entries)
      open->listed.push_back({.offset = entry.d_off,
                              .name = std::hash<std::string>()(entry.name),
                              .child = static_cast<std::uint32_t>(child)});
  const bool is_reported = open && open->unsettled;
  check_listing(*fd.inode(), call, child, entries, is_reported);
  for (DirEntry& entry : entries)
    if (is_reported && open->unsettled->contains(entry.stat.gfid)) entry.stat = {};
}

template Result<Readdir::Reply> DirectoryReader::list(Call&, Readdir&);
template Result<Readdir::Reply> DirectoryReader::list(Call&, Readdirp&);

}  // namespace ashlar::cluster
