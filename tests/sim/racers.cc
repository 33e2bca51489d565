// The operations of racing applications, and the check of their results.
#include "tests/sim/racers.h"

#include <algorithm>
#include <cstring>

#include "core/runtime/reached.h"
#include "protocol/keys.h"

namespace ashlar::sim {
namespace {

constexpr std::uint64_t racers = 3, first_owner = 20;
/// Records cross the borders of sectors, stripes and shards.
constexpr std::size_t record_words = 150;

std::string path_of(std::string_view name) { return fmt::format("{}/{}", race_directory, name); }
std::string path_of(std::size_t name) { return path_of("n" + std::to_string(name)); }

Write write_of(const OpenFile& file, std::uint64_t number, std::size_t words) {
  std::string bytes(words * sizeof number, '\0');
  for (std::size_t at = 0; at < bytes.size(); at += sizeof number)
    std::memcpy(bytes.data() + at, &number, sizeof number);
  return {.fd = file.fd, .data = Payload(IoBuf::copy_of(bytes))};
}

std::vector<std::uint64_t> words_of(const std::string& bytes) {
  std::vector<std::uint64_t> words(bytes.size() / sizeof(std::uint64_t));
  for (std::size_t i = 0; i < words.size(); ++i)
    std::memcpy(&words[i], bytes.data() + i * sizeof words[i], sizeof words[i]);
  return words;
}

/// Where a file has several pieces, the counter is not in the one that has the lock.
std::uint64_t counter_offset(const Shape& shape) {
  if (shape.is_sharded) return Volume::shard_bytes;
  return shape.is_striped ? Volume::chunk_bytes : 0;
}

Result<std::uint64_t> read_counter(Session& session, const OpenFile& file, std::uint64_t offset) {
  TRY(const Read::Reply reply,
      session.send(Read{.fd = file.fd, .offset = offset, .size = sizeof(std::uint64_t)}));
  return reply.data.empty() ? 0 : words_of(reply.data.to_string()).at(0);
}

template <class R>
Result<Void> status_of(const R& outcome) {
  return outcome ? Result<Void>() : std::unexpected(outcome.error());
}

}  // namespace

void Racers::prepare() {
  const Using process(cluster_.client(0));
  Session session(cluster_, *process, first_owner);
  const auto make_all = [&]() -> Result<Void> {
    TRY(const Session::Place top, session.find(std::string(race_directory)));
    TRY_VOID(session.make(top.loc, new_gfid(plan_), Mkdir{.mode = 0755}));
    for (const char* name : {counters[0], counters[1], counters[2], "log"}) {
      TRY(const Session::Place place, session.find(path_of(name)));
      TRY_VOID(session.make(place.loc, new_gfid(plan_), Mknod{.mode = S_IFREG | 0644}));
    }
    return session.sync_directory(session.root());
  };
  if (const Result<Void> made = make_all(); !made)
    cluster_.trace().wrong("the racers' files cannot be created: {}", describe(made.error()));
}

void Racers::run(int attempts) {
  Nursery nursery;
  for (std::uint64_t racer = 0; racer < racers; ++racer)
    nursery.spawn([this, racer, attempts, random = plan_.fork()]() mutable {
      for (int i = 0; i < attempts; ++i) {
        const RandomStream own = random.fork();
        if (cluster_.selection().admits(fmt::format("race{}", ++attempts_)))
          attempt(racer % Cluster::clients, first_owner + racer, own);
        // All racers wake at nearly the same time.
        const Nanos period = std::chrono::milliseconds(100);
        this_fiber::sleep_for(period - cluster_.lane().now() % period +
                              Nanos(random.below(2'000'000)));
      }
    });
  nursery.join();
}

void Racers::attempt(std::size_t client, std::uint64_t owner, RandomStream random) {
  const Using process(cluster_.client(client));
  if (process->is_killed) return;
  Session session(cluster_, *process, owner);
  // Those that wake together mostly do the same.
  const std::uint64_t kind =
      RandomStream(cluster_.lane().now() / std::chrono::milliseconds(100)).below(4);
  const Result<Void> outcome = kind == 0   ? count(session, client, random)
                               : kind == 1 ? append(session)
                                           : change_name(session, random);
  cluster_.trace().add(Trace::operation, "{}/{} races for {}: {}", process->name, owner,
                       kind == 0   ? "the counter"
                       : kind == 1 ? "the log"
                                   : "a name",
                       outcome ? "done" : describe(outcome.error()));
  if (!outcome && cluster_.is_calm && is_uncertain(outcome.error().code))
    cluster_.trace().wrong("a racer gets {}, though nothing fails", describe(outcome.error()));
}

Result<OpenFilePtr> Racers::open(Session& session, const char* name, std::int32_t flags) {
  TRY(const Session::Place place, session.find(path_of(name)));
  if (!place.stat) {
    cluster_.trace().wrong("{} does not find {}", session.process().name, path_of(name));
    return fail(Errno::noent);
  }
  TRY(Open::Reply opened, session.open(place, flags));
  return session.process().adopt(std::move(opened.fd));
}

// --- The counter --------------------------------------------------------------------------------

Result<Void> Racers::count(Session& session, std::size_t client, RandomStream& random) {
  constexpr std::uint64_t pause_max_ns = 60'000'000;
  const bool is_visit = random.below(4) == 0;
  const std::size_t counter = random.below(3) == 0 ? 2 : (client + (is_visit ? 1 : 0)) % 2;
  // A visitor comes late, so that the other client may hold a lock under a delegation by then.
  if (is_visit && counter != 2) this_fiber::sleep_for(Nanos(2 * random.below(pause_max_ns)));
  TRY(const OpenFilePtr file, open(session, counters[counter], O_RDWR));
  Result<Void> outcome = Void{};
  for (std::uint64_t left = 1 + random.below(4); left > 0 && outcome; --left) {
    outcome = lock_counter(session, *file, random);
    if (outcome && counter != 2) this_fiber::sleep_for(Nanos(random.below(pause_max_ns)));
    if (outcome) outcome = update_counter(session, *file, counter);
    if (!outcome || left == 1) break;
    cluster_.lock_model.releasing(*file);
    outcome = session.unlock(*file);
    if (outcome) cluster_.lock_model.released(*file);
  }
  cluster_.lock_model.releasing(*file);
  const Result<Void> closed = session.close(*file);
  cluster_.lock_model.released(*file);
  return outcome ? closed : outcome;
}

Result<Void> Racers::lock_counter(Session& session, OpenFile& file, RandomStream& random) {
  constexpr int requests_max = 8;
  Result<Void> outcome = fail(Errno::again);
  for (int i = 0; i < requests_max && !outcome && outcome.error() == Errno::again; ++i) {
    this_fiber::sleep_for(Nanos(i * random.below(4'000'000)));
    outcome = session.lock(file);
    cluster_.lock_model.requested(session.process(), file, outcome, cluster_.is_calm && outcome);
  }
  return outcome;
}

Result<Void> Racers::update_counter(Session& session, OpenFile& file, std::size_t counter) {
  const std::uint64_t offset = counter_offset(cluster_.shape());
  TRY(const std::uint64_t previous, read_counter(session, file, offset));
  const std::uint64_t number = ++events_;
  Value& value = values_[counter][number] = {.previous = previous};
  cluster_.trace().add(Trace::operation, "{} changes {} from {} to {}", session.process().name,
                       counters[counter], value.previous, number);
  Write update = write_of(file, number, 1);
  update.offset = offset;
  const Result<Void> written = status_of(session.send(update));
  const Result<Void> flushed = session.flush(file);
  value.is_acknowledged = written && flushed;
  if (!value.is_acknowledged) {
    reached("a change is in doubt");
    cluster_.interrupted_files.insert(file.gfid);
  }
  return written ? flushed : written;
}

/// An acknowledged value that is no ancestor of the last one was overwritten unread.
Result<Void> Racers::verify_counter(Session& session, std::size_t counter) {
  TRY(const OpenFilePtr file, open(session, counters[counter], O_RDONLY));
  TRY(const std::uint64_t last, read_counter(session, *file, counter_offset(cluster_.shape())));
  std::map<std::uint64_t, Value> others = values_[counter];
  for (std::uint64_t number = last; number != 0;) {
    const auto value = others.extract(number);
    if (!value) return fail(Errno::proto, "sim", "the counter has a value that nobody wrote");
    number = value.mapped().previous;
  }
  for (const auto& [number, value] : others)
    if (value.is_acknowledged)
      return fail(Errno::proto, "sim", fmt::format("the counter's update {} is lost", number));
  return Void{};
}

// --- The log ------------------------------------------------------------------------------------

Result<Void> Racers::append(Session& session) {
  TRY(const OpenFilePtr file, open(session, "log", O_WRONLY | O_APPEND));
  const std::uint64_t number = ++events_;
  Record& record = records_[number] = {.began = number};
  cluster_.trace().add(Trace::operation, "{} appends record {}", session.process().name, number);
  const Result<Void> written = status_of(session.send(write_of(*file, number, record_words)));
  const Result<Void> closed = session.close(*file);
  if (written && closed) {
    record.acknowledged = ++events_;
    return Void{};
  }
  reached("a change is in doubt");
  cluster_.interrupted_files.insert(file->gfid);
  return written ? closed : written;
}

Result<std::vector<std::uint64_t>> Racers::read_words(Session& session, const char* name) {
  TRY(const OpenFilePtr file, open(session, name, O_RDONLY));
  TRY(const std::string bytes, session.read_bytes(file->fd, 1 << 19));
  return words_of(bytes);
}

/// Where a file has several pieces, a failed append may leave a part of its record, and zeros.
Result<Void> Racers::verify_log(Session& session) {
  const auto wrong = [](std::uint64_t number, std::string_view what) {
    return fail(Errno::proto, "sim", fmt::format("record {} of the log {}", number, what));
  };
  TRY(const std::vector<std::uint64_t> words, read_words(session, "log"));
  const bool may_tear =
      (cluster_.shape().is_sharded || cluster_.shape().is_striped) &&
      std::ranges::any_of(records_, [](const auto& one) { return one.second.acknowledged == 0; });
  std::map<std::uint64_t, Record> unseen = records_;
  std::uint64_t last_begin = 0;
  for (auto at = words.begin(); at != words.end();) {
    const std::uint64_t number = *at;
    const auto end = std::find_if(at, words.end(), [&](auto word) { return word != number; });
    const auto length = static_cast<std::size_t>(end - std::exchange(at, end));
    if (number == 0 && may_tear) continue;
    const auto record = unseen.extract(number);
    if (!record) return wrong(number, "is there twice, or nobody wrote it");
    const std::uint64_t acknowledged = record.mapped().acknowledged;
    if (length != record_words && (acknowledged != 0 || !may_tear || length > record_words))
      return wrong(number, "has the wrong length");
    if (acknowledged != 0 && acknowledged < last_begin)
      return wrong(number, "follows one that was written after it");
    last_begin = std::max(last_begin, record.mapped().began);
  }
  for (const auto& [number, record] : unseen)
    if (record.acknowledged != 0) return wrong(number, "is lost");
  return Void{};
}

// --- Names --------------------------------------------------------------------------------------

std::uint8_t Racers::number_of(const std::optional<Iatt>& stat) const {
  if (!stat) return 0;
  return static_cast<std::uint8_t>(std::ranges::find(files_, stat->gfid) - files_.begin() + 1);
}

/// The file gets data, so that its removal has shards to remove.
Result<Void> Racers::create(Session& session, const Loc& loc, const Gfid& gfid) {
  TRY(Create::Reply made,
      session.make(loc, gfid, Create{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = 0644}));
  const OpenFilePtr file = session.process().adopt(std::move(made.fd));
  const bool is_written = session.write(file->fd, 0, 1, Object::blocks_max).has_value();
  if (!session.close(*file) || !is_written) cluster_.interrupted_files.insert(gfid);
  return Void{};
}

Result<Void> Racers::change_name(Session& session, RandomStream& random) {
  using Kind = NameRace::Change::Kind;
  using enum NameRace::Outcome;
  NameRace::Change change{
      .name = random.below(NameRace::names),
      .may_keep_both = cluster_.shape().may_keep_both_names() || cluster_.shape().is_striped};
  change.to = (change.name + 1 + random.below(NameRace::names - 1)) % NameRace::names;
  TRY(const Session::Place from, session.find(path_of(change.name)));
  TRY(const Session::Place to, session.find(path_of(change.to)));
  if (!names_.has_room()) return Void{};
  Rename rename{.from = from.loc, .to = to.loc};
  if (!from.stat) {
    files_.push_back(new_gfid(random));
    change.file = static_cast<std::uint8_t>(files_.size());
  } else {
    change.kind = std::array{Kind::unlink, Kind::rename, Kind::replace}[random.below(3)];
    change.file = number_of(to.stat);
  }
  if (change.kind == Kind::replace)
    rename.xdata.set_gfid(replace_condition::key, to.stat ? to.stat->gfid : Gfid{});
  const std::size_t number = names_.begin(change);
  cluster_.trace().add(
      Trace::operation, "{} begins change {}: {} n{} (file {}) n{} (file {})",
      session.process().name, number,
      std::array{"create", "unlink", "rename", "replace"}[static_cast<std::size_t>(change.kind)],
      change.name, from.stat ? number_of(from.stat) : change.file, change.to, number_of(to.stat));
  Result<Void> outcome =
      change.kind == Kind::create   ? create(session, from.loc, Gfid(files_.back()))
      : change.kind == Kind::unlink ? status_of(session.send(Unlink{.loc = from.loc}))
                                    : status_of(session.send(rename));
  if (outcome && cluster_.shape().has_write_delegations)
    if (const Result<Void> synced = session.sync_directory(session.root()); !synced)
      outcome = fail(Errno::io, "sim", "the sync fails: " + describe(synced.error()));
  const Errno code = outcome ? Errno::ok : outcome.error().code;
  // A front end looks the names up again after ENOENT and ESTALE.
  const bool is_in_doubt = is_uncertain(code) || (code == Errno::stale && !cluster_.is_calm);
  names_.end(number, outcome                ? done
                     : is_in_doubt          ? in_doubt
                     : code == Errno::exist ? refused
                                            : without_effect);
  cluster_.trace().add(Trace::operation, "change {} ends: {}", number,
                       outcome ? "done" : describe(outcome.error()));
  if (is_in_doubt) reached("a change is in doubt");
  if (code == Errno::exist) reached("a racer loses a name to another");
  return outcome;
}

Result<Void> Racers::verify_names(Session& session, std::set<std::string>& seen) {
  NameRace::Directory found{};
  for (std::size_t name = 0; name < NameRace::names; ++name) {
    TRY(const Session::Place place, session.find(path_of(name)));
    found[name] = number_of(place.stat);
    if (place.stat) seen.insert(path_of(name));
  }
  if (std::optional<std::string> objection = names_.objection(found))
    return fail(Errno::proto, "sim", *std::move(objection));
  return Void{};
}

void Racers::verify(std::size_t client, std::set<std::string>& seen) {
  const Using process(cluster_.client(client));
  Session session(cluster_, *process, first_owner);
  seen.insert({std::string(race_directory), path_of("log")});
  for (const char* name : counters) seen.insert(path_of(name));
  for (const Result<Void>& verified :
       {verify_counter(session, 0), verify_counter(session, 1), verify_counter(session, 2),
        verify_log(session), verify_names(session, seen)})
    if (!verified) cluster_.trace().wrong("in the end: {}", describe(verified.error()));
}

}  // namespace ashlar::sim
