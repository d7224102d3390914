-- SPDX-License-Identifier: MIT
-- Scans for string keys, a limited number of pages per call. It touches none of them, because they are not declared. Keys
-- that do not fit into the result come with the next call.
--
-- KEYS    any key with the prefix, which only selects the server
-- ARGV    "<cursor> <length of the prefix> <prefix><pattern>"; the prefix is taken literally
-- Result  the next cursor (0 at the end), followed by " <length> <name>" for each key

local cursor, prefix, wanted = string.match(ARGV[1], '^(%d+) (%d+) (.*)$')
local pattern = string.gsub(string.sub(wanted, 1, prefix), '[%*%?%[%]\\]', '\\%0') .. string.sub(wanted, prefix + 1)
local found, count = '', '10'
for _ = 1, 100 do
  local page, some = redis.pcall('SCAN', cursor, 'MATCH', pattern, 'COUNT', count, 'TYPE', 'string'), ''
  if page.err then return redis.error_reply(page.err .. ' (SCAN)') end
  for _, key in ipairs(page[2]) do
    some = some .. ' ' .. #key - prefix .. ' ' .. string.sub(key, prefix + 1)
  end
  if #found + #some <= 4000 then
    cursor, found = page[1], found .. some
    if cursor == '0' then break end
  elseif found ~= '' then
    break
  elseif count ~= '1' then
    count = '1'
  else
    return redis.error_reply('ERR the names are too long to be listed')
  end
end
return cursor .. found
