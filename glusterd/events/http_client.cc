// Parses URLs, and runs libcurl's blocking interface on a thread of the pool.
#include "glusterd/events/http_client.h"

#include <curl/curl.h>
#include <fmt/format.h>
#include <sys/stat.h>

#include <algorithm>
#include <cstddef>
#include <sstream>
#include <vector>

#include "core/lane.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

using ParsedUrl = std::unique_ptr<CURLU, void (*)(CURLU*)>;

/// Null if `url` is invalid.
ParsedUrl parse_url(const std::string& url) {
  ParsedUrl parsed(curl_url(), curl_url_cleanup);
  if (url.contains('\0') || curl_url_set(parsed.get(), CURLUPART_URL, url.c_str(), 0) != CURLUE_OK)
    parsed.reset();
  return parsed;
}

std::string url_part(const ParsedUrl& url, CURLUPart part) {
  char* text = nullptr;
  if (url == nullptr || curl_url_get(url.get(), part, &text, 0) != CURLUE_OK) return "";
  const std::unique_ptr<char, void (*)(void*)> owned(text, curl_free);
  return text;
}

std::size_t discard_response(char*, std::size_t size, std::size_t count, void*) {
  return size * count;
}

int abort_if_canceled(void* flag, curl_off_t, curl_off_t, curl_off_t, curl_off_t) {
  return static_cast<const std::atomic<bool>*>(flag)->load() ? 1 : 0;
}

/// Reads the lines "NAME: VALUE" of a file that holds credentials. It is read for each post, so new
/// credentials need no restart. No error quotes its content. Blocks.
Result<std::vector<std::string>> read_header_lines(const std::string& path) {
  std::vector<std::string> lines;
  if (path.empty()) return lines;
  const Result<std::string> text = read_file(path);
  if (!text) return fail(Errno::notconn, "glusterd", describe(text.error()));
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0 || (status.st_mode & 077) != 0)
    return fail(Errno::notconn, "glusterd", path + " must have mode 600");
  std::istringstream in(*text);
  for (std::string line; std::getline(in, line);) {
    if (line.ends_with('\r')) line.pop_back();
    if (line.empty()) continue;
    const std::size_t colon = line.find(':');
    if (colon == 0 || colon == std::string::npos || line.find(' ') < colon ||
        !std::ranges::all_of(line, [](char c) { return c >= ' ' && c <= '~'; }))
      return fail(Errno::notconn, "glusterd",
                  path + " must consist of lines such as 'Authorization: Bearer TOKEN'");
    lines.push_back(std::move(line));
  }
  return lines;
}

}  // namespace

Result<Void> check_url(const std::string& url) {
  constexpr std::size_t bytes_max = 2048;
  const std::string scheme = url_part(parse_url(url), CURLUPART_SCHEME);
  if ((scheme == "http" || scheme == "https") && url.size() <= bytes_max) return Void{};
  return fail(Errno::inval, "glusterd",
              "the URL is not valid; give http://HOST/PATH or https://HOST/PATH");
}

std::string without_password(const std::string& url) {
  const ParsedUrl parsed = parse_url(url);
  if (url_part(parsed, CURLUPART_PASSWORD).empty()) return url;
  if (curl_url_set(parsed.get(), CURLUPART_PASSWORD, "***", 0) != CURLUE_OK) return "***";
  return url_part(parsed, CURLUPART_URL);
}

std::string host_of_url(const std::string& url) { return url_part(parse_url(url), CURLUPART_HOST); }

Result<Void> HttpClient::post(const HttpPost& request) {
  static const CURLcode initialized = curl_global_init(CURL_GLOBAL_DEFAULT);
  if (handle_ == nullptr && initialized == CURLE_OK)
    handle_.reset(curl_easy_init(), curl_easy_cleanup);
  if (handle_ == nullptr) return fail(Errno::notconn, "glusterd", "cannot initialize libcurl");
  return offload([&] { return perform(request); });
}

Result<Void> HttpClient::perform(const HttpPost& request) {
  TRY(const std::vector<std::string> header_lines, read_header_lines(settings_.headers_file));
  curl_slist* list = curl_slist_append(nullptr, "Content-Type: application/json");
  list = curl_slist_append(list, "Expect:");
  for (const std::string& line : header_lines) list = curl_slist_append(list, line.c_str());
  if (!request.bearer_token.empty())
    list = curl_slist_append(list, ("Authorization: Bearer " + request.bearer_token).c_str());
  const std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers(list, curl_slist_free_all);
  CURL* const handle = handle_.get();
  CURLcode code = CURLE_OK;
  const auto set = [&](CURLoption option, auto value) {
    if (code == CURLE_OK) code = curl_easy_setopt(handle, option, value);
  };
  set(CURLOPT_URL, request.url.c_str());
#if LIBCURL_VERSION_NUM >= 0x075500
  set(CURLOPT_PROTOCOLS_STR, "http,https");
#else
  set(CURLOPT_PROTOCOLS, long{CURLPROTO_HTTP | CURLPROTO_HTTPS});
#endif
  set(CURLOPT_FOLLOWLOCATION, 0L);
  set(CURLOPT_PROXY, settings_.proxy.c_str());
  set(CURLOPT_NOPROXY, settings_.no_proxy.c_str());
  // libcurl still searches the system's directory of authorities.
  if (!settings_.ca_file.empty()) set(CURLOPT_CAINFO, settings_.ca_file.c_str());
  set(CURLOPT_NOSIGNAL, 1L);
  set(CURLOPT_TIMEOUT, 10L);
  set(CURLOPT_USERAGENT, "Ashlar/" ASHLAR_VERSION);
  set(CURLOPT_HTTPHEADER, headers.get());
  set(CURLOPT_POSTFIELDS, request.body.c_str());
  set(CURLOPT_POSTFIELDSIZE_LARGE, static_cast<curl_off_t>(request.body.size()));
  set(CURLOPT_WRITEFUNCTION, &discard_response);
  set(CURLOPT_XFERINFOFUNCTION, &abort_if_canceled);
  set(CURLOPT_XFERINFODATA, static_cast<void*>(&is_canceled_));
  set(CURLOPT_NOPROGRESS, 0L);
  if (code == CURLE_OK) code = curl_easy_perform(handle);
  long status = 0;
  if (code == CURLE_OK) code = curl_easy_getinfo(handle, CURLINFO_RESPONSE_CODE, &status);
  if (code != CURLE_OK) return fail(Errno::notconn, "glusterd", curl_easy_strerror(code));
  if (status / 100 == 2) return Void{};
  const bool may_pass = status >= 500 || status == 408 || status == 429;
  return fail(may_pass ? Errno::again : Errno::perm, "glusterd",
              fmt::format("HTTP status {}", status));
}

}  // namespace ashlar::glusterd
