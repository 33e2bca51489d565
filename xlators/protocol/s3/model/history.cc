// Derives the IDs and the order of versions. An entry has the name ORDER-SINCE, ORDER-marker or
// ORDER-null.
#include "xlators/protocol/s3/model/history.h"

#include <fmt/core.h>

#include <algorithm>
#include <set>
#include <tuple>

#include "xlators/protocol/s3/text/encoding.h"

namespace ashlar::s3 {
namespace {

/// In the year 2255. It leaves room to count on from any order.
constexpr std::int64_t order_max_ns = 9'000'000'000 * second_ns;

std::optional<std::int64_t> parse_order(std::string_view text) {
  const std::optional<std::int64_t> order_ns = parse_signed(text);
  if (!order_ns || *order_ns < 0 || *order_ns > order_max_ns) return {};
  return order_ns;
}

}  // namespace

std::int64_t to_nanoseconds(FileTime time) {
  if (time.sec < 0) return 0;
  return std::min(time.sec, order_max_ns / second_ns - 2) * second_ns + time.nsec % second_ns;
}

std::string digest_id(const Gfid& gfid, std::uint64_t size, FileTime mtime) {
  return to_hex(digest_of(Algorithm::md5, fmt::format("version {} {} {}.{:09}", gfid.text(), size,
                                                      mtime.sec, mtime.nsec)));
}

bool is_digest_id(std::string_view text) { return text.size() == 32 && from_hex(text); }

std::string current_version_id(const Iatt& stat, std::optional<std::string_view> xattr) {
  if (!stat.is_regular()) return std::string(null_id);
  const Version version = Version::of_file(stat, xattr);
  return version.may_be_null ? std::string(null_id) : version.digest;
}

Version Version::of_file(const Iatt& stat, std::optional<std::string_view> xattr) {
  std::optional<ObjectMetadata> stored = xattr ? ObjectMetadata::decode(*xattr) : std::nullopt;
  const bool is_valid = stored && stored->describes(stat);
  if (!is_valid) stored = ObjectMetadata::derived(stat);
  return {.may_be_null = is_valid && !stored->is_versioned,
          .digest = digest_id(stat.gfid, stat.size, stat.mtime),
          .stat = stat,
          .metadata = {.size = stat.size,
                       .mtime = stat.mtime,
                       .etag = std::move(stored->etag),
                       .checksum = std::move(stored->checksum)}};
}

std::optional<Version> Version::of_entry(std::string_view name, const Iatt& stat,
                                         std::optional<std::string_view> xattr) {
  const std::vector<std::string_view> words = split(name, '-');
  const std::optional<std::int64_t> order_ns = parse_order(words.front());
  if (words.size() != 2 || !order_ns || !stat.is_regular()) return {};
  const std::optional<std::int64_t> since_ns = parse_order(words.back());
  const bool is_null = words.back() == null_id;
  if (since_ns ? *since_ns <= *order_ns : !is_null && words.back() != "marker") return {};
  Version version = since_ns ? of_file(stat, xattr) : marker(*order_ns, is_null);
  version.name = name;
  version.order_ns = *order_ns;
  version.since_ns = since_ns.value_or(0);
  version.stat = stat;
  return version;
}

Version Version::marker(std::int64_t order_ns, bool is_null) {
  return {.name = fmt::format("{}-{}", order_ns, is_null ? null_id : "marker"),
          .order_ns = order_ns,
          .is_marker = true,
          .may_be_null = is_null,
          .digest = to_hex(digest_of(Algorithm::md5, fmt::format("marker {}", order_ns))),
          .metadata = {
              .mtime = {order_ns / second_ns, static_cast<std::uint32_t>(order_ns % second_ns)}}};
}

Version Version::retired(std::int64_t now_ns) const {
  Version entry = *this;
  entry.since_ns = std::max(now_ns, order_ns + 1);
  entry.name = fmt::format("{}-{}", order_ns, entry.since_ns);
  return entry;
}

History::History(std::optional<Version> current, std::deque<Version> entries, std::int64_t now_ns)
    : now_ns_(now_ns) {
  std::ranges::sort(entries, [](const Version& a, const Version& b) {
    return std::tie(a.order_ns, a.since_ns, a.name) > std::tie(b.order_ns, b.since_ns, b.name);
  });
  std::set<Gfid> files;
  if (current) files.insert(current->stat.gfid);
  // A listing can return a name twice while its file migrates.
  for (std::string previous; !entries.empty(); entries.pop_front()) {
    Version& entry = entries.front();
    if (std::exchange(previous, entry.name) == entry.name) continue;
    if (entry.is_marker || files.insert(entry.stat.gfid).second)
      versions_.push_back(std::move(entry));
    else
      surplus_.push_back(std::move(entry.name));
  }
  put_latest(std::move(current));
}

const Version* History::current() const {
  return !versions_.empty() && versions_.front().is_current() ? &versions_.front() : nullptr;
}

const Version* History::find(std::string_view id) const {
  const auto found = id == null_id ? std::ranges::find(versions_, true, &Version::may_be_null)
                                   : std::ranges::find(versions_, id, &Version::digest);
  return found == versions_.end() ? nullptr : &*found;
}

std::string_view History::id_of(const Version& version) const {
  return version.may_be_null && find(null_id) == &version ? null_id
                                                          : std::string_view(version.digest);
}

std::optional<Version> History::take_latest() {
  if (versions_.empty() || !versions_.front().name.empty()) return {};
  Version latest = std::move(versions_.front());
  versions_.pop_front();
  if (latest.is_marker) return {};
  return latest;
}

void History::put_latest(std::optional<Version> current) {
  if (current) {
    const std::int64_t mtime_ns = std::min(to_nanoseconds(current->stat.mtime), now_ns_);
    current->order_ns = std::max(mtime_ns, highest_order_ns() + 1);
    versions_.push_front(*std::move(current));
  } else if (!versions_.empty() && !versions_.front().is_marker) {
    versions_.push_front(Version::marker(versions_.front().since_ns, false));
    versions_.front().name.clear();
  }
}

void History::set_current(std::optional<Version> current) {
  take_latest();
  put_latest(std::move(current));
}

void History::add_entry(Version entry) {
  std::optional<Version> current = take_latest();
  versions_.push_front(std::move(entry));
  put_latest(std::move(current));
}

void History::remove_entry(std::string_view name) {
  std::optional<Version> current = take_latest();
  // Lifecycle rules remove the oldest entry, and clients mostly the newest ones.
  if (!versions_.empty() && versions_.back().name == name)
    versions_.pop_back();
  else if (const auto found = std::ranges::find(versions_, name, &Version::name);
           found != versions_.end())
    versions_.erase(found);
  put_latest(std::move(current));
}

}  // namespace ashlar::s3
