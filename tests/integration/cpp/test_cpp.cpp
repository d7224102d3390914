/* SPDX-License-Identifier: MIT */
/* test_cpp.cpp - redlatch.hpp on a real server. Built twice: with exceptions, and without. */
#include "fixture.hpp"

#include <cinttypes>
#include <poll.h>
#include <stdexcept>
#include <type_traits>
#include <vector>

using namespace std::chrono_literals;
using redlatch::Client;
using redlatch::Lock;
using redlatch::ms;
using redlatch::Report;
using redlatch::Request;
using redlatch::Result;

static Lock take(Client &from, std::string_view name)
{
    auto taken = from.acquire(name, 30s);
    ts_check(bool(taken), "acquire: %s", taken.message());
    return std::move(*taken);
}

/* ---- The end of a lock ------------------------------------------------------------------------------------------------------- */

static_assert(!std::is_copy_constructible_v<Client> && std::is_nothrow_move_constructible_v<Client>);
static_assert(!std::is_copy_constructible_v<Lock> && std::is_nothrow_move_constructible_v<Lock>);
static_assert(!std::is_copy_assignable_v<Lock> && std::is_nothrow_move_assignable_v<Lock>);

static void the_destructor_releases(void **)
{
    Client c = client();
    {
        Lock lock = take(c, "scope");
        ts_check(ts_exists(server, "rl:scope"), "not taken");
        ts_check(lock.remaining() > 20s, "%d ms", int(lock.remaining().count()));
    }
    ts_check(!ts_exists(server, "rl:scope"), "not released");
}

static void a_move_leaves_null_and_an_assignment_releases(void **)
{
    Client c = client();
    Lock first = take(c, "first");
    Lock second = std::move(first);
    ts_check(!first && second && ts_exists(server, "rl:first"), "moved");
    ts_equal(first.release().status(), RL_E_INVALID);
    ts_equal(first.extend(1s).status(), RL_E_INVALID);
    ts_equal(first.lost_fd().status(), RL_E_INVALID);
    ts_equal(first.remaining().count(), 0);
    ts_check(first.name().empty() && first.token().empty(), "a null lock has words");
    second = take(c, "second");
    ts_check(!ts_exists(server, "rl:first") && ts_exists(server, "rl:second"), "assigned");
    second = Lock();
    ts_check(!ts_exists(server, "rl:second"), "assigned null");

    Client moved = std::move(c);
    ts_equal(c.acquire("any", 1s).status(), RL_E_INVALID);
    ts_equal(c.check().status(), RL_E_INVALID);
    ts_equal(moved.check().status(), RL_OK);
}

static void release_tells_the_result(void **)
{
    Client c = client();
    Report report;
    Lock lock = take(c, "told");
    ts_equal(lock.release(&report, 4711).status(), RL_E_INVALID);
    ts_check(lock && ts_exists(server, "rl:told"), "a call with a wrong flag ended the lock");
    ts_equal(lock.release(&report).status(), RL_OK);
    ts_check(!lock, "not null after release");
    ts_equal(report.size(), 1);
    ts_equal(report[0].outcome, RL_NODE_YES);
    ts_equal(report[1].outcome, 0);
    ts_equal(report.free_in().count(), 0);

    lock = take(c, "told");
    ts_del(server, "rl:told");
    ts_equal(lock.release().status(), RL_LOST);
}

static void a_lock_may_outlive_its_client_and_be_abandoned(void **)
{
    Client c = client();
    Lock outlives = take(c, "outlives"), abandoned = take(c, "abandoned");
    abandoned.abandon();
    ts_check(!abandoned && ts_exists(server, "rl:abandoned"), "abandoned");
    c = Client();
    ts_equal(outlives.release().status(), RL_E_CLOSED);
    ts_check(!outlives && ts_exists(server, "rl:outlives"), "released without a client");
}

static void a_delayed_release_keeps_others_out(void **)
{
    Client c = client();
    Report report;
    Lock lock = take(c, "held");
    ts_equal(lock.release_after(0s).status(), RL_E_INVALID);
    ts_check(lock && lock.remaining() > 0s, "a call with a wrong time ended the lock");
    ts_equal(lock.release_after(10min, &report).status(), RL_OK);
    ts_check(!lock && report[0].outcome == RL_NODE_YES, "not null, or no report");
    ts_equal(lock.release_after(1s).status(), RL_E_INVALID);
    int64_t left = ts_pttl(server, "rl:held");
    ts_check(left > 30000 && left <= 600000, "%d ms", int(left));

    lock = take(c, "gone");
    ts_del(server, "rl:gone");
    ts_equal(lock.release_after(1s).status(), RL_LOST);
    ts_check(!lock, "not null after a loss");
}

