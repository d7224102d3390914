-- SPDX-License-Identifier: MIT
-- Returns a denial if scripts cannot publish to this entry's waiter, whose client then polls without the queue (S4.16). The
-- cause is an ACL, or a service that shards its channels. Nobody listens on the channel that is tried.
local function try_publish(entry)
  local heard = redis.pcall('PUBLISH', string.match(entry, ' ([^\n]+)') .. '-', '')
  return type(heard) == 'table' and redis.error_reply('NOPERM PUBLISH is refused in scripts')
end
