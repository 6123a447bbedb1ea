/*
 * Runs each command of etcd's own etcdctl 3.4 on a cluster of Faultline and on a cluster of stock etcd, and compares
 * output, errors and exit code, except ids, ports, times and sizes. The last test compares the list with etcdctl's own
 * `--help`, so that no command is missing.
 */
import { type ChildProcess, spawn, spawnSync } from "node:child_process";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { run as runOurCtl } from "../../../../chaos/ctl/etcdctl.ts";
import { builtProgram } from "../../../kit/build.ts";
import { printedBy } from "../../../kit/printed.ts";
import {
  type CtlResult,
  type Program,
  type RealCluster,
  spawnEtcdctl,
  startCluster,
  whyNoEtcdctl,
  withoutElections,
} from "../../../kit/real-members.ts";
import { waitMsMax, waitUntil } from "../../../kit/wait-until.ts";
import { stockEtcd, whyNoStockEtcd } from "../../cluster/stock-etcd.ts";

const whyNot = whyNoEtcdctl() ?? whyNoStockEtcd;
const suite = whyNot === undefined ? describe : describe.skip;

/** One command line. `$name` stands for the value that an earlier line captured under that name. */
interface Line {
  readonly args: readonly string[];
  readonly input?: string;
  /** The command runs until it is interrupted: send SIGINT after this number of printed lines. */
  readonly lines?: number;
  /** The command runs until it is interrupted: send SIGINT when this key exists. */
  readonly untilKey?: string;
  /**
   * Wait while this is the error: a new cluster refuses some changes until its members have been connected for a
   * while. A refused change has no effect.
   */
  readonly whileRefused?: string;
  /** Captures the first group of the pattern in the output for later lines. */
  readonly capture?: { readonly name: string; readonly pattern: RegExp };
  /** Faultline's etcdctl prints its own text or that of 3.6; only the exit codes are compared. */
  readonly ownWords?: true;
  /** The command belongs to etcdutl since 3.6, so Faultline's etcdctl lacks it. */
  readonly until36?: true;
  /** Use only the endpoint of the leader, or of the first follower. */
  readonly at?: "leader" | "follower";
}

const line = (typed: string, more: Omit<Line, "args"> = {}): Line => ({ args: typed.split(" "), ...more });
const asRoot = (typed: string, more: Omit<Line, "args"> = {}): Line => line(`--user root:secret ${typed}`, more);

/** Commands that contact no server, or need a server that no longer exists. */
const notAsked: { readonly [verb: string]: string } = {
  help: "prints etcdctl's own text",
  "completion bash": "prints etcdctl's own text",
  "completion fish": "prints etcdctl's own text",
  "completion powershell": "prints etcdctl's own text",
  "completion zsh": "prints etcdctl's own text",
  migrate: "reads the files of an etcd 2 that is down",
  "check perf": "takes a minute by itself: load-check.long.test.ts",
  "check datascale": "prints what the machine makes of it: load-check.long.test.ts",
};

