// The regular expressions that select the part of a name that is hashed.
#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/log.h"

namespace ashlar::distribute {

/// Programs such as rsync write ".name.Ab12Cd" and rename it to "name". Hashing only the middle
/// part puts both names on the same subvolume, so the rename needs no linkto file.
class NameRules {
 public:
  static constexpr std::string_view rsync_default = R"(^\.(.+)\.[^.]+$)";

  NameRules() : NameRules("", rsync_default, Log("distribute")) {}
  /// Takes POSIX extended expressions; empty or "none" means no rule. An invalid expression is
  /// logged and ignored, because other clients ignore it too and all must compute the same hashes.
  NameRules(std::string_view extra, std::string_view rsync, const Log& log);
  ~NameRules();
  NameRules(NameRules&&) noexcept;
  NameRules& operator=(NameRules&&) noexcept;

  /// The part of `name` that is hashed.
  std::string hashed_part(std::string_view name) const;
  std::uint32_t hash(std::string_view name) const;

 private:
  struct Rule;
  static std::unique_ptr<Rule> compile(std::string_view expression, const Log& log);
  std::unique_ptr<Rule> extra_, rsync_;
  bool needs_dot_ = false;  ///< Only names that begin with a dot can match.
};

}  // namespace ashlar::distribute
