// features/georep: the worker of a geo-replication session. It reads the primary's journals in
// rounds, and makes what they name equal on the secondary.
//
// Place     top of its process. The children are the primary's cluster graph, and a protocol/client
//           for each receiver of the secondary, in the order of preference.
// Promise   the stored position is never past a change that is not synced on the secondary.
// source    docs/internals/geo-replication.md
#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <string>

#include "core/graph.h"
#include "core/leaf_offset.h"
#include "protocol/georep.h"
#include "xlators/features/georep/backlog.h"
#include "xlators/features/georep/home.h"
#include "xlators/features/georep/progress.h"

namespace ashlar::georep {
namespace {

constexpr Nanos poll_interval = std::chrono::seconds(1), lease_time = std::chrono::seconds(10),
                idle_save_interval = std::chrono::minutes(1);
/// Covers the difference between the clocks of clients, bricks and the other site.
constexpr std::int64_t clock_margin_s = 3600;
/// The worker stops reading the journals while it has this many failed items.
constexpr std::uint64_t failures_max = 200'000;

std::unexpected<Error> link_error(const Error& error) {
  return fail(
      error.code, {},
      "cannot use the secondary: " + (error.detail.empty() ? describe(error) : error.detail));
}

}  // namespace

class Worker final : public Xlator {
 public:
  struct Options {
    std::string primary_id, generation = "0", last_loss;
    bool is_sharded = false;
    std::int64_t checkpoint_s = 0;
    static constexpr auto keys = std::tuple{
        key("primary-id", &Options::primary_id, "Id of the primary volume"),
        key("sharded", &Options::is_sharded, "The primary's clients use features/shard"),
        key("generation", &Options::generation, "A new value makes the worker compare everything"),
        key("last-loss", &Options::last_loss, "Changes when the primary loses files with a brick"),
        key("checkpoint", &Options::checkpoint_s, "Record when this time is passed"),
    };
  };
  Worker(Setup setup, Options options) : Xlator(std::move(setup)), options_(std::move(options)) {}

  Result<Void> init() override {
    if (children().size() < 2 || !Gfid::parse(options_.primary_id))
      return raise(Errno::inval,
                   "the worker needs at least two subvolumes and the option primary-id");
    nursery_.spawn([this] {
      do {
        const Result<Void> ended = run_session();
        backlog_.reset();
        const Error& error = ended.error();
        const bool is_explained = error.origin.empty() && !error.detail.empty();
        const std::string why = is_explained ? error.detail : describe(error);
        if (std::exchange(fault_, why) != why && !this_fiber::stopping()) log_.warning("{}", why);
      } while (this_fiber::sleep_for(poll_interval) != Wake::canceled);
    });
    return Void{};
  }
  void notify(Xlator& from, const Event& event) override {
    const bool is_up = std::holds_alternative<ChildUp>(event);
    if (&from == children().front() || (!is_up && !std::holds_alternative<ChildDown>(event)))
      return;
    reported_links_.insert(from.name());
    // The preferred link gets a moment longer than the others.
    const Nanos grace = &from == children()[1] ? Nanos(0) : poll_interval;
    if (is_up) first_connection_due_ = std::min(first_connection_due_, lane().now() + grace);
    if (reported_links_.size() == children().size() - 1) first_connection_due_ = {};
  }

  using Xlator::fop;
  Result<Ipc::Reply> fop(Call&, Ipc& op) override {
    if (op.op != ipc::status) return raise(Errno::opnotsupp);
    lease_end_ = lane().now() + lease_time;
    return Ipc::Reply{.xdata = status()};
  }

 private:
  /// The reader's state before a round.
  struct Mark {
    journal::Position position;
    std::int64_t complete_until_s = 0;
  };

  /// Without glusterd the graph may lack new bricks, and their files would look deleted.
  Result<Void> check_lease() const {
    if (lane().now() < lease_end_) return Void{};
    return fail(Errno::notconn, "georep", "glusterd has not confirmed the volume's configuration");
  }

