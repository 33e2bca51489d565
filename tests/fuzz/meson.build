# libFuzzer targets, one for each decoder: meson setup -Dfuzz=true with CXX=clang++-19;
# tests/fuzz/run does it.
fuzz_targets = {
  'class_policy_fuzz': [class_protocol_dep],
  'cli_fuzz': [cli_dep],
  'dict_fuzz': [rpc_dep],
  'glfs4_fuzz': [rpc_dep],
  'http_fuzz': [glusterd_daemon_dep],
  'journal_fuzz': [journal_reader_dep],
  'json_bytes_fuzz': [json_bytes_dep],
  'messages_fuzz': [rpc_dep],
  'onc_fuzz': [rpc_dep],
  'peer_fuzz': [glusterd_dep],
  'qos_rules_fuzz': [core_dep],
  'rdma_fuzz': [rpc_dep],
  'record_fuzz': [rpc_dep],
  's3_chunked_fuzz': [s3_formats_dep],
  's3_form_fuzz': [s3_formats_dep],
  's3_http_fuzz': [s3_formats_dep],
  's3_records_fuzz': [s3_formats_dep],
  'units_fuzz': [core_dep],
  'volfile_fuzz': [volfiles_dep],
  'volfile_id_fuzz': [volfiles_dep],
  'write_ranges_fuzz': [core_dep],
}
fuzz_objects = []
foreach name, deps : fuzz_targets
  if get_option('fuzz')
    executable(name, name + '.cc', dependencies: deps, link_args: '-fsanitize=fuzzer')
  else
    fuzz_objects += static_library(name, name + '.cc', build_by_default: false,
      dependencies: [deps, declare_dependency(compile_args: test_args)])
  endif
endforeach
if not get_option('fuzz')
  # `tools/test lint` compiles these, and so fails if a change of an interface breaks a target.
  alias_target('fuzz-objects', fuzz_objects)
endif
