// Checks the place of a placeholder in its graph.
#include "pass_through.h"

#include <fmt/format.h>

namespace ashlar {

Result<std::unique_ptr<Xlator>> PassThrough::make(Setup setup, const OptionMap&) {
  if (setup.children.size() != 1)
    return fail(Errno::inval, {},
                fmt::format("{} has {} subvolumes, but {} is built for exactly one so far; use a "
                            "volume with a single brick",
                            setup.name, setup.children.size(), setup.type));
  return std::make_unique<PassThrough>(std::move(setup));
}

Result<Void> PassThrough::init() {
  if (type().starts_with("performance/"))
    log_.info("{} passes through: not built yet", type());
  else
    log_.debug("{} passes through", type());
  return Void{};
}

Result<Void> PassThrough::reconfigure(const OptionMap&) { return Void{}; }

}  // namespace ashlar
