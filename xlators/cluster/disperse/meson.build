# The arithmetic of the erasure code, compiled once for each vector width.
disperse_kernels = []
disperse_kernel_flags = {'16': []}
if host_machine.cpu_family() == 'x86_64'
  disperse_kernel_flags += {'32': ['-mavx2'], '64': ['-mavx512f']}
endif
foreach width, flags : disperse_kernel_flags
  disperse_kernels += static_library('disperse_kernel_' + width, 'coding/kernel.cc', include_directories: root_inc,
    cpp_args: xlator_cpp_args + flags + ['-DVECTOR_BYTES=' + width, '-DKERNEL=kernel_' + width],
    override_options: get_option('b_sanitize') == 'none' ? ['optimization=3'] : simulated)
endforeach
disperse_codec_lib = static_library('disperse_codec', 'coding/codec.cc', 'coding/payloads.cc',
  link_with: disperse_kernels,
  dependencies: core_dep, cpp_args: xlator_cpp_args)

disperse_sources = files(
  'attributes.cc', 'compare.cc', 'data.cc', 'disperse.cc', 'ec_xattrs.cc', 'files.cc', 'fragment.cc', 'group.cc',
  'group_commit.cc', 'heal/name_recovery.cc', 'heal/name_survey.cc',
  'locks.cc', 'lookup.cc', 'lookup_subset.cc', 'names.cc', 'put.cc', 'space.cc', 'stripe_io.cc', 'xattrs.cc',
  'heal/commands.cc', 'heal/data.cc', 'heal/deleted.cc', 'heal/sparse_write.cc', 'heal/directory.cc', 'heal/healer.cc', 'heal/recreated.cc',
  'heal/name.cc', 'heal/name_decision.cc', 'heal/small_file.cc', 'heal/unconfirmed.cc', 'heal/verify.cc',
  'transaction/held_lock.cc', 'transaction/late_blame.cc', 'transaction/lock_policy.cc', 'transaction/recovery.cc', 'transaction/sync.cc',
  'copy_range.cc', 'transaction/align_versions.cc',
)
disperse_lib = static_library('disperse', disperse_sources, 'module.cc',
  link_with: [cluster_common_lib, disperse_codec_lib],
  dependencies: [rpc_dep, isal_dep], cpp_args: xlator_cpp_args + simulated_args, override_options: simulated)
shared_module('disperse', link_whole: disperse_lib, name_prefix: '', dependencies: rpc_dep,
  cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  install: true, install_dir: xlator_dir / 'cluster')