static void the_holder_id_is_that_of_reports(void **)
{
    Client c = client();
    Report report;
    Lock lock = take(c, "id");
    char digits[17];
    snprintf(digits, sizeof digits, "%016" PRIx64, lock.holder_id());
    ts_equal(rl_inspect(c.get(), "id", 2, report.get()), RL_BUSY);
    ts_check(std::string_view(digits) == report[0].holder_id, "%s, but %s", digits, report[0].holder_id);
    ts_equal(Lock().holder_id(), 0);
}

/* ---- Results ------------------------------------------------------------------------------------------------------------------ */

static_assert(std::is_nothrow_copy_constructible_v<Result<>> && std::is_nothrow_copy_assignable_v<Result<>>);
static_assert(std::is_nothrow_move_constructible_v<Result<Lock>> && std::is_nothrow_move_assignable_v<Result<Lock>>);

static bool out_of_memory;

void *operator new[](std::size_t size, const std::nothrow_t &) noexcept
{
    return out_of_memory ? nullptr : ::operator new[](size);
}

static void a_result_keeps_its_cause(void **)
{
    Client c = client(("unix://" + std::string(ts_server_dir(server)) + "/absent").c_str());
    auto failed = c.acquire("cause", 30s);
    std::string cause = redlatch::last_error();
    ts_check(cause.find("/absent") != cause.npos, "%s", cause.c_str());
    ts_equal(c.acquire("", 30s).status(), RL_E_INVALID); /* This replaces last_error(). */
    ts_check(failed.cause() == cause, "%s", failed.cause());

    Result<> copy(RL_OK);
    ts_check(copy.cause() == std::string_view(copy.message()), "a success has a cause: %s", copy.cause());
    copy = failed;
    failed = c.acquire("", 30s);
    ts_check(copy.cause() == cause && failed.cause() != cause, "%s", copy.cause());
    ts_check(std::string_view(c.import("a", std::string("a\0b", 3)).cause()).find("NUL") != cause.npos, "no refusal");

    out_of_memory = true;
    failed = c.acquire("cause", 30s);
    out_of_memory = false;
    ts_check(failed.status() == RL_E_NO_QUORUM && failed.cause() == std::string_view(failed.message()), "%s", failed.cause());
}

static void a_failure_is_a_result(void **)
{
    Client c = client();
    Lock lock = take(c, "busy");
    Result<Lock> refused = c.acquire("busy", 1s);
    ts_check(!refused, "taken twice");
    ts_equal(refused.status(), RL_BUSY);
    ts_check(refused.message() == std::string_view(rl_strstatus(RL_BUSY)), "%s", refused.message());
    ts_equal(refused.code().value(), RL_BUSY);
    ts_check(refused.code().message() == refused.message() && refused.code().category().name() == std::string_view("redlatch"),
             "code");
    const std::error_code deadlock = Result<>(RL_E_DEADLOCK).code();
    ts_check(deadlock == std::errc::resource_deadlock_would_occur && refused.code() != std::errc::resource_deadlock_would_occur &&
                 deadlock == std::error_condition(RL_E_DEADLOCK, redlatch::category()),
             "conditions");
    c.stop();
    ts_equal(c.acquire("busy", 1s, redlatch::forever).status(), RL_CANCELED);

    std::size_t at = 0;
    ts_equal(Client::open("redis://ok,http://not", redlatch::Options(), &at).status(), RL_E_INVALID);
    ts_check(at >= 11 && at < 21, "the fault is not at %zu", at);
    ts_equal(Client::open(std::string_view("redis://a\0,redis://b", 21), redlatch::Options(), &at).status(), RL_E_INVALID);
    ts_equal(at, 9);
    redlatch::Options options;
    options.drift_ppm = 1000000;
    ts_equal(Client::open("redis://ok", options, &at).status(), RL_E_INVALID);
    ts_check(at == SIZE_MAX, "an option is at fault, not offset %zu", at);
}

