// Finds and loads translator modules by volfile type.
#pragma once

#include <map>
#include <string>

#include "core/xlator.h"

namespace ashlar {

/// Finds the module of an xlator type: registered ones first, then DIR/<category>/<name>.so of the
/// search path. Modules stay loaded for the life of the process.
class XlatorLoader {
 public:
  /// `path`: directories, colon separated; ASHLAR_XLATOR_PATH in the environment comes before it.
  explicit XlatorLoader(std::string path);

  /// Adds a type that is linked in; for tests. `module` outlives the loader.
  void add(const XlatorModule& module);
  /// errors  noent: no such type, names the places searched · inval: the module does not load, was
  ///         built for another core or has another type
  Result<const XlatorModule*> find(const std::string& type);

 private:
  Result<const XlatorModule*> load(const std::string& type, const std::string& file);
  std::string path_;
  std::map<std::string, const XlatorModule*> modules_;
};

}  // namespace ashlar
