/* SPDX-License-Identifier: MIT */
/* redlatch.hpp - the blocking API for C++17: a Client, Locks and Elections that end by themselves, and Results. Header only.
 *
 *     auto client = redlatch::Client::open("redis://10.0.0.1").value(); // value() throws std::system_error
 *     auto lock = client.acquire("invoice-42", 10s, 2s);                // without exceptions:
 *     if (!lock)
 *         return complain(redlatch::last_error());
 *     while (lock->remaining() > 1s && work()) {}
 *     if (lock->release().status() == RL_LOST) ...                      // the destructor would not tell
 *
 * The rules, units and results are those of redlatch.h, but true means RL_OK; names, keys and values are string_views of any bytes. The
 * functions of a null Client or Lock answer RL_E_INVALID, and a call takes a null Report for none. Only value() throws, and std::bad_alloc
 * comes from where a string is copied (Client::open, import, leader, Report::text); with -fno-exceptions there is no value(). Since 0.2. */
#ifndef REDLATCH_HPP
#define REDLATCH_HPP

#include <redlatch_election.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <exception>
#include <initializer_list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <system_error>
#include <type_traits>
#include <utility>

namespace redlatch
{
using ms = std::chrono::milliseconds;
inline constexpr ms forever{RL_FOREVER};
inline constexpr std::uint64_t thread_owner = RL_OWNER_THREAD; /* the calling thread as an owner. Since 0.4 */

/* The statuses as std::error_code. */
inline const std::error_category &category() noexcept
{
    static const struct Category final : std::error_category {
        const char *name() const noexcept override { return "redlatch"; }
        std::string message(int status) const override { return rl_strstatus(status); }
    } instance;
    return instance;
}

/* The cause of this thread's last failure: see rl_last_error. Since 0.3. */
inline const char *last_error() noexcept
{
    return rl_last_error();
}

/* An enum rl_status that is not to be overlooked. */
template <class T = void> class Result;
template <> class [[nodiscard]] Result<void>
{
  public:
    explicit Result(int status) noexcept : status_(status) {}
    explicit operator bool() const noexcept { return status_ == RL_OK; }
    int status() const noexcept { return status_; }
    const char *message() const noexcept { return rl_strstatus(status_); }
    std::error_code code() const noexcept { return {status_, category()}; }
#if defined(__cpp_exceptions)
    void value() const
    {
        if (status_ != RL_OK)
            throw std::system_error(code());
    }
#endif

  private:
    int status_;
};

/* A status, and with RL_OK a value. * and -> are for results that are true. */
template <class T> class [[nodiscard]] Result : public Result<void>
{
  public:
    Result(int status, T value) : Result<void>(status)
    {
        if (status == RL_OK)
            value_.emplace(std::move(value));
    }
    T &operator*() &noexcept { return *value_; }
    T &&operator*() &&noexcept { return std::move(*value_); }
    T *operator->() noexcept { return &*value_; }
#if defined(__cpp_exceptions)
    T &value() &
    {
        return Result<void>::value(), *value_;
    }
    T value() &&
    {
        return Result<void>::value(), std::move(*value_);
    }
#endif

  private:
    std::optional<T> value_;
};

/* The defaults; change what you need. */
struct Options : rl_options {
    Options() noexcept { rl_options_init_sized(this, sizeof(rl_options)); }
};

/* One acquisition in full. The name is borrowed: it must live until the call. */
struct Request : rl_request {
    Request(std::string_view what, ms ttl, ms wait = ms(0)) noexcept
    {
        rl_request_init_sized(this, sizeof(rl_request));
        name = what.data();
        name_len = what.size();
        ttl_ms = ttl.count();
        wait_ms = wait.count();
    }
    /* For an owner, which re-enters its own locks and is told of deadlocks: see rl_request.owner. Since 0.4. */
    Request(std::string_view what, ms ttl, ms wait, std::uint64_t for_owner) noexcept : Request(what, ttl, wait)
    {
        owner = for_owner;
    }
};

/* All settings of an election. The name is borrowed: it must live until Client::election. Since 0.3. */
struct ElectionOptions : rl_election_options {
    explicit ElectionOptions(std::string_view what) noexcept
    {
        rl_election_options_init_sized(this, sizeof(rl_election_options));
        name = what.data();
        name_len = what.size();
    }
};

/* A copy of an rl_leader. Since 0.3. */
struct Leader {
    Leader() = default;
    explicit Leader(const rl_leader &leader)
        : term(leader.term), seq(leader.seq), value(static_cast<const char *>(leader.value), leader.value_len), label(leader.label),
          stable(leader.stable_ms)
    {
    }
    std::int64_t term = 0, seq = 0;
    std::string value, label;
    ms stable{0};
};

/* How handles end that nobody else has ended. */
struct End {
    void operator()(rl_report *report) const noexcept { rl_report_free(report); }
    void operator()(rl_client *client) const noexcept { rl_client_free(client); }
    void operator()(rl_lock *lock) const noexcept { (void)rl_release(lock); }
    void operator()(rl_election *election) const noexcept { rl_election_free(election); }
};

/* What every node answered to the last call that was given this; its strings live until the next. Null if there was no memory. */
class Report
{
  public:
    Report() noexcept
    {
        rl_report *report = nullptr;
        if (rl_report_new(&report) == RL_OK)
            report_.reset(report);
    }
    std::size_t size() const noexcept { return rl_report_count(get()); }
    rl_node_result operator[](std::size_t i) const noexcept
    {
        rl_node_result result{};
        result.size = sizeof result;
        (void)rl_report_node(get(), i, &result);
        return result;
    }
    ms free_in() const noexcept { return ms(rl_report_free_in_ms(get())); }
    /* The whole report as one line for a log: see rl_report_format. Since 0.3. */
    std::string text() const
    {
        std::string line(static_cast<std::size_t>(rl_report_format(get(), nullptr, 0)), '\0');
        rl_report_format(get(), line.data(), line.size() + 1);
        return line;
    }
    rl_report *get() const noexcept { return report_.get(); }
    static rl_report *of(Report *report) noexcept { return report ? report->get() : nullptr; }

