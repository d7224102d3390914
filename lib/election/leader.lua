-- SPDX-License-Identifier: MIT
-- Reports who leads. Only reads. Readers and holders of permits do not lead.
--
-- KEYS    lock, record
-- ARGV    none
-- Result  "<id, or - if nobody holds the lock> <PTTL> <label>\n<record>"

--#include reservation

local value = redis.call('GET', KEYS[1])
local id, label = '-', ''
if value and not reserved_for(value) and not string.find(value, '^%*shared\n') then
  id, label = string.sub(redis.sha1hex(value), 1, 16), string.match(value, '^%x+:(.*)$') or ''
end
return string.format('%s %d %s\n', id, redis.call('PTTL', KEYS[1]), label) .. (redis.call('GET', KEYS[2]) or '')
