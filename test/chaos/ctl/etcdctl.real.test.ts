import { spawnSync } from "node:child_process";
import { type AddressInfo, createServer, type Socket } from "node:net";
import { Command } from "commander";
import { afterAll, afterEach, beforeAll, describe, expect, test, vi } from "vitest";
import { normalizeArguments } from "../../../chaos/ctl/etcdctl/arguments.ts";
import { endpointsFrom } from "../../../chaos/ctl/etcdctl/srv-endpoints.ts";
import { run } from "../../../chaos/ctl/etcdctl.ts";
import { type Cluster, startCluster } from "../../../index.ts";
import { printedBy } from "../../kit/printed.ts";
import { stockEtcd, whyNoStockEtcd } from "../cluster/stock-etcd.ts";

let endpoint = "127.0.0.1:1";
afterEach(() => vi.restoreAllMocks());

/** Runs one command and captures its output. */
const ctl = (...args: string[]) => printedBy(() => run(["--endpoints", endpoint, ...args]));

test("a command waits for an absent server until its time limit", async () => {
  expect(await ctl("get", "k", "--command-timeout=400ms")).toEqual({
    code: 1,
    stdout: "",
    stderr: expect.stringMatching(
      /^(no connection to|no answer from) 127\.0\.0\.1:1; tried for 0\.4s\n127\.0\.0\.1:1: .*\nError: context deadline exceeded\n$/,
    ),
  });
});

describe("wrong usage", () => {
  const wrong = async (...args: string[]): Promise<readonly [number, string]> => {
    const { code, stdout, stderr } = await ctl(...args);
    expect(stdout).toBe("");
    return [code, stderr.split("\n")[0] ?? ""];
  };

  test("has etcdctl's texts and exit codes", async () => {
    expect(await wrong("frob")).toEqual([1, 'Error: unknown command "frob" for "etcdctl"']);
    expect(await wrong("member", "frob")).toEqual([1, 'Error: unknown command "frob" for "etcdctl member"']);
    expect(await wrong("get", "a", "--frob")).toEqual([1, "Error: unknown flag: --frob"]);
    expect(await wrong("get", "a", "--limit")).toEqual([1, "Error: flag needs an argument: --limit"]);
    expect(await wrong("get")).toEqual([128, "Error: get command needs <key> [range-end]: key is missing"]);
    expect(await wrong("lease", "list", "x")).toEqual([128, "Error: lease list command takes no arguments"]);
    const [code, text] = await wrong("-w", "yaml", "get", "a");
    expect([code, text]).toEqual([4, expect.stringContaining('unsupported output format "yaml"')]);
    expect(await wrong("get", "a", "--prefix=maybe")).toEqual([1, expect.stringContaining('"maybe" for "--prefix"')]);
  });

  test("a command that only has subcommands prints its help and succeeds", async () => {
    for (const args of [["member"], ["lease"], ["check"]]) {
      expect(await ctl(...args)).toMatchObject({ code: 0, stdout: expect.stringContaining("Commands:"), stderr: "" });
    }
  });
});

test("wrong arguments are refused with their error and exit code 128", async () => {
  expect(await ctl("get", "--prefix", "--from-key", "k")).toMatchObject({ code: 128, stdout: "" });
  expect((await ctl("put", "k", "v", "--lease", "xyz")).stderr).toContain("bad lease ID (xyz), expecting ID in Hex");
});

describe("the arguments", () => {
  const program = new Command("etcdctl").option("--hex <bool>", "").option("-w, --write-out <format>", "");
  program.command("get").argument("<key>").option("--prefix", "").option("--limit <n>", "");
  const lease = program.command("lease");
  lease.command("grant").argument("<ttl>");
  lease.command("list");
  const typed = (line: string): string => normalizeArguments(program, line.split(" ")).argv.join(" ");

  test("abbreviate commands, but not operands", () => {
    expect(typed("g lease")).toBe("get lease");
    expect(typed("lease gr 10")).toBe("lease grant 10");
    expect(typed("le li")).toBe("lease list");
    expect(typed("--write-out g get g")).toBe("--write-out g get g");
  });

  test("give boolean flags with or without a value", () => {
    expect(typed("get a --prefix=true")).toBe("get a --prefix");
    expect(typed("get a --prefix=false")).toBe("get a");
    expect(typed("--hex get a")).toBe("--hex=true get a");
    expect(typed("get a --hex=false -w=json")).toBe("get a --hex=false --write-out=json");
    expect(typed("get -- --prefix=true")).toBe("get -- --prefix=true");
  });
});

describe("completion", () => {
  test("the bash script completes commands, subcommands and flags", async () => {
    const { code, stdout: script } = await ctl("completion", "bash");
    expect(code).toBe(0);
    const completed = (...words: string[]): string[] => {
      const asked = `COMP_WORDS=(etcdctl ${words.map((word) => `'${word}'`).join(" ")}); COMP_CWORD=${words.length}`;
      const shell = spawnSync("bash", ["-c", `${script}\n${asked}\n_etcdctl\nprintf '%s\\n' "\${COMPREPLY[@]}"`]);
      return `${shell.stdout}`.trim().split("\n");
    };
    expect(completed("me")).toEqual(["member"]);
    expect(completed("member", "")).toEqual(expect.arrayContaining(["list", "add", "remove", "update", "promote"]));
    expect(completed("--endpoints", "x:1", "get", "--print")).toEqual(["--print-value-only"]);
    expect(completed("endpoint", "status", "--write")).toEqual(["--write-out"]);
  });

  test.each(["zsh", "fish", "powershell"])("the script for %s contains all commands", async (shell) => {
    const { code, stdout } = await ctl("completion", shell);
    expect(code).toBe(0);
    for (const verb of ["get", "member", "promote", "keep-alive", "datascale"]) expect(stdout).toContain(verb);
  });
});