  /// Returns only with an error. The next session begins at the stored position. Suspends.
  Result<Void> run_session() {
    const Nanos lease_wait = lane().now() + lease_time;
    while ((!check_lease() || lane().now() < first_connection_due_) && lane().now() < lease_wait)
      if (this_fiber::sleep_for(poll_interval / 10) == Wake::canceled) break;
    first_connection_due_ = {};
    TRY_VOID(check_lease());
    TRY_VOID(primary_.find(Gfid::root()));
    TRY_VOID(begin());
    backlog_.emplace(primary_, secondary_, options_.is_sharded, [this] { return check_lease(); });
    TRY_VOID(backlog_->load(1));
    journal::Reader reader(*children().front(), progress_.position, {.reads_arbiters = true});
    std::map<std::uint64_t, Mark> marks;
    for (std::uint64_t round = 1; !this_fiber::stopping(); ++round) {
      const Nanos began = lane().now();
      TRY_VOID(check_lease());
      marks[round] = {reader.position(), reader.complete_until_s()};
      ++unsaved_rounds_;
      const bool was_scanning = scan_progress_.has_value();
      const Backlog::Summary summary = backlog_->summary();
      const bool may_read = summary.failures - summary.skipped < failures_max;
      const bool is_busy = may_read && read(reader, round);
      TRY(const bool has_worked, backlog_->work({.number = round,
                                                 .is_caught_up = may_read && !is_busy,
                                                 .unchanged_before_s = progress_.unchanged_before_s,
                                                 .keeps_vanished = !progress_.is_first_copy}));
      if (!scan_progress_) backlog_->clean_parking(round);
      if (!scan_progress_ && !is_busy) backlog_->count_caught_up_round();
      const std::set<std::uint64_t> open = backlog_->open_rounds();
      std::erase_if(marks, [&](const auto& mark) { return !open.contains(mark.first); });
      Mark done = marks.empty() ? Mark{reader.position(), reader.complete_until_s()}
                                : marks.begin()->second;
      // The time of an arbiter no longer counts when the brick for which it stood in is back.
      done.complete_until_s = std::min(done.complete_until_s, reader.complete_until_s());
      TRY_VOID(save(done, has_worked || was_scanning));
      unsaved_rounds_ = 0;
      if (!is_busy && !backlog_->has_new_items()) this_fiber::sleep_until(began + poll_interval);
    }
    return fail(Errno::canceled, "georep");
  }

  /// Uses the first link whose receiver answers. Suspends.
  /// errors  that of the preferred link
  Result<Ipc::Reply> greet_receiver(const Ipc& request) {
    std::optional<Error> first_error;
    receiver_host_.clear();
    for (std::size_t link = 1; link < children().size(); ++link) {
      secondary_.use_child(link);
      Result<Ipc::Reply> reply = secondary_.send(request);
      if (!reply && !first_error) first_error = reply.error();
      if (!reply) continue;
      for (const XlatorSpec& spec : graph().spec())
        if (spec.name == children()[link]->name() && spec.options.contains("remote-host"))
          receiver_host_ = spec.options.find("remote-host")->second;
      secondary_hosts_ = reply->xdata.get_text(keys::hosts).value_or("");
      return reply;
    }
    return link_error(first_error.value_or(Errno::notconn));
  }

  /// Suspends.
  Result<Void> begin() {
    Ipc request{.op = ipc::begin};
    request.xdata.set_gfid(keys::primary, Gfid::parse(options_.primary_id).value_or(Gfid::null()));
    if (options_.is_sharded) request.xdata.set_int(keys::sharded, 1);
    TRY(const Ipc::Reply reply, greet_receiver(request));
    if (const auto refusal = reply.xdata.get_text(keys::refusal))
      return fail(Errno::perm, {}, std::string(*refusal));
    const std::optional<Progress> stored =
        Progress::decode(std::string(reply.xdata.get_bytes(keys::progress).value_or("")));
    // The worker takes every name that the primary lacks for a deleted one.
    if (stored && stored->last_loss != options_.last_loss)
      return fail(Errno::perm, {},
                  "the primary has lost files with a brick, and the secondary may have their only "
                  "copy. Copy them back from a mount of the secondary, without overwriting files "
                  "that the primary has. Then run 'gluster volume geo-replication VOLUME accept "
                  "NAMES force' there, which continues the session and removes the files that the "
                  "primary still lacks");
    if (stored && stored->generation == options_.generation) {
      progress_ = *stored;
      return Void{};
    }
    progress_ = {.generation = options_.generation,
                 .is_first_copy = !stored || stored->is_first_copy,
                 .last_loss = options_.last_loss};
    if (!stored && options_.generation == Options().generation) {
      TRY(const std::int64_t synced_s,
          inherited_sync_time(std::string(reply.xdata.get_text(keys::secondary).value_or(""))));
      progress_.unchanged_before_s = std::max<std::int64_t>(synced_s - clock_margin_s, 0);
    }
    return Void{};
  }

  /// How far a session between the same volumes had come: one in the other direction before a
  /// fail-over, or one that GlusterFS ran. 0 if there was none. Suspends.
  Result<std::int64_t> inherited_sync_time(const std::string& secondary_id) {
    TRY(const std::optional<Home::State> state, Home(primary_).load());
    if (state) {
      const std::optional<Progress> reverse = Progress::decode(state->progress);
      return reverse && state->primary.text() == secondary_id ? reverse->synced_s : 0;
    }
    // GlusterFS keeps the time on each brick that it has read, as big-endian seconds.
    std::int64_t oldest_s = 0;
    for (const Xlator* leaf : leaves_below(*children().front())) {
      Call call{.pid = pids::gsyncd};
      Getxattr get{
          .loc = Loc::of(inodes().root()),
          .name_ = fmt::format("trusted.glusterfs.{}.{}.stime", options_.primary_id, secondary_id)};
      const Result<Getxattr::Reply> reply = graph().find(leaf->name())->fop(call, get);
      if (!reply && reply.error() == Errno::nodata) continue;
      if (!reply) return 0;
      std::int64_t time_s = 0;
      for (const char byte : reply->dict.get_bytes(get.name_).value_or("").substr(0, 4))
        time_s = time_s << 8 | static_cast<unsigned char>(byte);
      oldest_s = oldest_s == 0 ? time_s : std::min(oldest_s, time_s);
    }
    return oldest_s;
  }

