// features/worm: write once, read many.
//
// Place     brick graph, in the place of read-only. One child.
// Promise   with option worm on, a user can write a file only through the descriptor that created
//           it. Removing, renaming and linking files fail with rofs. Internal callers (heal,
//           rebalance) pass. Retention of single files is not built.
#include <fcntl.h>

#include <utility>

#include "core/xlator.h"

namespace ashlar {
namespace {

template <class F>
concept ChangeByName = AnyOf<F, Unlink, Rename, Link, Truncate>;
template <class F>
concept ChangeOfOpenFile = AnyOf<F, Write, Ftruncate, Fallocate, Discard, Zerofill>;

bool opens_for_writing(std::int32_t flags) {
  return (flags & O_ACCMODE) != O_RDONLY || (flags & (O_TRUNC | O_APPEND)) != 0;
}

template <class F>
bool is_refused(const F& op) {
  if constexpr (AnyOf<F, Open>)
    return opens_for_writing(op.flags);
  else if constexpr (AnyOf<F, CopyFileRange>)
    return !op.to || op.to->is_anonymous();
  else if constexpr (ChangeOfOpenFile<F>)
    return !op.fd || op.fd->is_anonymous();  // only create gives descriptors for writing
  else
    return ChangeByName<F>;
}

}  // namespace

/// A switch that can only be off. The parser refuses "on", so that `volume set` refuses it too.
struct Unbuilt {};

template <>
struct detail::OptionType<Unbuilt> {
  static constexpr std::string_view name = "bool";
  static Result<Unbuilt> parse(std::string_view text) {
    TRY(const bool is_on, option_text::parse_bool(text));
    if (!is_on) return Unbuilt{};
    return fail(Errno::inval, {},
                "off: retention of single files is not supported yet (volume key "
                "features.worm-file-level)");
  }
  static double number(Unbuilt) { return 0; }
  static std::string print(Unbuilt) { return "off"; }
};

class Worm final : public EveryFopXlator<Worm> {
 public:
  struct Options {
    bool worm = false;
    Unbuilt file_level;
    bool files_deletable = true;
    static constexpr auto keys = std::tuple{
        key("worm", &Options::worm, "Files are written once, and not removed"),
        key("worm-file-level", &Options::file_level, "Keep single files for a time (not built)"),
        key("worm-files-deletable", &Options::files_deletable,
            "No effect without worm-file-level")};
  };
  Worm(Setup setup, Options options) : EveryFopXlator<Worm>(std::move(setup)), options_(options) {}

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (!options_.worm || call.is_internal()) return next(call, op);
    if (is_refused(op)) return raise(Errno::rofs);
    if constexpr (AnyOf<F, Create>) {
      if (opens_for_writing(op.flags)) return create_new(call, op, op.flags);
    } else if constexpr (AnyOf<F, Put>) {
      return create_new(call, op, op.flag);
    }
    return next(call, op);
  }

 private:
  /// Without O_EXCL the brick would open an existing file for writing. `flags` is part of `op`.
  template <class F, class Flags>
  Result<typename F::Reply> create_new(Call& call, F& op, Flags& flags) {
    if ((flags & O_EXCL) != 0) return next(call, op);
    const Flags asked = std::exchange(flags, flags | O_EXCL);
    Result<typename F::Reply> reply = next(call, op);
    flags = asked;
    if (!reply && reply.error() == Errno::exist) return raise(Errno::rofs);
    return reply;
  }

  Options options_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Worm, "features/worm")
