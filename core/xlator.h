// Xlator, the base class of translators, and the macro that makes one a loadable module
// (docs/internals/writing-a-translator.md).
#pragma once

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "core/event.h"
#include "core/fops.h"
#include "core/log.h"
#include "core/options.h"
#include "core/statedump.h"
#include "core/sync.h"

namespace ashlar {

class Graph;
class Xlator;

/// A translator's place in its graph, passed to its constructor. The children exist already.
struct Setup {
  Graph* graph = nullptr;
  Lane* lane = nullptr;
  std::string name;
  std::string type;
  std::size_t index = 0;
  std::vector<Xlator*> children;
};

/// A translator: takes fops, may pass them, changed or not, to its children, gives replies. Lives
/// on one lane with its graph. `fop` may suspend; so may init, catch_up and fini; notify,
/// reconfigure, dump and client_gone may not.
class Xlator {
 public:
  explicit Xlator(Setup setup);
  virtual ~Xlator();
  Xlator(const Xlator&) = delete;
  Xlator& operator=(const Xlator&) = delete;

  /// The string lives as long as the process, because an Error can outlive its graph.
  const std::string& name() const { return name_; }
  const std::string& type() const { return setup_.type; }
  /// Place in Slots; unique within the graph.
  std::size_t index() const { return setup_.index; }
  const std::vector<Xlator*>& children() const { return setup_.children; }
  const std::vector<Xlator*>& parents() const { return parents_; }
  Graph& graph() const { return *setup_.graph; }
  Lane& lane() const { return *setup_.lane; }
  InodeTable& inodes() const;

  /// Called children first, when all xlators of the graph are made. An Error fails the graph.
  virtual Result<Void> init() { return Void{}; }
  /// Completes the work that has been acknowledged to callers but not yet passed to the children.
  /// It is called before the mount switches to another graph. It gives up after a while, and logs
  /// what is left.
  virtual void catch_up() {}
  /// Called parents first: end all work. The nursery is closed after it.
  virtual void fini() {}
  /// New option values; on an Error nothing has changed. The default accepts what did not change.
  virtual Result<Void> reconfigure(const OptionMap& options);
  /// Handles an event from the child `from`. The default passes it to the parents.
  virtual void notify(Xlator& from, const Event& event);
  /// On bricks: the client has disconnected; release everything that it holds.
  virtual void client_gone(Client&) {}
  /// Adds sections about its state; the section name begins with "xlator." and the type.
  virtual void dump(StateDump&) const {}

#define ASHLAR_DECLARE_FOP(F) virtual Result<F::Reply> fop(Call& call, F& op);
  /// One for each fop; the default passes to the first child.
  ASHLAR_EACH_FOP(ASHLAR_DECLARE_FOP)
#undef ASHLAR_DECLARE_FOP

  /// Passes the fop to the first child. cost  one virtual call
  template <class F>
  Result<typename F::Reply> next(Call& call, F& op) {
    if (setup_.children.empty()) return no_child(F::name);
    return setup_.children.front()->fop(call, op);
  }

 protected:
  /// An Error raised here.
  std::unexpected<Error> raise(Errno code, std::string detail = {}) const {
    return fail(code, name_, std::move(detail));
  }
  /// Passes the event to the parents.
  void notify_parents(const Event& event);

  const Setup setup_;
  const Log log_;
  /// Work that outlives a fop; closed after fini().
  Nursery nursery_;

 private:
  friend class Graph;
  std::unexpected<Error> no_child(std::string_view fop_name) const;
  const std::string& name_;
  std::vector<Xlator*> parents_;
};

/// Base of xlators that treat all fops alike: Derived has ONE
/// template <class F> Result<typename F::Reply> every(Call& call, F& op)
template <class Derived>
class EveryFopXlator : public Xlator {
 public:
  using Xlator::Xlator;
#define ASHLAR_EVERY_FOP(F)                              \
  Result<F::Reply> fop(Call& call, F& op) override {     \
    return static_cast<Derived*>(this)->every(call, op); \
  }
  ASHLAR_EACH_FOP(ASHLAR_EVERY_FOP)
#undef ASHLAR_EVERY_FOP
};

// --- Modules ------------------------------------------------------------------------------------

/// The descriptor that a module exports to the loader. `abi_hash` is checked before anything else
/// is read.
struct XlatorModule {
  std::uint64_t abi_hash;
  const char* type;
  /// errors  inval, as load_options
  Result<std::unique_ptr<Xlator>> (*make)(Setup setup, const OptionMap& options);
  std::vector<OptionInfo> (*options)();
};

/// Changes whenever a module built against other headers would misunderstand this core.
consteval std::uint64_t xlator_abi_hash() {
  std::uint64_t hash = 0xcbf29ce484222325ull;
  for (std::uint64_t part :
       {std::uint64_t{2}, std::uint64_t{AllFops::size}, sizeof(Xlator), sizeof(Call), sizeof(Iatt),
        sizeof(Error), sizeof(Setup), sizeof(Event)})
    hash = (hash ^ part) * 0x100000001b3ull;
  return hash;
}

template <class X>
struct XlatorFactory {
  static Result<std::unique_ptr<Xlator>> make(Setup setup, const OptionMap& map) {
    if constexpr (requires { typename X::Options; }) {
      TRY(typename X::Options options, load_options<typename X::Options>(map, setup.name));
      return std::make_unique<X>(std::move(setup), std::move(options));
    } else {
      return std::make_unique<X>(std::move(setup));
    }
  }
  static std::vector<OptionInfo> options() {
    if constexpr (requires { typename X::Options; })
      return describe_options<typename X::Options>();
    else
      return {};
  }
};

}  // namespace ashlar

/// Makes the class loadable: ASHLAR_XLATOR(Trash, "features/trash")
/// A class with an Options type is made with (Setup, Options), another with (Setup).
#define ASHLAR_XLATOR(Class, volfile_type)                                                 \
  extern "C" [[gnu::visibility("default")]] const ::ashlar::XlatorModule ashlar_xlator;    \
  const ::ashlar::XlatorModule ashlar_xlator = {::ashlar::xlator_abi_hash(), volfile_type, \
                                                &::ashlar::XlatorFactory<Class>::make,     \
                                                &::ashlar::XlatorFactory<Class>::options};
