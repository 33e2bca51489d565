// Compares, raises and stores a brick's counts. See docs/internals/on-disk-format.md for the file.
#include "peer_counts.h"

#include <algorithm>
#include <mutex>
#include <sstream>

#include "core/runtime/invariant.h"
#include "core/runtime/reached.h"
#include "core/storage/files.h"
#include "protocol/recovery/record.h"
#include "protocol/recovery/requests.h"

namespace ashlar {
namespace {

constexpr std::size_t pairs_max = 1024, pair_name_bytes_max = 1024;
constexpr std::int64_t peer_count_max = std::int64_t{1} << 62;
/// Every node's self-heal daemon asks for renewals, and each renewal costs a flush.
constexpr Nanos renewal_interval_min = std::chrono::minutes(1);
/// After a change, the flushes are worth more: they reveal a snapshot that lacks it.
constexpr Nanos busy_renewal_interval_min = std::chrono::seconds(30);
constexpr Nanos step_interval_min = std::chrono::seconds(5);
/// A brick reserves this many counts with one write, and steps through them in memory.
constexpr std::int64_t counts_per_range = 1024;

bool is_peer_count(std::int64_t count) { return count >= 0 && count <= peer_count_max; }

bool is_pair_name(std::string_view name) {
  return !name.empty() && name.size() <= pair_name_bytes_max &&
         std::ranges::all_of(name, [](unsigned char c) { return c > ' '; });
}

}  // namespace

bool PeerCounts::Pair::needs_store() const {
  return wanted.own != stored.own ||
         wanted.seen / counts_per_range != stored.seen / counts_per_range;
}

void PeerCounts::load(const std::string& directory, bool has_served, const std::string& replicas) {
  path_ = directory + "/peer-counts";
  if (is_pair_name(replicas)) first_set_ = replicas;
  const Result<std::string> text = offload([&] { return read_file(path_); });
  if (text || text.error() != Errno::noent) {
    if (text && (text->empty() || decode(*text))) return;
    log_.warning("cannot read {}; the brick takes its counts from the other bricks", path_);
    pairs_.clear();
    predates_counts_ = false;
    return;
  }
  const std::string record = directory + '/' + RecoveryRecord::file_name;
  predates_counts_ = has_served || offload([&] { return ::access(record.c_str(), F_OK) == 0; });
  if (predates_counts_) return;
  // The creation of the record makes the file's name durable.
  const std::string first = encode({});
  if (const Errno made = offload([&] { return replace_file(path_, first, SyncPolicy::contents); });
      made != Errno::ok)
    log_.warning("cannot create {}: {}", path_, describe(made));
}

bool PeerCounts::decode(const std::string& text) {
  std::istringstream words(text);
  std::string word;
  if (!(words >> word >> predates_counts_) || word != "predates-counts") return false;
  while (words >> word && word != "end") {
    if (word == "first-set" && words >> first_set_) continue;
    Counts counts;
    if (!(words >> counts.own >> counts.seen) || !is_peer_count(counts.own) ||
        !is_peer_count(counts.seen))
      return false;
    pairs_[word].stored = pairs_[word].wanted = counts;
  }
  return word == "end";
}

std::string PeerCounts::encode(const std::map<std::string, Pair>& pairs) const {
  std::string text = fmt::format("predates-counts {:d}\n", predates_counts_);
  if (!first_set_.empty()) text += fmt::format("first-set {}\n", first_set_);
  for (const auto& [name, pair] : pairs)
    text += fmt::format("{} {} {}\n", name, pair.wanted.own, pair.wanted.seen);
  return text + "end\n";
}

bool PeerCounts::is_request(const Ipc& op) {
  return op.op == peer_counts::query_ipc || op.op == peer_counts::update_ipc ||
         op.op == Survivals::absence_ipc;
}

bool PeerCounts::is_handshake(const Ipc& op) {
  return !op.xdata.contains(peer_counts::step) && !op.xdata.contains(peer_counts::renew);
}

void PeerCounts::outdate() {
  for (auto& [name, pair] : pairs_) pair.is_outdated = true;
}

Result<PeerCounts::Answer> PeerCounts::answer(const Ipc& op) {
  if (path_.empty()) return fail(Errno::nosys);
  const std::string name(op.xdata.get_text(peer_counts::pair).value_or(""));
  const Counts of_peer{.own = op.xdata.get_int(peer_counts::own).value_or(0),
                       .seen = op.xdata.get_int(peer_counts::seen).value_or(0)};
  if (!is_pair_name(name) || name == "end" || name == "first-set" || !is_peer_count(of_peer.own) ||
      !is_peer_count(of_peer.seen))
    return fail(Errno::inval, {}, "the request has no valid pair of bricks or counts");
  if (std::max(pairs_.size(), absent_.size()) >= pairs_max && !pairs_.contains(name))
    return fail(Errno::inval, {}, path_ + " has too many peers; stop the brick and empty the file");
  if (op.op == Survivals::absence_ipc)
    return Answer{.reply = {}, .is_new_absence = absent_.insert(name).second};
  absent_.erase(name);
  Occasion occasion = Occasion::handshake;
  if (op.xdata.contains(peer_counts::step)) occasion = Occasion::step;
  if (op.xdata.contains(peer_counts::renew)) occasion = Occasion::renewal;
  if (op.op == peer_counts::update_ipc) update(name, pairs_[name], of_peer, occasion);
  const Pair pair = pairs_.contains(name) ? pairs_.at(name) : Pair{};
  Ipc::Reply reply;
  if (const auto own = own_count(name, pair)) reply.xdata.set_int(peer_counts::own, *own);
  reply.xdata.set_int(peer_counts::seen, pair.wanted.seen);
  if (is_raise_due(pair, occasion) || is_step_due(pair, occasion) || pair.needs_store())
    reply.xdata.set_int(peer_counts::is_due, 1);
  return Answer{.reply = std::move(reply)};
}

/// Whether the peer may have seen the counts of a brick that this one has replaced.
bool PeerCounts::may_inherit_count(std::string_view name) const {
  if (predates_counts_) return false;
  // A disk with the counts of another brick of the volume is that brick's, or a copy of it.
  const std::string_view brick = name.substr(0, name.rfind('/') + 1);
  const std::string_view volume = name.substr(0, name.find('/') + 1);
  for (const auto& [other, pair] : pairs_)
    if (pair.stored.own != 0 && other.starts_with(volume) && !other.starts_with(brick))
      return false;
  const std::string_view peer = name.substr(brick.size());
  return first_set_.empty() || fmt::format(",{},", first_set_).contains(fmt::format(",{},", peer));
}

std::optional<std::int64_t> PeerCounts::own_count(std::string_view name, const Pair& pair) const {
  if (pair.has_shown_revert || (pair.stored.own == 0 && may_inherit_count(name)))
    return std::nullopt;
  return pair.stored.own - pair.steps_left;
}

bool PeerCounts::is_raise_due(const Pair& pair, Occasion occasion) const {
  if (!pair.raised_at || pair.is_outdated) return true;
  if (occasion == Occasion::step && changed_at_ >= *pair.raised_at)
    return lane_.now() - *pair.raised_at >= busy_renewal_interval_min;
  const bool is_wanted =
      occasion == Occasion::renewal || (occasion == Occasion::step && pair.steps_left == 0);
  return is_wanted && lane_.now() - *pair.raised_at >= renewal_interval_min;
}

bool PeerCounts::is_step_due(const Pair& pair, Occasion occasion) const {
  return occasion == Occasion::step && pair.steps_left > 0 && !pair.has_shown_revert &&
         lane_.now() - pair.stepped_at >= step_interval_min;
}

void PeerCounts::update(const std::string& name, Pair& pair, Counts of_peer, Occasion occasion) {
  pair.wanted.seen = std::max(pair.wanted.seen, of_peer.own);
  if (const auto own = own_count(name, pair); own && *own < of_peer.seen) {
    reached("recovery: a brick has gone back in time");
    log_.warning(
        "the brick has gone back in time, as after a restore from a snapshot or a backup: its "
        "count for {} is {}, but that peer has seen {}; self-heal now compares all its files with "
        "the other bricks",
        name, *own, of_peer.seen);
    pair.has_shown_revert = pair.is_revert_unrecorded = true;
    pair.raised_at.reset();
    pair.is_revert_unrecorded = on_reverted_() != Errno::ok;
  }
  // Until the unverified state is on the disk, the low count is the only evidence for a restart.
  if (!pair.is_revert_unrecorded && is_raise_due(pair, occasion)) {
    const std::int64_t range = std::max(pair.wanted.own, of_peer.seen) / counts_per_range + 1;
    pair.wanted.own = (range + 1) * counts_per_range - 1;
    pair.raised_at = pair.stepped_at = lane_.now();
    pair.is_outdated = false;
  } else if (is_step_due(pair, occasion)) {
    --pair.steps_left;
    pair.stepped_at = lane_.now();
  }
  if (pair.needs_store()) store();
}

/// One write serves all requests that have waited for the previous one.
void PeerCounts::store() {
  const std::scoped_lock turn(storing_);
  const std::map<std::string, Pair> written = pairs_;
  const std::string text = encode(written);
  bool has_changed = false;
  for (const auto& [name, pair] : written) {
    invariant(pair.wanted.own >= pair.stored.own, "a brick's count for a peer never falls");
    has_changed |= pair.needs_store();
  }
  if (!has_changed) return;
  const Errno stored =
      offload([&] { return replace_file(path_, text, SyncPolicy::contents_and_name); });
  if (!std::exchange(has_store_failed_, stored != Errno::ok) && has_store_failed_)
    log_.warning("cannot write {}: {}; until a retry succeeds, a restored brick may go unnoticed",
                 path_, describe(stored));
  if (has_store_failed_) return;
  for (const auto& [name, pair] : written) {
    Pair& current = pairs_.at(name);
    if (pair.has_shown_revert && pair.raised_at) current.has_shown_revert = false;
    if (current.stored.own != pair.wanted.own) current.steps_left = counts_per_range - 1;
    current.stored = pair.wanted;
  }
}

}  // namespace ashlar