const scripts: { readonly [what: string]: readonly Line[] } = {
  keys: [
    line("version", { ownWords: true }),
    line("put a 1"),
    line("put a 2 --prev-kv"),
    line("put b", { input: "typed" }),
    line("put b x --ignore-value"),
    line("put b --ignore-value --prev-kv"),
    line("put missing --ignore-value"),
    line("put b 3 --ignore-lease"),
    line("put b 3 --lease=0000000000000bad"),
    line("get a"),
    line("get a b --keys-only"),
    line("get a --prefix --print-value-only"),
    line("get a --from-key --limit=1"),
    line("get a --rev=1000"),
    line("get a -w json"),
    line("get a -w fields"),
    line("get a --hex"),
    line("get --prefix a --sort-by=MODIFY --order=DESCEND"),
    line("get missing"),
    line("get", { ownWords: true }),
    line("del a --prev-kv"),
    line("del b --prefix"),
    line("del none"),
  ],
  transactions: [
    line("put t 1"),
    line("txn", { input: 'value("t") = "1"\n\nput t 2\nget t\n\nget t\n\n' }),
    line("txn", { input: 'mod("t") > "100000"\ncreate("t") > "0"\n\nput t 3\n\nget t\ndel t\n\n' }),
    line("txn", { input: 'version("t") = "0"\n\n\n\n' }),
    line("txn", { input: "\nput d 1\nput d 2\n\n\n" }),
    line("txn -w json", { input: "\nput t 4\n\n\n" }),
  ],
  "compaction and watches": [
    line("put w 1"),
    line("put w 2"),
    line("del w"),
    line("watch w --rev=2 --prev-kv", { lines: 13 }),
    line("watch --prefix w --rev=2 -w json", { lines: 1 }),
    line("compaction 5"),
    line("compaction 5"),
    line("compaction 100000"),
    line("compaction 6 --physical"),
    line("get w --rev=3"),
    line("watch w --rev=3"),
  ],
  leases: [
    line("lease grant 100", { capture: { name: "lease", pattern: /^lease ([0-9a-f]+) granted/ } }),
    line("lease grant 9000000001"),
    line("put leased 1 --lease=$lease"),
    line("put leased 2 --ignore-lease"),
    line("get leased -w json"),
    line("lease timetolive $lease"),
    line("lease timetolive $lease --keys"),
    line("lease list"),
    line("lease keep-alive $lease --once"),
    line("lease keep-alive $lease", { lines: 1 }),
    line("lease revoke $lease"),
    line("lease revoke $lease"),
    line("lease timetolive $lease"),
    line("lease keep-alive $lease --once"),
    line("get leased"),
    // Last, because this lease expires by itself and a list may or may not contain it.
    line("lease grant 0"),
  ],
  "locks and elections": [
    line("lock door echo inside"),
    line("lock door", { lines: 1 }),
    line("elect chair me", { lines: 2 }),
    line("elect chair me", { lines: 2 }),
    line("get --prefix door --keys-only"),
  ],
  endpoints: [
    line("endpoint health", { ownWords: true }),
    line("endpoint status", { ownWords: true }),
    line("endpoint status --cluster", { ownWords: true }),
    line("endpoint hashkv", { at: "follower", ownWords: true }),
    line("defrag", { at: "follower", ownWords: true }),
    line("defrag --cluster", { ownWords: true }),
    line("alarm list"),
    line("alarm disarm"),
    line("member list"),
  ],
  "leadership transfer": [
    line("endpoint status", {
      at: "follower",
      ownWords: true,
      capture: { name: "follower", pattern: /, ([0-9a-f]+), 3/ },
    }),
    line("move-leader $follower", { at: "follower" }),
    line("move-leader 1234567890abcdef", { at: "leader" }),
    line("move-leader $follower", { at: "leader" }),
  ],
  "membership changes": [
    line("member add extra --learner --peer-urls=http://127.0.0.1:9", {
      capture: { name: "extra", pattern: /^Member +([0-9a-f]+) added/ },
      whileRefused: "etcdserver: unhealthy cluster",
    }),
    // A member's id depends on its URLs and the second in which it was added.
    line("member add another --learner --peer-urls=http://127.0.0.1:9", { whileRefused: "member ID already exist" }),
    line("member add another --learner --peer-urls=http://127.0.0.1:10"),
    line("member add another --peer-urls=http://127.0.0.1:9"),
    line("member add another"),
    line("member list"),
    line("member promote $extra"),
    line("member promote 1234567890abcdef"),
    line("member update $extra --peer-urls=http://127.0.0.1:11"),
    line("member update 1234567890abcdef --peer-urls=http://127.0.0.1:12"),
    line("member update $extra"),
    // Not listed here, because etcd 3.4 lists a learner as a voter after an update.
    line("member remove $extra"),
    line("member remove $extra"),
    line("member remove zz", { ownWords: true }),
    line("member list"),
  ],
  "users, roles and authentication": [
    line("auth enable"),
    line("user add root:secret"),
    line("user add root:secret"),
    line("user add ann:pw"),
    line("user add bob --no-password"),
    line("user add :pw"),
    line("user list"),
    line("user get ann"),
    line("user get none"),
    line("user passwd ann --interactive=false", { input: "changed" }),
    line("role add reader"),
    line("role add reader"),
    line("role grant-permission reader read doc"),
    line("role grant-permission reader readwrite box boy"),
    line("role grant-permission reader write all --prefix"),
    line("role grant-permission reader read from --from-key"),
    line("role grant-permission none read doc"),
    line("role get reader"),
    line("role get none"),
    line("role revoke-permission reader box boy"),
    line("role revoke-permission reader box boy"),
    line("role list"),
    line("user grant-role ann reader"),
    line("user grant-role ann none"),
    line("user grant-role none reader"),
    line("user get ann --detail"),
    line("auth enable", { ownWords: true }),
    line("user grant-role root root"),
    line("auth enable", { ownWords: true }),
    line("put doc 1"),
    line("--user ann:wrong get doc"),
    line("--user ann:changed get doc"),
    line("--user ann:changed put doc 2"),
    line("--user bob: get doc"),
    line("--user ann:changed user list"),
    asRoot("put doc 3"),
    asRoot("user list"),
    asRoot("user revoke-role ann reader"),
    asRoot("user revoke-role ann reader"),
    line("--user ann:changed get doc"),
    asRoot("user delete root"),
    asRoot("role delete root"),
    asRoot("user revoke-role root root"),
    asRoot("role delete reader"),
    asRoot("role delete reader"),
    asRoot("user delete bob"),
    asRoot("user delete bob"),
    asRoot("endpoint status", { at: "leader", ownWords: true }),
    asRoot("auth disable"),
    line("auth disable"),
    line("user list"),
  ],
  snapshots: [
    line("snapshot save $directory/saved.db", { at: "leader", ownWords: true }),
    line("snapshot save $directory/saved.db"),
    line("snapshot status $directory/saved.db", { until36: true }),
    line("snapshot restore $directory/saved.db --data-dir=$directory/saved.restored", { until36: true }),
    line("snapshot restore $directory/saved.db --data-dir=$directory/saved.restored", { until36: true }),
  ],
  "make-mirror": [
    line("put mirror/1 x"),
    line("make-mirror --prefix mirror/ --dest-prefix copy/ $self", { untilKey: "copy/1" }),
    line("get --prefix copy/"),
  ],
};

