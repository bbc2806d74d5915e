/* SPDX-License-Identifier: Apache-2.0
 *
 * A member's share in the ledger of a drill (replication/core/drills/ledger.h). Rows are begun by
 * the clock, each on a lane with a thread and a driver of its own, so neither the member's round
 * nor the next row waits for one that hangs. The primary's agent makes the table, and drops it when
 * the order says so, is gone, or is void. The agent that was to drop it may have died, so each
 * primary's agent also does that once without an order.
 */
#include "replication/agent/agent_int.h"

#include "gtm/base/mem.h"

#include <stdio.h>
#include <string.h>

#define ROW_MS        3000u
#define TABLE_TASK_MS 10000u
#define LANES         (ROW_MS / REPL_LEDGER_EVERY_MS + 2)
#define ROWS_MAX      2500000u /* a week has fewer */
#define NAME_TRIES    8u       /* without one answer: no name server is reached from here */

/* While it is busy, all but `cancel` is its worker's. */
struct lane {
    struct agent__ledger *ledger;
    struct agent__worker *worker;
    struct repl_driver *driver;
    bool busy;
    atomic_bool cancel;
    struct repl_spec spec;
    int me;
    char password[AGENT__PASSWORD_BYTES];
    struct repl_ledger_task task;
    char server[REPL_NAME_BYTES], name[REPL_HOST_BYTES]; /* server "": nothing is resolved */
    unsigned turn;                                       /* whose server that is */
    uint32_t ttl_s;
    uint64_t asked_ms;
    int64_t epoch; /* that was ACTIVE then, with `writer`; 0 = none was */
    int writer, code;
    struct gtm_error err;
};

struct agent__ledger {
    struct agent__member *member;
    struct gtm_timer *timer;
    struct repl_ledger_order order;
    int64_t revision;  /* of that; 0 = it is gone */
    uint64_t heard_ms; /* all times by the boot-time clock */
    struct repl_ledger_tally tally;
    char id[GTM_OPERATION_ID_BYTES + REPL_NAME_BYTES];
    struct repl_gap *gap;
    struct repl_row *rows;
    size_t rows_count, rows_cap;
    uint64_t first_ms, tick_ms, table_due_ms, sent_ms;
    char answer[REPL_NAME_BYTES]; /* the member that the name gave, kept for its TTL */
    uint64_t answer_until_ms;
    unsigned name_failures;
    unsigned turn; /* as a resolver, it goes on to the next vantage's server when one fails */
    bool opened, in_flight, changed;
    bool replaced; /* by the order of another run */
    struct lane *lanes[LANES];
};

static const struct repl_client_ops *client_of(const struct agent__ledger *l)
{
    return l->member->agent->opts.client;
}

static bool is_writing(const struct agent__ledger *l)
{
    return l->tally.phase < REPL_LEDGER_COUNT && !l->tally.broken && !l->tally.none;
}

/* NULL: this member writes no rows. */
static const struct repl_ledger_vantage *vantage_of(const struct agent__ledger *l)
{
    for (unsigned i = 0; i < l->order.vantages_count; i++)
        if (strcmp(l->order.vantages[i].member, l->member->config->member) == 0)
            return &l->order.vantages[i];
    return NULL;
}

/* --- lanes --- */

static void run_task(void *arg)
{
    struct lane *lane = arg;
    bool here = lane->task.kind == REPL_LEDGER_OPEN || lane->task.kind == REPL_LEDGER_DROP;
    const struct repl_call call = {.spec = &lane->spec,
                                   .me = here ? lane->me : REPL_NOBODY,
                                   .password = lane->password[0] ? lane->password : NULL,
                                   .cancel = &lane->cancel};
    char why[REPL_TEXT_BYTES] = "the database has no writer";
    lane->err = (struct gtm_error){0};
    if (lane->server[0])
        lane->task.member = client_of(lane->ledger)
                                ->resolve(lane->server, lane->name, &lane->spec, &lane->ttl_s, why);
    lane->code = lane->task.member < 0
                     ? gtm_error_set(&lane->err, GTM_EUNREACHABLE, "%s", why)
                     : lane->driver->ledger(lane->driver, &call, &lane->task, &lane->err);
}

