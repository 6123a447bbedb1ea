/*
 * Runs the commands of the interaction files in testdata/ on a cluster of Raft members. The output of a command is what
 * happened: messages, applied entries, changes of role. The expected output is in the file.
 *
 *   cluster voters=(1,2,3) [outgoing=] [learners=] [spare=(4)] [disk=slow] [start=asking] [joint=leave]
 *                          a new cluster; further options are fields of MemberConfig
 *   given 1 term=3 terms=(1,1,3) [vote=2] [commit=2]   restarts member 1 with these contents of its disk
 *   lead 1                 member 1 campaigns; delivers and writes everything, without output
 *   tick 1 [times=10] [ms=100]     also advances its clock;  clock 1 by=50 advances only the clock
 *   campaign 1      propose 1 a b [bytes=100]      read 1 context=7      transfer 1 to=2
 *   configure 1 voters=(1,2,3) [learners=]                proposes a membership change
 *   deliver [1 2] [type=(append)] [drop=(2,3)] [reverse]
 *                          delivers the messages in flight of these senders, and loses those to the members in `drop`
 *   run                    delivers until nothing is in flight
 *   wait [1 2] ticks=5     ticks all members or these, and delivers after each tick; prints no messages
 *   isolate 1 / heal       loses all messages from and to it / ends this
 *   cut from=(1) to=(2,3)  loses messages in this direction only
 *   lose [1] [type=] [to=] loses messages in flight
 *   keep old [1] [type=]   sets messages in flight aside;  send old: delivers copies of them
 *   forge TYPE from=9 to=1 term=5 [last=3/7] [index=7] [prev=1/1] [entries=(1/2)] [incarnation=1] [transfer]
 *                          puts a message in flight that no member sent
 *   old 1                  its messages have no lineage from now on
 *   persist 1 [times=1]    finishes writes of a slow disk
 *   crash 1 / restart 1 [incarnation=2] [disk=copied|unchanged]
 *   compact 1 index=4      snapshot 1 to=3      fail 1 to=3 (a transfer)
 *   disk 1 as=old          copies a disk;  restore 1 as=old: stops the member and replaces its disk with the copy
 *   status / log 1 / progress 1       roles; entries of a log; what a leader knows of the others
 */
import { crc32 } from "node:zlib";
import { utf8Encode } from "../../../core/bytes/bytes.ts";
import { defaultMemberConfig, type MemberConfig } from "../../../core/config.ts";
import { hexOf, indexOf, type MemberId, termOf } from "../../../core/ids.ts";
import { describeMessage } from "../../../core/peer/describe.ts";
import type { Random } from "../../../core/ports.ts";
import { describeEntry } from "../../../core/raft/describe.ts";
import { blankHardState } from "../../../core/raft/hard-state.ts";
import type { Entry, RaftMessage } from "../../../core/raft/message.ts";
import type { DiskEvidence } from "../../../core/raft/recovery/recovery-state.ts";
import type { Command } from "../../kit/datadriven.ts";
import { Cluster, configurationData, type Disk, type Node } from "./cluster.ts";
import { asId, forged, givenEntry, numberOf, optionId } from "./forge.ts";

/** Member k always waits E + (k − 1) ticks. The marks of its terms differ by member and by incarnation. */
const fixedRandom = (id: MemberId, name = ""): Random => ({
  nextUint32: () => crc32(`${id}/${name}`),
  below: (bound) => Math.min(bound - 1, Number(id) - 1),
  fork: (forked) => fixedRandom(id, forked),
});

export class InteractionRunner {
  private cluster = new Cluster({
    configuration: { voters: [], outgoing: [], learners: [] },
    random: fixedRandom,
    isDiskSlow: false,
  });
  private readonly keptMessages = new Map<string, RaftMessage[]>();
  private readonly disks = new Map<string, Disk>();
  /** The clock of each member, in milliseconds. */
  private readonly clocks = new Map<MemberId, number>();
  private isolated: MemberId[] = [];
  private cuts: { readonly from: readonly MemberId[]; readonly to: readonly MemberId[] }[] = [];

