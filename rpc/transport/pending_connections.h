#pragma once

#include <list>
#include <memory>

#include "core/log.h"
#include "core/sync.h"
#include "rpc/transport/transport.h"

namespace ashlar {

/// Connections whose peers have not said yet what they want, or who they are. There is room for a number of them, for some
/// time: whoever only holds connections open, or sends a byte a minute, keeps nobody else out.
class Newcomers {
 public:
  /// count_max  one more ends the one that has been here longest
  /// patience   for each
  struct Limits {
    std::size_t count_max = 512;
    Nanos patience = std::chrono::seconds(20);
  };

  /// One of them, until this is destroyed.
  class Stay {
   public:
    ~Stay();
    Stay(const Stay&) = delete;
    Stay& operator=(const Stay&) = delete;

   private:
    friend class Newcomers;
    Stay(Newcomers& all, Transport& transport);

    Newcomers& all_;
    Transport& transport_;
    const Nanos since_;
    std::list<Stay*>::iterator place_;  // the end of the list once it was ended
  };
  using StayPtr = std::unique_ptr<Stay>;

  /// `lane` outlives it, and it all stays. `name`: for the log.
  Newcomers(Lane& lane, const std::string& name, Limits limits)
      : lane_(lane), log_(name), limits_(limits) {}

  /// `transport` outlives the stay, or nothing suspends between their ends. Does not suspend.
  StayPtr admit(Transport& transport);
  /// Ends those whose time is up. Suspends until the fiber is asked to end.
  void watch();
  std::size_t count() const { return stays_.size(); }

 private:
  void end_first(std::string_view why);

  Lane& lane_;
  const Log log_;
  const Limits limits_;
  std::list<Stay*> stays_;  // in the order of their arrival
  Condition arrived_;
};

}  // namespace ashlar
