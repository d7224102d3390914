-- SPDX-License-Identifier: MIT
-- Takes one lock or several with fencing tokens, each whatever happens to the others, for a client with a single server.
-- The token is usually the clock, so the script writes that first and looks at the counter that it has replaced (S8.6).
-- Needs Redis 6.2.
--
-- KEYS    each lock, each counter
-- ARGV    for each lock: token, ms, ms of the counter
-- Result  for one lock: the fencing token, or nil if the lock is held
--         for several, an array: the fencing token, 0 held, -1 error

local keys, args, try, count = KEYS, ARGV, redis.pcall, #KEYS / 2
local time = redis.call('TIME')
local digits = time[1] .. string.sub('00000' .. time[2], -6)
local now, answers = tonumber(digits), count > 1 and {}

-- The counter was not behind the clock, or is no number. Undoes both writes, and grants the lock as grant.lua does.
local function grant_again(i, old)
  local px = args[3 * i]
  if type(old) == 'string' then try('SET', keys[count + i], old, 'PX', px) end
  redis.call('DEL', keys[i])
  --#include counter
  local err, last, clock = read_counter(keys[count + i], nil, px)
  if err then return err end
  local fence = math.max((last or 0) + 1, clock)
  write_counter(keys[count + i], nil, nil, fence, px)
  redis.call('SET', keys[i], args[3 * i - 2], 'PX', args[3 * i - 1])
  return fence
end

for i = 1, count do
  local answer = try('SET', keys[i], args[3 * i - 2], 'NX', 'PX', args[3 * i - 1])
  if answer and answer.ok then
    local old = try('SET', keys[count + i], digits, 'PX', args[3 * i], 'GET')
    if not old or #old == #digits and old < digits and string.find(old, '^%d+$') then
      answer = now
    elseif answers then
      answer = select(2, pcall(grant_again, i, old))
    else
      answer = grant_again(i, old)
    end
  end
  if not answers then return answer end
  answers[i] = answer == now and now or tonumber(answer) or answer and -1 or 0
end
return answers
