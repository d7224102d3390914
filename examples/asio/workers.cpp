/* SPDX-License-Identifier: MIT */
/* Coroutines on four threads increment a counter under a lock, until SIGINT or SIGTERM cancels them.
 *
 * usage: workers URLS */
#include "lock_client.hpp"

#include <asio/co_spawn.hpp>
#include <asio/experimental/awaitable_operators.hpp>
#include <asio/io_context.hpp>
#include <asio/signal_set.hpp>
#include <asio/steady_timer.hpp>
#include <asio/use_awaitable.hpp>

#include <atomic>
#include <cstdio>
#include <thread>

using namespace asio::experimental::awaitable_operators;
using namespace std::chrono_literals;
using asio::use_awaitable;

static std::atomic<long> counter, holds, canceled;

static asio::awaitable<void> work(LockClient::Pointer locks, std::chrono::milliseconds patience)
{
    asio::steady_timer timer(co_await asio::this_coro::executor);

    for (;;) {
        timer.expires_after(patience); /* It stands for whatever may cancel a wait, such as a client that leaves. */
        auto first = co_await (locks->acquire("counter", 10s, 10min, use_awaitable) || timer.async_wait(use_awaitable));
        auto *guard = std::get_if<LockClient::Guard>(&first);
        if (!guard || guard->status == RL_CANCELED) {
            canceled++;
            continue;
        }
        if (!guard->lock) {
            std::fprintf(stderr, "%s\n", guard->error.c_str());
            co_return;
        }
        long value = counter;
        timer.expires_after(1ms);
        co_await timer.async_wait(use_awaitable);
        if (rl_lock_remaining_ms(guard->lock.get()) > 0) {
            counter = value + 1;
            if (++holds % 100 == 0)
                std::puts("100 more holds");
        }
    }
}

int main(int argc, char **argv)
try {
    if (argc != 2)
        throw std::runtime_error("usage: workers URLS");
    std::setvbuf(stdout, nullptr, _IOLBF, 0);
    asio::io_context context;
    auto locks = LockClient::open(context.get_executor(), argv[1]);

    for (std::chrono::milliseconds patience : {1ms, 2ms, 4ms, 8ms, 16ms, 32ms, 600000ms, 600000ms}) {
        auto strand = asio::make_strand(context); /* Asio's cancellation needs one. */
        auto signals = std::make_shared<asio::signal_set>(strand, SIGINT, SIGTERM);
        asio::co_spawn(strand, work(locks, patience) || signals->async_wait(use_awaitable), [signals](auto &&...) {});
    }
    locks.reset();
    std::thread threads[4];
    for (auto &thread : threads)
        thread = std::thread([&context] { context.run(); });
    for (auto &thread : threads)
        thread.join();
    std::printf("%ld holds counted to %ld, and %ld waits were canceled\n", holds.load(), counter.load(), canceled.load());
    return holds != counter;
} catch (const std::exception &error) {
    std::fprintf(stderr, "%s\n", error.what());
    return 2;
}
