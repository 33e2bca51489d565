// A placeholder for translator types that are not implemented.
#pragma once

#include <string_view>

#include "core/xlator.h"

namespace ashlar {

/// Stands in for an unimplemented translator type, as long as doing nothing is correct.
///
/// Place     wherever glusterd writes one of the types listed in features/ and performance/.
/// Promise   performance types: every fop passes untouched, and the graph is only slower. Feature
///           types: the same while the feature is off. An option that switches the feature on is
///           refused, at start and in reconfigure, with an error that names the option, the volume
///           key and the remedy. So no graph pretends to have the feature.
/// Cost      one virtual call per fop.
class PassThrough final : public Xlator {
 public:
  using Xlator::Xlator;

  /// errors  inval: `options` request an unimplemented feature, or a value is not a boolean
  static Result<std::unique_ptr<Xlator>> make(Setup setup, const OptionMap& options);
  /// Empty: a placeholder implements none of the real translator's options.
  static std::vector<OptionInfo> options() { return {}; }

  /// Logs once that the translator does nothing.
  Result<Void> init() override;
  /// errors  as make
  Result<Void> reconfigure(const OptionMap& options) override;
};

}  // namespace ashlar
