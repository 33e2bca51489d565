// Slow members, crowds of requests and read-only sessions, none of which may cost an error or a
// rollback.
#include "tests/sim/busy_names.h"

#include <algorithm>
#include <functional>
#include <map>
#include <string>

#include "core/runtime/reached.h"
#include "protocol/brick/client_link.h"
#include "protocol/snapshot.h"
#include "tests/sim/history.h"
#include "tests/sim/session.h"
#include "tests/sim/tap.h"

namespace ashlar::sim {
namespace {

using namespace std::chrono_literals;

class BusyNames {
 public:
  explicit BusyNames(Cluster& cluster)
      : cluster_(cluster), trace_(cluster.trace()), random_(cluster.streams().delays.fork()) {}

  void run() {
    const Shape& shape = cluster_.shape();
    expect(0, "mkdir", [&](Session& app) { return make(app, "busy", Mkdir{.mode = 0777}); });
    save(0);
    if (shape.has_slow_member) without_rollbacks([this] { work_beside_slow_member(); });
    if (shape.has_crowds) without_rollbacks([this] { work_in_crowd(); });
    if (shape.has_read_only_sessions) work_with_read_only_client();
    expect(0, "the removal", [&](Session& app) { return remove_all(app); });
    if (!settle(cluster_)) trace_.wrong("recovery does not finish");
  }

 private:
  using Work = std::function<Result<Void>(Session&)>;
  static constexpr const char* status = "busy/status";
  /// A call that takes this long has waited for a timeout.
  static constexpr Nanos prompt_time = 4s;

  /// The applications of each client have a pid of their own.
  static std::int32_t pid_on(std::size_t client) { return 40 + static_cast<std::int32_t>(client); }
  Nanos now() const { return cluster_.lane().now(); }

  Result<Void> on_client(std::size_t client, const Work& work) {
    const Using process(cluster_.client(client));
    Session app(cluster_, *process, static_cast<std::uint64_t>(pid_on(client)));
    return work(app);
  }
  void expect(std::size_t client, std::string_view what, const Work& work, Nanos time_max = never) {
    const Nanos began = now();
    if (const Result<Void> done = on_client(client, work); !done)
      trace_.wrong("{} of busy names fails on client {}: {}", what, client, describe(done.error()));
    else if (now() - began > time_max)
      trace_.wrong("{} of busy names takes {} ms", what, (now() - began) / 1ms);
  }

  template <class F>
  Result<Void> make(Session& app, const std::string& path, F op) {
    TRY(const Session::Place place, app.find(path));
    TRY_VOID(app.make(place.loc, new_gfid(random_), std::move(op)));
    return Void{};
  }
  Result<Void> make_file(Session& app, const std::string& path) {
    return make(app, path, Mknod{.mode = S_IFREG | 0644});
  }
  std::string new_path() { return fmt::format("busy/f{}", ++files_); }

  /// Replaces the status file.
  void save(std::size_t client, Nanos time_max = never) {
    const Work replace = [&](Session& app) -> Result<Void> {
      const std::string path = new_path();
      TRY_VOID(make_file(app, path));
      TRY(const Session::Place from, app.find(path));
      TRY(const Session::Place to, app.find(status));
      TRY_VOID(app.send(Rename{.from = from.loc, .to = to.loc}));
      return Void{};
    };
    expect(client, "a replacement", replace, time_max);
  }
  static Result<Void> look_up(Session& app) {
    TRY(const Session::Place place, app.find(status));
    if (!place.stat) return fail(Errno::noent, "sim", "the file is missing while it is replaced");
    return Void{};
  }
  static Result<Void> list(Session& app) {
    TRY(const Session::Place directory, app.find("busy"));
    TRY_VOID(app.list(directory.loc.inode));
    return Void{};
  }
  static Result<Void> remove_all(Session& app) {
    TRY(const Session::Place directory, app.find("busy"));
    TRY(const std::vector<DirEntry> entries, app.list(directory.loc.inode));
    for (const DirEntry& entry : entries) {
      TRY(const Session::Place file, app.find("busy/" + entry.name));
      TRY_VOID(app.send(Unlink{.loc = file.loc}));
    }
    TRY_VOID(app.send(Rmdir{.loc = directory.loc}));
    return Void{};
  }

  /// The sum of a number in the statedumps of features/name-records.
  std::size_t total(const std::string& name) {
    std::size_t sum = 0;
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.with_running_brick(brick, [&](Graph& graph) {
        StateDump dump;
        graph.find("vol-name-records")->dump(dump);
        const std::string& text = dump.text();
        sum += std::stoul(text.substr(text.find("\n" + name + "=") + name.size() + 2));
      });
    return sum;
  }
  void without_rollbacks(const std::function<void()>& work) {
    const std::size_t before = total("rollbacks");
    work();
    if (total("rollbacks") != before)
      trace_.wrong("a change of names is rolled back while its owner and all bricks make progress");
  }
  void limit_links(std::size_t client, std::optional<std::size_t> rate) {
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.network.limit_rate(Cluster::link(*cluster_.client(client), brick), rate);
  }

