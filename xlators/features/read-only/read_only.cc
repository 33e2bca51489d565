// features/read-only: refuses every change of the volume by its users.
//
// Place     brick graph; client graph of a snapshot volume. One child.
// Promise   with option read-only on, fops of ordinary callers that would change anything fail
//           with rofs; internal callers (heal, rebalance) pass. An (f)xattrop whose operands are
//           all zero only reads, and passes because replicate's reads need it.
#include <fcntl.h>

#include <algorithm>

#include "core/xlator.h"

namespace ashlar {
namespace {

template <class F>
concept Modifying = EntryWrite<F> || InodeWrite<F> || AnyOf<F, Put, Icreate, Namelink>;

bool opens_for_change(std::int32_t flags) {
  return (flags & O_ACCMODE) != O_RDONLY || (flags & (O_TRUNC | O_CREAT | O_APPEND)) != 0;
}

bool only_reads(const Dict& arrays) {
  return std::ranges::all_of(arrays, [](const Dict::Entry& entry) {
    return on_disk(entry.second).find_first_not_of('\0') == std::string::npos;
  });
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
    const bool is_for_user = !call.is_internal() || call.pid == pids::trash;
    if (options_.read_only && is_for_user && modifies(op)) return raise(Errno::rofs);
    return next(call, op);
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

 private:
  template <class F>
  static bool modifies(const F& op) {
    if constexpr (AnyOf<F, Xattrop, Fxattrop>)
      return !only_reads(op.dict);
    else if constexpr (AnyOf<F, Open>)
      return opens_for_change(op.flags);
    else
      return Modifying<F>;
  }

  Options options_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::ReadOnly, "features/read-only")
