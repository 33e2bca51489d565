// Applies the rules that all kinds of findings share: age, pending heal, retention and mode.
#include "client/check/resolver.h"

#include <fmt/format.h>

#include <algorithm>

#include "core/text/name_text.h"

namespace ashlar::fsck {

void Resolver::restore(const std::vector<Finding>& findings) {
  for (const Finding& finding : findings) report(finding);
  for (const Finding& finding : findings)
    restored_.emplace(finding.path, finding.condition, finding.is_repaired);
}

void Resolver::report(const Finding& finding) {
  if (restored_.contains({finding.path, finding.condition, finding.is_repaired})) return;
  findings_.push_back(finding);
  log_.info("{} {}: {}{}{}", name_of(finding.kind), name_text::for_terminal(finding.path),
            finding.condition, finding.action.empty() ? "" : "; ", finding.action);
  settings_.on_finding(finding);
}

void Resolver::add_problem(const std::string& text) {
  ++summary_.problems;
  log_.warning("{}", name_text::for_terminal(text));
  settings_.on_problem(text);
}

Result<Void> Resolver::add_failure(std::string_view object, const Error& error) {
  if (repairs()) TRY_VOID(volume_.confirm_bricks());
  add_problem(fmt::format("{}: {}", object, describe(error)));
  return Void{};
}

Result<Void> Resolver::confirm_volume() {
  TRY_VOID(settings_.confirm_graph());
  return volume_.confirm_bricks();
}

Result<Verdict> Resolver::confirm(const Suspect& suspect, const Examine& examine) {
  TRY(Verdict finding, examine(suspect, Mode::report));
  if (!finding) return finding;
  // Only the scan knows the age of what has no handle.
  bool is_recent = finding->objects.empty() && is_young(suspect.age_s), is_retained = false;
  for (const Gfid& gfid : finding->objects) {
    TRY(const std::vector<Probe> probes, volume_.probe(gfid));
    for (const Probe& probe : probes) {
      is_recent |= probe.has_handle && is_young(probe.age_s) && !touched_.contains(gfid);
      is_retained |= probe.is_retained;
    }
  }
  if (is_recent) {
    ++summary_.young;
    return Verdict();
  }
  // Heal needs handles and names, so the findings about those cannot wait for it.
  if (!finding->objects.empty() && finding->kind != Kind::nameless_file) {
    std::vector<Gfid> objects = finding->objects;
    if (!suspect.parent.is_null()) objects.push_back(suspect.parent);
    for (const Gfid& gfid : objects) {
      TRY(const bool awaits_heal, volume_.awaits_heal(gfid));
      if (!awaits_heal) continue;
      ++summary_.skipped;
      log_.info("{} awaits self-heal and is skipped", name_text::for_terminal(finding->path));
      return Verdict();
    }
  }
  if (is_retained) {
    finding->remedy = Remedy::manual;
    finding->condition += "; WORM protects the file";
  }
  return finding;
}

Result<Void> Resolver::repair(const Suspect& suspect, const Finding& finding,
                              const Examine& examine) {
  pause();
  TRY_VOID(volume_.confirm_bricks());
  touched_.insert(suspect.gfid);
  touched_.insert(finding.objects.begin(), finding.objects.end());
  const Result<Verdict> result = examine(suspect, settings_.mode);
  if (result) {
    report(result->value_or(finding.repaired("it has gone meanwhile")));
    return Void{};
  }
  report(finding);
  // Without /lost+found, most other repairs would fail too.
  if (result.error() == Errno::notdir && !result.error().detail.empty())
    return std::unexpected(result.error());
  return add_failure("cannot repair " + finding.path, result.error());
}

Result<Void> Resolver::resolve(std::span<const Suspect> suspects, const Examine& examine,
                               bool is_certain) {
  constexpr std::size_t batch_max = 32;
  while (!suspects.empty()) {
    const std::span<const Suspect> batch = suspects.first(std::min(batch_max, suspects.size()));
    suspects = suspects.subspan(batch.size());
    pause();
    const auto verdicts =
        parallel(batch, [&](const Suspect& one) { return confirm(one, examine); });
    bool is_graph_confirmed = false;
    for (std::size_t i = 0; i < batch.size(); ++i) {
      if (!verdicts[i]) TRY_VOID(add_failure(batch[i].path, verdicts[i].error()));
      const Verdict finding = verdicts[i].value_or(std::nullopt);
      if (!finding) continue;
      if (!repairs() || !is_certain || finding->remedy == Remedy::manual) {
        report(*finding);
        continue;
      }
      // A file on a brick that the graph lacks would look absent.
      if (!std::exchange(is_graph_confirmed, true)) TRY_VOID(settings_.confirm_graph());
      TRY_VOID(repair(batch[i], *finding, examine));
    }
  }
  return Void{};
}

}  // namespace ashlar::fsck
