/* SPDX-License-Identifier: MIT */
/* request.c - see request.h. */
#include "conn/request.h"

void rli_queue_init(struct rli_queue *queue)
{
    *queue = (struct rli_queue){.last = &queue->first};
}

void rli_queue_push(struct rli_queue *queue, struct rli_request *request)
{
    request->next = NULL;
    request->link = queue->last;
    *queue->last = request;
    queue->last = &request->next;
    queue->count++;
    queue->weight += request->weight;
}

void rli_queue_remove(struct rli_queue *queue, struct rli_request *request)
{
    *request->link = request->next;
    if (request->next)
        request->next->link = request->link;
    else
        queue->last = request->link;
    queue->count--;
    queue->weight -= request->weight;
    request->next = NULL;
    request->link = NULL;
    request->state = RLI_REQUEST_IDLE;
}

struct rli_request *rli_queue_pop(struct rli_queue *queue)
{
    struct rli_request *request = queue->first;

    if (request)
        rli_queue_remove(queue, request);
    return request;
}

void rli_queue_take(struct rli_queue *to, struct rli_queue *from)
{
    for (struct rli_request *request = from->first; request; request = request->next)
        request->state = RLI_REQUEST_IDLE;
    rli_queue_init(to);
    rli_queue_append(to, from);
}

void rli_queue_append(struct rli_queue *to, struct rli_queue *from)
{
    if (!from->first)
        return;
    *to->last = from->first;
    from->first->link = to->last;
    to->last = from->last;
    to->count += from->count;
    to->weight += from->weight;
    rli_queue_init(from);
}
