// Rules for the options of translators that GraphCheck cannot start, because they would open a
// brick or a socket.
#include "glusterd/commands/checks/option_rules.h"

#include <arpa/inet.h>
#include <fmt/format.h>
#include <openssl/err.h>
#include <openssl/ssl.h>

#include <algorithm>
#include <filesystem>
#include <memory>
#include <ranges>
#include <string>
#include <system_error>

#include "core/lane.h"
#include "glusterd/events/http_client.h"
#include "protocol/access/address_list.h"
#include "protocol/s3/bucket_name.h"
#include "rpc/transport/transport.h"
#include "volfiles/option_input.h"
#include "volfiles/option_support.h"
#include "volfiles/option_value.h"

namespace ashlar::glusterd {
namespace {

bool is_known_to_openssl(std::string_view key, const std::string& list) {
  const std::unique_ptr<SSL_CTX, void (*)(SSL_CTX*)> context(SSL_CTX_new(TLS_method()),
                                                             SSL_CTX_free);
  if (context == nullptr) return false;
  const long accepted =
      key == "ssl.ec-curve"      ? SSL_CTX_set1_groups_list(context.get(), list.c_str())
      : list.starts_with("TLS_") ? SSL_CTX_set_ciphersuites(context.get(), list.c_str())
                                 : SSL_CTX_set_cipher_list(context.get(), list.c_str());
  ERR_clear_error();
  return accepted == 1;
}

bool is_existing_directory(const std::string& path) {
  std::error_code error;  // a path that cannot be examined cannot take dumps either
  return offload([&] { return std::filesystem::is_directory(path, error); });
}

/// Whether a host name or address in the list has "..". Directories may.
bool has_empty_label(std::string_view list) {
  bool is_directory = list.starts_with('/');
  for (std::size_t i = 0; i + 1 < list.size(); ++i) {
    if (list[i] == ',' || list[i] == '(') is_directory = list[i + 1] == '/';
    if (!is_directory && list[i] == '.' && list[i + 1] == '.') return true;
  }
  return false;
}

/// Whether `is_valid` accepts every part of the text between separators.
bool has_only(std::string_view text, char separator, bool (*is_valid)(std::string_view)) {
  return !text.empty() && std::ranges::all_of(std::views::split(text, separator), [&](auto part) {
    return is_valid(std::string_view(part.begin(), part.end()));
  });
}

bool is_lowercase_label(std::string_view label) {
  return !label.empty() && label.size() <= 63 && label.front() != '-' && label.back() != '-' &&
         label.find_first_not_of("abcdefghijklmnopqrstuvwxyz0123456789-") == label.npos;
}

bool is_listen_address(const std::string& text) {
  in6_addr address{};
  if (text.contains(':')) return ::inet_pton(AF_INET6, text.c_str(), &address) == 1;
  if (text.find_first_not_of("0123456789.") == text.npos)
    return ::inet_pton(AF_INET, text.c_str(), &address) == 1;
  return has_only(text, '.', is_lowercase_label);
}

/// What the value should have been, or an empty string if it is usable.
std::string_view expected_instead(const VolumeOption& option, const std::string& value) {
  const std::string_view key = option.key;
  const auto unless = [](bool is_usable, std::string_view expected) {
    return is_usable ? std::string_view() : expected;
  };
  if (key.starts_with("storage.create-") || key.starts_with("storage.force-"))
    return unless(value.find_first_not_of("01234567") == std::string::npos, "an octal mode");
  if (key == "storage.gfid2path-separator") return unless(value.size() <= 7, "1 to 7 characters");
  if (key == "storage.reserve" && value.ends_with('%'))
    return unless(parse_percent(value) < 100.0, "a percentage below 100, or a size");
  if (key == "diagnostics.stats-dump-format")
    return unless(value == "json" || value == "text", "json or text; no other format is built");
  if (key == "diagnostics.trace-url")
    return unless(check_url(value) && without_password(value) == value,
                  "an http or https URL without a password");
  if (key == "server.statedump-path")
    return unless(value == option.default_value || is_existing_directory(value),
                  "a directory that exists");
  if (key == "transport.address-family")
    return unless(parse_address_family(value).has_value(), "inet, inet6 or inet/inet6");
  if (key == "ssl.certificate-depth")
    return unless(parse_integer(value) >= 0 && parse_integer(value) <= 100, "0 to 100");
  if (key == "ssl.cipher-list" || key == "ssl.ec-curve")
    return unless(is_known_to_openssl(key, value), "names that OpenSSL knows");
  if (key == "s3.address")
    return unless(is_listen_address(value),
                  "an IP address or a lowercase host name, without a port");
  if (key == "s3.domain")
    return unless(has_only(value, '.', is_lowercase_label),
                  "a lowercase domain name, such as s3.example.org");
  if (key == "s3.public-buckets")
    return unless(has_only(value, ',', s3::is_bucket_name), "bucket names, separated by commas");
  if ((key == "auth.allow" && address_list::has_misplaced_keyword(value)) ||
      (key == "auth.reject" &&
       (address_list::has_keyword(value) || address_list::has_misplaced_keyword(value))))
    return "the word pool only as an entry of its own in auth.allow";
  if (key != "auth.allow" && key != "auth.reject") return {};
  if (has_empty_label(value)) return "host names and addresses without empty parts";
  return unless(!address_list::has_unmatchable_address(value),
                "whole host names, whole addresses, networks such as 10.0.0.0/24, and patterns "
                "for addresses such as 10.0.*");
}

}  // namespace

Outcome<OptionSetting> admit_setting(std::string_view key, std::string_view value) {
  TRY(OptionSetting setting, or_refuse(respell_setting(key, value)));
  const VolumeOption* option = is_user_key(setting.key) ? nullptr : find_option(setting.key);
  if (option == nullptr) return setting;
  const Result<std::string> stored = validate_option(*option, setting.value);
  if (!stored) return setting;
  if (const Result<Void> built = check_is_built(*option, *stored); !built)
    return refuse(built.error().detail, cli_protocol::op_errno::not_supported);
  const std::string_view expected = expected_instead(*option, *stored);
  if (expected.empty()) return setting;
  return refuse(
      fmt::format("option {}: '{}' is not valid; give {}", option->key, *stored, expected));
}

}  // namespace ashlar::glusterd
