/*
 * Drills of Debian's etcd on three emulated machines, with real systemd, ssh, sudo, nft and tc.
 */
import { beforeAll, describe, expect, onTestFinished, test } from "vitest";
import { at } from "../../../../../scenarios/plan/faults/timeline.ts";
import { waitUntil } from "../../../../kit/wait-until.ts";
import { begin, lab, labMsMax, machines, on, useLab, whyNoLab } from "./lab.ts";
import { drill, endpoints, etcdctl, runsIn, untilHealthy } from "./operator.ts";
import { failedChecksOf, faultsOf, nodes, remember, restore, timing } from "./staging.ts";

const data = "/var/lib/etcd/default";
const staging = {
  nodes,
  ...timing,
  systemd: "etcd",
  "data-dir": data,
  // These would close the input on which the scripts travel.
  "ssh-options": ["-nT", "-o", "StdinNull=yes"],
  allow: ["lostDisk", "powerLoss", "clockAhead", "clockBack"],
  "keep-quorum": false,
};
const hourMs = 3_600_000;
/** A repair at this time comes after the end of its test. */
const never = at(labMsMax).healAll();

async function expectRightClock(machine: number): Promise<void> {
  const askedMs = Date.now();
  const nodeMs = Number(await on(machine, "date +%s%3N"));
  // A machine reads its clock at its boot, in whole seconds.
  expect(nodeMs).toBeGreaterThan(askedMs - 5_000);
  expect(nodeMs).toBeLessThan(Date.now() + 5_000);
}

/** Changes a machine until the end of the test. */
async function change(machine: number, script: string, undo: string): Promise<void> {
  await on(machine, script);
  onTestFinished(async () => void (await on(machine, undo)));
}

const whyNot = whyNoLab();

