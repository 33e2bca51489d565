// The entry point of each pass-through module. meson.build defines ASHLAR_PASS_TYPE.
#include "pass_through.h"

extern "C" [[gnu::visibility("default")]] const ashlar::XlatorModule ashlar_xlator;
const ashlar::XlatorModule ashlar_xlator = {ashlar::xlator_abi_hash(), ASHLAR_PASS_TYPE,
                                            &ashlar::PassThrough::make,
                                            &ashlar::PassThrough::options};
