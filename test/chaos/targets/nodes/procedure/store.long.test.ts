/*
 * Procedures on the server of a store file, where the drill has only the ports and the writes.
 */
import { spawn } from "node:child_process";
import { once } from "node:events";
import { connect, createServer } from "node:net";
import { text } from "node:stream/consumers";
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { freePorts } from "../../../../../chaos/cluster/link/free-ports.ts";
import { faultlineCommand } from "../../../../../chaos/cluster/programs.ts";
import type { RunResult } from "../../../../../scenarios/verdict/run-result.ts";
import { whyNoRedis } from "../../../../kit/redis.ts";
import { temporaryFolder } from "../../../../kit/temporary-folder.ts";

beforeEach(({ skip }) => skip(whyNoRedis() !== undefined, whyNoRedis()));

/** Like a load balancer, it accepts connections whatever its server does. It closes none that is only half closed. */
async function startProxy(port: number, serverPort: number): Promise<void> {
  const proxy = createServer({ allowHalfOpen: true }, (client) => {
    const server = connect(serverPort, "127.0.0.1");
    client.pipe(server, { end: false }).pipe(client);
    client.on("error", () => server.destroy());
    server.on("error", () => client.destroy());
  });
  await once(proxy.listen(port, "127.0.0.1"), "listening");
  onTestFinished(() => void proxy.close());
}

/** Pauses one Redis, whose `failoverMs` is 1,000. */
async function drillPause(seconds: number, route: "direct" | "proxy") {
  const [direct = 0, proxy = 0] = await freePorts(2);
  const nodes = [{ endpoint: `127.0.0.1:${{ direct, proxy }[route]}` }];
  const cwd = temporaryFolder({ "nodes.json": JSON.stringify({ store: "redis", nodes, "keep-quorum": true }) });
  const flags = ["--bind", "127.0.0.1", "--port", String(direct), "--save", ""];
  const redis = spawn("redis-server", flags, { cwd, stdio: "ignore" });
  onTestFinished(() => void redis.kill("SIGKILL"));
  await startProxy(proxy, direct);
  const script = `kill -STOP ${redis.pid}; sleep ${seconds}; kill -CONT ${redis.pid}`;
  const words = ["drill", "--target", "nodes:nodes.json", "--json", "--", "sh", "-c", script];
  const { command, args } = faultlineCommand(...words);
  const child = spawn(command, args, { cwd });
  onTestFinished(() => void child.kill("SIGKILL"));
  const [stdout, stderr, [code]] = await Promise.all([text(child.stdout), text(child.stderr), once(child, "exit")]);
  expect(stdout, stderr).not.toBe("");
  const { checks }: Pick<RunResult, "checks"> = JSON.parse(stdout);
  return { code, stderr, verdict: checks.find(({ name }) => name === "procedure")?.verdict };
}

test.for(["direct", "proxy"] as const)("one slow answer holds (%s)", async (route) => {
  const { code, stderr, verdict } = await drillPause(1, route);
  expect({ code, verdict }, stderr).toEqual({ code: 0, verdict: "holds" });
});

test("a pause that the port shows takes the quorum", async () => {
  const { code, stderr, verdict } = await drillPause(6, "direct");
  expect({ code, verdict }, stderr).toEqual({ code: 1, verdict: "violated" });
  expect(stderr).toContain("the cluster had no quorum");
});

test("a long pause that a proxy hides is unknown", async () => {
  const { code, stderr, verdict } = await drillPause(15, "proxy");
  expect({ code, verdict }, stderr).toEqual({ code: 1, verdict: "unknown" });
  expect(stderr).toContain("longer than the 10.0 s that a failover explains");
});
