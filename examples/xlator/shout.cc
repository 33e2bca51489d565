// example/shout: new files and directories get names in capital letters.
//
// Place     client or brick graph, one child. Fops not named here pass through untouched.
// Promise   a file that was created through it is found under its name in any case.
// Skips     names on the list "except".
#include <core/xlator.h>

#include <algorithm>
#include <cctype>
#include <sstream>

namespace {

using namespace ashlar;

class Shout final : public Xlator {
 public:
  struct Options {
    bool enabled = true;
    std::string except;
    static constexpr auto keys = std::tuple{
        key("enabled", &Options::enabled, "Whether names are changed at all"),
        key("except", &Options::except, "Names that stay as they are, comma separated"),
    };
  };
  Shout(Setup setup, Options options) : Xlator(std::move(setup)), options_(std::move(options)) {}

  using Xlator::fop;  // the other fops pass to the child; without this line they are hidden

  Result<Lookup::Reply> fop(Call& call, Lookup& op) override { return loud(call, op); }
  Result<Create::Reply> fop(Call& call, Create& op) override { return loud(call, op); }
  Result<Mkdir::Reply> fop(Call& call, Mkdir& op) override { return loud(call, op); }
  Result<Unlink::Reply> fop(Call& call, Unlink& op) override { return loud(call, op); }
  Result<Rmdir::Reply> fop(Call& call, Rmdir& op) override { return loud(call, op); }

  Result<Void> reconfigure(const OptionMap& options) override {
    TRY(options_, load_options<Options>(options, name()));
    return Void{};
  }

 private:
  template <class F>
  Result<typename F::Reply> loud(Call& call, F& op) {
    if (options_.enabled && !is_excepted(op.loc.name))
      std::ranges::transform(op.loc.name, op.loc.name.begin(),
                             [](unsigned char c) { return std::toupper(c); });
    return next(call, op);
  }

  bool is_excepted(const std::string& name) const {
    std::istringstream list(options_.except);
    for (std::string one; std::getline(list, one, ',');)
      if (one == name) return true;
    return false;
  }

  Options options_;
};

}  // namespace

ASHLAR_XLATOR(Shout, "example/shout")
