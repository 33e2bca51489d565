// The three passes of the check: bricks, names and shards.
#include "client/check/check.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>

#include "client/check/nameless.h"
#include "client/check/resolver.h"
#include "client/check/stripe_pieces.h"
#include "client/check/volume.h"
#include "core/runtime/reached.h"
#include "protocol/brick/handle_walk.h"

namespace ashlar::fsck {
namespace {

class Passes {
 public:
  Passes(Volume& volume, const Settings& settings, Summary& summary)
      : volume_(volume), settings_(settings), summary_(summary) {}

  Result<Void> run() {
    const std::vector<std::string> obstacles = volume_.connect();
    summary_.is_read_only = volume_.is_read_only();
    if (settings_.mode != Mode::report && !obstacles.empty())
      return fail(Errno::notconn, {}, obstacles.front());
    for (const std::string& obstacle : obstacles) resolver_.add_problem(obstacle);
    if (resolver_.repairs()) volume_.pin_connections();
    TRY_VOID(volume_.lock());
    find_start();
    if (!ahead_) TRY_VOID(check_bricks());
    TRY_VOID(check_names());
    if (volume_.is_sharded()) TRY_VOID(check_shards());
    if (!obstacles.empty()) return Void{};
    if (const Result<Void> same = resolver_.confirm_volume(); !same && same.error() != Errno::rofs)
      resolver_.add_problem(same.error().detail);
    return Void{};
  }

 private:
  struct BrickScan : ScanPosition {
    const Brick* target = nullptr;
    ScanPosition settled = {};  ///< As it was between two steps of the walk.
    bool is_unsettled = false;
    std::uint32_t position() const { return next ? next->position : HandleWalk::positions; }
  };

  // --- Position ---------------------------------------------------------------------------------

  void find_start() {
    premises_ = {.mode = resolver_.repairs() ? settings_.mode : Mode::report,
                 .min_age_s = settings_.min_age_s};
    for (const Brick& brick : volume_.bricks()) {
      if (!brick.is_usable) continue;
      scans_.push_back({{}, &brick});
      if (resolver_.repairs()) {
        premises_.starts_ns.push_back(brick.started_ns);  // it also tells the bricks apart
        premises_.commit_hashes.push_back(brick.commit_hash);
      } else {
        premises_.bricks.push_back(brick.name);
      }
    }
    const std::optional<Position>& earlier = settings_.earlier_position;
    if (earlier && is_resumable() && earlier->premises == premises_ &&
        earlier->scans.size() == scans_.size())
      continue_from(*earlier);
  }

  void continue_from(const Position& earlier) {
    if (resolver_.repairs()) reached("a repairing check continues an interrupted one");
    for (std::size_t i = 0; i < scans_.size(); ++i)
      scans_[i] = {earlier.scans[i], scans_[i].target, earlier.scans[i]};
    handleless_.insert(earlier.handleless.begin(), earlier.handleless.end());
    ahead_ = earlier.ahead;
    for (const Entry& file : earlier.wrong_sizes) wrong_sizes_.emplace(file.gfid, file.name);
    next_shards_ = earlier.next_shards;
    summary_.objects = earlier.objects;
    summary_.skipped = earlier.skipped;
    summary_.young = earlier.young;
    summary_.is_continued = true;
    resolver_.restore(earlier.findings);
  }

  bool is_resumable() const {
    return !resolver_.has_problems() && std::ranges::count(premises_.starts_ns, 0) == 0;
  }

  /// The passes over the bricks and over the names each count as one half.
  Result<Void> advance(double pass_done) {
    const double done = ((ahead_ ? 1 : 0) + std::min(pass_done, 0.99)) / 2;
    permille_ = static_cast<std::uint64_t>(1000 * done);
    if (volume_.top().lane().now() < published_at_ + settings_.position_interval) return Void{};
    return publish_position();
  }

