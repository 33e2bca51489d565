# The configuration of a whole pool in one process: 10,000 commands from five hosts while these die.
pool_sim = executable('pool_sim', 'disk.cc', 'history.cc', 'hosts.cc', 'ledger.cc', 'main.cc', 'first_probe.cc',
  cpp_args: pic_args, override_options: jumbo, dependencies: [glusterd_daemon_dep])
test('pool-sim', pool_sim, args: ['--seeds', '1-1', '--commands', '100'], timeout: 300)
test('pool-sim-probe', pool_sim, args: ['--seeds', '1-2', '--first-probe'], timeout: 300)
test('pool-sim-more', pool_sim, args: ['--seeds', '1-6', '--commands', '300'], suite: 'long', timeout: 300)
test('pool-sim-long', pool_sim, args: ['--seeds', is_sanitized ? '7-7' : '7-26', '--commands', '10000'],
  suite: 'long', timeout: 3600)
