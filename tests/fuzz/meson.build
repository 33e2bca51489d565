# libFuzzer targets, one for each decoder. tests/fuzz/run builds them in the directory of tools/build --sanitize.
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
  's3_history_fuzz': [s3_formats_dep],
  's3_http_fuzz': [s3_formats_dep],
  's3_lifecycle_fuzz': [s3_formats_dep],
  's3_lock_fuzz': [s3_formats_dep],
  's3_policy_fuzz': [s3_formats_dep],
  's3_records_fuzz': [s3_formats_dep],
  'units_fuzz': [core_dep],
  'volfile_fuzz': [volfiles_dep],
  'volfile_id_fuzz': [volfiles_dep],
  'write_ranges_fuzz': [core_dep],
}
# clang would put libstdc++ ahead of AddressSanitizer's shared runtime, which must be the first library.
fuzzer_args = ['-fsanitize=fuzzer', '-nostdlib++', '-l:libstdc++.so.6']
fuzz_objects = []
foreach name, deps : fuzz_targets
  if get_option('fuzz')
    executable(name, name + '.cc', dependencies: deps, cpp_args: pic_args, link_args: fuzzer_args,
      build_by_default: false)
  else
    fuzz_objects += static_library(name, name + '.cc', build_by_default: false,
      dependencies: [deps, declare_dependency(compile_args: test_args)])
  endif
endforeach
if not get_option('fuzz')
  # `tools/test lint` compiles these, and so fails if a change of an interface breaks a target.
  alias_target('fuzz-objects', fuzz_objects)
endif