#if defined(__cpp_exceptions)
static int thrown(Client &c)
{
    try {
        Lock lock = c.acquire("throws", 1s).value();
    } catch (const std::system_error &error) {
        return error.code().category() == redlatch::category() ? error.code().value() : 99;
    }
    return RL_OK;
}

static void value_throws(void **)
{
    Client c = Client::open(ts_server_url(server)).value();
    ts_equal(thrown(c), RL_OK);
    auto lock = c.acquire("throws", 30s);
    ts_check(lock.value().remaining() > 1s && &lock.value() == &*lock, "value of an lvalue");
    ts_equal(thrown(c), RL_BUSY);
    lock->release().value();
    Client none;
    ts_equal(thrown(none), RL_E_INVALID);
}

static std::string what(const Result<> &result)
{
    try {
        result.value();
    } catch (const std::system_error &error) {
        return error.what();
    }
    return "";
}

static void what_gives_the_cause(void **)
{
    Client c = client(("unix://" + std::string(ts_server_dir(server)) + "/absent").c_str());
    auto failed = c.acquire("cause", 30s);
    std::string cause = redlatch::last_error();
    ts_check(cause.find("/absent") != cause.npos, "%s", cause.c_str());
    ts_equal(c.acquire("", 30s).status(), RL_E_INVALID); /* This replaces last_error(). */
    ts_check(what(failed) == cause, "%s", what(failed).c_str());

    ts_check(what(Result<>(RL_LOST)) == rl_strstatus(RL_LOST), "another failure's cause: %s", what(Result<>(RL_LOST)).c_str());
    std::string nul("a\0b", 3);
    ts_check(what(Client::open(nul)).find("NUL") != cause.npos && what(c.import("a", nul)).find("NUL") != cause.npos, "stale");
}
#endif

/* ---- What is asked for --------------------------------------------------------------------------------------------------------- */

static void names_are_any_bytes(void **)
{
    using namespace std::string_view_literals;
    Client c = client();
    Lock lock = take(c, "a\0b"sv), shorter = take(c, std::string_view("a,b").substr(0, 1));
    ts_check(lock.name() == "a\0b"sv && shorter.name() == "a"sv, "names");
    ts_equal(c.acquire("", 1s).status(), RL_E_INVALID);
    ts_equal(c.acquire(std::string_view(), 1s).status(), RL_E_INVALID);
}

static_assert(std::is_nothrow_constructible_v<Request, std::string, ms, ms> && std::is_nothrow_copy_constructible_v<Request>);
static_assert(std::is_nothrow_constructible_v<Request, const char *, ms, ms> && std::is_nothrow_copy_assignable_v<Request>);
static_assert(std::is_nothrow_constructible_v<redlatch::ElectionOptions, const std::string>);

template <class Struct> static std::string_view name_in(const Struct &options)
{
    return {static_cast<const char *>(options.name), options.name_len};
}

/* Each source is overwritten after it has been copied or moved. */
template <class Named, class... Rest> static Named passed_on(const std::string &name, Rest... rest)
{
    const Named other("another", rest...), overwriting(std::string(RL_MAX_NAME, 'x'), rest...);
    std::string temporary = name;
    Named made(std::move(temporary), rest...), assigned = other;
    temporary.assign(name.size(), 'x');
    Named copied = made;
    made = overwriting;
    assigned = copied;
    copied = overwriting;
    Named moved = std::move(assigned);
    assigned = overwriting;
    ts_check(name_in(moved) == name, "the name has changed");
    return moved;
}

static void a_temporary_name_is_owned(void **)
{
    Client c = client();
    for (const std::string &name : {std::string("a\0b", 3), std::string(RL_MAX_NAME, 'n')}) {
        auto lock = c.acquire(passed_on<Request>(name, 30s));
        ts_check(lock && lock->name() == name, "%s", lock.message());
        ts_check(name_in(passed_on<redlatch::ElectionOptions>(name)) == name, "the name of an election");
    }
    ts_equal(c.acquire(Request(std::string(2 * RL_MAX_NAME, 'n'), 30s)).status(), RL_E_INVALID);
    ts_equal(c.election(redlatch::ElectionOptions(std::string(RL_MAX_NAME + 1, 'n'))).status(), RL_E_INVALID);
    const Request full(std::string("full"), 30s, 2s, 7);
    ts_check(full.ttl_ms == 30000 && full.wait_ms == 2000 && full.owner == 7 && full.size == sizeof(rl_request), "fields");
}

