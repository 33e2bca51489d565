// RPC headers and credentials, as a connection reads them. A caller that was read is written in
// every flavor that can carry it, and must come back the same.
#include <cstdlib>

#include "rpc/codec/onc.h"

using namespace ashlar;

namespace {

/// Groups that do not fit are left out, and an empty lock owner becomes the pid: neither may happen
/// twice.
void check_round_trip(const Call& caller, onc::Flavor flavor) {
  Call before = caller;
  for (int trip = 0; trip < 2; ++trip) {
    XdrWriter out;
    onc::begin_call(out, {1, 1}, 1, flavor, before);
    onc::finish(out, 0, 1);
    XdrReader in(out.view().subspan(onc::mark_bytes));
    const auto header = onc::read_call_header(in);
    Call after;
    if (!header || !onc::read_credential(header->flavor, header->credential, after)) std::abort();
    const bool is_same = after.uid == before.uid && after.gid == before.gid &&
                         after.pid == before.pid && after.groups == before.groups &&
                         after.lk_owner == before.lk_owner;
    if (trip == 1 && !is_same) std::abort();
    before = after;
  }
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const auto bytes = std::as_bytes(std::span(data, size));
  XdrReader reply(bytes);
  std::ignore = onc::read_reply_header(reply);
  XdrReader call(bytes);
  const auto header = onc::read_call_header(call);
  if (!header) return 0;
  Call caller;
  if (!onc::read_credential(header->flavor, header->credential, caller)) return 0;
  check_round_trip(caller, onc::Flavor::glusterfs_v2);
  check_round_trip(caller, onc::Flavor::glusterfs_v3);
  return 0;
}
