volume_options_inc = custom_target('volume_options.inc',
  input: ['make_volume_options.py', 'volume_options.tsv'],
  output: 'volume_options.inc',
  depend_files: ['option_reasons.py', 'option_reasons.toml'],
  command: [python, '@INPUT0@', '@INPUT1@', '@OUTPUT@'])

feature_exclusions_inc = custom_target('feature_exclusions.inc',
  input: 'feature_exclusions.py',
  output: 'feature_exclusions.inc',
  depend_files: ['feature_exclusions.toml', 'volume_options.tsv'],
  command: [python, '@INPUT@', '@OUTPUT@'])

volfiles_lib = shared_library('ashlar-volfiles',
  files('brick_graph.cc', 'client_graph.cc', 'georep_graph.cc', 'graph_builder.cc', 'graph_parts.cc', 'lexer.cc', 'option_check.cc',
    'option_lists.cc', 'option_value.cc', 'parser.cc', 'service_graph.cc', 'volfile.cc', 'volfile_names.cc',
    'option_input.cc', 'option_support.cc', 'text_file.cc', 'brick_place.cc',
    'volume.cc', 'volume_options.cc', 'geometry.cc', 'feature_exclusions.cc'),
  volume_options_inc, feature_exclusions_inc,
  override_options: is_development ? simulated : off_data_path,
  include_directories: root_inc,
  dependencies: [core_dep, fmt_dep],
  install: true)
volfiles_dep = declare_dependency(link_with: volfiles_lib, include_directories: root_inc,
  dependencies: [core_dep])

# One file for each group of `volume set VOLUME group NAME`. glusterd reads it unless the administrator has put a file
# of the same name into glusterd's working directory.
make_option_groups = [python, files('make_option_groups.py', 'option_groups.toml')]
foreach group : run_command(make_option_groups, check: true).stdout().split()
  configure_file(output: group, command: [make_option_groups, group], capture: true,
    install_dir: get_option('datadir') / 'ashlar' / 'groups')
endforeach
