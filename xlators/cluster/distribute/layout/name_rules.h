#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "core/log.h"

namespace ashlar::distribute {

/// Which part of a name decides where it lies: programs that write "name" by way of a temporary
/// ".name.Ab12Cd" shall find both on the same subvolume.
/// source  `spec/cluster.md` §2.2
class NameRules {
 public:
  static constexpr std::string_view rsync_default = R"(^\.(.+)\.[^.]+$)";

  NameRules() : NameRules("", rsync_default, Log("distribute")) {}
  /// POSIX extended expressions; empty or "none": no rule. One that is wrong is logged and ignored,
  /// as clients of other versions ignore it too, and all must find the same places.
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
