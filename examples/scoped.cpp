/* SPDX-License-Identifier: MIT */
/* scoped.cpp - the C++ header: a lock that ends with its scope, and a worker that looks at its lease before each part.
 *
 * usage: scoped [URLS [NAME [PARTS]]]      a part takes 100 ms, the lease is 1 s and is extended below half of that
 */
#include <redlatch.hpp>

#include <cstdio>
#include <cstdlib>
#include <thread>

using namespace std::chrono_literals;

/* Without exceptions: look at each result. The rest of the lease must be enough for the next part. */
static int work(redlatch::Lock &lock, int parts)
{
    for (int part = 1; part <= parts; part++) {
        if (lock.remaining() < 500ms && lock.extend(1s).status() == RL_LOST)
            return RL_LOST;
        if (lock.remaining() < 200ms)
            return RL_E_TOO_SLOW;
        std::printf("part %d of %d; the lease has %d ms left\n", part, parts, int(lock.remaining().count()));
        std::fflush(stdout);
        std::this_thread::sleep_for(100ms);
    }
    return lock.release().status(); /* the destructor would not tell that the lock was lost */
}

/* With exceptions: value() throws a std::system_error. Whatever ends the scope releases the lock. */
int main(int argc, char **argv)
try {
    int parts = argc > 3 ? std::atoi(argv[3]) : 10;
    if (argc > 4 || (argc > 1 && argv[1][0] == '-') || parts < 1) {
        std::fprintf(stderr, "usage: scoped [URLS [NAME [PARTS]]]\n");
        return 2;
    }
    auto client = redlatch::Client::open(argc > 1 ? argv[1] : "redis://127.0.0.1:6379").value();
    auto lock = client.acquire(argc > 2 ? argv[2] : "stock", 1s, 35s).value();
    int status = work(lock, parts);
    std::puts(rl_strstatus(status));
    if (status != RL_OK && *redlatch::last_error())
        std::fprintf(stderr, "%s\n", redlatch::last_error());
    return status == RL_OK ? EXIT_SUCCESS : EXIT_FAILURE;
} catch (const std::exception &error) {
    std::fprintf(stderr, "%s\n", error.what());
    return EXIT_FAILURE;
}
