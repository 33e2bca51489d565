// An ACQUIRE that is attached to a MKDIR, or to the first READDIR or READDIRP of a listing
// (docs/internals/delegations.md). The request has the keys of an ACQUIRE in its xdata, and the
// brick decides on the delegation before it carries out the fop.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "core/dict.h"
#include "core/gfid.h"
#include "protocol/compound_keys.h"
#include "protocol/delegation.h"

namespace ashlar::delegation::attached {

/// The keys of the ACQUIRE, and those of the LOOKUP without their prefix.
struct Request {
  Dict acquire, lookup;

  void add_to(Dict& xdata) const {
    xdata.merge(acquire);
    compound_keys::add(xdata, lookup_prefix, lookup);
  }
  /// Removes the request from `xdata`, and returns it.
  static std::optional<Request> take_from(Dict& xdata) {
    if (!xdata.contains(id_key)) return {};
    Request request{.acquire = {}, .lookup = compound_keys::extract(xdata, lookup_prefix)};
    Dict rest;
    for (const auto& [key, value] : xdata) {
      if (key == id_key || key == limit_key || key == write_key)
        request.acquire.set(key, value);
      else if (!key.text().starts_with(lookup_prefix))
        rest.set(key, value);
    }
    xdata = std::move(rest);
    return request;
  }
};

inline void add_lookup_reply(Dict& xdata, const Lookup::Reply& found) {
  xdata.set_iatt(stat_key, found.stat);
  compound_keys::add(xdata, lookup_prefix, found.xdata);
}

inline std::optional<Lookup::Reply> lookup_reply_in(const Dict& xdata) {
  const Iatt* stat = xdata.get_iatt(stat_key);
  if (!stat) return {};
  return Lookup::Reply{.stat = *stat, .xdata = compound_keys::extract(xdata, lookup_prefix)};
}

/// The cluster translators return one reply for many bricks, so protocol/client reports each
/// brick's decision to its parents. It uses a CacheInvalidation without an object, whose xdata is
/// the result of this function. That is empty if the reply has no decision.
inline Dict decision_in(const Dict& xdata) {
  Dict decision;
  for (const KeyName key : {granted_id_key, refused_id_key})
    if (const DictValue* id = xdata.find(key)) decision.set(key, *id);
  return decision;
}

}  // namespace ashlar::delegation::attached

// What a brick reports with a delegation, so that a client can hold it while the bricks of a set
// differ (docs/internals/delegations.md).
namespace ashlar::delegation {

struct GrantReport {
  /// A hash of the names and gfids that the delegation covers on this brick.
  std::uint64_t entries = 0;
  /// The objects that are dirty or blame a brick, and files with hard links while any object of the
  /// brick needs heal. They can include the directory.
  std::vector<Gfid> unsettled;
  /// The brick is unverified, or an object is unsettled for another reason than a change that the
  /// client itself has under way.
  bool needs_heal = false;

  void add_to(Dict& xdata) const {
    xdata.set_int(entries_key, static_cast<std::int64_t>(entries));
    if (needs_heal) xdata.set_int(needs_heal_key, 1);
    std::string bytes;
    for (const Gfid& gfid : unsettled) bytes.append(gfid.bytes.begin(), gfid.bytes.end());
    if (!bytes.empty()) xdata.set_bytes(unsettled_key, std::move(bytes));
  }
  /// A grant without a report shows that nothing needs heal.
  static std::optional<GrantReport> in(const Dict& xdata) {
    const std::optional<std::int64_t> hash = xdata.get_int(entries_key);
    if (!hash) return {};
    GrantReport report;
    report.entries = static_cast<std::uint64_t>(*hash);
    report.needs_heal = xdata.contains(needs_heal_key);
    constexpr std::size_t size = sizeof(Gfid::bytes);
    for (std::string_view rest = xdata.get_bytes(unsettled_key).value_or(""); rest.size() >= size;
         rest.remove_prefix(size))
      std::ranges::copy(rest.substr(0, size), report.unsettled.emplace_back().bytes.begin());
    return report;
  }
};

}  // namespace ashlar::delegation
