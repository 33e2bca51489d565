// Loads the RDMA module on demand, and checks whether this host can use RDMA.
#include <dlfcn.h>
#include <fmt/format.h>
#include <unistd.h>

#include <filesystem>
#include <string>

#include "core/xlator.h"
#include "rpc/rdma/module.h"

namespace ashlar::rdma {
namespace {

/// The module lies beside this library. The second path is that of the build tree.
std::string module_file() {
  Dl_info own{};
  static const char here = 0;
  if (::dladdr(&here, &own) == 0 || own.dli_fname == nullptr) return {};
  const std::string library = own.dli_fname;
  const std::string directory = library.substr(0, library.rfind('/') + 1);
  const std::string installed = directory + "ashlar/transport/rdma.so";
  return ::access(installed.c_str(), F_OK) == 0 ? installed : directory + "rdma/rdma.so";
}

}  // namespace

Result<const Module*> load_module() {
  // Never closed: stacks and virtual tables point into the module's text.
  void* handle = ::dlopen(module_file().c_str(), RTLD_NOW | RTLD_LOCAL | RTLD_NODELETE);
  if (handle == nullptr)
    return fail(Errno::opnotsupp, "rdma",
                fmt::format("transport rdma is not installed here: install ashlar-rdma, or use "
                            "transport tcp ({})",
                            ::dlerror()));
  const auto* module = static_cast<const Module*>(::dlsym(handle, "ashlar_rdma"));
  if (module == nullptr || module->abi_hash != xlator_abi_hash())
    return fail(Errno::opnotsupp, "rdma",
                "transport rdma was built for another version of Ashlar: install the same version "
                "of ashlar-rdma");
  return module;
}

Result<Void> check_usable() {
  constexpr const char* devices = "/sys/class/infiniband";
  constexpr const char* for_programs = "/dev/infiniband/rdma_cm";
  if (::access(module_file().c_str(), R_OK) != 0)
    return fail(Errno::opnotsupp, "rdma",
                "transport rdma is not installed here: install ashlar-rdma, or use transport tcp");
  std::error_code failed;
  if (std::filesystem::directory_iterator(devices, failed) == std::filesystem::directory_iterator())
    return fail(Errno::nodev, "rdma",
                "this machine has no RDMA device (\"rdma link\" lists them): use transport tcp");
  if (::access(for_programs, F_OK) != 0)
    return fail(Errno::nodev, "rdma",
                "programs cannot use this machine's RDMA devices yet: modprobe rdma_ucm");
  return Void{};
}

}  // namespace ashlar::rdma
