// The error of a failed change, for every combination of the children's answers.
#include "xlators/cluster/common/failed_change.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <array>
#include <string>
#include <vector>

namespace ashlar::cluster {
namespace {

struct NamelessGroup {
  static std::unexpected<Error> raise(Errno code, std::string detail) {
    return std::unexpected(Error(code, {}, std::move(detail)));
  }
};
std::string describe_answers(const NamelessGroup&, const Answers<Setxattr>&) { return {}; }

/// `codes` are the answers of the children that were asked, in a set of `size`.
void check_judgement(const std::vector<Errno>& codes, std::size_t size) {
  using enum FailedChange::Outcome;
  Answers<Setxattr> answers(size);
  std::string text;
  for (std::size_t child = 0; child < codes.size(); ++child) {
    answers[child].emplace();
    if (codes[child] != Errno::ok) answers[child].emplace(std::unexpected(Error(codes[child])));
    text += std::to_string(static_cast<int>(codes[child])) + " ";
  }
  const auto kind = [](Errno code) { return code == Errno::stale ? Errno::noent : code; };
  const auto count = [&](Errno code) {
    return static_cast<std::size_t>(std::ranges::count(codes, code, kind));
  };
  const FailedChange failure = judge_failure(
      NamelessGroup(), answers, [&](ChildSet refusers) { return refusers.size() * 2 > size; });
  for (const Errno code : {Errno::noent, Errno::exist, Errno::acces, Errno::nospc}) {
    const bool is_unanimous = count(code) == codes.size();
    if (!is_unanimous && (code == Errno::nospc || count(code) * 2 <= size)) continue;
    EXPECT_EQ(failure.outcome, is_unanimous ? unchanged : refused) << text;
    EXPECT_EQ(kind(failure.error.code), code) << text;
    EXPECT_EQ(failure.refusers.size(), count(code)) << text;
    return;
  }
  EXPECT_EQ(failure.outcome, in_doubt) << text;
  const std::size_t errors = codes.size() - count(Errno::ok) - count(Errno::notconn);
  if (errors == 0)
    EXPECT_EQ(failure.error.code, Errno::notconn) << text;
  else if (failure.error == Errno::nospc)
    EXPECT_GT(count(Errno::nospc), 0U) << text;
  else
    EXPECT_TRUE(failure.error == Errno::io && count(Errno::nospc) * 2 <= errors) << text;
}

TEST(FailedChange, IsInDoubtUnlessAQuorumHasRefusedItAlike) {
  constexpr std::array kinds = {Errno::ok,    Errno::notconn, Errno::nospc, Errno::noent,
                                Errno::stale, Errno::exist,   Errno::acces};
  for (std::size_t asked = 1, total = kinds.size(); asked <= 4; ++asked, total *= kinds.size())
    for (std::size_t number = 0; number < total && !HasFailure(); ++number) {
      std::vector<Errno> codes;
      for (std::size_t rest = number; codes.size() < asked; rest /= kinds.size())
        codes.push_back(kinds[rest % kinds.size()]);
      check_judgement(codes, asked);
      check_judgement(codes, asked + 1);
    }
}

}  // namespace
}  // namespace ashlar::cluster
