// The volfiles in volfiles/examples name only translators and options that exist.
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>

#include "core/loader.h"
#include "tests/lib/places.h"
#include "volfiles/recorded.h"
#include "volfiles/volfile.h"

namespace ashlar {
namespace {

void expect_known_type_and_options(XlatorLoader& loader, const VolumeBlock& block) {
  const Result<const XlatorModule*> module = loader.find(block.type);
  ASSERT_TRUE(module) << describe(module.error());
  const std::vector<OptionInfo> known = (*module)->options();
  for (const VolfileOption& option : block.options) {
    // The server does not declare its access rules, because their keys contain a brick's name.
    if (block.type == "protocol/server" && option.key.starts_with("auth.addr.")) continue;
    EXPECT_EQ(std::ranges::count(known, option.key, &OptionInfo::name), 1)
        << block.type << " has no option " << option.key;
  }
}

TEST(ExampleVolfiles, ParseAndNameOnlyExistingTranslatorsAndOptions) {
  XlatorLoader loader(places::built_xlators());
  int count = 0;
  for (const auto& file :
       std::filesystem::directory_iterator(places::source("volfiles/examples"))) {
    SCOPED_TRACE(file.path().string());
    const Result<Volfile> volfile = parse_volfile(recorded::text(file), file.path().string());
    ASSERT_TRUE(volfile) << describe(volfile.error());
    const Result<Volfile> used = select_root(*volfile, "");
    ASSERT_TRUE(used) << describe(used.error());
    EXPECT_EQ(used->volumes.size(), volfile->volumes.size()) << "a block is unused";
    for (const VolumeBlock& block : volfile->volumes) expect_known_type_and_options(loader, block);
    ++count;
  }
  EXPECT_GE(count, 10);
}

}  // namespace
}  // namespace ashlar
