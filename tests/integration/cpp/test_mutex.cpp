/* SPDX-License-Identifier: MIT */
/* test_mutex.cpp - redlatch::Mutex on a real server. Built twice: with exceptions, and without. */
#include "fixture.hpp"

#include <atomic>
#include <csignal>
#include <cstdio>
#include <shared_mutex>

using namespace std::chrono_literals;
using redlatch::Client;
using redlatch::Mutex;

static_assert(!std::is_copy_constructible_v<Mutex> && !std::is_move_constructible_v<Mutex>);
static_assert(noexcept(std::declval<Mutex>().unlock()) &&noexcept(std::declval<Mutex>().unlock_shared()));

/* All threads have the same type of function, which keeps the compilation short. */
using Task = std::function<void()>;

struct Thread : std::thread {
    explicit Thread(Task task) : std::thread(std::move(task)) {}
    ~Thread() { join(); }
};

static void await(std::function<bool()> condition, const char *what)
{
    auto holds = [](void *function) { return (*static_cast<std::function<bool()> *>(function))(); };
    ts_check(ts_eventually(20000, holds, &condition), "waited in vain for %s", what);
}

static void await_waiter(const char *name)
{
    await([name] { return ts_command_int(server, "ZCARD {rl:%s}:queue", name) > 0; }, "a waiter in the queue");
}

static Client fenced_client()
{
    redlatch::Options options;
    options.fence = RL_FENCE_QUORUM;
    return client(ts_server_url(server), options);
}

/* ---- The standard's guards --------------------------------------------------------------------------------------------------- */

static void guards_hold_the_lock(void **)
{
    Client c = client();
    Mutex mutex(c, "guard-" + std::to_string(42), 30s), rival(c, "guard-42", 30s);
    Client moved = std::move(c);
    {
        std::lock_guard guard(mutex);
        ts_check(ts_exists(server, "rl:guard-42") && mutex.remaining() > 0s, "not held");
        ts_check(!rival.try_lock() && !rival.try_lock_shared(), "held twice");
        ts_check(!mutex.try_lock() && !mutex.try_lock_shared_for(1h), "it is recursive");
        std::thread(Task([&] { mutex.unlock(); })).join();
        ts_check(ts_exists(server, "rl:guard-42"), "another thread has unlocked it");
    }
    ts_check(!ts_exists(server, "rl:guard-42") && mutex.remaining() == 0s, "not released");
    {
        std::shared_lock reader(mutex), second(rival, std::try_to_lock);
        ts_check(second.owns_lock(), "readers exclude each other");
        second.unlock();
        ts_check(!std::unique_lock(rival, std::try_to_lock), "a writer beside a reader");
    }
    ts_check(std::unique_lock(rival, std::try_to_lock).owns_lock(), "%s", redlatch::last_error());
    Mutex(moved, "guard-42", 30s).lock();
    ts_check(!ts_exists(server, "rl:guard-42"), "the destructor has left its hold");
}

static void timed_waits_last_as_long_as_asked(void **)
{
    using std::chrono::steady_clock, std::chrono::system_clock;
    Client c = client();
    Mutex mutex(c, "timed", 30s), holder(c, "timed", 30s);
    holder.lock();
    const std::function<bool()> waits[] = {
        [&] { return std::unique_lock(mutex, 100ms).owns_lock(); },
        [&] { return std::shared_lock(mutex, 0.1s).owns_lock(); },
        [&] { return mutex.try_lock_until(system_clock::now() + 100ms); },
        [&] { return mutex.try_lock_shared_until(steady_clock::now() + 100ms); },
    };
    for (const auto &wait : waits) {
        int64_t began = ts_mono_ms();
        ts_check(!wait(), "held twice");
        ts_took(ts_mono_ms() - began, 100, 3000);
    }
    ts_check(!mutex.try_lock_for(-1ms) && !mutex.try_lock_for(std::chrono::hours::min()), "held twice");

    bool taken = false;
    {
        Thread waiter([&] { taken = std::unique_lock(mutex, std::chrono::hours::max()).owns_lock(); });
        await_waiter("timed");
        holder.unlock();
    }
    ts_check(taken, "the longest wait has overflowed");
    ts_check(std::unique_lock(mutex, system_clock::time_point::max()).owns_lock(), "the last deadline has overflowed");
    ts_check(std::unique_lock(mutex, system_clock::time_point::min()).owns_lock(), "a past deadline allows no attempt");
}

