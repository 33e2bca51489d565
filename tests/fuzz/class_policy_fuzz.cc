// The directories and rules of `volume class`: any text, and any words of a rule, are refused or
// give a policy that survives encoding.
#include <cstddef>
#include <cstdint>
#include <cstdlib>
#include <sstream>
#include <string>
#include <vector>

#include "protocol/classes/policy.h"

using namespace ashlar;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string input(reinterpret_cast<const char*>(data), size);
  classes::Policy policy = classes::Policy::decode(input).value_or(classes::Policy{});
  std::vector<std::string> words;
  std::istringstream in(input);
  for (std::string word; in >> word;) words.push_back(word);
  if (const auto rule = classes::parse_rule(words)) policy.rules = {*rule};
  policy.match(policy.enter({}, Gfid::root()), {.name = input});
  const std::string text = policy.encode();
  const auto again = classes::Policy::decode(text);
  if (!again || again->encode() != text) std::abort();
  return 0;
}