  Result<Void> publish_position() {
    if (!settings_.on_position) return Void{};
    published_at_ = volume_.top().lane().now();
    if (!is_resumable()) return settings_.on_position(permille_, std::nullopt);
    Position position{.premises = premises_,
                      .handleless = {handleless_.begin(), handleless_.end()},
                      .ahead = ahead_,
                      .next_shards = next_shards_,
                      .findings = resolver_.findings(),
                      .objects = summary_.objects,
                      .skipped = summary_.skipped,
                      .young = summary_.young};
    for (const BrickScan& scan : scans_) position.scans.push_back(scan.settled);
    for (const auto& [gfid, path] : wrong_sizes_) position.wrong_sizes.push_back({gfid, path});
    return settings_.on_position(permille_, position);
  }

  /// Call this before a directory gets its handle. The walk may have passed that handle, and a
  /// later run would find nothing wrong with the directory, so it would never scan the entries.
  /// Until settle(), such a run therefore scans this brick from its beginning.
  Result<Void> unsettle(BrickScan& scan) {
    if (std::exchange(scan.is_unsettled, true)) return Void{};
    scan.settled = {};
    return publish_position();
  }

  Result<Void> settle(BrickScan& scan) {
    scan.settled = static_cast<const ScanPosition&>(scan);
    return std::exchange(scan.is_unsettled, false) ? publish_position() : Void{};
  }

  /// The handles of one brick of each subvolume approximate the names of the volume.
  double expected_objects() const {
    std::map<std::string, std::uint64_t> handles;
    for (const BrickScan& scan : scans_) handles[scan.target->subvolume->name()] = scan.handles;
    double sum = 1;
    for (const auto& [subvolume, count] : handles) sum += static_cast<double>(count);
    return sum;
  }

  Resolver::Examine examine_at(Xlator& xlator, std::uint32_t number) {
    return [this, &xlator, number](const Suspect& suspect, Mode mode) {
      return ask<Verdict>(xlator, volume_.call(), number, Examination{suspect, mode});
    };
  }

  // --- Bricks -----------------------------------------------------------------------------------

  Result<Void> check_bricks() {
    for (const Result<Void>& done : parallel(scans_, [&](BrickScan& one) { return scan_all(one); }))
      TRY_VOID(done);
    const bool is_certain = !resolver_.has_problems();
    const auto lacks_handle = [&](const Suspect& one) { return handleless_.contains(one.gfid); };
    std::set<std::pair<std::string, Gfid>> seen;
    for (BrickScan& scan : scans_) {
      Xlator& subvolume = *scan.target->subvolume;
      for (std::vector<Suspect>* suspects : {&scan.dangling, &scan.records}) {
        std::erase_if(*suspects, lacks_handle);
        TRY_VOID(resolver_.resolve(*suspects, examine_on(scan), is_certain));
      }
      std::erase_if(scan.nameless, [&](const Suspect& one) {
        return lacks_handle(one) || !seen.emplace(subvolume.name(), one.gfid).second;
      });
      const auto examine = [&](const Suspect& suspect, Mode mode) {
        return examine_nameless(volume_, subvolume, suspect.gfid, mode);
      };
      TRY_VOID(resolver_.resolve(scan.nameless, examine, is_certain));
    }
    return Void{};
  }

  /// A directory without a handle hides its entries from the scan, and makes the handles of its
  /// subdirectories dangle. So these are scanned again until no more handles are restored.
  Result<Void> scan_all(BrickScan& scan) {
    if (const std::optional<ScanRequest> first = scan.next) TRY_VOID(scan_from(scan, *first));
    do {
      std::vector<Gfid> directories = std::exchange(scan.restored, {});
      for (const Suspect& one : std::exchange(scan.dangling, {})) directories.push_back(one.gfid);
      for (const Gfid& gfid : std::set(directories.begin(), directories.end()))
        TRY_VOID(scan_from(scan, {.gfid = gfid, .is_single = true}));
    } while (!scan.restored.empty());
    return settle(scan);
  }