static rl_request renewed(const Request &base)
{
    Request copy = base;
    copy.renew = 1;
    return copy;
}

static void copies_share_an_owned_name(void **)
{
    Client c = client();
    Request base("shared-" + std::to_string(42), 30s);
    const rl_request sliced = renewed(base);
    ts_check(sliced.name == base.name, "the name has ended with the copy");
    auto lock = c.acquire(sliced);
    ts_check(lock && lock->name() == "shared-42", "%s", lock.message());

    redlatch::ElectionOptions options(std::string("office")), copy = options;
    ts_check(copy.name == options.name, "the name of an election");
    rl_request_init(&base);
    rl_election_options_init(&options);
    ts_check(base.size == sizeof(rl_request) && options.size == sizeof(rl_election_options), "a macro has written too much");
}

static void other_names_are_borrowed(void **)
{
    Client c = client();
    const rl_request plain = Request("literal", 30s);
    const auto lock = c.acquire(plain);
    ts_check(lock && lock->name() == "literal" && (*lock).remaining() > 0s, "%s", lock.message());

    std::string name = "variable";
    const rl_election_options options = redlatch::ElectionOptions(name);
    ts_check(Request(name, 30s).name == name.data() && options.name == name.data(), "a variable was copied");
    Request renamed(std::string("owned"), 30s);
    renamed.name = name.data();
    ts_check(Request(renamed).name == name.data(), "a copy went back to the owned name");

    rl_request_init(&renamed); /* The macro passes the size of the whole Request. */
    renamed.name = name.data();
    renamed.name_len = name.size();
    renamed.ttl_ms = 30000;
    ts_equal(c.acquire(Request(renamed)).status(), RL_OK);
}

static void a_renewed_lock_is_lost(void **)
{
    Client c = client();
    Request request("renewed", 5s);
    request.renew = 1;
    request.touch_within_ms = 60000;
    auto lock = c.acquire(request);
    ts_check(bool(lock), "%s", lock.message());
    ts_equal(lock->wait_lost(50ms).status(), RL_OK);
    ts_equal(lock->touch().status(), RL_OK);
    ts_equal(lock->lost_reason(), RL_LOST_NOT);
    auto fd = lock->lost_fd();
    ts_check(bool(fd) && *fd >= 0, "%s", fd.message());
    ts_set_px(server, "rl:renewed", "somebody", 60000);
    ts_equal(lock->wait_lost(20s).status(), RL_LOST);
    pollfd lost = {*fd, POLLIN, 0};
    ts_equal(poll(&lost, 1, 5000), 1);
    ts_check(lock->lost_reason() != RL_LOST_NOT && lock->remaining() <= 0ms, "not lost");
    ts_equal(lock->touch().status(), RL_LOST);
    ts_equal(lock->release().status(), RL_LOST);
}

static void another_goes_on_with_it(void **)
{
    Client c = client(), other = client();
    Lock lock = take(c, "handed");
    auto imported = other.import(lock.name(), lock.token());
    ts_check(bool(imported), "%s", imported.message());
    lock.abandon();
    ts_equal(imported->extend(30s).status(), RL_OK);
    ts_equal(imported->stop_renewing().status(), RL_OK);
    ts_equal(imported->release().status(), RL_OK);
    ts_equal(other.import("handed", "no token").status(), RL_E_INVALID);
    ts_equal(other.import("handed", std::string_view("0123456789abcdef0123456789abcdef\0:label", 39)).status(), RL_E_INVALID);
}

static void writes_check_the_fence(void **)
{
    Client c = client();
    Request request("fenced", 30s);
    request.fence = RL_FENCE_QUORUM;
    Lock first = std::move(*c.acquire(request));
    ts_check(first.fence() > 0, "no fence");
    ts_equal(c.fenced_begin("data", first).status(), RL_OK);
    ts_equal(c.fenced_set("data", first, "one").status(), RL_OK);
    ts_del(server, "rl:fenced");
    Lock second = std::move(*c.acquire(request));
    ts_check(second.fence() > first.fence(), "not higher");
    ts_equal(c.fenced_begin("data", second).status(), RL_OK);
    ts_equal(c.fenced_set("data", first, "late").status(), RL_LOST);
    ts_check(ts_holds(server, "data", "one"), "written late");
}

