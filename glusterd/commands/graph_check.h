// Whether the xlators of this machine can serve a volume.
#pragma once

#include "core/loader.h"
#include "glusterd/settings.h"
#include "glusterd/state/command_error.h"
#include "volfiles/volfile.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// Makes a volume's graphs without running them: xlators that are missing, and options that one of
/// them refuses, come out here instead of in a brick that does not start.
class GraphCheck {
 public:
  /// Both outlive it.
  GraphCheck(Lane& lane, const Settings& settings)
      : lane_(lane), settings_(settings), loader_(settings.xlator_path) {}

  /// cost    a graph for each kind of process of the volume; loads their modules once
  /// errors  not_supported, in the words of the xlator
  Outcome<Void> check(const Volume& volume);
  /// As check(after), but lets a volume pass that was beyond us already.
  Outcome<Void> check_change(const Volume& before, const Volume& after);

 private:
  Result<Void> build(const Volfile& volfile);

  Lane& lane_;
  const Settings& settings_;
  XlatorLoader loader_;
};

}  // namespace ashlar::glusterd
