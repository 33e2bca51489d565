// The names in a history, one on each line. The first byte of a line chooses its file.
#include <sys/stat.h>

#include "core/check.h"
#include "xlators/protocol/s3/model/history.h"
#include "xlators/protocol/s3/text/encoding.h"

using namespace ashlar;
using namespace ashlar::s3;

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string_view text(reinterpret_cast<const char*>(data), size);
  std::deque<Version> entries;
  for (const std::string_view line : split(text, '\n')) {
    if (line.empty()) continue;
    const Iatt file{.gfid = Gfid::reserved(static_cast<std::uint8_t>(line[0])), .mode = S_IFREG};
    if (auto entry = Version::of_entry(line.substr(1), file, {}))
      entries.push_back(*std::move(entry));
  }
  const History history(std::nullopt, std::move(entries), 0);
  const std::deque<Version>& versions = history.versions();
  check(versions.empty() || versions.front().is_marker, "a key without a file has a marker on top");
  for (std::size_t i = 1; i < versions.size(); ++i)
    check(versions[i - 1].order_ns >= versions[i].order_ns, "the newest version comes first");
  for (const Version& version : versions)
    check(history.find(history.id_of(version)) != nullptr, "each version has an ID");
  return 0;
}
