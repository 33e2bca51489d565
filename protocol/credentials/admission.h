// Which keys a server admits, and how glusterd tells it. See docs/internals/credentials.md.
#pragma once

#include <cerrno>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "core/result.h"

namespace ashlar::admission {

/// An option of protocol/client and protocol/server: the path of the process's credential.
inline constexpr const char* credential_option = "credential";
/// An option of protocol/server: its encoded Rules.
inline constexpr const char* rules_option = "admission";
/// An option of protocol/server: the volume is read-only, so no grant may write.
inline constexpr const char* read_only_option = "admission-read-only";
/// An option of protocol/server: the volume whose options decide which hosts it admits.
inline constexpr const char* volume_option = "admission-volume";
/// An option of protocol/server: the names of the pool's nodes, separated by commas.
inline constexpr const char* nodes_option = "admission-nodes";

inline constexpr const char* default_directory = "/etc/glusterfs/credentials";
/// The credential of a node whose glusterd has the usual working directory.
inline constexpr const char* node_credential = "/var/lib/glusterd/pool/credential.pem";

/// The numbers are stored in journals and volfiles.
enum class Mode : std::uint8_t {
  open = 0,     ///< Servers accept plain connections too.
  closing = 1,  ///< They still do, but the pool's own processes use their node's credential.
  secured = 2,
};

enum class Right : std::uint8_t { node = 0, write = 1, read = 2 };

/// The error numbers with which glusterd and the bricks refuse a client.
inline constexpr auto missing = static_cast<Errno>(ENOKEY),
                      expired = static_cast<Errno>(EKEYEXPIRED),
                      revoked = static_cast<Errno>(EKEYREVOKED),
                      other_volume = static_cast<Errno>(EKEYREJECTED);

inline bool is_refusal(Errno code) {
  return code == missing || code == expired || code == revoked || code == other_volume;
}

/// Returns a client's error for such a number, with the cause and the remedy.
/// credential  the path of the file that the client has used
Error explain(Errno refusal, const std::string& credential);

/// Returns the path of NAME.pem in the default directory, or nothing if there is no such file.
/// Blocks briefly.
std::string find_credential(const std::string& name);

/// Whether this process may read node_credential. Blocks briefly.
bool has_node_credential();

struct Rules {
  struct Entry {
    Right right = Right::read;
    std::int64_t expires_s = 0;  ///< Seconds since 1970; 0 means never.
    bool squashes_root = false;  ///< Never set for a node.
  };

  Mode mode = Mode::open;
  std::map<std::string, Entry> keys = {};  ///< By TlsTransport::peer_key().

  /// errors  expired · revoked: the key is not listed
  Result<Right> right_of(const std::string& key, std::int64_t now_s) const;
  /// The text is the mode, followed by ",KEY:RIGHT:EXPIRY" for each key. RIGHT is raised by 4
  /// for a key that squashes root. Earlier releases refuse such a text instead of ignoring that.
  std::string encode() const;
  /// An empty text gives the rules of a pool without an authority.
  static Result<Rules> decode(std::string_view text);
};

/// A translator that enforces Rules. It is found with dynamic_cast.
class Enforcer {
 public:
  struct Visitor {
    std::string uid, process;  ///< As in ConnectedClient.
    /// How the client was admitted: by "credential", by a "certificate" of server.ssl, as root on
    /// the "own-host", or by its "address".
    std::string_view proof;
    bool has_password = false;
  };

  virtual ~Enforcer();
  virtual const Rules& rules() const = 0;
  /// The version of the volume whose options it enforces; 0 if it is not known.
  virtual std::uint64_t volume_version() const = 0;
  virtual std::vector<Visitor> visitors() const = 0;
};

}  // namespace ashlar::admission
