// The request with which a front end takes over the unreported errors of changes that were logged
// under write delegations, before it stops using a graph. It never leaves the client.
#pragma once

#include <cstring>
#include <string>
#include <string_view>
#include <vector>

#include "protocol/mount/unwritten.h"

namespace ashlar::failed_changes {

/// In a request to performance/delegations, with the value 1: it completes its log, returns its
/// errors under the same key, and forgets them. Suspends.
inline constexpr KeyName key{"ashlar.failed-changes"};

/// The next sync of `object` must fail with `code`.
struct Failure {
  Gfid object = Gfid::null();
  Errno code = Errno::ok;
};
/// As the object of a failure: whichever directory is synced next.
inline Gfid any_directory() { return Gfid::null(); }
/// As the object of a failure: every file, until a directory has been synced.
inline Gfid every_file() {
  Gfid gfid = Gfid::null();
  gfid.bytes.fill(0xff);
  return gfid;
}

inline Ipc request() {
  Ipc op{.op = unwritten::query_ipc};
  op.xdata.set_int(key, 1);
  return op;
}
inline Ipc::Reply reply(const std::vector<Failure>& failures) {
  Ipc::Reply made;
  made.xdata.set_bytes(key, std::string(reinterpret_cast<const char*>(failures.data()),
                                        failures.size() * sizeof(Failure)));
  return made;
}
inline std::vector<Failure> failures_in(const Ipc::Reply& answer) {
  const std::string_view bytes = answer.xdata.get_bytes(key).value_or("");
  std::vector<Failure> failures(bytes.size() / sizeof(Failure));
  for (std::size_t i = 0; i < failures.size(); ++i)
    std::memcpy(&failures[i], bytes.data() + i * sizeof(Failure), sizeof(Failure));
  return failures;
}

}  // namespace ashlar::failed_changes
