-- SPDX-License-Identifier: MIT
-- Tries the commands that the queue scripts use, on the probe key of rl_client_check.
--
-- KEYS    probe key, its queue
-- ARGV    none
-- Result  the name of the first command that is denied, or ""

local queue, channel = KEYS[2], string.gsub(KEYS[1], 'redlatch%-check:.*$', 'redlatch-wake:')
local calls = {{'EXISTS', queue}, {'TIME'}, {'ZADD', queue, '0', 'x'}, {'PEXPIRE', queue, '1000'}, {'ZRANK', queue, 'x'},
  {'ZRANGE', queue, '0', '0'}, {'ZREMRANGEBYRANK', queue, '1', '1'}, {'ZREM', queue, 'x'}, {'PUBLISH', channel, ''}}
local denied = ''
for _, call in ipairs(calls) do
  local answer = redis.pcall(unpack(call))
  if type(answer) == 'table' and answer.err and denied == '' then denied = call[1] end
end
return denied