static void failures_have_a_text(void **)
{
    Client c = client();
    Report report;
    ts_check(report.text() == "no server was asked", "%s", report.text().c_str());
    auto lock = c.acquire_renewed("text", 30s);
    ts_equal(lock.status(), RL_OK);
    ts_equal(c.acquire("text", 1s, 0s, &report).status(), RL_BUSY);
    char line[500];
    rl_report_format(report.get(), line, sizeof line);
    ts_check(report.text() == line && report.text().find("re-entrant") != std::string::npos, "%s", report.text().c_str());
    ts_check(redlatch::last_error() == rl_strstatus(RL_BUSY) + (": " + report.text()), "%s", redlatch::last_error());
    ts_equal(c.acquire_renewed("short", 12ms).status(), RL_E_INVALID); /* too short only for a renewed lock */
}

static void several_locks_at_once(void **)
{
    using namespace std::string_view_literals;
    Client c = client();
    {
        auto both = c.acquire_all({"left", "ri\0ght"sv}, 30s);
        ts_equal(both.status(), RL_OK);
        ts_equal(c.acquire("ri\0ght"sv, 1s).status(), RL_BUSY);
        ts_equal(c.acquire_all(std::vector<std::string>{"free", "left"}, 30s).status(), RL_BUSY);
        ts_check(!ts_exists(server, "rl:free"), "a part is held");
    }
    ts_check(!ts_exists(server, "rl:left"), "not released");

    std::vector<std::string> many;
    ts_equal(c.acquire_all(many, 30s).status(), RL_E_INVALID);
    while (many.size() < RL_MAX_NAMES)
        many.push_back("many" + std::to_string(many.size()));
    Request request({}, 30s);
    request.fence = RL_FENCE_QUORUM;
    ts_check(c.acquire_all(many, request)->fence() > 0, "no fence");
    while (many.size() < 100) {
        many.push_back("many" + std::to_string(many.size()));
        ts_equal(c.acquire_all(many, 30s).status(), RL_E_INVALID);
    }
}

static redlatch::Election elect(Client &from, std::string_view name)
{
    redlatch::ElectionOptions options(name);
    options.lease_ms = 60000;
    options.retry_ms = 20;
    auto made = from.election(options);
    ts_check(bool(made), "election: %s", made.message());
    return std::move(*made);
}

static rl_election_event await_event(redlatch::Election &election, int kind)
{
    for (;;) {
        auto event = election.next(20s);
        ts_check(bool(event), "no event %d: %s", kind, event.message());
        if (event->kind == kind)
            return *event;
    }
}

static void an_election_runs_the_work(void **)
{
    Client c = client();
    redlatch::Election election = elect(c, "run");
    std::vector<std::int64_t> terms;
    auto ended = election.run([&](std::int64_t term) {
        if (election.check() && election.term() == term && election.role() == RL_ROLE_LEADER && election.remaining() > 1s)
            terms.push_back(term);
        return terms.size() == 1 ? 0 : 1;
    });
    ts_equal(ended.status(), RL_OK);
    ts_check(terms.size() == 2 && terms[0] < terms[1], "%zu terms", terms.size());
    ts_equal(election.check().status(), RL_LOST);
    ts_equal(c.election("").status(), RL_E_INVALID);
    ts_equal(redlatch::Election().run([](std::int64_t) { return 1; }).status(), RL_E_INVALID);
#if defined(__cpp_exceptions)
    bool caught = false;
    try {
        (void)election.run([](std::int64_t) -> int { throw std::runtime_error("in the work"); });
    } catch (const std::runtime_error &) {
        caught = true;
    }
    ts_check(caught && ts_wait_released(server, "rl:run", 5000), "the exception or the lock has stayed");
#endif
}

static void an_election_tells_its_events(void **)
{
    Client c = client();
    redlatch::Election election = elect(c, "events");
    ts_equal(c.leader("events").status(), RL_BUSY);
    ts_check(*election.fd() >= 0, "no descriptor");
    std::int64_t term = await_event(election, RL_ELECTION_LEADING).term;
    ts_equal(election.previous()->term, 0);
    ts_equal(election.touch().status(), RL_E_INVALID);
    ts_equal(election.proclaim(std::string_view("a\0b", 3)).status(), RL_OK);
    await_event(election, RL_ELECTION_PROCLAIMED);
    auto leader = c.leader("events");
    ts_check(leader && leader->term == term && leader->value == std::string_view("a\0b", 3) && !leader->label.empty(), "leader");
    ts_equal(election.campaign(false).status(), RL_OK);
    ts_equal(election.resign(20s).status(), RL_OK);
    ts_equal(election.check().status(), RL_CANCELED);
    ts_equal(election.stopped(term).status(), RL_OK);
    await_event(election, RL_ELECTION_FREE);
    ts_equal(election.role(), RL_ROLE_FOLLOWER);
}

