/*
 * PostgreSQL, alone or with a standby that answers reads. Each key is a row that holds a list.
 */
import { setting, store, type TransactionStep } from "faultline";
import { Client, DatabaseError } from "pg";

const level = setting("level", ["serializable", "repeatable-read", "read-committed"]);
/** With "mixed", half of the transactions wait at their commit until the standby has applied them. */
const standby = setting("standby", ["no", "yes", "mixed"]);
const hasStandby = standby !== "no";
/** The folder of the programs. Default: `PATH`, and then Debian's newest release. */
const bin = setting("bin", "");

/** A standby cannot run serializable transactions. PostgreSQL's repeatable read is snapshot isolation. */
const standbyLevel = level === "serializable" ? "repeatable-read" : level;
/**
 * A standby shows commits in the order of the log, and the primary in the order in which their sessions finish. This known
 * long fork breaks snapshot isolation across the two nodes.
 */
const weakest = hasStandby ? "read-committed" : level;
const promise = setting("promise", [
  weakest === "repeatable-read" ? "snapshot-isolation" : weakest,
  ...(["read-committed", "snapshot-isolation", "serializable", "strict-serializable"] as const),
  ...(["strong-session-snapshot-isolation", "strong-session-serializable"] as const),
]);

/**
 * PostgreSQL refuses to run as root, so root gives it a user namespace. With its own IPC namespace too, a killed server
 * leaves no shared memory behind.
 */
const shell = (script: string, ...words: readonly (string | number)[]) => [
  "sh",
  "-c",
  `for debian in /usr/lib/postgresql/*/bin; do :; done
   PATH=\${0:-$PATH:$debian}:$PATH
   [ "$(id -u)" = 0 ] && user="unshare --user --map-user=1 --ipc" memory="-c dynamic_shared_memory_type=sysv"
   ${script}`,
  bin,
  ...words,
];

/** A conflict, a deadlock, a key that another transaction has just created, and a write at the standby. */
const abortCodes = ["40001", "40P01", "23505", "25006"];
const upsert =
  "insert into lists values ($1, array[$2]) on conflict (key) do update set items = lists.items || excluded.items";

async function run(client: Client, steps: AsyncIterable<TransactionStep>): Promise<string[][]> {
  const reads: string[][] = [];
  await client.query("begin");
  if (standby === "mixed" && Math.random() < 0.5) await client.query("set local synchronous_commit = remote_apply");
  for await (const step of steps) {
    if (step.op === "append") await client.query(upsert, [step.key, step.item]);
    else reads.push((await client.query("select items from lists where key = $1", [step.key])).rows[0]?.items ?? []);
  }
  await client.query("commit");
  return reads;
}

export default store({
  nodes: hasStandby ? 2 : 1,
  ports: ["sql"],
  promises: [promise, "durable"],
  except: { "disk-recovery": "after an error of its disk, a server may need a restart" },
  limits: { startMs: 30_000 },
  version: shell("exec postgres --version"),
  install: "apt-get install postgresql, or: micromamba install -c conda-forge postgresql",

  initialize: ({ id, directory }) =>
    id === 1
      ? shell(
          `$user initdb --no-sync --no-locale --username=faultline --wal-segsize=1 "$1/pg" &&
           printf 'host all all all trust\\nhost replication all all trust\\n' >"$1/pg/pg_hba.conf"`,
          directory,
        )
      : undefined,
  start: ({ id, host, ports, directory }, [primary]) =>
    shell(
      `until [ -e "$1/pg/global/pg_control" ]; do
         $user pg_basebackup --pgdata="$1/pg" --dbname="$2" --checkpoint=fast --no-sync --write-recovery-conf --create-slot --slot=standby || sleep 0.2
       done
       data=$1/pg; shift 2
       # A power loss during a start can leave an empty lock file, which PostgreSQL expects its operator to remove.
       if [ -e "$data/postmaster.pid" ] && [ ! -s "$data/postmaster.pid" ]; then rm "$data/postmaster.pid"; fi
       exec $user postgres -D "$data" $memory "$@"`,
      ...[
        directory,
        `host=${primary.host} port=${primary.ports.sql} user=faultline`,
        "-h",
        host,
        "-p",
        ports.sql,
        "-k",
        "",
      ],
      ...["--shared_buffers=8MB", "--deadlock_timeout=20ms", "--wal_retrieve_retry_interval=200ms"],
      ...(standby === "mixed" ? ["--synchronous_standby_names=*", "--synchronous_commit=local"] : []),
      // A server notices only late that a client has gone behind a cut, and keeps its locks until then.
      "--idle_in_transaction_session_timeout=3s",
      `--default_transaction_isolation=${(id === 1 ? level : standbyLevel).replace("-", " ")}`,
    ),

  async connect({ host, ports }) {
    const client = new Client({ host, port: ports.sql, user: "faultline", database: "postgres", ssl: false });
    // The call fails too.
    client.on("error", () => undefined);
    await client.connect();
    return client;
  },
  close: (client) => client.end(),
  setUp: (client) => client.query("create table if not exists lists (key text primary key, items text[] not null)"),
  isLeader: async (client) => (await client.query("select pg_is_in_recovery() as standby")).rows[0]?.standby === false,

  // A run is too short for the server's own checkpoints and vacuums.
  operations: {
    checkpoint: (client) => client.query("checkpoint"),
    vacuum: (client, { id }) => id === 1 && client.query("vacuum (freeze) lists"),
  },

  transact: (client, steps) =>
    run(client, steps).catch(async (error: unknown) => {
      if (!(error instanceof DatabaseError && abortCodes.includes(error.code ?? ""))) throw error;
      await client.query("rollback");
      return "aborted" as const;
    }),
  remove: (client, key) => client.query("delete from lists where key = $1", [key]),
});
