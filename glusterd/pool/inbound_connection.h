#pragma once

#include "glusterd/pool/pool.h"

namespace ashlar::glusterd {

struct Pool::Visitor {
  TlsTransport& transport;
  Frames& frames;
  bool was_accepted = false;  // by invited(): it may go on to join
  Gfid id = {};               // that was agreed on

  const std::string& name() const { return transport.peer().text; }
};

inline cli_protocol::Reply refusal_reply(const Refusal& refusal) {
  return {.op_ret = refusal.op_ret < 0 ? refusal.op_ret : -1,
          .op_errno = refusal.op_errno,
          .op_errstr = refusal.text};
}

}  // namespace ashlar::glusterd
