# A library, not a translator: the code that the FUSE bridge and libgfapi share.
front_lib = static_library('ashlar-front',
  files('closed_files.cc', 'handover.cc', 'lock_records.cc', 'lost_writes.cc', 'posix_forms.cc', 'setid.cc', 'statedump.cc',
    'volume_sync.cc', 'xattr_names.cc'),
  include_directories: root_inc, override_options: jumbo, dependencies: core_dep)
front_dep = declare_dependency(link_with: front_lib, include_directories: root_inc, dependencies: core_dep)
