foreach name : ['read-ahead', 'readdir-ahead', 'io-cache',
    'nl-cache', 'md-cache', 'open-behind']
  shared_module(name, pass_through_module, name_prefix: '', include_directories: pass_through_inc,
    link_with: pass_through_lib, dependencies: [core_dep],
    cpp_args: xlator_cpp_args + ['-DASHLAR_PASS_TYPE="performance/' + name + '"'],
    link_args: xlator_link_args, install: true, install_dir: xlator_dir / 'performance')
endforeach
