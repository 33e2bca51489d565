// Evaluates and encodes the rules of admission, and explains refusals.
#include "protocol/credentials/admission.h"

#include <fmt/format.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <sstream>
#include <utility>

namespace ashlar::admission {

constexpr unsigned root_squash_bit = 4;

Enforcer::~Enforcer() = default;

Error explain(Errno refusal, const std::string& credential) {
  constexpr std::string_view command = "'gluster volume authorize VOLNAME NAME'";
  if (refusal == missing)
    return {Errno::acces, "tls",
            fmt::format("the pool is secured, and this client's credential is missing; create one "
                        "with {}, and store it as {}/VOLNAME.pem or name it in the mount option "
                        "credential",
                        command, default_directory)};
  const char* cause = refusal == expired   ? "has expired"
                      : refusal == revoked ? "has been revoked"
                                           : "is for another volume";
  return {
      Errno::acces, "tls",
      fmt::format("the credential {} {}; create a new one with {}", credential, cause, command)};
}

std::string find_credential(const std::string& name) {
  const std::string path = fmt::format("{}/{}.pem", default_directory, name);
  struct stat status{};
  return ::lstat(path.c_str(), &status) == 0 ? path : "";
}

bool has_node_credential() { return ::access(node_credential, R_OK) == 0; }

Result<Right> Rules::right_of(const std::string& key, std::int64_t now_s) const {
  const auto found = keys.find(key);
  if (found == keys.end())
    return fail(revoked, "tls", "its credential has been revoked, or is for another volume");
  const Entry& entry = found->second;
  if (entry.expires_s != 0 && now_s >= entry.expires_s)
    return fail(expired, "tls", "its credential has expired");
  return entry.right;
}

std::string Rules::encode() const {
  std::string text = std::to_string(std::to_underlying(mode));
  for (const auto& [key, entry] : keys) {
    const unsigned flags = entry.squashes_root ? root_squash_bit : 0;
    text += fmt::format(",{}:{}:{}", key, std::to_underlying(entry.right) | flags, entry.expires_s);
  }
  return text;
}

Result<Rules> Rules::decode(std::string_view text) {
  Rules rules;
  if (text.empty()) return rules;
  std::string spaced(text);
  std::ranges::replace_if(spaced, [](char one) { return one == ',' || one == ':'; }, ' ');
  std::istringstream words(spaced);
  unsigned number = 0;
  if (words >> number && number <= std::to_underlying(Mode::secured))
    rules.mode = static_cast<Mode>(number);
  std::int64_t expires_s = 0;
  for (std::string key; words >> key >> number >> expires_s;) {
    const unsigned right = number & ~root_squash_bit;
    if (right <= std::to_underlying(Right::read) && number != root_squash_bit)
      rules.keys[key] = {static_cast<Right>(right), expires_s, right != number};
  }
  if (rules.encode() == text) return rules;
  return fail(Errno::inval, "server",
              fmt::format("option {} is malformed; only glusterd may set it", rules_option));
}

}  // namespace ashlar::admission
