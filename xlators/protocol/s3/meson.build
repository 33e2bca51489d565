# What needs no volume: the formats of requests and xattrs, and the signatures. The tests link it too.
s3_formats_deps = [rpc_dep, s3_protocol_dep, json_bytes_dep, isal_dep, dependency('libcrypto'), dependency('libxml-2.0'),
  dependency('libxxhash')]
s3_formats_lib = static_library('s3-formats', 'errors.cc',
  'auth/authenticate.cc', 'auth/form_policy.cc', 'auth/signature_v2.cc', 'auth/signature_v4.cc',
  'digest/checksum.cc', 'digest/content_digests.cc', 'digest/crc.cc', 'digest/digest.cc',
  'http/aws_chunked.cc', 'http/connection.cc', 'http/form_reader.cc', 'http/memory_budget.cc', 'http/request_body.cc',
  'http/request_reader.cc', 'http/response.cc', 'http/source.cc',
  'model/conditions.cc', 'model/content_types.cc', 'model/cors.cc', 'model/metadata.cc', 'model/names.cc',
  'model/request.cc', 'model/tags.cc', 'model/upload_records.cc',
  'model/bucket_settings.cc', 'policy/actions.cc', 'policy/bucket_policy.cc', 'policy/patterns.cc', 'policy/policy_parser.cc',
  'policy/condition.cc', 'policy/condition_keys.cc', 'policy/statement_check.cc', 'text/json_reader.cc',
  'model/history.cc', 'model/object_lock.cc', 'lifecycle/rule_parser.cc', 'lifecycle/rules.cc',
  'text/dates.cc', 'text/encoding.cc', 'text/fields.cc', 'text/xml_reader.cc', 'text/xml_writer.cc', 'http/shared_limit.cc',
  dependencies: s3_formats_deps, cpp_args: xlator_cpp_args, override_options: jumbo)
s3_formats_dep = declare_dependency(link_with: s3_formats_lib, dependencies: s3_formats_deps)

s3_store_lib = static_library('s3-store',
  'listing/continuation.cc', 'listing/directory_reader.cc', 'listing/sorted_names.cc', 'listing/walk.cc',
  'store/bucket.cc', 'store/completion.cc', 'store/files.cc', 'store/new_object.cc', 'store/part_writer.cc',
  'store/removal.cc', 'store/transfer.cc', 'store/upload.cc', 'store/replaced_rights.cc', 'store/visibility.cc',
  'store/settings_file.cc', 'store/clocks.cc',
  'listing/history_walk.cc', 'listing/version_page.cc',
  'versions/history_directory.cc', 'versions/locked_key.cc', 'versions/lookup.cc', 'lifecycle/pass.cc',
  dependencies: s3_formats_dep, cpp_args: xlator_cpp_args, override_options: jumbo)
s3_store_dep = declare_dependency(link_with: s3_store_lib, dependencies: s3_formats_dep)

shared_module('s3', 'gateway.cc', 'server.cc',
  'operations/buckets.cc', 'operations/copy_object.cc', 'operations/cross_origin.cc', 'operations/delete_objects.cc',
  'operations/dispatch.cc', 'operations/exchange.cc', 'operations/fixed_answers.cc', 'operations/get_object.cc',
  'operations/list_objects.cc', 'operations/multipart.cc', 'operations/put_object.cc', 'operations/tagging.cc',
  'operations/unsupported.cc', 'operations/object_attributes.cc',
  'operations/permissions.cc', 'operations/policies.cc', 'operations/upload_steps.cc', 'operations/versioning.cc',
  'operations/locks.cc', 'operations/lifecycle.cc', 'lifecycle/scheduler.cc', 'policy/stored_policies.cc',
  name_prefix: '', dependencies: s3_store_dep, cpp_args: xlator_cpp_args, link_args: xlator_link_args,
  override_options: jumbo, install: true, install_dir: xlator_dir / 'protocol')
