// The table of Ashlar's keys. Each row declares one meaning of one key:
//
//   ASHLAR_KEY(namespace, name, text, value, direction, effect)
//
// It becomes the KeyName ashlar::namespace::name. ASHLAR_NAME declares a C string instead, for a
// prefix, a lock domain, or a name that the code uses as text. protocol/keys/rows.h explains the
// last three columns. The table also has the keys of GlusterFS that these features rely on. The
// types, IPC numbers and functions that a comment names are in the same namespace, in protocol/.

#include "protocol/keys/compound.inc"
#include "protocol/keys/connection.inc"
#include "protocol/keys/data.inc"
#include "protocol/keys/disperse.inc"
#include "protocol/keys/locks.inc"
#include "protocol/keys/names.inc"
#include "protocol/keys/rebalance.inc"
#include "protocol/keys/recovery.inc"
#include "protocol/keys/services.inc"
