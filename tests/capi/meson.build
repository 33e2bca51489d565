# In C, as the programs are that use the library. tests/e2e/gfapi_test.py runs it on volumes.
executable('capi_test', 'async_test.c', 'attribute_test.c', 'data_test.c', 'handle_test.c', 'instance_test.c',
  'lease_test.c', 'lock_test.c', 'main.c', 'name_test.c', 'process_test.c', 'steady_test.c', 'thread_test.c', 'upcall_test.c',
  c_args: ['-std=c23', '-D_GNU_SOURCE', '-D_FILE_OFFSET_BITS=64', '-Wno-missing-field-initializers'],
  override_options: ['unity=on', 'unity_size=20'],
  dependencies: [gfapi_dep, threads_dep, dependency('cmocka'), cpp.find_library('acl')])
