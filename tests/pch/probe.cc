// An empty source file. compile.py precompiles common.h with the flags that Meson gives this file.
