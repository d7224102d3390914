-- SPDX-License-Identifier: MIT
-- Issues one fencing token for several locks on the designated server.
--
-- KEYS    each counter, [each legacy counter]
-- ARGV    ms of the counters, ["legacy"]
-- Result  the fencing token

--#include next_fence

local fence, err = next_fence(1, #KEYS / (ARGV[2] and 2 or 1), ARGV[1], 1)
return fence or err
