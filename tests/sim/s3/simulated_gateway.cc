#include "tests/sim/s3/simulated_gateway.h"

#include <algorithm>

#include "xlators/protocol/s3/auth/signature_v2.h"
#include "xlators/protocol/s3/store/files.h"
#include "xlators/protocol/s3/text/dates.h"

namespace ashlar::sim {
namespace {

std::string text_between(const std::string& text, const std::string& before,
                         const std::string& after) {
  const std::size_t at = text.find(before);
  if (at == std::string::npos) return {};
  const std::size_t begin = at + before.size();
  return text.substr(begin, text.find(after, begin) - begin);
}

}  // namespace

std::string HttpReply::header(const std::string& name) const {
  return text_between(head, "\n" + name + ": ", "\r");
}

std::string HttpReply::element(const std::string& name) const {
  return text_between(body, "<" + name + ">", "<");
}

HttpClient::HttpClient(Lane& lane, std::string access_key)
    : lane_(lane),
      access_key_(std::move(access_key)),
      connection_(lane, SimNetwork::of(lane)->connect("gateway").value(), counters_) {}

void HttpClient::begin(const std::string& method, const std::string& target, std::size_t body_bytes,
                       const s3::Fields& headers) {
  const std::string date = s3::http_date(lane_.wall_time().sec);
  std::string lines, signed_lines;
  for (const s3::Field& header : headers) {
    lines += header.name + ": " + header.value + "\r\n";
    if (header.name.starts_with("x-amz-")) signed_lines += header.name + ":" + header.value + "\n";
  }
  const std::string signature =
      s3::sign_v2("secret", method + "\n\n\n" + date + "\n" + signed_lines + target);
  send(
      fmt::format("{} {} HTTP/1.1\r\nDate: {}\r\nAuthorization: AWS {}:{}\r\nContent-Length: {}\r\n"
                  "{}\r\n",
                  method, target, date, access_key_, signature, body_bytes, lines));
}

// If the gateway has closed the connection, the reply shows why.
void HttpClient::send(std::string_view bytes) { (void)connection_.send(bytes); }

HttpReply HttpClient::finish() {
  std::string text, piece(4096, '\0');
  while (const std::size_t bytes = connection_.read(piece).value_or(0)) {
    text.append(piece, 0, bytes);
    const std::size_t end = text.find("\r\n\r\n");
    if (end == std::string::npos) continue;
    HttpReply reply{std::stoi(text.substr(9, 3)), text.substr(0, end + 2), text.substr(end + 4)};
    const bool is_whole =
        reply.header("Transfer-Encoding").empty()
            ? reply.body.size() == std::stoul("0" + reply.header("Content-Length"))
            : reply.body.ends_with("\r\n0\r\n\r\n");
    if (is_whole) return reply;
  }
  return {};
}

void SimulatedGateway::run(std::string_view kind, std::uint64_t seed,
                           const std::function<void(SimulatedGateway&)>& test) {
  log_sink::set_level(LogLevel::critical);
  SimulatedGateway gateway(parse_shape(kind).value(), seed);
  if (!gateway.site.can_run())
    GTEST_SKIP() << "needs root and a file system with trusted.* and user.* xattrs";
  bool has_ended = false;
  gateway.lane.spawn([&] {
    gateway.site.start();
    gateway.start();
    EXPECT_EQ(gateway.request("PUT", "/bucket").status, 200);
    test(gateway);
    gateway.stop();
    gateway.site.stop();
    has_ended = true;
  });
  gateway.lane.run();
  EXPECT_TRUE(has_ended);
}

void SimulatedGateway::start(const GraphSpec& below) {
  ++starts_;
  GraphSpec spec = site.cluster_spec(process());
  const auto add = [&](const std::string& type, const OptionMap& options = {}) {
    spec.push_back({type, type, options, {spec.back().name}});
  };
  if (site.shape().is_sharded) add("features/shard", {{"shard-block-size", "65536"}});
  add("features/utime");
  add("performance/write-behind");
  for (const XlatorSpec& one : below) add(one.type, one.options);
  add("protocol/s3", {{"transport-type", "sim"},
                      {"address", "gateway"},
                      {"access-keys", "root:KEY:secret:0:0::,other:OTHER:secret:0:0::"}});
  graph_ = site.start_graph(spec);
  this_fiber::sleep_for(std::chrono::seconds(2));
}

void SimulatedGateway::stop() {
  if (graph_) graph_->stop();
  graph_.reset();
}

void SimulatedGateway::lose_power() {
  // Each brick must lose its power before the others have had time to sync anything.
  Nursery all;
  for (std::size_t brick = 0; brick < site.brick_count(); ++brick)
    all.spawn([this, brick] { site.cut_power(brick); });
  all.join();
  site.kill(process(), graph_);
  for (std::size_t brick = 0; brick < site.brick_count(); ++brick) site.start_brick(brick);
  start();
}

HttpReply SimulatedGateway::request(const std::string& method, const std::string& target,
                                    std::string_view body, const s3::Fields& headers) {
  HttpClient client(lane);
  client.begin(method, target, body.size(), headers);
  client.send(body);
  return client.finish();
}

std::string SimulatedGateway::create_upload(const std::string& path) {
  const HttpReply reply = request("POST", path + "?uploads");
  EXPECT_EQ(reply.status, 200) << reply.body;
  return reply.element("UploadId");
}

std::vector<std::string> SimulatedGateway::entries() {
  const Log log("test");
  GfidSequence gfids;
  const s3::Files files(site.client().top(), log, gfids, {.pid = 1});
  std::vector<std::string> paths;
  const std::function<void(const InodePtr&, const std::string&, const std::string&)> walk =
      [&](const InodePtr& parent, const std::string& name, const std::string& path) {
        const s3::Node node = files.find(parent, name).value().value();
        if (!node.stat.is_dir()) return;
        EXPECT_TRUE(files.read_directory(node.inode, {}, [&](DirEntry& entry) {
          paths.push_back(path + entry.name);
          walk(node.inode, entry.name, path + entry.name + "/");
          return true;
        }));
      };
  walk(files.inodes().root(), "bucket", "");
  std::ranges::sort(paths);
  return paths;
}

std::uint64_t SimulatedGateway::dumped(const std::string& name) const {
  StateDump dump;
  graph_->top().dump(dump);
  return std::stoull(text_between(dump.text(), "\n" + name + "=", "\n"));
}

}  // namespace ashlar::sim
