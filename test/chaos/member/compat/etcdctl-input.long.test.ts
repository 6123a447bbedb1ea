/*
 * Faultline's etcdctl never changes data by accident. Each command line runs with a stock etcdctl and with ours on the
 * same member: output, exit code and the keys afterwards are the same, or ours refuses the input and changes nothing.
 */
import { spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { afterAll, beforeAll, describe, expect, test } from "vitest";
import { builtProgram } from "../../../kit/build.ts";
import { callGateway } from "../../../kit/gateway.ts";
import { type RealCluster, startCluster, whyNoEtcdctl } from "../../../kit/real-members.ts";
import { waitUntil } from "../../../kit/wait-until.ts";

const whyNot = whyNoEtcdctl();
const suite = whyNot === undefined ? describe : describe.skip;

/** A line for bash. `KEY` stands for a prefix of its own, below which a = 1, b = 2 and "a b" = 3 exist. */
interface Typed {
  readonly line: string;
  readonly input?: string | Buffer;
  /** Ours refuses what the stock one accepts, for this reason. */
  readonly refused?: string;
}
const typed = (line: string, input?: string | Buffer): Typed => ({ line, ...(input === undefined ? {} : { input }) });
const refused = (reason: string, line: string, input?: string | Buffer): Typed => ({
  ...typed(line, input),
  refused: reason,
});
const change = (operation: string): string => `\n${operation}\n\n\n`;

const inputs: { readonly [kind: string]: readonly Typed[] } = {
  "a missing argument": [
    typed("put"),
    typed("get"),
    typed("del"),
    typed("compaction"),
    typed("lease grant"),
    typed("lease revoke"),
    typed("watch"),
    typed("lock"),
    typed("elect KEYe"),
    typed("user delete"),
    typed("role grant-permission r read"),
    typed("member remove"),
    typed("move-leader"),
    typed("txn", change("put")),
  ],
  "empty standard input": [
    typed("put KEYa"),
    typed("txn"),
    typed("txn", "\n\n\n"),
    typed("txn", "\nput KEYa x\n\n"),
    typed("txn", "\nput KEYa x"),
    refused("the second argument may be a file name", "put KEYa x y"),
    refused("a user without a password could not log in", "user add u --interactive=false"),
  ],
  "a value from standard input": [typed("put KEYa", "x"), typed("put KEYa", "x\r\n"), typed("put KEYa", "\0")],
  "CR LF": [
    typed("txn", 'value("KEYa") = "1"\r\n\r\nput KEYa x\r\n\r\nput KEYb x\r\n\r\n'),
    typed("txn", '  value("KEYa")  =  "1"  \n  \n  put KEYa x\n \n\n'),
  ],
  "bytes that are not UTF-8": [
    typed("put KEY$'\\xff\\xfe' x"),
    typed("put KEYa $'\\xfc'"),
    typed("put KEYa", Buffer.from([0xff, 10])),
    typed("txn", change('put KEYa "\\xff"')),
    refused("the file has another encoding", "txn", Buffer.from(change("put KEYa \xfc"), "latin1")),
  ],
  escapes: [
    typed("put KEYa 'x\\n'"),
    typed("put 'KEY\\x41' x"),
    typed("txn", change('put KEYa "\\u00fc\\101\\t\\""')),
    typed("txn", change('put KEYa "\\q"')),
    typed("txn", change('put KEYa "abc')),
    typed("txn", change("put KEYa x#y")),
    typed("txn", change('put KEYa ""')),
  ],
  "a space in a key": [
    typed("get KEYa b"),
    typed("del 'KEYa b'"),
    typed("txn", change('del "KEYa b"')),
    typed("txn", change('put KEYa "x y"')),
    refused("a word too many", "txn", change("put KEYa\\ b x")),
  ],
  "malformed comparisons and operations": [
    typed("txn", 'value("KEYa")="1"\n\nput KEYa x\n\nput KEYb x\n\n'),
    typed("txn", 'value(KEYa) = "1"\n\nput KEYa x\n\nput KEYb x\n\n'),
    typed("txn", 'version("KEYa") = "x"\n\nput KEYa x\n\nput KEYb x\n\n'),
    refused("text after the comparison", "txn", 'value("KEYa") = "1" x\n\nput KEYa x\n\n\n'),
    typed("txn", change("delete KEYa")),
    typed("txn", change("put KEYa x --lease=zz")),
  ],
};

suite(`etcdctl${whyNot === undefined ? "" : `: skipped, ${whyNot}`}`, () => {
  let cluster: RealCluster;
  let keys = 0;
  beforeAll(async () => {
    cluster = await startCluster(1);
    await cluster.ready();
  });
  afterAll(() => cluster.close());

  const environment = () => ({
    PATH: process.env["PATH"],
    ETCDCTL_ENDPOINTS: cluster.endpoints,
    ETCDCTL_COMMAND_TIMEOUT: "120s",
  });
  const programs = { stock: "etcdctl", ours: `"${process.execPath}" "${builtProgram}" etcdctl` };
  // Without --norc, bash reads the user's start-up files, because its input is a socket.
  const start = (program: keyof typeof programs, line: string) =>
    spawn("bash", ["--norc", "-c", `ctl() { ${programs[program]} "$@"; }; ctl ${line}`], {
      env: { ...environment(), ETCDCTL_API: "3" },
    });

  async function run(program: keyof typeof programs, line: string, input: string | Buffer = "") {
    const child = start(program, line);
    const output: Buffer[] = [];
    child.stdout.on("data", (piece: Buffer) => output.push(piece));
    child.stderr.resume();
    child.stdin.on("error", () => undefined);
    child.stdin.end(input);
    const exitCode = await new Promise<number | null>((resolve) => child.once("close", resolve));
    return { stdout: Buffer.concat(output).toString("latin1"), exitCode };
  }

  const filled = (text: string | Buffer, key: string): Buffer =>
    Buffer.from(Buffer.from(text).toString("latin1").replaceAll("KEY", key), "latin1");

  /** Runs the line below a new prefix. The result has the prefix `KEY` again. */
  async function outcome(program: keyof typeof programs, { line, input = "" }: Typed) {
    const key = `k${String(keys++).padStart(4, "0")}/`;
    const success = ["a", "b", "a b"].map((name, position) => ({
      request_put: { key: btoa(`${key}${name}`), value: btoa(`${position + 1}`) },
    }));
    await callGateway(cluster.endpoints, "kv/txn", { success });
    const { stdout, exitCode } = await run(program, filled(line, key).toString(), filled(input, key));
    const range = { key: btoa(key), range_end: btoa(key.replace("/", "0")) };
    const { kvs = [] } = await callGateway(cluster.endpoints, "kv/range", range);
    const after = kvs.map((pair) => [atob(pair.key).replace(key, "KEY"), atob(pair.value ?? "")]);
    return { stdout: stdout.replaceAll(key, "KEY"), exitCode, after };
  }

  test.each(Object.keys(inputs))("%s has the same effect as with a stock etcdctl, or none", async (kind) => {
    const unchanged = Object.entries({ KEYa: "1", "KEYa b": "3", KEYb: "2" });
    for (const each of inputs[kind] ?? []) {
      const [stock, ours] = await Promise.all([outcome("stock", each), outcome("ours", each)]);
      const what = { line: each.line, input: String(each.input ?? "") };
      if (each.refused !== undefined) {
        expect({ ...what, after: ours.after, failed: ours.exitCode !== 0 }).toEqual({
          ...what,
          after: unchanged,
          failed: true,
        });
      } else if (stock.exitCode === 0) expect({ ...what, ...ours }).toEqual({ ...what, ...stock });
      else {
        // The stock one prints its usage as well.
        const { stdout: _usage, ...rest } = stock;
        const { stdout, ...own } = ours;
        expect({ ...what, ...own, stdout }).toEqual({ ...what, ...rest, stdout: expect.any(String) });
      }
    }
  });

  test("del with two keys prints the range and waits, unless --range is given", async () => {
    const began = performance.now();
    const range = await outcome("ours", typed("del KEYa KEYb 2>&1"));
    expect(performance.now() - began).toBeGreaterThan(2_000);
    expect(range.stdout).toMatch(/^Warning: Keys between "KEYa" and "KEYb" will be deleted.*--range.*\n2\n$/);
    expect((await outcome("ours", typed("del KEYa KEYb --range 2>&1"))).stdout).toBe("2\n");
  });

  /** Types each part after the prompt for it. The input stays open. */
  async function converse(child: ReturnType<typeof start>, key: string): Promise<string> {
    let output = "";
    child.stdout.on("data", (piece: Buffer) => {
      output += piece.toString().replaceAll("\r", "");
    });
    for (const [prompt, lines] of [
      ["compares:\n", `value("${key}") = "1"\n\n`],
      ["success requests (get, put, del):\n", `put ${key} done\n\n`],
      ["failure requests (get, put, del):\n", "\n"],
    ] as const) {
      await waitUntil(
        () => output.includes(prompt),
        () => `no ${prompt} in ${output}`,
      );
      child.stdin.write(lines);
    }
    await waitUntil(
      () => output.includes("SUCCESS\n\nOK\n"),
      () => output,
    );
    return output;
  }

  test("txn -i prompts for each part and answers after the third, through a pipe that stays open", async () => {
    await run("stock", "put piped 1");
    const child = start("ours", "txn -i");
    const closed = new Promise((resolve) => child.once("close", resolve));
    await converse(child, "piped");
    expect(await closed).toBe(0);
    expect((await run("stock", "get piped")).stdout).toBe("piped\ndone\n");
  });

  test.skipIf(!existsSync("/usr/bin/script"))("txn -i does the same in a terminal", async () => {
    await run("stock", "put shown 1");
    const child = spawn("script", ["-qec", `${programs.ours} txn -i`, "/dev/null"], {
      env: { ...environment(), SHELL: "/bin/sh" },
    });
    await converse(child, "shown");
    child.kill();
    expect((await run("stock", "get shown")).stdout).toBe("shown\ndone\n");
  });

  test("a flag of a command may stand before the command", async () => {
    expect(await outcome("ours", typed("--consistency=s --limit 1 get --prefix KEY"))).toMatchObject({
      stdout: "KEYa\n1\n",
      exitCode: 0,
    });
  });

  test("watch reads its key from the variable, also for a line of standard input", async () => {
    await run("stock", "put sample 1");
    const watched = spawn(process.execPath, [builtProgram, "etcdctl", "watch", "-i"], {
      env: { ...environment(), ETCDCTL_WATCH_KEY: "sample" },
    });
    let output = "";
    watched.stdout.on("data", (piece: Buffer) => {
      output += piece.toString();
    });
    watched.stdin.write("watch --rev 1\n");
    await waitUntil(
      () => output.includes("PUT\nsample\n1\n"),
      () => output,
    );
    watched.kill();
  });
});
