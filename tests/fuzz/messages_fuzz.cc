// The messages of all other programs. The first byte picks the message.
#include "rpc/codec/messages.h"
#include "rpc/codec/reports.h"

using namespace ashlar;

template <class... M>
static void read_nth(std::size_t n, std::span<const std::byte> bytes) {
  std::size_t at = 0;
  auto one = [&]<class Message>(Message*) {
    XdrReader in(bytes);
    std::ignore = xdr::read<Message>(in);
  };
  ((at++ == n % sizeof...(M) ? one(static_cast<M*>(nullptr)) : void()), ...);
}

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  using namespace msg;
  if (size == 0) return 0;
  read_nth<DumpRequest, DumpReply, CommonReply, PortByBrickRequest, PortByBrickReply, SignInRequest,
           SignOutRequest, SignReply, SetvolumeRequest, SetvolumeReply, GetspecRequest,
           GetspecReply, SetLkVerRequest, SetLkVerReply, EventNotifyRequest, EventNotifyReply,
           GetInfoRequest, GetInfoReply, BrickOpRequest, BrickOpReply, CacheInvalidationBody,
           RecallLeaseBody, InodelkContentionBody, EntrylkContentionBody, StatedumpBody,
           ReportRequest>(data[0], std::as_bytes(std::span(data + 1, size - 1)));
  return 0;
}
