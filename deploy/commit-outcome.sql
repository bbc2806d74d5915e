-- SPDX-License-Identifier: Apache-2.0
--
-- Tells a client that has lost its connection during COMMIT whether its transaction is committed. Run this file once in each
-- database that needs it, on the primary, as a superuser; running the same file again keeps all tokens valid. guides/commit-outcome.md
-- shows its use. It needs PostgreSQL 13 or later, and nothing of gtm.
--
-- A transaction id alone cannot tell, because a failover or a crash may lose the end of the WAL, and the ids in that part are then
-- given out again. So a token also has an epoch and a ticket:
--
--   * An epoch is the time in which one server process writes WAL without a break. The first token begins it.
--   * Tickets are consecutive numbers. Each is written to the WAL in a record that also marks its transaction's id as used.
--   * So the last ticket that has survived an epoch divides its tokens. Up to that ticket, an id cannot have been given out again,
--     and pg_xact_status is right. Behind it, the commit is lost too, because it came later in the WAL.
--
-- All of this is kept in sequences. They ignore rollbacks, need no vacuum, and are invisible to logical decoding.
BEGIN;
SET LOCAL search_path = pg_catalog, pg_temp;
SET LOCAL client_min_messages = warning;
CREATE SCHEMA IF NOT EXISTS gtm_commit;
GRANT USAGE ON SCHEMA gtm_commit TO PUBLIC;

-- An epoch is its number times 2^40, plus the identity of its server. Epoch N ends in the pair of sequences N % 8.
DO $$
DECLARE
    name text;
BEGIN
    IF NOT (SELECT rolsuper FROM pg_namespace JOIN pg_roles r ON r.oid = nspowner WHERE nspname = 'gtm_commit') THEN
        RAISE 'the schema gtm_commit must belong to a superuser' USING HINT = 'Drop that schema, and run this file as a superuser.';
    END IF;
    FOR name IN SELECT kind || slot FROM unnest('{epoch,ticket}'::text[]) kind, unnest('{"",_0,_1,_2,_3,_4,_5,_6,_7}'::text[]) slot LOOP
        EXECUTE format('CREATE SEQUENCE IF NOT EXISTS gtm_commit.%I MINVALUE 0', name);
    END LOOP;
END $$;

-- Returns the present epoch, and begins it if the stored one is another server's. The caller holds the lock.
CREATE OR REPLACE FUNCTION gtm_commit._epoch() RETURNS bigint LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    epoch bigint := coalesce(pg_sequence_last_value('gtm_commit.epoch'), 0);
    server bigint;
BEGIN
    -- The checkpointer starts anew with each start of the server, and with each recovery from a crash.
    PERFORM pg_stat_clear_snapshot();
    SELECT hashtextextended(pid || ' ' || extract(epoch FROM backend_start)::numeric, 0) & ((1::bigint << 40) - 1) INTO STRICT server
        FROM pg_stat_activity WHERE backend_type = 'checkpointer';
    IF epoch % (1::bigint << 40) <> server THEN
        PERFORM setval('gtm_commit.ticket_' || (epoch >> 40) % 8, coalesce(pg_sequence_last_value('gtm_commit.ticket'), 0)),
                setval('gtm_commit.epoch_' || (epoch >> 40) % 8, epoch);
        epoch := (((epoch >> 40) + 1) << 40) + server;
    END IF;
    RETURN setval('gtm_commit.epoch', epoch);
END $$;

-- A dump carries the sequences into a database whose transaction ids mean something else. Sequences that were made anew know no token.
CREATE OR REPLACE FUNCTION gtm_commit._database() RETURNS bigint LANGUAGE plpgsql SET search_path = pg_catalog, pg_temp AS $$
BEGIN
    RETURN coalesce(nullif(current_setting('gtm_commit.database', true), ''), set_config('gtm_commit.database',
        (SELECT hashtextextended(system_identifier || ' ' || d.oid, 0) & 4294967295 FROM pg_control_system(), pg_database d
            WHERE datname = current_database())::text, false))::bigint # 'gtm_commit.epoch'::regclass::oid::bigint;
END $$;

CREATE OR REPLACE FUNCTION gtm_commit.token() RETURNS text LANGUAGE plpgsql SECURITY DEFINER SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    own xid8 := pg_current_xact_id();
    epoch bigint;
    ticket bigint;
BEGIN
    BEGIN
        epoch := currval('gtm_commit.epoch'); -- as this session has last set it; a session outlives no epoch
    EXCEPTION WHEN object_not_in_prerequisite_state THEN
    END;
    -- This block is rolled back on purpose. That releases the lock, also after an error, and drops the message.
    BEGIN
        -- The block gets a transaction id above our own, and the WAL records below carry it.
        PERFORM pg_logical_emit_message(true, 'gtm_commit', '');
        PERFORM pg_advisory_xact_lock('gtm_commit.ticket'::regclass::int, 0);
        IF (epoch = pg_sequence_last_value('gtm_commit.epoch')) IS NOT TRUE THEN
            epoch := gtm_commit._epoch();
        END IF;
        -- nextval would write only every 32nd ticket to the WAL.
        ticket := setval('gtm_commit.ticket', coalesce(pg_sequence_last_value('gtm_commit.ticket'), 0) + 1);
        RAISE SQLSTATE 'GT000';
    EXCEPTION WHEN SQLSTATE 'GT000' THEN
    END;
    RETURN concat_ws('-', gtm_commit._database(), epoch, ticket, own);
END $$;

