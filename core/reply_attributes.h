// Generic access to the attributes in the reply of any fop.
#pragma once

#include <type_traits>

#include "core/fops.h"
#include "core/keys.h"

namespace ashlar {

/// Returns the attributes of the fop's inode after the fop, or null if the reply has none. For
/// changes of xattrs they are in the xdata. The reply owns them.
template <class Reply>
auto attributes_in(Reply& reply) {
  using Told = std::conditional_t<std::is_const_v<Reply>, const Iatt, Iatt>;
  if constexpr (requires { reply.poststat; })
    return static_cast<Told*>(&reply.poststat);
  else if constexpr (requires { reply.stat; })
    return static_cast<Told*>(&reply.stat);
  else
    return const_cast<Told*>(reply.xdata.get_iatt(keys::iatt_in_xattr));
}

/// Copies the file's size and block count from `other` into all attributes of `reply`.
template <class Reply>
void take_sizes(Reply& reply, const Reply& other) {
  const auto take = [](Iatt& told, const Iatt& right) {
    told.size = right.size;
    told.blocks = right.blocks;
  };
  if constexpr (requires { reply.prestat; }) take(reply.prestat, other.prestat);
  Iatt* told = attributes_in(reply);
  const Iatt* right = attributes_in(other);
  if (told && right) take(*told, *right);
}

}  // namespace ashlar