suite(`every command gives the result of etcdctl 3.4 with stock etcd${whyNot === undefined ? "" : `: skipped, ${whyNot}`}`, () => {
  let reference: Side;
  let ourMembers: Side;
  let ourCtl: Side;
  beforeAll(async () => {
    const stock = { etcd: stockEtcd.binary };
    [reference, ourMembers, ourCtl] = await Promise.all([
      startSide(stock, "stock"),
      startSide("ours", "stock"),
      startSide(stock, "ours"),
    ]);
  });
  afterAll(() => Promise.all([reference, ourMembers, ourCtl].map(({ cluster }) => cluster.close())));

  test.each(Object.keys(scripts))("%s", async (what) => {
    for (const each of scripts[what] ?? []) {
      const [expected, ofMembers, ofCtl] = await Promise.all([
        type(reference, each),
        type(ourMembers, each),
        each.until36 ? undefined : type(ourCtl, each),
      ]);
      const typed = each.args.join(" ");
      expect(ofMembers, `etcdctl 3.4 with Faultline members: ${typed}`).toEqual(expected);
      if (each.until36) continue;
      const compared = each.ownWords ? { exitCode: expected.exitCode } : expected;
      expect(ofCtl, `Faultline's etcdctl with stock etcd: ${typed}`).toMatchObject(compared);
    }
  });

  test("the list contains every command of etcdctl", () => {
    const help = spawnSync("etcdctl", ["--help"], { env: { PATH: process.env["PATH"], ETCDCTL_API: "3" } });
    const known = [...`${help.stdout}`.matchAll(/^\t([a-z-]+(?: [a-z-]+)?)\t/gm)].map((match) => match[1] ?? "");
    expect(known.length).toBeGreaterThan(40);
    const typed = Object.values(scripts).flatMap((script) => script.map((each) => each.args.join(" ")));
    const isTyped = (verb: string): boolean => typed.some((each) => `${each} `.includes(`${verb} `));
    expect(known.filter((verb) => !isTyped(verb) && notAsked[verb] === undefined)).toEqual([]);
  });
});

