#include "tests/sim/volume_checker.h"

#include <fcntl.h>

#include <chrono>
#include <memory>

#include "protocol/cluster/shard_directory.h"
#include "tests/sim/session.h"

namespace ashlar::sim {

std::shared_ptr<Process> VolumeChecker::start() {
  std::shared_ptr<Process> process = cluster_.start_checker();
  process->join();
  process->leave();
  return process;
}

Result<Void> VolumeChecker::plant_file(Xlator& xlator, const Loc& name) {
  const Gfid gfid = new_gfid(random_);
  Create create{.loc = name, .flags = O_RDWR | O_CREAT | O_EXCL, .mode = S_IFREG | 0600};
  create.xdata.set_gfid(keys::gfid_req, gfid);
  TRY(const Create::Reply file, fsck::send(xlator, {}, std::move(create)));
  const std::string& content = *planted_.insert(gfid.text()).first;
  TRY_VOID(fsck::send(xlator, {}, Write{.fd = file.fd, .data = Payload(IoBuf::copy_of(content))}));
  TRY_VOID(fsck::send(xlator, {}, Fsync{.fd = file.fd}));
  return Void{};
}

Result<Void> VolumeChecker::plant_on(Xlator& distribute, const std::string& name) {
  constexpr int each = 6;
  InodeTable& inodes = distribute.inodes();
  Mkdir make{.loc = Loc::of(inodes.root(), name), .mode = 0700};
  make.xdata.set_gfid(keys::gfid_req, new_gfid(random_));
  TRY(const Mkdir::Reply directory, fsck::send(distribute, {}, std::move(make)));
  const Loc shards = Loc::of(inodes.intern(shard::directory_gfid, S_IFDIR));
  const bool has_shards = fsck::send(distribute, {}, Lookup{.loc = shards}).has_value();
  for (int i = 0; i < each; ++i) {
    for (Xlator* subvolume : distribute.children())
      TRY_VOID(plant_file(*subvolume, Loc::of(inodes.intern(directory.stat), std::to_string(i))));
    if (has_shards)
      TRY_VOID(plant_file(distribute, Loc::of(shards.inode, new_gfid(random_).text() + ".1")));
  }
  return Void{};
}

void VolumeChecker::plant(const std::string& directory) {
  if (cluster_.shape().grows) return;  // a rebalance fails on duplicate names
  directories_.push_back(directory);
  const std::shared_ptr<Process> process = start();
  this_fiber::sleep_for(std::chrono::seconds(1));  // until all bricks are connected
  if (const Result<Void> planted = plant_on(*process->graph()->find("vol-dht"), directory);
      !planted)
    cluster_.trace().wrong("findings cannot be planted: {}", describe(planted.error()));
  this_fiber::sleep_for(std::chrono::seconds(2));  // until the eager locks are released
  cluster_.end({process});
}

void VolumeChecker::expect_planted_data() {
  if (planted_.empty()) return;
  const Using process(cluster_.client(0));
  Session session(cluster_, *process, 100, true);
  const auto read_all = [&](const std::string& directory) -> Result<Void> {
    TRY(const Session::Place place, session.find(directory));
    if (!place.stat) return fail(Errno::noent);
    TRY(const std::vector<DirEntry> entries, session.list(session.inode(*place.stat)));
    for (const DirEntry& entry : entries) {
      TRY(const Session::Place file, session.find(directory + '/' + entry.name));
      if (!file.stat) return fail(Errno::noent, {}, entry.name + " is listed");
      if (!file.stat->is_regular() || file.stat->size != Gfid::text_length) continue;
      TRY(const Open::Reply opened, session.open(file, O_RDONLY));
      TRY(const std::string content, session.read_bytes(opened.fd));
      planted_.erase(content);
    }
    return Void{};
  };
  for (const std::string& directory : directories_)
    if (const Result<Void> read = read_all(directory); !read)
      cluster_.trace().wrong("in the end {} cannot be read: {}", directory, describe(read.error()));
  for (const std::string& content : planted_)
    cluster_.trace().wrong("the planted file {} is lost", content);
}

VolumeChecker::Outcome VolumeChecker::run(fsck::Mode mode, bool may_be_killed) {
  constexpr std::uint64_t switches_max = 3000;
  Outcome outcome;
  const std::shared_ptr<Process> process = start();
  const auto kill_within = [&](std::uint64_t switches) {
    cluster_.lane().spawn_after(1 + random_.below(switches),
                                [&cluster = cluster_, process] { cluster.kill(*process); });
  };
  if (may_be_killed) kill_within(switches_max);
  const fsck::Settings settings{
      .mode = mode,
      .min_age_s = 0,
      .shard_names_max = 1 + random_.below(16),
      .confirm_graph = [&]() -> Result<Void> {
        if (process->version() == cluster_.volume().version() && !cluster_.volume().leaving())
          return Void{};
        return fail(Errno::again, {}, "the bricks have changed");
      },
      .on_finding =
          [&](const fsck::Finding& finding) {
            cluster_.trace().add(Trace::fault, "* {} finds {} {}: {}; {}", process->name,
                                 name_of(finding.kind), finding.path, finding.condition,
                                 finding.action);
            outcome.findings.push_back(finding);
          },
      .on_problem = [&](const std::string& text) { outcome.problems.push_back(text); },
      .on_position =
          [&](std::uint64_t, const std::optional<fsck::Position>& position) {
            if (process->is_killed) return Void{};
            position_ = position;
            if (may_be_killed && random_.one_in(4)) kill_within(switches_max / 30);
            return Void{};
          },
      .position_interval = {},
      .earlier_position = position_};
  fsck::Summary summary;
  if (const Result<Void> done = fsck::run(process->graph()->top(), settings, summary); !done)
    outcome.problems.push_back(describe(done.error()));
  if (!process->is_killed) position_.reset();
  if (summary.skipped > 0) outcome.problems.emplace_back("objects await self-heal");
  cluster_.end({process});
  return outcome;
}

void VolumeChecker::expect(const Outcome& outcome, std::string_view when,
                           const std::function<bool(const fsck::Finding&)>& is_allowed) {
  for (const std::string& problem : outcome.problems)
    cluster_.trace().wrong("{} the check is incomplete: {}", when, problem);
  for (const fsck::Finding& finding : outcome.findings)
    if (!is_allowed(finding))
      cluster_.trace().wrong("{} the check finds {} {}: {}", when, name_of(finding.kind),
                             finding.path, finding.condition);
}

/// Time passes quickly while clients wait for a brick, so the runs follow their operations.
void VolumeChecker::repeat() {
  constexpr std::uint64_t operations_max = 24, switches_max = 200;
  while (!is_over_) {
    const auto is_due = std::make_shared<bool>(false);
    cluster_.progress.spawn_after(1 + random_.below(operations_max), random_.below(switches_max),
                                  [this, is_due] {
                                    if (is_due.use_count() == 1) return;  // the checker has ended
                                    *is_due = true;
                                    due_.notify_all();
                                  });
    due_.wait_until([&] { return *is_due || is_over_; });
    if (is_over_) return;
    const bool may_be_killed = !cluster_.is_calm;
    const Outcome outcome = run(fsck::Mode::repair, may_be_killed && random_.one_in(3));
    // The clients may have been apart in an earlier phase, in which a write can fail halfway.
    const auto is_from_failed_write = [&](const fsck::Finding& one) {
      return one.kind == fsck::Kind::shard_size && !one.objects.empty() &&
             cluster_.interrupted_files.contains(one.objects.front());
    };
    if (expects_nothing_) expect(outcome, "without faults", is_from_failed_write);
  }
}

void VolumeChecker::begin() {
  is_over_ = false;
  nursery_.spawn([this] { repeat(); });
}

void VolumeChecker::end() {
  is_over_ = true;
  due_.notify_all();
  nursery_.join();
  position_.reset();  // the faults have left findings behind it
}

void VolumeChecker::check_in_calm(const std::function<void()>& work) {
  cluster_.is_calm = expects_nothing_ = true;
  begin();
  work();
  end();
  cluster_.is_calm = expects_nothing_ = false;
}

void VolumeChecker::check_at_end(const std::function<void()>& heal,
                                 const std::function<void()>& look) {
  const auto needs_purge = [](const fsck::Finding& one) {
    return one.remedy == fsck::Remedy::purge;
  };
  static constexpr const char* late_directory = "planted-late";
  // A shard can become an orphan until the removal markers have gone.
  if (cluster_.shape().is_sharded) this_fiber::sleep_for(std::chrono::minutes(5));
  if (!planted_.empty() && random_.one_in(2)) {
    plant(late_directory);
    run(fsck::Mode::repair, true);
    heal();
    run(fsck::Mode::repair, false);
    heal();
  }
  // A kill can leave a finding where the check has already been, but it must skip no directory.
  const auto was_skipped = [](const fsck::Finding& one) {
    return one.kind == fsck::Kind::duplicate_name && one.path.contains(late_directory);
  };
  expect(run(fsck::Mode::repair, false), "after the final heal", [&](const fsck::Finding& one) {
    return (one.is_repaired && !was_skipped(one)) || needs_purge(one);
  });
  heal();
  look();
  expect_planted_data();
  const Outcome left = run(fsck::Mode::report, false);
  expect(left, "after the repair", needs_purge);
  if (left.findings.empty()) return;
  expect(run(fsck::Mode::purge, false), "during the purge",
         [](const fsck::Finding& one) { return one.is_repaired; });
  heal();
  expect(run(fsck::Mode::report, false), "after the purge", [](const auto&) { return false; });
}

}  // namespace ashlar::sim