  Result<Void> scan_from(BrickScan& scan, const ScanRequest& first) {
    for (std::optional<ScanRequest> next = first; next;) {
      resolver_.pause();
      Result<ScanReply> reply =
          ask<ScanReply>(*scan.target->xlator, volume_.call(), scan_ipc, *next);
      if (!reply) return resolver_.add_failure("brick " + scan.target->name, reply.error());
      for (const std::string& problem : reply->step.problems)
        resolver_.add_problem(fmt::format("brick {}: {}", scan.target->name, problem));
      std::vector<Suspect> names;
      for (Suspect& suspect : reply->step.suspects)
        (suspect.kind == Kind::missing_handle    ? names
         : suspect.kind == Kind::dangling_handle ? scan.dangling
         : suspect.kind == Kind::nameless_file   ? scan.nameless
                                                 : scan.records)
            .push_back(std::move(suspect));
      TRY_VOID(resolve_missing_handles(scan, std::move(names)));
      next = reply->next;
      if (first.is_single) continue;
      scan.next = next;
      scan.handles += reply->step.objects;
      TRY_VOID(settle(scan));
      const std::uint32_t slowest =
          std::ranges::min_element(scans_, {}, &BrickScan::position)->position();
      TRY_VOID(advance(static_cast<double>(slowest) / HandleWalk::positions));
      settings_.on_progress(
          fmt::format("Scanning bricks: {}%", slowest * 100 / HandleWalk::positions));
    }
    return Void{};
  }

  Result<Void> resolve_missing_handles(BrickScan& scan, std::vector<Suspect> suspects) {
    std::vector<Suspect> others;
    for (Suspect& suspect : suspects) {
      if (!suspect.gfid.is_null()) handleless_.insert({suspect.gfid});
      if (suspect.is_directory) TRY_VOID(unsettle(scan));
      if (!suspect.is_directory || suspect.gfid.is_null()) {
        others.push_back(std::move(suspect));
        continue;
      }
      // The scan cannot go on without this handle, which any lookup of the name would create too.
      const Result<Verdict> restored = examine_on(scan)(suspect, Mode::repair);
      if (!restored) TRY_VOID(resolver_.add_failure(suspect.path, restored.error()));
      if (const Verdict finding = restored.value_or(std::nullopt)) resolver_.report(*finding);
    }
    return resolver_.resolve(others, examine_on(scan));
  }

  Resolver::Examine examine_on(BrickScan& scan) {
    return [this, &scan](const Suspect& suspect, Mode mode) -> Result<Verdict> {
      TRY(Verdict finding, examine_at(*scan.target->xlator, examine_handle_ipc)(suspect, mode));
      if (!finding) return finding;
      finding->condition = fmt::format("brick {}: {}", scan.target->name, finding->condition);
      if (suspect.kind != Kind::missing_handle) return finding;
      if (suspect.gfid.is_null()) return assign_gfid(scan, suspect, mode, *finding);
      if (!finding->is_repaired) return finding;
      handleless_.erase(handleless_.find(suspect.gfid));
      if (suspect.is_directory) scan.restored.push_back(suspect.gfid);
      return finding;
    };
  }

  /// A lookup that offers a gfid makes the volume adopt what was created directly on a brick.
  Result<Verdict> assign_gfid(BrickScan& scan, const Suspect& suspect, Mode mode, Finding finding) {
    const Xlator* const set = scan.target->set;
    const bool is_fragment = set && set->type() == "cluster/disperse";
    if ((is_fragment || !volume_.stripes().empty()) &&
        (finding.bytes > 0 || suspect.is_directory)) {
      finding.remedy = Remedy::manual;
      finding.condition += "; move it off the brick";
    }
    if (mode == Mode::report || finding.remedy == Remedy::manual) return finding;
    // Heal would remove the name from a brick whose directory is stale.
    TRY(const bool awaits_heal, volume_.awaits_heal(suspect.parent));
    if (awaits_heal) return fail(Errno::again, {}, "its directory awaits self-heal");
    Xlator& subvolume = *scan.target->subvolume;
    Lookup look{.loc = Loc::of(subvolume.inodes().intern(suspect.parent, S_IFDIR), suspect.name)};
    look.xdata.set_gfid(keys::gfid_req, subvolume.lane().new_gfid());
    // All copies of a directory must get the same gfid.
    Result<Lookup::Reply> found = fail(Errno::noent);
    if (suspect.is_directory) found = send(volume_.distribute(), volume_.call(), look);
    if (!found && is_gone(found.error())) found = send(subvolume, volume_.call(), look);
    if (!found && !is_gone(found.error())) return std::unexpected(found.error());
    if (found && found->stat.is_dir()) scan.restored.push_back(found->stat.gfid);
    TRY(const Verdict left,
        examine_at(*scan.target->xlator, examine_handle_ipc)(suspect, Mode::report));
    return left ? finding : finding.repaired("looked the name up");
  }

