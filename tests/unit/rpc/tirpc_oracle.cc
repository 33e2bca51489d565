// libtirpc's own headers have the same names as ours, so this file sees only theirs.
#include "tirpc_oracle.h"

#include <rpc/types.h>
#include <rpc/xdr.h>

std::string tirpc_encode(unsigned number, std::int64_t hyper, std::string text, double real) {
  char buffer[256];
  XDR stream;
  xdrmem_create(&stream, buffer, sizeof buffer, XDR_ENCODE);
  char* pointer = text.data();
  const bool fits = xdr_u_int(&stream, &number) && xdr_int64_t(&stream, &hyper) &&
                    xdr_string(&stream, &pointer, 100) && xdr_double(&stream, &real);
  std::string bytes = fits ? std::string(buffer, xdr_getpos(&stream)) : std::string();
  xdr_destroy(&stream);
  return bytes;
}
