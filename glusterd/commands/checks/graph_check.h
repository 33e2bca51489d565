// GraphCheck: checks that the translators installed on this host can serve a volume.
#pragma once

#include "core/graph.h"
#include "core/loader.h"
#include "glusterd/settings.h"
#include "glusterd/state/command_error.h"
#include "volfiles/volfile.h"
#include "volfiles/volume.h"

namespace ashlar::glusterd {

/// The graph of a volfile, without the translators that a process adds itself.
GraphSpec graph_spec(const Volfile& volfile);

/// Builds a volume's graphs, and starts those translators that touch nothing outside the graph. A
/// missing translator or a rejected option then fails the command, instead of a later mount.
class GraphCheck {
 public:
  /// The arguments must outlive this object.
  GraphCheck(Lane& lane, const Settings& settings);

  /// Suspends.
  /// cost    builds a graph for each kind of process of the volume; loads each module once
  /// errors  not_supported, with the translator's message
  Outcome<Void> check(const Volume& volume);
  /// Like check(after), but accepts a volume that already failed the check before the change.
  Outcome<Void> check_change(const Volume& before, const Volume& after);

 private:
  Result<Void> build(const Volfile& volfile, bool starts = true);

  Lane& lane_;
  const Settings& settings_;
  XlatorLoader loader_;
};

}  // namespace ashlar::glusterd
