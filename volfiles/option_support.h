// What follows from an option's class: refusals, notes, and the options that volfiles leave out.
#pragma once

#include <string>
#include <string_view>

#include "core/result.h"
#include "volfiles/volume.h"
#include "volfiles/volume_options.h"

namespace ashlar {

/// Whether `value` switches on a feature that is not built: it is neither the default nor "off".
bool enables_unbuilt(const VolumeOption& option, std::string_view value);

/// errors  opnotsupp, with the alternative, if enables_unbuilt()
Result<Void> check_is_built(const VolumeOption& option, std::string_view value);

/// One line that says why `option` has no effect on `volume`, or an empty string if it has one.
/// volume  with the new value set; nullptr for an option of the pool
std::string option_note(const VolumeOption& option, const Volume* volume);

/// The volume from which volfiles are generated. It lacks the settings that a translator would
/// refuse and that are safe to ignore, so that a volume that carries them still serves its files.
Volume with_effective_options(Volume volume);

/// errors  opnotsupp: the volume has an unbuilt feature on that must not be ignored; the message
///         gives the command that switches it off
Result<Void> check_may_serve(const Volume& volume);

}  // namespace ashlar
