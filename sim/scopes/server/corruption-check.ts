/*
 * Checks the settings that make members compare their hashes. It flips a stored bit of one member, which the cluster
 * must then find. This is the last thing that a run does, because no rule allows the replies of that member.
 */
import { assert, textOfBytes } from "../../../core/index.ts";
import type { MemberHost } from "../cluster/machine/member-host.ts";
import {
  accomplish,
  awaitAgreement,
  type EndedRun,
  isShortInterval,
  lastPut,
  recoveryMs,
  runningOf,
} from "./ended-run.ts";
import { fail } from "./rules/failure.ts";

export function checkCorruptionIsFound(run: EndedRun): void {
  const { cluster, log, seed } = run;
  const hosts = runningOf(run);
  const host = hosts[seed % hosts.length];
  // A verdict needs the hashes of other members, and may need those of all.
  if (host === undefined || hosts.length < 2 || hosts.length < log.lastState.cluster.members.length) return;
  const { config } = host;
  const compactsItself = config.autoCompactionPeriodMs + config.autoCompactionRevisions > 0;
  const settings = [
    ...(["corruptCheckMs", "compactHashCheckMs"] as const).filter((field) => isShortInterval(config[field])),
    // This check happens only once, and ignores members whose history is compacted differently at that moment.
    ...(config.initialCorruptCheck && !compactsItself ? (["initialCorruptCheck"] as const) : []),
  ];
  const setting = settings[Math.floor(seed / 6) % Math.max(1, settings.length)];
  if (setting === undefined) return;
  accomplish(run, () => lastPut);
  awaitAgreement(run);
  const { revision, compactRevision } = log.lastState.kv;
  if (setting === "compactHashCheckMs" && compactRevision === revision) return;

  flipLastPut(host);
  cluster.invariants.dataChanged(host.slot);
  log.allowedAlarm = "corrupt";
  if (setting === "initialCorruptCheck") {
    cluster.inconsistent = host;
    host.kill({ powerLoss: false }, "killed");
    host.start();
  }
  const installed = snapshotsOf(hosts);
  // The alarm or an automatic compaction may come first, and this one is then refused.
  if (setting === "compactHashCheckMs")
    accomplish(
      run,
      () => ({ op: "compact", revision }),
      ({ isDecided }) => isDecided,
    );
  const isFound = (): boolean => (setting === "initialCorruptCheck" ? !host.isUp : log.lastState.alarms.length > 0);
  cluster.runUntil(isFound, recoveryMs);
  // A snapshot repairs the bit, or copies it to another member.
  if (snapshotsOf(hosts) > installed) return;
  if (!isFound()) fail(host.name, "corruption-missed", `${setting} does not find its flipped bit in ${recoveryMs} ms`);
  // Two members have no majority, so their alarm names none.
  const expected = hosts.length > 2 ? host.slot + 1 : 0;
  for (const { id } of log.lastState.alarms)
    if (id !== expected) fail(host.name, "corruption-missed", `the alarm for its flipped bit names member ${id}`);
}

const snapshotsOf = (hosts: readonly MemberHost[]): number =>
  hosts.flatMap(({ member }) => [...(member?.counts.snapshotsReceived.values() ?? [])]).reduce((a, b) => a + b, 0);

/** The stored entry ends with its value. It is committed at once, because a restart would otherwise write it again. */
function flipLastPut({ disk: { backend } }: MemberHost): void {
  let newest: { readonly key: Uint8Array; readonly value: Uint8Array } | undefined;
  backend.scan("key", { from: new Uint8Array(1), to: undefined }, (key, value) => {
    const text = textOfBytes(value);
    if (text.includes(lastPut.key) && text.endsWith(lastPut.value)) newest = { key, value };
    return true;
  });
  assert(newest !== undefined, "a member stores the put that it has applied");
  const last = newest.value.length - 1;
  backend.put(
    "key",
    newest.key,
    newest.value.map((byte, at) => (at === last ? byte ^ 1 : byte)),
  );
  backend.commit();
}