  /// Whether any brick has the file in any form. Lookups do not find it if its handle is missing,
  /// if too few bricks have it, or if only a linkto file has its data.
  Result<bool> has_remains(const Gfid& file, const Xlator* below = nullptr) {
    if (handleless_.contains(file)) return true;
    TRY(const std::vector<Probe> probes, volume_.probe(file));
    for (std::size_t i = 0; i < probes.size(); ++i) {
      const Brick& brick = volume_.bricks()[i];
      if (below && !is_within(*brick.xlator, *below)) continue;
      const Probe& probe = probes[i];
      if (probe.is_unlinked || (probe.has_handle && !(probe.is_linkto && probe.is_empty && !below)))
        return true;
    }
    return !volume_.has_all_bricks();
  }

  static bool is_within(const Xlator& inner, const Xlator& outer) {
    return &inner == &outer || std::ranges::any_of(outer.children(), [&](const Xlator* child) {
      return is_within(inner, *child);
    });
  }

  // --- Names ------------------------------------------------------------------------------------

  Result<Void> check_names() {
    constexpr std::size_t directories_at_once = 8;
    // The lookup reads the volume's commit hash.
    const Lookup look{.loc = Loc::of(volume_.top().inodes().root())};
    if (const auto root = send(volume_.distribute(), volume_.call(), look); !root)
      return resolver_.add_failure("/", root.error());
    if (!ahead_) ahead_.emplace().push_back({Gfid::root(), "", volume_.is_sharded()});
    std::vector<NamesRequest>& ahead = *ahead_;
    const double expected = expected_objects();
    while (!ahead.empty()) {
      resolver_.pause();
      const std::size_t rest = ahead.size() - std::min(ahead.size(), directories_at_once);
      const std::vector<NamesRequest> batch(ahead.begin() + std::ptrdiff_t(rest), ahead.end());
      ahead.resize(rest);
      auto replies = parallel(batch, [&](const NamesRequest& directory) {
        return ask<NamesReply>(volume_.distribute(), volume_.call(), list_names_ipc, directory);
      });
      for (std::size_t i = 0; i < batch.size(); ++i) {
        if (!replies[i]) {
          if (!is_gone(replies[i].error()))
            TRY_VOID(resolver_.add_failure(batch[i].path + '/', replies[i].error()));
          continue;
        }
        for (const Entry& entry : replies[i]->subdirectories)
          ahead.push_back({entry.gfid, batch[i].path + '/' + entry.name, volume_.is_sharded()});
        TRY_VOID(resolve_names(std::move(replies[i]->step)));
        TRY_VOID(check_stripes(batch[i]));
      }
      TRY_VOID(advance(static_cast<double>(summary_.objects) / expected));
      settings_.on_progress(fmt::format("Checking names: {} objects", summary_.objects));
    }
    return Void{};
  }

  Result<Void> add_problems(const Step& step) {
    if (!step.problems.empty() && resolver_.repairs()) TRY_VOID(volume_.confirm_bricks());
    for (const std::string& problem : step.problems) resolver_.add_problem(problem);
    return Void{};
  }

  Result<Void> resolve_names(Step step) {
    summary_.objects += step.objects;
    TRY_VOID(add_problems(step));
    std::erase_if(step.suspects, [&](const Suspect& suspect) {
      if (suspect.kind == Kind::shard_size) wrong_sizes_.emplace(suspect.gfid, suspect.path);
      return suspect.kind == Kind::shard_size;
    });
    return resolver_.resolve(step.suspects, examine_at(volume_.distribute(), examine_name_ipc));
  }