test("endpoints come from SRV records; those without TLS only if that is allowed", async () => {
  const dns = {
    addressesOf: async () => [],
    resolveSrv: async (name: string) => {
      if (name !== "_etcd-client-blue._tcp.example.org") throw new Error(`no ${name}`);
      return [{ name: "a.example.org.", port: 2379 }];
    },
  };
  const flags = {
    endpoints: [],
    discoverySrv: "example.org",
    discoverySrvName: "blue",
    insecureDiscovery: "true",
  };
  expect(await endpointsFrom(flags, dns)).toEqual(["http://a.example.org:2379"]);
  await expect(endpointsFrom({ ...flags, insecureDiscovery: "false" }, dns)).rejects.toThrow(
    /lists endpoints without TLS/,
  );
  await expect(endpointsFrom({ ...flags, discoverySrvName: "" }, dns)).rejects.toThrow(/no endpoints from/);
});

test("an empty variable counts as absent, and false disables a boolean flag", async () => {
  vi.stubEnv("ETCDCTL_CACERT", "");
  vi.stubEnv("ETCDCTL_HEX", "false");
  const { code, stderr } = await ctl("get", "k", "--command-timeout=1ms", "--debug");
  vi.unstubAllEnvs();
  expect([code, stderr]).toEqual([1, expect.stringContaining("ETCDCTL_HEX=false\n")]);
});

describe.skipIf(whyNoStockEtcd !== undefined)(`on a stock etcd ${whyNoStockEtcd ?? ""}`, () => {
  const timeout = "--command-timeout=120s";
  const patient = (...args: string[]) => ctl(timeout, ...args);
  let cluster: Cluster;
  beforeAll(async () => {
    cluster = await startCluster({ target: stockEtcd, timeoutMs: 240_000 });
    endpoint = new URL(cluster.member("m1").endpoint).host;
  });
  afterAll(async () => {
    await cluster?.close();
  });

  test("a command uses the next endpoint if the first one accepts the connection but does not answer", async () => {
    const silent = createServer(() => {});
    await new Promise<void>((resolve) => silent.listen(0, "127.0.0.1", resolve));
    const { port } = silent.address() as AddressInfo;
    const sockets: Socket[] = [];
    silent.on("connection", (socket) => sockets.push(socket));
    try {
      const endpoints = `127.0.0.1:${port},${endpoint}`;
      expect(await printedBy(() => run(["--endpoints", endpoints, timeout, "get", "a"]))).toMatchObject({ code: 0 });
    } finally {
      for (const socket of sockets) socket.destroy();
      silent.close();
    }
  });

  test("put, get and del print the same as etcdctl", async () => {
    const said = async (...args: string[]) => (await patient(...args)).stdout;
    expect(await said("put", "a", "1")).toBe("OK\n");
    expect(await said("put", "a", "2", "--prev-kv")).toBe("OK\na\n1\n");
    expect(await said("put", "ab", "3")).toBe("OK\n");
    expect(await said("put", "b", "4")).toBe("OK\n");
    expect(await said("get", "a")).toBe("a\n2\n");
    expect(await said("get", "--prefix", "a")).toBe("a\n2\nab\n3\n");
    expect(await said("get", "ab", "--from-key", "--keys-only")).toBe("ab\n\nb\n\n");
    expect(await said("get", "a", "b", "--print-value-only", "--limit", "1")).toBe("2\n");
    expect(await said("get", "a", "--rev", "2")).toBe("a\n1\n");
    expect(await said("del", "--prefix", "a", "--prev-kv")).toBe("2\na\n2\nab\n3\n");
    expect(await said("get", "a")).toBe("");
  });

  test("lease keep-alive ends after one renewal, at an unknown lease and at a format that it lacks", async () => {
    const id = (await patient("lease", "grant", "600")).stdout.split(" ")[1] ?? "";
    const keepAlive = (...args: string[]) => patient("lease", "keep-alive", ...args);
    expect(await keepAlive(id, "--once")).toEqual({
      code: 0,
      stdout: `lease ${id} keepalived with TTL(600)\n`,
      stderr: "",
    });
    expect(await keepAlive("1", "--once")).toMatchObject({ code: 2, stderr: expect.stringContaining("not found") });
    expect(await keepAlive(id, "-w", "table")).toMatchObject({
      code: 4,
      stderr: expect.stringContaining("table not supported as output format"),
    });
    await patient("lease", "revoke", id);
  });

  test("a refusal of the server prints its text with exit code 1", async () => {
    expect(await patient("get", "a", "--rev", "9999")).toEqual({
      code: 1,
      stdout: "",
      stderr: "Error: etcdserver: mvcc: required revision is a future revision\n",
    });
  });

  test("member list and endpoint status print one line for each member", async () => {
    expect((await patient("member", "list")).stdout).toMatch(
      /^[0-9a-f]+, started, m1, http:\/\/\S+, http:\/\/\S+, false\n$/,
    );
    const [status] = (await patient("endpoint", "status")).stdout.split("\n");
    expect(status).toMatch(
      /^127\.0\.0\.1:\d+, [0-9a-f]+, 3\.\d+\.\d+, , \d+ kB, \d+ kB, \d+%, 0 B, true, false, \d+, \d+, \d+, , , false$/,
    );
    expect((await patient("endpoint", "health")).stdout).toMatch(
      / is healthy: successfully committed proposal: took = /,
    );
  });
});
