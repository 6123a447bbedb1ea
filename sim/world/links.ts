/*
 * The faults of the links between members. Only datagrams are repeated and reordered.
 */
import type { FaultOf, LinkParameters } from "../../scenarios/plan/faults/faults.ts";
import type { Blockage, Link, LinkSettings } from "../machine/net/network.ts";
import { nsPerMs, nsPerUs } from "../machine/timeline.ts";
import type { GuestNode } from "./node.ts";
import type { Stage } from "./stage.ts";

/** A plan has whole milliseconds, and even the fastest link takes some time. */
export const settingsOf = ({
  minDelayMs,
  maxDelayMs,
  lossPpm,
  duplicatePpm,
  reorderPpm,
}: LinkParameters): LinkSettings => ({
  minDelayNs: minDelayMs * nsPerMs + 50 * nsPerUs,
  maxDelayNs: maxDelayMs * nsPerMs + 300 * nsPerUs,
  lossPpm,
  duplicatePpm,
  reorderPpm,
  bytesPerSecond: 0,
});

type Selection = (from: string, to: string) => boolean;
export const everyLink: Selection = () => true;
export const linksOf =
  (names: readonly string[]): Selection =>
  (from, to) =>
    names.includes(from) || names.includes(to);

export class Links {
  readonly #stage: Stage;
  readonly #all: readonly { readonly from: GuestNode; readonly to: GuestNode; readonly link: Link }[];

  constructor(stage: Stage, members: readonly GuestNode[]) {
    this.#stage = stage;
    this.#all = members.flatMap((from) =>
      members
        .filter((to) => to !== from)
        .map((to) => ({ from, to, link: stage.network.link({ from: from.machine.ip, to: to.machine.ip }) })),
    );
    this.set(everyLink, settingsOf(stage.plan.link));
  }

  get stoppedPackets(): number {
    return this.#all.reduce((sum, { link }) => sum + link.stoppedPackets, 0);
  }

  block(selection: Selection, how: Blockage = "cut"): void {
    for (const link of this.#select(selection)) link.block(how);
  }

  lag(selection: Selection, percent: number): void {
    for (const link of this.#select(selection)) link.lag(percent);
  }

  hit(selection: Selection, { fault, clientPort }: FaultOf<"dropReply" | "delayRequest">): void {
    for (const link of this.#select(selection)) link[fault](clientPort);
  }

  set(selection: Selection, settings: Partial<LinkSettings>): void {
    for (const link of this.#select(selection)) link.settings = { ...link.settings, ...settings };
  }

  /** Adds a time to the planned delay. */
  delay(selection: Selection, delayMs: number): void {
    const { minDelayNs, maxDelayNs } = settingsOf(this.#stage.plan.link);
    this.set(selection, { minDelayNs: minDelayNs + delayMs * nsPerMs, maxDelayNs: maxDelayNs + delayMs * nsPerMs });
  }

  /** Packets that are on their way keep their delay, unless a limited rate has left a long backlog. */
  heal(selection: Selection): void {
    this.set(selection, { ...settingsOf(this.#stage.plan.link), lossPpm: 0, duplicatePpm: 0, reorderPpm: 0 });
    for (const link of this.#select(selection)) link.heal();
  }

  #select(selection: Selection): readonly Link[] {
    return this.#all.filter(({ from, to }) => selection(from.name, to.name)).map(({ link }) => link);
  }
}
