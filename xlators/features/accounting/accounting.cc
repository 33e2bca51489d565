// Enables and disables quota on a running brick, and passes on the requests of glusterd.
#include "xlators/features/accounting/accounting.h"

#include <chrono>

#include "protocol/quota_keys.h"

namespace ashlar::quota {

Accounting::Admission::Admission(Accounting& owner) : owner_(owner) {
  if (owner_.is_switching_) {
    const Shield shield;
    owner_.changed_.wait_until([this] { return !owner_.is_switching_; });
  }
  ++owner_.admitted_;
}

Accounting::Admission::~Admission() {
  if (--owner_.admitted_ == 0) owner_.changed_.notify_all();
}

Result<Void> Accounting::init() {
  if (children().size() != 1 || options_.directory.empty())
    return raise(Errno::inval, "features/accounting needs one subvolume and the option directory");
  if (options_.is_enabled) quota_ = BrickQuota::start(*this, options_);
  return Void{};
}

void Accounting::fini() {
  const Shield shield;
  changed_.wait_until([this] { return !is_switching_ && admitted_ == 0; });
  is_switching_ = true;
  if (quota_) quota_->stop_and_save();
  quota_.reset();
  is_switching_ = false;
  changed_.notify_all();
}

Result<Void> Accounting::reconfigure(const OptionMap& options) {
  TRY(options_, load_options<Options>(options, name()));
  if (!is_as_configured() && !std::exchange(is_switching_, true))
    nursery_.spawn([this] { follow_options(); });
  return Void{};
}

bool Accounting::is_as_configured() const {
  return options_.is_enabled ? quota_ && quota_->version() == options_.quota_version : !quota_;
}

/// Waits for the fops in progress, because a count must not miss their effects.
void Accounting::follow_options() {
  const Shield shield;
  changed_.wait_until([this] { return admitted_ == 0; });
  while (!is_as_configured()) {
    if (quota_) quota_->stop_and_discard();
    quota_.reset();
    inodes().for_each([this](Inode& inode) { inode.slots().drop(index()); });
    if (options_.is_enabled) quota_ = BrickQuota::start(*this, options_);
  }
  is_switching_ = false;
  changed_.notify_all();
}

/// A command reaches the brick at about the same time as the volfile that enables quota.
Result<Ipc::Reply> Accounting::control(Call& call, Ipc& op) {
  constexpr Nanos volfile_wait = std::chrono::seconds(3);
  if (op.op != quota_keys::control_ipc) return next(call, op);
  const std::optional<std::int64_t> version = op.xdata.get_int(quota_keys::version);
  const auto is_ready = [&] { return !is_switching_ && quota_ && quota_->version() == version; };
  if (changed_.wait_until(is_ready, lane().now() + volfile_wait) != Wake::signaled)
    return raise(Errno::again, "the brick has not received the volfile that enables quota");
  const Admission admission(*this);
  TRY(Dict reply, quota_->control(op.xdata));
  return Ipc::Reply{.xdata = std::move(reply)};
}

}  // namespace ashlar::quota

ASHLAR_XLATOR(ashlar::quota::Accounting, "features/accounting")
