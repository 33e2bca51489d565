// The kinds of problems that `gluster health` lists. Administrators mute a kind by its code, and
// alert rules select it, so a code never changes.
//
// To add a kind, add a line to the table and pass coded("CODE") to Findings in place of a topic.
// tools/generate-docs writes the table to docs/reference/problems.md.
#pragma once

#include <algorithm>
#include <string_view>

namespace ashlar::glusterd {

struct ProblemKind {
  std::string_view code, topic;
  std::string_view title;  ///< Heads a group of such problems.
  /// Planned work on a node causes this problem, so the node's maintenance silences it.
  bool is_outage = false;

  constexpr ProblemKind in_topic(std::string_view other) const {
    return {code, other, title, is_outage};
  }
};

// clang-format off
inline constexpr ProblemKind problem_kinds[] = {
    {"node-down", "peers", "nodes are not connected", true},
    {"node-not-reporting", "peers", "nodes do not report", true},
    {"nodes-disconnected", "peers", "nodes do not reach each other", true},
    {"node-old-release", "peers", "nodes run an older release"},
    {"pool-not-formed", "peers", "peers of GlusterFS are not in the pool yet"},
    {"pool-no-leader", "quorum", "the configuration cannot be changed"},
    {"volume-no-quorum", "quorum", "sets of bricks have lost their quorum"},
    {"brick-down", "bricks", "bricks do not run", true},
    {"brick-crashing", "bricks", "bricks keep crashing"},
    {"brick-held", "bricks", "bricks wait for server quorum", true},
    {"brick-unresponsive", "bricks", "bricks do not respond", true},
    {"brick-directory", "bricks", "directories of bricks are missing or wrong", true},
    {"disk-hung", "bricks", "disks do not answer", true},
    {"volume-unsupported", "bricks", "this release cannot serve some volumes"},
    {"volume-full", "space", "sets of bricks refuse writes because they are full"},
    {"brick-space-low", "space", "bricks are short of space"},
    {"brick-inodes-low", "space", "bricks are short of inodes"},
    {"node-space-low", "space", "the configuration or the logs are short of space"},
    {"self-heal-down", "heals", "self-heal daemons do not run", true},
    {"heal-backlog", "heals", "files need heal", true},
    {"split-brain", "heals", "files are in split brain"},
    {"task-failed", "tasks", "rebalances or brick removals have failed"},
    {"class-full", "classes", "storage classes are full"},
    {"class-runs-failing", "classes", "class runs keep failing"},
    {"brick-unencrypted", "encryption", "bricks or spares lack the required encryption"},
    {"checksums-off", "checksums", "bricks do not keep checksums"},
    {"checksums-incomplete", "checksums", "files have no checksums yet"},
    {"corrupted-files", "checksums", "bricks have corrupted files"},
    {"blocks-repaired", "checksums", "bricks have had corrupted blocks"},
    {"scrub-paused", "checksums", "scrubbers are paused"},
    {"scrub-overdue", "checksums", "scrubs take longer than their period"},
    {"journal-failing", "journal", "bricks cannot write their change journals"},
    {"journal-short", "journal", "change journals hold less than a day"},
    {"quota-soft-limit", "quota", "directories, users or groups are over their soft limits"},
    {"quota-hard-limit", "quota", "directories, users or groups have reached their hard limits"},
    {"quota-uncertain", "quota", "the usage of quotas is inexact or unknown"},
    {"snapshot-overdue", "snapshots", "scheduled snapshots are overdue"},
    {"snapshot-limit", "snapshots", "volumes have reached their limits of snapshots"},
    {"snapshot-stuck", "snapshots", "bricks cannot delete or restore snapshots"},
    {"snapshot-not-served", "snapshots", "bricks do not serve snapshots"},
    {"clone-in-old-brick", "snapshots", "former bricks contain bricks of clones"},
    {"recycle-down", "recycle", "recycle bins do not expire", true},
    {"recycle-early", "recycle", "deleted files expire early"},
    {"s3-down", "s3", "S3 gateways are offline", true},
    {"georep-faulty", "geo-replication", "geo-replication sessions are faulty"},
    {"georep-stopped", "geo-replication", "geo-replication sessions do not run"},
    {"georep-failures", "geo-replication", "geo-replication sessions cannot replicate some items"},
    {"georep-behind", "geo-replication", "geo-replication sessions are behind"},
    {"georep-receiver-down", "geo-replication", "receivers of geo-replication do not run", true},
    {"failure-domain", "placement", "racks or zones hold too many bricks of a set"},
    {"node-maintenance", "spares", "nodes are in maintenance"},
    {"no-spare", "spares", "volumes have no spare left"},
    {"spare-unusable", "spares", "spares are unusable", true},
    {"webhook-failing", "webhooks", "posts to webhooks fail"},
    {"tracing-failing", "tracing", "posts of traces fail"},
    {"monitoring-port", "monitoring", "metrics are not served"},
    {"console-down", "monitoring", "the console is not served"},
    {"clock-skew", "clocks", "the clocks of nodes differ"},
    {"name-resolution", "names", "names of nodes do not resolve correctly"},
    {"port-unreachable", "ports", "ports of bricks cannot be reached"},
    {"certificate-expiring", "certificates", "certificates expire soon"},
    {"certificate-invalid", "certificates", "certificates have expired or cannot be read"},
    {"key-readable", "certificates", "other users than root can read keys"},
    {"option-ignored", "options", "options of GlusterFS have no effect"},
    {"feature-inherited", "features", "snapshots or sessions of GlusterFS need attention"},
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
