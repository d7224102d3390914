/* SPDX-License-Identifier: MIT */
/* lua54.h - lets the simulated server run its scripts on Lua 5.4, as Dragonfly and Garnet do. The build includes it first.
 *
 * Scripts get integers from the server, and a float in a result fails the world: Dragonfly would send it as a double. */
#ifndef SIM_LUA54_H
#define SIM_LUA54_H

#include "world.h"

#include <lauxlib.h>
#include <lua.h>
#include <lualib.h>
#include <string.h>

static inline lua_Number integer_result(lua_State *state, int index)
{
    if (lua_type(state, index) == LUA_TNUMBER && !lua_isinteger(state, index))
        violated("a script returns the float %f", lua_tonumber(state, index));
    return lua_tonumber(state, index);
}

#undef lua_tonumber
#define lua_tonumber integer_result
#define lua_objlen(state, index) ((size_t)lua_rawlen(state, index))
#define lua_pushnumber(state, number) lua_pushinteger(state, (lua_Integer)(number))
#define lua_pushfstring(state, format, number) lua_pushfstring(state, "%I", (lua_Integer)(number))
#define luaL_openlibs(state) (luaL_openlibs(state), (void)luaL_dostring(state, "unpack = table.unpack"))

static inline int checked_call(lua_State *state, int arguments, int results, int handler)
{
    int status = lua_pcall(state, arguments, results, handler);

    if (status && (strstr(lua_tostring(state, -1), "attempt to ") || strstr(lua_tostring(state, -1), "bad argument")))
        violated("a script fails: %s", lua_tostring(state, -1));
    return status;
}

#undef lua_pcall
#define lua_pcall checked_call

#endif