/* The thread sanitizer checks the plain variables. */
static void threads_share_one_object(void **)
{
    Client c = fenced_client();
    Mutex mutex(c, "threads", 30s);
    int64_t turns = 0, last_fence = 0;
    std::atomic<int> mistakes{0};
    Task task = [&] {
        for (int i = 0; i < 25; i++) {
            {
                std::lock_guard writer(mutex);
                mistakes += std::exchange(last_fence, mutex.fence()) >= mutex.fence();
                turns++;
            }
            std::shared_lock reader(mutex);
            int64_t before = turns;
            std::this_thread::yield();
            mistakes += turns != before;
        }
    };
    {
        Thread a(task), b(task), d(task), e(task);
    }
    ts_equal(turns, 100);
    ts_equal(mistakes, 0);
}

static void each_reader_has_its_own_hold(void **)
{
    Client c = fenced_client();
    Mutex mutex(c, "readers", 30s);
    std::shared_lock first(mutex);
    int64_t fence = mutex.fence(), outside = -1, inside = 0;
    uint64_t id = mutex.holder_id(), id_outside = 1, id_inside = 0;
    {
        Thread other([&] {
            outside = mutex.fence() + mutex.remaining().count();
            id_outside = mutex.holder_id();
            std::shared_lock second(mutex);
            inside = mutex.fence();
            id_inside = mutex.holder_id();
        });
    }
    ts_check(id && id_inside && id != id_inside && !id_outside && mutex.holder_id() == id, "the holds have wrong ids");
    ts_equal(outside, 0);
    ts_check(fence > 0 && inside > fence, "the readers had the tokens %lld and %lld", (long long)fence, (long long)inside);
    ts_check(mutex.fence() == fence && mutex.remaining() > 0s && ts_exists(server, "rl:readers"), "the first hold has ended");
}

struct CountingMutex : Mutex {
    using Mutex::Mutex;
    static inline std::atomic<int> locks;
    void lock() { locks++, Mutex::lock(); } /* NOLINT(bugprone-derived-method-shadowing-base-method) */
};

/* Each thread has a client of its own, as a process would. */
static void scoped_lock_does_not_livelock(void **)
{
    constexpr int most_locks = 500;
    std::atomic<int> inside{0}, overlaps{0}, turns{0};
    Client clients[] = {client(), client(), client(), client()};
    auto contender = [&](int i) -> Task {
        return [&, i] {
            CountingMutex first(clients[i], i % 2 ? "left" : "right", 30s), second(clients[i], i % 2 ? "right" : "left", 30s);
            for (int turn = 0; turn < 25; turn++) {
                std::scoped_lock both(first, second);
                overlaps += inside++ > 0;
                std::this_thread::sleep_for(1ms);
                turns++, inside--;
            }
        };
    };
    {
        Thread a(contender(0)), b(contender(1)), c(contender(2)), d(contender(3));
    }
    ts_check(turns == 100 && overlaps == 0, "%d turns, %d overlaps", int(turns), int(overlaps));
    print_message("100 turns took %d calls of lock()\n", int(CountingMutex::locks));
    ts_between(CountingMutex::locks, 100, most_locks);
}

/* Whether contenders livelock without the pause depends on the scheduler, so this looks at the pause itself. */
static void the_pause_grows_while_tries_fail(void **)
{
    Client c = client();
    Mutex mutex(c, "growing", 30s);
    int64_t pause_ms = 0;
    for (int round = 0; round < 30 && pause_ms < 250; round++) {
        int64_t began = ts_mono_ms();
        std::lock_guard guard(mutex);
        pause_ms = round < 3 ? 0 : ts_mono_ms() - began; /* The first rounds connect and load scripts. */
        ts_check(!mutex.try_lock(), "held twice");
    }
    ts_check(pause_ms >= 250, "the last pause was %d ms", int(pause_ms));
    mutex.lock(); /* This resets the thread's pause for the next case. */
    mutex.unlock();
}

/* The pause of scoped_lock must not grow in a loop that only looks like it. */
static void a_lock_after_a_try_pauses_briefly(void **)
{
    Client c = client();
    Mutex mutex(c, "tried", 30s), holder(c, "tried", 30s);
    int slow = 0;
    for (int i = 0; i < 40; i++) {
        holder.lock();
        ts_check(!mutex.try_lock(), "held twice");
        holder.unlock();
        int64_t began = ts_mono_ms();
        std::lock_guard guard(mutex);
        slow += ts_mono_ms() - began > 125;
    }
    ts_in_time(slow < 16, "%d of 40 locks were slow", slow); /* With a growing pause, about 29 are. */
}

