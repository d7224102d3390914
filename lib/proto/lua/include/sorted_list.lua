-- SPDX-License-Identifier: MIT
-- A holder list of readers alone is sorted by its ends, and says so with a first line that has already ended, the mark:
-- "0 r 0<number of holders>". A script that does not know the mark drops it with its next write (HL5).

-- Adds a reader's line for ms, or without ms removes it, and parses none of the others. Returns the reply to that take or
-- release. Returns nothing, and has changed nothing, unless the case is the usual one: no line has ended, a new line ends
-- last, and the write succeeds.
local function edit_sorted_list(key, token, ms)
  local value = redis.pcall('GET', key)
  if not value then return ms and redis.call('SET', key, '*shared\n0 r 01\n' .. ms .. ' r ' .. token, 'PX', ms) end
  if type(value) ~= 'string' then return end
  local count, first, earliest = string.match(value, '^%*shared\n0 r 0(%d+)()\n(%d+) ')
  local latest = count and tonumber(string.match(value, '.*\n(%d+) ', -160))
  if not latest then return end
  local from, to = string.find(value, token, first, true)
  local pttl = redis.call('PTTL', key)
  local now = math.max(latest - pttl, 0)
  if pttl < 0 or tonumber(earliest) <= now then return end
  if ms then
    if from or now + ms < latest or tonumber(count) >= MOST_LINES then return end
    local line = string.format('\n%.0f r ', now + ms)
    return redis.call('SET', key, '*shared\n0 r 0' .. count + 1 .. string.sub(value, first) .. line .. token, 'PX', ms)
  end
  local start = from and string.find(string.sub(value, math.max(from - 20, 1), from - 1), '\n%d+ r $')
  if not start or (string.byte(value, to + 1) or 10) ~= 10 then return end -- the token is only part of a line
  start = math.max(from - 20, 1) + start - 1
  if start == first and to == #value then return redis.call('DEL', key) end
  local rest = string.sub(value, first, start - 1)
  if to == #value then latest = string.match(rest, '.*\n(%d+) ', -160) end
  value = '*shared\n0 r 0' .. count - 1 .. rest .. string.sub(value, to + 1)
  return latest and redis.pcall('SET', key, value, 'PX', string.format('%.0f', math.max(latest - now, 1))).ok and 1
end
