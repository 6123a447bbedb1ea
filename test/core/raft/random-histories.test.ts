/*
 * The first member of a cluster gets back its disk from the time when it was the only member. It leads alone, writes,
 * adds learners and compacts its log. Then it is connected to its cluster again, with or without a restart. The other
 * members must continue undisturbed. The first member must stop, or recover and hold the same entries as they do.
 * The raft scope does not cover this: it changes no members beside a restored sole voter.
 */
import * as fc from "fast-check";
import { expect } from "vitest";
import { utf8Decode, utf8Encode } from "../../../core/bytes/bytes.ts";
import { indexOf, memberIdOf } from "../../../core/ids.ts";
import type { Entry } from "../../../core/raft/message.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { forAll } from "../../kit/for-all.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { Cluster, configurationData, type Disk, type Node } from "./cluster.ts";

const idsOf = (numbers: readonly number[]) => numbers.map((id) => memberIdOf(BigInt(id)));

forAll([fc.nat(1_000_000_000)], { numRuns: repetitions({ short: 50, full: 200 }) })(
  "a first member with a diverged history stops or recovers, and does not disturb its cluster",
  (seed) => {
    const diverged = new DivergedCluster(seed);
    const copy = diverged.createAndGrow();
    diverged.leadAlone(copy);
    diverged.reconnect();
    diverged.verify();
  },
);

class DivergedCluster {
  private readonly random: SimRandom;
  private readonly cluster: Cluster;
  private readonly first: Node;
  /** Members 2 and 3, which continue the cluster. */
  private readonly others: readonly Node[];
  private readonly hasLearner: boolean;
  private isAlone = false;
  /** Entries that the first member applied as the only voter after its disk was restored. */
  private readonly acknowledged = new Set<string>();
  private hasEnded = false;
  private isWritten = 0;

  constructor(seed: number) {
    const random = new SimRandom(seed);
    this.random = random;
    this.hasLearner = random.below(2) === 0;
    this.cluster = new Cluster({
      configuration: { voters: idsOf([1]), outgoing: [], learners: [] },
      spare: idsOf([2, 3, 8]),
      config: {
        electionTicks: 3,
        preVote: random.below(4) > 0,
        checkQuorum: random.below(4) > 0,
        appendBytesMax: [0, 50, 1_000_000][random.below(3)] as number,
      },
      random: (id) => random.fork(`election/${id}`),
      isDiskSlow: random.below(3) === 0,
      asksOthers: true,
    });
    const [first, ...others] = this.cluster.nodes.slice(0, 3);
    if (first === undefined) throw new Error("no first member");
    this.first = first;
    this.others = others;
  }

  /** Returns the disk of the first member from before the others joined. */
  createAndGrow(): Disk {
    const { cluster, first, random } = this;
    this.run(15);
    if (random.below(2) === 0) this.write(first, "shared");
    this.run(1);
    if (this.hasLearner) this.configure(first, [1], [2]);
    this.run(3);
    // If the member stops for the copy, both histories continue with an empty entry of the same term.
    const isStopped = random.below(2) === 0;
    if (isStopped) cluster.crash(first);
    const copy = cluster.copyDisk(first);
    if (isStopped) cluster.restart(first);
    this.run(20);
    this.growTo([1, 2]);
    this.growTo([1, 2, 3]);
    this.run(10);
    for (let round = random.below(4); round > 0; round--) {
      const leader = this.leaderOf(cluster.nodes);
      this.write(leader, "together");
      const to = cluster.nodes[random.below(3)] as Node;
      cluster.act(leader, (raft) => void raft.transferLeadership(to.id));
      this.run(8);
    }
    return copy;
  }

  leadAlone(copy: Disk): void {
    const { cluster, first, others, random } = this;
    cluster.restoreDisk(first, copy);
    this.run(30 + random.below(10), others);
    for (let round = random.below(3); round > 0; round--) {
      this.write(this.leaderOf(others), "without it");
      this.run(2, others);
    }
    if (random.below(3) === 0) for (const other of others) this.compact(other, 0);
    cluster.restart(first);
    this.isAlone = true;
    this.run(14, [first]);
    for (let round = random.below(6); round > 0; round--) {
      const choice = random.below(7);
      if (choice < 3) this.write(first, "alone");
      else if (choice === 3) this.configure(first, [1], this.hasLearner ? [2, 8] : [8]);
      else if (choice === 4) this.configure(first, [1], this.hasLearner ? [2] : []);
      // Some entries remain: without any, histories cannot be compared.
      else if (choice === 5) this.compact(first, 3);
      else this.restartFirst();
      this.run(random.below(2), [first]);
    }
  }

