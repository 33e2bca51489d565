// The main function of the unit tests.
//
//     PROGRAM [--gtest_...] [SOURCE...]
//
// With sources, the program runs only the cases that these define. The end of a path suffices.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <set>
#include <span>
#include <string>
#include <vector>

namespace {

struct Case {
  std::string name;
  std::string source;
};

/// The compiler and Meson reach the tree by different paths, so only the part within it counts.
std::string within_tree(const char* path) {
  const std::string normal = std::filesystem::path(path).lexically_normal();
  const std::size_t start = normal.rfind("tests/unit/");
  return "/" + (start == std::string::npos ? normal : normal.substr(start));
}

std::vector<Case> all_cases() {
  std::vector<Case> cases;
  const testing::UnitTest& program = *testing::UnitTest::GetInstance();
  for (int i = 0; i < program.total_test_suite_count(); ++i) {
    const testing::TestSuite& suite = *program.GetTestSuite(i);
    for (int j = 0; j < suite.total_test_count(); ++j) {
      const testing::TestInfo& test = *suite.GetTestInfo(j);
      cases.push_back({fmt::format("{}.{}", suite.name(), test.name()), within_tree(test.file())});
    }
  }
  return cases;
}

/// Excludes the cases of all other sources. Returns a problem by which a case could be lost.
std::string select_cases(std::span<char*> sources) {
  const std::vector<Case> cases = all_cases();
  std::set<std::string> selected;
  for (const char* source : sources) {
    const std::string end = within_tree(source);
    const std::size_t before = selected.size();
    for (const Case& one : cases)
      if (one.source.ends_with(end)) selected.insert(one.source);
    if (selected.size() == before) return fmt::format("{} adds no case of this program", source);
  }
  std::string filter = GTEST_FLAG_GET(filter);
  if (!filter.contains('-')) filter += '-';
  // GoogleTest ignores the variable if the command line has a filter.
  if (const char* common = std::getenv("GTEST_FILTER"); common && *common == '-')
    filter += fmt::format(":{}", common + 1);
  std::set<std::string> names;
  for (const auto& [name, source] : cases) {
    if (!source.ends_with(".cc")) return fmt::format("move {} from a header into a source", name);
    if (!names.insert(name).second) return fmt::format("rename one of the two cases {}", name);
    if (!selected.contains(source)) filter += ':' + name;
  }
  GTEST_FLAG_SET(filter, filter);
  return "";
}

}  // namespace

int main(int argc, char** argv) {
  testing::InitGoogleTest(&argc, argv);
  if (argc > 1) {
    if (const std::string problem = select_cases({argv + 1, argv + argc}); !problem.empty()) {
      fmt::print(stderr, "{}: {}\n", argv[0], problem);
      return 2;
    }
  }
  return RUN_ALL_TESTS();
}
