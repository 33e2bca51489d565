// Checks that a client which waits for a contended lock gets it after a bounded number of turns.
#include "tests/sim/shared_file.h"

#include <algorithm>
#include <array>
#include <string>

#include "core/runtime/reached.h"
#include "tests/sim/history.h"
#include "tests/sim/session.h"

namespace ashlar::sim {
namespace {

/// Each thread of each client overwrites a record of its own, again and again.
class SharedFile {
 public:
  explicit SharedFile(Cluster& cluster)
      : cluster_(cluster),
        random_(cluster.streams().delays.fork()),
        threads_(1 + random_.below(threads_max)) {}

  void run() {
    if (const Result<Void> played = play(); !played)
      cluster_.trace().wrong("two writers of one file fail: {}", describe(played.error()));
    if (!settle(cluster_)) cluster_.trace().wrong("recovery does not finish");
  }

 private:
  static constexpr const char* path = "shared-file";
  static constexpr std::uint64_t owner = 50;
  static constexpr std::size_t threads_max = 6, record_bytes = 16;
  /// A turn has 64 writes. The holder can have a second one before the waiter has joined the queue
  /// of a brick, and it goes on writing while the contention notice is on its way.
  static constexpr std::size_t overtaking_max = 3 * std::size_t{64};

  /// A write to a sharded file is up to three requests, each of which can wait for the lock.
  std::size_t bound() const { return (cluster_.shape().is_sharded ? 3 : 1) * overtaking_max; }

  Result<Void> play() {
    TRY_VOID(create());
    std::array<Result<Void>, Cluster::clients> outcomes;
    Nursery clients;
    for (std::size_t client = 0; client < Cluster::clients; ++client)
      clients.spawn([&, client] { outcomes.at(client) = write_on(client); });
    clients.join();
    for (const Result<Void>& outcome : outcomes) TRY_VOID(outcome);
    return compare_and_remove();
  }

  Result<Void> create() {
    const Using process(cluster_.client(0));
    Session app(cluster_, *process, owner);
    TRY(const Session::Place place, app.find(path));
    TRY(const Create::Reply made,
        app.make(place.loc, new_gfid(random_), Create{.flags = O_CREAT | O_RDWR, .mode = 0644}));
    const OpenFilePtr file = process->adopt(made.fd);
    content_.assign(Cluster::clients * threads_ * record_bytes, '-');
    TRY_VOID(app.send(Write{.fd = file->fd, .data = Payload(IoBuf::copy_of(content_))}));
    TRY_VOID(app.fsync(*file, false));
    return app.close(*file);
  }

  static Result<OpenFilePtr> open(Session& app) {
    TRY(const Session::Place place, app.find(path));
    if (!place.stat) return fail(Errno::noent, "sim", "the file is gone");
    TRY(const Open::Reply opened, app.open(place, O_RDWR));
    return app.process().adopt(opened.fd);
  }

  Result<Void> write_on(std::size_t client) {
    const Using process(cluster_.client(client));
    Session app(cluster_, *process, owner + client);
    TRY(const OpenFilePtr file, open(app));
    Result<Void> outcome;
    Nursery threads;
    for (std::size_t thread = 0; thread < threads_; ++thread)
      threads.spawn([&, thread] {
        while (outcome && written_.at(client) < bound() + 64)
          if (Result<Void> done = write(app, *file, client, thread); !done) outcome = done;
      });
    threads.join();
    TRY_VOID(outcome);
    return app.close(*file);
  }

  Result<Void> write(Session& app, OpenFile& file, std::size_t client, std::size_t thread) {
    const std::size_t offset = ((thread * Cluster::clients) + client) * record_bytes;
    const std::string record = fmt::format("{:0{}}", ++records_, record_bytes);
    const std::size_t& others = written_.at((client + 1) % Cluster::clients);
    const std::size_t others_before = others;
    TRY_VOID(
        app.send(Write{.fd = file.fd, .offset = offset, .data = Payload(IoBuf::copy_of(record))}));
    content_.replace(offset, record_bytes, record);
    ++written_.at(client);
    const std::size_t overtaking = others - others_before;
    if (overtaking > 2 * threads_max) reached("a write waits for the turn of another client");
    // A cache acknowledges writes that have yet to get the lock.
    const bool is_cached = cluster_.shape().has_caches || cluster_.shape().has_write_delegations;
    if (is_cached || overtaking <= bound()) return Void{};
    return fail(Errno::timedout, "sim",
                fmt::format("a write has waited for {} writes of the other client", overtaking));
  }

  Result<Void> compare_and_remove() {
    this_fiber::sleep_for(std::chrono::seconds(3));  // for the caches of attributes
    const Using process(cluster_.client(random_.below(Cluster::clients)));
    Session app(cluster_, *process, owner);
    TRY(const OpenFilePtr file, open(app));
    TRY(const std::string found, app.read_bytes(file->fd));
    if (found != content_)
      return fail(Errno::proto, "sim", fmt::format("it has {} in place of {}", found, content_));
    TRY_VOID(app.close(*file));
    TRY(const Session::Place place, app.find(path));
    TRY_VOID(app.send(Unlink{.loc = place.loc}));
    return Void{};
  }

  Cluster& cluster_;
  RandomStream random_;
  const std::size_t threads_;
  std::string content_;  ///< What the writes so far have left.
  std::array<std::size_t, Cluster::clients> written_{};
  std::uint64_t records_ = 0;
};

}  // namespace

void write_to_shared_file(Cluster& cluster) { SharedFile(cluster).run(); }

}  // namespace ashlar::sim
