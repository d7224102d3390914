-- SPDX-License-Identifier: MIT
-- A holder list is the value of a lock's key while readers or holders of permits have it:
--   *shared                 or, if all lines are reservations, one of them: to other scripts the key is then a reservation
--   <end> <mode> <who>      for each holder. mode: r, or a permit's number. who: a token, or "~<waiter>" (a reservation)
-- Ends are milliseconds on the list's own clock, which reaches the latest end when the key expires. The server's time is
-- never used, so every line keeps its remaining time when the key moves to a server with another clock (HL2).

-- Returns the list's clock and the key's PTTL. A server's clock that was set back must not make ends negative.
local function list_clock(key, latest)
  local pttl = redis.call('PTTL', key)
  return math.max(latest - pttl, 0), pttl
end

-- Returns the lines that have not ended, the list's clock and the latest end. Returns nothing unless the whole value is a
-- holder list and the key expires (HL1).
local function read_list(value, key)
  local head = string.match(value, '^(%*shared)\n') or string.match(value, '^(~%d+ [^\n]+)\n')
  if not head then return end
  local all, count, length, earliest, latest = {}, 0, #head, math.huge, 0
  for text, ends, mode, who in string.gmatch(value, '(\n(%d+) ([r%d]%d*) ([~%x][^\n]+))') do
    ends, count, length = tonumber(ends), count + 1, length + #text
    all[count] = {text = text, ends = ends, mode = mode, who = who}
    if ends < earliest then earliest = ends end
    if ends > latest then latest = ends end
  end
  local now, pttl = list_clock(key, latest)
  if length ~= #value or latest >= 1e14 or pttl < 0 then return end
  if earliest > now then return all, now, latest end
  local lines = {}
  for i = 1, count do
    if all[i].ends > now then lines[#lines + 1] = all[i] end
  end
  return lines, now, latest
end

-- Returns the holder whose lease ends last, if there is any, and the number of holders.
local function last_holder(lines)
  local count, last = 0, nil
  for _, line in ipairs(lines) do
    if string.byte(line.who) ~= 126 then -- "~"
      count = count + 1
      if not last or line.ends >= last.ends then last = line end
    end
  end
  return last, count
end

-- Describes one of `count` holders as "*<count> <mode> <id> <label>", or with its token in place of the label.
local function describe_line(line, count, with_token)
  local rest = with_token and line.who or string.match(line.who, '^%x+/%w+:(.*)$') or ''
  return '*' .. count .. ' ' .. line.mode .. ' ' .. string.sub(redis.sha1hex(line.who), 1, 16) .. ' ' .. rest
end
