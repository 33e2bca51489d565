// A placeholder for translator types that are not implemented.
#pragma once

#include <string_view>

#include "core/xlator.h"

namespace ashlar {

/// Stands in for an unimplemented translator type, as long as doing nothing is correct.
///
/// Place     wherever glusterd writes one of the types listed in features/ and performance/.
/// Promise   performance types: every fop passes untouched, and the graph is only slower. Feature
///           types: the same, because other translators do their work.
/// Cost      one virtual call per fop.
class PassThrough final : public Xlator {
 public:
  using Xlator::Xlator;

  /// errors  inval: there is not exactly one child
  static Result<std::unique_ptr<Xlator>> make(Setup setup, const OptionMap& options);
  /// Empty: a placeholder implements none of the real translator's options.
  static std::vector<OptionInfo> options() { return {}; }

  /// Logs once that the translator does nothing.
  Result<Void> init() override;
  /// Accepts any options.
  Result<Void> reconfigure(const OptionMap& options) override;
};

}  // namespace ashlar
