// The file in which a brick keeps its LeadMark. See docs/internals/on-disk-format.md.
#pragma once

#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <sstream>
#include <string>
#include <string_view>
#include <utility>

#include "core/storage/files.h"
#include "protocol/cluster/lead.h"
#include "xlators/protocol/server/lead/standing.h"

namespace ashlar::server {

/// The file has one sector, so a full disk can still change it. The functions block.
class MarkFile {
 public:
  explicit MarkFile(const std::string& brick_directory)
      : path_(brick_directory + "/.glusterfs/unlink/" + std::string(lead::mark_name)) {}

  const std::string& path() const { return path_; }

  /// A brick without a readable mark cannot serve alone until it has met its partner.
  LeadMark read() const {
    std::istringstream words(read_sector(path_).value_or(""));
    std::string first;
    words >> first;
    LeadMark mark{.term = {}, .witness = {}, .is_unpaired = first == unpaired};
    if (const auto* const role = std::ranges::find(roles, first); role != roles.end()) {
      mark.role = static_cast<Role>(role - roles.begin());
      if (!(words >> mark.term.number >> mark.term.series >> mark.is_forced >> mark.has_led))
        return {};
      words >> mark.witness.node >> mark.witness.host;
      return mark;
    }
    // These are the words of release 0.5.0.
    mark.is_forced = first == "forced";
    if (mark.is_forced || first == "leader") mark.role = Role::leads;
    mark.has_led = mark.role == Role::leads || first == "former";
    return mark;
  }

  Errno write(const LeadMark& mark) const {
    if (mark == LeadMark{})
      return ::unlink(path_.c_str()) == 0 || errno == ENOENT
                 ? sync_directory(path_.substr(0, path_.rfind('/')))
                 : last_errno();
    const std::string text = mark.is_unpaired
                                 ? std::string(unpaired)
                                 : fmt::format("{} {} {} {:d} {:d} {} {}", name_of(mark.role),
                                               mark.term.number, mark.term.series, mark.is_forced,
                                               mark.has_led, mark.witness.node, mark.witness.host);
    return overwrite_sector(path_, fmt::format("{:{}}\n", text, disk_sector_bytes - 1),
                            SyncPolicy::contents_and_name);
  }

  static std::string_view name_of(Role role) { return roles.at(std::to_underlying(role)); }

 private:
  static constexpr std::array<std::string_view, 5> roles = {"current", "waiting", "outdated", "new",
                                                            "leading"};
  static constexpr std::string_view unpaired = "unpaired";

  std::string path_;
};

}  // namespace ashlar::server
