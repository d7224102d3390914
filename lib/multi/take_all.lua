-- SPDX-License-Identifier: MIT
-- Takes several locks, all or none. Everything is read and checked before anything is written, and the locks are written
-- last. If one cannot be written, those before it are deleted.
--
-- KEYS    each lock, [each counter, [each legacy counter]]
-- ARGV    1 token
--         2 ms
--         3 number of locks
--         4 "1" for a top-up: we hold the locks on other servers, and those missing here are set again
--         5 the waiter whose reservations count as free, or ""
--         6 [ms of the counters]
--         7 [grain, as in grant.lua; for a top-up, the fencing token]
-- Result  OK, or the new fencing token; "<index from 0> <PTTL> <holder>" for the first lock that is not free

--#include holder
--#include next_fence
--#include raise_counters

local token, ms, count, held, place, px = ARGV[1], tonumber(ARGV[2]), tonumber(ARGV[3]), ARGV[4] == '1', ARGV[5], ARGV[6]
local ours = {}
for i = 1, count do
  local value = redis.pcall('GET', KEYS[i])
  if type(value) == 'table' then return value end
  local waiter = value and reserved_for(value)
  if value == token and held then
    ours[i] = redis.call('PTTL', KEYS[i])
  elseif value and not (waiter and (held or waiter == place)) then
    return string.format('%d %d ', i - 1, redis.call('PTTL', KEYS[i])) .. holder(value, KEYS[i])
  end
end

local fence, err
if px and held then
  err = raise_counters(count + 1, count, tonumber(ARGV[7]), px)
elseif px then
  fence, err = next_fence(count + 1, count, px, ARGV[7])
end
if err then return err end

for i = 1, count do
  local done = redis.pcall('SET', KEYS[i], token, 'PX', string.format('%.0f', math.max(ms, ours[i] or 0)))
  if done.err then
    for k = 1, i - 1 do
      if not ours[k] then redis.pcall('DEL', KEYS[k]) end
    end
    return done
  end
end
return fence or redis.status_reply('OK')
