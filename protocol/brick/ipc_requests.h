// Every IPC request of Ashlar, and who may send it. protocol/server enforces this table, and passes
// on the numbers that are not in it. The header that defines a number describes the request.
#pragma once

#include <algorithm>
#include <array>
#include <cstdint>
#include <string_view>
#include <utility>

#include "protocol/bitrot.h"
#include "protocol/brick/deleted_files.h"
#include "protocol/brick/held_files.h"
#include "protocol/brick/salvage_requests.h"
#include "protocol/check/messages.h"
#include "protocol/cluster/clones.h"
#include "protocol/cluster/generation.h"
#include "protocol/cluster/lag.h"
#include "protocol/cluster/lead.h"
#include "protocol/cluster/lock_delegation.h"
#include "protocol/cluster/lost_writes.h"
#include "protocol/cluster/migration.h"
#include "protocol/cluster/stray_objects.h"
#include "protocol/cluster/thin_arbiter_link.h"
#include "protocol/delegation.h"
#include "protocol/georep.h"
#include "protocol/journal.h"
#include "protocol/mount/unwritten.h"
#include "protocol/names/name_votes.h"
#include "protocol/names/record_coverage.h"
#include "protocol/names/short_gfid.h"
#include "protocol/quota_keys.h"
#include "protocol/recovery/checkpoints.h"
#include "protocol/recovery/requests.h"
#include "protocol/recovery/survivals.h"
#include "protocol/recycle.h"
#include "protocol/s3/status.h"
#include "protocol/snapshot.h"