  execute(command: Command): readonly string[] {
    const lines = this.perform(command);
    const { events } = this.cluster;
    this.cluster.events = [];
    return [...lines, ...events];
  }

  private wait(command: Command): readonly string[] {
    const { cluster } = this;
    const nodes = command.words.length === 0 ? cluster.nodes : command.words.map((word) => cluster.node(asId(word)));
    const lines: string[] = [];
    for (let tick = 0; tick < numberOf(command, "ticks", 1); tick++) {
      for (const node of nodes) cluster.act(node, (raft) => raft.tick());
      lines.push(...cluster.events.splice(0), ...this.run().filter((line) => !line.includes("→")));
    }
    return lines.map((line) => line.trim());
  }

  private perform(command: Command): readonly string[] {
    const { cluster } = this;
    switch (command.name) {
      case "cluster":
        this.cluster = newCluster(command);
        this.clocks.clear();
        this.isolated = [];
        this.cuts = [];
        return [];
      case "given":
        this.given(command);
        return [];
      case "tick":
        for (let time = 0; time < numberOf(command, "times", 1); time++) {
          this.moveClock(command, numberOf(command, "ms", defaultMemberConfig.tickMs));
          cluster.act(this.node(command), (raft) => raft.tick());
        }
        return [];
      case "clock":
        this.moveClock(command, numberOf(command, "by", 0));
        return [];
      case "campaign":
        cluster.act(this.node(command), (raft) => raft.campaign());
        return [];
      case "lead": {
        cluster.act(this.node(command), (raft) => raft.campaign());
        do this.run();
        while (cluster.nodes.some((node) => cluster.persist(node)));
        cluster.events = [];
        return [describeNode(this.node(command))];
      }
      case "propose": {
        const bytes = numberOf(command, "bytes", 0);
        const commands = command.words.slice(1).map((word) => utf8Encode(word.padEnd(bytes, ".")));
        let outcome = "";
        cluster.act(this.node(command), (raft) => {
          outcome = raft.propose(commands);
        });
        return outcome === "appended" ? [] : [outcome];
      }
      case "configure": {
        const part = (name: string) => (command.options.get(name) ?? []).map(asId);
        const configuration = { voters: part("voters"), outgoing: part("outgoing"), learners: part("learners") };
        let outcome = "";
        cluster.act(this.node(command), (raft) => {
          outcome = raft.proposeConfiguration(configurationData(configuration));
        });
        return outcome === "appended" ? [] : [outcome];
      }
      case "read": {
        let outcome = "";
        cluster.act(this.node(command), (raft) => {
          outcome = raft.requestRead(numberOf(command, "context", 1));
        });
        return outcome === "waiting" ? [] : [outcome];
      }
      case "transfer": {
        let isStarted = false;
        cluster.act(this.node(command), (raft) => {
          isStarted = raft.transferLeadership(optionId(command, "to"));
        });
        return isStarted ? [] : ["refused"];
      }
      case "deliver":
        return this.deliver(command);
      case "run":
        return this.run();
      case "wait":
        return this.wait(command);
      case "isolate":
        this.isolated.push(asId(command.words[0] as string));
        return [];
      case "heal":
        this.isolated = [];
        this.cuts = [];
        return [];
      case "cut":
        this.cuts.push({
          from: (command.options.get("from") ?? []).map(asId),
          to: (command.options.get("to") ?? []).map(asId),
        });
        return [];
      case "lose": {
        const lost = this.takeInFlight(
          command.words.map(asId),
          command.options.get("type"),
          command.options.get("to")?.map(asId),
        );
        return lost.map((message) => `dropped: ${describeMessage(message)}`);
      }
      case "forge":
        cluster.inFlight.push(forged(command));
        return [];
      case "keep":
        return this.keep(command);
      case "send":
        return this.send(command.words[0] as string);
      case "persist":
        for (let time = 0; time < numberOf(command, "times", 1); time++) cluster.persist(this.node(command));
        return [];
      case "old":
        this.node(command).isOld = true;
        return [];
      case "crash":
        cluster.crash(this.node(command));
        return [];
      case "restart":
        this.node(command).evidence = evidenceOf(command);
        cluster.restart(this.node(command), numberOf(command, "incarnation", this.node(command).incarnation + 1));
        return [];
      case "connect":
        cluster.act(this.node(command), (raft) => raft.connected(optionId(command, "to")));
        return [];
      case "disk":
        this.disks.set(wordOf(command, "as"), cluster.copyDisk(this.node(command)));
        return [];
      case "restore":
        cluster.restoreDisk(this.node(command), this.disks.get(wordOf(command, "as")) as Disk);
        return [];
      case "compact":
        cluster.compact(this.node(command), indexOf(numberOf(command, "index", 0)));
        return [];
      case "snapshot":
        cluster.sendSnapshot(this.node(command), optionId(command, "to"));
        return [];
      case "fail":
        cluster.act(this.node(command), (raft) => raft.snapshotAborted(optionId(command, "to")));
        return [];
      case "status":
        return cluster.nodes.map(describeNode);
      case "log":
        return [describeLog(this.node(command))];
      case "progress":
        return describeProgress(this.node(command), cluster.nodes);
      default:
        throw new Error(`unknown command: ${command.line}`);
    }
  }

