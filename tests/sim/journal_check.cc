// Compares the batches of a reader with the changes of the clients.
#include "tests/sim/journal_check.h"

#include <algorithm>

namespace ashlar::sim {
namespace {

bool reports(const journal::Batch& batch, const JournalCheck::Change& change) {
  if (change.object.is_null())
    return batch.directories.contains(change.name.parent) ||
           std::ranges::any_of(batch.names, [&](const journal::NameChange& record) {
             return record.name == change.name || record.old_name == change.name;
           });
  const auto found = batch.objects.find(change.object);
  if (found == batch.objects.end()) return batch.directories.contains(change.object);
  journal::Ranges both = found->second.data;
  both.add(change.begin, change.end);
  return both == found->second.data;
}

/// A scan does not report what no longer exists. Returns nothing if that is not known.
std::optional<bool> still_exists(Xlator& top, const Gfid& gfid) {
  Call call;
  Lookup op{.loc = Loc::of(top.inodes().intern(gfid))};
  const Result<Lookup::Reply> found = top.fop(call, op);
  if (found) return found->stat.nlink > 0;
  if (found.error() == Errno::noent || found.error() == Errno::stale) return false;
  return std::nullopt;
}

}  // namespace

void JournalCheck::rename(Ticket change, std::string name) {
  change->name.name = std::move(name);
  change->is_reported |= std::ranges::count(reported_in_bin_, change->name) > 0;
}

void JournalCheck::end(Ticket change, bool is_acknowledged) {
  change->acknowledged_at = lane_.now();
  change->acknowledged_s = lane_.wall_time().sec;
  if (!is_acknowledged) changes_.erase(change);
}

void JournalCheck::note(const journal::Batch& batch) {
  for (Change& change : changes_) change.is_reported = change.is_reported || reports(batch, change);
  for (const journal::NameChange& record : batch.names)
    if (recycle::is_bin(record.name.parent)) reported_in_bin_.push_back(record.name);
  for (const journal::Batch::Gap& gap : batch.gaps)
    trace_.add(Trace::fault, "* the journal's reader scans {}", gap.brick);
}

bool JournalCheck::read(Xlator& top) {
  journal::Reader reader(top, journal::Position::decode(position_).value());
  const Nanos began = lane_.now();
  for (bool at_end = false; !at_end;) {
    const journal::Batch batch = reader.read();
    note(batch);
    at_end = batch.at_end;
  }
  position_ = reader.position().encode();
  const bool is_complete =
      std::ranges::none_of(reader.failures(), &journal::Reader::Failure::is_needed);
  const std::int64_t until_s = reader.complete_until_s();
  for (auto change = changes_.begin(); change != changes_.end();) {
    const bool is_due = change->acknowledged_at.value_or(never) < began &&
                        (is_complete || change->acknowledged_s < until_s);
    const Gfid gfid = change->object.is_null() ? change->name.parent : change->object;
    std::optional<bool> is_missed;
    if (is_due) is_missed = change->is_reported ? false : still_exists(top, gfid);
    if (is_missed.value_or(false))
      trace_.wrong("the journal does not report the change of {}/{} at {}", gfid.text(),
                   change->name.name, change->acknowledged_s);
    change = is_missed ? changes_.erase(change) : std::next(change);
  }
  return is_complete;
}

}  // namespace ashlar::sim
