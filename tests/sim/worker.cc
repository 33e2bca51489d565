#include "tests/sim/worker.h"

#include <fmt/ranges.h>

#include <algorithm>

#include "core/runtime/reached.h"
#include "protocol/cluster/lock_guard.h"

namespace ashlar::sim {

using namespace std::chrono_literals;

void Worker::run(int bursts) {
  for (int i = 0; i < bursts; ++i) {
    const std::size_t place = plan_.below(domains_.places());
    const RandomStream random = plan_.fork();
    if (cluster_.selection().admits(fmt::format("worker{}", owner_)) &&
        cluster_.selection().admits(fmt::format("burst{}.{}", owner_, ++bursts_))) {
      Domain& domain = domains_.enter(place);
      domain.has_final_names = cluster_.shape().has_final_names();
      burst(domain, random);
      if (process_->is_killed && !domain.is_raced()) await_last_request();
      Domains::leave(domain);
    }
    this_fiber::sleep_for(Nanos(plan_.below(300'000'000)));
    // Leases run out, and clients ask again for the delegations that they have lost.
    if (cluster_.shape().has_delegations() && plan_.one_in(4))
      this_fiber::sleep_for(Nanos(plan_.below(6'000'000'000)));
  }
}

/// A dead client's request that waits for a disk may take effect whenever the disk goes on, so the
/// turn lasts until then. In a set with redundancy, its lock must keep later changes waiting.
void Worker::await_last_request() {
  if (cluster_.shape().has_redundancy()) return;
  while (cluster_.has_waiting_requests()) this_fiber::sleep_for(10ms);
}

void Worker::finish() {
  if (!process_) return;
  const Using process(process_);
  for (auto& [name, files] : kept_)
    for (Opened& file : files) close_flushed(file);
  kept_.clear();
}

/// The file's writes have been flushed, so the model does not depend on the outcome.
void Worker::close_flushed(const Opened& file) {
  cluster_.lock_model.releasing(*file.open);
  if (!process_->is_killed) std::ignore = Session(cluster_, *process_, owner_).close(*file.open);
  cluster_.lock_model.released(*file.open);
}

void Worker::burst(Domain& domain, RandomStream random) {
  constexpr int failed_lookups_max = 4;
  while (cluster_.client(client_)->is_killed) this_fiber::sleep_for(10ms);
  const Using process(cluster_.client(client_));
  if (process_.get() != &*process) kept_.clear();
  process_ = cluster_.client(client_);
  domain_ = &domain;
  user_ = fmt::format("{}/{}", process->name, owner_);
  resume_files();
  domain.checkpoint();
  const Shape& shape = cluster_.shape();
  const bool may_lose_log = shape.has_write_delegations && !cluster_.is_calm;
  random_ = random.fork();
  call(*process, [&] {
    if (shape.has_write_delegations) failed_changes_ = session_->failed_logged_changes();
    populate();
    if (shape.has_delegations()) acquire_directories();
    // Each logged change that may be lost doubles the model's states, so a burst does only one.
    if (shape.has_write_delegations && draw(2) == 0)
      extract_files();
    else if (shape.has_write_delegations && draw(2) == 0)
      save_files();
  });
  int failed_lookups = 0;
  for (std::uint64_t left = 2 + random.below(6); left > 0 && !process->is_killed;) {
    if (domain.is_vague() || failed_lookups == failed_lookups_max) break;
    random_ = random.fork();
    has_failed_lookup_ = false;
    call(*process, [&] { act(); });
    if (has_failed_lookup_) {
      this_fiber::sleep_for(std::chrono::milliseconds(draw(100 << 2 * failed_lookups++)));
    } else {
      cluster_.progress.count_operation();
      --left;
    }
  }
  random_ = random.fork();
  call(*process, [&] {
    close_most();
    if (may_lose_log) sync_logged_changes();
    if (shape.has_delegations() && cluster_.is_calm && !shape.grows && draw(2) == 0)
      compare_with_bricks();
  });
  domain.left_open[user_].clear();
  for (const Opened& file : opened_) domain.left_open[user_].insert(file.gfid);
  kept_[domain.name] = std::exchange(opened_, {});
  domain.drop_nameless();
  domain.left_at[client_] = cluster_.lane().now();
}

/// Takes up the files that have stayed open. Those that may have lost their last name are closed,
/// because the model has dropped them.
void Worker::resume_files() {
  constexpr Nanos caches_max = 3s;  // statement 15 of docs/reference/consistency.md
  for (Opened& file : std::exchange(kept_[domain_->name], {})) {
    if (!may_be_nameless(file.gfid) || (domain_->is_raced() && plan_.one_in(2))) {
      reached("a descriptor is used again after a pause");
      opened_.push_back(std::move(file));
    } else {
      close_flushed(file);
    }
  }
  if (opened_.empty()) return;
  Nanos until{0};
  for (const auto& [client, at] : domain_->left_at)
    if (client != client_) until = std::max(until, at + caches_max);
  if (until > cluster_.lane().now()) this_fiber::sleep_for(until - cluster_.lane().now());
}

/// Runs `action` as one call of the application, between graph switches.
void Worker::call(Process& process, const std::function<void()>& action) {
  constexpr Nanos calm_duration_max = 20s;
  Session session(cluster_, process, owner_);
  const Nanos began = cluster_.lane().now();
  session_ = &session;
  drop_lost_files();
  action();
  session_ = nullptr;
  if (cluster_.is_calm && !cluster_.is_delayed && cluster_.lane().now() - began > calm_duration_max)
    cluster_.trace().wrong("{} waits for too long, though nothing fails", user_);
}

void Worker::drop_lost_files() {
  for (Opened& file : opened_) {
    if (file.fd()) continue;
    // The graph switch has recorded that a logged change of the file, maybe its creation, is lost.
    if (cluster_.shape().has_write_delegations && !cluster_.is_calm &&
        !front::SyncErrors(process_->sync_errors).take(file.gfid))
      domain_->doubt_since_checkpoint();
    if (!file.had_lock || cluster_.fault_phases == 0)
      wrong("{} loses {} in a graph switch", user_, file.what);
    close(file);
  }
  std::erase_if(opened_, [](const Opened& file) { return !file.fd(); });
}

/// Another client may have changed it on bricks that this one did not ask (docs/internals/replication.md).
bool Worker::may_see_old_attributes() const {
  if (!cluster_.shape().has_redundancy()) return false;
  return std::ranges::any_of(domain_->left_at, [&](const auto& one) {
    return one.first != client_ && cluster_.lane().now() - one.second < 1s;
  });
}

/// Most operations need the two directories, and a file with data.
void Worker::populate() {
  const State& state = *domain_->states().begin();
  const bool has_data =
      std::ranges::any_of(state.objects, [](const auto& one) { return one.second.blocks > 0; });
  for (const std::string& path : {domain_->name + "d", domain_->name + "e"})
    if (draw(4) > 0 && (domain_->is_raced() || !domain_->states().begin()->find(path)))
      make(path, true);
  if (has_data) return;
  const std::size_t open_before = opened_.size();
  make_file();
  if (opened_.size() > open_before) write_all(opened_.back());
}

void Worker::act() {
  static constexpr std::array<Operation, 13> operations = {{{&Worker::make_file, 5},
                                                            {&Worker::make_directory, 2},
                                                            {&Worker::make_special, 2},
                                                            {&Worker::unlink, 3},
                                                            {&Worker::rmdir, 2},
                                                            {&Worker::rename_any, 7},
                                                            {&Worker::link, 2},
                                                            {&Worker::truncate, 2},
                                                            {&Worker::set_mode, 2},
                                                            {&Worker::set_xattr, 2},
                                                            {&Worker::look, 2},
                                                            {&Worker::list, 2},
                                                            {&Worker::open, 5}}};
  if (cluster_.are_renames_split && draw(6) == 0) {
    const std::string from = file_path();
    return rename(from, file_path());
  }
  if (cluster_.paused_directory && draw(2) == 0)
    for (const auto& [name, gfid] : domain_->states().begin()->names)
      if (gfid == cluster_.paused_directory) return rename(std::string(name), free_path());
  if (cluster_.shape().has_clones && !domain_->is_raced() && draw(4) == 0) return clone();
  if (!opened_.empty() && draw(5) < 2) return use(opened_[draw(opened_.size())]);
  std::vector<void (Worker::*)()> choices = {&Worker::open};
  for (std::size_t kind = 0; kind < operations.size(); ++kind)
    if (cluster_.selection().has_operation(kind) &&
        (operations[kind].act != &Worker::link || cluster_.shape().has_links))
      choices.insert(choices.end(), operations[kind].weight, operations[kind].act);
  (this->*choices[draw(choices.size())])();
}

std::string Worker::path() {
  constexpr std::array tails = {"a", "b", "d", "e", "d/a", "d/b", "d/a", "d/b", "e/a", "e/b"};
  return domain_->name + tails[draw(tails.size())];
}

std::string Worker::path_there(bool (*fits)(const Object&)) {
  const State& state = *std::next(domain_->states().begin(),
                                  static_cast<std::ptrdiff_t>(draw(domain_->states().size())));
  std::vector<std::string> paths;
  for (const auto& [name, gfid] : state.names)
    if (fits == nullptr || fits(state.objects.at(gfid))) paths.push_back(name);
  return paths.empty() || draw(16) == 0 ? path() : paths[draw(paths.size())];
}

std::string Worker::free_path() {
  std::string drawn = path();
  for (int attempt = 0; attempt < 3; ++attempt) {
    State state = *domain_->states().begin();
    if (steps::make(drawn, Gfid{}, {})(state) == Errno::ok) break;
    drawn = path();
  }
  return drawn;
}

// --- Outcomes -----------------------------------------------------------------------------------

void Worker::said(const std::string& what, const Error* error) {
  cluster_.trace().add(Trace::operation, "{} {}: {}", user_, what,
                       error ? describe(*error) : "done");
  doubt_refused_changes();
  // The first sync after a migration or a graph switch reports an earlier outage
  // (docs/reference/durability.md).
  const bool reports_outage = error && cluster_.fault_phases > 0 &&
                              (error->detail.starts_with("its subvolume went down with unsynced") ||
                               error->detail.starts_with("a brick with unsynced writes was"));
  // So does the first sync after a power loss, if the bricks that kept the changes are down.
  // Replicate puts a text of its own before that of the brick if the sync has left no quorum.
  const bool reports_crash = error && cluster_.shape().has_disk_faults() &&
                             what.starts_with("fsync") &&
                             error->detail.contains("the brick's host or file system went down");
  // And after an internal sync that has failed on one brick while the thin arbiter was away.
  const bool reports_failed_sync =
      error && cluster_.shape().has_disk_faults() && cluster_.shape().has_thin_arbiter &&
      what.starts_with("fsync") &&
      error->detail.starts_with("too few bricks could sync earlier changes");
  if (error && cluster_.is_calm && is_uncertain(error->code) && !reports_outage && !reports_crash &&
      !reports_failed_sync)
    cluster_.trace().wrong("{} {}: {}, though nothing fails", user_, what, describe(*error));
}

void Worker::refused(const Step& step, Errno code, const std::string& what) {
  domain_->refused(step, code, user_ + " " + what);
}

bool Worker::may_be_nameless(const Gfid& gfid) const {
  return domain_->may([&](const State& state) { return state.links(gfid) == 0; });
}

bool Worker::has_lost_lock(const Gfid& gfid, Errno code) const {
  if (code != Errno::badfd || cluster_.fault_phases == 0) return false;
  // The loss of any lock also ends the client's other descriptors. A close has released its own.
  const auto has_lost = [&](const Opened& file) {
    if (file.gfid != gfid || file.had_lock) return file.gfid == gfid;
    // The descriptor keeps this verdict in later graphs.
    if (file.fd() ? front::has_lost_writes(*file.fd()) : file.had_lost_writes) return true;
    return LockGuard::predates_loss(
        *(file.fd() ? file.fd() : FdPtr(new Fd(session_->graph().inodes().root(), 0))));
  };
  return std::ranges::any_of(opened_, has_lost);
}

void Worker::note_lookup(const std::string& path, const Session::Place& place) {
  const auto fits = [&](const State& state) {
    if (!state.find(path)) return !place.stat;
    return place.stat && state.names.at(path) == place.stat->gfid;
  };
  domain_->seen(fits,
                fmt::format("{} finds {} at {}", user_,
                            place.stat ? place.stat->gfid.text().substr(0, 8) : "nothing", path));
}

std::optional<Session::Place> Worker::find(const std::string& path, const Step& step,
                                           const std::string& what) {
  auto found = session_->find(path);
  if (found) {
    note_lookup(path, *found);
    return *std::move(found);
  }
  said(what + ", looked up", &found.error());
  has_failed_lookup_ = is_uncertain(found.error().code);
  if (!has_failed_lookup_) refused(step, found.error().code, what);
  return {};
}

std::optional<Session::Place> Worker::find_quietly(const std::string& path) {
  auto found = session_->find(path);
  if (found) {
    note_lookup(path, *found);
    return found->stat ? std::optional(*std::move(found)) : std::nullopt;
  }
  said("look up " + path, &found.error());
  has_failed_lookup_ = is_uncertain(found.error().code);
  return {};
}

std::optional<Session::Place> Worker::find_there(const std::string& path, const Step& step,
                                                 const std::string& what) {
  auto place = find(path, step, what);
  if (!place || place->stat) return place;
  const Error absent(Errno::noent);
  said(what + ", looked up", &absent);
  refused(step, Errno::noent, what);
  return {};
}

// --- Names --------------------------------------------------------------------------------------

void Worker::make(const std::string& path, bool is_dir) {
  const Gfid gfid = new_gfid(random_);
  const std::uint32_t mode = is_dir ? 0755 : 0644;
  const Object object{.is_dir = is_dir, .mode = mode};
  Step step = steps::make(path, gfid, object);
  const std::string what =
      fmt::format("{} {} {}", is_dir ? "mkdir" : "create", path, gfid.text().substr(0, 8));
  const auto place = find(path, step, what);
  if (!place) return;
  if (place->stat) return refused(step, Errno::exist, what);
  step = steps::make_in(place->loc.pargfid(), path, gfid, object);
  if (is_dir) {
    note(session_->make(place->loc, gfid, Mkdir{.mode = mode}), step, what);
    return;
  }
  const auto made =
      session_->make(place->loc, gfid, Create{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = mode});
  if (note(made, step, what)) adopt(made->fd, path);
}

/// A symbolic link, or a file that is not open yet.
void Worker::make_special() {
  const std::string path = free_path();
  const Gfid gfid = new_gfid(random_);
  const bool is_link = draw(2) == 0 && !cluster_.shape().has_user_xattrs;
  const Object object{.is_link = is_link, .mode = is_link ? 0777u : 0600u};
  Step step = steps::make(path, gfid, object);
  const std::string what =
      fmt::format("{} {} {}", is_link ? "symlink" : "mknod", path, gfid.text().substr(0, 8));
  const auto place = find(path, step, what);
  if (!place) return;
  if (place->stat) return refused(step, Errno::exist, what);
  step = steps::make_in(place->loc.pargfid(), path, gfid, object);
  if (is_link)
    note(session_->make(place->loc, gfid, Symlink{.linkname = "somewhere"}), step, what);
  else
    note(session_->make(place->loc, gfid, Mknod{.mode = S_IFREG | 0600}), step, what);
}

bool Worker::note_unlink(const Session::Place& place, const Step& step, const std::string& path) {
  return note(session_->send(Unlink{.loc = place.loc}), step, "unlink " + path);
}

void Worker::unlink() {
  const std::string path = path_there([](const Object& one) { return !one.is_dir; });
  const Step step = steps::unlink(path);
  const auto place = find_there(path, step, "unlink " + path);
  if (!place) return;
  if (place->stat->is_dir()) return refused(step, Errno::isdir, "unlink " + path);
  const std::string failures = session_->failures_to_keep();
  const Step sent = steps::in_directory({place->loc.pargfid(), path}, steps::unlink);
  if (!note_unlink(*place, sent, path)) return;
  // An empty file may be a temporary one, and a logged unlink may be lost with its client.
  if (cluster_.shape().has_bin && !cluster_.shape().has_write_delegations && !domain_->is_raced() &&
      place->stat->size > 0 && session_->failures_to_keep() == failures)
    ++cluster_.deletions["." + place->loc.pargfid().text() + "." + place->loc.name];
}

void Worker::rmdir() {
  const std::string path = path_there([](const Object& one) { return one.is_dir; });
  const Step step = steps::rmdir(path);
  const auto place = find_there(path, step, "rmdir " + path);
  if (!place) return;
  if (!place->stat->is_dir()) return refused(step, Errno::notdir, "rmdir " + path);
  const Step sent = steps::in_directory({place->loc.pargfid(), path}, steps::rmdir);
  note(session_->send(Rmdir{.loc = place->loc}), sent, "rmdir " + path);
}

void Worker::rename_any() {
  const std::string from = path_there(), to = draw(2) == 0 ? path() : free_path();
  rename(from, to);
}

void Worker::rename(const std::string& from, const std::string& to) {
  if (from == to || from.starts_with(to + "/") || to.starts_with(from + "/")) return;
  const std::string what = fmt::format("rename {} {}", from, to);
  const Step step = steps::rename(from, to);
  const auto old_place = find_there(from, step, what);
  if (!old_place) return;
  const auto new_place = find(to, step, what);
  if (!new_place) return;
  const bool is_dir = old_place->stat->is_dir();
  if (new_place->stat && new_place->stat->is_dir() != is_dir)
    return refused(step, is_dir ? Errno::notdir : Errno::isdir, what);
  // Heal can keep both names in a replica or disperse set (docs/reference/guarantees.md).
  const bool may_keep_both = cluster_.shape().may_keep_both_names();
  const steps::Name old_name{old_place->loc.pargfid(), from}, name{new_place->loc.pargfid(), to};
  const Step sent = steps::in_directories(old_name, name, steps::rename);
  const Step half = steps::in_directories(old_name, name, steps::rename_half);
  note(session_->send(Rename{.from = old_place->loc, .to = new_place->loc}), sent, what,
       may_keep_both ? &half : nullptr);
}

void Worker::link() {
  const std::string from = file_path(), to = free_path();
  const std::string what = fmt::format("link {} {}", from, to);
  const Step step = steps::link(from, to);
  const auto old_place = find_there(from, step, what);
  if (!old_place) return;
  const auto new_place = find(to, step, what);
  if (!new_place) return;
  if (new_place->stat) return refused(step, Errno::exist, what);
  if (old_place->stat->is_dir()) return refused(step, Errno::perm, what);
  note(session_->send(Link{.from = Loc::of(old_place->loc.inode), .to = new_place->loc}), step,
       what);
}

// --- Looking ------------------------------------------------------------------------------------

void Worker::look() {
  const std::string path = this->path_there(), what = "stat " + path;
  const auto found = session_->find(path);
  const Error absent(Errno::noent);
  said(what, !found ? &found.error() : !found->stat ? &absent : nullptr);
  has_failed_lookup_ = !found && is_uncertain(found.error().code);
  if (has_failed_lookup_) return;
  if (!found || !found->stat)
    return domain_->seen([&](const State& state) { return !state.find(path); },
                         user_ + " sees no " + path);
  const Iatt& stat = *found->stat;
  // A brick that is behind can supply the mode of a directory or a link count
  // (docs/reference/guarantees.md). In the end all are compared on the bricks.
  const Shape& shape = cluster_.shape();
  const bool may_be_old = cluster_.may_be_behind && stat.is_dir() && shape.groups > 1;
  const bool may_miscount = cluster_.may_be_behind && shape.is_dispersed() && shape.has_links;
  const bool may_have_old_name = cluster_.may_be_behind && shape.has_redundancy();
  const auto fits_if = [&](bool is_tolerant, const State& state) {
    const Object* object = state.find(path);
    if (!object || state.names.at(path) != stat.gfid || object->is_dir != stat.is_dir() ||
        (object->mode != (stat.mode & 07777) && !(is_tolerant && may_be_old)))
      return false;
    if (object->is_dir || object->is_link) return true;
    const std::size_t links = state.links(stat.gfid);
    return stat.size == object->blocks * block_bytes() &&
           (stat.nlink == links ||
            (is_tolerant && (may_miscount || (may_have_old_name && stat.nlink == links + 1))));
  };
  if (!domain_->may([&](const State& state) { return fits_if(false, state); })) {
    if (stat.is_dir())
      reached("tolerated: an old mode of a directory");
    else
      reached("tolerated: an old link count");
  }
  const auto fits = [&](const State& state) { return fits_if(true, state); };
  domain_->seen(fits, fmt::format("{} sees {} {} mode {:o} size {} links {}", user_, path,
                                  stat.gfid.text().substr(0, 8), stat.mode, stat.size, stat.nlink));
}

void Worker::list() {
  const std::string directory = path_there([](const Object& one) { return one.is_dir; });
  const auto place = find_quietly(directory);
  if (!place || !place->stat->is_dir()) return;
  const auto listed = session_->list(place->loc.inode);
  said("list " + directory, listed ? nullptr : &listed.error());
  if (!listed) return;
  std::set<std::string> names;
  for (const DirEntry& entry : *listed)
    if (!names.insert(entry.name).second)
      wrong("{} sees {} twice in {}", user_, entry.name, directory);
  const auto fits = [&](const State& state) { return state.entries(directory) == names; };
  domain_->seen(fits, fmt::format("{} lists {}: {}", user_, directory, fmt::join(names, " ")));
  if (may_see_old_attributes()) return reached("tolerated: old attributes in a listing");
  // The kernel believes the attributes that come with the names.
  for (const DirEntry& entry : *listed) {
    if (!entry.stat.is_regular()) continue;
    const std::string path = directory + "/" + entry.name;
    const auto is_so = [&](const State& state) {
      const Object* object = state.find(path);
      return object && entry.stat.size == object->blocks * block_bytes() &&
             object->mode == (entry.stat.mode & 07777);
    };
    domain_->seen(is_so, fmt::format("{} lists {} with mode {:o} and size {}", user_, path,
                                     entry.stat.mode, entry.stat.size));
  }
}

}  // namespace ashlar::sim
