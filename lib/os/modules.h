/* SPDX-License-Identifier: MIT */
/* modules.h - the features that a static or one-file build can leave out, by setting one of these to 0.
 *
 * A URL or a request selects them, so the linker cannot tell that a program never uses them. Only the tables of modules/ and that of
 * the scripts read these constants. The entry of a module that is left out is NULL, api/ refuses whatever would need it, and
 * nothing else refers to the module, so the linker drops it. A feature with public calls of its own needs no constant. */
#ifndef RLI_MODULES_H
#define RLI_MODULES_H

#ifndef RL_WITH_SENTINEL
#define RL_WITH_SENTINEL 1
#endif
#ifndef RL_WITH_CLUSTER
#define RL_WITH_CLUSTER 1
#endif
#ifndef RL_WITH_SHARED /* read locks and semaphores */
#define RL_WITH_SHARED 1
#endif
#ifndef RL_WITH_MULTI /* one lock on several names */
#define RL_WITH_MULTI 1
#endif
#ifndef RL_WITH_OWNERS /* re-entry and deadlock detection */
#define RL_WITH_OWNERS 1
#endif

#endif
