// debug/io-stats: counts and times fops, for `volume profile`, `volume top` and dumps.
//
// Place     top of every client graph, and of every brick graph below protocol/server.
// Promise   changes no fop, except that a setxattr of trusted.io-stats-dump ends here: on a client
//           it writes the counters to a file in the run directory, on a brick it is dropped.
// Cost      while count-fop-hits and latency-measurement are off: a slot for each open file, and on
//           bricks an increment for each open, read, write and listing, which `volume top` reports.
//           A brick also reads the clock twice for each request of a client, see TrafficMeter.
#include "core/log/log_settings.h"
#include "core/storage/private_file.h"
#include "core/xlator.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/local_file.h"
#include "tally.h"
#include "traffic_meter.h"

namespace ashlar {
namespace {

constexpr Nanos unmeasured{-1};
constexpr KeyName dump_key{"trusted.io-stats-dump"};

}  // namespace

class IoStats final : public EveryFopXlator<IoStats>, public ProfileSource, public TrafficSource {
 public:
  struct Options {
    bool measure_latency = false, count_hits = false, dump_fd_stats = false;
    std::int64_t dump_interval_s = 0;
    std::string dump_format = "json", dump_directory = "/var/run/gluster", log_level, unique_id;
    std::int64_t sample_interval = 0;
    std::string logger, syslog_level = "CRITICAL";
    static constexpr auto keys = std::tuple{
        key("latency-measurement", &Options::measure_latency, "Measure how long fops take"),
        key("count-fop-hits", &Options::count_hits, "Count fops"),
        key("dump-fd-stats", &Options::dump_fd_stats, "Log what was done through each closed fd"),
        key("ios-dump-interval", &Options::dump_interval_s, "Seconds between dumps; 0: none")
            .range(0, 3600),
        key("ios-dump-format", &Options::dump_format, "Form of those dumps")
            .one_of("text|json|dict|samples"),
        key("ios-dump-directory", &Options::dump_directory, "Where dumps go"),
        key("ios-sample-interval", &Options::sample_interval, "Keep every n-th call; 0: none")
            .range(0, 65535),
        key("log-level", &Options::log_level, "Least severe log lines that are written"),
        key("logger", &Options::logger, "Where log lines go").one_of("gluster-log|syslog"),
        key("sys-log-level", &Options::syslog_level, "Least severe lines that also go to syslog"),
        key("unique-id", &Options::unique_id, "The brick's path; bricks only"),
    };
  };

  IoStats(Setup setup, Options options)
      : EveryFopXlator<IoStats>(std::move(setup)), options_(std::move(options)) {}

  using EveryFopXlator<IoStats>::fop;
  Result<Setxattr::Reply> fop(Call& call, Setxattr& op) override;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    const Nanos start = call.client ? lane().now() : Nanos{0};
    Result<typename F::Reply> reply = profile_fop(call, op);
    if (!call.client) return reply;
    if constexpr (AnyOf<F, Lookup, Read, Write>) meter_.recognize(call);
    std::size_t bytes = 0;
    if constexpr (AnyOf<F, Read>) bytes = reply ? reply->data.size() : 0;
    if constexpr (AnyOf<F, Write>) bytes = reply ? reply->written : 0;
    if constexpr (AnyOf<F, Put>) bytes = reply ? reply->stat.size : 0;
    meter_.count(call, request_kind_of<F>(), bytes, start, lane().now());
    if (!reply) meter_.count_error(reply.error().code);
    return reply;
  }
  template <class F>
  Result<typename F::Reply> profile_fop(Call& call, F& op) {
    if (!options_.count_hits && !options_.measure_latency) {
      Result<typename F::Reply> reply = next(call, op);
      if (reply) track_fd<F>(*reply);
      if (reply && is_on_brick()) count_for_top(op, *reply);
      return reply;
    }
    if (asks_for_local_file(op)) return raise(Errno::opnotsupp, "reads are counted here");
    const bool is_measured = options_.measure_latency;  // it may change while the fop runs
    const Nanos start = is_measured ? lane().now() : Nanos{0};
    Result<typename F::Reply> reply = next(call, op);
    const Nanos took = is_measured ? lane().now() - start : unmeasured;
    count<F>(took);
    if (reply) {
      track_fd<F>(*reply);
      count_for_top(op, *reply);
      if constexpr (AnyOf<F, Read>) transferred(op.fd, TopKind::read, reply->data.size(), took);
      if constexpr (AnyOf<F, Write>) count_written(op, reply->written, took);
      if constexpr (AnyOf<F, Put>) transferred({}, TopKind::write, reply->stat.size, took);
    }
    return reply;
  }

