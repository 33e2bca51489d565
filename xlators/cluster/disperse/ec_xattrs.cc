// Encodes, decodes and compares the trusted.ec xattrs.
#include "xlators/cluster/disperse/ec_xattrs.h"

#include "core/keys.h"
#include "protocol/encoding/big_endian.h"
#include "protocol/recovery/survivals.h"

namespace ashlar::disperse {
namespace {

constexpr std::string_view own_prefix = "trusted.ec.";

/// The big-endian number at offset `at`, or 0 if fewer than 8 bytes are left.
std::uint64_t number_at(std::string_view bytes, std::size_t at) {
  return bytes.size() < at + 8 ? 0 : from_big_endian(bytes.substr(at));
}

Counters read_counters(const Dict& xattrs, KeyName key) {
  const std::string_view bytes = xattrs.get_bytes(key).value_or("");
  // Before GlusterFS 3.6, one number stood for both counters.
  return {.data = number_at(bytes, 0), .metadata = number_at(bytes, bytes.size() == 8 ? 0 : 8)};
}

}  // namespace

std::string encode(std::uint64_t number) { return to_big_endian(number); }

std::string encode(const Counters& counters) {
  return encode(counters.data) + encode(counters.metadata);
}

EcXattrs EcXattrs::read(const Dict& xattrs) {
  return {.version = read_counters(xattrs, keys::version),
          .dirty = read_counters(xattrs, keys::dirty),
          .size = number_at(xattrs.get_bytes(keys::size).value_or(""), 0)};
}

void EcXattrs::request(Dict& xdata) {
  for (const KeyName key : {keys::version, keys::size, keys::dirty}) xdata.set_uint(key, 0);
}

cluster::ChildSet most_that_fit(cluster::ChildSet having, const std::vector<EcXattrs>& xattrs) {
  cluster::ChildSet up_to_date, versioned;
  for (const std::size_t child : having) {
    if (xattrs[child].is_healing()) continue;
    up_to_date.add(child);
    if (!xattrs[child].version.is_zero()) versioned.add(child);
  }
  const cluster::ChildSet candidates = versioned.empty() ? up_to_date : versioned;
  cluster::ChildSet best;
  for (const std::size_t child : candidates) {
    cluster::ChildSet alike;
    for (const std::size_t other : candidates)
      if (xattrs[other].fits(xattrs[child])) alike.add(other);
    if (alike.size() > best.size()) best = alike;
  }
  return best;
}

bool have_same_status(const Lookup::Reply& a, const Lookup::Reply& b) {
  const bool has_times =
      a.xdata.contains(ashlar::keys::mdata) && b.xdata.contains(ashlar::keys::mdata);
  return a.stat.mode == b.stat.mode && a.stat.uid == b.stat.uid && a.stat.gid == b.stat.gid &&
         (!has_times || (a.stat.mtime == b.stat.mtime && a.stat.ctime == b.stat.ctime));
}

cluster::ChildSet with_latest_times(const cluster::Answers<Lookup>& answers,
                                    cluster::ChildSet children) {
  FileTime latest;
  cluster::ChildSet best;
  for (const std::size_t child : children) {
    const Lookup::Reply& reply = **answers[child];
    if (!reply.xdata.contains(ashlar::keys::mdata)) continue;
    if (reply.stat.ctime > latest) best = {};
    latest = std::max(latest, reply.stat.ctime);
    if (reply.stat.ctime == latest) best.add(child);
  }
  return best.empty() ? children : best;
}

bool is_own_xattr(std::string_view name) { return name.starts_with(own_prefix); }

void drop_own_xattrs(Dict& dict) {
  std::vector<std::string> own;
  for (const auto& [key, value] : dict)
    if (is_own_xattr(key.text())) own.emplace_back(key.text());
  for (const std::string& name : own) dict.erase(name);
}

void drop_internal_keys(Dict& dict) {
  drop_own_xattrs(dict);
  for (const KeyName key : {ashlar::keys::content, ashlar::keys::inodelk_count,
                            ashlar::keys::link_count, recovery_keys::unverified_since,
                            recovery_keys::token, recovery_keys::survivals, keys::last_targets})
    dict.erase(key);
}

}  // namespace ashlar::disperse
