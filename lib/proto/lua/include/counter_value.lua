-- SPDX-License-Identifier: MIT
-- Converts the reply to a GET of a fence counter: false if there is no counter, -1 if it is not a number.
local function parse_counter(text)
  return text and (type(text) == 'string' and string.match(text, '^%d+$') and tonumber(text) or -1)
end

-- Returns the counter under a legacy key (sidekey.h), if there is such a key and it holds a number. Nothing keeps it
-- current, so it cannot stand in for a lost counter.
local function read_legacy(key)
  local text = key and redis.pcall('GET', key)
  local n = parse_counter(text)
  return n and n >= 0 and #text <= 16 and n
end
