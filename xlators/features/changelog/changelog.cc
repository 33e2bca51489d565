// features/changelog: keeps the change journal of a brick, and serves it to trusted clients.
//
// Place     brick graph, one child; below the translators that check or split requests.
// Promise   each change is in a record, or in a gap that a reader learns of. No fop fails because
//           of the journal, and only an overwrite can wait for it.
// source    docs/internals/change-journal.md
#include <algorithm>
#include <cstdint>
#include <fstream>
#include <iterator>
#include <memory>
#include <string>
#include <string_view>
#include <tuple>
#include <utility>

#include "core/storage/private_file.h"
#include "core/xlator.h"
#include "protocol/bitrot.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/journal.h"
#include "protocol/journal/codec.h"
#include "xlators/features/changelog/changes.h"
#include "xlators/features/changelog/clock_history.h"
#include "xlators/features/changelog/ctime_guard.h"
#include "xlators/features/changelog/writer.h"
#include "xlators/features/common/changed_objects.h"

namespace ashlar::journal {
namespace {

/// Covers small steps of the clock, and the time from a change to the end of its fop.
constexpr std::int64_t scan_margin_s = 60;
static_assert(2 * CtimeGuard::interval.count() <= scan_margin_s);

/// What a client's id, "CTX_ID:…-PID:N-HOST:NAME-PC_NAME:…", says about its process.
struct ClientProcess : Slot {
  explicit ClientProcess(std::string_view uid) {
    uid = uid.substr(0, uid.rfind("-PC_NAME:"));
    if (const std::size_t pid = uid.find("-PID:"); pid != std::string_view::npos)
      uid.remove_prefix(pid);
    constexpr std::string_view host_label = "-HOST:";
    if (const std::size_t label = uid.find(host_label); label != std::string_view::npos)
      host = uid.substr(label + host_label.size(), 255);
    for (const char letter : uid) id = (id ^ static_cast<std::uint8_t>(letter)) * 0x100000001b3;
  }
  std::uint64_t id = 0xcbf29ce484222325;  ///< FNV-1a of its number and host.
  std::string host;
};

}  // namespace

class Changelog final : public EveryFopXlator<Changelog> {
 public:
  struct Options {
    bool is_on = false;
    std::string brick;
    Seconds retention{std::int64_t{7} * 24 * 3600};
    Size size_max{std::uint64_t{1} << 30};
    std::uint32_t brick_count = 0;
    static constexpr auto keys = std::tuple{
        key("changelog", &Options::is_on, "Keep the change journal"),
        key("changelog-brick", &Options::brick, "The brick's directory"),
        key("ashlar.retention-time", &Options::retention, "How long records are kept")
            .range(1, 1e9),
        key("ashlar.max-size", &Options::size_max, "Older records are removed beyond this size")
            .range(1 << 20, 1e15),
        key("ashlar.brick-count", &Options::brick_count, "The number of bricks in the volume"),
    };
  };

  Changelog(Setup setup, Options options)
      : EveryFopXlator<Changelog>(std::move(setup)), options_(std::move(options)) {
    // This cannot wait for init(): storage/posix starts first, and removes the file.
    std::string closed;
    if (options_.is_on) {
      std::ifstream file(closed_path());
      if (std::getline(file, closed)) closed += '\n';
      if (std::uint32_t count = 0; file >> count && count > options_.brick_count) closed.clear();
    }
    writer_ = std::make_unique<Writer>(lane(), log_, options_.brick, limits(), std::move(closed));
  }

  Result<Void> init() override {
    TRY_VOID(check_options(options_));
    if (!options_.is_on) return Void{};
    writer_->open();
    clock_.store();
    start_writer();
    return Void{};
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(Options fresh, load_options<Options>(map, name()));
    TRY_VOID(check_options(fresh));
    if (fresh.brick != options_.brick)
      return raise(Errno::inval, "changelog-brick of a running brick cannot change");
    if (fresh.is_on && !options_.is_on) {
      writer_->add_gap();
      start_writer();
    } else if (fresh.is_on && fresh.brick_count < options_.brick_count) {
      // A brick has left with its records. A reader that has never seen it cannot notice that.
      writer_->add_gap();
    }
    options_ = std::move(fresh);
    writer_->set_limits(limits());
    return Void{};
  }