static void note_resolution(struct agent__ledger *l, const struct lane *lane)
{
    if (lane->task.member >= 0) {
        memcpy(l->answer, lane->spec.members[lane->task.member].name, sizeof(l->answer));
        l->answer_until_ms = lane->asked_ms + (uint64_t)lane->ttl_s * 1000;
        return;
    }
    l->turn = lane->turn + 1;
    if (!l->answer[0] && ++l->name_failures >= NAME_TRIES)
        l->tally.by_name = false;
}

/* Until the first is acknowledged the table may be missing: those rows do not count. */
static void note_write(struct agent__ledger *l, const struct lane *lane)
{
    struct repl_row *row = &l->rows[lane->task.number];
    struct repl_ledger_sum *sum = &l->tally.sums[row->phase];
    if (lane->server[0])
        note_resolution(l, lane);
    if (lane->code && l->tally.epoch) {
        row->outcome = lane->task.unanswered ? REPL_ROW_UNANSWERED : REPL_ROW_REFUSED;
        ++*(lane->task.unanswered ? &sum->unanswered : &sum->refused);
    }
    if (lane->code)
        return;
    row->outcome = REPL_ROW_ACKNOWLEDGED;
    sum->acknowledged++;
    struct repl_ledger_sum uncounted = {0};
    if (is_writing(l))
        client_of(l)->note_response(l->gap, lane->asked_ms, gtm_boot_ms(),
                                    l->tally.epoch ? &l->tally.sums[l->tally.phase] : &uncounted);
    if (lane->task.member == lane->writer && lane->epoch > l->tally.epoch) {
        l->tally.epoch = lane->epoch;
        l->changed = true;
    }
}

static void send_tally(struct agent__ledger *l);

static void on_done(void *arg)
{
    struct lane *lane = arg;
    struct agent__ledger *l = lane->ledger;
    enum repl_ledger_kind kind = lane->task.kind;
    lane->busy = false;
    if (!l->tally.broken && (lane->code || kind == REPL_LEDGER_WRITE))
        agent__fmt(l->tally.trouble, "%s", lane->err.text);
    if (kind == REPL_LEDGER_WRITE)
        note_write(l, lane);
    else
        l->table_due_ms = gtm_boot_ms() + (!lane->code   ? 0
                                           : l->revision ? AGENT__RETRY_MS
                                                         : TABLE_TASK_MS);
    if (kind == REPL_LEDGER_READ && !lane->code)
        repl_ledger_count(l->rows, lane->task.present, lane->task.number, &l->tally);
    l->opened |= kind == REPL_LEDGER_OPEN && !lane->code;
    l->tally.removed |= kind == REPL_LEDGER_DROP && !lane->code;
    l->changed |= kind != REPL_LEDGER_WRITE;
    if (kind == REPL_LEDGER_DROP && !lane->code)
        l->member->cleaned_epoch = lane->epoch;
    gtm_free(lane->task.present);
    lane->task.present = NULL;
    send_tally(l);
}

static bool free_lane(struct lane *lane, unsigned wait_ms)
{
    if (!lane)
        return true;
    if (!agent__worker_free(lane->worker, wait_ms))
        return false;
    if (lane->driver)
        lane->driver->ops->close(lane->driver);
    gtm_free(lane->task.present);
    gtm_free(lane);
    return true;
}

/* Returns NULL if all lanes are busy, or another cannot be created. */
static struct lane *take_lane(struct agent__ledger *l, const struct repl_view *view, int me,
                              enum repl_ledger_kind kind)
{
    size_t i = 0;
    while (i < LANES && l->lanes[i] && l->lanes[i]->busy)
        i++;
    if (i == LANES)
        return NULL;
    struct lane *lane = l->lanes[i] ? l->lanes[i] : gtm_calloc(1, sizeof(*lane));
    if (lane && !lane->ledger) {
        lane->ledger = l;
        lane->driver = agent__open_driver(l->member);
        lane->worker = agent__worker_new(l->member->agent->opts.loop, run_task, on_done, lane);
    }
    if (!lane || !lane->driver || !lane->worker) {
        free_lane(lane, 0);
        return NULL;
    }
    l->lanes[i] = lane;
    lane->spec = *view->spec;
    lane->me = me;
    memcpy(lane->password, l->member->password.text, sizeof(lane->password));
    lane->server[0] = '\0';
    lane->asked_ms = gtm_boot_ms();
    lane->epoch = view->own->state == REPL_ACTIVE ? view->own->epoch : 0;
    lane->writer = view->own->member;
    lane->task =
        (struct repl_ledger_task){.kind = kind,
                                  .ledger_id = l->id,
                                  .member = view->own->member,
                                  .number = l->rows_count,
                                  .timeout_ms = kind == REPL_LEDGER_WRITE ? ROW_MS : TABLE_TASK_MS};
    return lane;
}