  Result<Void> check_stripes(const NamesRequest& directory) {
    for (Xlator* stripe : volume_.stripes()) {
      const auto is_needed = [&](const Gfid& file) {
        return has_remains(file, stripe->children().front());
      };
      for (Xlator* child : std::span(stripe->children()).subspan(1)) {
        const auto suspects = find_stray_pieces(volume_, *stripe, *child, directory);
        if (!suspects && is_gone(suspects.error())) continue;
        if (!suspects) return resolver_.add_failure(directory.path + '/', suspects.error());
        const auto examine = [&](const Suspect& suspect, Mode mode) {
          return examine_piece(volume_, *stripe, *child, {suspect, mode}, is_needed);
        };
        TRY_VOID(resolver_.resolve(*suspects, examine, !resolver_.has_problems()));
      }
    }
    return Void{};
  }

  // --- Shards -----------------------------------------------------------------------------------

  Result<Void> check_shards() {
    const bool is_certain = !resolver_.has_problems();
    ShardsRequest request{.names_max = settings_.shard_names_max};
    for (const auto& [gfid, path] : wrong_sizes_) request.files.push_back(gfid);
    const auto examine = [&](const Suspect& one, Mode mode) { return examine_shards(one, mode); };
    for (std::optional<Gfid> next = next_shards_; next;) {
      request.first = next_shards_ = *next;
      const std::uint32_t percent = HandleWalk::position_of(*next) * 100 / HandleWalk::positions;
      TRY_VOID(advance(1));
      settings_.on_progress(fmt::format("Checking shards: {}%", percent));
      const auto reply = ask<ShardsReply>(volume_.top(), volume_.call(), list_shards_ipc, request);
      if (!reply) return resolver_.add_failure("/.shard", reply.error());
      TRY_VOID(add_problems(reply->step));
      TRY_VOID(resolver_.resolve(reply->step.suspects, examine, is_certain));
      next = reply->next;
    }
    return Void{};
  }

  Result<Verdict> examine_shards(Suspect suspect, Mode mode) {
    if (suspect.kind == Kind::orphan_shard) {
      TRY(const bool is_needed, has_remains(suspect.gfid));
      if (is_needed) return Verdict();
    } else {
      TRY(const std::vector<Probe> probes, volume_.probe(suspect.gfid));
      std::set<std::string> holders;
      for (std::size_t i = 0; i < probes.size(); ++i) {
        if (!probes[i].has_handle || probes[i].is_linkto) continue;
        holders.insert(volume_.bricks()[i].subvolume->name());
        if (!probes[i].path.empty()) suspect.path = probes[i].path;
      }
      // A lookup by gfid may return the size of a hidden copy, which is a finding of its own.
      if (holders.size() > 1) return Verdict();
      if (const auto known = wrong_sizes_.find(suspect.gfid); known != wrong_sizes_.end())
        suspect.path = known->second;
    }
    return examine_at(volume_.top(), examine_shard_ipc)(suspect, mode);
  }

  Volume& volume_;
  const Settings& settings_;
  Summary& summary_;
  Resolver resolver_{volume_, settings_, summary_};
  std::vector<BrickScan> scans_;
  Premises premises_;
  std::optional<std::vector<NamesRequest>> ahead_;  ///< See Position.
  Gfid next_shards_;
  std::uint64_t permille_ = 0;
  Nanos published_at_ = volume_.top().lane().now();
  /// The gfid of each name that a scan has seen without a handle, unless that was repaired.
  std::multiset<Gfid> handleless_;
  std::map<Gfid, std::string> wrong_sizes_;  ///< With their paths.
};

}  // namespace

Result<Void> run(Xlator& top, const Settings& settings, Summary& summary) {
  Volume volume(top);
  Result<Void> outcome = Passes(volume, settings, summary).run();
  volume.unlock();
  return outcome;
}

}  // namespace ashlar::fsck