  private:
    std::unique_ptr<rl_report, End> report_;
};

/* A lease. The destructor releases it, in at most node_timeout_ms, unless its Client has ended: then the lease runs out by itself. */
class Lock
{
  public:
    Lock() noexcept = default;
    explicit Lock(rl_lock *lock) noexcept : lock_(lock) {} /* takes it over */
    explicit operator bool() const noexcept { return lock_ != nullptr; }
    rl_lock *get() const noexcept { return lock_.get(); }

    /* The end, with its result. RL_LOST: the work was not protected to its end. The Lock is null afterwards. */
    Result<> release(Report *report = nullptr, std::uint32_t flags = 0) noexcept
    {
        int status = rl_release_with(get(), flags, Report::of(report));
        if (status != RL_E_INVALID)
            (void)lock_.release(); /* consumed */
        return Result<>(status);
    }
    /* No release: the lease runs out, or another process goes on with it. */
    void abandon() noexcept { rl_lock_free(lock_.release()); }

    /* For how long the holder may still act; any thread. */
    ms remaining() const noexcept { return ms(rl_lock_remaining_ms(get())); }
    Result<> extend(ms ttl, Report *report = nullptr) noexcept
    {
        return Result<>(rl_extend(get(), ttl.count(), Report::of(report)));
    }
    Result<> touch() noexcept { return Result<>(rl_lock_touch(get())); }
    Result<> stop_renewing() noexcept { return Result<>(rl_lock_stop_renewing(get())); }
    /* True: still held after the timeout. */
    Result<> wait_lost(ms timeout) noexcept { return Result<>(rl_lock_wait_lost(get(), timeout.count())); }
    Result<int> lost_fd() noexcept
    {
        int fd = rl_lock_lost_fd(get());
        return {fd < 0 ? fd : int{RL_OK}, fd};
    }
    rl_lost_reason lost_reason() const noexcept { return static_cast<rl_lost_reason>(rl_lock_lost_reason(get())); }
    std::int64_t fence() const noexcept { return rl_lock_fence(get()); }
    /* The number of a semaphore's permit; -1 for any other lock. Since 0.3. */
    int permit() const noexcept { return rl_lock_permit(get()); }
    /* These belong to the lock. The token is a secret. */
    std::string_view token() const noexcept { return *this ? rl_lock_token(get()) : std::string_view(); }
    std::string_view name() const noexcept
    {
        std::size_t length = 0;
        const void *bytes = rl_lock_name(get(), &length);
        return bytes ? std::string_view(static_cast<const char *>(bytes), length) : std::string_view();
    }

