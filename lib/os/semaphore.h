/* SPDX-License-Identifier: MIT */
/* semaphore.h - lets one thread sleep until another posts. It may be destroyed as soon as the wait has returned. */
#ifndef RLI_SEMAPHORE_H
#define RLI_SEMAPHORE_H

#ifdef __APPLE__ /* macOS declares unnamed semaphores, but does not have them. */

#include <pthread.h>

struct rli_semaphore {
    pthread_mutex_t mutex;
    pthread_cond_t posted;
    unsigned value;
};

static inline void rli_semaphore_init(struct rli_semaphore *semaphore)
{
    *semaphore = (struct rli_semaphore){PTHREAD_MUTEX_INITIALIZER, PTHREAD_COND_INITIALIZER, 0};
}

static inline void rli_semaphore_post(struct rli_semaphore *semaphore)
{
    pthread_mutex_lock(&semaphore->mutex);
    semaphore->value++;
    pthread_cond_signal(&semaphore->posted);
    pthread_mutex_unlock(&semaphore->mutex);
}

static inline void rli_semaphore_wait(struct rli_semaphore *semaphore)
{
    pthread_mutex_lock(&semaphore->mutex);
    while (!semaphore->value)
        pthread_cond_wait(&semaphore->posted, &semaphore->mutex);
    semaphore->value--;
    pthread_mutex_unlock(&semaphore->mutex);
}

static inline void rli_semaphore_destroy(struct rli_semaphore *semaphore)
{
    pthread_cond_destroy(&semaphore->posted);
    pthread_mutex_destroy(&semaphore->mutex);
}

#else

#include <semaphore.h>

struct rli_semaphore {
    sem_t native;
};

static inline void rli_semaphore_init(struct rli_semaphore *semaphore)
{
    sem_init(&semaphore->native, 0, 0);
}

static inline void rli_semaphore_post(struct rli_semaphore *semaphore)
{
    sem_post(&semaphore->native);
}

static inline void rli_semaphore_wait(struct rli_semaphore *semaphore)
{
    while (sem_wait(&semaphore->native) != 0) /* A signal has interrupted it. */
        ;
}

static inline void rli_semaphore_destroy(struct rli_semaphore *semaphore)
{
    sem_destroy(&semaphore->native);
}

#endif

#endif
