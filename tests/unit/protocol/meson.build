unit_tests += {'local-file': {'program': 'rpc', 'sources': files('local_file_test.cc')}}
unit_tests += {'recovery-record': {'program': 'core', 'sources': files('recovery_record_test.cc')}}
unit_tests += {'brick-formats': {'program': 'core', 'sources': files(
  'handle_walk_test.cc', 'internal_xattrs_test.cc', 'keys_test.cc')}}
unit_tests += {'s3-protocol': {'program': 's3', 'sources': files('s3_formats_test.cc')}}
unit_tests += {'fop-helpers': {'program': 'core', 'sources': files('effects_test.cc', 'file_client_test.cc')}}
test('protocol-extensions', find_program('python3'), args: files('extensions_test.py'))
