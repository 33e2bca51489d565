// Records which clients have recently accessed which objects.
#pragma once

#include <boost/intrusive/list.hpp>
#include <functional>
#include <memory>
#include <vector>

#include "core/inode.h"

namespace ashlar {

class WatchRegistry;
class WatchedObject;

namespace detail {
struct ByAge;
struct ByClient;
template <class Tag>
using WatchHook =
    boost::intrusive::list_base_hook<boost::intrusive::tag<Tag>,
                                     boost::intrusive::link_mode<boost::intrusive::auto_unlink>>;
}  // namespace detail

/// One client's interest in one object.
struct Watch : detail::WatchHook<detail::ByAge>, detail::WatchHook<detail::ByClient> {
  Watch(WatchedObject& object_, ClientPtr client_) : object(object_), client(std::move(client_)) {}
  /// Unlinks the watch first, because releasing the client may destroy one of the lists.
  ~Watch() {
    detail::WatchHook<detail::ByAge>::unlink();
    detail::WatchHook<detail::ByClient>::unlink();
  }
  WatchedObject& object;
  ClientPtr client;
  Nanos last_access{0};  ///< Lane time.
};

template <class Tag>
using WatchList = boost::intrusive::list<Watch, boost::intrusive::base_hook<detail::WatchHook<Tag>>,
                                         boost::intrusive::constant_time_size<false>>;

/// The state that this translator keeps with an inode: its watches and its last changes. Changes
/// are numbered in one sequence for all objects.
class WatchedObject final : public Slot {
 public:
  WatchedObject(WatchRegistry& registry, const Gfid& gfid) : registry_(registry), gfid_(gfid) {}
  ~WatchedObject() override;

  const Gfid& gfid() const { return gfid_; }
  void record_change(const Client* by, std::uint64_t number);
  /// The last change that was not made by this client; 0: none is known.
  std::uint64_t last_change_by_other(const Client* client) const {
    return changed_by_ == client ? changed_before_ : changed_;
  }

 private:
  friend class WatchRegistry;
  WatchRegistry& registry_;
  const Gfid gfid_;
  std::vector<std::unique_ptr<Watch>> watches_;  ///< One for each client.
  std::uint64_t changed_ = 0;                    ///< The last change.
  std::uint64_t changed_before_ = 0;    ///< The last one by another client than changed_by_.
  const Client* changed_by_ = nullptr;  ///< To be compared only: it may be gone.
};

/// All watches of the brick. Beyond `max` watches, the oldest is dropped. `lost` is called for each
/// watch that is dropped while its client may still rely on it, and must not suspend.
class WatchRegistry {
 public:
  static constexpr std::size_t watches_max = 1 << 18;

  using Lost = std::function<void(const Watch&)>;
  /// `slot`  the place of the owner in Slots
  WatchRegistry(std::size_t slot, Lost lost, std::size_t max = watches_max)
      : slot_(slot), max_(max), lost_(std::move(lost)) {}

  WatchedObject& object_of(Inode& inode);
  /// Adds or renews the client's watch. cost  linear in the clients of the object
  void renew(WatchedObject& object, const ClientPtr& client, Nanos now);
  /// Calls `notify(const ClientPtr&)` for each client but `cause` that has seen it since `oldest`.
  template <class Notify>
  void for_others(const WatchedObject& object, const Client* cause, Nanos oldest,
                  Notify notify) const {
    for (const auto& watch : object.watches_)
      if (watch->client.get() != cause && watch->last_access >= oldest) notify(watch->client);
  }
  /// Drops the watches that were not renewed since `oldest`, without calling `lost`.
  void reap(Nanos oldest);
  void drop_client(Client& client);
  std::size_t size() const { return count_; }

 private:
  friend class WatchedObject;
  void drop(Watch& watch);
  void forgotten(WatchedObject& object);

  const std::size_t slot_;
  const std::size_t max_;
  const Lost lost_;
  WatchList<detail::ByAge> by_age_;  ///< The least recently renewed first.
  std::size_t count_ = 0;
};

}  // namespace ashlar
