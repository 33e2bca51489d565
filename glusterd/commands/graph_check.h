// GraphCheck: checks that the translators installed on this host can serve a volume.
#pragma once

#include "core/loader.h"
#include "glusterd/settings.h"
#include "glusterd/state/command_error.h"
#include "volfiles/volfile.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Builds a volume's graphs without starting them. A missing translator or a rejected option then
/// fails the command, instead of a later brick start.
class GraphCheck {
 public:
  /// The arguments must outlive this object.
  GraphCheck(Lane& lane, const Settings& settings)
      : lane_(lane), settings_(settings), loader_(settings.xlator_path) {}

  /// cost    builds a graph for each kind of process of the volume; loads each module once
  /// errors  not_supported, with the translator's message
  Outcome<Void> check(const Volume& volume);
  /// Like check(after), but accepts a volume that already failed the check before the change.
  Outcome<Void> check_change(const Volume& before, const Volume& after);

 private:
  Result<Void> build(const Volfile& volfile);

  Lane& lane_;
  const Settings& settings_;
  XlatorLoader loader_;
};

}  // namespace ashlar::glusterd
