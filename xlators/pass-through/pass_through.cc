// Refuses the options that would switch on a feature that is not implemented.
#include "pass_through.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>

namespace ashlar {
namespace {

/// A boolean option that, when true, requests an unimplemented feature.
struct Refusal {
  std::string_view type;
  std::string_view option;
  std::string_view volume_key;  ///< The volume option, or the command, that sets it.
};

constexpr std::array refusals = {
    Refusal{"features/changelog", "changelog", "volume key changelog.changelog"},
    Refusal{"features/marker", "xtime", "volume key geo-replication.indexing"},
};

Result<Void> refuse_unbuilt(std::string_view type, std::string_view name,
                            const OptionMap& options) {
  for (const Refusal& refusal : refusals) {
    if (refusal.type != type) continue;
    auto found = options.find(refusal.option);
    if (found == options.end()) continue;
    Result<bool> asked = option_text::parse_bool(found->second);
    if (!asked)
      return detail::bad_option(name, refusal.option, found->second, asked.error().detail);
    if (*asked)
      return fail(Errno::inval, {},
                  fmt::format("{}: option {} is {}, but {} is not built yet; switch it off ({})",
                              name, refusal.option, found->second, type, refusal.volume_key));
  }
  return Void{};
}

}  // namespace

Result<std::unique_ptr<Xlator>> PassThrough::make(Setup setup, const OptionMap& options) {
  TRY_VOID(refuse_unbuilt(setup.type, setup.name, options));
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

Result<Void> PassThrough::reconfigure(const OptionMap& options) {
  return refuse_unbuilt(type(), name(), options);
}

}  // namespace ashlar
