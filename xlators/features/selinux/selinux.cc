// features/selinux: keeps the clients' SELinux labels apart from those of the brick's own host.
//
// Place     brick graph, one child.
// Promise   a client's security.selinux is stored as trusted.glusterfs.selinux, and is returned
//           and removed under the client's name. Listings show the stored name.
#include "core/xlator.h"

namespace ashlar {
namespace {

constexpr KeyName wire_name{"security.selinux"};
constexpr KeyName disk_name{"trusted.glusterfs.selinux"};

/// Gives the entry `from` the name `to`, if it is there.
void rename_entry(Dict& dict, KeyName from, KeyName to) {
  const DictValue* found = dict.find(from);
  if (!found) return;
  DictValue value = *found;
  dict.erase(from);
  dict.set(to, std::move(value));
}

}  // namespace

class Selinux final : public Xlator {
 public:
  struct Options {
    bool selinux = true;
    static constexpr auto keys =
        std::tuple{key("selinux", &Options::selinux, "Store labels in the trusted namespace")};
  };
  Selinux(Setup setup, Options options) : Xlator(std::move(setup)), options_(options) {}

  using Xlator::fop;
  Result<Getxattr::Reply> fop(Call& call, Getxattr& op) override { return get(call, op); }
  Result<Fgetxattr::Reply> fop(Call& call, Fgetxattr& op) override { return get(call, op); }
  Result<Setxattr::Reply> fop(Call& call, Setxattr& op) override { return set(call, op); }
  Result<Fsetxattr::Reply> fop(Call& call, Fsetxattr& op) override { return set(call, op); }
  Result<Removexattr::Reply> fop(Call& call, Removexattr& op) override { return remove(call, op); }
  Result<Fremovexattr::Reply> fop(Call& call, Fremovexattr& op) override {
    return remove(call, op);
  }

  Result<Void> reconfigure(const OptionMap& map) override {
    TRY(options_, load_options<Options>(map, name()));
    return Void{};
  }

 private:
  template <class F>
  Result<typename F::Reply> get(Call& call, F& op) {
    if (!options_.selinux || op.name_ != wire_name.text) return next(call, op);
    op.name_ = disk_name.text;
    TRY(DictReply reply, next(call, op));
    rename_entry(reply.dict, disk_name, wire_name);
    return reply;
  }

  template <class F>
  Result<typename F::Reply> set(Call& call, F& op) {
    if (options_.selinux) rename_entry(op.dict, wire_name, disk_name);
    return next(call, op);
  }

  template <class F>
  Result<typename F::Reply> remove(Call& call, F& op) {
    if (!options_.selinux) return next(call, op);
    if (op.name_ == wire_name.text) op.name_ = disk_name.text;
    // A request without a name removes all the keys of its xdata.
    if (op.name_.empty()) rename_entry(op.xdata, wire_name, disk_name);
    return next(call, op);
  }

  Options options_;
};

}  // namespace ashlar

ASHLAR_XLATOR(ashlar::Selinux, "features/selinux")