/* Some libraries' std::lock begins each round with the first mutex. The pauses add up to about 220 ms. */
static void a_try_of_another_mutex_causes_a_short_pause(void **)
{
    Client c = client();
    Mutex first(c, "first", 30s), second(c, "second", 30s);
    std::lock_guard held(second); /* So each try fails without I/O. */
    int64_t began = ts_mono_ms();
    for (int i = 0; i < 30; i++) {
        std::lock_guard guard(first);
        ts_check(!second.try_lock(), "held twice");
    }
    ts_took(ts_mono_ms() - began, 80, 4000);
}

static void a_condition_variable_releases_and_retakes_it(void **)
{
    Client c = fenced_client();
    Mutex mutex(c, "condition", 30s);
    std::condition_variable_any changed;
    bool ready = false;
    std::unique_lock guard(mutex);
    int64_t before = mutex.fence();
    Thread producer([&] {
        std::lock_guard own(mutex);
        ready = true;
        changed.notify_one();
    });
    changed.wait(guard, [&] { return ready; });
    ts_check(mutex.fence() > before && ts_exists(server, "rl:condition"), "not taken again");
}

/* As with a std::mutex, whoever gets it next may destroy it, while the last unlock() is still returning. */
static void the_next_holder_may_destroy_it(void **)
{
    for (int i = 0; i < 10; i++) {
        Client c = client();
        auto *mutex = new Mutex(c, "destroyed", 30s);
        mutex->lock();
        Thread next([&] {
            mutex->lock();
            mutex->unlock();
            delete mutex;
            c = Client();
        });
        await_waiter("destroyed");
        mutex->unlock();
    }
}

/* ---- Leases ------------------------------------------------------------------------------------------------------------------ */

struct Losses {
    std::atomic<int> count{0};
    std::thread::id holder, handler;
    std::string why;
};

static Mutex::LossHandler note_in(Losses &losses)
{
    return [&losses](std::thread::id holder) {
        losses.holder = holder;
        losses.handler = std::this_thread::get_id();
        losses.why = redlatch::last_error();
        losses.count++;
    };
}

static void a_hold_outlasts_the_ttl(void **)
{
    Client c = client();
    Losses losses;
    Mutex writer(c, "long-write", 1500ms, note_in(losses)), reader(c, "long-read", 1500ms, note_in(losses));
    {
        std::lock_guard writing(writer);
        std::shared_lock reading(reader);
        ts_sleep_ms(2000);
        ts_in_time(writer.remaining() > 0s && reader.remaining() > 0s, "not renewed");
        ts_equal(c.acquire("long-write", 1500ms).status(), RL_BUSY);
        ts_equal(c.acquire("long-read", 1500ms).status(), RL_BUSY);
    }
    ts_in_time(losses.count == 0, "lost: %s", losses.why.c_str());
}

static void a_lease_is_lost_inside_a_guard(void **)
{
    Client c = client();
    Losses losses;
    Mutex mutex(c, "lost", 1s, note_in(losses));
    {
        std::lock_guard guard(mutex);
        ts_set_px(server, "rl:lost", "somebody", 60000);
        await([&] { return losses.count > 0; }, "the loss handler");
        ts_check(mutex.remaining() <= 0s, "the guard hides the loss");
        ts_check(losses.holder == std::this_thread::get_id() && losses.handler != losses.holder, "the threads");
        ts_check(losses.why.find(rl_strstatus(RL_LOST)) == 0, "%s", losses.why.c_str());
    }
    ts_equal(losses.count, 1);
    ts_check(ts_holds(server, "rl:lost", "somebody"), "another's lock was released");
}

static void unlock_reports_a_loss(void **)
{
    Client c = client();
    Losses losses;
    Mutex mutex(c, "found", 1h, note_in(losses)), unwatched(c, "found", 1h);
    for (int lost = 1; lost <= 2; lost++) {
        lost == 1 ? mutex.lock() : mutex.lock_shared();
        ts_del(server, "rl:found");
        lost == 1 ? mutex.unlock() : mutex.unlock_shared();
        ts_equal(losses.count, lost);
        ts_check(losses.handler == std::this_thread::get_id() && losses.why.find(rl_strstatus(RL_LOST)) == 0, "%s",
                 losses.why.c_str());
    }
    std::lock_guard guard(unwatched);
    ts_del(server, "rl:found");
}

