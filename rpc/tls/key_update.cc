// The TLS extension with which a peer announces that it accepts a change of the key.
#include "rpc/tls/key_update.h"

#include <cstddef>

namespace ashlar::tls {
namespace {

/// The slot of a session that is not null once the extension has arrived.
int announcement_slot() {
  static const int slot = SSL_get_ex_new_index(0, nullptr, nullptr, nullptr, nullptr);
  return slot;
}

// OpenSSL calls this for a server only if the client has sent the extension.
int add_announcement(SSL*, unsigned, unsigned, const unsigned char**, std::size_t* size, X509*,
                     std::size_t, int*, void*) {
  *size = 0;
  return 1;
}

int note_announcement(SSL* session, unsigned, unsigned, const unsigned char*, std::size_t, X509*,
                      std::size_t, int* alert, void*) {
  *alert = SSL_AD_INTERNAL_ERROR;  // sent only after a failure
  return SSL_set_ex_data(session, announcement_slot(), session);
}

}  // namespace

bool announce_key_updates(SSL_CTX* context) {
  return announcement_slot() >= 0 &&
         SSL_CTX_add_custom_ext(context, key_update_extension,
                                SSL_EXT_CLIENT_HELLO | SSL_EXT_TLS1_3_ENCRYPTED_EXTENSIONS,
                                add_announcement, nullptr, nullptr, note_announcement,
                                nullptr) == 1;
}

bool peer_accepts_key_updates(const SSL* session) {
  return SSL_get_ex_data(session, announcement_slot()) != nullptr;
}

}  // namespace ashlar::tls
