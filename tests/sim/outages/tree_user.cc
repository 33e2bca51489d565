// The operations of the application, and what each of them promises.
#include "tests/sim/outages/tree_user.h"

#include <array>

#include "core/runtime/reached.h"
#include "tests/sim/outages/inspection.h"

namespace ashlar::sim {
namespace {

constexpr std::uint64_t tree_owner = 1;
constexpr std::uint32_t creation_mode = 0755;
/// This file is never renamed or removed, so there is always a file to change.
constexpr const char* log_path = "log";

PromisedTree::Name promised_name(const Loc& loc) { return {loc.pargfid(), loc.name}; }

}  // namespace

template <class R>
R TreeUser::traced(const std::string& what, R outcome) {
  last_call_ = what;
  cluster_.trace().add(Trace::operation, "{} {}: {}", session_->process().name, what,
                       outcome ? "done" : describe(outcome.error()));
  return outcome;
}

void TreeUser::prepare() {
  for (const Operation operation :
       {&TreeUser::create, &TreeUser::make_directory, &TreeUser::make_directory, &TreeUser::create,
        &TreeUser::create}) {
    random_ = plan_.fork();
    run(operation);
  }
}

void TreeUser::act(Mix mix, bool syncs) {
  using U = TreeUser;
  static const std::map<Mix, std::vector<Operation>> operations = {
      {Mix::data, {&U::append, &U::append, &U::overwrite, &U::overwrite, &U::truncate}},
      {Mix::log, {&U::append_to_log}},
      {Mix::names,
       {&U::rename_file, &U::rename_file, &U::rename_directory, &U::replace, &U::save, &U::link,
        &U::unlink, &U::make_directory}},
      {Mix::attributes, {&U::set_mode, &U::set_xattr, &U::set_mode, &U::rename_file}},
      {Mix::copies, {&U::create}},
      {Mix::renames,
       {&U::rename_file, &U::rename_directory, &U::replace_for_certain, &U::replace_for_certain}},
      {Mix::moves, {&U::rename_file, &U::replace, &U::unlink}},
      {Mix::reuse,
       {&U::save, &U::save_again, &U::recreate_file, &U::recreate_directory, &U::make_directory}}};
  random_ = plan_.fork();
  if (!cluster_.selection().admits(fmt::format("burst{}.{}", tree_owner, ++operations_))) return;
  if (mix == Mix::any) mix = static_cast<Mix>(1 + random_.below(mixes - 1));
  syncs_ = syncs;
  const std::vector<Operation>& choices = operations.at(mix);
  run(choices[random_.below(choices.size())]);
}

void TreeUser::append_more() {
  random_ = plan_.fork();
  syncs_ = false;
  run(&TreeUser::append_to_last);
}

void TreeUser::append_twice(const std::function<void()>& between) {
  after_first_write_ = between;
  append_more();
  after_first_write_ = {};
}

void TreeUser::append_while_reading(const std::function<void()>& between,
                                    const std::function<void()>& before_second) {
  during_reads_ = between;
  after_reads_ = before_second;
  syncs_ = false;
  run(&TreeUser::append_around_reads);
}

void TreeUser::sync_files() {
  syncs_ = true;
  run(&TreeUser::sync_each_file);
}

void TreeUser::run(Operation operation) {
  const Using process(cluster_.client(client));
  if (process->is_killed || !cluster_.trace().problems().empty()) return;
  Session session(cluster_, *process, tree_owner);
  session_ = &session;
  has_outdated_path_ = false;
  const Result<Void> done = (this->*operation)();
  session_ = nullptr;
  if (done || has_outdated_path_) return;
  if (process->is_killed) return reached("a change is in doubt");
  cluster_.trace().wrong("enough bricks are up, but a client cannot {}: {} ({})", last_call_,
                         describe(done.error()), occasion);
}

void TreeUser::inspect(bool is_healed) {
  const Using process(cluster_.client(client));
  Session session(cluster_, *process, tree_owner);
  inspect_tree(session, tree_, cluster_.trace(), occasion, is_healed);
}

void TreeUser::browse(const std::map<std::string, Gfid>& paths) {
  const Using process(cluster_.client(client));
  if (process->is_killed) return;
  Session session(cluster_, *process, tree_owner);
  for (const auto& [path, gfid] : paths) {
    const Result<Place> place = session.find(path);
    if (!place || !place->stat || place->stat->is_dir()) continue;
    // The servers may fail at any moment, so an error means nothing.
    if (const auto opened = session.open(*place, O_RDONLY))
      std::ignore = session.read_bytes(opened->fd);
  }
}

std::string TreeUser::pick(Kind kind) {
  std::vector<std::string> paths;
  for (const auto& [path, gfid] : tree_.paths)
    if (kind == Kind::any || tree_.objects.at(gfid).is_dir == (kind == Kind::directory))
      paths.push_back(path);
  if (std::ranges::count(paths, last_path_) == 0 || random_.one_in(2))
    last_path_ = paths[random_.below(paths.size())];
  return last_path_;
}

/// The new name is in a directory that cannot vanish, so the promises about it are unconditional.
std::string TreeUser::new_path() {
  if (tree_.paths.empty()) return log_path;
  std::vector<std::string> directories = {""};
  for (const auto& [path, gfid] : tree_.paths)
    if (const PromisedObject& one = tree_.objects.at(gfid);
        one.is_dir && !one.links.allows_after_loss(0))
      directories.push_back(path);
  return path_in(directories[random_.below(directories.size())], fmt::format("n{}", ++numbers_));
}

/// Heal may have decided a name in doubt since the last inspection. The operation then ends.
Result<Session::Place> TreeUser::find(const std::string& path) {
  last_call_ = "look up /" + path;
  Result<Place> place = session_->find(path);
  if (!place && place.error() != Errno::noent) return place;
  const auto known = tree_.paths.find(path);
  const Gfid expected = known == tree_.paths.end() ? Gfid::null() : known->second;
  if (place && (place->stat ? place->stat->gfid : Gfid::null()) == expected) return place;
  has_outdated_path_ = std::ranges::any_of(
      tree_.names, [](const auto& name) { return name.second.values().size() > 1; });
  return traced(last_call_, Result<Place>(fail(Errno::stale, "sim", "the name has changed")));
}

// --- Names --------------------------------------------------------------------------------------

void TreeUser::note_creation(bool is_acknowledged, const std::string& path, const Loc& loc,
                             const Gfid& gfid, bool is_dir) {
  PromisedObject& object = tree_.objects[gfid];
  object.is_dir = is_dir;
  object.mode.set(true, creation_mode);
  object.mode.make_durable("it was created with");
  tree_.add_link(is_acknowledged, gfid);
  tree_.set_name(is_acknowledged, promised_name(loc), gfid);
  tree_.paths[path] = gfid;
  last_path_ = path;
}

Result<Void> TreeUser::create_at(const std::string& path) {
  const Gfid gfid = new_gfid(random_);
  TRY(const Place place, find(path));
  const Create op{.flags = O_CREAT | O_EXCL | O_RDWR, .mode = creation_mode};
  const auto made = traced(fmt::format("create /{} {}", path, gfid.text().substr(0, 8)),
                           session_->make(place.loc, gfid, op));
  note_creation(made.has_value(), path, place.loc, gfid, false);
  if (!made) return std::unexpected(made.error());
  // The log ends at a boundary of stripes in half of the histories.
  const bool is_empty = path == log_path && random_.one_in(2);
  TRY_VOID(write(made->fd, 0, is_empty ? 0 : 1 + random_.below(PromisedObject::records_max / 2)));
  return sync_names(place.loc.parent);
}

Result<Void> TreeUser::make_directory_at(const std::string& path) {
  const Gfid gfid = new_gfid(random_);
  TRY(const Place place, find(path));
  const auto made = traced(fmt::format("mkdir /{} {}", path, gfid.text().substr(0, 8)),
                           session_->make(place.loc, gfid, Mkdir{.mode = creation_mode}));
  note_creation(made.has_value(), path, place.loc, gfid, true);
  if (!made) return std::unexpected(made.error());
  return sync_names(place.loc.parent);
}

Result<Void> TreeUser::rename_file() {
  const std::string from = pick(Kind::file);
  return rename(from, new_path());
}

Result<Void> TreeUser::rename_directory() {
  const std::string from = pick(Kind::directory);
  return rename(from, new_path());
}

Result<Void> TreeUser::replace() {
  const std::string to = pick(Kind::file);
  last_path_.clear();
  return rename(pick(Kind::file), to);
}

/// Unlike replace(), this does not choose a pair for which a rename does nothing.
Result<Void> TreeUser::replace_for_certain() {
  std::vector<std::string> files;
  for (const auto& [path, gfid] : tree_.paths)
    if (path != log_path && !tree_.objects.at(gfid).is_dir) files.push_back(path);
  if (files.size() < 2) return rename_file();
  const std::size_t from = random_.below(files.size());
  return rename(files[from], files[(from + 1 + random_.below(files.size() - 1)) % files.size()]);
}

/// Saves a file through a temporary name, as an editor does.
Result<Void> TreeUser::save() {
  const std::string to = pick(Kind::file);
  const bool syncs_rename = std::exchange(syncs_, syncs_ || random_.one_in(2));
  TRY_VOID(create());
  syncs_ = syncs_rename;
  return rename(std::string(last_path_), to);
}

Result<Void> TreeUser::rename(const std::string& from, const std::string& to) {
  if (from == log_path || to == log_path || to.starts_with(from + "/")) return Void{};
  TRY(const Place source, find(from));
  TRY(const Place target, find(to));
  const Gfid gfid = source.loc.gfid();
  if (target.stat && target.stat->gfid == gfid) return Void{};
  const auto done = traced(fmt::format("rename /{} {} /{}", from, target.stat ? "over" : "to", to),
                           session_->send(Rename{.from = source.loc, .to = target.loc}));
  tree_.set_name(done.has_value(), promised_name(source.loc), Gfid::null());
  tree_.set_name(done.has_value(), promised_name(target.loc), gfid);
  if (target.stat) tree_.drop_link(done.has_value(), target.stat->gfid);
  if (!done) return std::unexpected(done.error());
  tree_.paths.erase(to);
  for (const auto& [path, object] : std::exchange(tree_.paths, {})) {
    const bool has_moved = path == from || path.starts_with(from + "/");
    tree_.paths[has_moved ? to + path.substr(from.size()) : path] = object;
  }
  last_path_ = to;
  TRY_VOID(sync_names(target.loc.parent));
  return random_.one_in(2) ? sync_names(source.loc.parent) : Void{};
}

Result<Void> TreeUser::link() {
  if (!cluster_.shape().has_links) return rename_file();
  const std::string from = pick(Kind::file), to = new_path();
  TRY(const Place source, find(from));
  TRY(const Place target, find(to));
  const Link op{.from = Loc::of(source.loc.inode), .to = target.loc};
  const auto done = traced(fmt::format("link /{} to /{}", from, to), session_->send(op));
  tree_.set_name(done.has_value(), promised_name(target.loc), source.loc.gfid());
  tree_.add_link(done.has_value(), source.loc.gfid());
  if (!done) return std::unexpected(done.error());
  tree_.paths[to] = source.loc.gfid();
  return sync_names(target.loc.parent);
}

Result<Void> TreeUser::unlink_at(const std::string& path) {
  if (path == log_path) return Void{};
  TRY(const Place place, find(path));
  const auto done = traced("unlink /" + path, session_->send(Unlink{.loc = place.loc}));
  tree_.set_name(done.has_value(), promised_name(place.loc), Gfid::null());
  tree_.drop_link(done.has_value(), place.loc.gfid());
  if (!done) return std::unexpected(done.error());
  tree_.paths.erase(path);
  return sync_names(place.loc.parent);
}

/// Saves a file, and begins the next save under the same temporary name.
Result<Void> TreeUser::save_again() {
  const std::string to = pick(Kind::file), temporary = new_path();
  if (to == log_path) return Void{};
  const bool syncs_rest = std::exchange(syncs_, true);
  TRY_VOID(create_at(temporary));
  syncs_ = syncs_rest;
  TRY_VOID(rename(temporary, to));
  return create_at(temporary);
}

Result<Void> TreeUser::recreate_file() {
  const std::string path = pick(Kind::file);
  if (path == log_path) return Void{};
  TRY_VOID(unlink_at(path));
  return create_at(path);
}

/// Chooses a directory that no power loss can fill again, because its names would be conditional.
Result<Void> TreeUser::recreate_directory() {
  const auto is_empty = [&](const auto& entry) {
    return tree_.objects.at(entry.second).is_dir && !tree_.may_have_names(entry.second);
  };
  const auto empty = std::ranges::find_if(tree_.paths, is_empty);
  if (empty == tree_.paths.end()) return make_directory();
  const std::string path = empty->first;
  TRY(const Place place, find(path));
  const auto done = traced("rmdir /" + path, session_->send(Rmdir{.loc = place.loc}));
  tree_.set_name(done.has_value(), promised_name(place.loc), Gfid::null());
  tree_.drop_link(done.has_value(), place.loc.gfid());
  if (!done) return std::unexpected(done.error());
  tree_.paths.erase(path);
  reached("a directory is removed and created again");
  return make_directory_at(path);
}

Result<Void> TreeUser::sync_names(const InodePtr& directory) {
  if (!syncs_) return Void{};
  TRY_VOID(traced("fsync the directory " + directory->gfid().text().substr(0, 8),
                  session_->sync_directory(directory)));
  tree_.sync_directory(directory->gfid());
  return Void{};
}

// --- Data and attributes ------------------------------------------------------------------------

Result<Void> TreeUser::append() {
  const std::string path = pick(Kind::file);
  return append_to(path, 1 + random_.below(20));
}

Result<Void> TreeUser::append_to_log() { return append_to(log_path, 1 + random_.below(4)); }

Result<Void> TreeUser::append_to_last() {
  const auto last = tree_.paths.find(last_path_);
  const bool is_file = last != tree_.paths.end() && !tree_.objects.at(last->second).is_dir;
  return append_to(is_file ? last_path_ : log_path, 1 + random_.below(4));
}

Result<Void> TreeUser::append_to(const std::string& path, std::size_t count) {
  TRY(const Place place, find(path));
  TRY(const Open::Reply opened, traced("open /" + path, session_->open(place, O_RDWR)));
  return write(opened.fd, place.stat.value_or(Iatt{}).size / PromisedObject::record_bytes, count);
}

Result<Void> TreeUser::append_around_reads() {
  TRY(const Place place, find(log_path));
  TRY(const Open::Reply opened, traced("open the log", session_->open(place, O_RDWR)));
  const std::size_t end = place.stat.value_or(Iatt{}).size / PromisedObject::record_bytes;
  // An append that changed the last synced stripe would be synced at the end of the lock.
  const std::size_t begin = std::min(end + 21, PromisedObject::records_max - 2);
  TRY_VOID(write(opened.fd, begin, 1));
  bool is_over = false;
  Nursery other;
  other.spawn([&] {
    during_reads_();
    is_over = true;
  });
  Result<Read::Reply> read = Read::Reply{};
  for (; read && !is_over; this_fiber::sleep_for(std::chrono::milliseconds(400)))
    read = session_->send(Read{.fd = opened.fd, .size = 1});
  other.join();
  TRY_VOID(traced("read the log", std::move(read)));
  after_reads_();
  return write(opened.fd, begin + 1, 1);
}

/// The range can also lie beyond the end of the file, or in a hole.
Result<Void> TreeUser::overwrite() {
  const std::string path = pick(Kind::file);
  TRY(const Place place, find(path));
  TRY(const Open::Reply opened, traced("open /" + path, session_->open(place, O_RDWR)));
  const std::size_t begin = random_.below(1 + random_.below(PromisedObject::records_max));
  return write(opened.fd, begin, 1 + random_.below(20));
}

/// Writes `count` records in one or more calls, and closes the file. Only the close acknowledges.
Result<Void> TreeUser::write(const FdPtr& fd, std::size_t begin, std::size_t count) {
  const std::size_t end = std::min(begin + count, PromisedObject::records_max);
  const std::uint64_t number = ++numbers_;
  PromisedObject& file = tree_.objects.at(fd->gfid());
  file.write(false, begin, end, number);
  for (std::size_t record = begin; record < end;) {
    const std::size_t offset = record * PromisedObject::record_bytes;
    std::size_t stop = random_.one_in(3) ? record + 1 + random_.below(end - record) : end;
    if (after_first_write_) stop = record + 1;
    std::string data;
    while (record < stop) data += PromisedObject::record_data(number, record++);
    const Write op{.fd = fd, .offset = offset, .data = Payload(IoBuf::copy_of(data))};
    TRY(const Write::Reply reply,
        traced(fmt::format("write {} bytes at {} as write {}", data.size(), offset, number),
               session_->send(op)));
    if (reply.written != data.size()) return fail(Errno::io, "sim", "the write was short");
    if (after_first_write_) std::exchange(after_first_write_, {})();
  }
  if (syncs_) {
    TRY_VOID(traced("fsync the file", session_->send(Fsync{.fd = fd})));
    file.write(true, begin, end, number);
    file.make_durable(was_synced);
  }
  TRY_VOID(traced("close the file", session_->send(Flush{.fd = fd})));
  if (!syncs_) file.write(!session_->process().is_killed, begin, end, number);
  return Void{};
}

Result<Void> TreeUser::truncate() {
  const std::string path = pick(Kind::file);
  const std::size_t end = random_.one_in(3) ? 0 : random_.below(PromisedObject::records_max);
  TRY(const Place place, find(path));
  const Truncate op{.loc = Loc::of(place.loc.inode), .offset = end * PromisedObject::record_bytes};
  const auto done = traced(fmt::format("truncate /{} to {}", path, op.offset), session_->send(op));
  tree_.objects.at(place.loc.gfid()).truncate(done.has_value(), end);
  if (!done) return std::unexpected(done.error());
  return sync_object(place);
}

Result<Void> TreeUser::set_mode() {
  const std::string path = pick(Kind::any);
  const auto mode = static_cast<std::uint32_t>(0700 + random_.below(64));
  TRY(const Place place, find(path));
  const Setattr op{
      .loc = Loc::of(place.loc.inode), .stbuf = {.mode = mode}, .valid = setattr_valid::mode};
  const auto done = traced(fmt::format("chmod /{} to {:o}", path, mode), session_->send(op));
  tree_.objects.at(place.loc.gfid()).mode.set(done.has_value(), mode);
  if (!done) return std::unexpected(done.error());
  return sync_object(place);
}

Result<Void> TreeUser::set_xattr() {
  const std::string path = pick(Kind::any);
  const std::uint64_t number = ++numbers_;
  TRY(const Place place, find(path));
  Setxattr op{.loc = Loc::of(place.loc.inode)};
  op.dict.set_bytes(DictKey(sim_xattr), std::to_string(number));
  const auto done = traced(fmt::format("setxattr /{} to {}", path, number), session_->send(op));
  tree_.objects.at(place.loc.gfid()).xattr.set(done.has_value(), number);
  if (!done) return std::unexpected(done.error());
  return sync_object(place);
}

Result<Void> TreeUser::sync_object(const Place& place) {
  if (!syncs_) return Void{};
  PromisedObject& object = tree_.objects.at(place.loc.gfid());
  if (object.is_dir) return sync_names(place.loc.inode);
  TRY(const Open::Reply opened, traced("open " + place.loc.name, session_->open(place, O_RDWR)));
  TRY_VOID(traced("fsync " + place.loc.name, session_->send(Fsync{.fd = opened.fd})));
  object.make_durable(was_synced);
  return Void{};
}

Result<Void> TreeUser::sync_each_file() {
  for (const auto& [path, gfid] : tree_.paths) {
    if (tree_.objects.at(gfid).is_dir) continue;
    TRY(const Place place, find(path));
    TRY_VOID(sync_object(place));
  }
  return Void{};
}

}  // namespace ashlar::sim