describe.skipIf(whyNot)(whyNot ?? "emulated hosts", { timeout: labMsMax }, () => {
  useLab();

  describe("Debian's etcd", () => {
    beforeAll(() => lab("set-up", "etcd"), labMsMax);

    describe("bad input ends before the first fault", () => {
      async function refusalOf(changes: readonly object[] = []): Promise<string> {
        const faults = [at(0).kill("n1"), at(1).isolate("n1"), at(2).slowLinks("n1", { delayMs: 9 }), ...restore];
        const running = drill(
          { ...staging, nodes: nodes.map((node, position) => ({ ...node, ...changes[position] })) },
          faults,
        );
        const { code, stderr } = await running.ended;
        expect([code, running.read("history.jsonl")], stderr).toEqual([3, ""]);
        return stderr;
      }

      test("a login or sudo with a password, and a unit that does not exist", async () => {
        const refusal = await refusalOf([{ ssh: "stranger@10.0.0.1" }, { ssh: "guest@10.0.0.2" }, { systemd: "ectd" }]);
        expect(refusal).toMatch(/n1 .*without a password.*\n.*n2 .*NOPASSWD.*\n.*n3 .*no unit ectd; correct systemd/);
      });

      test("another server's unit, a wrong directory, and the operator's queue", async () => {
        await change(3, "tc qdisc add dev eth0 root handle 1: pfifo", "tc qdisc del dev eth0 root handle 1:");
        const refusal = await refusalOf([{ systemd: "dbus" }, { "data-dir": "/it's $(echo run)" }]);
        expect(refusal).toMatch(
          /n1 .*no process of the unit dbus.*\n.*n2 .*\$\(echo run\) is no directory.*\n.*n3 .*queue of yours/,
        );
      });

      test("a missing nft or tc, and too little space", async () => {
        await Promise.all([
          change(1, "mv /usr/sbin/nft /root", "mv /root/nft /usr/sbin"),
          change(2, "mv /usr/sbin/tc /root", "mv /root/tc /usr/sbin"),
          change(3, "fallocate -l $(($(df -m --output=avail / | tail -n 1) - 100))M /filler", "rm /filler"),
        ]);
        expect(await refusalOf()).toMatch(/n1 .*install nftables.*\n.*n2 .*install iproute2.*\n.*n3 .*free some space/);
      });

      test("a unit that would stay down with the server", async () => {
        await change(1, "systemd-run --unit=app -p BindsTo=etcd.service sleep infinity", "systemctl stop app");
        expect(await refusalOf()).toMatch(/n1 .*app.service is bound to etcd.*write a command start/);
      });

      test("a wrong peer port, and a login at another machine", async () => {
        const refusal = await refusalOf([{ "peer-ports": [2390] }, { ssh: "admin@10.0.0.3" }]);
        expect(refusal).toMatch(/n1 .*correct peer-ports\n.*n2 .*does not have the address 10.0.0.2/);
      });

      test("an unhealthy cluster", async () => {
        onTestFinished(untilHealthy);
        await change(2, "systemctl kill --signal=STOP etcd", "systemctl kill --signal=CONT etcd");
        expect(await refusalOf()).toMatch(/n2 .*repair the cluster/);
      });
    });

    test("each other fault takes effect, and leaves nothing", async () => {
      const expectUnchanged = await remember("");
      const bootOf = () => on(2, "cat /proc/sys/kernel/random/boot_id");
      const boot = await bootOf();
      const lossy = { minDelayMs: 10, maxDelayMs: 30, lossPpm: 20_000, duplicatePpm: 0, reorderPpm: 0 };
      const faults = [
        ...[
          at(1_000).terminate("leader"),
          at(2_000).restart("leader"),
          at(3_000).pause("leader"),
          at(4_000).resume("leader"),
        ],
        ...[
          at(5_000).slowLinks("n1", { delayMs: 100 }),
          at(6_000).healNetwork(),
          at(7_000).links(lossy),
          at(8_000).healNetwork(),
        ],
        ...[
          at(9_000).powerLoss("n2"),
          at(10_000).restart("n2"),
          at(11_000).clockJump("n1", hourMs),
          at(12_000).clockJump("n2", -hourMs),
        ],
      ];
      const [run] = runsIn(await drill({ ...staging, "keep-quorum": true, "command-timeout": 300 }, faults).ended);
      expect(faultsOf(run)).toEqual([
        "terminate",
        "pause",
        "slowLinks",
        "linkLaw",
        "powerLoss",
        "clockJump",
        "clockJump",
      ]);
      expect(failedChecksOf(run)).toEqual([]);
      expect(await bootOf()).not.toBe(boot);
      await Promise.all([expectRightClock(1), expectRightClock(2), expectUnchanged()]);
    });

    describe("the cluster heals after the drill and its guard are killed", () => {
      /** @param reach starts a drill, and returns it at the moment for the kill */
      async function expectHealing(reach: () => Promise<ReturnType<typeof drill>>): Promise<void> {
        const expectUnchanged = await remember("operator/");
        await (await reach()).vanish();
        const repaired =
          "while [ -e /run/faultline-drill-etcd ] || systemctl is-active 'faultline-drill*'; do sleep 3; done";
        await untilHealthy();
        await Promise.all(machines.map((machine) => on(machine, `timeout 240 sh -c "${repaired}"`)));
        await untilHealthy();
        // After a new election, the lease of the killed drill has its full time again.
        await waitUntil(async () => (await etcdctl(endpoints.join(), "lease", "list")).includes("found 0"), "no lock");
        await expectUnchanged();
      }

      test("during a clock jump, a delay, a partition, a pause, a stop and a kill; a second drill is refused", async () => {
        await change(2, "systemd-run --unit=app -p Requires=etcd.service sleep infinity", "systemctl stop app");
        await expectHealing(async () => {
          const ofN1 = [
            at(100).clockJump("n1", -hourMs),
            at(200).slowLinks("n1", { delayMs: 50 }),
            at(300).isolate("n1"),
          ];
          const running = drill(staging, [
            ...ofN1,
            at(400).pause("n1"),
            at(500).terminate("n2"),
            at(600).kill("n3"),
            never,
          ]);
          await running.untilWritten("history.jsonl", '"fault":"kill"');
          expect(await on(1, "nft list tables; tc qdisc show; ps -o state= -C etcd")).toMatch(
            /faultline.*netem.*\nT\n/s,
          );
          for (const machine of [2, 3]) expect(await on(machine, "systemctl show -P MainPID etcd")).toBe("0\n");
          expect((await drill(staging, [at(0).kill("n1")]).ended).stderr).toContain("another drill is using");
          return running;
        });
        await expectRightClock(1);
        expect(await on(2, "systemctl show -P SubState app")).toBe("running\n");
      });

      test("during a copy", () =>
        expectHealing(async () => {
          const slowCopy = "#!/bin/sh\n/bin/cp $@; touch /run/copying; sleep 45";
          await change(
            3,
            `echo '${slowCopy}' | install /dev/stdin /usr/local/bin/cp`,
            "rm /usr/local/bin/cp /run/copying",
          );
          const running = drill(staging, [...restore, never]);
          expect(
            await on(3, "timeout 240 sh -c 'until [ -e /run/copying ]; do sleep 1; done'; ps -o state= -C etcd"),
          ).toBe("T\n");
          return running;
        }));

      test("after the swap of a restore", () =>
        expectHealing(async () => {
          const running = drill(staging, [...restore, never]);
          await running.untilWritten("history.jsonl", '"fault":"restoreDisk"');
          expect(await on(3, `ls ${data}`)).toContain("member.before-");
          return running;
        }));

      test("after etcd's panic on its old data", () =>
        expectHealing(async () => {
          // The kill of a leader would bring a new one, which does not know the longer log.
          const running = drill(staging, [
            at(500).copyDisk("follower", "old"),
            ...restore.slice(1),
            at(5_000).restart("all"),
            never,
          ]);
          await running.untilWritten(".log", "is out of range");
          return running;
        }));

      test("during a reboot", () =>
        expectHealing(async () => {
          const readBoot = "cat /proc/sys/kernel/random/boot_id";
          const boot = await on(3, readBoot);
          const running = drill(staging, [at(500).powerLoss("n3"), never]);
          await running.untilWritten("history.jsonl", "rebooted without a sync");
          // A slow machine can miss an answer before it goes down, which the drill takes for the effect.
          // A login that begins while it is down either fails, or waits until it has booted.
          await waitUntil(async () => (await begin(["ssh", "3", readBoot]).ended).stdout !== boot, "the reboot of n3");
          return running;
        }));
    });
  });
});
