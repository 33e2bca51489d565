#pragma once

#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "client/volfile_source.h"
#include "rpc/server.h"

namespace ashlar {

/// As much of glusterd as a volfile needs.
class FakeGlusterd {
 public:
  explicit FakeGlusterd(Lane& lane) : server_(lane, "glusterd", {}, {}) {
    server_.add(handshake_);
    server_.add(portmap_);
  }
  /// Starts to listen and gives the port. Suspends.
  std::uint16_t listen(std::uint16_t port = 0) {
    Result<Endpoint> at = server_.listen(Endpoint::tcp("127.0.0.1", port));
    EXPECT_TRUE(at) << describe(at.error());
    return at ? at->port : 0;
  }
  void stop() { server_.stop(); }
  void tell_of_change() {
    server_.for_each([](Connection& connection) {
      connection.post_message(msg::programs::callback, msg::fetchspec, msg::Empty{});
    });
  }
  void ask_for_statedump(std::uint32_t pid) {
    server_.for_each([&](Connection& connection) {
      connection.post_message(msg::programs::callback, msg::statedump, msg::StatedumpBody{pid});
    });
  }

  std::string volfile = "volume v\n  type test/x\nend-volume\n";
  Gfid volume_id = Gfid::reserved(7);
  int ids_told = 0;
  int volfile_requests = 0;
  int refuses_with = 0;  ///< An errno.
  msg::GetspecRequest asked;
  std::vector<msg::SignInRequest> signed_in;
  std::vector<msg::SignOutRequest> signed_out;

 private:
  class Handshake final : public Program {
   public:
    explicit Handshake(FakeGlusterd& all) : Program(msg::programs::handshake, "h"), all_(all) {}
    void serve(IncomingCall& call) override {
      if (call.procedure() == msg::get_volume_info) {
        ++all_.ids_told;
        msg::GetInfoReply reply;
        reply.dict.dict.set_text(DictKey("volume_id"), all_.volume_id.text());
        return call.reply_message(reply);
      }
      XdrReader in(call.arguments());
      all_.asked = *xdr::read<msg::GetspecRequest>(in);
      ++all_.volfile_requests;
      const bool refuses = all_.refuses_with != 0;
      call.reply_message(msg::GetspecReply{.op_ret = refuses ? -1 : 0,
                                           .op_errno = all_.refuses_with,
                                           .spec = refuses ? "" : all_.volfile});
    }

   private:
    FakeGlusterd& all_;
  };
  class Portmap final : public Program {
   public:
    explicit Portmap(FakeGlusterd& all) : Program(msg::programs::portmap, "p"), all_(all) {}
    void serve(IncomingCall& call) override {
      XdrReader in(call.arguments());
      if (call.procedure() == msg::sign_in)
        all_.signed_in.push_back(*xdr::read<msg::SignInRequest>(in));
      else
        all_.signed_out.push_back(*xdr::read<msg::SignOutRequest>(in));
      call.reply_message(msg::SignReply{});
    }

   private:
    FakeGlusterd& all_;
  };

  Handshake handshake_{*this};
  Portmap portmap_{*this};
  RpcServer server_;
};

}  // namespace ashlar
