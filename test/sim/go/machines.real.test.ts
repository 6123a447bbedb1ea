/*
 * What the program in `probe/` finds on two machines: names, addresses, ids, signals, and calls that the host lacks.
 */
import { join } from "node:path";
import { beforeAll, describe, expect, test } from "vitest";
import type { Hazard } from "../../../scenarios/plan/hazards.ts";
import type { BuiltPackage } from "../../../sim/go/compile/build-package.ts";
import { loneMachine } from "../../../sim/go/wasm/program.ts";
import { Clock } from "../../../sim/machine/clock.ts";
import type { Machine } from "../../../sim/machine/machine.ts";
import { describeMissing } from "../../../sim/machine/missing-call.ts";
import { Network } from "../../../sim/machine/net/network.ts";
import { sigterm } from "../../../sim/machine/process.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { buildMsMax, whyNoGo } from "./go.ts";
import { compiled, LoneGuest } from "./lone-guest.ts";

function twoMachines(sharesLoopback = false, hazards: readonly Hazard[] = []): readonly [Machine, Machine] {
  const [lone, random] = [loneMachine(0), new SimRandom(1)];
  const { timeline } = lone;
  const settings = { minDelayNs: 50_000, maxDelayNs: 300_000, lossPpm: 0, bytesPerSecond: 0 };
  const network = new Network({ timeline, random, settings, sharesLoopback, hazards });
  const machineOf = (number: number): Machine => {
    const [name, ip, clock] = [`n${number}`, 0x0a00_0000 + number, new Clock(timeline)];
    network.addHost(name, ip);
    clock.skew(random.fork(name), ip);
    return { ...lone, name, ip, clock, network };
  };
  return [machineOf(1), machineOf(2)];
}

const noGo = whyNoGo();

describe.skipIf(noGo)(`with Go${noGo ? ` (${noGo})` : ""}`, () => {
  let built: BuiltPackage;
  const start = (topic: string, machine = twoMachines()[0]) => new LoneGuest(built, machine, [topic, "/"]);

  beforeAll(async () => {
    built = await compiled(join(import.meta.dirname, "probe"));
  }, buildMsMax);

  test("after a silent power loss, only a connection with keep-alive learns of its end", () => {
    const [first, { network, ip, timeline }] = twoMachines(false, ["silentPowerLoss"]);
    const listener = network.listen(ip, { ip: 0, port: 80 });
    const guest = start("reads with and without keep-alive", first);
    guest.run("connected:");
    network.setPower(ip, false);
    if (typeof listener !== "number") listener.close(true);
    timeline.later(60_000, () => network.setPower(ip, true));
    guest.run("default: true false");
    expect(Math.round(timeline.nowMs / 1_000)).toBe(60);
    expect(guest.run().at(-1)).toBe("off: false true");
  });

  test("behind a cut, Go's default keep-alive gives up after 150 seconds", () => {
    const [first, { network, ip, timeline }] = twoMachines();
    network.listen(ip, { ip: 0, port: 80 });
    const guest = start("reads with and without keep-alive", first);
    guest.run("connected:");
    network.link({ from: first.ip, to: ip }).block("cut");
    guest.run("default: false false");
    expect(Math.round(timeline.nowMs / 1_000)).toBe(150);
  });

  test("a listener accepts at the addresses that it has bound", () => {
    expect(start("wildcards").run()).toEqual([
      "tcp :0 at 127.9.8.7: [127.0.0.1:P 127.9.8.7:P 127.0.0.1:P]",
      "tcp :0 at [::1]: [[::1]:P [::1]:P [::1]:P]",
      "tcp :0 at n1: [10.0.0.1:P 10.0.0.1:P 10.0.0.1:P]",
      "tcp [::]:0 at n1: [10.0.0.1:P 10.0.0.1:P 10.0.0.1:P]",
      "tcp4 0.0.0.0:0 at n1: [10.0.0.1:P 10.0.0.1:P 10.0.0.1:P]",
      "tcp4 0.0.0.0:0 at [::1]: [dial tcp [::1]:P: connect: connection refused] true",
      "tcp 127.0.0.1:0 at n1: [dial tcp 10.0.0.1:P: connect: connection refused] true",
      "tcp n1:0 at localhost: [dial tcp 127.0.0.1:P: connect: connection refused] true",
      "beside a wildcard: listen tcp 127.0.0.1:80: bind: address already in use",
      "beside a wildcard: <nil>",
      "beside a wildcard: listen tcp 10.0.0.2:81: bind: cannot assign requested address",
    ]);
  });

  test("machines reach each other by name with TCP and UDP, and no other name exists", () => {
    const [first, second] = twoMachines();
    const server = start("server", second);
    expect(start("client", first).run()).toEqual([
      "echoes: stream datagram [n2]",
      "unknown name: dial tcp: lookup n3.invalid: no such host true",
    ]);
    expect(server.lines).toEqual(["from: [10.0.0.1:P]"]);
    server.process.kill(true);
  });

  test("instances that start together differ in their time, their id and their free port", () => {
    const guests = twoMachines(true).map((machine) => start("identity", machine));
    const lines = guests.flatMap((guest) => guest.run());
    expect(new Set(lines).size).toBe(8);
    expect(lines.at(-1)).toBe("host: n2 [10.0.0.2] [127.0.0.1/8 10.0.0.2/16]");
  });

  test("a program that waits only for SIGTERM runs its handler", () => {
    const guest = start("waits for SIGTERM");
    expect(guest.run()).toEqual([]);
    guest.process.signal(sigterm);
    expect([guest.run(), guest.exitCode]).toEqual([["shuts down: terminated"], 0]);
  });

  test.for([
    ["needs exec", "execve of tar (for os/exec.(*Cmd).Run)"],
    ["needs a system call", "the system call 298 (for syscall.Syscall)"],
    ["needs multicast", "multicast (for net.ListenMulticastUDP)"],
    ["needs dup", "dup (for net.(*TCPListener).File)"],
  ])("a program that %s ends with the call and its place", ([topic = "", call]) => {
    const guest = start(topic);
    expect([guest.run(), guest.exitCode]).toEqual([[], undefined]);
    const text = guest.missing && describeMissing("n1", guest.missing);
    expect(text?.replace(/ main\.init\S+ \(machines\.go:\d+\), called by main\.main .*/, " PLACE")).toBe(
      `n1 needs ${call}, which the simulator lacks, in PLACE`,
    );
  });
});
