// Finds translator modules and loads them with dlopen(3).
#include "core/loader.h"

#include <dlfcn.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cstdlib>
#include <sstream>

namespace ashlar {

XlatorLoader::XlatorLoader(std::string path) : path_(std::move(path)) {
  if (const char* first = std::getenv("ASHLAR_XLATOR_PATH"))
    path_ = std::string(first) + ":" + path_;
}

void XlatorLoader::add(const XlatorModule& module) { modules_[module.type] = &module; }

Result<const XlatorModule*> XlatorLoader::find(const std::string& type) {
  if (auto known = modules_.find(type); known != modules_.end()) return known->second;
  if (type.find("..") != std::string::npos || type.find('/') == std::string::npos ||
      type.starts_with('/'))
    return fail(Errno::inval, "loader", fmt::format("\"{}\" is no xlator type", type));
  std::istringstream directories(path_);
  for (std::string directory; std::getline(directories, directory, ':');) {
    if (directory.empty()) continue;
    const std::string stem = directory + "/" + type;
    // The second path is that of the build tree.
    for (const std::string& file : {stem + ".so", stem + type.substr(type.rfind('/')) + ".so"}) {
      if (::access(file.c_str(), F_OK) != 0) continue;
      TRY(const XlatorModule* module, load(type, file));
      return modules_[type] = module;
    }
  }
  return fail(
      Errno::noent, "loader",
      fmt::format("no xlator of type \"{}\" in {}; is its package installed?", type, path_));
}

Result<const XlatorModule*> XlatorLoader::load(const std::string& type, const std::string& file) {
  // Never closed: stacks and virtual tables point into the module's text.
  void* handle = ::dlopen(file.c_str(), RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  if (!handle) return fail(Errno::inval, "loader", ::dlerror());
  auto* module = static_cast<const XlatorModule*>(::dlsym(handle, "ashlar_xlator"));
  if (!module)
    return fail(Errno::inval, "loader", fmt::format("{} is no Ashlar xlator module", file));
  if (module->abi_hash != xlator_abi_hash())
    return fail(Errno::inval, "loader",
                fmt::format("{} was built for another version of Ashlar; rebuild it", file));
  if (type != module->type)
    return fail(Errno::inval, "loader",
                fmt::format("{} holds the type \"{}\", not \"{}\"", file, module->type, type));
  return module;
}

}  // namespace ashlar