static void start_lane(struct lane *lane)
{
    lane->busy = true;
    agent__worker_run(lane->worker);
}

static bool is_idle(const struct agent__ledger *l)
{
    for (size_t i = 0; i < LANES; i++)
        if (l->lanes[i] && l->lanes[i]->busy)
            return false;
    return true;
}

/* What was needed while rows hung would go on taking the application's connections. */
static void free_spare_lanes(struct agent__ledger *l)
{
    for (size_t i = LANES - 1; i > 0; i--) {
        struct lane *lane = l->lanes[i];
        if (lane && (lane->busy || gtm_boot_ms() - lane->asked_ms <= ROW_MS || !free_lane(lane, 0)))
            return;
        l->lanes[i] = NULL;
    }
}

/* --- what is due --- */

static void write_row(struct agent__ledger *l, const struct repl_view *view, int me)
{
    struct repl_names names;
    if (l->rows_count == ROWS_MAX || GTM_GROW(l->rows, l->rows_cap, l->rows_count + 1)) {
        agent__fmt(l->tally.trouble, "its agent cannot hold more rows");
        l->tally.broken = true;
        return;
    }
    struct lane *lane = take_lane(l, view, me, REPL_LEDGER_WRITE);
    if (!lane) {
        client_of(l)->note_unobserved(l->gap, REPL_LEDGER_EVERY_MS);
        return;
    }
    repl_names(view, &names);
    lane->task.member = l->tally.by_name ? repl_member_find(view->spec, l->answer) : names.writer;
    const struct repl_ledger_vantage *vantage = vantage_of(l);
    if (l->tally.by_name && vantage && lane->asked_ms >= l->answer_until_ms) {
        size_t at = ((size_t)(vantage - l->order.vantages) + l->turn) % l->order.vantages_count;
        lane->turn = l->turn;
        memcpy(lane->server, l->order.vantages[at].server, sizeof(lane->server));
        memcpy(lane->name, l->order.name, sizeof(lane->name));
    }
    l->rows[l->rows_count++] = (struct repl_row){
        .asked_ms = (uint32_t)(lane->asked_ms - l->first_ms), .phase = (uint8_t)l->tally.phase};
    client_of(l)->note_request(l->gap, lane->asked_ms);
    start_lane(lane);
}

/* One at a time, and when no row is under way. */
static void start_table_task(struct agent__ledger *l, const struct repl_view *view, int me)
{
    const struct repl_ledger_tally *tally = &l->tally;
    bool leads = view->own->member == me;
    bool opens = leads && is_writing(l) && tally->phase == REPL_LEDGER_BEFORE && !l->opened;
    bool reads =
        tally->phase == REPL_LEDGER_COUNT && tally->epoch && !tally->counted && !tally->broken;
    bool drops = leads && tally->phase == REPL_LEDGER_REMOVE && !tally->removed;
    if (tally->none || view->own->state != REPL_ACTIVE || gtm_boot_ms() < l->table_due_ms ||
        !is_idle(l) || !(opens || reads || drops))
        return;
    struct lane *lane = take_lane(l, view, me,
                                  opens   ? REPL_LEDGER_OPEN
                                  : reads ? REPL_LEDGER_READ
                                          : REPL_LEDGER_DROP);
    if (lane && reads)
        lane->task.present = gtm_calloc(l->rows_count, sizeof(bool));
    if (lane && (!reads || lane->task.present))
        start_lane(lane);
}

static void on_written(void *arg, const struct gtm_store_result *result)
{
    struct agent__ledger *l = arg;
    l->in_flight = false;
    l->changed |= result->code != GTM_OK;
}

