-- SPDX-License-Identifier: MIT
CREATE FUNCTION redlatch_xact_lock(name text) RETURNS void AS 'MODULE_PATHNAME' LANGUAGE C STRICT;
REVOKE ALL ON FUNCTION redlatch_xact_lock FROM PUBLIC; -- Whoever may call it can block every other user of the servers.