// ---- one cluster, and what was captured of it ----------------------------------------------------------------

type Ctl = "ours" | "stock";

interface Side {
  readonly ctl: Ctl;
  readonly cluster: RealCluster;
  readonly captured: Map<string, string>;
}

async function startSide(program: Program, ctl: Ctl): Promise<Side> {
  const cluster = await startCluster(3, ["--bcrypt-cost=4", withoutElections], program);
  await cluster.ready();
  const captured = new Map([
    ["directory", cluster.directory],
    ["self", cluster.endpoints.split(",")[0] ?? ""],
  ]);
  return { ctl, cluster, captured };
}

async function type(side: Side, { args, input, lines, untilKey, capture, at, whileRefused }: Line): Promise<CtlResult> {
  const filled = args.map((arg) => arg.replace(/\$([a-z]+)/g, (_, name: string) => side.captured.get(name) ?? ""));
  const endpoints = at === undefined ? side.cluster.endpoints : await endpointOf(side, at, filled);
  const ask = () => run(side.ctl, endpoints, filled, { input: input ?? "", lines, untilKey });
  let result = await ask();
  if (whileRefused !== undefined) {
    await waitUntil(async () => {
      if (!result.stderr.includes(whileRefused)) return true;
      result = await ask();
      return false;
    }, `the end of "${whileRefused}"`);
  }
  if (capture !== undefined) side.captured.set(capture.name, capture.pattern.exec(result.stdout)?.[1] ?? "");
  // Members are sorted by id, which differs between clusters.
  const isOfMembers = args.some((arg) => ["endpoint", "member", "defrag"].includes(arg));
  // Texts of etcdctl 3.7 that differ in 3.4.
  const stdout = plain(side, result.stdout)
    .replace("added as learner to", "added to")
    .replace(',"CancelReason":""', "")
    .replace("response_put", "ResponsePut");
  return {
    stdout: isOfMembers ? stdout.split("\n").sort(byText).join("\n") : stdout,
    stderr: plain(side, result.stderr.trim().split("\n").at(-1) ?? ""),
    exitCode: result.exitCode,
  };
}

/** Returns the endpoint of the leader or of the first follower. */
async function endpointOf(side: Side, at: "leader" | "follower", args: readonly string[]): Promise<string> {
  const user = args[0] === "--user" ? args.slice(0, 2) : [];
  const { stdout } = await run("stock", side.cluster.endpoints, [...user, "endpoint", "status"], { input: "" });
  const wanted = at === "leader" ? "true" : "false";
  const found = stdout.split("\n").find((each) => each.split(", ")[4] === wanted);
  return found?.split(", ")[0] ?? "";
}

