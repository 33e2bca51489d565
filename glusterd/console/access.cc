// Checks the Host header and the token, and serves a fixed list of files.
#include "glusterd/health/dashboard.h"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <openssl/evp.h>
#include <sys/stat.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>
#include <string_view>

#include "core/lane.h"
#include "glusterd/store/file_ops.h"
#include "rpc/tls/tls.h"

namespace ashlar::glusterd {
namespace {

struct DashboardFile {
  std::string_view path;
  const char* file;  // absolute, or in the dashboard's directory
  const char* type;
};

constexpr DashboardFile dashboard_files[] = {
    {"/", "index.html", "text/html; charset=utf-8"},
    {"/style.css", "style.css", "text/css; charset=utf-8"},
    {"/main.js", "main.js", "text/javascript; charset=utf-8"},
    {"/views.js", "views.js", "text/javascript; charset=utf-8"},
    {"/charts.js", "charts.js", "text/javascript; charset=utf-8"},
    {"/events.js", "events.js", "text/javascript; charset=utf-8"},
    {"/format.js", "format.js", "text/javascript; charset=utf-8"},
    {"/chart.min.js", "/usr/share/javascript/chart.js/chart.min.js",
     "text/javascript; charset=utf-8"},
};

// The page loads nothing from elsewhere, runs no inline script, and cannot be framed.
constexpr const char* dashboard_headers =
    "Content-Security-Policy: default-src 'self'; img-src data:; base-uri 'none'; "
    "frame-ancestors 'none'\r\nX-Content-Type-Options: nosniff\r\nCache-Control: no-store\r\n";

/// Names are not resolved, because their owner chooses the answer.
bool names_loopback(const std::string& host) {
  constexpr unsigned loopback_network = 127;
  in_addr v4{};
  return host == "localhost" || host == "::1" || host == "[::1]" ||
         (::inet_pton(AF_INET, host.c_str(), &v4) == 1 &&
          ntohl(v4.s_addr) >> 24 == loopback_network);
}

std::string host_without_port(std::string_view host) {
  return std::string(host.ends_with(']') ? host : host.substr(0, host.rfind(':')));
}

/// The bearer token, or the password of basic authentication. It is empty if there is neither.
std::string presented_token(std::string_view authorization) {
  constexpr std::string_view bearer = "Bearer ", basic = "Basic ";
  if (authorization.starts_with(bearer)) return std::string(authorization.substr(bearer.size()));
  if (!authorization.starts_with(basic)) return "";
  const std::string_view encoded = authorization.substr(basic.size());
  std::string decoded(encoded.size() + 1, '\0');
  if (EVP_DecodeBlock(reinterpret_cast<unsigned char*>(decoded.data()),
                      reinterpret_cast<const unsigned char*>(encoded.data()),
                      static_cast<int>(encoded.size())) < 0)
    return "";
  decoded.resize(decoded.find('\0'));  // padding decodes to zero bytes
  const std::size_t colon = decoded.find(':');
  return colon == std::string::npos ? "" : decoded.substr(colon + 1);
}

}  // namespace

void Dashboard::create_token() const {
  if (settings_.monitoring_port == 0) return;
  const std::string path = token_path();
  const Result<Void> created = offload([&]() -> Result<Void> {
    struct stat status{};
    if (::lstat(path.c_str(), &status) == 0 || errno != ENOENT) return Void{};
    DiskOps disk;
    return replace_file(disk, path, make_secret() + "\n");
  });
  if (!created) log_.error("cannot create the dashboard's token: {}", describe(created.error()));
}

// The file is read for each request, so a new token needs no restart. Blocks.
Result<std::string> Dashboard::read_token() const {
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

HttpReply Dashboard::answer(const HttpRequest& request) const {
  const auto* file = std::ranges::find(dashboard_files, request.path, &DashboardFile::path);
  const bool is_api = request.path == "/api/health";
  if (!is_api && file == std::end(dashboard_files))
    return {.status = 404, .body = "there are /, /api/health, /metrics and /healthz\n"};
  const bool is_local = !request.address || (names_loopback(std::string(*request.address)) &&
                                             names_loopback(host_without_port(request.host)));
  if (!is_local) {
    const Result<std::string> token = offload([this] { return read_token(); });
    if (!token) return {.status = 503, .body = describe(token.error()) + "\n"};
    if (!is_same_secret(*token, presented_token(request.authorization)))
      return {.status = 401,
              .body =
                  "give the token in dashboard.token in glusterd's working directory, as a "
                  "password or as a bearer token\n",
              .headers = "WWW-Authenticate: Basic realm=\"Ashlar\"\r\n"};
  }
  if (is_api) return {.type = "application/json", .body = report_(), .headers = dashboard_headers};
  // The page is installed beside the option groups.
  const std::string path = file->file[0] == '/'
                               ? std::string(file->file)
                               : settings_.groups_directory + "/../dashboard/" + file->file;
  Result<std::string> content = offload([&] { return read_file(path); });
  if (!content) return {.status = 503, .body = describe(content.error()) + "\n"};
  return {.type = file->type, .body = *std::move(content), .headers = dashboard_headers};
}

}  // namespace ashlar::glusterd
