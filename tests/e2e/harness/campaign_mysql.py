# SPDX-License-Identifier: Apache-2.0
"""MariaDB and MySQL in the campaign. The comments in the tables name the chapters of MySQL's manual, which MariaDB's resembles.

MariaDB's client programs serve both, except for the dump with MySQL's GTIDs.
"""
import contextlib
import functools
import os
import pathlib
import re
import secrets
import subprocess

import pymysql

from campaign_engine import ANYWHERE, COLUMNS, COMMON_TABLES, FIRST_ROWS, INSERT, STANDBYS, Engine, Session, Statement, Table
from campaign_judge import KILLED, UNLOGGED
from campaign_plan import Plan
from cluster_harness import Cluster
from group_harness import Group
from group_servers import OWNER, tool_bin
from mysql_harness import Host, MysqlGroup, connect, program_of, template

# These are commands or debugging aids, need another build, file or setting, shut the application out, or break gtm's stated requirements.
NO_SWITCH = re.compile(r"^(wsrep|ndb|mysqlx|performance-schema-|debug|initialize|keyring|validate|skip-(grant|networking)|innodb-(api|ft|status))|"
                       r"^(help|verbose|console|gdb|daemonize|memlock|ssl|flashback|core-file|offline-mode|external-locking|general-log)$|"
                       r"encrypt|read-only|-now$|-abort$|large-|numa|native-aio|sporadic|builtin|dedicated-server|auto-generate|file-system|"
                       r"secure-transport|(force|require)-primary-key|same-server-id|log-(slave|replica)-updates|gtid-consistency|commit-order|"
                       r"container|compression-default|enforced-validation")
SETTINGS = [
    # Server Administration; Character Sets
    "sql_mode = ANSI", "sql_mode = TRADITIONAL,NO_BACKSLASH_ESCAPES", "wait_timeout = 5", "max_allowed_packet = 2M", "max_connect_errors = 10",
    "default_time_zone = '+05:45'", "character_set_server = binary; loose_character_set_client_handshake = ON",
    "init_connect = 'SET NAMES latin1'", "lock_wait_timeout = 5",
    # The InnoDB Storage Engine
    "transaction_isolation = READ-COMMITTED", "transaction_isolation = SERIALIZABLE", "innodb_fast_shutdown = 2",
    # The Binary Log; Replication
    "binlog_row_image = MINIMAL", "binlog_checksum = NONE", "max_binlog_size = 64K", "max_relay_log_size = 64K", "sync_binlog = 0",
    "relay_log = relay{id}", "log_bin = {home}/binlog", "auto_increment_increment = 10",
]
OWN_SETTINGS = {
    "mariadb": ["thread_handling = pool-of-threads", "gtid_domain_id = {id}", "slave_parallel_threads = 3", "max_statement_time = 5",
                "query_cache_type = ON; query_cache_size = 1M", "rpl_semi_sync_slave_enabled = ON",
                "binlog_commit_wait_count = 2; binlog_commit_wait_usec = 2000",
                "plugin_load_add = file_key_management; file_key_management_filename = {keys}/tables.key; innodb_encrypt_tables = ON; "
                "innodb_encrypt_log = ON; encrypt_binlog = ON"],
    "mysql": ["replica_parallel_workers = 1", "binlog_group_commit_sync_delay = 2000", "max_execution_time = 5000", "binlog_row_metadata = FULL",
              "password_history = 3", "default_password_lifetime = 1",
              "plugin_load_add = semisync_source.so; plugin_load_add = semisync_replica.so; loose_rpl_semi_sync_replica_enabled = ON"],
}


def with_engine(name: str) -> Table:
    return Table(f"CREATE TABLE {{table}} (id BIGINT PRIMARY KEY, note VARCHAR(40)) ENGINE = {name}", crash_safe=False, after_adoption=True)


