/*
 * The cluster on three emulated machines: its nodes, the faults that several tests plan, and what must hold afterwards.
 */
import { expect } from "vitest";
import { parse } from "yaml";
import { at } from "../../../../../scenarios/plan/faults/timeline.ts";
import { manualPage } from "../../../../kit/readme-commands.ts";
import { hostStates, machines } from "./lab.ts";
import { endpoints, etcdctl, keysOf, type PrintedRun } from "./operator.ts";

export const nodes = machines.map((machine) => ({ endpoint: `10.0.0.${machine}:2379`, ssh: `root@10.0.0.${machine}` }));
export const timing = { "election-timeout": 3_000 };
export const restore = [at(500).copyDisk("n3", "old"), at(4_000).restoreDisk("old")];
export const killAndPause = [
  at(1_000).kill("leader"),
  at(3_000).restart("leader"),
  at(5_000).pause("follower"),
  at(7_000).resume("all"),
];

export const faultsOf = (run: PrintedRun | undefined) => run?.impacts?.map(({ fault }) => fault);

/** Debian's etcd has the known bug `watch-progress-early`, which needs no fault. */
export function failedChecksOf(run: PrintedRun | undefined, isStock = true) {
  const isKnown = isStock && run?.causes?.some(({ cause }) => cause === "watch: watch-progress-early");
  return run?.checks.filter(({ name, verdict }) => verdict !== "holds" && !(isKnown && name === "watch"));
}

/** Writes a key of the operator. Returns a function that expects all such keys, and the hosts, to be as they are now. */
export async function remember(prefix: string, flags: readonly string[] = []): Promise<() => Promise<void>> {
  await etcdctl(endpoints.join(), ...flags, "put", "operator/key", "value");
  const read = () => Promise.all([hostStates(), keysOf(prefix, flags)]);
  const before = await read();
  expect(before[0][0]).toMatch(/table inet operator.*clsact/s);
  return async () => expect(await read()).toEqual(before);
}

/** Returns the nodes file in the manual that has this text. */
export function recipeWith(text: string): { readonly nodes: readonly object[] } {
  const page = manualPage("nodes-files.md") + manualPage("your-nodes.md", "Units, containers and static pods");
  const block = page.match(/(?<=```yaml\n)[^`]*/g)?.find((it) => it.includes(text)) ?? expect.fail(`no ${text}`);
  return parse(block.replaceAll("127.0.0.1", "10.0.0.1"));
}
