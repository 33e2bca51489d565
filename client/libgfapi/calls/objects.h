// Runs a call that takes a handle.
#pragma once

#include "client/libgfapi/calls/object.h"
#include "client/libgfapi/instance/instance.h"

namespace ashlar::gfapi {

/// Runs `body(Request&, const Iatt&)`. Only the gfid and the type of the attributes are set.
/// errors  inval: a null argument · noent: the object no longer exists · those of `body`
template <class F>
std::invoke_result_t<F&, Request&, const Iatt&> serve_object(glfs_t* fs, const glfs_object* object,
                                                             F&& body) {
  if (!fs || !object) return fail(Errno::inval);
  return fs->serve_name([&](Request& request) {
    return body(request, Iatt{.gfid = object->gfid, .mode = object->type});
  });
}

}  // namespace ashlar::gfapi
