# SPDX-License-Identifier: MIT
# The library in simulated worlds (README.md). Its own port and sockets take the place of the archive's; the scripts need Redis' Lua.
lua_dep = dependency('lua5.1', 'lua-5.1', 'lua51', required: false, include_type: 'system')
if not lua_dep.found()
  test('sim', find_program('sh'), args: ['-c', 'echo "SKIP: Lua 5.1 is not installed"; exit 77'], suite: ['sim', 'quick'])
  subdir_done()
endif

sim = executable(
  'sim',
  'sim.c',
  'sim_client.c',
  'sim_elect.c',
  'sim_keys.c',
  'sim_overload.c',
  'sim_nested.c',
  'sim_port.c',
  'sim_server.c',
  'sim_sock.c',
  'sim_topology.c',
  'sim_wait.c',
  'world.c',
  dependencies: [redlatch_internal_dep, lua_dep],
)
test('sim', sim, args: ['1', '300'], suite: 'sim', timeout: 600)
test('sim_quick', sim, args: ['1', '100'], suite: 'quick', timeout: 600)
test('sim_nested', sim, args: ['8000000001', '20'], suite: 'sim', timeout: 600)
test('replay', files('replay.sh'), args: sim, suite: 'sim', timeout: 600)