/* The server grants the name again at once. The second thread then loses that lease, too, before it can enter. */
static void threads_exclude_each_other_after_a_loss(void **)
{
    Client c = client();
    for (int modes = 0; modes < 3; modes++) {
        const bool first_reads = modes == 1, second_reads = modes == 2;
        Losses losses;
        Mutex mutex(c, "local", 600ms, note_in(losses));
        std::atomic<bool> tried{false}, entered{false};
        bool intruded = true, has_lease = false;

        first_reads ? mutex.lock_shared() : mutex.lock();
        ts_del(server, "rl:local");
        await([&] { return losses.count > 0; }, "the loss handler");
        {
            Thread second([&] {
                intruded = second_reads ? mutex.try_lock_shared() || mutex.try_lock_shared_for(50ms)
                                        : mutex.try_lock() || mutex.try_lock_for(50ms);
                tried = true;
                second_reads ? mutex.lock_shared() : mutex.lock();
                entered = true;
                has_lease = mutex.remaining() > 0s;
                mutex.unlock();
            });
            await([&] { return tried && (entered || ts_del(server, "rl:local")); }, "the second thread's lease");
            ts_sleep_ms(650); /* That lease is over now, by the clock if not by its renewal. */
            bool overlapped = entered;
            mutex.unlock();
            ts_check(!overlapped, "two threads are inside");
        }
        ts_check(!intruded, "a try has let a second thread in");
        ts_in_time(has_lease && losses.count == 1, "a thread entered with a lost lease; %d losses", int(losses.count));
    }
}

/* ---- Failures ---------------------------------------------------------------------------------------------------------------- */

static void lock_waits_through_an_outage(void **)
{
    ts_server *own = ts_server_start(nullptr);
    redlatch::Options options;
    options.trust = RL_TRUST_ALL;
    Client c = client(ts_server_url(own), options);
    Losses losses;
    Mutex mutex(c, "outage", 30s), brief(c, "brief", 300ms, note_in(losses));
    brief.lock();
    ts_server_kill(own);

    std::atomic<bool> held{false};
    Thread waiter([&] { held = std::unique_lock(mutex).owns_lock(); });
    int64_t began = ts_mono_ms();
    ts_check(!mutex.try_lock() && !mutex.try_lock_for(200ms), "locked without a server");
    ts_took(ts_mono_ms() - began, 200, 10000);
    ts_check(std::string_view(redlatch::last_error()).find(rl_strstatus(RL_E_NO_QUORUM)) == 0, "%s", redlatch::last_error());
    await([&] { return brief.remaining() <= 0s; }, "the end of the lease");
    brief.unlock();
    ts_check(losses.count == 1 && !held, "%d losses", int(losses.count));
    ts_server_restart(own);
    await([&] { return bool(held); }, "the lock");
}

/* The status that lock() throws. Without exceptions a child has to abort instead. */
static void expect_refusal(void (*attempt)(), [[maybe_unused]] int status, [[maybe_unused]] const char *words)
{
#if defined(__cpp_exceptions)
    try {
        attempt();
    } catch (const std::system_error &error) {
        ts_check(error.code() == std::error_code(status, redlatch::category()), "%s", error.what());
        ts_check(std::string_view(error.what()).find(words) != std::string_view::npos, "%s", error.what());
        return;
    }
    ts_fail("nothing was thrown for %s", rl_strstatus(status));
#else
    auto child = [](int, void *function) { return (*static_cast<void (**)()>(function))(), 0; };
    ts_equal(ts_fork(child, &attempt, nullptr, 0, nullptr), 128 + SIGABRT);
#endif
}

static Client unknown_user()
{
    return client(("redis://nobody:wrong@127.0.0.1:" + std::to_string(ts_server_port(server))).c_str());
}

static void lock_fails_for_what_waiting_cannot_cure(void **)
{
    expect_refusal(
        [] {
            Client c = client();
            Mutex(c, "", 30s).lock_shared();
        },
        RL_E_INVALID, "name");
    expect_refusal(
        [] {
            Client c = unknown_user();
            Mutex(c, "refused", 30s).lock();
        },
        RL_E_AUTH, "WRONGPASS");
    expect_refusal(
        [] {
            Client c = client();
            c.stop();
            Mutex(c, "stopped", 30s).lock();
        },
        RL_CANCELED, "");
    expect_refusal(
        [] {
            Client c = client();
            Mutex mutex(c, "twice", 30s);
            std::shared_lock reader(mutex);
            mutex.lock();
        },
        RL_E_DEADLOCK, "already holds");

    Client c = unknown_user();
    Mutex mutex(c, "refused", 30s);
    ts_check(!mutex.try_lock() && !mutex.try_lock_for(1h), "locked without a login");
    ts_check(std::string_view(redlatch::last_error()).find("WRONGPASS") != std::string_view::npos, "%s", redlatch::last_error());
}