namespace ashlar::ipc_requests {

enum class Sender {
  any_client,      ///< The request changes nothing on the brick.
  writing_client,  ///< Any client but one with a read-only grant.
  trusted_client,  ///< It has logged in with the volume's credentials.
  heal_daemon,     ///< A trusted client, or a call with its pid if the brick has no credentials.
  own_process,
};

struct Row {
  std::uint32_t number;
  std::string_view name;
  Sender sender;
};

inline constexpr auto table = [] {
  using enum Sender;
  using Bitrot = bitrot::Request;
  return std::to_array<Row>({
      {std::to_underlying(Bitrot::list_damage), "list damage", heal_daemon},
      {std::to_underlying(Bitrot::last_scrub), "last scrub", heal_daemon},
      {std::to_underlying(Bitrot::name_restored), "name restored", heal_daemon},
      {std::to_underlying(Bitrot::confirm), "confirm blocks", heal_daemon},
      {std::to_underlying(Bitrot::confirm_file), "confirm file", heal_daemon},
      {std::to_underlying(Bitrot::check_computed), "check checksums", heal_daemon},
      {std::to_underlying(Bitrot::outvote), "outvote block", heal_daemon},
      {std::to_underlying(Bitrot::postpone), "postpone confirmation", heal_daemon},
      {std::to_underlying(Bitrot::status), "scrub status", own_process},
      {std::to_underlying(Bitrot::start_scrub), "start scrub", own_process},
      {std::to_underlying(Bitrot::accept), "accept damage", own_process},
      {std::to_underlying(Bitrot::checkpoint), "checkpoint", own_process},
      {std::to_underlying(Bitrot::failed_checkpoint), "failed checkpoint", own_process},
      {capture::control_ipc, "control snapshot", own_process},
      {capture::mark_ipc, "mark snapshot for heal", own_process},
      {checkpoints::take_ipc, "take checkpoint", writing_client},
      {checkpoints::time_ipc, "await checkpoint", any_client},
      {clones::support_ipc, "clone support", any_client},
      {delegation::renew_op, "renew lease", any_client},
      {deleted_files::list_ipc, "list deleted files", heal_daemon},
      {deleted_files::create_ipc, "create deleted file", writing_client},  // clients heal too
      {deleted_files::discard_ipc, "discard deleted file", heal_daemon},
      {fsck::scan_ipc, "scan handles", trusted_client},
      {fsck::probe_ipc, "probe handle", trusted_client},
      {fsck::examine_handle_ipc, "examine handle", trusted_client},
      {fsck::list_names_ipc, "list names", own_process},
      {fsck::examine_name_ipc, "examine name", own_process},
      {fsck::list_shards_ipc, "list shards", own_process},
      {fsck::examine_shard_ipc, "examine shard", own_process},
      // A worker belongs to another pool, so the receiver decides whether to admit it.
      {georep::ipc::probe, "probe receiver", any_client},
      {georep::ipc::begin, "begin replication", writing_client},
      {georep::ipc::save, "save progress", writing_client},
      {georep::ipc::promote, "promote secondary", own_process},
      {georep::ipc::salvage, "salvage secondary", own_process},
      {georep::ipc::status, "worker status", own_process},
      {held_files::hold_ipc, "hold file", own_process},
      {held_files::release_ipc, "release file", own_process},
      {held_files::purge_ipc, "purge unlinked files", own_process},
      {journal::read_ipc, "read journal", trusted_client},
      {journal::scan_ipc, "scan for changes", trusted_client},
      {journal::status_ipc, "journal status", trusted_client},
      {lag::check_ipc, "check brick", any_client},
      {lag::probe_disk_ipc, "probe disk", own_process},
      {lag::blocks_others_ipc, "query contention", own_process},
      {lag::leave_ipc, "leave brick", own_process},
      {lag::return_ipc, "return to brick", own_process},
      {late_clients::query_ipc, "query late clients", trusted_client},
      // A client that may only read needs a brick alone too. The lead changes no file.
      {lead::hold_ipc, "hold lead", any_client},
      {lead::release_ipc, "release lead", any_client},
      {lead::state_ipc, "query lead", any_client},
      {lead::force_ipc, "force lead", own_process},
      {linkto_writes::support_ipc, "migration support", any_client},
      {lost_writes::query_ipc, "query lost writes", any_client},
      {lost_writes::make_final_ipc, "make loss final", writing_client},
      {mapped_writes::hold_ipc, "hold lock delegation", own_process},
      {mapped_writes::release_ipc, "release lock delegation", own_process},
      {name_votes::hello_ipc, "begin name session", any_client},
      {name_votes::propose_ipc, "propose outcome", writing_client},
      {name_votes::notify_ipc, "report outcomes", writing_client},
      {name_votes::list_ipc, "list name records", any_client},
      {name_votes::progress_ipc, "list pending changes", any_client},
      {name_votes::coverage_ipc, "query record coverage", any_client},
      {name_votes::open_records_ipc, "list open records", any_client},
      {name_votes::older_clients_ipc, "list older clients", own_process},
      {peer_counts::query_ipc, "query peer counts", any_client},
      {peer_counts::update_ipc, "update peer counts", writing_client},
      {Survivals::absence_ipc, "report an absent peer", writing_client},
      {quota_keys::control_ipc, "control quota", own_process},
      {quota_keys::repairs_ipc, "count repairs", own_process},
      {recovery_keys::begin_period_ipc, "begin period", own_process},
      {recovery_keys::list_recent_ipc, "list recent changes", own_process},
      {recovery_keys::set_epochs_ipc, "set write epochs", own_process},
      {recovery_keys::sync_fragments_ipc, "sync written fragments", own_process},
      {recovery_keys::trim_recent_ipc, "trim recent changes", heal_daemon},
      {recycle::status_ipc, "recycle bin status", own_process},
      {s3::status_ipc, "gateway status", own_process},
      {salvage::control_ipc, "control salvage", own_process},
      {seal::set_ipc, "seal brick", trusted_client},
      {short_gfid::complete_ipc, "complete gfid", any_client},
      {strays::set_aside_ipc, "set stray aside", writing_client},  // every client heals names
      {thin_arbiter_report::ipc, "report thin arbiter", any_client},
      {unwritten::query_ipc, "query unwritten changes", own_process},
  });
}();

/// Returns the first row with this number, or nullptr.
constexpr const Row* find(std::uint32_t number) {
  const auto* const found = std::ranges::find(table, number, &Row::number);
  return found == table.end() ? nullptr : found;
}

static_assert(std::ranges::all_of(table, [](const Row& row) { return find(row.number) == &row; }),
              "two IPC requests have the same number");

}  // namespace ashlar::ipc_requests