PREPARE = f"XA START 'client{{n}}'; {INSERT}; XA END 'client{{n}}'; XA PREPARE 'client{{n}}'"
TABLES = {
    **COMMON_TABLES,
    "parts": Table(f"CREATE TABLE parts ({COLUMNS}) PARTITION BY HASH (id) PARTITIONS 3"),
    "wide": Table(write="INSERT INTO wide (id, note) VALUES ({n}, REPEAT('row {n}', 2000))", note_bytes=1000),
    "numbered": Table(f"CREATE TABLE numbered ({COLUMNS}, serial_number SERIAL)"),
    "two_phase": Table(write=PREPARE + "; XA COMMIT 'client{n}'"),
    "audited": Table(f"CREATE TABLE audited ({COLUMNS}); CREATE TABLE audit_log (n SERIAL PRIMARY KEY, id BIGINT); "
                     "CREATE TRIGGER audit AFTER INSERT ON audited FOR EACH ROW INSERT INTO audit_log (id) VALUES (NEW.id)"),
    "scheduled": Table(f"CREATE TABLE scheduled ({COLUMNS}); CREATE TABLE ticks (n SERIAL PRIMARY KEY, origin BIGINT); "
                       "CREATE EVENT tick ON SCHEDULE EVERY 3 SECOND DO INSERT INTO ticks (origin) VALUES (@@server_id)"),
    "in_myisam": with_engine("MyISAM"),
}
OWN_TABLES = {
    "mariadb": {"in_aria": with_engine("Aria"), "versioned": Table(f"CREATE TABLE versioned ({COLUMNS}) WITH SYSTEM VERSIONING"),
                "sequenced": Table(f"CREATE SEQUENCE numbers CACHE 5; CREATE TABLE sequenced ({COLUMNS}, n BIGINT DEFAULT NEXTVAL(numbers))")},
    "mysql": {"documents": Table(f"CREATE TABLE documents ({COLUMNS}, body JSON DEFAULT (JSON_OBJECT('id', id)))")},
}


def for_other_accounts(before: str, after: str = "") -> Statement:
    """A policy for every remote account that is not on the administrator's own list."""
    return Statement(f"EACH SELECT CONCAT('{before} ', QUOTE(User), '@', QUOTE(Host), ' {after}') FROM mysql.user "
                     f"WHERE Host NOT IN ('localhost', '') AND User NOT IN ('app', 'copier', 'root', '{OWNER.pw_name}')")


STATEMENTS = {
    # Data Definition Statements; Data Manipulation Statements
    "add_column": Statement("ALTER TABLE {table} ADD c{n} INT DEFAULT 7"),
    "rewrite_table": Statement("ALTER TABLE {table} FORCE, ALGORITHM = COPY"),
    "rename_table": Statement("RENAME TABLE {table} TO t{n}, t{n} TO {table}"),
    "create_index": Statement("CREATE INDEX i{n} ON {table} (note(8))"),
    "copy_table": Statement("CREATE TABLE t{n} AS SELECT id FROM plain WHERE id < 0"),
    "create_database": Statement("CREATE DATABASE d{n}; DROP DATABASE d{n}"),
    "backfill": Statement("UPDATE plain SET note = 'filled {n}' WHERE id < 0"),
    "temporary_table": Statement("CREATE TEMPORARY TABLE t{n} (id INT); INSERT INTO t{n} VALUES (1)", ANYWHERE, end=""),
    # Transactional and Locking Statements
    "open_transaction": Statement("BEGIN; UPDATE plain SET note = 'open' WHERE id = -1", end=""),
    "prepare_transaction": Statement(PREPARE.replace("{table}", "plain")),
    "report": Statement("START TRANSACTION READ ONLY; SELECT COUNT(*) FROM plain; SELECT COUNT(*) FROM {table}", ANYWHERE, end=""),
    "lock_table": Statement("LOCK TABLES {table} READ", STANDBYS, end=""),
    "global_read_lock": Statement("FLUSH TABLES WITH READ LOCK", STANDBYS, end=""),
    # Replication Statements
    "stop_replica": Statement("STOP REPLICA", STANDBYS, end="START REPLICA"),
    "stop_applier": Statement("STOP REPLICA SQL_THREAD", STANDBYS, end="START REPLICA SQL_THREAD"),
    "restart_replica": Statement("STOP REPLICA; START REPLICA", STANDBYS),
    "purge_logs": Statement("FLUSH BINARY LOGS; PURGE BINARY LOGS BEFORE NOW()", ANYWHERE),
    # Account Management Statements
    "create_role": Statement("CREATE USER IF NOT EXISTS u{n} IDENTIFIED BY 'secret'; GRANT SELECT ON app.* TO u{n}", ("primary", "all")),
    "grant_all": Statement("GRANT ALL ON *.* TO app"),
    "expire_roles": for_other_accounts("ALTER USER IF EXISTS", "PASSWORD EXPIRE"),
    "rotate_passwords": for_other_accounts("ALTER USER IF EXISTS", "IDENTIFIED BY ''new{n}''"),
    "lock_roles": for_other_accounts("ALTER USER IF EXISTS", "ACCOUNT LOCK"),
    "drop_roles": for_other_accounts("DROP USER IF EXISTS"),
    "revoke_privileges": for_other_accounts("REVOKE ALL PRIVILEGES, GRANT OPTION FROM"),
    # Table Maintenance Statements
    "analyze": Statement("ANALYZE TABLE {table}", ANYWHERE),
    "optimize": Statement("OPTIMIZE TABLE {table}", ANYWHERE),
    "repair": Statement("CHECK TABLE {table}; REPAIR TABLE {table}", ANYWHERE),
    # Other Administrative Statements
    "flush_privileges": Statement("FLUSH PRIVILEGES", ANYWHERE),
    "flush_logs": Statement("FLUSH LOGS; FLUSH SLOW LOGS", ANYWHERE),
    "flush_tables": Statement("FLUSH TABLES", ANYWHERE),
    "flush_status": Statement("FLUSH LOCAL STATUS", ANYWHERE),
    "end_sessions": Statement("EACH SELECT CONCAT('KILL ', ID) FROM information_schema.PROCESSLIST WHERE COMMAND = 'Sleep'", ANYWHERE),
    "allow_writes": Statement("SET GLOBAL read_only = OFF", STANDBYS),
}
OWN_STATEMENTS = {
    "mariadb": {"backup_lock": Statement("BACKUP STAGE START; BACKUP STAGE BLOCK_DDL", ANYWHERE, end=""),
                "no_semi_sync": Statement("SET GLOBAL rpl_semi_sync_master_timeout = 100")},
    "mysql": {"backup_lock": Statement("LOCK INSTANCE FOR BACKUP", ANYWHERE, end=""),
              "no_semi_sync": Statement("SET GLOBAL rpl_semi_sync_source_timeout = 100"),
              "set_persist": Statement("SET PERSIST max_connections = 70", ANYWHERE),
              "reload_tls": Statement("ALTER INSTANCE RELOAD TLS", ANYWHERE)},
}
FORTY = "(" + " UNION ALL ".join(f"SELECT {n} n" for n in range(40)) + ")"
NUMBERS = f"(SELECT 1 + a.n + 40 * b.n n FROM {FORTY} a, {FORTY} b) numbers"


