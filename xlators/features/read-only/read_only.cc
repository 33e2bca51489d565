// features/read-only: refuses every change of the volume by its users.
//
// Place     brick graph; client graph of a snapshot volume. One child.
// Promise   with option read-only on, fops of ordinary callers that would change anything fail
//           with rofs; the pool's heal and rebalance pass. An (f)xattrop that adds zero only
//           reads, and passes because replicate's reads need it.
#include <fcntl.h>
#include <unistd.h>

#include "core/xlator.h"
#include "protocol/brick/protections.h"
#include "protocol/caller_flags.h"
#include "protocol/fops/effects.h"

namespace ashlar {
namespace {

bool opens_for_change(std::int32_t flags) {
  return (flags & O_ACCMODE) != O_RDONLY || (flags & (O_TRUNC | O_CREAT | O_APPEND)) != 0;
}

}  // namespace

class ReadOnly final : public EveryFopXlator<ReadOnly> {
 public:
  struct Options {
    bool read_only = false;
    static constexpr auto keys =
        std::tuple{key("read-only", &Options::read_only, "Refuse all modifications")};
  };
  ReadOnly(Setup setup, Options options)
      : EveryFopXlator<ReadOnly>(std::move(setup)), options_(options) {}

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    // With this pid a client prepares the recycle bin for a user's deletion.
    const bool is_for_user = !is_exempt_from_protections<F>(call) || call.pid == pids::trash;
    if (options_.read_only && is_for_user && modifies(call, op)) return raise(Errno::rofs);
    return next(call, op);
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

 private:
  template <class F>
  static bool modifies(const Call& call, const F& op) {
    // A client that reconnects reopens its files as housekeeping, to read them and keep their
    // locks.
    if constexpr (std::same_as<F, Open>)
      return opens_for_change(
          caller_flags::has(call, caller_flags::housekeeping) ? op.flags & O_TRUNC : op.flags);
    // Disperse checks a write-only open in this way.
    if constexpr (std::same_as<F, Access>) return (op.mask & W_OK) != 0;
    return is_change(op) || std::same_as<F, Icreate>;
  }

  Options options_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::ReadOnly, "features/read-only")
