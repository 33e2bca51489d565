grpc_deps = [dependency('grpc++'), dependency('protobuf')]
grpc_plugin = find_program('grpc_cpp_plugin')
protoc = find_program('protoc')
csi_version = '-DASHLAR_VERSION="@0@"'.format(meson.project_version())

csi_messages = []
foreach name : ['csi', 'registration']
  csi_messages += custom_target(name + '-messages', input: name + '.proto',
    output: [name + '.pb.cc', name + '.pb.h', name + '.grpc.pb.cc', name + '.grpc.pb.h'],
    command: [protoc, '--proto_path=@CURRENT_SOURCE_DIR@', '--cpp_out=@OUTDIR@', '--grpc_out=@OUTDIR@',
      '--plugin=protoc-gen-grpc=' + grpc_plugin.full_path(), '@INPUT@'])
endforeach

# gRPC's headers are slow to compile, so they and the generated code are one unit of their own.
# Debian 12's Abseil includes <ciso646>, which has a #warning in the library of GCC 16.
csi_grpc_lib = static_library('ashlar-csi-grpc', 'grpc_server.cc', csi_messages,
  cpp_args: [csi_version, '-Wno-conversion', '-Wno-shadow', '-Wno-cpp'], override_options: off_data_path,
  dependencies: [core_dep, grpc_deps])

executable('ashlar-csi',
  'capability.cc', 'config.cc', 'main.cc', 'names.cc', 'status.cc', 'volume.cc',
  'controller/controller.cc', 'controller/entries.cc', 'controller/management.cc', 'controller/store.cc',
  'controller/tree.cc', 'controller/tree_walk.cc', 'controller/volume_snapshots.cc',
  'node/claim_locks.cc',
  'node/holders.cc', 'node/mount_group.cc', 'node/mount_helper.cc', 'node/mounter.cc', 'node/mounter_socket.cc',
  'node/mounts.cc', 'node/node.cc', 'node/state_directory.cc', 'node/supervised_mount.cc', 'controller/directory_lock.cc',
  cpp_args: [pic_args, csi_version], override_options: off_data_path,
  link_with: csi_grpc_lib,
  dependencies: [cli_protocol_dep, gfapi_dep, mount_control_dep, rpc_dep, dependency('libcrypto')],
  install: true, install_dir: get_option('sbindir'),
  install_rpath: get_option('prefix') / get_option('libdir'))
install_man('../docs/man/ashlar-csi.8')
