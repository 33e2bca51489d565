// Lifecycle rules: whatever is accepted can be stored and read again, and waits for its days.
#include "core/check.h"
#include "xlators/protocol/s3/lifecycle/rules.h"

using namespace ashlar;
using namespace ashlar::s3;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  const Result<Lifecycle> rules = Lifecycle::parse(text);
  if (!rules) return 0;
  const Result<Lifecycle> again = Lifecycle::parse(rules->xml);
  check(again && again->xml == rules->xml && again->rules.size() == rules->rules.size(),
        "rules survive encoding");
  constexpr std::int64_t start_s = 1'000'000, day_later_s = start_s + 86'400;
  for (const auto& expiry :
       {rules->of_old({"a/b", 5}, start_s, 3, {}), rules->of_upload("a/b", start_s, {})})
    check(!expiry || expiry->due_s > day_later_s, "nothing is due before a day has passed");
  (void)rules->of_current({"a/b", 5}, start_s, {});
  (void)rules->of_marker("a/b", start_s, true, false, {});
  (void)rules->prefixes_to_walk();
  return 0;
}
