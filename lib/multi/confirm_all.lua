-- SPDX-License-Identifier: MIT
-- Raises the fence counters of several locks to our fencing token, if all the locks are still ours.
--
-- KEYS    each lock, each counter, [each legacy counter]
-- ARGV    token, fencing token, ms of the counters, ["legacy"]
-- Result  1 raised, 0 a lock is absent, 2 another client has one or has it reserved

--#include raise_counters

local count = #KEYS / (ARGV[4] and 3 or 2)
for i = 1, count do
  local value = redis.call('GET', KEYS[i])
  if value ~= ARGV[1] then return value and 2 or 0 end
end
return raise_counters(count + 1, count, tonumber(ARGV[2]), ARGV[3]) or 1