class MysqlSession(Session):
    def __init__(self, connection: pymysql.Connection) -> None:
        self.connection = connection
        self.cancel_risk = KILLED if "MariaDB" in connection.get_server_info() else None
        self.query("SET autocommit = 1")  # PyMySQL believes MySQL's greeting, which always says that it is on

    def query(self, statement: str) -> list[tuple]:
        cursor = self.connection.cursor()
        cursor.execute(statement)
        return list(cursor.fetchall())

    def cancel(self) -> None:
        with MysqlSession(connect(self.connection.host, self.connection.port, timeout_s=2)) as other:
            other.query(f"KILL QUERY {self.connection.thread_id()}")


def first_data(flavour: str) -> pathlib.Path:
    """Initialising MySQL costs as much as the rest of a seed, so the runner names a folder in which its seeds share the result."""
    if "GTM_CAMPAIGN_CACHE" not in os.environ:
        return template(flavour)
    kept = pathlib.Path(os.environ["GTM_CAMPAIGN_CACHE"], flavour)
    if not kept.exists():
        copy = kept.with_name(secrets.token_hex(8))
        subprocess.run(["cp", "-a", "--sparse=always", template(flavour), copy], check=True)
        with contextlib.suppress(OSError):  # another seed was faster
            copy.rename(kept)
    return kept


def personalise(host: Host) -> None:
    host.config.write_text(host.config.read_text().replace("{id}", str(host.server_id)).replace("{home}", str(host.dir)))


class Servers(MysqlGroup):
    plan: Plan
    stream_options = ""

    def start_servers(self) -> None:
        first, *others = self.hosts[:1] if "empty_standbys" in self.plan.option else self.hosts
        for host in self.hosts:
            personalise(host)
            host.data.mkdir(0o700)
            os.chown(host.data, OWNER.pw_uid, OWNER.pw_gid)
        for host in (first, *others):
            subprocess.run(["cp", "-aT", "--sparse=always", first_data(self.flavour), host.data], check=True)
            host.launch()
        first.wait_up().sql("GRANT ALL ON *.* TO app" if "privileged_application" in self.plan.option else "GRANT ALL ON app.* TO app")
        for host in others:
            host.wait_up().follow(first, self.stream_options)


