// Controller: CSI's controller service, which creates, expands, copies and deletes claims. Every
// call blocks until its deadline at most, and any thread may make it. See docs/internals/csi.md.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "csi/capability.h"
#include "csi/operations.h"

namespace ashlar::csi {

class ConfigFile;

using Parameters = std::map<std::string, std::string>;

/// Zero means that a bound is not given.
struct SizeRange {
  std::int64_t required_bytes = 0, limit_bytes = 0;
};

struct ClaimRequest {
  std::string name;
  SizeRange size;
  std::vector<Capability> capabilities;
  Parameters parameters, mutable_parameters;
  bool has_source = false;
  std::string source_claim, source_snapshot;
};

/// A claim or a snapshot.
struct Description {
  std::string id;
  std::int64_t bytes = 0;
  std::int64_t created_s = 0;  ///< Only for a snapshot.
  bool is_ready = true;
};

class Controller {
 public:
  /// Starts the background work for each configured volume. Both objects must live until the
  /// process ends.
  explicit Controller(ConfigFile& config);
  ~Controller();

  Outcome<Description> create_claim(const ClaimRequest& request, Deadline deadline);
  Outcome<Description> expand_claim(const std::string& id, SizeRange size, Deadline deadline);
  Outcome<Void> delete_claim(const std::string& id, Deadline deadline);
  /// Returns why a capability is not supported, or an empty string if all are.
  Outcome<std::string> validate(const std::string& id, const std::vector<Capability>& capabilities,
                                Deadline deadline);
  Outcome<Description> create_snapshot(const std::string& name, const std::string& claim,
                                       const Parameters& parameters, Deadline deadline);
  Outcome<Void> delete_snapshot(const std::string& id, Deadline deadline);

 private:
  class Parts;
  const std::unique_ptr<Parts> parts_;
};

}  // namespace ashlar::csi
