// An ACQUIRE that is attached to a MKDIR, or to the first READDIR or READDIRP of a listing
// (docs/internals/delegations.md). The request has the keys of an ACQUIRE in its xdata, and the
// brick decides on the delegation before it carries out the fop.
#pragma once

#include <optional>
#include <string_view>
#include <utility>

#include "protocol/compound_keys.h"
#include "protocol/delegation.h"

namespace ashlar::delegation::attached {

/// In the reply to a RENEW, with the value 1: the brick accepts an attached ACQUIRE.
inline constexpr KeyName accepted_key{"ashlar.delegation.accepts-attached"};
/// In the reply to the fop, with the id of the delegation. After a refusal, a MKDIR is carried out
/// all the same, and a listing is empty.
inline constexpr KeyName granted_id_key{"ashlar.delegation.granted-id"};
inline constexpr KeyName refused_id_key{"ashlar.delegation.refused-id"};

/// After a grant, the brick looks the listed directory up. This is a prefix for the keys of that
/// LOOKUP and of its reply.
inline constexpr std::string_view lookup_prefix = "ashlar.delegation.lookup.";
/// In the reply to the listing: the attributes that the LOOKUP has found.
inline constexpr KeyName stat_key{"ashlar.delegation.stat"};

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