/* Only while the order stands, so that no tally outlives it. */
/* lint: late — only over the order that it was counted for. */
static void send_tally(struct agent__ledger *l)
{
    const struct agent__member *m = l->member;
    char key[REPL_KEY_BYTES], order[REPL_KEY_BYTES];
    if (l->in_flight || !l->revision ||
        (!l->changed && gtm_boot_ms() - l->sent_ms < REPL_REPORT_MS) ||
        (!l->changed && l->tally.phase == REPL_LEDGER_REMOVE))
        return;
    if (is_writing(l) && l->tally.epoch)
        client_of(l)->sum_up(l->gap, gtm_boot_ms(), &l->tally.sums[l->tally.phase]);
    char *text = gtm_codec_print(repl_ledger_tally_fields, &l->tally, NULL);
    const struct gtm_store_change changes[] = {
        {GTM_STORE_PUT, repl_tally_key(m->config->group, m->config->member, key), text,
         text ? strlen(text) : 0, GTM_STORE_ANY, false},
        {.kind = GTM_STORE_CHECK,
         .key = repl_key(m->config->group, REPL_LEDGER, NULL, order),
         .expect = l->revision}};
    l->in_flight = text && !gtm_store_commit(m->agent->store, changes, 2, on_written, l);
    l->changed = !l->in_flight;
    l->sent_ms = gtm_boot_ms();
    gtm_free(text);
}

static void enter_phase(struct agent__ledger *l, enum repl_ledger_phase phase)
{
    if (phase <= l->tally.phase)
        return;
    if (is_writing(l) && l->tally.epoch)
        client_of(l)->sum_up(l->gap, gtm_boot_ms(), &l->tally.sums[l->tally.phase]);
    l->tally.phase = phase;
    l->changed = true;
}

/* True when the order is gone, and the rows are removed or are left to another member or order. */
static bool is_over(const struct agent__ledger *l, const struct repl_view *view, int me)
{
    bool owes =
        me >= 0 && view->own->member == me && !l->tally.removed && !l->tally.none && !l->replaced;
    return !l->revision && !owes && !l->in_flight && is_idle(l);
}

static void on_tick(void *arg)
{
    struct agent__ledger *l = arg;
    struct agent__member *m = l->member;
    struct repl_group group;
    uint64_t late_ms = gtm_boot_ms() > l->tick_ms ? gtm_boot_ms() - l->tick_ms : 0;
    int me = agent__admit(m, &group, NULL);
    if (is_over(l, &group.view, me)) {
        agent__ledger_free(m);
        agent__ledger_changed(m);
        return;
    }
    if (late_ms >= REPL_LEDGER_EVERY_MS)
        client_of(l)->note_unobserved(l->gap, late_ms);
    uint64_t next_ms = REPL_LEDGER_EVERY_MS - late_ms % REPL_LEDGER_EVERY_MS;
    l->tick_ms = gtm_boot_ms() + next_ms;
    gtm_timer_start(l->timer, next_ms);
    free_spare_lanes(l);
    if (gtm_boot_ms() - l->heard_ms > REPL_LEDGER_EXPIRY_MS &&
        l->tally.phase != REPL_LEDGER_REMOVE) {
        agent__fmt(l->tally.trouble, "its agent heard nothing of the drill for too long");
        l->tally.broken = !l->tally.counted;
        enter_phase(l, REPL_LEDGER_REMOVE);
    }
    if (me >= 0 && !group.trial) {
        start_table_task(l, &group.view, me);
        bool opens =
            group.view.own->member == me && !l->opened && l->tally.phase == REPL_LEDGER_BEFORE;
        if (is_writing(l) && vantage_of(l) && !opens)
            write_row(l, &group.view, me);
    }
    send_tally(l);
}

/* --- start and end --- */

static bool read_key(const struct agent__member *m, const char *key,
                     const struct gtm_codec_field *fields, void *ret, int64_t *ret_revision)
{
    struct gtm_store_entry entry;
    if (gtm_store_get(m->agent->store, key, &entry))
        return false;
    *ret_revision = entry.revision;
    return !gtm_codec_parse(fields, entry.value, entry.value_len, ret, NULL, NULL);
}