  private moveClock(command: Command, byMs: number): void {
    const { id, raft } = this.node(command);
    const nowMs = (this.clocks.get(id) ?? 0) + byMs;
    this.clocks.set(id, nowMs);
    raft.noteNow(nowMs);
  }

  private node(command: Command): Node {
    return this.cluster.node(asId(command.words[0] as string));
  }

  private given(command: Command): void {
    const node = this.node(command);
    const terms = command.options.get("terms") ?? [];
    node.disk.entries = terms.map((word, position) => givenEntry(`${word}/${position + 1}`));
    const vote = command.options.get("vote")?.[0];
    node.disk.hardState = {
      ...blankHardState,
      term: termOf(numberOf(command, "term", 0)),
      votedFor: vote === undefined ? undefined : asId(vote),
      commitIndex: indexOf(numberOf(command, "commit", 0)),
    };
    this.cluster.restart(node);
    this.cluster.events = [];
  }

  /** Delivers the messages in flight that the command selects. Messages that follow from them stay in flight. */
  private deliver(command: Command): readonly string[] {
    const senders = command.words.filter((word) => word !== "reverse").map(asId);
    const dropped = (command.options.get("drop") ?? []).map(asId);
    const chosen = this.takeInFlight(senders, command.options.get("type"));
    if (command.words.includes("reverse")) chosen.reverse();
    const lines: string[] = [];
    for (const message of chosen) this.arrive(message, dropped, lines);
    return lines;
  }

  private run(): readonly string[] {
    const lines: string[] = [];
    for (let round = 0; this.cluster.inFlight.length > 0; round++) {
      if (round > 10_000) throw new Error("messages never end");
      this.arrive(this.cluster.inFlight.shift() as RaftMessage, [], lines);
    }
    return lines;
  }

  private arrive(message: RaftMessage, dropped: readonly MemberId[], lines: string[]): void {
    const isLost =
      dropped.includes(message.to) ||
      this.isolated.includes(message.to) ||
      this.isolated.includes(message.from) ||
      this.cuts.some(({ from, to }) => from.includes(message.from) && to.includes(message.to));
    const isDown = !this.cluster.node(message.to).isUp;
    lines.push(`${isLost || isDown ? "dropped: " : ""}${describeMessage(message)}`);
    if (!isLost) this.cluster.deliver(message);
    lines.push(...this.cluster.events.map((event) => `  ${event}`));
    this.cluster.events = [];
  }

