#include "rpc/transport/pending_connections.h"

namespace ashlar {

Newcomers::Stay::Stay(Newcomers& all, Transport& transport)
    : all_(all),
      transport_(transport),
      since_(all.lane_.now()),
      place_(all.stays_.insert(all.stays_.end(), this)) {}

Newcomers::Stay::~Stay() {
  if (place_ != all_.stays_.end()) all_.stays_.erase(place_);
}

Newcomers::StayPtr Newcomers::admit(Transport& transport) {
  while (stays_.size() >= limits_.count_max) end_first("others wait at the door");
  StayPtr stay(new Stay(*this, transport));
  arrived_.notify_all();
  return stay;
}

void Newcomers::end_first(std::string_view why) {
  Stay& first = *stays_.front();
  stays_.pop_front();
  first.place_ = stays_.end();
  log_.warning("disconnecting {}, which has not said what it wants: {}",
               first.transport_.peer().text, why);
  first.transport_.shut_down();
}

void Newcomers::watch() {
  for (;;) {
    if (stays_.empty()) {
      if (arrived_.wait() == Wake::canceled) return;
      continue;
    }
    const Nanos due = stays_.front()->since_ + limits_.patience;
    if (lane_.now() >= due) {
      end_first("its time is up");
    } else if (this_fiber::sleep_until(due) == Wake::canceled) {
      return;
    }
  }
}

}  // namespace ashlar
