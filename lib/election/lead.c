/* SPDX-License-Identifier: MIT */
/* lead.c - the calls of an election that wait, on the blocking front. */
#include "api/blocking.h"
#include "api/last_error.h"
#include "election/office.h"

/* Whoever waits in rl_election_next or _run is to look, or for the descriptor. */
static void call(rl_election *election)
{
    if (election->waiter)
        rli_waiter_done(election->waiter);
    if (election->alarm)
        rli_alarm_set(election->alarm - 1, 0);
}

int rl_election_new(rl_client *client, const rl_election_options *options, rl_election **ret_election)
{
    struct rli_call inside;
    int rc;

    if (ret_election)
        *ret_election = NULL;
    if (!client || !options || !ret_election)
        return rli_conclude(RL_E_INVALID);
    if (rli_guard_forked(client->base.env.guard))
        return rli_conclude(RL_E_FORKED);
    inside = rli_enter(&client->base);
    rc = rli_start_keeper(client) ? rli_office_make(inside.client, options, ret_election) : RL_E_NO_MEMORY;
    if (rc == RL_OK) {
        atomic_store(&client->alert, client->poll.keeper.waker);
        (*ret_election)->stopped = (*ret_election)->elections->stopped = &client->stopped;
        (*ret_election)->call = call;
    }
    return rli_conclude(rli_flush_and_leave(&inside, rc));
}

/* ---- Whoever is there to lead ------------------------------------------------------------------------------------------------------------ */

/* Is there nothing more to wait for? */
static bool is_over(const rl_election *election)
{
    return (election->withdrawn || (election->runs && !election->campaigns)) && !rli_election_in_office(election);
}

/* The next event. The mutex is free while it waits. */
static int await(rl_election *election, rli_instant until, rl_election_event *ret)
{
    struct rli_poll *poll = &((rl_client *)(void *)rli_client_of(election->wanted))->poll;
    rli_instant now = rli_poll_prepare(poll, false);

    for (;; now = rli_now()) {
        struct rli_waiter waiter = {0};
        rli_election_wake(election);
        rli_elections_tick(election->elections, now);
        if (rli_election_take(election, ret, now)) {
            rli_explain_event(rli_client_of(election->wanted), election, ret);
            return RL_OK;
        }
        if (is_over(election))
            return RL_CANCELED;
        if (now >= until) {
            rli_cause_text("the election had no event within timeout_ms");
            return RL_BUSY;
        }
        election->waiter = &waiter;
        rli_election_wait_until(election, until);
        rli_poll_flush(poll, now);
        rli_poll_wait(poll, &waiter);
        election->waiter = NULL;
        rli_election_wait_until(election, RLI_NEVER);
    }
}

/* Inside, as the one thread that waits for events. */
static int enter_to_wait(rl_election *election, struct rli_call *ret_inside)
{
    int rc = rli_office_enter(election, ret_inside);

    if (rc)
        return rc;
    if (election->entered || election->callback)
        return rli_flush_and_leave(ret_inside, rli_invalid("this election's events already go to another call or a callback"));
    election->entered = election->attended = true;
    return RL_OK;
}

int rl_election_next(rl_election *election, int64_t timeout_ms, rl_election_event *ret_event)
{
    size_t size = ret_event ? ret_event->size : 0;
    rl_election_event event;
    struct rli_call inside;
    int rc;

    if (!size || timeout_ms < RL_FOREVER)
        return rli_conclude(RL_E_INVALID);
    if ((rc = enter_to_wait(election, &inside)))
        return rli_conclude(rc);
    if (election->alarm) /* what comes now sets it again */
        rli_alarm_set(election->alarm - 1, RLI_NEVER);
    rc = await(election, timeout_ms == RL_FOREVER ? RLI_NEVER : rli_add(rli_now(), rli_from_ms(timeout_ms)), &event);
    election->entered = false;
    if (rc == RL_OK) {
        ret_event->size = size < sizeof event ? size : sizeof event;
        (void)rli_struct_write(ret_event, &event, sizeof event);
    }
    return rli_conclude(rli_flush_and_leave(&inside, rc));
}

int rl_election_fd(rl_election *election)
{
    struct rli_call inside;
    int rc = rli_office_enter(election, &inside), alarm;

    if (rc)
        return rli_conclude_error(rc);
    if (election->callback)
        return rli_conclude_error(rli_flush_and_leave(&inside, rli_invalid("this election's events go to a callback")));
    if (!election->alarm) {
        alarm = rli_alarm_new();
        if (alarm < 0)
            return rli_conclude_error(rli_flush_and_leave(&inside, RL_E_NO_MEMORY));
        election->alarm = alarm + 1;
        rli_alarm_set(alarm, 0); /* there may be something already, and the first rl_election_next is due */
    }
    return rli_conclude_error(rli_flush_and_leave(&inside, election->alarm - 1));
}

/* Until this process leads; RL_OK, or why it never will. */
static int await_office(rl_election *election, int64_t *ret_term)
{
    rl_election_event event;
    int rc;

    while ((rc = await(election, RLI_NEVER, &event)) == RL_OK) {
        *ret_term = event.term;
        if (event.kind == RL_ELECTION_LEADING)
            return RL_OK;
        if (event.kind == RL_ELECTION_FAILED)
            return event.status; /* explained with its event */
    }
    return rli_conclude(rc);
}

/* The work has returned: until the lock is free, or lost. */
static void step_down(rl_election *election, int64_t term)
{
    rl_election_event event = {0};

    (void)rli_election_stopped(election, term, rli_now());
    while (event.kind != RL_ELECTION_FREE && event.kind != RL_ELECTION_LOST)
        if (await(election, RLI_NEVER, &event) != RL_OK)
            return;
}

int rl_election_run(rl_election *election, rl_lead_cb *work, void *user_data)
{
    struct rli_call inside;
    int64_t term = 0;
    int rc = work ? enter_to_wait(election, &inside) : RL_E_INVALID, result = 0;

    if (rc)
        return rli_conclude(rc);
    election->runs = true;
    if (election->failed && election->campaigns) /* the credentials may be right by now */
        rli_election_campaign(election, true, rli_now());
    while (!result) {
        election->attended = true;
        if ((rc = await_office(election, &term)))
            break;
        rli_flush_and_leave(&inside, RL_OK);
        result = work(election, term, user_data);
        inside = rli_enter(rli_client_of(election->wanted));
        election->attended = !result;
        step_down(election, term);
    }
    election->entered = election->runs = election->attended = false;
    return rli_flush_and_leave(&inside, result < 0 ? result : rc);
}
