// The pool's authority and the grants of its volumes, and the commands that change them.
//
// The member names are JSON field names in journals and in pool/settings.json. Do not rename them.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "protocol/credentials/admission.h"

namespace ashlar::glusterd {

/// The right of one key to a volume. Several grants have the same name during a rotation.
struct Grant {
  std::string name;
  std::string key = {};  ///< The digest of the public key. The pool does not keep the private one.
  bool is_read_only = false;
  std::int64_t created_s = 0;  ///< Seconds since 1970.
  std::int64_t expires_s = 0;  ///< 0 means never.
  bool squashes_root = false;

  /// The part of the digest by which administrators name the key.
  std::string id() const { return key.substr(0, 12); }
  friend bool operator==(const Grant&, const Grant&) = default;
};

struct AccessSettings {
  /// For each volume, because all its keys are in the volfiles of its bricks.
  static constexpr std::size_t grants_max = 2000;

  std::string authority_certificate = {}, authority_key = {};  ///< PEM texts.
  admission::Mode mode = admission::Mode::open;
  std::map<std::string, std::vector<Grant>> grants = {};  ///< By volume.
  std::uint64_t revision = 0;                             ///< Each command below raises it.

  bool has_authority() const { return !authority_key.empty(); }
  bool is_secured() const { return mode == admission::Mode::secured; }
  std::vector<Grant> grants_of(const std::string& volume) const {
    const auto found = grants.find(volume);
    return found == grants.end() ? std::vector<Grant>{} : found->second;
  }
  friend bool operator==(const AccessSettings&, const AccessSettings&) = default;
};

/// Has no effect if the pool has an authority already.
struct CreateAuthority {
  std::string certificate, key;
};

/// Fails unless the mode is `from`, so that a slow command cannot reopen a secured pool.
struct SetAccessMode {
  admission::Mode from = admission::Mode::open, to = admission::Mode::open;
};

struct AddGrant {
  std::string volume;
  Grant grant = {};
};

/// id  of one key; empty for all keys of that name
struct RemoveGrant {
  std::string volume, name, id;
};

}  // namespace ashlar::glusterd