async function run(
  ctl: Ctl,
  endpoints: string,
  typed: readonly string[],
  until: { readonly input: string; readonly lines?: number | undefined; readonly untilKey?: string | undefined },
): Promise<CtlResult> {
  const { input, lines, untilKey } = until;
  const args = [`--dial-timeout=${waitMsMax}ms`, `--command-timeout=${waitMsMax}ms`, ...typed];
  if (ctl === "ours" && !needsProcess(typed) && input === "" && lines === undefined && untilKey === undefined) {
    const { code, ...printed } = await printedBy(() => runOurCtl(["--endpoints", endpoints, ...args]));
    return { ...printed, exitCode: code };
  }
  const child = ctl === "ours" ? spawnOurCtl(endpoints, args) : spawnEtcdctl(endpoints, args);
  let stdout = "";
  let stderr = "";
  const isEnough = (): boolean => lines !== undefined && stdout.split("\n").length > lines;
  child.stdout?.on("data", (piece: Buffer) => {
    stdout += piece;
    if (isEnough() && !child.killed) child.kill("SIGINT");
  });
  child.stderr?.on("data", (piece: Buffer) => {
    stderr += piece;
  });
  // A command without input can end before the input is written.
  child.stdin?.on("error", () => {});
  child.stdin?.end(input);
  if (untilKey !== undefined) {
    while ((await run("stock", endpoints, ["get", untilKey], { input: "" })).stdout === "" && child.exitCode === null);
    child.kill("SIGINT");
  }
  const exitCode = await new Promise<number>((resolve) => child.once("close", (code) => resolve(code ?? -1)));
  return { stdout, stderr, exitCode };
}

const startedVerbs = new Set<string>();

/** Each command runs once as a process, which shows that it ends by itself. Later uses run in this process. */
function needsProcess(args: readonly string[]): boolean {
  const typed = args.slice(args[0] === "--user" ? 2 : 0).join(" ");
  const verb = /^(?:(?:alarm|auth|endpoint|lease|member|role|snapshot|user) )?\S+/.exec(typed)?.[0] ?? typed;
  const isFirst = !startedVerbs.has(verb);
  startedVerbs.add(verb);
  return isFirst;
}

function spawnOurCtl(endpoints: string, args: readonly string[]): ChildProcess {
  return spawn(process.execPath, [builtProgram, "etcdctl", "--endpoints", endpoints, ...args], {
    env: { PATH: process.env["PATH"] },
    stdio: ["pipe", "pipe", "pipe"],
  });
}

/** Removes ids, ports, durations, sizes and paths, which differ between clusters. */
function plain(side: Side, text: string): string {
  let result = text.replaceAll(side.captured.get("directory") ?? "", "DIRECTORY");
  for (const port of side.cluster.clientPorts) result = result.replaceAll(`:${port}`, ":CLIENT");
  for (const port of side.cluster.peerPorts) result = result.replaceAll(`:${port}`, ":PEER");
  return (
    result
      .replace(/\b[0-9a-f]{13,16}\b/g, "ID")
      .replace(/ +ID\b/g, " ID")
      .replace(/\b\d{17,20}\b/g, "NUMBER")
      .replace(/\b\d+(\.\d+)?(µs|ms|s)\b/g, "TIME")
      .replace(/\b\d+(\.\d+)? [kM]B\b/g, "SIZE")
      .replace(/"raft_term":\d+/g, '"raft_term":TERM')
      .replace(/"RaftTerm" : \d+/g, '"RaftTerm" : TERM')
      .replace(
        /, 3\.\d+\.\d+, SIZE, (true|false), (true|false), \d+, \d+, \d+, /g,
        ", VERSION, SIZE, $1, $2, TERM, INDEXES",
      )
      .replace(/"ts":[\d.]+/, '"ts":TIME')
      // Lock keys contain lease ids, which differ between clusters.
      .replace(/(?<=:CLIENT, )\d+$/gm, "HASH")
      // The other contents of a snapshot file differ between the programs.
      .replace(/^[0-9a-f]{5,8}, (\d+), \d+, SIZE/, "HASH, $1, KEYS, SIZE")
      .replace(/^{"level":.*"error":"(.*)"}$/, "$1")
      .replace(/(?<=ETCD_INITIAL_CLUSTER=")[^"]+/, (list) => list.split(",").sort(byText).join(","))
  );
}

const byText = (a: string, b: string): number => (a < b ? -1 : 1);
