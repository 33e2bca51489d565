// Configures a replica set: the names of its changelog xattrs, its arbiter and its quorum.
#include "xlators/cluster/replicate/group.h"

#include "xlators/cluster/common/whole_read.h"
#include "xlators/cluster/replicate/inode_state.h"

namespace ashlar::replicate {
namespace {

constexpr std::string_view counter_prefix = "trusted.afr.";

std::vector<std::string> split(std::string_view text, char separator) {
  std::vector<std::string> parts;
  while (!text.empty()) {
    const std::size_t end = std::min(text.find(separator), text.size());
    parts.emplace_back(text.substr(0, end));
    text.remove_prefix(std::min(end + 1, text.size()));
  }
  return parts;
}

/// ENODATA is how a medium error reaches a reader that uses O_DIRECT.
Result<Read::Reply> with_medium_error(Result<Read::Reply> reply) {
  if (!reply && reply.error() == Errno::nodata) reply.error().code = Errno::io;
  return reply;
}

}  // namespace

Group::Group(Xlator& self, const std::vector<Xlator*>& xlators)
    : ChildGroup(self, xlators), quorum_(*Quorum::make("none", 0, xlators.size())) {}

Result<Void> Group::configure(const Options& options) {
  TRY(const Quorum quorum, Quorum::make(options.quorum_type, options.quorum_count, size()));
  std::vector<std::string> ids = split(options.pending_xattr, ',');
  if (ids.empty())
    for (const std::size_t child : all()) ids.push_back((*this)[child].xlator->name());
  if (ids.size() != size())
    return raise(
        Errno::inval,
        fmt::format("option afr-pending-xattr has {} names for {} subvolumes: it needs one "
                    "for each",
                    ids.size(), size()));
  if (options.arbiter_count > 0 && size() != 3)
    return raise(Errno::inval, fmt::format("option arbiter-count is {} with {} subvolumes: only a "
                                           "group of three has an arbiter",
                                           options.arbiter_count, size()));
  quorum_ = quorum;
  options_ = options;
  names_ = {.pending = {}, .dirty = options.dirty_xattr};
  for (const std::string& id : ids) names_.pending.push_back(std::string(counter_prefix) + id);
  arbiters_ = options.arbiter_count > 0 ? ChildSet::of(2) : ChildSet();
  return Void{};
}

MissedChanges* Group::missed_changes(Inode& inode) const {
  return &inode.slots().get_or_make<InodeState>(index()).missed_changes;
}

Result<Read::Reply> Group::read(std::size_t child, Call& call, const Read& op) {
  return with_medium_error(
      read_whole(op, domain(), [&](const Read& part) { return wind(child, call, part); }));
}

Result<Read::Reply> Group::read_opened(std::size_t child, Call& call, const Read& op) {
  const std::uint32_t session = (*this)[child].session;
  return with_medium_error(read_whole(op, domain(), [&](Read& part) -> Result<Read::Reply> {
    if (!(*this)[child].is_up || (*this)[child].session != session) return raise(Errno::notconn);
    return wind_opened(child, call, part);
  }));
}

}  // namespace ashlar::replicate