-- The token's transaction id, or NULL if its ticket is lost.
CREATE OR REPLACE FUNCTION gtm_commit._transaction(token text) RETURNS xid8 LANGUAGE plpgsql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
DECLARE
    parts bigint[] := regexp_match(token, '^([0-9]{1,10})-([0-9]{1,18})-([0-9]{1,18})-([0-9]{1,18})$');
    present bigint;
BEGIN
    IF parts IS NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = 'this is no token', HINT = 'Pass the result of gtm_commit.token().';
    ELSIF parts[1] <> gtm_commit._database() THEN
        RAISE invalid_parameter_value USING MESSAGE = 'this token is from another database', HINT = 'Ask in the database that gave it out.';
    END IF;
    PERFORM gtm_commit.token(); -- this ends the last epoch, and gives the standbys something new to confirm
    present := pg_sequence_last_value('gtm_commit.epoch');
    IF (present >> 40) - (parts[2] >> 40) >= 8 THEN
        RAISE invalid_parameter_value USING MESSAGE = 'this token is more than seven failovers or restarts old',
            HINT = 'Look for the transaction''s own rows.';
    END IF;
    RETURN CASE WHEN parts[2] = present OR (parts[2] = pg_sequence_last_value('gtm_commit.epoch_' || (parts[2] >> 40) % 8) AND
                     parts[3] <= pg_sequence_last_value('gtm_commit.ticket_' || (parts[2] >> 40) % 8)) THEN parts[4]::text::xid8 END;
END $$;

-- Whether as many synchronous standbys as a commit needs have the WAL up to that position.
CREATE OR REPLACE FUNCTION gtm_commit._is_replicated(lsn pg_lsn) RETURNS boolean LANGUAGE sql SECURITY DEFINER
SET search_path = pg_catalog, pg_temp AS $$
    SELECT count(DISTINCT application_name) >= CASE WHEN current_setting('synchronous_standby_names') ~ '^\s*$' THEN 0 ELSE
        coalesce(substring(current_setting('synchronous_standby_names') FROM '(?i)^\s*(?:ANY|FIRST)?\s*([0-9]+)\s*\(')::int, 1) END
    FROM pg_stat_replication WHERE sync_state IN ('sync', 'quorum') AND flush_lsn >= lsn
$$;

-- It is a procedure, so that its answer cannot leave before its own commit. It runs with the caller's rights, so that it ends only a
-- session which the caller may end. A procedure that commits can have no SET clause, so it sets the search path for each transaction.
CREATE OR REPLACE PROCEDURE gtm_commit.outcome(token text, INOUT outcome text DEFAULT NULL) LANGUAGE plpgsql AS $$
DECLARE
    asked pg_catalog.xid8 := gtm_commit._transaction(token);
    began pg_catalog.timestamptz := pg_catalog.clock_timestamp();
    status pg_catalog.text;
    lsn pg_catalog.pg_lsn;
BEGIN
    SET LOCAL search_path = pg_catalog, pg_temp;
    LOOP
        status := CASE WHEN asked IS NULL THEN 'aborted' ELSE pg_xact_status(asked) END;
        EXIT WHEN status IS DISTINCT FROM 'in progress';
        IF clock_timestamp() > began + interval '5 s' THEN
            RAISE object_in_use USING MESSAGE = 'the transaction is still in progress', HINT = 'Ask again. It may be prepared, or wait for a standby.';
        END IF;
        -- The server has not noticed that its client is gone. To end a commit would show rows that the standbys may never get.
        PERFORM pg_terminate_backend(pid) FROM pg_stat_activity WHERE backend_xid = asked::xid
            AND (state LIKE 'idle in transaction%' OR wait_event = 'ClientRead')
            AND least(state_change, began) < clock_timestamp() - interval '0.5 s';
        IF clock_timestamp() > began + interval '0.5 s' AND EXISTS (SELECT FROM pg_stat_activity WHERE backend_xid = asked::xid AND state IS NULL) THEN
            RAISE insufficient_privilege USING MESSAGE = 'the transaction is still open, in a session of another role', HINT = 'Ask as that role.';
        END IF;
        PERFORM pg_sleep(0.02), pg_stat_clear_snapshot();
    END LOOP;
    IF status IS NULL THEN
        RAISE invalid_parameter_value USING MESSAGE = 'the server has forgotten this transaction', HINT = 'Look for the transaction''s own rows.';
    END IF;

    -- Either answer holds only once the standbys have all WAL up to here. A commit's wait for them also ends when it is cancelled.
    lsn := pg_current_wal_insert_lsn();
    SET LOCAL synchronous_commit = on;
    COMMIT;
    SET LOCAL search_path = pg_catalog, pg_temp;
    IF NOT gtm_commit._is_replicated(lsn) THEN
        RAISE object_not_in_prerequisite_state USING MESSAGE = 'the synchronous standbys have not confirmed the outcome', HINT = 'Ask again.';
    END IF;
    outcome := CASE status WHEN 'committed' THEN 'committed' ELSE 'aborted' END;
END $$;

-- The owner's default privileges may differ. pg_dump reads every sequence.
GRANT SELECT ON ALL SEQUENCES IN SCHEMA gtm_commit TO PUBLIC;
REVOKE ALL ON FUNCTION gtm_commit._epoch, gtm_commit._database FROM PUBLIC;
GRANT EXECUTE ON ROUTINE gtm_commit.token, gtm_commit._transaction, gtm_commit._is_replicated, gtm_commit.outcome TO PUBLIC;
COMMIT;
