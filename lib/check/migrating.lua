-- SPDX-License-Identifier: MIT
-- Counts the slots that this cluster node is importing or exporting key by key. The reply to CLUSTER NODES grows with the
-- cluster, so it is searched here and not by the client.
--
-- KEYS    the probe key of rl_client_check, which only selects the node
-- ARGV    none
-- Result  the number of slots, or nil if CLUSTER NODES is refused

local nodes = redis.pcall('CLUSTER', 'NODES')
if type(nodes) ~= 'string' then return false end
local _, count = string.gsub(nodes, '%[%d+%-[<>]%-', '')
return count
