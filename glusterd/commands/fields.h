// Fields: type-checked access to the arguments of a request.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "glusterd/state/command_error.h"

namespace ashlar {
struct PeerAddress;
}

namespace ashlar::glusterd {

using Json = nlohmann::json;

class Fields {
 public:
  /// `object` must outlive this object.
  explicit Fields(const nlohmann::json& object, const PeerAddress* remote = nullptr)
      : object_(object), remote_(remote) {}

  /// The caller, unless it is root on a node. Only an operation with Access::read has one.
  const PeerAddress* remote_caller() const { return remote_; }

  /// errors  for each accessor: the field is missing or has another type; the message names it
  Outcome<std::string> text(const char* name) const;
  Outcome<std::int64_t> number(const char* name) const;
  Outcome<bool> boolean(const char* name) const;
  Outcome<std::vector<std::string>> texts(const char* name) const;
  /// A list of {"key":…, "value":…}.
  Outcome<std::vector<std::pair<std::string, std::string>>> pairs(const char* name) const;
  /// The object called `name`, or an empty one.
  Fields object(const char* name) const;
  /// All fields, unchecked.
  const nlohmann::json& all() const { return object_; }

 private:
  const nlohmann::json* find(const char* name) const;
  const nlohmann::json& object_;
  const PeerAddress* const remote_;
};

}  // namespace ashlar::glusterd