  /// Adds a batch to the backlog. Returns whether there is more to read. Suspends.
  bool read(journal::Reader& reader, std::uint64_t round) {
    const journal::Batch batch = reader.read();
    for (const journal::Batch::Gap& gap : batch.gaps) {
      log_.info("brick {} lacks records of the changes since {}; scanning it", gap.brick,
                utc_text({.sec = gap.since_s}));
    }
    for (const journal::NameChange& change : batch.names)
      for (const Name* name : {&change.name, &change.old_name})
        if (!name->name.empty()) backlog_->add_name(*name, {.round = round});
    const bool is_scanning = scan_progress_ || reader.scan_progress();
    for (const auto& [gfid, change] : batch.objects)
      backlog_->add_object(gfid, change.data, {.round = round, .is_scanned = is_scanning});
    for (const Gfid& gfid : batch.directories)
      backlog_->add_directory(gfid, {.round = round, .is_scanned = true});
    scan_progress_ = reader.scan_progress();
    // After two failed rounds in a row, only a complete round shows that the fault is gone.
    if (unsaved_rounds_ <= 2) fault_.clear();
    for (const journal::Reader::Failure& failure : reader.failures())
      if (failure.is_needed)
        fault_ = fmt::format("cannot read the journal of brick {}: {}", failure.brick,
                             failure.error == Errno::nodata ? "changelog.changelog is off"
                                                            : describe(failure.error));
    return !batch.at_end;
  }

  /// Confirms that the receiver still serves this worker, and only then reports progress. Suspends.
  Result<Void> save(const Mark& done, bool must_store) {
    Progress next = progress_;
    next.position = done.position;
    next.synced_s = done.complete_until_s;
    // A later scan may follow a restore from a snapshot, after which old times prove nothing.
    if (next.synced_s != 0) next.unchanged_before_s = 0;
    if (next.synced_s != 0) next.is_first_copy = false;
    if (next.checkpoint_s != options_.checkpoint_s) next.checkpoint_reached_s = 0;
    next.checkpoint_s = options_.checkpoint_s;
    if (next.checkpoint_s != 0 && next.checkpoint_reached_s == 0 &&
        next.synced_s > next.checkpoint_s && backlog_->summary().skipped == 0) {
      next.checkpoint_reached_s = lane().wall_time().sec;
      must_store = true;
    }
    must_store = must_store || lane().now() >= next_idle_save_;
    Ipc request{.op = ipc::save};
    if (must_store) request.xdata.set_bytes(keys::progress, next.encode());
    if (const Result<Ipc::Reply> saved = secondary_.send(std::move(request)); !saved)
      return link_error(saved.error());
    if (must_store) next_idle_save_ = lane().now() + idle_save_interval;
    progress_ = std::move(next);
    return Void{};
  }

  /// The fields are described in docs/internals/geo-replication.md.
  Dict status() const {
    const Backlog::Summary summary = backlog_ ? backlog_->summary() : Backlog::Summary();
    const bool has_checkpoint = progress_.checkpoint_s == options_.checkpoint_s;
    Dict out;
    out.set_text(DictKey("state"), !fault_.empty() ? "Faulty"
                                   : backlog_      ? "Active"
                                                   : "Initializing...");
    out.set_text(DictKey("fault"), fault_);
    out.set_text(DictKey("secondary_node"), receiver_host_);
    out.set_text(DictKey("secondary_hosts"), secondary_hosts_);
    out.set_text(DictKey("errors"), fmt::format("{}", fmt::join(summary.errors, "\n")));
    out.set_int(DictKey("last_synced"), progress_.synced_s);
    out.set_int(DictKey("checkpoint_reached"), has_checkpoint ? progress_.checkpoint_reached_s : 0);
    out.set_int(DictKey("scan_percent"),
                scan_progress_ ? static_cast<int>(*scan_progress_ * 100) : -1);
    for (const auto& [name, count] : {std::pair("entry", summary.names),
                                      {"data", summary.data},
                                      {"meta", summary.attributes},
                                      {"failures", summary.failures},
                                      {"parked", summary.parked},
                                      {"finished", summary.finished},
                                      {"bytes_sent", summary.bytes_sent}})
      out.set_int(DictKey(name), static_cast<std::int64_t>(count));
    return out;
  }

  const Options options_;
  Site primary_{*this, 0}, secondary_{*this, 1};
  std::optional<Backlog> backlog_;
  Progress progress_;
  std::optional<double> scan_progress_;
  std::string fault_;
  /// The first connection takes seconds on a long link, which is not a fault.
  Nanos first_connection_due_ = never;
  std::set<std::string> reported_links_;
  std::string receiver_host_, secondary_hosts_;
  std::uint64_t unsaved_rounds_ = 0;  ///< Rounds that began since the last one that was saved.
  Nanos lease_end_{}, next_idle_save_{};
};

}  // namespace ashlar::georep

ASHLAR_XLATOR(ashlar::georep::Worker, "features/georep")
