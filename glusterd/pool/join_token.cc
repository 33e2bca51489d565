// Creates join tokens and verifies proofs of them. The token itself is never sent.
#include "glusterd/pool/join_token.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>

#include "core/log.h"
#include "glusterd/store/file_ops.h"

namespace ashlar::glusterd {
namespace {

constexpr Nanos token_life = std::chrono::minutes(10);
// A shorter token could be guessed from a captured proof.
constexpr std::size_t token_bytes_min = 16;

std::string proof_of(const std::string& token, const TlsTransport& transport,
                     std::string_view role) {
  return keyed_digest(token, std::string(role) + transport.channel_secret());
}

// Normalizes a token: drops separators and converts it to lower case.
std::string plain(const std::string& token) {
  std::string text;
  for (const char one : token)
    if (std::isalnum(static_cast<unsigned char>(one)) != 0)
      text += static_cast<char>(std::tolower(static_cast<unsigned char>(one)));
  return text;
}

}  // namespace

std::string JoinToken::make_token() {
  // The alphabet omits characters that are easily confused.
  constexpr std::string_view letters = "23456789abcdefghjkmnpqrstuvwxyz";
  const std::string secret = make_secret();
  std::string token;
  for (std::size_t i = 0; i < 24; ++i) {
    if (i > 0 && i % 6 == 0) token += '-';
    token += letters[std::stoul(secret.substr(2 * i, 2), nullptr, 16) % letters.size()];
  }
  drop_token();
  token_ = plain(token);
  token_until_ = lane_.now() + token_life;
  return token;
}

void JoinToken::accept_addresses(std::vector<std::string> addresses) {
  drop_token();
  addresses_ = std::move(addresses);
  token_until_ = lane_.now() + token_life;
}

bool JoinToken::accepts_address(const std::string& address) const {
  const std::string unmapped = address.starts_with("::ffff:") ? address.substr(7) : address;
  return lane_.now() < token_until_ && std::ranges::find(addresses_, unmapped) != addresses_.end();
}

bool JoinToken::has_credentials() const {
  return offload([this] {
    return ::access((directory_ + "/token").c_str(), F_OK) == 0 ||
           ::access((directory_ + "/authorities.pem").c_str(), F_OK) == 0;
  });
}

Outcome<std::string> JoinToken::token_of_file() const {
  const std::string path = directory_ + "/token";
  struct stat status{};
  if (::stat(path.c_str(), &status) != 0) return std::string();
  if ((status.st_mode & 077) != 0)
    return refuse(fmt::format("{} can be read by others: chmod 600 it", path));
  TRY(const std::string text, or_refuse(read_file(path)));
  const std::string token = plain(text);
  if (token.size() < token_bytes_min) {
    return refuse(fmt::format("the token in {} is too short: give {} letters and digits or more",
                              path, token_bytes_min));
  }
  return token;
}

Outcome<std::string> JoinToken::prove(const std::string& typed, const TlsTransport& transport,
                                      std::string_view role) const {
  std::string token = plain(typed);
  if (token.empty()) {
    TRY(token, offload([this] { return token_of_file(); }));
  }
  if (token.empty()) return std::string();
  return proof_of(token, transport, role);
}

std::string JoinToken::token_behind(const std::string& proof, const TlsTransport& transport,
                                    std::string_view role) const {
  if (proof.empty()) return "";
  const bool is_fresh = !token_.empty() && lane_.now() < token_until_;
  if (is_fresh && is_same_secret(proof, proof_of(token_, transport, role))) return token_;
  const Outcome<std::string> token = offload([this] { return token_of_file(); });
  if (!token) Log("management").error("{}", token.error().text);
  if (!token || token->empty()) return "";
  return is_same_secret(proof, proof_of(*token, transport, role)) ? *token : "";
}

std::string JoinToken::answer(const std::string& proof, const TlsTransport& transport) const {
  const std::string token = token_behind(proof, transport, "probe");
  return token.empty() ? "" : proof_of(token, transport, "accept");
}

}  // namespace ashlar::glusterd
