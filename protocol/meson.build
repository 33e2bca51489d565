nlohmann_json_dep = dependency('nlohmann_json')

# The RPC library carries this object, because every user of it links that library.
heal_protocol_sources = files('heal.cc')

# The requests and replies between the gluster command and glusterd.
cli_protocol_lib = static_library('ashlar-cli-protocol', 'cli_protocol.cc', override_options: off_data_path,
  dependencies: [core_dep, nlohmann_json_dep])
cli_protocol_dep = declare_dependency(link_with: cli_protocol_lib, dependencies: [core_dep, nlohmann_json_dep])
