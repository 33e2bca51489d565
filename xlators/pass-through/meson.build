pass_through_inc = include_directories('.')
pass_through_module = files('module.cc')
pass_through_lib = static_library('pass-through', 'pass_through.cc',
  dependencies: [core_dep], cpp_args: xlator_cpp_args, pic: true)

# The folders mirror the installed modules, so that the build tree can serve as a translator path.
subdir('features')
subdir('performance')
