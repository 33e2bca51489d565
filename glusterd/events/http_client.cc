// Parses URLs, and runs libcurl's blocking interface on a thread of the pool.
#include "glusterd/events/http_client.h"

#include <curl/curl.h>
#include <fmt/format.h>

#include <cstddef>

#include "core/lane.h"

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
  if (handle_ == nullptr) return fail(Errno::again, "glusterd", "cannot initialize libcurl");
  return offload([&] { return perform(request); });
}

Result<Void> HttpClient::perform(const HttpPost& request) {
  curl_slist* list = curl_slist_append(nullptr, "Content-Type: application/json");
  list = curl_slist_append(list, "Expect:");
  if (!request.bearer_token.empty())
    list = curl_slist_append(list, ("Authorization: Bearer " + request.bearer_token).c_str());
  const std::unique_ptr<curl_slist, void (*)(curl_slist*)> headers(list, curl_slist_free_all);
  CURL* const handle = handle_.get();
  CURLcode code = CURLE_OK;
  const auto set = [&](CURLoption option, auto value) {
    if (code == CURLE_OK) code = curl_easy_setopt(handle, option, value);
  };
  set(CURLOPT_URL, request.url.c_str());
  set(CURLOPT_PROTOCOLS_STR, "http,https");
  set(CURLOPT_FOLLOWLOCATION, 0L);
  set(CURLOPT_PROXY, "");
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
  if (code != CURLE_OK) return fail(Errno::again, "glusterd", curl_easy_strerror(code));
  if (status / 100 == 2) return Void{};
  const bool may_pass = status >= 500 || status == 408 || status == 429;
  return fail(may_pass ? Errno::again : Errno::perm, "glusterd",
              fmt::format("HTTP status {}", status));
}

}  // namespace ashlar::glusterd
