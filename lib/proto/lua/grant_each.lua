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
local reading = redis.call('TIME')
local stamp_text = reading[1] .. string.sub('00000' .. reading[2], -6)
local stamp, answers = tonumber(stamp_text), count > 1 and {}

-- The counter was not behind the clock, or is no number. Undoes both writes, and grants the lock as grant.lua does.
local function grant_again(i, previous)
  local lifetime = args[3 * i]
  if type(previous) == 'string' then try('SET', keys[count + i], previous, 'PX', lifetime) end
  redis.call('DEL', keys[i])
  --#include counter
  local err, last, clock = read_counter(keys[count + i], nil, lifetime)
  if err then return err end
  local fence = math.max((last or 0) + 1, clock)
  write_counter(keys[count + i], fence, lifetime, clock)
  redis.call('SET', keys[i], args[3 * i - 2], 'PX', args[3 * i - 1])
  return fence
end

for i = 1, count do
  local answer = try('SET', keys[i], args[3 * i - 2], 'NX', 'PX', args[3 * i - 1])
  if answer and answer.ok then
    local previous = try('SET', keys[count + i], stamp_text, 'PX', args[3 * i], 'GET')
    if not previous or #previous == #stamp_text and previous < stamp_text and string.find(previous, '^%d+$') then
      answer = stamp
    elseif answers then
      answer = select(2, pcall(grant_again, i, previous))
    else
      answer = grant_again(i, previous)
    end
  elseif answer and string.find(answer.err, 'OOM', 1, true) and try('EXISTS', keys[i]) == 1 then
    answer = false -- A full server refuses the SET even if the lock is held.
  end
  if not answers then return answer end
  answers[i] = answer == stamp and stamp or tonumber(answer) or answer and -1 or 0
end
return answers
