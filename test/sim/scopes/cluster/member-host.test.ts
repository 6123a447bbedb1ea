/*
 * A simulated machine with a member whose outputs the test determines.
 */
import { expect, test } from "vitest";
import { defaultMemberConfig } from "../../../../core/config.ts";
import { clusterIdOf, memberIdOf, requestIdOf } from "../../../../core/ids.ts";
import type { Output } from "../../../../core/output.ts";
import { SimRandom } from "../../../../sim/machine/random.ts";
import { Schedule } from "../../../../sim/machine/schedule.ts";
import type { HostWorld, SimMember } from "../../../../sim/scopes/cluster/machine/host-world.ts";
import { MemberHost } from "../../../../sim/scopes/cluster/machine/member-host.ts";

const pass: Output = { type: "streamEnded", streamId: 1 as never, refusal: undefined };

/** A machine whose member answers every tick with these outputs; the world does `onStreamEnd` when it is told of one. */
function machine(outputs: readonly Output[], onStreamEnd: (host: MemberHost) => void): MemberHost {
  const nothing = (): void => {};
  const world: HostWorld<MemberHost> = {
    schedule: new Schedule(),
    timeUs: 0,
    send: nothing,
    replied: nothing,
    streamReplied: nothing,
    streamEnded: onStreamEnd,
    passwordGiven: nothing,
    roleChanged: nothing,
    alarmsChanged: nothing,
    compactedByItself: nothing,
    stepped: nothing,
    processStarted: nothing,
    processEnded: nothing,
    removedItself: nothing,
    memberFailed: (_host, rule, reason) => {
      throw new Error(`${rule}: ${reason}`);
    },
  };
  const member = { stepAll: () => outputs } as unknown as SimMember;
  const host = new MemberHost({
    slot: 0,
    name: "n1",
    memberId: memberIdOf(1n),
    clusterId: clusterIdOf(1n),
    members: [{ memberId: memberIdOf(1n), name: "n1", peerUrls: [], clientUrls: [], isLearner: false }],
    config: defaultMemberConfig,
    clockOffsetMs: 0,
    clockDriftPpm: 0,
    syncMs: { min: 1, max: 1 },
    seed: 1,
    random: new SimRandom(1),
    startMember: () => ({ ok: true, member, outputs: [] }),
    world,
  });
  host.start();
  return host;
}

const clientGone = { type: "clientGone", nowMs: 0, requestId: requestIdOf(1) } as const;

test("a member gets no input while the outputs of its last step are being carried out", () => {
  const eager = machine([pass, pass], (host) => host.step(clientGone));
  expect(() => eager.step(clientGone)).toThrow("no input comes between the outputs of a step");
  let told = 0;
  const patient = machine([pass, pass], () => (told += 1));
  patient.step(clientGone);
  patient.step(clientGone);
  expect(told).toBe(4);
});

test("a new process does not carry out the remaining outputs of the previous one", () => {
  let told = 0;
  const outputs: readonly Output[] = [pass, { type: "staleIncarnation", incarnation: 7 } as Output, pass];
  const host = machine(outputs, () => (told += 1));
  host.step(clientGone);
  expect(host.processNumber).toBe(2);
  expect(told).toBe(1);
});