#if defined(__cpp_lib_jthread)
static Result<Lock> acquire_in_form(int form, Client &c, const std::stop_token &stop, Report *report)
{
    switch (form) {
    case 0:
        return c.acquire("stop", 30s, 60s, stop, report);
    case 1:
        return c.acquire(Request("stop", 30s, 60s), stop, report);
    case 2:
        return c.acquire_all({"stop", "go"}, 30s, 60s, stop, report);
    case 3:
        return c.acquire_all({"stop", "go"}, Request({}, 30s, 60s), stop, report);
    case 4:
        return c.acquire_renewed("stop", 30s, 60s, stop, report);
    default:
        return c.acquire_permit("stop", 1, 30s, 60s, stop, report);
    }
}

static bool has_a_waiter(void *)
{
    return ts_exists(server, "{rl:stop}:queue") || ts_exists(server, "{rl:go}:queue");
}

static void a_stop_token_ends_the_wait(void **)
{
    for (int form = 0; form < 6; form++) {
        Client c = client(), other = client();
        Report report;
        std::stop_source source;
        auto held = acquire_in_form(form, c, source.get_token(), &report);
        ts_equal(held.status(), RL_OK);
        ts_equal(report.size(), 1);
        ts_equal(ts_exists(server, "rl:go"), form == 2 || form == 3);
        ts_check(bool(held->extend(10min)), "extend");
        source.request_stop();
        ts_check(ts_eventually(
                     5000, [](void *) { return !has_a_waiter(nullptr); }, nullptr),
                 "the last waiter is still queued");

        int status = RL_OK;
        std::jthread waiter([&](std::stop_token stop) { status = acquire_in_form(form, other, stop, nullptr).status(); });
        bool waited = ts_eventually(20000, has_a_waiter, nullptr);
        waiter = {};
        ts_check(waited, "form %d has not joined the queue", form);
        ts_equal(status, RL_CANCELED);

        ts_equal(held->release().status(), RL_OK);
        ts_equal(acquire_in_form(form, c, source.get_token(), nullptr).status(), RL_CANCELED);
        ts_equal(acquire_in_form(form, c, std::stop_token(), nullptr).status(), RL_OK);
    }
}

static void a_stop_token_keeps_the_kind_of_lock(void **)
{
    Client c = client();
    std::stop_source source;
    auto renewed = c.acquire_renewed("kind renewed", 1500ms, 5s, source.get_token());
    auto permit = c.acquire_permit("kind permit", 2, 30s, 0s, source.get_token());
    auto first = c.acquire_shared("kind read", 30s, 0s, source.get_token());
    auto second = c.acquire_shared("kind read", 30s, 0s, source.get_token());
    ts_check(renewed && permit && first && second, "%s", redlatch::last_error());
    ts_check(permit->permit() >= 0, "no permit");
    ts_equal(c.acquire_permit("no pool", 0, 30s, 0s, source.get_token()).status(), RL_E_INVALID);
    source.request_stop();
    ts_equal(c.acquire_shared("kind read", 30s, 60s, source.get_token()).status(), RL_CANCELED);
    ts_in_time(bool(renewed->wait_lost(2s, std::stop_token())), "the lock was not renewed");
}

static void a_stop_token_ends_the_wait_for_a_loss(void **)
{
    Client c = client();
    Lock lock = std::move(*c.acquire("watched", 30s));
    for (redlatch::ms timeout : {redlatch::forever, redlatch::ms(10min), redlatch::ms::max()}) {
        int status = RL_OK;
        std::jthread watcher([&](const std::stop_token &stop) { status = lock.wait_lost(timeout, stop).status(); });
        ts_equal(lock.wait_lost(50ms, std::stop_token()).status(), RL_OK);
        watcher = {};
        ts_equal(status, RL_CANCELED);
    }
    auto start = std::chrono::steady_clock::now();
    ts_equal(lock.wait_lost(70ms, std::stop_token()).status(), RL_OK);
    ts_check(std::chrono::steady_clock::now() - start >= 70ms, "the wait has ended early");
    ts_equal(lock.wait_lost(0ms, std::stop_token()).status(), RL_OK);
    ts_equal(lock.wait_lost(-2ms, std::stop_token()).status(), RL_E_INVALID);
    ts_equal(Lock().wait_lost(redlatch::forever, std::stop_token()).status(), RL_E_INVALID);

    std::stop_source source;
    auto brief = c.acquire("brief", 500ms, 5s);
    ts_check(bool(brief), "%s", brief.cause());
    ts_equal(brief->wait_lost(redlatch::forever, source.get_token()).status(), RL_LOST);
    source.request_stop();
    ts_equal(brief->wait_lost(redlatch::forever, source.get_token()).status(), RL_LOST); /* A stop hides no loss. */
}

