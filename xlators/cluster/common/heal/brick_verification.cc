// Compares the recently changed objects of a group after a brick stopped uncleanly.
#include "xlators/cluster/common/heal/brick_verification.h"

#include "protocol/recovery_keys.h"
#include "xlators/cluster/common/heal/anonymous_inodes.h"

namespace ashlar::cluster {
namespace {

std::vector<Gfid> unpack_gfids(std::string_view bytes) {
  std::vector<Gfid> gfids(bytes.size() / sizeof(Gfid));
  for (std::size_t i = 0; i < gfids.size(); ++i)
    std::ranges::copy(bytes.substr(i * sizeof(Gfid), sizeof(Gfid)), gfids[i].bytes.begin());
  return gfids;
}

}  // namespace

Result<ChildSet> BrickVerification::find_unverified() {
  generation_ = group_.generation();
  asked_at_ = group_.lane().now();
  const auto answers =
      group_.wind_all(group_.up(), call_,
                      Getxattr{.loc = Loc::of(group_.inodes().root()),
                               .name_ = std::string(recovery_keys::unverified_since.text)});
  // GlusterFS's bricks take the name for an xattr of an unknown namespace.
  for (const std::size_t child : failed(answers))
    if (const Error& error = answers[child]->error();
        error != Errno::nodata && error != Errno::opnotsupp)
      return std::unexpected(error);
  for (const std::size_t child : succeeded(answers)) {
    const Dict& state = (*answers[child])->dict;
    const std::optional<std::int64_t> since_s = recovery_keys::unverified_in(state);
    if (!since_s) continue;
    unverified_.add(child);
    tokens_[child] = state.get_int(recovery_keys::token).value_or(0);
    since_s_ = std::min(since_s_, *since_s);
    age_s_ = std::max(age_s_, state.get_int(recovery_keys::age).value_or(0));
  }
  return unverified_;
}

Result<std::size_t> BrickVerification::run() {
  TRY_VOID(check_undisturbed());
  // A brick that has just replaced another one may have no handle for the root yet.
  compare({Gfid::root()});
  // Unverified bricks come first, because their scan also evicts suspect pages from their cache.
  for (const ChildSet children : {unverified_, group_.all() - unverified_})
    for (const std::size_t child : children) TRY_VOID(compare_changes_of(child));
  if (failures_ > 0)
    return group_.raise(Errno::again, fmt::format("{} objects could not be compared", failures_));
  TRY_VOID(declare_verified());
  return compared_.size();
}

Result<Void> BrickVerification::check_undisturbed() const {
  if (this_fiber::stopping()) return group_.raise(Errno::canceled);
  if (group_.up() != group_.all() || group_.generation() != generation_)
    return group_.raise(Errno::notconn, "all bricks must be up during the comparison");
  return Void{};
}

Result<Void> BrickVerification::compare_changes_of(std::size_t child) {
  for (std::optional<std::int64_t> cursor = 0; cursor;) {
    const auto elapsed = std::chrono::ceil<std::chrono::seconds>(group_.lane().now() - asked_at_);
    Getxattr op{.loc = Loc::of(group_.inodes().root()),
                .name_ = std::string(recovery_keys::changed_objects.text)};
    op.xdata.set_int(recovery_keys::since, since_s_);
    op.xdata.set_int(recovery_keys::age, age_s_ + elapsed.count());
    op.xdata.set_int(recovery_keys::cursor, *cursor);
    TRY(const Getxattr::Reply page, group_.wind(child, call_, op));
    compare(unpack_gfids(page.dict.get_bytes(recovery_keys::changed_objects).value_or("")));
    TRY_VOID(check_undisturbed());
    cursor = page.dict.get_int(recovery_keys::cursor);
  }
  return Void{};
}

void BrickVerification::compare(const std::vector<Gfid>& gfids) {
  // The content of this directory differs between the bricks by design.
  const std::optional<Gfid> anonymous = anonymous_directory_gfid(group_);
  Semaphore slots(std::max<std::size_t>(work_.heal_policy().threads, 1));
  Nursery fibers;
  for (const Gfid& gfid : gfids) {
    if (gfid.is_null() || gfid == anonymous || !compared_.insert(gfid).second) continue;
    if (!check_undisturbed() || slots.acquire() == Wake::canceled) break;
    fibers.spawn([&] {
      const InodePtr inode = gfid.is_root() ? group_.inodes().root() : group_.inodes().intern(gfid);
      if (const Result<Void> verified = work_.verify_object(call_, inode); !verified) {
        ++failures_;
        group_.log().warning("cannot compare <gfid:{}> between the bricks: {}", gfid.text(),
                             describe(verified.error()));
      }
      slots.release();
    });
  }
  fibers.join();
}

Result<Void> BrickVerification::declare_verified() {
  const auto send = [&](ChildSet children, KeyName command) -> Result<Void> {
    const auto answers = group_.ask_all<Setxattr>(children, [&](std::size_t child) {
      Setxattr op{.loc = Loc::of(group_.inodes().root())};
      op.dict.set_int(command, tokens_[child]);
      return group_.wind(child, call_, op);
    });
    if (succeeded(answers) != children) return std::unexpected(most_relevant_error(answers));
    return Void{};
  };
  // The records that replace the unverified state must survive the next power loss.
  TRY_VOID(send(group_.all(), recovery_keys::checkpoint));
  TRY_VOID(check_undisturbed());
  return send(unverified_, recovery_keys::verified);
}

}  // namespace ashlar::cluster