  void fini() override {
    if (!is_writer_started_) return;
    std::string closed = writer_->close();
    if (closed.empty() || !options_.is_on) return;
    closed += std::to_string(options_.brick_count) + '\n';
    // storage/posix syncs the file when it stops.
    if (const auto written = offload([&] { return write_private_file(closed_path(), closed); });
        !written)
      log_.warning("the change journal will have a gap: {}", describe(written.error()));
  }

  void dump(StateDump& out) const override {
    if (!options_.is_on) return;
    out.section("xlator." + type() + "." + name());
    const Dict status = writer_->status();
    for (const auto& [key, value] : status)
      out.value(key.text(), status.get_int(key.text()).value_or(0));
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if constexpr (std::same_as<F, Ipc>) {
      return serve(call, op);
    } else if constexpr (EntryWrite<F> || std::same_as<F, Put>) {
      Gfid removed;
      if constexpr (std::same_as<F, Rmdir>)
        if (options_.is_on) removed = gfid_at(call, op.loc);
      Result<typename F::Reply> reply = pass_change(call, op);
      if (must_record(reply)) record_name(call, op, reply, removed);
      return reply;
    } else if constexpr (ChangesObject<F>) {
      if constexpr (AnyOf<F, Write, Discard, Zerofill, CopyFileRange>)
        if (options_.is_on) guard_ctime(op);
      Result<typename F::Reply> reply = pass_change(call, op);
      if (must_record(reply)) record_object(call, op, reply);
      return reply;
    } else {
      return next(call, op);
    }
  }

 private:
  /// Every program that serves a brick empties this directory when it starts. The file therefore
  /// proves that the brick has not changed since the journal was closed.
  std::string closed_path() const { return options_.brick + "/.glusterfs/unlink/journal-closed"; }
  Writer::Limits limits() const { return {options_.retention.count, options_.size_max.bytes}; }

  Result<Void> check_options(const Options& options) const {
    if (!options.is_on || !options.brick.empty()) return Void{};
    return raise(Errno::inval, "option changelog-brick is not set; name the brick's directory");
  }

  void start_writer() {
    if (std::exchange(is_writer_started_, true)) return;
    nursery_.spawn([this] { writer_->run(); });
    nursery_.spawn([this] {
      constexpr std::chrono::seconds interval(ClockHistory::store_interval_s);
      while (this_fiber::sleep_for(interval) != Wake::canceled) clock_.store();
    });
  }

  template <class F>
  Result<typename F::Reply> pass_change(Call& call, F& op) {
    if (is_writer_started_) clock_.watch();
    Result<typename F::Reply> reply = next(call, op);
    if (is_writer_started_) clock_.watch();
    return reply;
  }

  /// Suspends.
  template <class F>
  void guard_ctime(const F& op) {
    const Effects effects = effects_of(op);
    const InodePtr inode(effects.object);
    if (!inode) return;
    std::uint64_t offset = effects.data->begin;
    if constexpr (std::same_as<F, Write>)
      if (write_ranges::has_list(op)) offset = 0;
    inode->slots().get_or_make<CtimeGuard>(index()).prepare_write(*writer_, options_.brick,
                                                                  inode->gfid(), offset);
  }

  /// The option is read after the fop, so that a fop that runs while it is set is not missed.
  template <class Reply>
  bool must_record(const Result<Reply>& reply) const {
    return options_.is_on && (reply || !is_refusal(reply.error().code));
  }

  /// Suspends.
  Gfid gfid_at(Call& call, const Loc& loc) {
    if (loc.inode) return loc.gfid();
    Lookup look{.loc = loc};
    const Result<Lookup::Reply> found = next(call, look);
    return found ? found->stat.gfid : Gfid::null();  // the fop reports the error
  }

