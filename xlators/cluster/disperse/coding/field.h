// Compile-time arithmetic in GF(2^8) with the polynomial x^8+x^4+x^3+x^2+1.
#pragma once

// This code is also compiled for instruction sets that the processor may lack. It must not use
// functions of the standard library, because the linker could pick that variant for all callers.
namespace ashlar::disperse::field {

constexpr unsigned twice(unsigned a) { return a & 0x80 ? (a << 1 ^ 0x11D) : a << 1; }
constexpr unsigned half(unsigned a) { return a & 1 ? (a ^ 0x11D) >> 1 : a >> 1; }

constexpr unsigned product(unsigned a, unsigned b) {
  unsigned sum = 0;
  for (; b != 0; b >>= 1, a = twice(a))
    if (b & 1) sum ^= a;
  return sum;
}

/// `a` is not 0.
constexpr unsigned inverse(unsigned a) {
  unsigned candidate = 1;
  while (product(a, candidate) != 1) ++candidate;
  return candidate;
}

/// A sequence of steps that turns x into a multiple of x.
struct Chain {
  enum Step : unsigned char { doubles, halves, adds_start };
  static constexpr int length_max = 16;
  Step steps[length_max] = {};
  int length = 0;
};

/// For each factor, the last step of its cheapest chain, and the factor before that step.
struct LastSteps {
  unsigned before[256] = {};
  Chain::Step step[256] = {};
};

/// On bit planes, doubling and halving permute the planes and cost 3 XORs; adding x costs 8.
consteval LastSteps search_chains() {
  constexpr int unreached = 1 << 20;
  int cost[256] = {};
  LastSteps last;
  for (int& one : cost) one = unreached;
  cost[1] = 0;
  for (bool changes = true; changes;) {
    changes = false;
    for (unsigned from = 1; from < 256; ++from) {
      if (cost[from] == unreached) continue;
      const unsigned reached[] = {twice(from), half(from), from ^ 1};
      for (int i = 0; i < 3; ++i) {
        const unsigned to = reached[i];
        const int price = cost[from] + (i == Chain::adds_start ? 8 : 3);
        if (to == 0 || price >= cost[to]) continue;
        cost[to] = price;
        last.before[to] = from;
        last.step[to] = static_cast<Chain::Step>(i);
        changes = true;
      }
    }
  }
  return last;
}

/// A variable, so that the compiler searches once for all factors.
inline constexpr LastSteps last_steps = search_chains();

/// The cheapest chain for `factor`.
consteval Chain chain_to(unsigned factor) {
  Chain backwards, chain;
  for (unsigned at = factor; at != 1; at = last_steps.before[at])
    backwards.steps[backwards.length++] = last_steps.step[at];
  while (chain.length < backwards.length) {
    chain.steps[chain.length] = backwards.steps[backwards.length - 1 - chain.length];
    ++chain.length;
  }
  return chain;
}

}  // namespace ashlar::disperse::field
