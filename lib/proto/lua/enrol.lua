-- SPDX-License-Identifier: MIT
-- Compares and sets the canary (trust.h). A client that comes second learns what the first one wrote. Without arguments it
-- only reads.
--
-- KEYS    canary
-- ARGV    [expected value, "*" for any or "*plain" for any without an epoch, new value,
--         [since when the server may have forgotten locks; default now, [the time in ms from which nothing is written]]]
-- Result  "<canary> <the server's clock in ms>"; NOPERM if TIME is refused

local canary, time = redis.pcall('GET', KEYS[1]), redis.pcall('TIME')
if not time[1] then return redis.error_reply('NOPERM TIME is refused in scripts') end
local now = string.format('%.0f', time[1] * 1000 + math.floor(time[2] / 1000))
canary = type(canary) == 'string' and string.sub(canary, 1, 160) or ''
local epoch = string.match(canary, ':e(%d+):[%d+]+$')
local is_any = ARGV[1] == '*' or ARGV[1] == '*plain' and not (epoch and #epoch <= 15)
if (canary == ARGV[1] or is_any) and not (ARGV[4] and now + 0 >= ARGV[4] + 0) then
  canary = ARGV[2] .. (ARGV[3] or now)
  redis.call('SET', KEYS[1], canary)
end
return canary .. ' ' .. now