  Result<Void> init() override;
  Result<Void> reconfigure(const OptionMap& map) override;
  void dump(StateDump& out) const override;

  IoProfile cumulative_profile() const override { return finished(cumulative_, started_); }
  IoProfile interval_profile(bool peek) override;
  void clear_profile() override;
  std::vector<TopEntry> top_files(TopKind kind, std::size_t count) const override;
  OpenFds open_fds() const override { return open_fds_; }
  void clear_top() override;
  Traffic traffic() const override { return meter_.traffic(lane().now()); }

 private:
  /// The counters of one file. They enter the top lists only when its inode is forgotten, so that
  /// counting a fop needs no search.
  struct FileStats final : Slot {
    FileStats(IoStats& owner_, Gfid gfid_) : owner(owner_), gfid(gfid_) {}
    ~FileStats() override { owner.forgotten(*this); }
    void add_to(TopList& list, std::size_t kind) const {
      if (calls[kind] > 0) list.record(gfid, static_cast<double>(calls[kind]), FileTime{});
    }
    IoStats& owner;
    Gfid gfid;
    std::array<std::uint64_t, top_kinds> calls{};
  };
  /// The counters of one open file or directory. Its destruction counts as the release.
  struct FdStats final : Slot {
    FdStats(IoStats& owner_, Gfid gfid_, bool is_dir_)
        : owner(owner_), gfid(gfid_), is_dir(is_dir_), opened(owner_.lane().now()) {}
    ~FdStats() override { owner.released(*this); }
    IoStats& owner;
    Gfid gfid;
    bool is_dir;
    Nanos opened;
    std::uint64_t reads = 0, writes = 0, read_bytes = 0, written_bytes = 0;
  };

  static Result<Void> refuse_unbuilt(const Options& options, std::string_view name);
  void apply(const Options& fresh);
  IoProfile finished(const Tally& tally, Nanos since) const;
  Result<Void> dump_to(const std::string& file);
  void dump_periodically();
  void released(const FdStats& fd);
  void forgotten(const FileStats& file);
  bool is_on_brick() const { return !options_.unique_id.empty(); }

  template <class F>
  void count(Nanos took) {
    for (Tally* tally : {&cumulative_, &interval_}) {
      if (took != unmeasured)
        tally->count(fop_index<F>, took);
      else
        tally->count(fop_index<F>);
    }
  }
  template <class F>
  void track_fd(const typename F::Reply& reply) {
    if constexpr (AnyOf<F, Open, Create, Opendir>) opened(reply.fd, AnyOf<F, Opendir>);
  }
  template <class F>
  void count_for_top(const F& op, const typename F::Reply& reply) {
    if constexpr (AnyOf<F, Open, Create>)
      bump(reply.fd, TopKind::open);
    else if constexpr (AnyOf<F, Opendir>)
      bump(reply.fd, TopKind::opendir);
    else if constexpr (AnyOf<F, Read>)
      bump(op.fd, TopKind::read);
    else if constexpr (AnyOf<F, Write>)
      for (std::size_t left = write_ranges::count(op); left > 0; --left)
        bump(op.fd, TopKind::write);
    else if constexpr (AnyOf<F, Readdir, Readdirp>)
      bump(op.fd, TopKind::readdir);
  }
  /// Each range of a group of writes counts as a write of its size, with its share of the time.
  void count_written(const Write& op, std::size_t written, Nanos took) {
    if (!write_ranges::has_list(op)) return transferred(op.fd, TopKind::write, written, took);
    const std::vector<write_ranges::Range> ranges = write_ranges::of(op);
    for (const write_ranges::Range& range : ranges)
      transferred(op.fd, TopKind::write, range.size, took / std::ssize(ranges));
  }
  void opened(const FdPtr& fd, bool is_dir);
  void bump(const FdPtr& fd, TopKind kind);
  void transferred(const FdPtr& fd, TopKind kind, std::size_t bytes, Nanos took);

  Options options_;
  Tally cumulative_, interval_;
  TrafficMeter meter_{index()};
  Nanos started_{0}, interval_started_{0};
  std::uint64_t interval_number_ = 0;
  std::array<TopList, top_kinds> top_;
  OpenFds open_fds_;
  bool dumper_runs_ = false;
};

