-- SPDX-License-Identifier: MIT
--#include counter

-- Advances `count` counters, from KEYS[first] on and followed by any legacy keys, to one fencing token above them all.
-- A counter is never trusted alone: the token is at least the clock, rounded down to a multiple of `grain` so that servers
-- that agree go on agreeing (S8.5). Returns the token, or nil and an error reply; then no counter has a new value.
local function next_fence(first, count, px, grain)
  local fence = 0
  local err, n, now
  for i = first, first + count - 1 do
    err, n, now = read_counter(KEYS[i], KEYS[i + count], px)
    if err then return nil, err end
    n = n and math.max(n + 1, now - now % grain) or now
    fence = math.max(fence, n)
  end
  for i = first, first + count - 1 do
    write_counter(KEYS[i], fence, px, now)
  end
  return fence
end
