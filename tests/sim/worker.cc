#include "tests/sim/worker.h"

#include <fmt/ranges.h>

#include <algorithm>

namespace ashlar::sim {

using namespace std::chrono_literals;

void Worker::run(int bursts) {
  for (int i = 0; i < bursts; ++i) {
    Domain& domain = *domains_[plan_.below(domains_.size())];
    const RandomStream random = plan_.fork();
    domain.mutex.lock();
    if (!domain.is_vague()) burst(domain, random);
    domain.mutex.unlock();
    this_fiber::sleep_for(Nanos(plan_.below(300'000'000)));
    // Leases run out, and clients ask again for the delegations that they have lost.
    if (!cluster_.shape().delegations.empty() && plan_.one_in(2))
      this_fiber::sleep_for(Nanos(plan_.below(6'000'000'000)));
  }
}

void Worker::burst(Domain& domain, RandomStream random) {
  const Using process(cluster_.client(client_));
  if (!process->graph || process->is_killed) return;
  Session session(*process->graph, owner_, block_bytes(), cluster_.shape().user);
  domain_ = &domain;
  session_ = &session;
  user_ = fmt::format("{}/{}", process->name, owner_);
  const std::string& delegations = cluster_.shape().delegations;
  const bool may_lose_log = delegations == "write" && !cluster_.is_calm;
  if (may_lose_log) domain.checkpoint();
  if (!delegations.empty()) {
    random_ = random.fork();
    acquire_directories();
    if (delegations == "write" && draw(2) == 0) extract_files();
  }
  for (std::uint64_t left = 2 + random.below(5); left > 0 && !process->is_killed; --left) {
    random_ = random.fork();
    cluster_.progress.count_operation();
    act();
  }
  close_all();
  if (may_lose_log) sync_logged_changes();
  if (!delegations.empty() && cluster_.is_calm && !cluster_.shape().grows && random.one_in(2))
    compare_with_bricks();
  domain.drop_nameless();
  domain.left_at[client_] = cluster_.lane().now();
}

/// Another client may have changed it on bricks that this one did not ask (docs/internals/replication.md).
bool Worker::may_see_old_attributes() const {
  if (!cluster_.shape().has_redundancy()) return false;
  return std::ranges::any_of(domain_->left_at, [&](const auto& one) {
    return one.first != client_ && cluster_.lane().now() - one.second < 1s;
  });
}

/// Between a brick's failed sync and the blame for it, that replica is still read (docs/internals/replication.md).
bool Worker::may_see_discarded_data() const {
  constexpr Nanos blame_delay_max = 20ms;
  if (!cluster_.shape().has_disk_faults() ||
      (cluster_.shape().is_dispersed() && !cluster_.shape().has_classes))
    return false;
  return std::ranges::any_of(cluster_.volume().bricks(), [&](std::size_t brick) {
    const std::optional<Nanos> at = cluster_.file_system(brick).discarded_at();
    return at && cluster_.lane().now() - *at < blame_delay_max;
  });
}

void Worker::act() {
  if (cluster_.shape().has_clones && draw(3) == 0) return clone();
  if (!opened_.empty() && draw(2) == 0) return use(opened_[draw(opened_.size())]);
  if (does_more() && draw(12) == 0) return make_special();
  switch (draw(16)) {
    case 0:
    case 1:
    case 2:
      return make(path(), false);
    case 3:
      return make(path(), true);
    case 4:
      return unlink();
    case 5:
      return rmdir();
    case 6:
    case 7:
      return rename();
    case 8:
      return link();
    case 9:
      return truncate();
    case 10:
      return set_mode();
    case 11:
      return set_xattr();
    case 12:
      return look();
    case 13:
      return list();
    default:
      return open();
  }
}

std::string Worker::path() {
  const std::string& top = domain_->name;
  const std::string name(1, static_cast<char>('a' + draw(2)));
  switch (draw(5)) {
    case 0:
      return top + name;
    case 1:
      return top + "d";
    case 2:
      return top + "e/" + name;
    default:
      return top + "d/" + name;
  }
}

std::string Worker::path_there() {
  const Shape& shape = cluster_.shape();
  if (!shape.is_sharded && !shape.is_dispersed() && !shape.has_bad_disks && !shape.is_striped &&
      !shape.has_disk_faults() && shape.delegations.empty())
    return path();
  const auto& names = domain_->states().begin()->names;
  if (names.empty() || draw(4) == 0) return path();
  return std::next(names.begin(), static_cast<std::ptrdiff_t>(draw(names.size())))->first;
}

// --- Outcomes -----------------------------------------------------------------------------------

bool Worker::is_uncertain(Errno code) {
  constexpr std::array uncertain = {Errno::notconn,  Errno::io,   Errno::timedout,
                                    Errno::canceled, Errno::rofs, Errno::nospc};
  return std::ranges::count(uncertain, code) > 0;
}

void Worker::said(const std::string& what, const Error* error) {
  cluster_.trace().add(Trace::operation, "{} {}: {}", user_, what,
                       error ? describe(*error) : "done");
  if (error && cluster_.is_calm && is_uncertain(error->code))
    cluster_.trace().wrong("{} {}: {}, though nothing fails", user_, what, describe(*error));
}

void Worker::refused(const Step& step, Errno code, const std::string& what) {
  domain_->refused(step, code, user_ + " " + what);
}

bool Worker::may_be_nameless(const Gfid& gfid) const {
  return domain_->may([&](const State& state) { return state.links(gfid) == 0; });
}

bool Worker::has_lost_lock(const Gfid& gfid, Errno code) const {
  const auto is_locked = [&](const Opened& file) { return file.gfid == gfid && file.is_locked; };
  return code == Errno::badfd && !cluster_.is_calm && std::ranges::any_of(opened_, is_locked);
}

std::optional<Session::Place> Worker::find(const std::string& path, const Step& step,
                                           const std::string& what) {
  auto found = session_->find(path);
  if (found) return *std::move(found);
  said(what + ", looked up", &found.error());
  if (!is_uncertain(found.error().code)) refused(step, found.error().code, what);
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
  const Step step = steps::make(path, gfid, {.is_dir = is_dir, .mode = mode});
  const std::string what =
      fmt::format("{} {} {}", is_dir ? "mkdir" : "create", path, gfid.text().substr(0, 8));
  const auto place = find(path, step, what);
  if (!place) return;
  if (place->stat) return refused(step, Errno::exist, what);
  if (is_dir) {
    note(session_->make(place->loc, gfid, Mkdir{.mode = mode}), step, what);
    return;
  }
  const auto made =
      session_->make(place->loc, gfid, Create{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = mode});
  if (note(made, step, what)) opened_.push_back({made->fd, gfid, path});
}

/// A symbolic link, or a file that is not open yet.
void Worker::make_special() {
  const std::string path = this->path();
  const Gfid gfid = new_gfid(random_);
  const bool is_link = draw(2) == 0;
  const Step step = steps::make(path, gfid, {.is_link = is_link, .mode = is_link ? 0777u : 0600u});
  const std::string what =
      fmt::format("{} {} {}", is_link ? "symlink" : "mknod", path, gfid.text().substr(0, 8));
  const auto place = find(path, step, what);
  if (!place) return;
  if (place->stat) return refused(step, Errno::exist, what);
  if (is_link)
    note(session_->make(place->loc, gfid, Symlink{.linkname = "somewhere"}), step, what);
  else
    note(session_->make(place->loc, gfid, Mknod{.mode = S_IFREG | 0600}), step, what);
}

void Worker::unlink() {
  const std::string path = this->path_there();
  const Step step = steps::unlink(path);
  const auto place = find_there(path, step, "unlink " + path);
  if (!place) return;
  if (place->stat->is_dir()) return refused(step, Errno::isdir, "unlink " + path);
  const std::string failures = session_->failures_to_keep();
  if (!note(session_->send(Unlink{.loc = place->loc}), step, "unlink " + path)) return;
  // An empty file may be a temporary one, and a logged unlink may be lost with its client.
  if (cluster_.shape().has_bin && cluster_.shape().delegations != "write" &&
      place->stat->size > 0 && session_->failures_to_keep() == failures)
    ++cluster_.deletions["." + place->loc.pargfid().text() + "." + place->loc.name];
}

void Worker::rmdir() {
  const std::string path = this->path();
  const Step step = steps::rmdir(path);
  const auto place = find_there(path, step, "rmdir " + path);
  if (!place) return;
  if (!place->stat->is_dir()) return refused(step, Errno::notdir, "rmdir " + path);
  note(session_->send(Rmdir{.loc = place->loc}), step, "rmdir " + path);
}

void Worker::rename() {
  const std::string from = path_there(), to = path();
  if (from == to || from.starts_with(to + "/") || to.starts_with(from + "/")) return;
  const std::string what = fmt::format("rename {} {}", from, to);
  const Step step = steps::rename(from, to), half = steps::rename_half(from, to);
  const auto old_place = find_there(from, step, what);
  if (!old_place) return;
  const auto new_place = find(to, step, what);
  if (!new_place) return;
  const bool is_dir = old_place->stat->is_dir();
  if (new_place->stat && new_place->stat->is_dir() != is_dir)
    return refused(step, is_dir ? Errno::notdir : Errno::isdir, what);
  note(session_->send(Rename{.from = old_place->loc, .to = new_place->loc}), step, what, &half);
}

void Worker::link() {
  if (!cluster_.shape().allows_hard_links()) return;
  const std::string from = path(), to = path();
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
  if (!found && is_uncertain(found.error().code)) return;
  if (!found || !found->stat)
    return domain_->seen([&](const State& state) { return !state.find(path); },
                         user_ + " sees no " + path);
  const Iatt& stat = *found->stat;
  // Those of a directory come from a group that is in reach. The one that has them first may not be.
  const bool may_be_old = stat.is_dir() && cluster_.shape().groups > 1;
  // Dispersed bricks that are behind are outvoted in what they have, and not in how many names it has. Of two replicas with
  // different names nobody is, and heal leaves them so until the third is back. In the end all are counted on the bricks.
  const Shape& shape = cluster_.shape();
  const bool is_dispersed = shape.redundancy > 0;
  const bool may_miscount = is_dispersed && shape.has_links;
  const bool may_have_old_name = shape.has_replicas() && !cluster_.is_calm;
  // A deletion that failed for lack of bricks can leave the file a second name in the recycle bin.
  const bool may_be_in_bin = is_dispersed && shape.has_bin;
  const auto fits = [&](const State& state) {
    const Object* object = state.find(path);
    if (!object || state.names.at(path) != stat.gfid || object->is_dir != stat.is_dir() ||
        (object->mode != (stat.mode & 07777) && !may_be_old))
      return false;
    return object->is_dir || object->is_link ||
           ((stat.size == object->blocks * block_bytes() || may_see_discarded_data()) &&
            (may_miscount || stat.nlink == state.links(stat.gfid) ||
             ((may_have_old_name || may_be_in_bin) && stat.nlink == state.links(stat.gfid) + 1)));
  };
  domain_->seen(fits, fmt::format("{} sees {} {} mode {:o} size {} links {}", user_, path,
                                  stat.gfid.text().substr(0, 8), stat.mode, stat.size, stat.nlink));
}

void Worker::list() {
  const std::string directory = domain_->name + "d";
  const auto place = session_->find(directory);
  if (!place || !place->stat || !place->stat->is_dir()) return;
  const auto listed = session_->list(place->loc.inode);
  said("list " + directory, listed ? nullptr : &listed.error());
  if (!listed) return;
  std::set<std::string> names;
  for (const DirEntry& entry : *listed)
    if (!names.insert(entry.name).second)
      cluster_.trace().wrong("{} sees {} twice in {}", user_, entry.name, directory);
  const auto fits = [&](const State& state) { return state.entries(directory) == names; };
  domain_->seen(fits, fmt::format("{} lists {}: {}", user_, directory, fmt::join(names, " ")));
  if (may_see_old_attributes() || may_see_discarded_data()) return;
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
