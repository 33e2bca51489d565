posix_sources = files(
  'dispatch.cc', 'health.cc', 'init.cc', 'options.cc', 'posix.cc', 'target.cc',
  'backend/back_refs.cc', 'backend/brick.cc', 'backend/durability.cc', 'backend/handle.cc', 'backend/inventory.cc',
  'backend/node.cc', 'backend/remove_tree.cc',
  'checksums/checksums.cc', 'checksums/damage_list.cc', 'checksums/epochs.cc', 'checksums/file_checksums.cc',
  'checksums/requests.cc', 'checksums/scrub_pass.cc', 'checksums/scrubber.cc', 'data/data_file.cc',
  'data/data.cc', 'data/open.cc', 'data/space.cc', 'data/sync.cc', 'data/writeback_errors.cc',
  'entry/create.cc', 'entry/link.cc', 'entry/lookup.cc', 'entry/readdir.cc', 'entry/remove.cc', 'entry/rename.cc',
  'entry/put.cc', 'entry/special.cc',
  'fragments/change_records.cc', 'fragments/fragment_sync.cc', 'fragments/last_change.cc', 'fragments/undo_logs.cc',
  'metadata/acl_text.cc', 'metadata/attributes.cc', 'metadata/getxattr.cc', 'metadata/mdata.cc', 'metadata/setxattr.cc',
  'metadata/xattr_room.cc', 'metadata/xattrop.cc', 'metadata/xattrs.cc',
  'snapshots/brick_copy.cc', 'snapshots/capture.cc', 'snapshots/copier.cc', 'snapshots/crawl.cc',
  'snapshots/heal_marks.cc',
  'checksums/file_doubt.cc', 'checksums/power_loss.cc', 'checksums/record.cc', 'checksums/file_intent.cc',
  'checksums/running_changes.cc',
  'checksums/file_length.cc', 'backend/user_form.cc', 'backend/xfs_xattr_names.cc',
  'data/copy_range.cc', 'data/data_clone.cc', 'data/reopen.cc', 'entry/stray.cc', 'data/loss_records.cc', 'disk_progress.cc',
  'entry/sorted_directories.cc', 'backend/file_system.cc', 'fragments/undo_slots.cc',
  'recent/recent_index.cc', 'recent/listing.cc', 'backend/name_changes.cc', 'entry/held_files.cc',
  'metadata/zero_counters.cc', 'fragments/requests.cc', 'fragments/tail_checksum.cc',
  'backend/file_copy.cc', 'backend/free_space.cc', 'entry/deleted_files.cc')
posix_deps = [core_dep, isal_dep, dependency('libxxhash'), dependency('libcrypto')]

posix_check_lib = static_library('posix-check', 'check.cc', 'backend/handle_check.cc',
  'salvage/requests.cc', 'salvage/kept_fragment.cc', 'salvage/rolled_back.cc', 'salvage/salvage.cc',
  dependencies: posix_deps, cpp_args: xlator_cpp_args, override_options: off_data_path)
posix_lib = static_library('posix', posix_sources, link_with: posix_check_lib,
  dependencies: posix_deps, cpp_args: xlator_cpp_args + simulated_args, override_options: simulated)
shared_module('posix', link_whole: posix_lib, name_prefix: '', dependencies: posix_deps,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'storage')
