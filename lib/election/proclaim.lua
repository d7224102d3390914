-- SPDX-License-Identifier: MIT
-- Writes the leader's record, if the lock holds the leader's token and no later record is there (S10.10). The record is
-- stored behind the holder's id, which is safe to show.
--
-- KEYS    lock, record
-- ARGV    token, "<term> <seq> <value>", ms
-- Result  1 written, 0 not

if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end
local term, seq = string.match(redis.call('GET', KEYS[2]) or '', '^%x+ (%d+) (%d+) ')
local new_term, new_seq = string.match(ARGV[2], '^(%d+) (%d+) ')
term, new_term = tonumber(term), tonumber(new_term)
if term and (term > new_term or (term == new_term and tonumber(seq) > tonumber(new_seq))) then return 0 end
redis.call('SET', KEYS[2], string.sub(redis.sha1hex(ARGV[1]), 1, 16) .. ' ' .. ARGV[2], 'PX', ARGV[3])
return 1
