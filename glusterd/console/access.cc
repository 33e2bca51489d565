// Checks tokens, session cookies and the origin of requests.
#include "glusterd/console/access.h"

#include <curl/curl.h>
#include <fmt/format.h>
#include <openssl/evp.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <chrono>
#include <cstddef>
#include <memory>

#include "core/text/text_parts.h"
#include "core/text/units_text.h"
#include "glusterd/store/file_ops.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {
namespace {

// The prefix makes browsers accept the cookie only from this host, and only over HTTPS.
constexpr std::string_view session_cookie = "__Host-ashlar-session";
constexpr std::chrono::seconds session_time = std::chrono::hours(12);
constexpr std::ptrdiff_t sessions_per_token_max = 50;

/// The bearer token, or the password of basic authentication. It is empty if there is neither.
std::string presented_token(std::string_view authorization) {
  const std::string scheme = units::lower_case(authorization.substr(0, authorization.find(' ')));
  const std::string_view value = units::trimmed(authorization.substr(scheme.size()));
  if (scheme == "bearer") return std::string(value);
  if (scheme != "basic") return "";
  std::string decoded(value.size() + 1, '\0');
  if (EVP_DecodeBlock(reinterpret_cast<unsigned char*>(decoded.data()),
                      reinterpret_cast<const unsigned char*>(value.data()),
                      static_cast<int>(value.size())) < 0)
    return "";
  decoded.resize(decoded.find('\0'));  // padding decodes to zero bytes
  const std::size_t colon = decoded.find(':');
  return colon == std::string::npos ? "" : decoded.substr(colon + 1);
}

/// Finds NAME=VALUE in a list such as a Cookie header or a form. Returns "" if it is missing.
std::string_view listed_value(std::string_view list, char separator, std::string_view name) {
  while (!list.empty()) {
    std::string_view item = units::trimmed(take_until(list, separator));
    if (units::take(item, name) && units::take(item, "=")) return item;
  }
  return {};
}

std::string posted_token(std::string_view form) {
  std::string encoded(listed_value(form, '&', "token"));
  std::ranges::replace(encoded, '+', ' ');
  const std::unique_ptr<char, void (*)(void*)> decoded(
      curl_easy_unescape(nullptr, encoded.c_str(), 0, nullptr), curl_free);
  return decoded == nullptr ? "" : std::string(units::trimmed(decoded.get()));
}

std::string_view session_id_of(const HttpRequest& request) {
  return listed_value(request.header("cookie"), ';', session_cookie);
}

std::string cookie_line(std::string_view id, std::chrono::seconds time) {
  return fmt::format("Set-Cookie: {}={}; Path=/; Max-Age={}; Secure; HttpOnly; SameSite=Lax\r\n",
                     session_cookie, id, time.count());
}

}  // namespace

// A token has 256 random bits, so its digest needs neither a salt nor stretching.
std::string console_token_digest(std::string_view token) {
  return keyed_digest("ashlar-console", token);
}

// Sec-Fetch-Site is also right behind a proxy that changes the Host header. Browsers send it only
// to HTTPS and loopback addresses. A request with neither header does not come from a page.
bool is_cross_origin(const HttpRequest& request) {
  if (const std::string_view site = request.header("sec-fetch-site"); !site.empty())
    return site != "same-origin" && site != "none";
  std::string_view origin = request.header("origin");
  if (origin.empty()) return false;
  const bool has_scheme = units::take(origin, "https://") ||
                          (request.channel != HttpChannel::tls && units::take(origin, "http://"));
  return !has_scheme || origin != request.header("host");
}

void ConsoleAccess::create_node_token() const {
  if (settings_.monitoring_port == 0) return;
  const std::string path = token_path();
  const Result<Void> created = offload([&]() -> Result<Void> {
    struct stat status{};
    if (::lstat(path.c_str(), &status) == 0 || errno != ENOENT) return Void{};
    DiskOps disk;
    return replace_file(disk, path, make_secret() + "\n");
  });
  if (!created) log_.error("cannot create the node's token: {}", describe(created.error()));
}

// The file is read for each request, so a new token needs no restart. Blocks.
Result<std::string> ConsoleAccess::read_node_token() const {
  constexpr std::size_t shortest = 16;
  const std::string path = token_path();
  TRY(std::string token, read_file(path));
  token.resize(std::min(token.size(), token.find_first_of("\r\n")));
  struct stat status{};
  if (::stat(path.c_str(), &status) == 0 && (status.st_mode & 077) == 0 && token.size() >= shortest)
    return token;
  return fail(Errno::inval, "glusterd",
              path + " must have mode 600 and hold at least 16 characters");
}

Result<std::optional<ConsoleUser>> ConsoleAccess::holder_of(const std::string& digest,
                                                            HttpChannel channel) const {
  if (channel == HttpChannel::tls)
    for (const ConsoleToken& token : pool_.tokens)
      if (is_same_secret(token.digest, digest)) return ConsoleUser{token.name, token.is_operator};
  const Result<std::string> own = offload([this] { return read_node_token(); });
  // A node without a monitoring port has no token of its own.
  if (!own && channel != HttpChannel::tls) return std::unexpected(own.error());
  if (!own || !is_same_secret(console_token_digest(*own), digest)) return std::nullopt;
  return ConsoleUser{.name = "node token"};
}

// A session refers to its token, so that it ends when the token is removed.
Result<std::optional<ConsoleUser>> ConsoleAccess::identify(const HttpRequest& request) const {
  if (request.channel == HttpChannel::unix_socket) return ConsoleUser{.name = "local socket"};
  const std::string token = presented_token(request.header("authorization"));
  if (!token.empty() || request.channel != HttpChannel::tls)
    return holder_of(console_token_digest(token), request.channel);
  const std::string_view id = session_id_of(request);
  for (const Session& session : sessions_)
    if (is_same_secret(session.id, id) && lane_.now() < session.end)
      return holder_of(std::string(session.token_digest), request.channel);
  return std::nullopt;
}

std::optional<std::string> ConsoleAccess::log_in(const HttpRequest& request) {
  const std::string digest = console_token_digest(posted_token(request.body));
  const std::optional<ConsoleUser> user = holder_of(digest, request.channel).value_or(std::nullopt);
  if (!user) {
    log_.warning("console: refused a login from {}", request.peer);
    return std::nullopt;
  }
  log_.info("console: {} has logged in from {}", user->name, request.peer);
  sessions_.remove_if([&](const Session& session) { return session.end <= lane_.now(); });
  if (std::ranges::count(sessions_, digest, &Session::token_digest) >= sessions_per_token_max)
    sessions_.erase(std::ranges::find(sessions_, digest, &Session::token_digest));
  sessions_.push_back({make_secret(), digest, lane_.now() + session_time});
  return cookie_line(sessions_.back().id, session_time);
}

std::string ConsoleAccess::log_out(const HttpRequest& request) {
  const std::string_view id = session_id_of(request);
  sessions_.remove_if([&](const Session& session) { return is_same_secret(session.id, id); });
  return cookie_line("", {});
}

}  // namespace ashlar::glusterd