static void a_stop_token_excludes_a_cancel(void **)
{
    Client c = client();
    Request request("both", 30s);
    ts_equal(Client().acquire(request, std::stop_token()).status(), RL_E_INVALID);
    ts_equal(rl_cancel_new(c.get(), &request.cancel), RL_OK);
    auto refused = c.acquire(request, std::stop_token());
    rl_cancel_free(std::exchange(request.cancel, nullptr));
    ts_equal(refused.status(), RL_E_INVALID);
    ts_check(std::string_view(refused.cause()).contains("request.cancel"), "%s", refused.cause());
    ts_equal(c.acquire(request, {}).status(), RL_OK); /* The braces are still a null Report. */
}
#endif

static void a_report_tells_of_a_grace_period(void **)
{
    redlatch::Options options;
    options.prefix = "new:"; /* Nobody has vouched for it. */
    options.node_timeout_ms = 5000;
    Client c = std::move(*Client::open(ts_server_url(server), options));
    Report report;
    ts_equal(report.grace().count(), 0);
    ts_equal(c.acquire("early", 10s, 0s, &report).status(), RL_E_NO_QUORUM);
    ts_between(report.grace().count(), 1, 31000);
}

static void readers_exclude_only_the_writer(void **)
{
    Client c = client();
    Report report;
    auto first = c.acquire_shared("read", 30s), second = c.acquire_shared("read", 30s, 1s);
    ts_check(first && second, "%s", redlatch::last_error());
    ts_equal(first->permit(), -1);
    ts_equal(first->release().status(), RL_OK);
    ts_equal(c.acquire("read", 30s).status(), RL_BUSY);
    ts_equal(second->release().status(), RL_OK);
    Lock writer = take(c, "read");
    ts_equal(writer.permit(), -1);
    ts_equal(c.acquire_shared("read", 30s, 20ms, &report).status(), RL_BUSY);
    ts_equal(report.size(), 1);
}

static void permits_are_numbered(void **)
{
    Client c = client();
    Report report;
    auto first = c.acquire_permit("pool", 2, 30s), second = c.acquire_permit("pool", 2, 30s);
    ts_check(first && second, "%s", redlatch::last_error());
    int freed = first->permit();
    ts_check((freed == 0 || freed == 1) && second->permit() == 1 - freed, "%d and %d", freed, second->permit());
    ts_equal(c.acquire_permit("pool", 2, 30s, 20ms, &report).status(), RL_BUSY);
    ts_equal(report[0].holders, 2);
    *first = Lock();
    ts_equal(first->permit(), -1);
    auto third = c.acquire_permit("pool", 2, 30s);
    ts_check(third && third->permit() == freed, "%s", third.message());
    ts_equal(c.acquire_permit("no pool", 0, 30s).status(), RL_E_INVALID);
    ts_equal(c.acquire_permit("no pool", RL_MAX_PERMITS + 1, 30s).status(), RL_E_INVALID);
}

static void an_owner_reenters_its_lock(void **)
{
    Client c = client();
    const redlatch::Request request("nested", 30s, 0s, redlatch::thread_owner);
    auto outer = c.acquire(request);
    {
        auto inner = c.acquire(request);
        ts_check(outer && inner && inner->token() == outer->token(), "%s", redlatch::last_error());
    }
    ts_equal(c.acquire("nested", 30s).status(), RL_BUSY);
    ts_equal(outer->release().status(), RL_OK);
    ts_equal(c.acquire("nested", 30s).status(), RL_OK);
}

