-- SPDX-License-Identifier: MIT
-- Everything that a server does for deadlock detection (N5 to N8). The wait-for edges from the holders of one name are the lines
-- of a key of their own: "<ms> <edge>". The ms count from the key's last write, and the key expires with its last line.
--
-- KEYS    for put and get: that key; for holder and writer: lock, [queue]
-- ARGV    the operation, its argument
-- Result  a text; see each operation

-- luacheck: ignore 211/last_holder 211/describe_line 211/tell
--#include holder_list
--#include waiters

local MOST_BYTES, IDENTITY = 4000, 33
local operations = {}

-- Returns the edges that have not expired, each with the ms that it has left.
local function load_edges()
  local all, lines, latest = {}, {}, 0
  for ms, edge in string.gmatch(redis.call('GET', KEYS[1]) or '', '(%d+) ([^\n]+)\n') do
    all[#all + 1], latest = {ms = tonumber(ms), edge = edge}, math.max(latest, tonumber(ms))
  end
  local elapsed = all[1] and list_clock(KEYS[1], latest)
  for _, line in ipairs(all) do
    if line.ms > elapsed then lines[#lines + 1] = {ms = line.ms - elapsed, edge = line.edge} end
  end
  return lines
end

-- Takes "<ms> <edge>", and replaces the edge that begins with the same two ids. With 0 ms it only removes that one. An edge
-- that does not fit is dropped. Returns "".
function operations.put(argument)
  local ms, edge = string.match(argument, '^(%d+) (.+)$')
  local lines, value, latest = load_edges(), '', 0
  lines[#lines + 1] = {ms = tonumber(ms), edge = edge}
  for i, line in ipairs(lines) do
    local replaced = i < #lines and string.sub(line.edge, 1, IDENTITY) == string.sub(edge, 1, IDENTITY)
    local text = string.format('%.0f ', line.ms) .. line.edge .. '\n'
    if line.ms > 0 and not replaced and #value + #text <= MOST_BYTES then
      value, latest = value .. text, math.max(latest, line.ms)
    end
  end
  if latest > 0 then redis.call('SET', KEYS[1], value, 'PX', string.format('%.0f', latest)) else redis.call('DEL', KEYS[1]) end
  return ''
end

-- Returns the edges, each ended by a newline.
function operations.get()
  local text = ''
  for _, line in ipairs(load_edges()) do text = text .. line.edge .. '\n' end
  return text
end

-- Returns "<mode> <label>" if the holder with that id has the lock, or else "". The mode is x, r or a permit's number.
function operations.holder(id)
  local value = redis.call('GET', KEYS[1]) or ''
  for _, line in ipairs(read_list(value, KEYS[1]) or {{who = value, mode = 'x'}}) do
    if string.sub(redis.sha1hex(line.who), 1, 16) == id then
      return line.mode .. ' ' .. (string.match(line.who, '^%x+/?%w*:(.*)$') or '')
    end
  end
  return ''
end

-- Returns the name of the first waiter if that is a writer and this entry is queued behind it, or else "". The number of any
-- other waiter begins with 0.
function operations.writer(entry)
  local first = living(KEYS[2])
  return first and (redis.call('ZRANK', KEYS[2], entry) or 0) > 0 and string.match(first, '^[1-9]%d* [^\n]+') or ''
end

return operations[ARGV[1]](ARGV[2])
