// The default behaviour of a translator: pass every fop down and every event up.
#include "core/xlator.h"

#include <fmt/format.h>

#include <mutex>
#include <set>

#include "core/graph.h"

namespace ashlar {
namespace {

/// Graphs share their names. The set is never destroyed, because other threads can outlive main().
const std::string& permanent_name(const std::string& name) {
  static std::mutex mutex;
  static auto* const names = new std::set<std::string>;
  const std::lock_guard lock(mutex);
  return *names->insert(name).first;
}

}  // namespace

Xlator::Xlator(Setup setup)
    : setup_(std::move(setup)), log_(setup_.name), name_(permanent_name(setup_.name)) {}

Xlator::~Xlator() = default;

#define ASHLAR_PASS_FOP(F) \
  Result<F::Reply> Xlator::fop(Call& call, F& op) { return next(call, op); }
ASHLAR_EACH_FOP(ASHLAR_PASS_FOP)
#undef ASHLAR_PASS_FOP

InodeTable& Xlator::inodes() const { return setup_.graph->inodes(); }

Result<Void> Xlator::reconfigure(const OptionMap&) { return Void{}; }

void Xlator::notify(Xlator&, const Event& event) { notify_parents(event); }

void Xlator::notify_parents(const Event& event) {
  const NoSuspend here;
  if (parents_.empty()) graph().notify_top(*this, event);
  for (Xlator* parent : parents_) parent->notify(*this, event);
}

std::unexpected<Error> Xlator::no_child(std::string_view fop_name) const {
  return raise(Errno::nosys,
               fmt::format("{} reached the bottom of the graph: {} does not implement {}, and "
                           "has no subvolume",
                           fop_name, type(), fop_name));
}

}  // namespace ashlar
