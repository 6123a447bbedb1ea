/*
 * The faults of the links between members. Only datagrams are repeated and reordered.
 */

import { resultOfBreak, withoutBreak } from "../../reports/host/connections/break-result.ts";
import type { WaitingBreak } from "../../reports/host/connections/breaks.ts";
import type { FaultOf, LinkParameters } from "../../scenarios/plan/faults/faults.ts";
import { anyClient, fitsEnd } from "../../scenarios/plan/faults/messages.ts";
import type { FaultResult } from "../../scenarios/run/faults/fault-effect.ts";
import type { Blockage, ConnectionEnds, Link, LinkSettings } from "../machine/net/network.ts";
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
  readonly #members: readonly GuestNode[];
  /** The faults `dropReply`, each with the link of its reply. */
  readonly #lostReplies = new Map<WaitingBreak<ConnectionEnds>, Link>();
  readonly #waitEnds: (() => void)[] = [];
  readonly #all: readonly { readonly from: GuestNode; readonly to: GuestNode; readonly link: Link }[];

  constructor(stage: Stage, members: readonly GuestNode[]) {
    this.#stage = stage;
    this.#members = members;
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
    for (const { from, to, link } of this.#all.filter((it) => selection(it.from.name, it.to.name))) {
      if (fault === "delayRequest") link.delayRequest(clientPort);
      else
        this.#arm(link, {
          at: { point: "reply" },
          fits: (it) => it.server === from.machine.ip && it.client === to.machine.ip && it.clientPort === clientPort,
          onBreak() {
            link.stoppedPackets += 1;
          },
        });
    }
  }

  /** @param spares whether the connections between the clients and that node must work now */
  breakConnection(
    fault: FaultOf<"breakConnection">,
    spares: (node: string) => boolean,
    report: (result: FaultResult) => void,
  ): void {
    const namesOf = ({ client, server }: ConnectionEnds) => ({ from: this.#nameAt(client), to: this.#nameAt(server) });
    const waiting: WaitingBreak<ConnectionEnds> = {
      at: fault,
      fits(ends) {
        const { from, to } = namesOf(ends);
        return fitsEnd(fault.from, from) && fitsEnd(fault.to, to) && !(from === anyClient && spares(to));
      },
      onBreak: (hit, ends) => report(resultOfBreak(fault, hit, namesOf(ends))),
    };
    const { breaks } = this.#stage.network;
    breaks.arm(waiting);
    this.#waitEnds.push(() => void (breaks.end(waiting) && report(withoutBreak)));
  }

  /** Ends the faults `breakConnection` that have met no message. */
  endWaits(): void {
    for (const end of this.#waitEnds.splice(0)) end();
  }

  /** The healing of the link ends the wait. */
  #arm(link: Link, waiting: WaitingBreak<ConnectionEnds>): void {
    this.#stage.network.breaks.arm(waiting);
    this.#lostReplies.set(waiting, link);
  }

  #nameAt(ip: number): string {
    return this.#members.find(({ machine }) => machine.ip === ip)?.name ?? anyClient;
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
    const links = this.#select(selection);
    for (const link of links) link.heal();
    for (const [waiting, link] of this.#lostReplies) if (links.includes(link)) this.#stage.network.breaks.end(waiting);
  }

  #select(selection: Selection): readonly Link[] {
    return this.#all.filter(({ from, to }) => selection(from.name, to.name)).map(({ link }) => link);
  }
}
