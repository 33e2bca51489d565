// cluster/thin-arbiter-link: passes the events of a thin arbiter's connection to its replica set.
//
// Place  client graph, above the protocol/client of a thin arbiter. It has no parent, so that code
//        which walks the graph for the bricks of a volume does not find the thin arbiter. Replicate
//        finds it by name, and sends its requests through it.
#include <string_view>

#include "core/graph.h"
#include "core/xlator.h"
#include "protocol/cluster/thin_arbiter_link.h"

namespace ashlar {

class ThinArbiterLink final : public Xlator {
 public:
  using Xlator::Xlator;

  Result<Void> init() override {
    const std::string_view own = name();
    if (own.ends_with(thin_arbiter_link::suffix))
      set_ = graph().find(own.substr(0, own.size() - thin_arbiter_link::suffix.size()));
    if (set_ != nullptr) return Void{};
    return raise(Errno::inval, "clients insert this translator; remove it from the volfile");
  }

  void notify(Xlator& /*from*/, const Event& event) override {
    if (set_ != nullptr) set_->notify(*this, event);
  }

 private:
  Xlator* set_ = nullptr;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::ThinArbiterLink, "cluster/thin-arbiter-link")
