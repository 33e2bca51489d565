posix_sources = files(
  'acl_text.cc', 'attributes.cc', 'back_refs.cc', 'brick.cc', 'change_records.cc', 'create.cc', 'data.cc', 'getxattr.cc',
  'handle.cc', 'init.cc', 'link.cc', 'lookup.cc', 'mdata.cc', 'node.cc', 'open.cc', 'options.cc', 'posix.cc',
  'readdir.cc', 'remove.cc', 'remove_tree.cc', 'rename.cc', 'setxattr.cc', 'space.cc', 'sync.cc',
  'target.cc', 'xattrop.cc', 'xattrs.cc', 'last_change.cc', 'census.cc', 'dispatch.cc',
  'durability.cc', 'health.cc', 'writeback_errors.cc', 'xattr_room.cc')
posix_deps = [core_dep, dependency('libxxhash'), dependency('libcrypto')]

posix_lib = static_library('posix', posix_sources,
  dependencies: posix_deps, cpp_args: xlator_cpp_args, override_options: jumbo)
shared_module('posix', link_whole: posix_lib, name_prefix: '', dependencies: posix_deps,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'storage')