static void begin_ledger(struct agent__member *m, const struct repl_ledger_order *order)
{
    struct agent__ledger *l = m->ledger = gtm_calloc(1, sizeof(*l));
    char key[REPL_KEY_BYTES];
    int64_t revision;
    if (!l)
        return; /* the drill says that this vantage is silent */
    m->cleaned_epoch = 0;
    l->member = m;
    l->order = *order;
    l->timer = gtm_timer_new(m->agent->opts.loop, on_tick, l);
    l->gap = gtm_calloc(1, client_of(l)->gap_bytes);
    if (!l->timer || !l->gap) {
        agent__ledger_free(m);
        return;
    }
    if (read_key(m, repl_tally_key(m->config->group, m->config->member, key),
                 repl_ledger_tally_fields, &l->tally, &revision) &&
        strcmp(l->tally.operation, order->operation) == 0) {
        agent__fmt(l->tally.trouble, "its agent was restarted, and forgot what was acknowledged");
        l->tally.broken = !l->tally.counted;
    } else {
        l->tally = (struct repl_ledger_tally){.none = !m->driver->ledger,
                                              .by_name = order->name[0] && vantage_of(l) &&
                                                         vantage_of(l)->server[0],
                                              .sums_count = REPL_LEDGER_COUNT};
        memcpy(l->tally.operation, order->operation, sizeof(order->operation));
        for (unsigned i = 0; i < REPL_LEDGER_COUNT; i++)
            l->tally.sums[i].phase = (enum repl_ledger_phase)i;
    }
    snprintf(l->id, sizeof(l->id), "%s/%.63s", order->operation, m->config->member);
    l->first_ms = l->tick_ms = gtm_boot_ms();
    l->changed = true;
    gtm_timer_start(l->timer, 0);
}

/* Not while an operation runs: nothing is to stand before the first write. */
static bool may_hold_rows(struct agent__member *m)
{
    struct repl_group group;
    const struct repl_database *db = &m->reporter.latest.db;
    bool writer = m->reporter.has_latest && db->role == REPL_PRIMARY && db->set_up;
    int me = writer && m->driver->ledger ? agent__admit(m, &group, NULL) : REPL_NOBODY;
    const struct repl_own *own = me < 0 ? NULL : group.view.own;
    return own && own->member == me && own->epoch > m->cleaned_epoch && !own->operation[0];
}

void agent__ledger_changed(struct agent__member *m)
{
    struct repl_ledger_order order = {0};
    char key[REPL_KEY_BYTES];
    int64_t revision = 0;
    bool stands = read_key(m, repl_key(m->config->group, REPL_LEDGER, NULL, key),
                           repl_ledger_order_fields, &order, &revision);
    if (!stands)
        order = (struct repl_ledger_order){0};
    if (!m->ledger && m->driver && m->agent->opts.client && (stands || may_hold_rows(m)))
        begin_ledger(m, &order);
    struct agent__ledger *l = m->ledger;
    if (!l)
        return;
    l->replaced = stands && strcmp(order.operation, l->order.operation) != 0;
    if (!stands || l->replaced) {
        revision = 0;
        order.phase = REPL_LEDGER_REMOVE;
    }
    if (revision != l->revision)
        l->heard_ms = gtm_boot_ms();
    l->revision = revision;
    enter_phase(l, order.phase);
    if (l->changed)
        send_tally(l);
}

bool agent__ledger_stop(struct agent__member *m, unsigned wait_ms)
{
    struct agent__ledger *l = m->ledger;
    for (size_t i = 0; l && i < LANES && l->lanes[i]; i++)
        atomic_store(&l->lanes[i]->cancel, true);
    for (size_t i = 0; l && i < LANES; i++) {
        if (!free_lane(l->lanes[i], wait_ms))
            return false;
        l->lanes[i] = NULL;
    }
    return true;
}

void agent__ledger_free(struct agent__member *m)
{
    struct agent__ledger *l = m->ledger;
    if (!l || !agent__ledger_stop(m, 0))
        return;
    gtm_timer_free(l->timer);
    gtm_free(l->gap);
    gtm_free(l->rows);
    gtm_free(l);
    m->ledger = NULL;
}
