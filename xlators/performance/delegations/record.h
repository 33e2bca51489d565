// A change that the client has acknowledged, and how it is sent to the bricks later.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <variant>

#include "core/xlator.h"
#include "protocol/delegation.h"

namespace ashlar::delegation {

struct Record {
  /// The caller, with the time stamp that the cache already shows.
  Call call;
  std::variant<Create, Mkdir, Symlink, Unlink, Rmdir, Setattr> op;
  Gfid object;

  // What a new file has received while its record was open.
  std::string data;
  FileTime written_at;
  Iatt attributes;
  std::uint32_t valid = 0;  ///< The setattr_valid bits of `attributes`.

  /// Of a mkdir: acquires the new directory while it runs `send`, which replays the record.
  std::function<void(Mkdir& op, const std::function<void()>& send)> acquire;

  const Loc& loc() const {
    return std::visit([](const auto& one) -> const Loc& { return one.loc; }, op);
  }
  std::string_view fop_name() const {
    return std::visit([](const auto& one) { return one.name; }, op);
  }
};

/// Sends the record's change to the child of `self`. It never removes or overwrites what another
/// client has put under the name. Suspends.
/// is_repeated  an earlier attempt may have taken effect, which then counts as success
Result<Void> replay(Xlator& self, const Record& record, bool is_repeated);

}  // namespace ashlar::delegation