  private keep(command: Command): readonly string[] {
    const [shelf, ...senders] = command.words;
    const kept = this.takeInFlight(
      senders.map(asId),
      command.options.get("type"),
      command.options.get("to")?.map(asId),
    );
    this.keptMessages.set(shelf as string, kept);
    return kept.map((message) => `kept: ${describeMessage(message)}`);
  }

  private send(shelf: string): readonly string[] {
    const lines: string[] = [];
    for (const message of this.keptMessages.get(shelf) ?? []) this.arrive(message, [], lines);
    return lines;
  }

  private takeInFlight(
    senders: readonly MemberId[],
    types: readonly string[] | undefined,
    receivers?: readonly MemberId[],
  ): RaftMessage[] {
    const isChosen = (message: RaftMessage) =>
      (senders.length === 0 || senders.includes(message.from)) &&
      (types === undefined || types.includes(message.type)) &&
      (receivers === undefined || receivers.includes(message.to));
    const chosen = this.cluster.inFlight.filter(isChosen);
    this.cluster.inFlight = this.cluster.inFlight.filter((message) => !isChosen(message));
    return chosen;
  }
}

function newCluster(command: Command): Cluster {
  const part = (name: string) => (command.options.get(name) ?? []).map(asId);
  const config: { [field: string]: number | boolean } = { electionTicks: 3 };
  for (const [name, values] of command.options) {
    if (!(name in defaultMemberConfig)) continue;
    const text = values[0] as string;
    config[name] = text === "on" || text === "off" ? text === "on" : Number(text);
  }
  return new Cluster({
    configuration: { voters: part("voters"), outgoing: part("outgoing"), learners: part("learners") },
    spare: part("spare"),
    config: config as Partial<MemberConfig>,
    random: fixedRandom,
    isDiskSlow: command.options.get("disk")?.[0] === "slow",
    leavesJoint: command.options.get("joint")?.[0] === "leave",
    asksOthers: command.options.get("start")?.[0] === "asking",
  });
}

const evidenceOf = (command: Command): DiskEvidence =>
  (["copied", "unchanged"] as const).find((word) => word === wordOf(command, "disk")) ?? "unknown";

const wordOf = (command: Command, option: string): string => command.options.get(option)?.[0] as string;

function describeNode(node: Node): string {
  const { raft } = node;
  if (!node.isUp) return `${hexOf(node.id)}: down`;
  const leader = raft.leaderId === undefined ? "none" : hexOf(raft.leaderId);
  const position = `last=${raft.termAt(raft.lastIndex)}/${raft.lastIndex} stable=${raft.stableIndex}`;
  const status = raft.recoveryStatus === "normal" ? "" : ` ${raft.recoveryStatus}`;
  const leadership = `${raft.role}${status} term=${raft.term} leader=${leader}`;
  return `${hexOf(node.id)}: ${leadership} ${position} commit=${raft.commitIndex}`;
}

function describeLog(node: Node): string {
  const { raft } = node;
  const entries: string[] = [];
  for (let index = raft.firstIndex as number; index <= raft.lastIndex; index++) {
    entries.push(describeEntry(raft.entryAt(indexOf(index)) as Entry));
  }
  const base = indexOf(raft.firstIndex - 1);
  return `${hexOf(node.id)}: after ${raft.termAt(base)}/${base}: [${entries.join(", ")}] commit=${raft.commitIndex}`;
}

function describeProgress(leader: Node, nodes: readonly Node[]): readonly string[] {
  return nodes.flatMap(({ id }) => {
    const progress = leader.raft.progressOf(id);
    if (progress === undefined) return [];
    const position = `match=${progress.matchIndex} next=${progress.nextIndex}`;
    return [`${hexOf(leader.id)} sees ${hexOf(id)}: ${progress.state} ${position}`];
  });
}
