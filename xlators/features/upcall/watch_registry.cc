// Adds, renews and expires the watches of clients on objects.
#include "watch_registry.h"

#include <algorithm>

namespace ashlar {
namespace {

/// The state that this translator keeps with a client: all its watches.
struct ClientWatches final : Slot {
  WatchList<detail::ByClient> watches;
};

}  // namespace

WatchedObject::~WatchedObject() { registry_.forgotten(*this); }

void WatchedObject::record_change(const Client* by, std::uint64_t number) {
  if (changed_by_ != by) changed_before_ = changed_;
  changed_by_ = by;
  changed_ = number;
}

WatchedObject& WatchRegistry::object_of(Inode& inode) {
  if (auto* object = inode.slots().get<WatchedObject>(slot_)) return *object;
  return inode.slots().put(slot_, std::make_unique<WatchedObject>(*this, inode.gfid()));
}

void WatchRegistry::renew(WatchedObject& object, const ClientPtr& client, Nanos now) {
  auto found = std::ranges::find(object.watches_, client.get(),
                                 [](const auto& watch) { return watch->client.get(); });
  Watch* watch = nullptr;
  if (found != object.watches_.end()) {
    watch = found->get();
    by_age_.erase(by_age_.iterator_to(*watch));
  } else {
    watch = object.watches_.emplace_back(std::make_unique<Watch>(object, client)).get();
    client->slots().get_or_make<ClientWatches>(slot_).watches.push_back(*watch);
    ++count_;
  }
  watch->last_access = now;
  by_age_.push_back(*watch);
  if (count_ <= max_) return;
  lost_(by_age_.front());
  drop(by_age_.front());
}

void WatchRegistry::drop(Watch& watch) {
  auto& watches = watch.object.watches_;
  auto place = std::ranges::find(watches, &watch, &std::unique_ptr<Watch>::get);
  std::swap(*place, watches.back());
  watches.pop_back();
  --count_;
}

void WatchRegistry::reap(Nanos oldest) {
  while (!by_age_.empty() && by_age_.front().last_access < oldest) drop(by_age_.front());
}

void WatchRegistry::drop_client(Client& client) {
  auto* own = client.slots().get<ClientWatches>(slot_);
  while (own && !own->watches.empty()) drop(own->watches.front());
}

void WatchRegistry::forgotten(WatchedObject& object) {
  for (const auto& watch : object.watches_) lost_(*watch);
  count_ -= object.watches_.size();
}

}  // namespace ashlar
