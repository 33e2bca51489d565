// The handles that the program owns, and whose objects it may therefore have cached. Any thread.
#pragma once

#include <set>

#include "client/libgfapi/calls/object.h"

namespace ashlar::gfapi {

glfs_object* new_object(const glfs_object& object);
void delete_object(const glfs_object* object);
std::set<Gfid> held_objects(const glfs_t* fs);

}  // namespace ashlar::gfapi
