// One registry serves the process, because glfs_h_close names no instance and may follow glfs_fini.
#include "client/libgfapi/instance/held_objects.h"

#include <pthread.h>

#include <mutex>
#include <unordered_set>

namespace ashlar::gfapi {
namespace {

struct HeldObjects {
  std::mutex mutex;
  std::unordered_set<const glfs_object*> objects;
};

/// It is never destroyed, because a program may close handles while it exits.
HeldObjects& object_registry() {
  static HeldObjects* const the_registry = new HeldObjects;
  return *the_registry;
}

/// Runs before an instance registers its handlers, so a fork takes the mutex only after it has
/// paused the lanes, which also take it.
[[gnu::constructor]] void lock_registry_during_forks() {
  const auto unlock = [] { object_registry().mutex.unlock(); };
  ::pthread_atfork([] { object_registry().mutex.lock(); }, unlock, unlock);
}

}  // namespace

glfs_object* new_object(const glfs_object& object) {
  auto* copy = new glfs_object(object);
  const std::lock_guard lock(object_registry().mutex);
  object_registry().objects.insert(copy);
  return copy;
}

void delete_object(const glfs_object* object) {
  const std::lock_guard lock(object_registry().mutex);
  object_registry().objects.erase(object);
  delete object;
}

std::set<Gfid> held_objects(const glfs_t* fs) {
  std::set<Gfid> gfids;
  const std::lock_guard lock(object_registry().mutex);
  for (const glfs_object* object : object_registry().objects)
    if (object->fs == fs) gfids.insert(object->gfid);
  return gfids;
}

}  // namespace ashlar::gfapi
