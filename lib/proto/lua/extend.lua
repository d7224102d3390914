-- SPDX-License-Identifier: MIT
-- Makes our lock last at least the given time. Never shortens it, and never creates it.
--
-- KEYS    lock
-- ARGV    token, ms
-- Result  {1, token} extended (D29), 0 absent or reserved, 2 another's

--#include reservation

local token = redis.call('GET', KEYS[1])
if token ~= ARGV[1] then return token and not reserved_for(token) and 2 or 0 end
if redis.call('PTTL', KEYS[1]) < tonumber(ARGV[2]) then redis.call('PEXPIRE', KEYS[1], ARGV[2]) end
return {1, token}
