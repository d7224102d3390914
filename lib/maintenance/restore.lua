-- SPDX-License-Identifier: MIT
-- Puts a canary back after maintenance, if the marker shows that the data is at least as new as that canary (M1). The marker
-- serves only once.
--
-- KEYS    canary, marker
-- ARGV    the marker's value, the canary
-- Result  1, or 0 if the marker is missing or another one

if redis.pcall('GET', KEYS[2]) ~= ARGV[1] then return 0 end
redis.call('DEL', KEYS[2])
redis.call('SET', KEYS[1], ARGV[2])
return 1
