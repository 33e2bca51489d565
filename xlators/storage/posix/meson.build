posix_sources = files(
  'metadata/acl_text.cc', 'metadata/attributes.cc', 'backend/back_refs.cc', 'backend/brick.cc', 'fragments/change_records.cc', 'entry/create.cc', 'data/data.cc', 'metadata/getxattr.cc',
  'backend/handle.cc', 'init.cc', 'entry/link.cc', 'entry/lookup.cc', 'metadata/mdata.cc', 'backend/node.cc', 'data/open.cc', 'options.cc', 'posix.cc',
  'entry/readdir.cc', 'entry/remove.cc', 'backend/remove_tree.cc', 'entry/rename.cc', 'metadata/setxattr.cc', 'data/space.cc', 'data/sync.cc',
  'target.cc', 'metadata/xattrop.cc', 'metadata/xattrs.cc', 'fragments/last_change.cc', 'backend/inventory.cc', 'dispatch.cc',
  'backend/durability.cc', 'health.cc', 'data/writeback_errors.cc', 'metadata/xattr_room.cc', 'fragments/fragment_sync.cc', 'fragments/undo_logs.cc')
posix_deps = [core_dep, dependency('libxxhash'), dependency('libcrypto')]

posix_lib = static_library('posix', posix_sources,
  dependencies: posix_deps, cpp_args: xlator_cpp_args, override_options: jumbo)
shared_module('posix', link_whole: posix_lib, name_prefix: '', dependencies: posix_deps,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'storage')
