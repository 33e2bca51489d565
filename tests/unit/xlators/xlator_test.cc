// The code for all fops takes seconds to compile, so the tests share this one copy of it.
#include "tests/unit/xlators/xlator_test.h"

#include "core/check.h"
#include "tests/lib/places.h"
#include "tests/unit/body_ref.h"

namespace ashlar {

template <class... F>
struct FakeChild::Scripts<FopList<F...>> : Script<F>... {};

FakeChild::FakeChild(Setup setup)
    : Xlator(std::move(setup)), scripts_(std::make_unique<Scripts<AllFops>>()) {}

FakeChild::~FakeChild() = default;

template <class F>
void FakeChild::on(Script<F> script) {
  static_cast<Script<F>&>(*scripts_) = std::move(script);
}

template <class F>
Result<typename F::Reply> FakeChild::answer(Call& call, F& op) {
  seen.emplace_back(F::name);
  const Script<F>& script = *scripts_;
  if (!script) return raise(Errno::nosys, "no script");
  return script(call, op);
}

// NOLINTBEGIN(bugprone-macro-parentheses): the argument is a type.
#define ASHLAR_FAKE_FOP(F)                   \
  template void FakeChild::on<F>(Script<F>); \
  Result<F::Reply> FakeChild::fop(Call& call, F& op) { return answer(call, op); }
// NOLINTEND(bugprone-macro-parentheses)
ASHLAR_EACH_FOP(ASHLAR_FAKE_FOP)
#undef ASHLAR_FAKE_FOP

const XlatorModule& built_module(const std::string& type) {
  const Result<const XlatorModule*> module = XlatorLoader(places::built_xlators()).find(type);
  if (!module) ADD_FAILURE() << describe(module.error());
  check(module.has_value(), "the build tree has the module");
  return **module;
}

void XlatorTest::with(const XlatorModule& module, const OptionMap& options, BodyRef<> body) {
  static const XlatorModule fake = {xlator_abi_hash(), "test/fake", &XlatorFactory<FakeChild>::make,
                                    &XlatorFactory<FakeChild>::options};
  XlatorLoader loader("");
  loader.add(fake);
  loader.add(module);
  lane.spawn([&] {
    auto built =
        Graph::build({{"child", "test/fake", {}, {}}, {"top", module.type, options, {"child"}}},
                     loader, lane, 0, 1024);
    ASSERT_TRUE(built) << describe(built.error());
    graph = std::move(*built);
    graph->on_event([this](const Event& event) { events.push_back(event); });
    child = static_cast<FakeChild*>(graph->find("child"));
    if (before_start) before_start();
    auto started = graph->start();
    ASSERT_TRUE(started) << describe(started.error());
    body();
    graph->stop();
    graph.reset();
  });
  lane.run();
}

}  // namespace ashlar