static void a_write_lock_is_not_downgraded(void **)
{
    Client c = client();
    Request request("downgrade", 30s, 0s, redlatch::thread_owner);
    auto writer = c.acquire(request);
    request.shared = 1;
    auto reader = c.acquire(request);
    ts_check(writer && reader && writer->release(), "%s", redlatch::last_error());
    ts_equal(c.acquire_shared("downgrade", 30s).status(), RL_BUSY);
    ts_equal(reader->release().status(), RL_OK);
    ts_equal(c.acquire_shared("downgrade", 30s).status(), RL_OK);
}

static void an_async_handle_is_released(void **)
{
    redlatch::Options options;
    Request request("async", 10min);
    std::optional<Lock> lock;
    rl_async *async = nullptr;
    auto acquired = [](int, rl_lock *handle, const rl_report *, void *to) { static_cast<decltype(lock) *>(to)->emplace(handle); };
    auto run_until = [&](auto condition) {
        pollfd ready{rl_async_fd(async), POLLIN, 0};
        for (int64_t end = ts_mono_ms() + 5000; !condition(); poll(&ready, 1, 10))
            ts_check(rl_async_process(async) == RL_OK && !ts_is_past(end), "the loop has run in vain");
    };

    options.node_timeout_ms = 5000;
    options.max_ttl_ms = request.ttl_ms;
    request.renew = 1;
    ts_equal(rl_async_open(ts_server_url(server), &options, &async, nullptr), RL_OK);
    ts_equal(rl_async_acquire(async, &request, acquired, &lock, nullptr), RL_OK);
    run_until([&] { return lock.has_value(); });
    ts_equal(lock->release().status(), RL_E_INVALID);
    ts_check(*lock && ts_exists(server, "rl:async"), "not held");
    lock.reset();
    run_until([] { return !ts_exists(server, "rl:async"); });

    std::optional<int> released;
    auto done = [](int status, const rl_report *, void *to) { *static_cast<decltype(released) *>(to) = status; };
    ts_equal(rl_async_acquire(async, &request, acquired, &lock, nullptr), RL_OK);
    run_until([&] { return lock.has_value(); });
    ts_equal(rl_async_release(lock->detach(), done, &released), RL_OK);
    ts_check(!*lock && !lock->detach(), "it still has the handle");
    run_until([&] { return released.has_value(); });
    lock.reset();
    ts_equal(released.value_or(RL_LOST), RL_OK);
    rl_async_free(async);
}

int main()
{
    const struct CMUnitTest tests[] = {
        CPP_TEST(the_destructor_releases),
        CPP_TEST(a_move_leaves_null_and_an_assignment_releases),
        CPP_TEST(release_tells_the_result),
        CPP_TEST(a_lock_may_outlive_its_client_and_be_abandoned),
        CPP_TEST(an_async_handle_is_released),
        CPP_TEST(a_delayed_release_keeps_others_out),
        CPP_TEST(the_holder_id_is_that_of_reports),
        CPP_TEST(a_result_keeps_its_cause),
        CPP_TEST(a_failure_is_a_result),
#if defined(__cpp_exceptions)
        CPP_TEST(value_throws),
        CPP_TEST(what_gives_the_cause),
#endif
        CPP_TEST(names_are_any_bytes),
        CPP_TEST(a_temporary_name_is_owned),
        CPP_TEST(copies_share_an_owned_name),
        CPP_TEST(other_names_are_borrowed),
        CPP_TEST(a_renewed_lock_is_lost),
        CPP_TEST(another_goes_on_with_it),
        CPP_TEST(writes_check_the_fence),
        CPP_TEST(failures_have_a_text),
        CPP_TEST(several_locks_at_once),
#if defined(__cpp_lib_jthread)
        CPP_TEST(a_stop_token_ends_the_wait),
        CPP_TEST(a_stop_token_keeps_the_kind_of_lock),
        CPP_TEST(a_stop_token_ends_the_wait_for_a_loss),
        CPP_TEST(a_stop_token_excludes_a_cancel),
#endif
        CPP_TEST(a_report_tells_of_a_grace_period),
        CPP_TEST(readers_exclude_only_the_writer),
        CPP_TEST(permits_are_numbered),
        CPP_TEST(an_owner_reenters_its_lock),
        CPP_TEST(a_write_lock_is_not_downgraded),
        CPP_TEST(an_election_runs_the_work),
        CPP_TEST(an_election_tells_its_events),
    };
    ts_need_server();
    return ts_run_group("cpp", tests, sizeof tests / sizeof *tests, start, stop);
}
