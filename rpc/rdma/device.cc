// Protection domains and memory registration of RDMA devices.
#include "rpc/rdma/device.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/runtime/io_slabs.h"

namespace ashlar::rdma {
namespace {

/// More concurrent RDMA reads gain nothing and use memory of the card.
constexpr int fetches_wanted = 16;

std::uint8_t clipped(int count) {
  return static_cast<std::uint8_t>(std::clamp(count, 1, fetches_wanted));
}

}  // namespace

Result<Device*> Device::of(ibv_context* context) {
  struct Devices {
    std::mutex mutex;
    std::map<ibv_context*, std::unique_ptr<Device>> by_context;
  };
  // Never destroyed: buffers and connections may outlive static objects.
  static auto* all = new Devices;
  const std::lock_guard lock(all->mutex);
  std::unique_ptr<Device>& known = all->by_context[context];
  if (known) return known.get();
  std::unique_ptr<Device> device(new Device(context));
  device->domain_ = ::ibv_alloc_pd(context);
  if (device->domain_ == nullptr)
    return fail(
        last_errno(), "rdma",
        fmt::format("cannot allocate a protection domain on device {}", context->device->name));
  ibv_device_attr facts{};
  if (::ibv_query_device(context, &facts) == 0) {
    device->fetches_served_ = clipped(facts.max_qp_rd_atom);
    device->fetches_made_ = clipped(facts.max_qp_init_rd_atom);
  }
  io_slabs::use();
  known = std::move(device);
  return known.get();
}

const ibv_mr* Device::slab_of(std::span<const std::byte> bytes) {
  const auto slab = io_slabs::find(bytes.data(), bytes.size());
  if (!slab) return nullptr;
  const std::lock_guard lock(mutex_);
  Region& known = slabs_[slab->number];
  if (!known) {
    Result<Region> made = add(slab->memory, IBV_ACCESS_LOCAL_WRITE | IBV_ACCESS_REMOTE_READ);
    if (made) known = *std::move(made);
  }
  return known.get();
}

Result<Region> Device::add(std::span<const std::byte> bytes, int access) const {
  Region region(::ibv_reg_mr(domain_, const_cast<std::byte*>(bytes.data()), bytes.size(), access));
  if (region) return region;
  const Errno code = last_errno();
  if (code != Errno::nomem)
    return fail(code, "rdma",
                fmt::format("cannot register memory with device {}", context_->device->name));
  return fail(code, "rdma",
              "this process may not lock enough memory for RDMA: set LimitMEMLOCK=infinity in the "
              "unit that starts it, or ulimit -l unlimited");
}

}  // namespace ashlar::rdma