  template <class F>
  void record_name(const Call& call, const F& op, const Result<typename F::Reply>& reply,
                   const Gfid& removed) {
    NameChange change = name_change(call, op, reply);
    if (reply && !removed.is_null()) change.gfid = removed;
    change.brick_time = lane().wall_time();
    if (call.client) {
      Slots& slots = call.client->slots();
      const ClientProcess* process = slots.get<ClientProcess>(index());
      if (!process)
        process = &slots.put(index(), std::make_unique<ClientProcess>(call.client->uid()));
      change.client = process->id;
      change.host = process->host;
    }
    writer_->add(change);
    if constexpr (NewEntry<F> || std::same_as<F, Put>)
      if (!change.gfid.is_null())
        add_object(call, change.gfid, reply->stat.is_regular() ? whole_file : Extent{});
  }

  template <class F>
  void record_object(const Call& call, const F& op, const Result<typename F::Reply>& reply) {
    const Inode* inode = effects_of(op).object;
    if (!inode && !LocFop<F>) return;
    if constexpr (std::same_as<F, Write>) {
      if (write_ranges::has_list(op)) {
        for (const write_ranges::Range& range : write_ranges::of(op))
          add_object(call, inode->gfid(), {range.offset, range.end()});
        return;
      }
    }
    const std::optional<Extent> extent = changed_extent(op, reply);
    if (!extent) return;
    Gfid gfid = inode ? inode->gfid() : Gfid::null();
    if constexpr (LocFop<F>)
      if (Call own = call; !inode && op.loc.parent) gfid = gfid_at(own, op.loc);
    if (!gfid.is_null()) add_object(call, gfid, *extent);
  }

  void add_object(const Call& call, const Gfid& gfid, Extent extent) {
    writer_->add(gfid, extent.begin, extent.end, call.pid == pids::rebalance);
  }

  /// Suspends. protocol/server lets only trusted clients send the journal's requests.
  Result<Ipc::Reply> serve(Call& call, Ipc& op) {
    if (!is_request(op.op)) {
      // features/index reports each sync of the file system, the last one when the brick stops.
      const auto request = static_cast<bitrot::Request>(op.op);
      if (request == bitrot::Request::checkpoint) writer_->checkpoint();
      if (request == bitrot::Request::failed_checkpoint) writer_->add_gap();
      return next(call, op);
    }
    if (!options_.is_on) return raise(Errno::nodata, "the change journal is off");
    if (op.op == status_ipc) return Ipc::Reply{.xdata = writer_->status()};
    const std::string_view message = op.xdata.get_bytes(message_key).value_or("");
    Ipc::Reply reply;
    clock_.watch();
    if (op.op == read_ipc) {
      TRY(const ReadRequest request, decode<ReadRequest>(message));
      TRY(const ReadReply records, writer_->read(request));
      reply.xdata.set_bytes(message_key, encode(records));
    } else {
      TRY(const ScanRequest request, decode<ScanRequest>(message));
      TRY(const ScanReply found, scan(request));
      reply.xdata.set_bytes(message_key, encode(found));
    }
    return reply;
  }

  /// Suspends.
  Result<ScanReply> scan(const ScanRequest& request) {
    if (request.first_step >= std::min(request.end_step, scan_steps) || request.since_s < 0)
      return raise(Errno::inval, "the request for a scan has no valid time or range");
    const std::uint32_t pass_start = request.first_step - request.first_step % steps_per_pass;
    const ChangeScan search{
        .handles = options_.brick + "/.glusterfs",
        .since_s = clock_.earliest_ctime_after(request.since_s) - scan_margin_s,
        .cursor = request.first_step - pass_start,
        .end = std::min(request.end_step - pass_start, steps_per_pass),
        .kind = pass_start == 0 ? ChangeScan::Kind::directories : ChangeScan::Kind::others};
    TRY(ChangedObjects found, offload([&] { return find_changed_objects(search); }, Priority::low));
    return ScanReply{.gfids = std::move(found.gfids),
                     .end_step = pass_start + found.cursor.value_or(search.end)};
  }

  Options options_;
  std::unique_ptr<Writer> writer_;
  ClockHistory clock_{lane(), log_, options_.brick + "/.glusterfs"};
  bool is_writer_started_ = false;
};

}  // namespace ashlar::journal

ASHLAR_XLATOR(ashlar::journal::Changelog, "features/changelog")
