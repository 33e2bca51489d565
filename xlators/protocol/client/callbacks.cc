// Turns the brick's callbacks into events for the translators above.
#include "protocol/keys.h"
#include "protocol/recovery/checkpoints.h"
#include "xlators/protocol/client/client.h"

namespace ashlar::client {

void CallbackProgram::serve(IncomingCall& call) {
  XdrReader body(call.arguments());
  client_.handle_callback(call.procedure(), body);
}

void ProtocolClient::handle_callback(std::uint32_t procedure, XdrReader& body) {
  switch (procedure) {
    case msg::child_up:
      return set_child_up(true);
    case msg::child_down:
      return set_child_up(false);
    case msg::cache_invalidation:
      if (auto m = xdr::read<msg::CacheInvalidationBody>(body); m)
        if (const auto gfid = Gfid::parse(m->gfid);
            gfid && (m->flags != 0 || m->xdata.dict.contains(retired_source::key)))
          notify_parents(CacheInvalidation{.gfid = *gfid,
                                           .flags = m->flags,
                                           .expire_time_s = m->expire_time_attr,
                                           .stat = m->stat,
                                           .parent_stat = m->parent_stat,
                                           .oldparent_stat = m->oldparent_stat,
                                           .xdata = std::move(m->xdata.dict)});
      return;
    case msg::recall_lease:
      if (auto m = xdr::read<msg::RecallLeaseBody>(body); m)
        notify_parents(RecallLease{.gfid = m->gfid, .lease_type = m->lease_type});
      return;
    case msg::inodelk_contention:
      if (auto m = xdr::read<msg::InodelkContentionBody>(body);
          m && m->domain == lock_delegation::recall_domain)
        lock_delegations_.recall(m->gfid);
      else if (m)
        notify_parents(InodelkContention{
            .gfid = m->gfid, .flock = m->flock, .pid = m->pid, .domain = std::move(m->domain)});
      return;
    case msg::entrylk_contention:
      if (auto m = xdr::read<msg::EntrylkContentionBody>(body); m)
        notify_parents(EntrylkContention{.gfid = m->gfid,
                                         .type = m->type,
                                         .pid = m->pid,
                                         .name = std::move(m->name),
                                         .domain = std::move(m->domain)});
      return;
    case generation::notice_procedure:
      if (const auto m = xdr::read<msg::SetvolumeRequest>(body))
        learn_generation(m->dict.dict, false);
      return;
    case lag::notice_procedure:
      if (const auto m = xdr::read<msg::SetvolumeRequest>(body)) lag_.handle_notice(m->dict.dict);
      return;
    case checkpoints::notice_procedure:
      if (const auto m = xdr::read<msg::SetvolumeRequest>(body))
        checkpoints_.handle_notice(m->dict.dict);
      return;
    default:
      // The other callbacks are for management connections, or come from a newer brick. A callback
      // needs no reply.
      log_.debug("callback {} is ignored", procedure);
  }
}

}  // namespace ashlar::client