static std::string wrong_url;

/* A call that went on trying would run into the test's time limit. */
static void expect_wrong_server(std::string url, const char *words)
{
    wrong_url = std::move(url);
    expect_refusal(
        [] {
            Client c = client(wrong_url.c_str());
            Mutex(c, "wrong", 30s).lock();
        },
        RL_E_NO_QUORUM, words);
    Client c = client(wrong_url.c_str());
    ts_check(!Mutex(c, "wrong", 30s).try_lock_shared_for(1h), "locked on %s", wrong_url.c_str());
    ts_check(std::string_view(redlatch::last_error()).find(words) != std::string_view::npos, "%s", redlatch::last_error());
}

static void lock_fails_for_a_missing_database(void **)
{
    ts_time_limit(20);
    expect_wrong_server(ts_server_url(server) + std::string("/99"), "DB index");
}

static void lock_fails_on_a_sentinel_or_a_cluster_node(void **)
{
    const char *const as_sentinel[] = {"--sentinel", nullptr};
    ts_server_options options{};
    options.args = as_sentinel;
    options.config = "sentinel.conf";
    ts_server *sentinel = ts_server_new(&options);
    std::FILE *config = std::fopen((ts_server_dir(sentinel) + std::string("/sentinel.conf")).c_str(), "w");
    ts_check(config, "cannot create sentinel.conf");
    std::fclose(config);
    ts_server_restart(sentinel);
    ts_time_limit(20);
    expect_wrong_server(ts_server_url(sentinel), "Sentinel");

    ts_deployment_options plain{};
    ts_deployment *cluster = ts_cluster_start(&plain);
    ts_server *first = cluster->members[0].server;
    expect_wrong_server(ts_server_url(ts_primary_of(cluster, "rl:wrong") == first ? cluster->members[1].server : first), "MOVED");
}

/* One wrong server of three leaves a majority, which is waited for. */
static void lock_waits_beside_one_wrong_server(void **)
{
    ts_server *own = ts_server_start(nullptr), *wrong = ts_server_start(nullptr);
    redlatch::Options options;
    options.trust = RL_TRUST_ALL;
    Client c = client((std::string(ts_server_url(server)) + "," + ts_server_url(own) + "," + ts_server_url(wrong) + "/99").c_str(),
                      options);
    Mutex mutex(c, "minority", 30s);
    ts_server_kill(own);
    int64_t began = ts_mono_ms();
    ts_check(!mutex.try_lock_for(300ms), "locked on one server of three");
    ts_check(ts_mono_ms() - began >= 300, "it has given up early: %s", redlatch::last_error());
}

int main()
{
    const struct CMUnitTest tests[] = {
        CPP_TEST(guards_hold_the_lock),
        CPP_TEST(timed_waits_last_as_long_as_asked),
        CPP_TEST(threads_share_one_object),
        CPP_TEST(each_reader_has_its_own_hold),
        CPP_TEST(scoped_lock_does_not_livelock),
        CPP_TEST(the_pause_grows_while_tries_fail),
        CPP_TEST(a_lock_after_a_try_pauses_briefly),
        CPP_TEST(a_try_of_another_mutex_causes_a_short_pause),
        CPP_TEST(a_condition_variable_releases_and_retakes_it),
        CPP_TEST(the_next_holder_may_destroy_it),
        CPP_TEST(a_hold_outlasts_the_ttl),
        CPP_TEST(a_lease_is_lost_inside_a_guard),
        CPP_TEST(unlock_reports_a_loss),
        CPP_TEST(threads_exclude_each_other_after_a_loss),
        CPP_TEST(lock_waits_through_an_outage),
        CPP_TEST(lock_fails_for_what_waiting_cannot_cure),
        CPP_TEST(lock_fails_for_a_missing_database),
        CPP_TEST(lock_fails_on_a_sentinel_or_a_cluster_node),
        CPP_TEST(lock_waits_beside_one_wrong_server),
    };
    ts_need_server();
    return ts_run_spread(3, "mutex", tests, sizeof tests / sizeof *tests, start, stop);
}