Result<Void> IoStats::refuse_unbuilt(const Options& options, std::string_view name) {
  if (options.sample_interval > 0)
    return fail(Errno::inval, {},
                fmt::format("{}: option ios-sample-interval is {}, but samples are not built yet; "
                            "reset volume key diagnostics.fop-sample-interval",
                            name, options.sample_interval));
  if (options.dump_interval_s > 0 && options.dump_format != "json" && options.dump_format != "text")
    return fail(Errno::inval, {},
                fmt::format("{}: option ios-dump-format is {}, which is not built yet; set volume "
                            "key diagnostics.stats-dump-format to json or text",
                            name, options.dump_format));
  LogLevel level;
  if (!options.log_level.empty() && !parse_log_level(options.log_level, level))
    return detail::bad_option(name, "log-level", options.log_level,
                              "DEBUG, WARNING, ERROR, INFO, CRITICAL, NONE or TRACE");
  if (!parse_log_level(options.syslog_level, level))
    return detail::bad_option(name, "sys-log-level", options.syslog_level,
                              "INFO, WARNING, ERROR or CRITICAL");
  return Void{};
}

void IoStats::apply(const Options& fresh) {
  options_ = fresh;
  LogLevel level;
  log_sink::VolumeSettings logging;
  // Volfiles carry INFO if the volume sets no level. That must not override --log-level.
  if (parse_log_level(options_.log_level, level) && level != LogLevel::info) logging.level = level;
  if (parse_log_level(options_.syslog_level, level)) logging.syslog_level = level;
  if (!options_.logger.empty()) logging.uses_syslog = options_.logger == "syslog";
  log_sink::apply(logging);
  if (options_.dump_interval_s > 0 && !dumper_runs_) {
    dumper_runs_ = true;
    nursery_.spawn([this] { dump_periodically(); });
  }
}

Result<Void> IoStats::init() {
  TRY_VOID(refuse_unbuilt(options_, name()));
  started_ = interval_started_ = lane().now();
  apply(Options(options_));
  return Void{};
}

Result<Void> IoStats::reconfigure(const OptionMap& map) {
  TRY(const Options fresh, load_options<Options>(map, name()));
  TRY_VOID(refuse_unbuilt(fresh, name()));
  apply(fresh);
  return Void{};
}

IoProfile IoStats::finished(const Tally& tally, Nanos since) const {
  IoProfile profile = tally.profile();
  profile.interval = interval_number_;
  profile.duration_s = static_cast<std::uint64_t>(
      std::chrono::duration_cast<std::chrono::seconds>(lane().now() - since).count());
  return profile;
}

IoProfile IoStats::interval_profile(bool peek) {
  IoProfile profile = finished(interval_, interval_started_);
  if (peek) return profile;
  interval_ = Tally{};
  interval_started_ = lane().now();
  ++interval_number_;
  return profile;
}

void IoStats::clear_profile() {
  cumulative_ = interval_ = Tally{};
  started_ = interval_started_ = lane().now();
  interval_number_ = 0;
}

void IoStats::clear_top() {
  for (TopList& list : top_) list.clear();
  inodes().for_each([this](Inode& inode) {
    if (auto* file = inode.slots().get<FileStats>(index())) file->calls.fill(0);
  });
  open_fds_.most = open_fds_.now;
  open_fds_.most_time = lane().wall_time();
}

void IoStats::opened(const FdPtr& fd, bool is_dir) {
  fd->slots().put(index(), std::make_unique<FdStats>(*this, fd->gfid(), is_dir));
  if (is_dir) return;
  if (++open_fds_.now > open_fds_.most) {
    open_fds_.most = open_fds_.now;
    open_fds_.most_time = lane().wall_time();
  }
}

void IoStats::released(const FdStats& fd) {
  if (!fd.is_dir) --open_fds_.now;
  if (options_.count_hits || options_.measure_latency)
    for (Tally* tally : {&cumulative_, &interval_})
      tally->count(fd.is_dir ? releasedir_index : release_index);
  if (options_.dump_fd_stats && !fd.is_dir)
    log_.info("fd of <gfid:{}> closed after {} s: {} reads of {} bytes, {} writes of {} bytes",
              fd.gfid.text(),
              std::chrono::duration_cast<std::chrono::seconds>(lane().now() - fd.opened).count(),
              fd.reads, fd.read_bytes, fd.writes, fd.written_bytes);
}

void IoStats::bump(const FdPtr& fd, TopKind kind) {
  if (!fd) return;
  Slots& slots = fd->inode()->slots();
  auto* file = slots.get<FileStats>(index());
  if (!file) file = &slots.put(index(), std::make_unique<FileStats>(*this, fd->gfid()));
  ++file->calls[static_cast<std::size_t>(kind)];
}