  reconnect(): void {
    const { cluster, first, others, random } = this;
    const way = random.below(3);
    if (way === 0) cluster.crash(first);
    this.run(40, others);
    this.leaderOf(others);
    if (way === 0) {
      this.isAlone = false;
      cluster.restart(first);
    }
    const other = others[random.below(2)] as Node;
    if (way < 2) cluster.act(first, (raft) => raft.connected(other.id));
    this.run(60);
  }

  verify(): void {
    const { first, others } = this;
    const leader = this.leaderOf(others.concat(this.isAlone ? [] : [first]));
    this.write(leader, "last");
    this.run(20);
    const [{ applied }] = others as [Node, Node];
    expect(textOf(applied[applied.length - 1]), "the cluster works").toMatch(/^last/);
    if (this.hasEnded) return;
    expect(first.raft.role === "leader" && first !== leader, "two histories continue").toBe(false);
    if (first.raft.recoveryStatus !== "normal") {
      // The entries of the others end before its compacted entries or its own changes, so nothing can be compared yet.
      expect(first.raft.commitIndex).toBeGreaterThanOrEqual(leader.raft.lastIndex);
      return;
    }
    expect(first.applied.map(nameOf)).toEqual(applied.map(nameOf));
    const isComparable = others.every(({ raft }) => raft.firstIndex === 1);
    if (isComparable) expect([...this.acknowledged], "acknowledged entries were lost without an error").toEqual([]);
  }

  /** Runs these members for some ticks. All messages between them arrive, and all their writes finish. */
  private run(ticks: number, nodes: readonly Node[] = this.cluster.nodes): void {
    const { cluster } = this;
    const isHere = (id: Node["id"]): boolean => nodes.some((node) => node.id === id);
    for (let tick = 0; tick < ticks; tick++) {
      for (const node of nodes) cluster.act(node, (raft) => raft.tick());
      if (tick % 5 === 0) cluster.abortSnapshots(nodes, nodes);
      for (let isBusy = true; isBusy;) {
        isBusy = false;
        for (const node of nodes) isBusy = cluster.persist(node) || isBusy;
        const message = cluster.inFlight.shift();
        if (message !== undefined && isHere(message.from) && isHere(message.to)) cluster.deliver(message);
        isBusy ||= message !== undefined;
        this.look();
      }
    }
  }

  private look(): void {
    for (const event of this.cluster.events) {
      if (event.startsWith("1 ends")) this.hasEnded = true;
      else expect(event, "a correct member stopped").not.toMatch(/^\S+ ends/);
      const alone = /^1 applies \S+ "(alone .*)"/.exec(event)?.[1];
      if (alone !== undefined && this.isAlone) this.acknowledged.add(alone);
    }
    this.cluster.events = [];
  }

  private leaderOf(nodes: readonly Node[]): Node {
    for (let attempt = 0; attempt < 20; attempt++) {
      const leader = nodes.find(({ isUp, raft }) => isUp && raft.role === "leader");
      if (leader !== undefined) return leader;
      this.run(4, nodes);
    }
    throw new Error("no member leads");
  }

  private growTo(voters: readonly number[]): void {
    const ids = idsOf(voters);
    for (let attempt = 0; attempt < 40; attempt++) {
      const leader = this.leaderOf(this.cluster.nodes);
      if (ids.every((id) => this.cluster.node(id).raft.configuration.voters.join() === ids.join())) return;
      if (leader.raft.commitIndex === leader.raft.lastIndex) this.configure(leader, voters, []);
      this.run(4);
    }
    throw new Error("the cluster does not grow");
  }

  private write(node: Node, name: string): void {
    const names = Array.from({ length: 1 + this.random.below(3) }, () => `${name} ${++this.isWritten}`);
    this.cluster.act(node, (raft) => void raft.propose(names.map(utf8Encode)));
    this.look();
  }

  private configure(node: Node, voters: readonly number[], learners: readonly number[]): void {
    const configuration = { voters: idsOf(voters), outgoing: [], learners: idsOf(learners) };
    this.cluster.act(node, (raft) => void raft.proposeConfiguration(configurationData(configuration)));
    this.look();
  }

  private compact(node: Node, keeping: number): void {
    const index = node.applied.length - keeping;
    if (node.isUp && node.writes.length === 0 && index > node.disk.baseIndex)
      this.cluster.compact(node, indexOf(index));
  }

  private restartFirst(): void {
    this.cluster.crash(this.first);
    this.cluster.restart(this.first);
    this.run(14, [this.first]);
  }
}

const textOf = (entry: Entry | undefined): string => (entry === undefined ? "" : utf8Decode(entry.data));
const nameOf = (entry: Entry): string => `${entry.term}/${entry.index} ${textOf(entry)}`;
