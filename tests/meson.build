# Sanitizers slow a simulation down several times, so the long ones run fewer seeds.
is_sanitized = get_option('b_sanitize') != 'none'

subdir('lib')
subdir('unit')
subdir('sim')
subdir('platforms')
add_languages('c', native: false)
subdir('capi')
subdir('fuzz')
test('tidy', find_program('python3'), args: [files('tidy.py'), meson.project_source_root()], suite: 'lint')
test('links', find_program('python3'), args: [files('links.py'), meson.project_source_root()], suite: 'lint')
test('lint', find_program('python3'), args: files('lint_test.py'), suite: 'lint')
test('retries', find_program('python3'), args: files('retries_test.py'), suite: 'long')
test('first-commands', find_program('python3'), args: files('first_commands_test.py'))
test('gates', find_program('python3'), args: files('gates_test.py'))
test('rotation', find_program('python3'), args: files('deep/rotation_test.py'))
test('mutant-attempts', find_program('python3'), args: files('sim/mutants_test.py'))
test('release-check', find_program('python3'), args: files('deep/release_test.py'))