  private:
    std::unique_ptr<rl_lock, End> lock_;
};

/* A candidate or observer of an election: see redlatch_election.h. The destructor does not release a leader's lock, since the work may still be running:
 * let run() return, or call stopped(). Since 0.3. */
class Election
{
  public:
    Election() noexcept = default;
    explicit Election(rl_election *election) noexcept : election_(election) {} /* takes it over */
    explicit operator bool() const noexcept { return election_ != nullptr; }
    rl_election *get() const noexcept { return election_.get(); }

    /* Calls `int work(std::int64_t term)` whenever this process leads; its result is that of an rl_lead_cb. If it throws, the lock is
     * released and run() rethrows. */
    template <class Work> Result<> run(Work &&work)
    {
        Call<std::remove_reference_t<Work>> call{work, nullptr};
        int status = rl_election_run(get(), decltype(call)::lead, &call);
#if defined(__cpp_exceptions)
        if (call.thrown)
            std::rethrow_exception(call.thrown);
#endif
        return Result<>(status);
    }
    /* RL_BUSY: no event within the timeout. The event's leader lives until the next call. */
    Result<rl_election_event> next(ms timeout) noexcept
    {
        rl_election_event event{};
        event.size = sizeof event;
        int status = rl_election_next(get(), timeout.count(), &event);
        return {status, event};
    }
    Result<int> fd() noexcept
    {
        int descriptor = rl_election_fd(get());
        return {descriptor < 0 ? descriptor : int{RL_OK}, descriptor};
    }

    /* True: go on working. Ask before each step. */
    Result<> check() const noexcept
    {
        return Result<>(rl_election_check(get()));
    }
    ms remaining() const noexcept
    {
        return ms(rl_election_remaining_ms(get()));
    }
    std::int64_t term() const noexcept
    {
        return rl_election_term(get());
    }
    rl_role role() const noexcept
    {
        return static_cast<rl_role>(rl_election_role(get()));
    }
    const rl_leader *previous() const noexcept
    {
        return rl_election_previous(get());
    }
    Result<> touch() noexcept
    {
        return Result<>(rl_election_touch(get()));
    }
    Result<> proclaim(std::string_view value) noexcept
    {
        return Result<>(rl_election_proclaim(get(), value.data(), value.size()));
    }
    Result<> resign(ms within) noexcept
    {
        return Result<>(rl_election_resign(get(), within.count()));
    }
    Result<> stopped(std::int64_t of_term) noexcept
    {
        return Result<>(rl_election_stopped(get(), of_term));
    }
    Result<> campaign(bool on) noexcept
    {
        return Result<>(rl_election_campaign(get(), on));
    }

  private:
    template <class Work> struct Call {
        Work &work;
        std::exception_ptr thrown;

        static int lead(rl_election *, std::int64_t term, void *self) noexcept
        {
            Call &call = *static_cast<Call *>(self);
#if defined(__cpp_exceptions)
            try {
                return call.work(term);
            } catch (...) { /* it must not unwind through C */
                call.thrown = std::current_exception();
                return 1;
            }
#else
            return call.work(term);
#endif
        }
    };

    std::unique_ptr<rl_election, End> election_;
};

/* A set of nodes with its options; any number of threads may use it. End its Locks first: it does not release them. */
class Client
{
  public:
    Client() noexcept = default;
    explicit Client(rl_client *client) noexcept : client_(client) {} /* takes it over */
    /* error_at: where in urls the fault is. */
    static Result<Client> open(std::string_view urls, const rl_options &options = Options(), std::size_t *error_at = nullptr)
    {
        rl_client *client = nullptr;
        std::size_t end = urls.find('\0'); /* nobody means it, and what is behind it would be overlooked */
        int status = end == urls.npos ? rl_client_new(std::string(urls).c_str(), &options, &client, error_at) : int{RL_E_INVALID};
        if (error_at && end != urls.npos)
            *error_at = end;
        return {status, Client(client)};
    }
    explicit operator bool() const noexcept { return client_ != nullptr; }
    rl_client *get() const noexcept { return client_.get(); }

    Result<> check(Report *report = nullptr) noexcept { return Result<>(rl_client_check(get(), Report::of(report))); }
    void stop() noexcept { rl_client_stop(get()); }

