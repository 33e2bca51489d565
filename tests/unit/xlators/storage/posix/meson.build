unit_tests += {'posix': {'program': 'posix', 'timeout': is_sanitized ? 600 : 120, 'sources': files(
  'attributes_test.cc', 'checksums_test.cc', 'crash_test.cc', 'data_test.cc', 'entry_test.cc', 'format_test.cc',
  'lookup_test.cc', 'readdir_test.cc', 'start_test.cc', 'times_test.cc', 'unlinked_test.cc', 'xattr_test.cc',
  'capture_test.cc', 'salvage_test.cc')}}

# Programs of their own, because they replace functions of the C library.
posix_fault_test = executable('posix_fault_test', 'fault_test.cc',
  link_whole: posix_lib,
  link_args: ['-Wl,--wrap=fsync,--wrap=fdatasync,--wrap=fgetxattr,--wrap=flistxattr,--wrap=fsetxattr,--wrap=readlinkat,--wrap=renameat'],
  dependencies: [posix_deps, gtest_main_dep])
test('posix_fault', posix_fault_test, timeout: 120)

test('posix_grouped_write', executable('posix_grouped_write_test', 'grouped_write_test.cc',
  link_whole: posix_lib, link_args: ['-Wl,--wrap=pwritev64,--wrap=ftruncate64,--wrap=fsetxattr,--wrap=fdatasync'],
  dependencies: [posix_deps, gtest_main_dep]), timeout: 120)
test('posix_put', executable('posix_put_test', 'put_test.cc', link_whole: posix_lib,
  link_args: ['-Wl,--wrap=openat64,--wrap=linkat,--wrap=pwritev64'],
  dependencies: [posix_deps, gtest_main_dep]), timeout: 120)