void IoStats::forgotten(const FileStats& file) {
  for (std::size_t kind = 0; kind < top_kinds; ++kind) file.add_to(top_[kind], kind);
  if (options_.count_hits || options_.measure_latency)
    for (Tally* tally : {&cumulative_, &interval_}) tally->count(forget_index);
}

std::vector<TopEntry> IoStats::top_files(TopKind kind, std::size_t count) const {
  const auto place = static_cast<std::size_t>(kind);
  TopList list = top_[place];
  inodes().for_each([&](Inode& inode) {
    if (const auto* file = inode.slots().get<FileStats>(index())) file->add_to(list, place);
  });
  return list.first(count);
}

void IoStats::transferred(const FdPtr& fd, TopKind kind, std::size_t bytes, Nanos took) {
  const bool is_read = kind == TopKind::read;
  for (Tally* tally : {&cumulative_, &interval_})
    is_read ? tally->count_read(bytes) : tally->count_write(bytes);
  if (!fd) return;
  if (auto* stats = fd->slots().get<FdStats>(index())) {
    ++(is_read ? stats->reads : stats->writes);
    (is_read ? stats->read_bytes : stats->written_bytes) += bytes;
  }
  if (took <= Nanos{0} || bytes == 0) return;
  const double mb_per_s = static_cast<double>(bytes) * 1e3 / static_cast<double>(took.count());
  const TopKind perf = is_read ? TopKind::read_perf : TopKind::write_perf;
  top_[static_cast<std::size_t>(perf)].record(fd->gfid(), mb_per_s, lane().wall_time());
}

Result<Setxattr::Reply> IoStats::fop(Call& call, Setxattr& op) {
  const auto file = op.dict.get_text(dump_key);
  if (!file) return every(call, op);
  // The kernel checks this for a mount, but not for a program that uses libgfapi.
  if (call.uid != 0) return raise(Errno::perm, "only root may dump statistics");
  const std::string name_asked(*file);
  op.dict.erase(dump_key);
  if (!is_on_brick()) {
    TRY_VOID(dump_to(name_asked));
  } else {
    log_.warning("statistics are dumped on clients only: {} ignored", dump_key.text);
  }
  if (op.dict.empty()) return Setxattr::Reply{};
  return every(call, op);
}

Result<Void> IoStats::dump_to(const std::string& file) {
  if (file.empty() || ("/" + file + "/").find("/../") != std::string::npos)
    return raise(Errno::inval, fmt::format("cannot dump statistics to \"{}\": give the name of a "
                                           "file, without ../, it goes to {}",
                                           file, options_.dump_directory));
  const std::string text =
      profile_text("Cumulative", cumulative_profile()) +
      profile_text(fmt::format("Interval {}", interval_number_), interval_profile(false));
  Result<Void> written = offload([&] {
    return write_private_file(options_.dump_directory + '/' + file.substr(file.rfind('/') + 1),
                              text);
  });
  if (!written) return raise(written.error().code, written.error().detail);
  return Void{};
}

void IoStats::dump_periodically() {
  while (options_.dump_interval_s > 0) {
    if (this_fiber::sleep_for(std::chrono::seconds(options_.dump_interval_s)) == Wake::canceled)
      break;
    const IoProfile cumulative = cumulative_profile(), interval = interval_profile(false);
    const std::string text =
        options_.dump_format == "json"
            ? profile_json(cumulative, interval)
            : profile_text("Cumulative", cumulative) + profile_text("Interval", interval);
    std::string file = name();
    std::ranges::replace(file, '/', '-');
    const std::string path =
        options_.dump_directory + "/io-stats" + (file.starts_with('-') ? "" : "-") + file + ".dump";
    Result<Void> written = offload([&] { return write_private_file(path, text); });
    if (!written) log_.warning("{}", describe(written.error()));
  }
  dumper_runs_ = false;
}

void IoStats::dump(StateDump& out) const {
  out.section("xlator.debug.io-stats." + name());
  const IoProfile profile = cumulative_profile();
  out.value("count-fop-hits", options_.count_hits ? 1 : 0);
  out.value("latency-measurement", options_.measure_latency ? 1 : 0);
  out.value("open-fds", open_fds_.now);
  out.value("max-open-fds", open_fds_.most);
  out.value("data_read", profile.read_bytes);
  out.value("data_written", profile.written_bytes);
  for (const FopProfile& fop : profile.fops)
    out.line(fmt::format("{}={},latency:{:.2f},{},{}", fop.name, fop.hits, fop.latency_average_ns(),
                         fop.latency_min_ns, fop.latency_max_ns));
}

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::IoStats, "debug/io-stats")
