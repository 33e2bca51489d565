// Requests and replies of every fop. The first byte picks the fop.
#include "rpc/codec/glfs4.h"

using namespace ashlar;

namespace {

class AnyInode : public glfs4::RequestResolver {
 public:
  InodePtr inode(const Gfid& gfid) override { return table_.intern(gfid); }
  Result<FdPtr> fd(std::int64_t number, const Gfid& gfid) override {
    if (number < 0 || gfid.is_null()) return fail(Errno::badf);
    return FdPtr(new Fd(table_.intern(gfid), 0));
  }

 private:
  InodeTable table_{16};
};

template <class F>
void decode(std::span<const std::byte> bytes) {
  AnyInode world;
  Error fd_error;
  XdrReader request(bytes), reply(bytes);
  std::int64_t fd_number = 0;
  std::ignore = glfs4::decode_request<F>(request, world, {}, fd_error);
  std::ignore = glfs4::decode_reply<F>(reply, {}, fd_number);
}

template <class... F>
void decode_nth(FopList<F...>, std::size_t n, std::span<const std::byte> bytes) {
  std::size_t at = 0;
  ((at++ == n ? decode<F>(bytes) : void()), ...);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size == 0) return 0;
  decode_nth(AllFops{}, data[0] % AllFops::size, std::as_bytes(std::span(data + 1, size - 1)));
  return 0;
}