  // --- One disk or one client stays slow ---------------------------------------------------------

  void work_beside_slow_member() {
    const Nanos delay = 6s * (1 << random_.below(5));
    const std::size_t members = cluster_.shape().replica, member = random_.below(members);
    const auto delay_disks = [&](Nanos time) {
      for (const std::size_t group : cluster_.volume().groups())
        cluster_.disk((group * members) + member).name_delay = time;
    };
    const std::uint64_t kind = random_.below(3);
    trace_.add(Trace::fault, "* slowness of kind {} begins, with {} s", kind, delay / 1s);
    if (kind == 0) {
      reached("one disk stays slow beside fast ones");
      delay_disks(delay);
    } else if (kind == 1) {
      reached("one client stays slow beside a fast one");
      limit_links(1, 400U << random_.below(4));
    } else {
      reached("the changes of one client reach one brick late");
      cluster_.before_change = [&](Process& process, std::size_t brick, std::string_view fop) {
        if (&process == cluster_.client(1).get() && brick % members == member &&
            (fop == Mknod::name || fop == Rename::name))
          this_fiber::sleep_for(delay);
      };
    }
    save_and_read(delay / 2);
    cluster_.before_change = {};
    limit_links(1, std::nullopt);
    delay_disks(Nanos(0));
  }

  /// Both clients replace the file and look at it, until client 1 has replaced it twice.
  void save_and_read(Nanos pause_max) {
    bool is_over = false;
    Nursery others;
    const auto repeat = [&](std::function<void()> step) {
      others.spawn([&, step = std::move(step)] {
        for (int i = 0; i < 20 && !is_over; ++i) {
          this_fiber::sleep_for(Nanos(random_.below(pause_max.count())));
          step();
        }
      });
    };
    repeat([this] { save(0); });
    repeat([this] { expect(0, "a listing", list); });
    for (std::size_t client = 0; client < Cluster::clients; ++client)
      repeat([this, client] { expect(client, "a lookup", look_up); });
    for (int i = 0; i < 2; ++i) save(1);
    is_over = true;
    others.join();
  }

  // --- Hundreds of requests in flight ------------------------------------------------------------

  void set_request_limit(std::uint64_t limit) {
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.with_running_brick(brick, [&](Graph& graph) {
        GraphSpec spec = graph.spec();
        spec.back().options["rpc.outstanding-rpc-limit"] = std::to_string(limit);
        check(graph.reconfigure(spec).value_or(false), "a brick accepts a limit of requests");
      });
  }

  /// The lookups follow a rename on its own connections, ahead of its outcome.
  void work_in_crowd() {
    const std::uint64_t limit = 2U << random_.below(4);
    trace_.add(Trace::fault, "* the bricks accept {} requests of each client", limit);
    set_request_limit(limit);
    Nursery crowd;
    bool has_gathered = false;
    cluster_.before_name_change = [&](const NameChange& change) {
      if (change.fop != Rename::name || std::exchange(has_gathered, true)) return;
      reached("hundreds of requests wait for one name");
      const std::size_t client = change.process == cluster_.client(0).get() ? 0 : 1;
      for (std::uint64_t i = 100 + random_.below(150); i > 0; --i)
        crowd.spawn([this, client] { expect(client, "a lookup", look_up, prompt_time); });
    };
    save(random_.below(Cluster::clients), prompt_time);
    this_fiber::sleep_for(2s);  // the rename may be in the log of a write delegation
    cluster_.before_name_change = {};
    crowd.join();
    set_request_limit(64);
  }

  // --- Read-only sessions ------------------------------------------------------------------------

  /// Returns the client's sessions on all bricks.
  std::map<std::size_t, ClientPtr> sessions_of(std::size_t client) {
    std::map<std::size_t, ClientPtr> sessions;
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.disk(brick).on_request = [&, brick](const Call& call, std::string_view) {
        if (call.pid == pid_on(client) && call.client) sessions[brick] = call.client;
      };
    expect(client, "a chmod", [](Session& app) -> Result<Void> {
      TRY(const Session::Place directory, app.find("busy"));
      TRY_VOID(app.send(Setattr{.loc = Loc::of(directory.loc.inode),
                                .stbuf = {.mode = 0775},
                                .valid = setattr_valid::mode}));
      return app.sync_directory(directory.loc.inode);
    });
    for (const std::size_t brick : cluster_.volume().bricks()) cluster_.disk(brick).on_request = {};
    return sessions;
  }

