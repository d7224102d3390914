-- SPDX-License-Identifier: MIT
-- SET NX PX that also replaces a reservation.
--
-- KEYS    lock
-- ARGV    token, ms, [the waiter whose reservation it replaces, or ""; anybody's if absent], [the canary's key]
-- Result  OK, or the proof if there is a canary key; nil if the lock is held, or reserved for another waiter

--#include reservation
--#include proof

local value = redis.call('GET', KEYS[1])
local place = value and reserved_for(value)
if value and (not place or place ~= (ARGV[3] or place)) then return false end
local done = redis.call('SET', KEYS[1], ARGV[1], 'PX', ARGV[2])
return ARGV[4] and prove(ARGV[4], ARGV[1]) or done
