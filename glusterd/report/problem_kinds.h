// The kinds of problems that `gluster health` lists. Administrators mute a kind by its code, and
// alert rules select it, so a code never changes.
//
// To add a kind, add a line to the table and pass coded("CODE") to Findings in place of a topic.
// tools/generate-docs writes the table to docs/reference/problems.md. The findings of the features
// appear in the order of their topics in this table.
#pragma once

#include <algorithm>
#include <string_view>

namespace ashlar::glusterd {

/// Whether a problem can name a volume. Only then can it be muted for one volume.
enum ProblemScope : bool { of_pool, of_volume };

struct ProblemKind {
  std::string_view code, topic;
  std::string_view title;  ///< Heads a group of such problems.
  ProblemScope scope = of_pool;
  /// Planned work on a node causes this problem, so the node's maintenance silences it.
  bool is_outage = false;

  constexpr ProblemKind in_topic(std::string_view other) const {
    return {code, other, title, scope, is_outage};
  }
};

// clang-format off
inline constexpr ProblemKind problem_kinds[] = {
    {"node-down", "peers", "nodes are not connected", of_pool, true},
    {"node-not-reporting", "peers", "nodes do not report", of_pool, true},
    {"nodes-disconnected", "peers", "nodes do not reach each other", of_pool, true},
    {"node-old-release", "peers", "nodes run an older release", of_pool},
    {"peer-refused", "peers", "nodes, bricks or clients run a release that is too old", of_pool},
    {"wrong-address", "peers", "addresses lead clients to the wrong bricks", of_volume},
    {"pool-not-formed", "peers", "peers of GlusterFS are not in the pool yet", of_pool},
    {"pool-no-leader", "quorum", "the configuration cannot be changed", of_pool},
    {"volume-no-quorum", "quorum", "sets of bricks have lost their quorum", of_volume},
    {"brick-down", "bricks", "bricks do not run", of_volume, true},
    {"brick-crashing", "bricks", "bricks keep crashing", of_volume},
    {"brick-held", "bricks", "bricks wait for server quorum", of_volume, true},
    {"brick-unresponsive", "bricks", "bricks do not respond", of_volume, true},
    {"brick-directory", "bricks", "directories of bricks are missing or wrong", of_volume, true},
    {"disk-hung", "bricks", "disks do not answer", of_volume, true},
    {"brick-lagging", "bricks", "clients have left bricks behind", of_volume, true},
    {"brick-waiting", "bricks", "bricks cannot serve without their partners", of_volume, true},
    {"partner-unreachable", "bricks", "the two bricks of sets cannot reach each other", of_volume, true},
    {"witness-unreachable", "bricks", "bricks of replica 2 sets reach no witness", of_volume, true},
    {"thin-arbiter", "bricks", "thin arbiters cannot cover the failure of every brick", of_volume, true},
    {"volume-unsupported", "bricks", "this release cannot serve some volumes", of_volume},
    {"volume-full", "space", "sets of bricks refuse writes because they are full", of_volume},
    {"brick-space-low", "space", "bricks are short of space", of_volume},
    {"brick-inodes-low", "space", "bricks are short of inodes", of_volume},
    {"node-space-low", "space", "the configuration or the logs are short of space", of_pool},
    {"self-heal-down", "heals", "self-heal daemons do not run", of_volume, true},
    {"brick-unverified", "heals", "bricks may have lost recent changes", of_volume, true},
    {"heal-backlog", "heals", "volumes have files that need heal", of_volume, true},
    {"split-brain", "heals", "files are in split brain", of_volume},
    {"files-set-aside", "heals", "self-heal has moved files out of volumes", of_volume},
    {"files-rolled-back", "heals", "dispersed files have lost writes that were not synced", of_volume},
    {"checksums-off", "checksums", "bricks do not keep checksums", of_volume},
    {"checksums-incomplete", "checksums", "files have no checksums yet", of_volume},
    {"corrupted-files", "checksums", "bricks have corrupted files", of_volume},
    {"blocks-repaired", "checksums", "bricks have had corrupted blocks", of_volume},
    {"scrub-paused", "checksums", "scrubbers are paused", of_volume},
    {"scrub-overdue", "checksums", "scrubs take longer than their period", of_volume},
    {"journal-failing", "journal", "bricks cannot write their change journals", of_volume},
    {"journal-short", "journal", "change journals hold less than a day", of_volume},
    {"quota-soft-limit", "quota", "directories, users or groups are over their soft limits", of_volume},
    {"quota-hard-limit", "quota", "directories, users or groups have reached their hard limits", of_volume},
    {"quota-limit-lost", "quota", "limits of GlusterFS have not been taken over", of_volume},
    {"quota-uncertain", "quota", "the usage of quotas is inexact or unknown", of_volume},
    {"snapshot-overdue", "snapshots", "scheduled snapshots are overdue", of_volume},
    {"snapshot-limit", "snapshots", "volumes have reached their limits of snapshots", of_volume},
    {"snapshot-stuck", "snapshots", "bricks cannot delete or restore snapshots", of_volume},
    {"snapshot-not-served", "snapshots", "bricks do not serve snapshots", of_volume},
    {"snapshot-degraded", "snapshots", "snapshots have copies that await heal", of_volume},
    {"clone-in-old-brick", "snapshots", "former bricks contain bricks of clones", of_volume},
    {"recycle-down", "recycle", "recycle bins do not expire", of_volume, true},
    {"recycle-early", "recycle", "deleted files expire early", of_volume},
    {"s3-down", "s3", "S3 gateways are offline", of_volume, true},
    {"s3-policy", "s3", "statements in the policies of S3 buckets can never apply", of_volume},
    {"s3-lifecycle-late", "s3", "lifecycle rules of S3 buckets are not applied", of_volume},
    {"s3-lifecycle-day", "s3", "lifecycle rules of S3 buckets use a shortened day", of_volume},
    {"georep-faulty", "geo-replication", "geo-replication sessions are faulty", of_volume},
    {"georep-stopped", "geo-replication", "geo-replication sessions do not run", of_volume},
    {"georep-failures", "geo-replication", "geo-replication sessions cannot replicate some items", of_volume},
    {"georep-behind", "geo-replication", "geo-replication sessions are behind", of_volume},
    {"georep-receiver-down", "geo-replication", "receivers of geo-replication do not run", of_volume, true},
    {"failure-domain", "placement", "racks or zones hold too many bricks of a set", of_volume},
    {"node-maintenance", "spares", "nodes are in maintenance", of_pool},
    {"no-spare", "spares", "volumes have no spare left", of_volume},
    {"spare-unusable", "spares", "spares are unusable", of_volume, true},
    {"brick-unencrypted", "encryption", "bricks or spares lack the required encryption", of_volume},
    {"class-full", "classes", "storage classes are full", of_volume},
    {"class-runs-failing", "classes", "class runs keep failing", of_volume},
    {"task-failed", "tasks", "rebalances or brick removals have failed", of_volume},
    {"files-remain", "tasks", "rebalances, brick removals or class runs have left files behind", of_volume},
    {"webhook-failing", "webhooks", "posts to webhooks fail", of_pool},
    {"tracing-failing", "tracing", "posts of traces fail", of_pool},
    {"monitoring-port", "monitoring", "metrics are not served", of_pool},
    {"console-down", "monitoring", "the console is not served", of_pool},
    {"clock-skew", "clocks", "the clocks of nodes differ", of_pool},
    {"name-resolution", "names", "names of nodes do not resolve correctly", of_pool},
    {"port-unreachable", "ports", "ports of bricks cannot be reached", of_pool},
    {"certificate-expiring", "certificates", "certificates expire soon", of_pool},
    {"certificate-invalid", "certificates", "certificates have expired or cannot be read", of_pool},
    {"grant-expiring", "certificates", "grants expire within 14 days, or have expired", of_volume},
    {"key-readable", "certificates", "other users than root can read keys", of_pool},
    {"host-refused", "access", "volumes refuse hosts that could use them before the upgrade", of_volume},
    {"option-ignored", "options", "options of GlusterFS have no effect", of_volume},
    {"feature-inherited", "features", "snapshots or sessions of GlusterFS need attention", of_volume},
};
// clang-format on

/// Returns nullptr for an unknown code.
constexpr const ProblemKind* find_problem_kind(std::string_view code) {
  const ProblemKind* found = std::ranges::find(problem_kinds, code, &ProblemKind::code);
  return found == std::end(problem_kinds) ? nullptr : found;
}

/// A code that is not in the table does not compile.
consteval ProblemKind coded(std::string_view code) {
  return *std::ranges::find(problem_kinds, code, &ProblemKind::code);
}

}  // namespace ashlar::glusterd
