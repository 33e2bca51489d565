// Applies the options rsync-hash-regex and extra-hash-regex to names.
#include "xlators/cluster/distribute/layout/name_rules.h"

#include <regex.h>

#include "xlators/cluster/distribute/layout/hash.h"

namespace ashlar::distribute {

struct NameRules::Rule {
  regex_t expression{};
  explicit Rule(const regex_t& compiled) : expression(compiled) {}
  ~Rule() { ::regfree(&expression); }
  Rule(const Rule&) = delete;
  Rule& operator=(const Rule&) = delete;

  /// The first group's match when it is shorter than the whole; else empty.
  std::string_view part_of(const std::string& name) const {
    regmatch_t match[2];
    if (::regexec(&expression, name.c_str(), 2, match, 0) != 0 || match[1].rm_so < 0) return {};
    const auto begin = static_cast<std::size_t>(match[1].rm_so);
    const auto size = static_cast<std::size_t>(match[1].rm_eo) - begin;
    return size < name.size() ? std::string_view(name).substr(begin, size) : std::string_view();
  }
};

NameRules::NameRules(std::string_view extra, std::string_view rsync, const Log& log)
    : extra_(compile(extra, log)), rsync_(compile(rsync, log)) {
  needs_dot_ = !extra_ && (!rsync_ || rsync == rsync_default);
}
NameRules::~NameRules() = default;
NameRules::NameRules(NameRules&&) noexcept = default;
NameRules& NameRules::operator=(NameRules&&) noexcept = default;

std::unique_ptr<NameRules::Rule> NameRules::compile(std::string_view expression, const Log& log) {
  if (expression.empty() || expression == "none") return nullptr;
  regex_t compiled;
  if (::regcomp(&compiled, std::string(expression).c_str(), REG_EXTENDED) == 0)
    return std::make_unique<Rule>(compiled);
  log.warning(
      "\"{}\" is not a valid regular expression and is ignored; correct rsync-hash-regex or "
      "extra-hash-regex",
      expression);
  return nullptr;
}

std::string NameRules::hashed_part(std::string_view name) const {
  std::string whole(name);
  for (const Rule* rule : {extra_.get(), rsync_.get()})
    if (rule)
      if (const std::string_view part = rule->part_of(whole); !part.empty())
        return std::string(part);
  return whole;
}

std::uint32_t NameRules::hash(std::string_view name) const {
  if (needs_dot_ && !name.starts_with('.')) return hash_of(name);
  return hash_of(hashed_part(name));
}

}  // namespace ashlar::distribute
