#pragma once

#include "client/libgfapi/instance/instance.h"
#include "client/libgfapi/calls/object.h"

namespace ashlar::gfapi {

/// For functions that take a handle: `body(Request&, const Iatt&)`, whose attributes are gfid and type alone.
/// errors  inval: none was given · noent: the object is gone · the body's
template <class F>
std::invoke_result_t<F&, Request&, const Iatt&> serve_object(glfs_t* fs, const glfs_object* object,
                                                             F&& body) {
  if (!fs || !object) return fail(Errno::inval);
  return fs->serve_name([&](Request& request) {
    return body(request, Iatt{.gfid = object->gfid, .mode = object->type});
  });
}

}  // namespace ashlar::gfapi
