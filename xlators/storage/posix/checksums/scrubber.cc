// The scrubber's schedule, its throttle, and its state in .glusterfs/checksums/scrub.
#include "xlators/storage/posix/checksums/scrubber.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <fstream>
#include <iterator>
#include <mutex>
#include <sstream>
#include <string_view>
#include <utility>

namespace ashlar::posix {
namespace {

constexpr const char* scrub_state_path = "checksums/scrub";
constexpr int scrub_state_version = 1;
/// Follows the damage list, and precedes the part of it that is only unreadable.
constexpr std::string_view unreadable_heading = "unreadable\n";
/// Comes last, and precedes the list of what is unconfirmed.
constexpr std::string_view unconfirmed_heading = "unconfirmed\n";
/// The renewal waits for the self-heal daemon while that list has more ranges.
constexpr std::size_t unconfirmed_ranges_max = DamageList::ranges_max / 4;
constexpr Nanos scrub_save_interval = std::chrono::seconds(5);
constexpr Nanos scrub_sleep_min = std::chrono::milliseconds(10);

std::int64_t period_of(std::string_view frequency) {
  constexpr std::int64_t hour = 3600, day = 24 * hour;
  if (frequency == "minute") return 60;
  if (frequency == "hourly") return hour;
  if (frequency == "daily") return day;
  if (frequency == "weekly") return 7 * day;
  return frequency == "monthly" ? 30 * day : 14 * day;
}

/// Earlier releases save the next gfid instead of the batch. The batch is saved as a gfid that they
/// take for its beginning: `first`, four bytes of zeros, `end` - 1 and `ino`.
constexpr std::size_t saved_zeros_at = 2, saved_end_at = 6, saved_ino_at = 8;

std::string encode_progress(const ScrubProgress& progress) {
  Gfid place;
  const auto put = [&](std::size_t begin, std::size_t end, std::uint64_t number) {
    for (; end > begin; number >>= 8) place.bytes[--end] = static_cast<std::uint8_t>(number);
  };
  put(0, saved_zeros_at, progress.first);
  if (progress.ino != 0) {
    put(saved_end_at, saved_ino_at, progress.end - 1);
    put(saved_ino_at, place.bytes.size(), progress.ino);
  }
  return fmt::format("{:d} {} {} {} {} {}\n", progress.is_running, place.text(), progress.block,
                     progress.files, progress.skipped, progress.elapsed_ms);
}

void decode_progress(std::istream& in, ScrubProgress& progress) {
  std::string text;
  in >> progress.is_running >> text >> progress.block >> progress.files >> progress.skipped >>
      progress.elapsed_ms;
  const Gfid place = Gfid::parse(text).value_or(Gfid::null());
  const auto get = [&](std::size_t begin, std::size_t end) {
    std::uint64_t number = 0;
    for (; begin < end; ++begin) number = number << 8 | place.bytes[begin];
    return number;
  };
  progress.first = HandleWalk::position_of(place);
  const auto end = static_cast<std::uint32_t>(get(saved_end_at, saved_ino_at) + 1);
  const bool has_batch = get(saved_zeros_at, saved_end_at) == 0 && end > progress.first;
  progress.ino = has_batch ? get(saved_ino_at, place.bytes.size()) : 0;
  progress.end = progress.ino != 0 ? end : 0;
  progress.fraction_done = static_cast<double>(progress.first) / HandleWalk::positions;
  if (progress.ino == 0 || progress.block >= bitrot::Blocks::infinity) progress.block = 0;
}

/// Whether a scrub at its pace so far would take more than nine tenths of its period.
bool is_behind_schedule(const ScrubProgress& progress, std::int64_t period_s) {
  constexpr double usable_ms_per_s = 900, fraction_min = 0.001;
  return static_cast<double>(progress.elapsed_ms) >
         static_cast<double>(period_s) * usable_ms_per_s *
             std::max(progress.fraction_done, fraction_min);
}

Errno write_scrub_state(const Checksums& checksums, const std::string& text, SyncPolicy policy) {
  if (const Errno made = checksums.make_directories(scrub_state_path); made != Errno::ok)
    return made;
  return replace_file(scrub_state_path, text, policy, checksums.brick().private_dir());
}

}  // namespace

void Scrubber::start(const Options& options) {
  configure(options);
  if (checksums_.epochs().is_enabled()) load();
  // status() must report the renewal even before the fiber has run.
  if (checksums_.epochs().is_enabled() && checksums_.epochs().take_invalidation())
    is_renewal_wanted_ = true;
  if (state_.scrub.is_running) last_scrub_ = lane_.random() >> 1 | 1;
  nursery_.spawn([this] { run(); });
}

void Scrubber::configure(const Options& options) {
  is_wanted_ = options.has_checksums;
  checksums_.has_peers = options.has_peers;
  if (!options.has_peers) checksums_.unconfirmed().assign({});
  is_paused_ = options.is_scrub_paused;
  idle_factor_ = options.scrub_throttle == "lazy" ? 9 : options.scrub_throttle == "normal" ? 2 : 0;
  period_s_ = period_of(options.scrub_frequency);
  is_woken_ = true;
  woken_.notify_all();
}

void Scrubber::stop() {
  nursery_.close();
  if (checksums_.epochs().is_enabled()) save();
}

Result<Void> Scrubber::start_scrub() {
  if (!checksums_.epochs().is_enabled()) return fail(Errno::inval, {}, "checksums are off");
  if (state_.scrub.is_running) return fail(Errno::busy, {}, "a scrub is running");
  state_.scrub = {.is_running = true};
  last_scrub_ = lane_.random() >> 1 | 1;
  scrub_.rewind();
  is_woken_ = true;
  woken_.notify_all();
  save();  // a kill before the next periodic save would cancel the scrub
  return Void{};
}

void Scrubber::start_renewal() {
  is_renewal_wanted_ = is_woken_ = true;
  woken_.notify_all();
}

/// A failed sync removes the file's suspect blocks from the list. The saved list must not keep a
/// block that is good again, because a crash can invalidate the checksum that proves it good.
void Scrubber::settle_damage() {
  DamageList& damage = checksums_.damage();
  const bitrot::Damage suspects = damage.take_suspects();
  // These files are being changed, so after a power loss only the list would show their damage.
  if (!suspects.empty() && checksums_.epochs().is_enabled()) save(SyncPolicy::contents_and_name);
  for (const auto& [gfid, ranges] : suspects) {
    sync_file_(gfid);
    for (const bitrot::Blocks range : ranges) damage.confirm(gfid, range);
  }
  if (damage.take_removal() && checksums_.epochs().is_enabled())
    save(SyncPolicy::contents_and_name);
}

// --- The fiber ----------------------------------------------------------------------------------

void Scrubber::run() {
  Epochs& epochs = checksums_.epochs();
  while (!this_fiber::stopping()) {
    follow_option();
    if (!epochs.is_enabled()) {
      wait(is_wanted_ ? lane_.now() + scrub_save_interval : never);
      continue;
    }
    if (epochs.take_invalidation()) is_renewal_wanted_ = true;
    if (std::exchange(is_renewal_wanted_, false)) {
      state_.renewal = {.is_running = true};
      renewal_.rewind();
    }
    if (!state_.scrub.is_running && lane_.wall_time().sec >= state_.due_from_s + period_s_)
      (void)start_scrub();  // cannot fail here
    if (lane_.now() >= saved_at_ + scrub_save_interval) save();
    const bool may_renew =
        state_.renewal.is_running && checksums_.unconfirmed().ranges() <= unconfirmed_ranges_max;
    if (is_paused_ || (!may_renew && !state_.scrub.is_running))
      wait(lane_.now() + scrub_save_interval);
    else if (epochs.has_unchecked_changes() || epochs.awaits_index())
      wait(lane_.now() + scrub_sleep_min);
    else if (may_renew)
      work(renewal_, state_.renewal);
    else
      work(scrub_, state_.scrub);
  }
}

void Scrubber::wait(Nanos deadline) {
  woken_.wait_until([&] { return std::exchange(is_woken_, false); }, deadline);
}

void Scrubber::follow_option() {
  const bool is_wanted = is_wanted_;
  if (is_wanted == checksums_.epochs().is_enabled()) return;
  if (is_wanted) {
    state_ = {.renewal = {}, .scrub = {}, .due_from_s = lane_.wall_time().sec};
    is_renewal_wanted_ = true;
  }
  const auto generation = static_cast<std::uint32_t>(lane_.random());
  const Errno outcome = offload([&] {
    if (is_wanted) return checksums_.enable(generation);
    const Errno disabled = checksums_.epochs().disable();
    return disabled == Errno::ok ? checksums_.remove_all() : disabled;
  });
  const char* word = is_wanted ? "on" : "off";
  if (outcome == Errno::ok)
    checksums_.log().info("block checksums are {}", word);
  else
    checksums_.log().error("cannot switch the block checksums of {} {}: {}; check the disk",
                           checksums_.brick().path(), word, describe(outcome));
}

void Scrubber::work(ScrubPass& pass, ScrubProgress& progress) {
  const Nanos began = lane_.now();
  const ScrubProgress after =
      offload([&, before = progress] { return pass.step(before); }, Priority::least);
  settle_damage();
  const Nanos worked = lane_.now() - began;
  const std::uint32_t share = pacer_.share();
  const int idle_factor = is_behind_schedule(after, period_s_) ? 0 : idle_factor_;
  owed_sleep_ += std::max(worked * idle_factor, worked * (qos::full_share - share) / share);
  if (after.is_running && owed_sleep_ >= scrub_sleep_min)
    wait(lane_.now() + std::exchange(owed_sleep_, Nanos(0)));
  progress = after;
  // Rounding both times keeps steps of less than a millisecond from being lost.
  const auto ms = [](Nanos time) { return static_cast<std::uint64_t>(time.count() / 1'000'000); };
  progress.elapsed_ms += ms(lane_.now()) - ms(began);
  if (!progress.is_running) finish(progress);
}

void Scrubber::finish(const ScrubProgress& progress) {
  const bool is_scrub = &progress == &state_.scrub;
  checksums_.log().info("{} {} files, and skipped {}",
                        is_scrub ? "the scrub has verified" : "there are checksums for",
                        progress.files, progress.skipped);
  checksums_.unprotected_files = progress.skipped;
  if (is_scrub) {
    state_.due_from_s = state_.last_end_s = lane_.wall_time().sec;
    state_.last_duration_s = static_cast<std::int64_t>(progress.elapsed_ms / 1000);
  }
  save();
}

// --- State --------------------------------------------------------------------------------------

void Scrubber::load() {
  std::istringstream in(offload([&] {
    std::ifstream file(
        fmt::format("{}/.glusterfs/{}", checksums_.brick().path(), scrub_state_path));
    std::ostringstream text;
    text << file.rdbuf();
    return text.str();
  }));
  int version = 0;
  std::uint64_t unprotected = 0;
  DamageList::Contents known;
  in >> version >> state_.due_from_s >> state_.last_end_s >> state_.last_duration_s >>
      known.found_blocks >> known.repaired_blocks >> unprotected;
  decode_progress(in, state_.renewal);
  decode_progress(in, state_.scrub);
  if (!in || version != scrub_state_version) {
    state_ = {.renewal = {.is_running = true}, .scrub = {}, .due_from_s = lane_.wall_time().sec};
    return;
  }
  const std::string lists(std::istreambuf_iterator<char>(in), {});
  known.damage = bitrot::decode_damage(lists);
  if (const std::size_t heading = lists.find(unreadable_heading); heading != std::string::npos)
    known.unreadable = bitrot::decode_damage(lists.substr(heading + unreadable_heading.size()));
  checksums_.damage().assign(known);
  if (const std::size_t heading = lists.find(unconfirmed_heading); heading != std::string::npos)
    checksums_.unconfirmed().assign(
        {.damage = bitrot::decode_damage(lists.substr(heading + unconfirmed_heading.size())),
         .unreadable = {}});
  checksums_.unprotected_files = unprotected;
}

/// Without a sync, a power loss can leave an older state or none, which only repeats some work.
void Scrubber::save(SyncPolicy policy) {
  const std::lock_guard lock(saving_);
  saved_at_ = lane_.now();
  if (checksums_.epochs().take_invalidation()) is_renewal_wanted_ = true;
  const DamageList::Contents known = checksums_.damage().contents();
  std::string text =
      fmt::format("{} {} {} {} {} {} {}\n", scrub_state_version, state_.due_from_s,
                  state_.last_end_s, state_.last_duration_s, known.found_blocks,
                  known.repaired_blocks, checksums_.unprotected_files.load()) +
      encode_progress(is_renewal_wanted_ ? ScrubProgress{.is_running = true} : state_.renewal) +
      encode_progress(state_.scrub) + bitrot::encode(known.damage);
  if (!known.unreadable.empty())
    text.append(unreadable_heading) += bitrot::encode(known.unreadable);
  if (checksums_.unconfirmed().ranges() > 0)
    text.append(unconfirmed_heading) += bitrot::encode(checksums_.unconfirmed().contents().damage);
  // Requests that have waited for their turn together thus share one sync.
  if (text == saved_ && (policy == SyncPolicy::none || is_saved_durably_)) return;
  const Errno written =
      offload([&] { return write_scrub_state(checksums_, text, policy); }, Priority::low);
  is_saved_durably_ = written == Errno::ok && policy == SyncPolicy::contents_and_name;
  if (written == Errno::ok)
    saved_ = std::move(text);
  else
    checksums_.log().warning("cannot write {}/.glusterfs/{}: {}; trying again",
                             checksums_.brick().path(), scrub_state_path, describe(written));
}

Dict Scrubber::status() const {
  const bool is_renewing = state_.renewal.is_running || is_renewal_wanted_;
  const ScrubProgress& active = is_renewing ? state_.renewal : state_.scrub;
  const std::uint64_t done =
      active.is_running ? static_cast<std::uint64_t>(active.fraction_done * 1000) : 0;
  const DamageList::Contents known = checksums_.damage().contents();
  Dict dict;
  const auto set = [&dict](std::string_view name, auto number) {
    dict.set_int(DictKey(name), static_cast<std::int64_t>(number));
  };
  set("enabled", checksums_.epochs().is_enabled());
  set("paused", is_paused_);
  set("renewing", is_renewing);
  set("scrubbing", state_.scrub.is_running);
  set("permille", done);
  set("seconds_left", done == 0 ? 0 : active.elapsed_ms * (1000 - done) / done / 1000);
  set("scrubbed_files", state_.scrub.files);
  set("skipped_files", state_.scrub.skipped);
  set("last_end_s", state_.last_end_s);
  set("last_duration_s", state_.last_duration_s);
  set("overdue", lane_.wall_time().sec > state_.due_from_s + 2 * period_s_);
  set("damaged_files", known.damage.size());
  set("unconfirmed_files", checksums_.unconfirmed().contents().damage.size());
  set("found_blocks", known.found_blocks);
  set("repaired_blocks", known.repaired_blocks);
  set("unprotected_files", checksums_.unprotected_files.load());
  return dict;
}

}  // namespace ashlar::posix
