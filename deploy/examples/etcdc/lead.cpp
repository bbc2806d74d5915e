// SPDX-License-Identifier: Apache-2.0
//
// etcdc from C++: stands for election, and says when it leads. Start it twice, and stop the one
// that does.
//
//     lead http://127.0.0.1:2379 NAME
#include <gtm/base/loop.h>
#include <gtm/etcdc/etcdc.h>

#include <csignal>
#include <iostream>
#include <memory>

namespace
{

struct Candidate {
    const char *name;
    gtm_loop *loop;
    etcdc *client;
    etcdc_session *session = nullptr;
    etcdc_election *election = nullptr;
    int status = 0;

    void give_up(const char *why)
    {
        std::cerr << why << '\n';
        status = 1;
        gtm_loop_stop(loop);
    }
};

// Some functions have the name of an enum, so these need their `enum`.
void on_election(void *arg, enum etcdc_election_state state)
{
    auto &c = *static_cast<Candidate *>(arg);
    if (state == ETCDC_ELECTED)
        std::cout << c.name << " leads, fence " << etcdc_election_fence(c.election) << std::endl;
    else if (state == ETCDC_ENDED)
        c.give_up("the candidacy has ended");
}

void on_session(void *arg, enum etcdc_session_state state)
{
    auto &c = *static_cast<Candidate *>(arg);
    if (state == ETCDC_SESSION_LOST) {
        c.give_up("the session is lost");
    } else if (state == ETCDC_SESSION_HELD && !c.election) {
        c.election =
            etcdc_elect(c.client, c.session, "app/leader/", etcdc_str(c.name), on_election, &c);
        if (!c.election)
            c.give_up("cannot stand for election");
    }
}

} // namespace

int main(int argc, char **argv)
{
    if (argc != 3) {
        std::cerr << "usage: lead URL NAME\n";
        return 2;
    }
    std::signal(SIGPIPE, SIG_IGN);
    std::unique_ptr<gtm_loop, void (*)(gtm_loop *)> loop(gtm_loop_new(), gtm_loop_free);
    auto stop = [](void *arg, int) { gtm_loop_stop(static_cast<gtm_loop *>(arg)); };
    if (!loop || gtm_loop_signal(loop.get(), SIGINT, stop, loop.get()) != GTM_OK ||
        gtm_loop_signal(loop.get(), SIGTERM, stop, loop.get()) != GTM_OK)
        return 1;

    gtm_error err{};
    etcdc_opts opts{};
    opts.loop = loop.get();
    opts.endpoints = &argv[1];
    opts.endpoints_count = 1;
    std::unique_ptr<etcdc, void (*)(etcdc *)> client(etcdc_new(&opts, &err), etcdc_free);
    if (!client) {
        std::cerr << err.text << '\n';
        return 1;
    }

    Candidate c{argv[2], loop.get(), client.get()};
    c.session = etcdc_session_open(client.get(), 5, on_session, &c);
    if (!c.session)
        return 1;
    gtm_loop_run(loop.get());
    // The next one leads when the lease is revoked, and at the latest when it has run out.
    etcdc_resign(c.election);
    etcdc_session_close(c.session, true);
    return c.status;
}
