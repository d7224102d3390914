-- SPDX-License-Identifier: MIT
-- Returns the token that was just set, the server's clock and the canary under `key` (trust.h) as
-- "<token>\n<microseconds> <canary>", or nothing if they cannot be read.
local function prove(key, token)
  local canary, time = redis.pcall('GET', key) or '', redis.pcall('TIME')
  if type(canary) ~= 'string' or not time[1] then return end
  return token .. '\n' .. time[1] .. string.sub('00000' .. time[2], -6) .. ' ' .. string.sub(canary, 1, 160)
end