    Result<Lock> acquire(std::string_view name, ms ttl, ms wait = ms(0), Report *report = nullptr) noexcept
    {
        return acquire(Request(name, ttl, wait), report);
    }
    Result<Lock> acquire(const rl_request &request, Report *report = nullptr) noexcept
    {
        rl_lock *lock = nullptr;
        int status = rl_acquire_with(get(), &request, Report::of(report), &lock);
        return {status, Lock(lock)};
    }
    /* Renewed until it is released or lost: see Lock::remaining, wait_lost and lost_fd. Since 0.3. */
    Result<Lock> acquire_renewed(std::string_view name, ms ttl, ms wait = ms(0), Report *report = nullptr) noexcept
    {
        Request request(name, ttl, wait);
        request.renew = 1;
        return acquire(request, report);
    }
    /* A read lock: see rl_request.shared. Since 0.3. */
    Result<Lock> acquire_shared(std::string_view name, ms ttl, ms wait = ms(0), Report *report = nullptr) noexcept
    {
        Request request(name, ttl, wait);
        request.shared = 1;
        return acquire(request, report);
    }
    /* One permit of a semaphore that has 1 .. RL_MAX_PERMITS of them; any other number is RL_E_INVALID. Since 0.3. */
    Result<Lock> acquire_permit(std::string_view name, std::uint32_t permits, ms ttl, ms wait = ms(0),
                                Report *report = nullptr) noexcept
    {
        Request request(name, ttl, wait);
        request.permits = permits ? permits : RL_MAX_PERMITS + 1; /* 0 would ask for the exclusive lock */
        return acquire(request, report);
    }
    /* All of the locks or none: see rl_acquire_all. names: a braced list, or a container of strings or string_views. Since 0.3. */
    template <class Names = std::initializer_list<std::string_view>>
    Result<Lock> acquire_all(const Names &names, ms ttl, ms wait = ms(0), Report *report = nullptr) noexcept
    {
        return acquire_all(names, Request({}, ttl, wait), report);
    }
    template <class Names = std::initializer_list<std::string_view>>
    Result<Lock> acquire_all(const Names &names, const rl_request &request, Report *report = nullptr) noexcept
    {
        constexpr std::size_t room = RL_MAX_NAMES + 1; /* enough to be refused */
        const char *starts[room] = {};
        std::size_t lengths[room] = {}, count = 0;
        rl_lock *lock = nullptr;
        for (auto &&each : names) {
            static_assert(std::is_lvalue_reference_v<decltype(each)> ||
                              std::is_trivially_destructible_v<std::decay_t<decltype(each)>>,
                          "the names must outlive the iteration");
            if (count == room)
                break;
            std::string_view name(each);
            starts[count] = name.data();
            lengths[count++] = name.size();
        }
        int status = rl_acquire_all(get(), starts, lengths, count, &request, Report::of(report), &lock);
        return {status, Lock(lock)};
    }
    Result<Lock> import(std::string_view name, std::string_view token, std::int64_t fence = 0)
    {
        rl_lock *lock = nullptr;
        int status = token.find('\0') != token.npos
                         ? int{RL_E_INVALID}
                         : rl_lock_import(get(), name.data(), name.size(), std::string(token).c_str(), fence, &lock);
        return {status, Lock(lock)};
    }

    /* Makes an election, without I/O: see rl_election_new. Since 0.3. */
    Result<Election> election(std::string_view name) noexcept { return election(ElectionOptions(name)); }
    Result<Election> election(const rl_election_options &options) noexcept
    {
        rl_election *made = nullptr;
        int status = rl_election_new(get(), &options, &made);
        return {status, Election(made)};
    }
    /* Who leads? RL_BUSY: nobody. Since 0.3. */
    Result<Leader> leader(std::string_view name, Report *report = nullptr)
    {
        char buffer[RL_LEADER_BUFFER];
        rl_leader found{};
        found.size = sizeof found;
        int status = rl_leader_ask(get(), name.data(), name.size(), buffer, &found, Report::of(report));
        return {status, status == RL_OK ? Leader(found) : Leader()};
    }

    /* For a client of the one server with the data: writes that check the lock's fencing token. */
    Result<> fenced_begin(std::string_view key, const Lock &lock, Report *report = nullptr) noexcept
    {
        return Result<>(rl_fenced_begin(get(), key.data(), key.size(), lock.get(), Report::of(report)));
    }
    Result<> fenced_set(std::string_view key, const Lock &lock, std::string_view value, Report *report = nullptr) noexcept
    {
        return Result<>(rl_fenced_set(get(), key.data(), key.size(), lock.get(), value.data(), value.size(), Report::of(report)));
    }

  private:
    std::unique_ptr<rl_client, End> client_;
};

} /* namespace redlatch */
#endif
