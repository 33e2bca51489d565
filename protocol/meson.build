nlohmann_json_dep = dependency('nlohmann_json', version: '>=3.11')

# The RPC library carries these objects, because every user of them links that library.
protocol_sources = files('access/address_list.cc', 'credentials/admission.cc', 'heal.cc', 'local_file.cc',
  'net/address_range.cc')

# Bricks and clients must evaluate permissions alike.
permissions_sources = files('permissions.cc')

# JSON with names that are not UTF-8.
json_bytes_lib = static_library('ashlar-json-bytes', 'json/bytes.cc', dependencies: [core_dep, nlohmann_json_dep])
json_bytes_dep = declare_dependency(link_with: json_bytes_lib, dependencies: [core_dep, nlohmann_json_dep])

# The requests and replies between the gluster command and glusterd.
cli_protocol_lib = static_library('ashlar-cli-protocol', 'cli_protocol.cc', override_options: off_data_path,
  dependencies: json_bytes_dep)
cli_protocol_dep = declare_dependency(link_with: cli_protocol_lib, dependencies: json_bytes_dep)

# What bricks and glusterd both know about quota.
quota_protocol_lib = static_library('ashlar-quota-protocol', 'quota.cc', 'quota_charge.cc', 'quota/move.cc',
  override_options: jumbo, dependencies: core_dep, cpp_args: '-fvisibility=hidden')
quota_protocol_dep = declare_dependency(link_with: quota_protocol_lib, dependencies: core_dep)

# The records of the change journal, and the reader that merges the journals of a volume.
journal_reader_lib = static_library('ashlar-journal', 'journal/codec.cc', 'journal/reader.cc', override_options: jumbo,
  dependencies: core_dep, cpp_args: '-fvisibility=hidden')
journal_reader_dep = declare_dependency(link_with: journal_reader_lib, dependencies: core_dep)

# The volume check's /lost+found.
check_protocol_lib = static_library('ashlar-check-protocol', 'check/lost_found.cc', override_options: off_data_path,
  dependencies: core_dep, cpp_args: '-fvisibility=hidden')
check_protocol_dep = declare_dependency(link_with: check_protocol_lib, dependencies: core_dep)

# The names and records in the recycle bin.
recycle_protocol_lib = static_library('ashlar-recycle-protocol', 'recycle.cc', dependencies: core_dep,
  cpp_args: '-fvisibility=hidden')
recycle_protocol_dep = declare_dependency(link_with: recycle_protocol_lib, dependencies: core_dep)

# The directories and rules of storage classes.
class_protocol_lib = static_library('ashlar-class-protocol', 'classes/policy.cc', dependencies: core_dep,
  cpp_args: '-fvisibility=hidden')
class_protocol_dep = declare_dependency(link_with: class_protocol_lib, dependencies: core_dep)

# The access keys and the status of the S3 gateway.
s3_protocol_lib = static_library('ashlar-s3-protocol', 's3/access_key.cc', 's3/status.cc', override_options: jumbo,
  dependencies: core_dep, cpp_args: '-fvisibility=hidden')
s3_protocol_dep = declare_dependency(link_with: s3_protocol_lib, dependencies: core_dep)

# The control socket of a FUSE mount, and the requests of those who hold or restart one.
mount_control_lib = static_library('ashlar-mount-control',
  'mount/holder.cc', 'mount/message.cc', 'mount/spawn.cc', 'mount/state_directory.cc',
  'mount/mount_table.cc', 'mount/successor.cc',
  override_options: off_data_path, dependencies: core_dep)
mount_control_dep = declare_dependency(link_with: mount_control_lib, dependencies: core_dep)
