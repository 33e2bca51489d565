// A set of fop types, parsed from an option.
#pragma once

#include <algorithm>
#include <bitset>
#include <cctype>
#include <string_view>

#include "core/fops.h"

namespace ashlar {

namespace detail {
template <class F, class... List>
consteval std::size_t index_in(FopList<List...>) {
  std::size_t index = 0;
  static_cast<void>(((std::same_as<F, List> || (++index, false)) || ...));
  return index;
}
}  // namespace detail

/// Place of a fop in a table of all.
template <class F>
inline constexpr std::size_t fop_index = detail::index_in<F>(AllFops{});

/// Some of the fops, as options of debug xlators name them.
class FopSet {
 public:
  static FopSet all() {
    FopSet set;
    set.fops_.set();
    return set;
  }
  /// Names separated by commas or blanks, in any case; an empty list is an empty set.
  /// errors  inval: a word is not a fop's name; the detail says which
  static Result<FopSet> parse(std::string_view list) {
    constexpr std::string_view separators = ", \t";
    FopSet set;
    while ((list.remove_prefix(std::min(list.find_first_not_of(separators), list.size())),
            !list.empty())) {
      const std::string_view word = list.substr(0, list.find_first_of(separators));
      if (!set.add(word, AllFops{}))
        return fail(Errno::inval, {},
                    "names of fops, separated by commas; \"" + std::string(word) + "\" is none");
      list.remove_prefix(word.size());
    }
    return set;
  }

  template <class F>
  bool contains() const {
    return fops_[fop_index<F>];
  }
  bool empty() const { return fops_.none(); }
  void remove(const FopSet& others) { fops_ &= ~others.fops_; }

 private:
  static bool is_same(std::string_view word, std::string_view name) {
    return std::ranges::equal(word, name, {}, [](unsigned char c) { return std::tolower(c); });
  }
  template <class... F>
  bool add(std::string_view word, FopList<F...>) {
    return ((is_same(word, F::name) && (fops_.set(fop_index<F>), true)) || ...);
  }

  std::bitset<AllFops::size> fops_;
};

}  // namespace ashlar