class Mysql(Engine):
    layouts = ("three_copies",) * 4 + ("pair", "two_sites", "two_sites_local", "asynchronous")
    options = ("tls", "empty_standbys", "privileged_application")
    load = "mariadb {login} --force --init-command='SET autocommit = 1, sql_safe_updates = 0'"
    fill = f"INSERT INTO {{table}} (id, note) SELECT -n, REPEAT(LPAD(n, 32, '.'), {{repeats}}) FROM {NUMBERS} WHERE n <= {FIRST_ROWS}"
    bulk = ("CREATE TABLE staging{n} (n SERIAL PRIMARY KEY, line TEXT)",
            f"INSERT INTO staging{{n}} (line) SELECT REPEAT('12345678', 800) FROM {FORTY} a")
    role = "SELECT @@read_only IN ('0', 'OFF'), NULL, 1"
    loader = ("SET sql_log_bin = 0", UNLOGGED)

    def __init__(self, server: str) -> None:
        self.server, name = server, server.split("-")[0]
        self.settings, self.tables, self.statements = SETTINGS + OWN_SETTINGS[name], TABLES | OWN_TABLES[name], STATEMENTS | OWN_STATEMENTS[name]
        self.dumps = {"application": "mariadb-dump {login} --single-transaction --net-buffer-length=64K --databases app",
                      "databases": "mariadb-dump {login} --net-buffer-length=64K --databases "
                                   "$(mariadb {login} -Ne 'SHOW DATABASES' | grep -vxE 'mysql|sys|.*_schema')"}
        if name == "mariadb":
            self.dumps["everything"] = "mariadb-dump {login} --net-buffer-length=64K --all-databases --events --flush-privileges"
        else:  # with its defaults, it switches the binary log off for the load
            self.dumps["with_gtids"] = f"{tool_bin(server)}/mysqldump $(echo {{login}} | sed s/--skip-ssl//) --single-transaction --databases app"

    @functools.cache
    def switches(self) -> list[str]:
        text = subprocess.run([program_of(self.server), "--no-defaults", "--verbose", "--help"], capture_output=True, text=True, check=True).stdout
        return [f"{name.replace('-', '_')} = {'OFF' if default == 'TRUE' else 'ON'}"
                for name, default in re.findall(r"^([a-z0-9-]+) +(TRUE|FALSE)$", text, re.M) if not NO_SWITCH.search(name)]

    def group(self, world: Cluster, plan: Plan, places: list[tuple[str, str]], keys: pathlib.Path) -> Group:
        (keys / "tables.key").write_text(f"1;{secrets.token_hex(32)}\n")
        tls = ["ssl_ca = {keys}/ca.pem; ssl_cert = {keys}/db.pem; ssl_key = {keys}/db.key"] * ("tls" in plan.option)
        lines = "; ".join(("event_scheduler = ON", *tls, *plan.setting)).replace("; ", "\n").replace("{keys}", str(keys))
        group = Servers(world, self.server, lines, places=places)
        group.plan = plan
        if tls:
            group.stream_options = f", MASTER_SSL = 1, MASTER_SSL_CA = '{keys}/ca.pem', MASTER_SSL_VERIFY_SERVER_CERT = 1"
        return group

    def admin(self, host: Host, timeout_s: float = 15) -> Session:
        return MysqlSession(host.admin(database="app", read_timeout=timeout_s, init_command=(
            "SET lock_wait_timeout = 2, innodb_lock_wait_timeout = 2, wait_timeout = 600, sql_safe_updates = 0" +
            ", system_versioning_alter_history = KEEP" * host.mariadb)))

    def client(self, host: Host, timeout_s: float) -> Session:
        return MysqlSession(connect(host.address, host.port, timeout_s=timeout_s, database="app"))

    def login(self, host: Host) -> str:
        return f"--no-defaults --skip-ssl -S {host.socket} -u tester"

    def checksums(self, host: Host) -> dict[str, object]:
        def checksum(name: str) -> object:
            try:  # CHECKSUM TABLE depends on how the rows are stored
                return session.query(f"SELECT COUNT(*), SUM(CRC32(CONCAT_WS(',', {columns[name]}))) FROM `{name}`")[0]
            except pymysql.DatabaseError as error:
                return f"unreadable on {host}: {error}"
        with self.admin(host) as session:
            columns = dict(session.query("SELECT TABLE_NAME, GROUP_CONCAT('HEX(`', COLUMN_NAME, '`)' ORDER BY ORDINAL_POSITION) "
                                         "FROM information_schema.COLUMNS WHERE TABLE_SCHEMA = 'app' GROUP BY TABLE_NAME"))
            return {name: checksum(name) for name, kind in session.query("SHOW FULL TABLES") if kind != "SEQUENCE" and name in columns}

    def finish_prepared(self, host: Host) -> None:
        with self.admin(host, 3) as session:
            for *_, xid in session.query("XA RECOVER"):
                session.connection.cursor().execute("XA COMMIT %s", (xid if isinstance(xid, str) else xid.decode(),))

    def start_clone(self, clone: Host, source: Host) -> None:
        personalise(clone)
        (clone.data / "auto.cnf").unlink(missing_ok=True)
        clone.start("--read-only", "--event-scheduler=OFF")
        if clone.replica().get("Slave_IO_Running") == "No":
            with self.admin(clone) as session:
                session.run("STOP REPLICA; RESET REPLICA; START REPLICA")
