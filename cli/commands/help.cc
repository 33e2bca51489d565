// Formats the commands of cli/commands.toml in the layout of GlusterFS's help.
#include "cli/commands/help.h"

#include <fmt/format.h>

#include <string_view>

#include "cli/version.h"

namespace ashlar::cli {
namespace {

enum class HelpGroup { peer, volume, bitrot, quota, snapshot, global, system };

struct HelpEntry {
  HelpGroup group;
  std::string_view syntax;
  std::string_view summary;
};

/// The commands of cli/commands.toml, sorted by syntax.
constexpr HelpEntry help_entries[] = {
#include "cli/command_help.inc"
};

struct HelpPage {
  HelpGroup group;
  const char* name;
  int underline;  ///< length of the line of '=', as GlusterFS prints it
};

constexpr HelpPage peer_page{HelpGroup::peer, "peer", 22};
constexpr HelpPage volume_page{HelpGroup::volume, "volume", 24};
constexpr HelpPage bitrot_page{HelpGroup::bitrot, "bitrot", 24};
constexpr HelpPage quota_page{HelpGroup::quota, "quota", 23};
constexpr HelpPage snapshot_page{HelpGroup::snapshot, "snapshot", 25};
constexpr HelpPage global_page{HelpGroup::global, "global", 24};

std::string entry_lines(HelpGroup group) {
  std::string lines;
  for (const HelpEntry& entry : help_entries)
    if (entry.group == group) lines += fmt::format("{} - {}\n", entry.syntax, entry.summary);
  return lines;
}

std::string page_text(const HelpPage& page) {
  return fmt::format("\ngluster {} commands\n{:=>{}}\n\n{}\n\n", page.name, "", page.underline,
                     entry_lines(page.group));
}

std::string version_text() {
  return fmt::format(
      "glusterfs {}\n"
      "Ashlar {}, a distributed filesystem compatible with GlusterFS {}\n"
      "MIT License. There is no warranty.\n",
      compatible_version, ashlar_version, compatible_version);
}

Output printed(std::string text) { return {.out = std::move(text), .err = "", .exit_code = 0}; }

}  // namespace

std::string help_index() {
  std::string lines;
  for (const std::string_view command :
       {"peer help", "volume help", "volume bitrot help", "volume quota help", "snapshot help",
        "global help", "system:: help"}) {
    for (const HelpEntry& entry : help_entries)
      if (entry.syntax == command) lines += fmt::format(" {:<24} - {}\n", command, entry.summary);
  }
  return lines + "\n";
}

std::string usage_block() {
  return "\n"
         " Usage: gluster [options] <help> <peer> <pool> <volume>\n"
         " Options:\n"
         " --help  Shows the help information\n"
         " --version  Shows the version\n"
         " --print-logdir  Shows the log directory\n"
         " --print-statedumpdir Shows the state dump directory\n"
         "\n";
}

Output show_information(Options::Show show) {
  switch (show) {
    case Options::Show::help:
      return printed(help_index());
    case Options::Show::version:
      return printed(version_text());
    case Options::Show::log_directory:
      return printed("/var/log/glusterfs\n");
    case Options::Show::statedump_directory:
      return printed("/var/run/gluster\n");
    case Options::Show::nothing:
      break;
  }
  return {};
}

Output show_help(Session&, Args) { return printed(help_index() + "\n"); }

Output show_help_all(Session&, Args) {
  return printed(page_text(peer_page) + page_text(volume_page) + page_text(bitrot_page) +
                 page_text(quota_page) + page_text(snapshot_page) + page_text(global_page) +
                 "\n\n");
}

Output show_peer_help(Session&, Args) { return printed(page_text(peer_page)); }
Output show_volume_help(Session&, Args) { return printed(page_text(volume_page)); }
Output show_bitrot_help(Session&, Args) { return printed(page_text(bitrot_page)); }
Output show_quota_help(Session&, Args) { return printed(page_text(quota_page)); }
Output show_snapshot_help(Session&, Args) { return printed(page_text(snapshot_page)); }
Output show_global_help(Session&, Args) { return printed(page_text(global_page)); }
Output show_system_help(Session&, Args) { return printed(entry_lines(HelpGroup::system)); }

}  // namespace ashlar::cli
