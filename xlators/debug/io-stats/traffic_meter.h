// TrafficMeter: counts and times the requests of a brick's clients, whatever the options are.
#pragma once

#include <cstddef>
#include <map>
#include <memory>
#include <string>

#include "core/call.h"
#include "core/fops.h"
#include "core/reports/traffic.h"
#include "core/result.h"

namespace ashlar {

template <class F>
constexpr RequestKind request_kind_of() {
  if (AnyOf<F, Read>) return RequestKind::read;
  if (AnyOf<F, Write, Put>) return RequestKind::write;
  if (AnyOf<F, Fsync, Fsyncdir>) return RequestKind::sync;
  if (AnyOf<F, Inodelk, Finodelk, Entrylk, Fentrylk, Lk, Lease>) return RequestKind::lock;
  return RequestKind::metadata;
}

class TrafficMeter {
 public:
  /// `slot` is the translator's index in the slots of a Client.
  explicit TrafficMeter(std::size_t slot) : slot_(slot) {}

  /// Call this for a lookup, read or write. From then on, the sender counts as a client unless the
  /// call is internal. Other requests do not show that, because every connection makes some for
  /// itself. cost  an allocation for a client's first request
  void recognize(const Call& call);
  /// `call` must have a client. cost  a few increments
  void count(const Call& call, RequestKind kind, std::size_t bytes, Nanos start, Nanos end);
  /// Ignores errors that are ordinary answers, such as ENOENT.
  void count_error(Errno code);
  Traffic traffic(Nanos now) const;

 private:
  /// One client process, which may have several connections.
  struct Process {
    ClientCounts counts;
    Nanos last_request{0};
  };
  struct ProcessSlot final : Slot {
    std::shared_ptr<Process> process;
  };

  const std::size_t slot_;
  Traffic totals_;
  std::map<std::string, std::weak_ptr<Process>> processes_;
};

}  // namespace ashlar
