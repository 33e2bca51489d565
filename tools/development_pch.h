// The precompiled header of the development build. Sources still include what they use.
//
// clang reads only those parts of a precompiled header that a source needs, so one large header
// serves the product and the tests. It also stores the templates that the header instantiates.
#include <fmt/ranges.h>

#include <chrono>
#include <filesystem>
#include <fstream>
#include <functional>
#include <nlohmann/json.hpp>
#include <ranges>
#include <sstream>

#include "core/pch/common.h"
#include "core/runtime/real_lane.h"
#include "core/runtime/sim_lane.h"
#include "core/storage/brick_xattrs.h"
#include "core/storage/files.h"
#include "core/text/name_text.h"
#include "core/text/text_parts.h"
#include "core/text/units.h"
#include "protocol/bitrot.h"
#include "protocol/cluster/lock_guard.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/compound/atomic_put.h"
#include "protocol/delegation.h"
#include "protocol/disperse/write_ranges.h"
#include "protocol/encoding/fields.h"
#include "protocol/fops/effects.h"
#include "protocol/fops/file_client.h"
#include "protocol/fops/gone.h"
#include "protocol/keys.h"
#include "protocol/local_file.h"
#include "protocol/names/internal_xattrs.h"
#include "protocol/names/name_votes.h"
#include "protocol/names/reserved_names.h"
#include "protocol/recovery/requests.h"
#include "protocol/recovery/survivals.h"
#include "protocol/recovery/write_epochs.h"
#include "protocol/recycle.h"
#include "rpc/client.h"
#include "rpc/codec/messages.h"

#if __has_include(<gtest/gtest.h>)
#include <gtest/gtest.h>
#endif

// The functions below are never called. They use the templates that most units need.
namespace ashlar::precompiled {

template <class T>
void use_value(T& value) {
  T copy = value;
  copy = value;
  value = T(std::move(copy));
}

template <class... Ts>
void use_wrappers(Ts&... values) {
  const auto use = []<class T>(T& value) {
    std::optional<T> optional = value;
    use_value(optional = std::nullopt);
    Result<T> result = value;
    use_value(result = fail(Errno::inval));
    value = result.value_or(optional.value_or(*Result<T>(std::move(value))));
    std::vector<T> vector = {value};
    vector.push_back(value);
    vector.push_back(std::move(value));
    vector.insert(vector.end(), vector.begin(), vector.end());
    vector.erase(vector.begin());
    vector.resize(vector.size());
    vector.reserve(std::span<const T>(vector).size());
    use_value(vector);
    vector = *Result<std::vector<T>>(std::move(vector));
  };
  (use(values), ...);
}

template <class... Ts>
void use_keys(Ts&... keys) {
  const auto use = []<class T>(T& key) {
    std::set<T> set = {key};
    set.insert(key);
    set.insert(T(key));
    set.erase(key);
    std::vector<T> vector(set.begin(), set.end());
    std::ranges::sort(vector);
    if (set.contains(key) && std::ranges::count(vector, key) && std::ranges::contains(vector, key))
      use_value(set);
    std::map<T, std::string> map = {{key, ""}};
    map[key] = map[T(key)] = map.at(key);
    map.erase(map.find(key));
    use_value(map);
  };
  (use(keys), ...);
}

template <class... Ts>
void use_formats(Ts&... values) {
  std::string text;
  ((text = fmt::format("{}", values) + fmt::format("{}", std::as_const(values)) +
           fmt::format("{}", Ts(values))),
   ...);
}

template <class... Ts>
void use_json(nlohmann::json& json, Ts&... values) {
  ((json = {{"key", values}, {"key", std::as_const(values)}, {"key", Ts(values)}}), ...);
  ((json["key"] = values, json.push_back(values), values = json.value("key", values)), ...);
  ((values = json.at("key").get<Ts>()), ...);
  for (const auto& [key, value] : json.items())
    if (json.contains("key") && value == json[key]) json = nlohmann::json::parse(value.dump());
}

inline void use_all(std::string text, std::string_view view, bool flag, int number,
                    std::uint32_t word, std::int64_t offset, std::uint64_t size, Gfid gfid, Loc loc,
                    Iatt iatt, Dict dict, nlohmann::json json, std::vector<std::string> texts) {
  use_wrappers(text, view, number, word, offset, size, gfid, loc, iatt, json);
  use_keys(text, size, gfid);
  use_formats(text, view, number, word, offset, size);
  use_json(json, text, flag, number, word, offset, size, texts);
  use_value(dict);
  Result<bool> answer = flag;
  use_value(answer = fail(Errno::inval));
  Result<Void> result = Void{};
  use_value(result = fail(Errno::inval));
#define ASHLAR_USE_FOP(F)                               \
  [](F& op, F::Reply& reply) {                          \
    op = F(op);                                         \
    Result<F::Reply> moved = std::move(reply);          \
    moved = Result<F::Reply>(fail(moved.error().code)); \
    reply = *Result<F::Reply>(std::move(moved));        \
  },
  [](auto...) {}(ASHLAR_EACH_FOP(ASHLAR_USE_FOP) 0);
#undef ASHLAR_USE_FOP
}

}  // namespace ashlar::precompiled