  /// The simulated network has no credentials, so this sets the flag that they would set.
  void work_with_read_only_client() {
    cluster_.may_be_behind = true;
    const std::map<std::size_t, ClientPtr> sessions = sessions_of(1);
    check(sessions.size() == cluster_.volume().bricks().size(), "a chmod reaches every brick");
    trace_.add(Trace::fault, "* client 1 becomes read-only on one brick after another");
    reached("a session becomes read-only while it changes names");
    Nursery work;
    for (const auto& [brick, session] : sessions) {
      const Nanos due = now() + Nanos(random_.below(1ULL << (20 + random_.below(7))));
      switched_at_ = std::max(switched_at_, due);
      work.spawn([&session, due] {
        this_fiber::sleep_until(due);
        ClientLink::of(session)->is_read_only = true;
      });
    }
    for (int i = 0; i < 3; ++i) work.spawn([this] { create_until_refused(); });
    work.join();
    for (std::size_t client = 0; client < Cluster::clients; ++client)
      expect(client, "a listing", list, prompt_time);
    outlast_paused_writer();
    outlast_writer_that_has_succeeded();
    for (const auto& [brick, session] : sessions)
      if (ClientLink* link = ClientLink::of(session)) link->is_read_only = false;
  }

  /// A brick that refuses a change which others accept counts as failed, so a call that overlaps with
  /// the switch can lose its quorum. A dispersed directory then has none until the daemon heals it.
  void create_until_refused() {
    const Nanos heal_time = cluster_.shape().is_dispersed() ? 2s : 0s;
    for (;;) {
      const std::string path = new_path();
      const bool may_lack_quorum = now() <= switched_at_ + heal_time;
      const Result<Void> made = on_client(1, [&](Session& app) { return make_file(app, path); });
      if (!made && may_lack_quorum && is_uncertain(made.error().code)) {
        this_fiber::sleep_for(1s);
      } else if (!made) {
        if (made.error() != Errno::rofs)
          trace_.wrong("a read-only client's mknod fails with {}", describe(made.error()));
        return;
      }
    }
  }

  /// Client 0 pauses during a change. The daemon must decide it, for client 1 or for a snapshot.
  void outlast_paused_writer() {
    const std::string path = new_path();
    Condition paused;
    for (const std::size_t brick : cluster_.volume().bricks())
      cluster_.disk(brick).on_request = [&](const Call&, std::string_view fop) {
        if (fop != Mknod::name) return;
        limit_links(0, 0);
        paused.notify_all();
      };
    Nursery writer;
    writer.spawn([&] { expect(0, "a mknod", [&](Session& app) { return make_file(app, path); }); });
    paused.wait(now() + 1min);
    for (const std::size_t brick : cluster_.volume().bricks()) cluster_.disk(brick).on_request = {};
    trace_.add(Trace::fault, "* client 0 is paused");
    this_fiber::sleep_for(1s);
    if (random_.one_in(3)) {
      finish_names_for_snapshot();
    } else {
      reached("a read-only client meets the change of a paused one");
      const Work find = [&](Session& app) -> Result<Void> {
        TRY_VOID(app.find(path));
        return Void{};
      };
      expect(1, "a read-only lookup", find, 10s);
    }
    limit_links(0, std::nullopt);
    writer.join();
  }

  /// Client 0 pauses before it has reported the outcome of a change, which must stay.
  void outlast_writer_that_has_succeeded() {
    const std::string path = new_path();
    expect(0, "a mknod", [&](Session& app) { return make_file(app, path); });
    limit_links(0, 0);
    trace_.add(Trace::fault, "* client 0 is paused after a change");
    const Work find = [&](Session& app) -> Result<Void> {
      TRY(const Session::Place place, app.find(path));
      if (!place.stat) return fail(Errno::noent, "sim", "an acknowledged name is lost");
      return Void{};
    };
    expect(1, "a read-only lookup", find, 10s);
    limit_links(0, std::nullopt);
  }

  void finish_names_for_snapshot() {
    namespace requests = capture::requests;
    reached("a snapshot meets the change of a paused client");
    this_fiber::sleep_for(6s);
    for (const char* request : {requests::hold_names, requests::finish_names,
                                requests::finish_names, requests::release_names})
      parallel(cluster_.volume().bricks(), [&](std::size_t brick) {
        cluster_.with_running_brick(brick, [&](Graph& graph) {
          Call call;
          Ipc op{.op = capture::control_ipc};
          op.xdata.set_text(capture::fields::request, request);
          check(graph.find("vol-name-records")->fop(call, op).has_value(), "a brick holds names");
        });
        return Void{};
      });
    if (total("pending") > 0) trace_.wrong("a snapshot would have an undecided change of names");
  }

  Cluster& cluster_;
  Trace& trace_;
  RandomStream random_;
  std::size_t files_ = 0;
  Nanos switched_at_{0};  ///< When the last brick makes client 1 read-only.
};

}  // namespace

void use_busy_names(Cluster& cluster) { BusyNames(cluster).run(); }

}  // namespace ashlar::sim
