/* SPDX-License-Identifier: MIT */
/* Locks for Asio's coroutines, on any number of threads. Copy this header; workers.cpp shows its use.
 *
 * All calls of the library run on one strand. Each wait, guard and release keeps the client alive. To shut down, cancel the
 * coroutines, drop your pointers to the client, and let io_context::run return. io_context::stop would leave the locks to expire. */
#pragma once

#include <redlatch_async.h>

#include <chrono>
#include <memory>
#include <stdexcept>
#include <string>
#include <utility>

#include <asio/associated_cancellation_slot.hpp>
#include <asio/executor_work_guard.hpp>
#include <asio/posix/stream_descriptor.hpp>
#include <asio/post.hpp>
#include <asio/strand.hpp>

class LockClient : public std::enable_shared_from_this<LockClient>
{
  public:
    using Pointer = std::shared_ptr<LockClient>;

    struct Release {
        Pointer client; /* NOLINT(misc-non-private-member-variables-in-classes) */
        void operator()(rl_lock *lock) const
        {
            asio::post(client->strand, [client = client, lock] {
                auto *alive = new Pointer(client);
                auto done = [](int, const rl_report *, void *data) { delete static_cast<Pointer *>(data); };
                if (rl_async_release(lock, done, alive) != RL_OK)
                    delete alive;
            });
        }
    };

    /* The lock is renewed until this ends, on whichever thread. Check rl_lock_remaining_ms(lock.get()) before each write. */
    struct Guard {
        std::unique_ptr<rl_lock, Release> lock; /* null unless the status is RL_OK */
        int status = RL_CANCELED;
        std::string error;
    };

    /* Pass the options that all your clients have, or none for the defaults. */
    static Pointer open(const asio::any_io_executor &executor, const char *urls, const rl_options *options = nullptr)
    {
        Pointer client(new LockClient(executor));
        if (rl_async_open(urls, options, &client->async, nullptr) != RL_OK)
            throw std::runtime_error(rl_last_error());
        client->descriptor.assign(rl_async_fd(client->async));
        asio::post(client->strand, [client] { client->watch(); });
        return client;
    }

    ~LockClient()
    {
        descriptor.release();
        rl_async_free(async);
    }

    /* Completes with a Guard, whose status is RL_CANCELED if Asio has canceled the wait. */
    template <class Token>
    auto acquire(std::string name, std::chrono::milliseconds ttl, std::chrono::milliseconds wait, Token &&token)
    {
        rl_request request;
        rl_request_init(&request);
        request.ttl_ms = ttl.count();
        request.wait_ms = wait.count();
        request.renew = 1;
        return asio::async_initiate<Token, void(Guard)>(Initiation{shared_from_this()}, token, request, std::move(name));
    }

  private:
    using Strand = asio::strand<asio::any_io_executor>;

    template <class Handler> struct Waiter {
        Waiter(Pointer owner, Handler &&completion)
            : client(std::move(owner)), handler(std::move(completion)), work(asio::get_associated_executor(handler, client->strand))
        {
        }

        void start(const std::shared_ptr<Waiter> &self, rl_request request, const std::string &name)
        {
            alive = self;
            request.name = name.data();
            request.name_len = name.size();
            if (int status = rl_async_acquire(client->async, &request, complete, this, &op))
                complete(status, nullptr, nullptr, this);
        }

        static void cancel(const std::shared_ptr<Waiter> &self)
        {
            asio::post(self->client->strand, [self] { rl_op_cancel(self->op); });
        }

      private:
        static void complete(int status, rl_lock *lock, const rl_report *, void *data) noexcept
        {
            auto self = std::move(static_cast<Waiter *>(data)->alive);
            auto executor = self->work.get_executor();
            Guard guard{{lock, Release{self->client}}, status, status ? rl_last_error() : ""};
            self->op = nullptr;
            asio::post(executor, [handler = std::move(self->handler), guard = std::move(guard)]() mutable {
                asio::get_associated_cancellation_slot(handler).clear();
                std::move(handler)(std::move(guard));
            });
            self->work.reset();
        }

        Pointer client;
        Handler handler;
        /* The handler may belong to another io_context, whose run() must not return during the wait. */
        asio::executor_work_guard<asio::associated_executor_t<Handler, Strand>> work;
        std::shared_ptr<Waiter> alive; /* until the library's callback */
        rl_op *op = nullptr;
    };

    struct Initiation {
        Pointer client; /* NOLINT(misc-non-private-member-variables-in-classes) */

        using executor_type = Strand; /* asio::cancel_after needs one for its timer. */
        executor_type get_executor() const noexcept { return client->strand; }

        template <class Handler> void operator()(Handler handler, const rl_request &request, std::string name) const
        {
            auto slot = asio::get_associated_cancellation_slot(handler);
            auto waiter = std::make_shared<Waiter<Handler>>(client, std::move(handler));
            if (slot.is_connected())
                slot.assign([waiter](asio::cancellation_type) { waiter->cancel(waiter); });
            asio::post(client->strand, [waiter, request, name = std::move(name)] { waiter->start(waiter, request, name); });
        }
    };

    explicit LockClient(const asio::any_io_executor &executor) : strand(executor), descriptor(strand) {}

    void watch()
    {
        descriptor.async_wait(descriptor.wait_read, [weak = weak_from_this()](asio::error_code error) {
            if (Pointer client = weak.lock(); client && !error && rl_async_process(client->async) == RL_OK)
                client->watch();
        });
    }

    Strand strand;
    asio::posix::stream_descriptor descriptor;
    rl_async *async = nullptr;
};
