// A change that the client has acknowledged, and how it is sent to the bricks later.
#pragma once

#include <concepts>
#include <cstdint>
#include <functional>
#include <string>
#include <variant>

#include "core/xlator.h"
#include "protocol/delegation.h"

namespace ashlar::delegation {

class Leases;

struct Record {
  /// The caller, with the time stamp that the cache already shows.
  Call call;
  std::variant<Create, Mkdir, Symlink, Unlink, Rmdir, Rename, Setattr> op;
  Gfid object;
  Gfid replaced;    ///< Of a rename: the file that loses the new name, or null.
  Iatt before;      ///< The object's attributes before a setattr, or at its creation.
  Iatt attributes;  ///< The object's, after a write, a setattr or a rename.
  Nanos logged_at{0};

  // What a new file has received while its record was open.
  std::string data;
  FileTime written_at;
  std::uint32_t valid = 0;  ///< The setattr_valid bits of `attributes`.

  /// Of a mkdir: acquires the new directory while it runs `send`, which replays the record.
  std::function<void(Mkdir& op, const std::function<void()>& send)> acquire;

  /// Makes the record of a new file give the result of its rename within the directory at `time`.
  /// stat  the file's attributes after the rename
  void rename_new_file(const Iatt& stat, const std::string& name, FileTime time);
  /// Of a rename, the old name.
  const Loc& loc() const {
    const auto loc_of = []<class F>(const F& one) -> const Loc& {
      if constexpr (std::same_as<F, Rename>)
        return one.from;
      else
        return one.loc;
    };
    return std::visit(loc_of, op);
  }
  std::string_view fop_name() const {
    return std::visit([](const auto& one) { return one.name; }, op);
  }
};

struct Attempt {
  Leases& leases;            ///< Those of the graph that sends the record.
  bool is_repeated = false;  ///< An earlier attempt may have taken effect.
  bool is_late = false;      ///< The delegation may have ended.
};

/// Sends the record's change to the child of `self`. It never removes or overwrites what another
/// client has stored. Suspends.
/// errors  notconn: a late attempt may succeed · stale: another client has changed the object ·
///         those of the child
Result<Void> replay(Xlator& self, const Record& record, const Attempt& attempt);

}  // namespace ashlar::delegation
