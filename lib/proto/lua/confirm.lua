-- SPDX-License-Identifier: MIT
-- Raises the fence counter to our fencing token, if the lock is still ours.
--
-- KEYS    lock, counter, [legacy counter]
-- ARGV    token, fencing token, ms of the counter
-- Result  1 raised, 0 the lock is absent, 2 another client has it or has it reserved

--#include raise_counters

local value = redis.call('GET', KEYS[1])
if value ~= ARGV[1] then return value and 2 or 0 end
return raise_counters(2, 1, tonumber(ARGV[2]), ARGV[3]) or 1
