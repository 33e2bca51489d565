// HttpClient: posts JSON documents with libcurl. It speaks only HTTP and HTTPS, verifies
// certificates and follows no redirect. It ignores the proxy variables of the environment.
#pragma once

#include <atomic>
#include <memory>
#include <string>
#include <utility>

#include "core/result.h"
#include "glusterd/settings.h"

namespace ashlar::glusterd {

struct HttpPost {
  std::string url;
  std::string body;
  std::string bearer_token = {};  ///< Empty: no Authorization header.
};

/// errors  inval: it is no http or https URL
Result<Void> check_url(const std::string& url);
/// The URL with "***" in place of its password, if it has one.
std::string without_password(const std::string& url);
/// The host of the URL. Logs show no more than this, because a path can contain a secret.
std::string host_of_url(const std::string& url);

/// One fiber at a time may post. The connection is kept for the next post.
class HttpClient {
 public:
  explicit HttpClient(HttpSettings settings) : settings_(std::move(settings)) {}

  /// Suspends for at most ten seconds.
  /// errors  notconn: there was no response · again: the server has failed, and another attempt
  ///         may succeed · perm: the server has rejected the document
  Result<Void> post(const HttpPost& request);
  /// Makes the current post, and all later ones, fail within a second.
  void cancel() { is_canceled_ = true; }

 private:
  Result<Void> perform(const HttpPost& request);

  const HttpSettings settings_;
  std::shared_ptr<void> handle_;
  std::atomic<bool> is_canceled_ = false;
};

}  // namespace ashlar::glusterd
