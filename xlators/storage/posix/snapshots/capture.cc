// The states of a capture, and the requests of protocol/snapshot.h that change them.
#include "xlators/storage/posix/snapshots/capture.h"

#include <fmt/format.h>
#include <unistd.h>
#include <xxhash.h>

#include <charconv>
#include <chrono>
#include <climits>
#include <memory>
#include <ranges>
#include <utility>

#include "core/process.h"
#include "protocol/keys.h"
#include "xlators/storage/posix/backend/inventory.h"
#include "xlators/storage/posix/posix.h"

namespace ashlar::posix {

namespace states = capture::states;

Capture::Capture(const Brick& brick, const Settings& settings, BrickCopy::Request request,
                 Gate& changes, Copier::Cache cache, const Log& log)
    : brick_(brick),
      log_(log),
      changes_(changes),
      copy_(brick, settings, std::move(request), log),
      copier_(brick, copy_, std::move(cache)) {}

bool Capture::is_running() const { return state_ != states::done && state_ != states::failed; }

Dict Capture::status() const {
  Dict reply;
  reply.set_text(capture::fields::state, std::string(state_));
  reply.set_text(capture::fields::error, error_.detail);
  reply.set_uint(capture::fields::files, copier_.files());
  reply.set_uint(capture::fields::bytes, copier_.bytes());
  reply.set_uint(capture::fields::files_estimate, files_estimate_);
  if (state_ == states::paused && recent_.is_watching()) {
    reply.set_text(capture::fields::changes, recent_.all());
    reply.set_text(capture::fields::late_changes, recent_.late());
    reply.set_uint(capture::fields::changes_owed, still_owed_);
  }
  if (const std::set<Gfid>& partial = copier_.lacking_xattrs(); !partial.empty())
    reply.set_text(capture::fields::warning,
                   fmt::format("{} file(s) have too many xattrs to list, and were copied without "
                               "those of their users; the first is <gfid:{}>, and the brick's log "
                               "names all",
                               partial.size(), partial.begin()->text()));
  return reply;
}

void Capture::enter(std::string_view state) {
  if (std::exchange(state_, state) == states::paused) changes_.open();
  changed_.notify_all();
}

void Capture::fail_with(const Error& error) {
  if (!is_running()) return;
  error_ = Error(error.code, brick_.name(),
                 fmt::format("cannot copy the brick {}: {}", brick_.path(),
                             describe(Error(error.code, {}, error.detail))));
  log_.warning("{}", error_.detail);
  copier_.cancel();
  enter(states::failed);
}

Result<Void> Capture::outcome() const {
  if (state_ == states::failed) return std::unexpected(error_);
  return Void{};
}

Result<Void> Capture::expect(std::string_view state, std::string_view request) {
  if (state_ == state) return Void{};
  const Error error(Errno::inval, {}, fmt::format("{} arrived in the state {}", request, state_));
  fail_with(error);
  return std::unexpected(state_ == states::failed ? error_ : error);
}

// --- Requests -----------------------------------------------------------------------------------

Result<Void> Capture::prepare() {
  if (const Result<Void> created = offload([this] { return copy_.create(); }); !created)
    fail_with(created.error());
  deadline_ = Lane::current().now() + capture::prepared_max;
  return outcome();
}

Result<Void> Capture::watch() {
  TRY_VOID(expect(states::prepared, capture::requests::watch));
  recent_.watch();
  return Void{};
}

Result<Void> Capture::pause() {
  // prepare() sets the deadline when it is done.
  TRY_VOID(expect(deadline_ == never ? "" : states::prepared, capture::requests::pause));
  deadline_ = Lane::current().now() + capture::paused_max;
  enter(states::paused);
  changes_.close();
  is_drained_ = true;
  return outcome();
}

Result<Void> Capture::catch_up(std::string_view ids) {
  TRY_VOID(expect(is_drained_ ? states::paused : "", capture::requests::catch_up));
  for (const auto id : std::views::split(ids, ' ')) recent_.owed.emplace(id.begin(), id.end());
  changes_.recheck();
  changed_.wait_until([this] { return recent_.owed.empty() || state_ != states::paused; },
                      Lane::current().now() + capture::catch_up_max);
  still_owed_ = std::exchange(recent_.owed, {}).size();
  changes_.close();  // waits for the changes that have passed
  changes_.open();
  return outcome();
}

std::string Capture::short_id(const std::optional<std::string>& description) {
  return description ? fmt::format("{:x}", XXH64(description->data(), description->size(), 0)) : "";
}

void Capture::record_change(const std::string& id) {
  recent_.add(id);
  if (const auto owed = recent_.owed.find(id); owed != recent_.owed.end()) {
    recent_.owed.erase(owed);
    changed_.notify_all();
  }
}

Result<Void> Capture::resume() {
  TRY_VOID(expect(is_drained_ ? states::paused : "", capture::requests::resume));
  enter(states::copying);
  return Void{};
}

void Capture::add_marks(const Dict& request) {
  const std::optional<Gfid> gfid = request.get_gfid(capture::fields::gfid);
  if (gfid && state_ == states::paused) copy_.marks[*gfid].add(request);
}

void Capture::abort() {
  fail_with(Error(Errno::canceled, {}, "the capture was aborted"));
  const Shield shield;
  changed_.wait_until([this] { return !is_writing_; });
}

void Capture::yield_space() {
  fail_with(Error(Errno::nospc, {}, "clients need the space; free some or delete snapshots"));
  const Shield shield;
  changed_.wait_until([this] { return !holds_space_; });
}

Result<Void> Capture::copy_name_before(const Loc& loc) {
  // The fop refuses any other name.
  const bool is_valid = loc.parent && loc.is_named() && loc.name != "." && loc.name != ".." &&
                        loc.name.size() <= NAME_MAX &&
                        loc.name.find_first_of(std::string_view("/\0", 2)) == std::string::npos &&
                        !(loc.parent->is_root() && loc.name == names::private_dir);
  return is_valid ? copier_.preserve_name(loc.pargfid(), loc.name) : Void{};
}

// --- The fiber ----------------------------------------------------------------------------------

Result<Void> Capture::copy() {
  while (state_ == states::prepared || state_ == states::paused) {
    if (changed_.wait(deadline_) == Wake::canceled) return fail(Errno::canceled);
    if (state_ != states::copying && Lane::current().now() >= deadline_)
      return fail(Errno::timedout, {}, fmt::format("it stayed {} for too long", state_));
  }
  TRY_VOID(outcome());
  TRY(const std::string estimate,
      offload([this] { return read_inventory(brick_, inventory_keys::count); }, Priority::low));
  files_estimate_ = std::stoull(estimate);
  Nursery beside;
  beside.spawn([this] { keep_writing_back(); });
  Result<Void> crawled = copier_.crawl();
  beside.close();
  return crawled;
}

/// One sync of a large copy at the end would keep the file system's journal busy, and every writer
/// waiting, for a long time.
void Capture::keep_writing_back() {
  constexpr Nanos interval = std::chrono::milliseconds(250);
  while (this_fiber::sleep_for(interval) != Wake::canceled)
    if (const Result<Void> written = offload([this] { return copy_.write_back(); }); !written)
      return fail_with(written.error());
}

void Capture::run() {
  if (const Result<Void> copied = copy(); !copied) fail_with(copied.error());
  is_crawled_ = true;
  preserving_.close();
  if (is_running())
    if (const Result<Void> finished = copier_.finish(); !finished) fail_with(finished.error());
  if (is_running()) enter(states::done);
  is_writing_ = false;
  changed_.notify_all();
  if (state_ == states::failed) {
    copier_.release();
    if (const Errno removed = offload([this] { return copy_.discard(); }); removed != Errno::ok)
      log_.warning("cannot remove the unfinished copy {}: {}", directory(), describe(removed));
  }
  holds_space_ = false;
  changed_.notify_all();
}

// --- Posix --------------------------------------------------------------------------------------

namespace {

bool is_place_of_copy(const std::string& path) {
  const std::size_t end = path.rfind("/.glusterfs/");
  const std::optional<Gfid> id = Gfid::parse(path.substr(path.rfind('/') + 1));
  if (!path.starts_with('/') || end == std::string::npos || !id) return false;
  const std::string brick = path.substr(0, end);
  return path == capture::snapshot_path(brick, *id) || path == capture::clone_path(brick, *id);
}

/// For a copy that an earlier capture or an earlier process has made, or failed to make.
Dict status_on_disk(const std::string& directory) {
  const bool exists = offload([&] { return ::access(directory.c_str(), F_OK) == 0; });
  Dict reply;
  reply.set_text(capture::fields::state, exists ? states::done : states::failed);
  reply.set_text(
      capture::fields::error,
      exists ? "" : "the brick has restarted during the copy, which cannot continue; try again");
  return reply;
}

}  // namespace

Result<Void> Posix::begin_capture(const std::string& directory, const Dict& request) {
  const std::string_view id = request.get_text(capture::fields::volume_id).value_or("");
  BrickCopy::Request wanted{directory, Gfid::parse(id), boot_id(lane())};
  if (!id.empty() && !wanted.volume_id) return raise(Errno::inval, "volume_id is not a UUID");
  const std::string_view kept = request.get_text(capture::fields::keep_free).value_or("");
  if (!kept.empty() &&
      std::from_chars(kept.begin(), kept.end(), wanted.keep_free_percent).ptr != kept.end())
    return raise(Errno::inval, "keep_free is not a number");
  for (const auto xattr :
       std::views::split(request.get_text(capture::fields::volume_xattrs).value_or(""), ' '))
    wanted.volume_xattrs.emplace_back(xattr.begin(), xattr.end());
  if (capture_ && capture_->is_running())
    return raise(Errno::busy, "the brick " + brick_->path() + " is still being copied; try again");
  const auto cached = [this](const Gfid& gfid) -> Copier::Cached {
    const InodePtr inode = inodes().find(gfid);
    Object* const object = inode ? inode->slots().get<Object>(index()) : nullptr;
    if (!object) return {};
    return {inode->is_dir() ? object->fd : nullptr, object->times.unwritten()};
  };
  const auto capture =
      std::make_shared<Capture>(*brick_, *settings_, std::move(wanted), changes_, cached, log_);
  capture_ = capture;
  Result<Void> prepared = capture->prepare();
  nursery_.spawn([this, capture] {
    capture->run();
    settings_changed_.notify_all();  // the reserve is checked again
  });
  return prepared;
}

Result<Ipc::Reply> Posix::serve_capture(const Ipc& op) {
  namespace requests = capture::requests;
  if (op.op == capture::mark_ipc) {
    if (capture_) capture_->add_marks(op.xdata);
    return Ipc::Reply{};
  }
  const std::string request(op.xdata.get_text(capture::fields::request).value_or(""));
  const std::string directory(op.xdata.get_text(capture::fields::directory).value_or(""));
  if (!is_place_of_copy(directory))
    return raise(Errno::inval, '"' + directory + "\" is not the path of a snapshot or a clone");
  if (request == requests::prepare) TRY_VOID(begin_capture(directory, op.xdata));
  const std::shared_ptr<Capture> capture =
      capture_ && capture_->directory() == directory ? capture_ : nullptr;
  if (request == requests::watch || request == requests::pause || request == requests::catch_up ||
      request == requests::resume) {
    if (!capture) return raise(Errno::noent, "the brick " + brick_->path() + " has restarted");
    if (request == requests::watch) TRY_VOID(capture->watch());
    if (request == requests::pause) TRY_VOID(capture->pause());
    if (request == requests::catch_up)
      TRY_VOID(capture->catch_up(op.xdata.get_text(capture::fields::changes).value_or("")));
    if (request == requests::resume) TRY_VOID(capture->resume());
  } else if (request == requests::abort) {
    if (capture) capture->abort();
  } else if (request != requests::prepare && request != requests::status) {
    return raise(Errno::inval, "unknown request \"" + request + '"');
  }
  return Ipc::Reply{.xdata = capture ? capture->status() : status_on_disk(directory)};
}

}  // namespace ashlar::posix
