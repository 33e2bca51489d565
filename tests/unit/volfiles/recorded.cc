#include "volfiles/recorded.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <fstream>
#include <sstream>

namespace ashlar::recorded {

std::string text(const std::filesystem::path& file) {
  std::ifstream stream(file);
  EXPECT_TRUE(stream) << file;
  std::stringstream content;
  content << stream.rdbuf();
  return content.str();
}

std::string volfile_text(const std::filesystem::path& file) {
  std::string content = text(file);
  if (content.starts_with('#')) content.erase(0, content.find('\n') + 1);
  return content;
}

std::vector<std::string> command(const std::filesystem::path& file) {
  const std::string content = text(file);
  std::vector<std::string> words;
  if (!content.starts_with('#')) return words;
  std::istringstream line(content.substr(0, content.find('\n')));
  for (std::string word; line >> word;) words.push_back(word);
  return words;
}

Volfile sorted(Volfile volfile) {
  for (VolumeBlock& block : volfile.volumes) {
    std::ranges::sort(block.options, {}, &VolfileOption::key);
  }
  return volfile;
}

void restore_open_defaults(Volfile& volfile, const Volume& volume) {
  const auto is_default = [&](const char* key) { return !volume.options.contains(key); };
  for (VolumeBlock& block : volfile.volumes) {
    std::erase_if(block.options, [&](const VolfileOption& option) {
      return (option.key == "rpc-auth-allow-insecure" && is_default("server.allow-insecure")) ||
             (option.key == "client-bind-insecure" && is_default("client.bind-insecure")) ||
             ((option.key == "ashlar.bitrot" || option.key == "ashlar.has-peers") &&
              is_default("features.bitrot"));
    });
    for (VolfileOption& option : block.options)
      if (option.key.starts_with("auth.addr.") && option.value == "pool") option.value = "*";
  }
}

void adopt_identity(Volume& volume, const std::filesystem::path& brick_file) {
  const Result<Volfile> graph = parse_volfile(volfile_text(brick_file), brick_file.string());
  ASSERT_TRUE(graph) << describe(graph.error());
  volume.id = Gfid::parse(*graph->volumes.front().option("volume-id")).value();
  const std::string prefix = "auth.login.";
  const std::string suffix = ".password";
  for (const VolfileOption& option : graph->volumes.back().options) {
    if (!option.key.starts_with(prefix) || !option.key.ends_with(suffix)) continue;
    volume.username =
        option.key.substr(prefix.size(), option.key.size() - prefix.size() - suffix.size());
    volume.password = option.value;
  }
}

Volume volume(const Kind& kind) {
  Volume out{.name = kind.name,
             .type = kind.type,
             .replica = kind.replica,
             .arbiter = kind.arbiter,
             .disperse = kind.disperse,
             .redundancy = kind.redundancy};
  for (std::uint32_t i = 0; i < kind.brick_count; ++i) {
    out.bricks.push_back(
        {.host = "solo", .path = "/bricks/" + kind.name + "/b" + std::to_string(i + 1), .id = i});
  }
  set_creation_options(out);
  adopt_identity(out,
                 folder() / kind.folder / (kind.name + ".solo.bricks-" + kind.name + "-b1.vol"));
  return out;
}

}  // namespace ashlar::recorded
