// Placement by free space, and the statfs fop.
#include "xlators/cluster/distribute/layout/placement.h"

#include <unistd.h>

#include <algorithm>
#include <array>
#include <climits>

#include "core/reports/report.h"
#include "protocol/cluster/shard_directory.h"
#include "protocol/recycle.h"

namespace ashlar::distribute {

bool Placement::is_full(Child child) const { return !limits_.has_room(space_[child]); }

void Placement::refresh_space(Call& call, const InodePtr& parent) {
  constexpr Nanos age_min = std::chrono::milliseconds(20);
  Nanos age_max = std::chrono::seconds(options_.du_refresh_interval.count);
  for (const Space& space : space_)
    if (const auto left = limits_.time_left(space))
      age_max = std::min(age_max, std::max(age_min, *left));
  if (space_is_read_ && lane().now() - space_read_at_ < age_max) return;
  read_space(call, parent);
}

void Placement::read_space(Call& call, const InodePtr& parent) {
  space_is_read_ = true;
  space_read_at_ = lane().now();
  Statfs op{.loc = Loc::of(parent)};
  op.xdata.set_int(quota_keys::ignore_deem_statfs, 1);
  Call own = as_root(call);
  const Answers<Statfs> answers = at_all(own, op);
  for (const Child child : all_) {
    const Space now = answers[child] ? Space::of(answers[child]->statfs) : Space{};
    report_if_filled(child, std::exchange(space_[child], now));
  }
}

void Placement::report_if_filled(Child child, const Space& before) const {
  const Space& now = space_[child];
  const auto post = [&](const char* event, double available_percent) {
    post_event(lane(), event,
               {{"subvol", child_name(child)},
                {"usage", fmt::format("{:.2f} %", 100 - available_percent)}});
  };
  if (!now.is_known) return;
  if (!limits_.has_disk(now) && (!before.is_known || limits_.has_disk(before)))
    post("DHT_DISK_USAGE", now.available_percent);
  if (!limits_.has_inodes(now) && (!before.is_known || limits_.has_inodes(before)))
    post("DHT_INODES_USAGE", now.available_inode_percent);
}

/// The layout ignores which subvolumes are full, so that every process computes the same one.
Child Placement::home_of(const Loc& name, Child hashed, const ClassSet& classes) const {
  if (classes[hashed]) return hashed;
  Layout layout(all_.size());
  for (const Child child : all_)
    layout[child].presence =
        classes[child] && !is_decommissioned_[child] ? Presence::present : Presence::excluded;
  assign_ranges(layout, assignment_for(name.pargfid(), Range::no_commit));
  return layout.child_at(rules_.hash(name.name)).value_or(hashed);
}

Result<Child> Placement::place_for(Call& call, const InodePtr& parent, const Layout& layout,
                                   Child home) {
  refresh_space(call, parent);
  if (!is_full(home) && !is_decommissioned_[home]) return home;
  const auto is_usable = [&](Child child) { return can_take(child, layout, home); };
  const auto of_class = limits_.best(
      space_, [&](Child child) { return is_usable(child) && is_same_class(child, home); });
  if (of_class && !is_full(*of_class)) return *of_class;
  return limits_.best(space_, is_usable).value_or(home);
}

/// Whether `child` can take a file that belongs on `home`, in the directory that has `layout`.
bool Placement::can_take(Child child, const Layout& layout, Child home) const {
  return is_up_[child] && !is_decommissioned_[child] &&
         layout[child].presence == Presence::present && may_replace(child, home);
}

std::optional<Child> Placement::place_with_room(const Layout& layout, Child home,
                                                std::uint64_t bytes) const {
  const auto fits = [&](Child child) {
    return can_take(child, layout, home) && space_[child].available_bytes >= bytes;
  };
  const auto of_class =
      limits_.best(space_, [&](Child child) { return fits(child) && is_same_class(child, home); });
  return of_class ? of_class : limits_.best(space_, fits);
}

/// The option local-volume-name names a subvolume or a host. Suspends
bool Placement::is_local(Child child) {
  std::string host = options_.local_volume_name;
  if (const auto named = child_named(xlator(), host)) return named == child;
  if (host.empty()) {
    std::array<char, HOST_NAME_MAX + 1> own{};
    ::gethostname(own.data(), own.size() - 1);
    host = own.data();
  }
  if (const std::uint64_t now = connections_[child]; locations_[child].connection != now) {
    Call call = as_root({});
    Getxattr ask{.loc = Loc::of(inodes().root()), .name_ = "trusted.glusterfs.pathinfo"};
    const Result<Getxattr::Reply> reply = at(child, call, ask);
    if (!reply) return false;  // the next file asks again
    locations_[child] = {now, std::string(reply->dict.get_text(ask.name_).value_or(""))};
  }
  return locations_[child].path_info.contains("):" + host + ":");
}

Result<Child> Placement::place_new_file(Call& call, const InodePtr& parent, const Layout& layout,
                                        Child home) {
  if (prefers_local_) {
    refresh_space(call, parent);
    // Starting at the hashed subvolume avoids a linkto file, and spreads files over local bricks.
    for (std::size_t step = 0; step < all_.size(); ++step) {
      const Child child = all_[(home + step) % all_.size()];
      if (is_up_[child] && !is_decommissioned_[child] && !is_full(child) &&
          layout[child].presence == Presence::present && is_same_class(child, home) &&
          is_local(child))
        return child;
    }
  }
  return place_for(call, parent, layout, home);
}

Assignment Placement::assignment_for(const Gfid& gfid, std::uint32_t commit) const {
  // GlusterFS hashes the path, which a Loc does not have. The gfid serves as well, because every
  // client uses the ranges that are on disk and does not compute them.
  Assignment how{.spread = options_.spread,
                 .start = rules_.hash(gfid.is_root() ? std::string("/") : gfid.text()),
                 .commit = commit};
  // Among three subvolumes, each is a neighbor of the others anyway.
  how.is_shuffled = all_.size() > 3 && options_.spread == 0 && !gfid.is_root();
  for (const Child child : all_) {
    how.names.push_back(child_name(child));
    if (options_.weighted_rebalance) how.weights.push_back(space_[child].weight);
  }
  return how;
}

void Placement::exclude_unusable(Layout& layout) const {
  for (const Child child : all_) {
    Layout::Entry& entry = layout[child];
    if (entry.presence != Presence::no_range) continue;
    if (is_decommissioned_[child])
      entry.presence = Presence::excluded;
    else if (is_full(child))
      entry.presence = Presence::no_space;
  }
}

ClassSet Placement::classes_of(const Gfid& directory, const Layout& model) const {
  if (recycle::is_bin(directory)) return classes_.all();
  const ClassSet classes = classes_.most_redundant(classes_.of(model));
  return directory == shard::directory_gfid ? classes_of_shards(classes) : classes;
}

std::size_t Placement::highest_staying_redundancy() const {
  ClassSet staying = is_decommissioned_;
  staying.flip();
  return classes_.redundancy_of(staying);
}

ClassSet Placement::classes_of_shards(const ClassSet& inherited) const {
  const std::size_t highest = highest_staying_redundancy();
  return classes_.redundancy_of(inherited) < highest ? classes_.with_at_least(highest) : inherited;
}

ClassSet Placement::successors_of(const ClassSet& classes) const {
  return classes_.with_at_least(
      std::min(classes_.redundancy_of(classes), highest_staying_redundancy()));
}

void Placement::exclude_other_classes(Layout& layout, const ClassSet& classes) const {
  const auto is_candidate = [&](Child child) {
    const Presence presence = layout[child].presence;
    return presence == Presence::no_range || presence == Presence::no_space;
  };
  const auto has_candidate = [&](const ClassSet& some) {
    return std::ranges::any_of(all_,
                               [&](Child child) { return some[child] && is_candidate(child); });
  };
  const ClassSet kept =
      has_candidate(classes) ? classes : classes_.with_at_least(classes_.redundancy_of(classes));
  const bool needs_excluded = !has_candidate(kept);
  for (const Child child : all_) {
    Presence& presence = layout[child].presence;
    if (!kept[child] && is_candidate(child)) presence = Presence::excluded;
    if (needs_excluded && classes[child] && presence == Presence::excluded)
      presence = Presence::no_range;
  }
}

std::vector<LayoutGoal::Subvolume> Placement::subvolumes_for(const Layout& old,
                                                             const ClassSet& classes) const {
  std::vector<bool> is_leaving = is_decommissioned_;
  for (const Child child : all_)
    if (!classes[child]) is_leaving[child] = true;
  auto subvolumes = limits_.subvolumes_for(old, space_, is_leaving);
  if (!options_.weighted_rebalance)
    for (LayoutGoal::Subvolume& one : subvolumes) one.weight = 1;
  return subvolumes;
}

Result<Statfs::Reply> Placement::fop(Call& call, Statfs& op) {
  const Answers<Statfs> answers = at_all(call, op);
  for (const auto& answer : answers)
    if (answer && answer->xdata.contains(quota_keys::deem_statfs)) return answer;
  Statfs::Reply sum;
  std::uint64_t unit = 0;
  for (const auto& answer : answers)
    if (answer) unit = std::max(unit, answer->statfs.frsize);
  for (const auto& answer : answers) {
    if (!answer) continue;
    const Statvfs& one = answer->statfs;
    const std::uint64_t scale = unit ? one.frsize : 1;
    auto add = [&](std::uint64_t& total, std::uint64_t blocks) {
      total += blocks * scale / std::max<std::uint64_t>(unit, 1);
    };
    add(sum.statfs.blocks, one.blocks);
    add(sum.statfs.bfree, one.bfree);
    add(sum.statfs.bavail, one.bavail);
    sum.statfs.files += one.files;
    sum.statfs.ffree += one.ffree;
    sum.statfs.favail += one.favail;
    sum.statfs.bsize = std::max(sum.statfs.bsize, one.bsize);
    sum.statfs.fsid = one.fsid;
    sum.statfs.flag = one.flag;
    sum.statfs.namemax = one.namemax;
  }
  sum.statfs.frsize = unit;
  if (unit == 0 && std::ranges::none_of(answers, [](const auto& answer) { return bool(answer); }))
    return std::unexpected(answers.front().error());
  return sum;
}

}  // namespace ashlar::distribute
