// A volume whose clients have a tap on each connection, which counts and alters their requests.
#pragma once

#include <fmt/ranges.h>

#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "tests/unit/body_ref.h"
#include "volume_test.h"

namespace ashlar::delegation_test {

/// The requests to all bricks, by fop.
struct Requests {
  std::size_t total() const {
    std::size_t sum = 0;
    for (const auto& [fop, count] : by_fop) sum += count;
    return sum;
  }
  std::size_t of(std::string_view fop) const {
    const auto found = by_fop.find(fop);
    return found == by_fop.end() ? 0 : found->second;
  }
  std::string text() const { return fmt::format("{}", by_fop); }

  std::map<std::string_view, std::size_t> by_fop;
};

/// Stands above a protocol/client and takes its name. It does not count renewals of leases, nor
/// flushes, which reach a brick only for a file with locks.
class Tap final : public EveryFopXlator<Tap> {
 public:
  using EveryFopXlator<Tap>::EveryFopXlator;

  template <class F>
  Result<typename F::Reply> every(Call& call, F& op) {
    if (!AnyOf<F, Ipc, Flush>) ++requests.by_fop[F::name];
    if (AnyOf<F, Open, Opendir, Create>) ++requests.by_fop["release"];
    if (call.client) last_client = call.client;
    if (F::name == failing_fop) return raise(failure);
    if (on_request) on_request(F::name, op.xdata);
    Result<typename F::Reply> reply = next(call, op);
    if (!reply || !on_reply) return reply;
    on_reply(F::name, reply->xdata);
    if constexpr (std::same_as<F, Readdirp>)
      for (DirEntry& entry : reply->entries) on_reply(F::name, entry.dict);
    return reply;
  }

  Requests requests;
  ClientPtr last_client;         ///< Only in a brick.
  std::string_view failing_fop;  ///< Fails with `failure`, and does not reach the brick.
  Errno failure = Errno::io;
  std::function<void(std::string_view fop, Dict& xdata)> on_request, on_reply;
};

class TappedVolumeTest : public VolumeTest {
 public:
  using Names = std::vector<std::string>;

  void SetUp() override {
    VolumeTest::SetUp();
    static const XlatorModule module = {xlator_abi_hash(), "test/tap", &XlatorFactory<Tap>::make,
                                        &XlatorFactory<Tap>::options};
    loader().add(module);
    adapt_client = [](GraphSpec& spec) {
      GraphSpec tapped;
      for (XlatorSpec& one : spec) {
        const std::string name = one.name;
        const bool is_connection = one.type == "protocol/client";
        if (is_connection) one.name += "-below";
        tapped.push_back(std::move(one));
        if (is_connection)
          tapped.push_back({.name = name, .type = "test/tap", .children = {name + "-below"}});
      }
      spec = std::move(tapped);
    };
  }

  static Tap& tap(const App& app, std::size_t brick) {
    return *static_cast<Tap*>(app.graph().find("v-client-" + std::to_string(brick)));
  }
  /// Includes the unlocks that follow the work, but not those of earlier work.
  Requests requests_of(const App& app, BodyRef<> work) {
    this_fiber::sleep_for(3s);
    for (std::size_t i = 0; i < volume.bricks.size(); ++i) tap(app, i).requests = {};
    work();
    this_fiber::sleep_for(3s);
    Requests all;
    for (std::size_t i = 0; i < volume.bricks.size(); ++i)
      for (const auto& [fop, count] : tap(app, i).requests.by_fop) all.by_fop[fop] += count;
    return all;
  }
  /// With round trips as short as on a local network, locks last for many operations.
  void use_fast_network() { network.faults.delay_min = network.faults.delay_max = 100us; }

  static void set_xattr(App& app, const Loc& loc, const std::string& name,
                        const std::string& value) {
    Setxattr op{.loc = loc};
    op.dict.set_bytes(DictKey(name), value);
    app.send(op);
  }
  /// Makes the directory with the files f0, f1 and so on.
  static InodePtr fill(App& app, const std::string& path, int files) {
    const InodePtr directory = app.mkdir(app.name(path));
    for (int i = 0; i < files; ++i) app.create(Loc::of(directory, "f" + std::to_string(i)), "x");
    return directory;
  }
};

}  // namespace ashlar::delegation_test
