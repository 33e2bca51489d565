// Encodes and signs events, and keeps one queue for each webhook.
#include "glusterd/events/webhooks.h"

#include <openssl/evp.h>
#include <openssl/hmac.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <nlohmann/json.hpp>
#include <string_view>
#include <vector>

#include "core/check.h"
#include "protocol/cli_protocol.h"

namespace ashlar::glusterd {
namespace {

const unsigned char* as_unsigned(std::string_view bytes) {
  return reinterpret_cast<const unsigned char*>(bytes.data());
}

/// RFC 7515, section 2.
std::string base64url(std::string_view bytes) {
  std::string text(4 * ((bytes.size() + 2) / 3) + 1, '\0');
  EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text.data()), as_unsigned(bytes),
                  static_cast<int>(bytes.size()));
  text.resize(text.find_first_of(std::string_view("=\0", 2)));
  std::ranges::replace(text, '+', '-');
  std::ranges::replace(text, '/', '_');
  return text;
}

/// A JSON Web Token (RFC 7519) with the claims that GlusterFS sends.
std::string signed_token(const std::string& secret, const std::string& event, std::int64_t now_s) {
  constexpr std::int64_t lifetime_s = 60;
  const std::string content =
      base64url(R"({"alg":"HS256","typ":"JWT"})") + '.' +
      base64url(cli_protocol::to_text(
          {{"iss", "gluster"}, {"sub", event}, {"iat", now_s}, {"exp", now_s + lifetime_s}}));
  std::array<char, EVP_MAX_MD_SIZE> digest{};
  unsigned size = 0;
  check(HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()), as_unsigned(content),
             content.size(), reinterpret_cast<unsigned char*>(digest.data()), &size) != nullptr,
        "OpenSSL has HMAC-SHA256");
  return content + '.' + base64url({digest.data(), size});
}

/// GlusterFS sends all fields as strings, except for these two.
nlohmann::json event_message(const NodeEvent& event) {
  nlohmann::json message = event.fields;
  if (const auto force = event.fields.find("force"); force != event.fields.end())
    message["force"] = force->second == "1";
  if (!event.options.empty()) {
    nlohmann::json& pairs = message["options"] = nlohmann::json::array();
    for (const auto& [key, value] : event.options)
      pairs.push_back(nlohmann::json::array({key, value}));
  }
  return message;
}

}  // namespace

HttpPost webhook_post(const Webhook& webhook, const Gfid& node, const NodeEvent& event,
                      std::int64_t now_s) {
  return {.url = webhook.url,
          .body = cli_protocol::to_text({{"nodeid", node.text()},
                                         {"ts", event.time_s},
                                         {"event", event.name},
                                         {"message", event_message(event)}}),
          .bearer_token = webhook.secret.empty() ? webhook.token
                                                 : signed_token(webhook.secret, event.name, now_s)};
}

void Webhooks::deliver(const NodeEvent& event) {
  constexpr Outbox::Policy policy{
      .kind = "webhook", .queued_max = 10'000, .retry_time = std::chrono::hours(1)};
  const PoolSettings& settings = cluster_.state().settings;
  const auto quiet = settings.event_options.find("disable-events-log");
  if (quiet == settings.event_options.end() || quiet->second != "True")
    log_.info("{} {}", event.name, cli_protocol::to_text(event_message(event)));
  if (is_closed_ || settings.webhooks.empty()) return;
  const auto shared = std::make_shared<const NodeEvent>(event);
  for (const Webhook& webhook : settings.webhooks) {
    std::shared_ptr<Target>& target = targets_[webhook.url];
    if (target == nullptr) target.reset(new Target{webhook, Outbox(policy, http_, counts_)});
    target->outbox.push([this, shared, current = &target->webhook] {
      return webhook_post(*current, cluster_.state().node, *shared, lane_.wall_time().sec);
    });
  }
}

void Webhooks::follow_settings() {
  if (is_closed_) return;
  const std::vector<Webhook>& webhooks = cluster_.state().settings.webhooks;
  for (auto at = targets_.begin(); at != targets_.end();) {
    const auto current = std::ranges::find(webhooks, at->first, &Webhook::url);
    if (current != webhooks.end()) {
      at->second->webhook = *current;
      ++at;
      continue;
    }
    nursery_.spawn([target = at->second] { target->outbox.close(); });
    at = targets_.erase(at);
  }
}

void Webhooks::close() {
  is_closed_ = true;
  parallel(targets_, [](auto& entry) {
    entry.second->outbox.close();
    return Void{};
  });
  nursery_.close();
}

std::string Webhooks::failure_of(const std::string& url) const {
  const auto found = targets_.find(url);
  return found == targets_.end() ? "" : found->second->outbox.failure_of(url);
}

std::size_t Webhooks::queued() const {
  std::size_t count = 0;
  for (const auto& [url, target] : targets_) count += target->outbox.size();
  return count;
}

}  // namespace ashlar::glusterd
