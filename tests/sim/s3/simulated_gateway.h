// A simulated volume with an S3 gateway, and a client for it.
#pragma once

#include <gtest/gtest.h>

#include <functional>

#include "tests/lib/places.h"
#include "tests/sim/georep/simulated_site.h"
#include "xlators/protocol/s3/http/connection.h"
#include "xlators/protocol/s3/text/fields.h"

namespace ashlar::sim {

struct HttpReply {
  int status = 0;  ///< 0: the connection has ended without a reply.
  std::string head, body;

  std::string header(const std::string& name) const;
  /// The text of the first XML element of this name.
  std::string element(const std::string& name) const;
};

/// One connection to the gateway. All functions suspend.
class HttpClient {
 public:
  explicit HttpClient(Lane& lane, std::string access_key = "KEY");
  HttpClient(Lane& lane, std::unique_ptr<Transport> transport)
      : lane_(lane), access_key_("KEY"), connection_(lane, std::move(transport), counters_) {}

  /// Sends a head that is signed with Signature Version 2.
  /// target  its query may have only parameters that this version signs, in sorted order
  void begin(const std::string& method, const std::string& target, std::size_t body_bytes,
             const s3::Fields& headers = {});
  void send(std::string_view bytes);
  /// Reads the reply.
  HttpReply finish();

 private:
  Lane& lane_;
  const std::string access_key_;
  s3::GatewayStatus counters_;
  s3::Connection connection_;
};

class SimulatedGateway {
 public:
  /// Runs `test` on a fiber, with the bucket "bucket". It skips the test if bricks cannot run.
  /// kind  the name of a Shape
  static void run(std::string_view kind, std::uint64_t seed,
                  const std::function<void(SimulatedGateway&)>& test);

  /// below  translators between the gateway and write-behind, without their children
  void start(const GraphSpec& below = {});
  /// Stops the gateway as a change of the graph does.
  void stop();
  /// Cuts the power of all bricks and kills the gateway, and then starts them again.
  void lose_power();

  HttpReply request(const std::string& method, const std::string& target,
                    std::string_view body = {}, const s3::Fields& headers = {});
  /// Returns the ID of a new multipart upload.
  std::string create_upload(const std::string& path);
  /// The sorted paths of everything in the bucket, as a mount would show them.
  std::vector<std::string> entries();
  /// A value in the gateway's statedump.
  std::uint64_t dumped(const std::string& name) const;

  SimLane lane;
  SimNetwork network{lane};
  XlatorLoader loader{places::built_xlators()};
  SimulatedSite site;

 private:
  SimulatedGateway(const Shape& shape, std::uint64_t seed)
      : lane(seed), site("site", shape, lane, network, loader, RandomStream(seed)) {}
  std::string process() const { return "gateway" + std::to_string(starts_); }

  std::unique_ptr<Graph> graph_;
  int starts_ = 0;
};

}  // namespace ashlar::sim
