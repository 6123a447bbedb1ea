/*
 * The lines of a trace. An input begins a line. Its outputs and the new state of the member follow, indented. Log
 * positions are printed as term/index.
 */

import {
  describeConfiguration,
  describeMessage,
  type Raft,
  type RaftMessage,
  unreachable,
} from "../../../../core/raft-only.ts";
import { act, type Observation } from "../../recording/recorder.ts";
import type { DiskWrite } from "../member/disk.ts";
import { decodeNumber } from "../member/machine.ts";
import type { Member } from "../member/member.ts";
import type { ProcessOutput } from "../member/outputs.ts";
import type { Request } from "../member/process.ts";

export class Tracer {
  readonly line: (text: string, observed?: Observation) => void;
  readonly #states = new Map<string, string>();

  constructor(line: Tracer["line"]) {
    this.line = line;
  }

  request({ name }: Member, request: Request): void {
    const ofClient = (label: string): Observation => ({ kind: "request", lane: "client", to: name, label });
    let observed: Observation | undefined;
    if (request.type === "write") observed = ofClient(`write command ${request.commands.map(decodeNumber).join(", ")}`);
    else if (request.type === "read") observed = ofClient(`read ${request.readContext}`);
    this.line(...act(name, describeRequest(request), observed));
  }

  output({ name }: Member, { message, write }: ProcessOutput): void {
    if (message === undefined) {
      const [text, observed] = act(name, `begins ${describeWrite(write)}`, { kind: "disk" });
      this.line(`  ${text}`, observed);
    } else this.sent(name, message);
  }

  sent(name: string, message: RaftMessage): void {
    this.line(`  ${name} sends ${describeMessage(message)}`, observationOf("send", message));
  }

  received(message: RaftMessage): void {
    this.line(`n${message.to} receives ${describeMessage(message)}`, observationOf("receive", message));
  }

  lost(message: RaftMessage): void {
    this.line(`  the network loses ${describeMessage(message)}`, observationOf("lose", message));
  }

  synced({ name }: Member, write: DiskWrite): void {
    this.line(
      ...act(name, `has synced write ${write.writeId}`, { kind: "disk", label: `synced ${describeWrite(write)}` }),
    );
  }

  crashed({ name, disk }: Member): void {
    const line = `${name} crashes; unfinished writes: ${disk.unfinished.length}`;
    this.#states.delete(name);
    this.line(line, { kind: "fault", lane: name, belief: { role: "down", term: 0 } });
  }

  /** Prints the state if it has changed. */
  state(member: Member, raft: Raft): void {
    const role = raft.recoveryStatus === "normal" ? raft.role : raft.recoveryStatus;
    const log = `last ${raft.termAt(raft.lastIndex)}/${raft.lastIndex}, committed ${raft.commitIndex}, applied ${raft.appliedIndex}`;
    const text = `  ${member.name} is ${role} in term ${raft.term}: ${log}, ${describeConfiguration(raft.configuration)}`;
    if (this.#states.get(member.name) !== text) this.line(text, { lane: member.name, raft });
    this.#states.set(member.name, text);
  }
}

const observationOf = (kind: "send" | "receive" | "lose", message: RaftMessage): Observation => ({
  kind,
  lane: `n${message.from}`,
  to: `n${message.to}`,
  message,
});

function describeRequest(request: Request): string {
  switch (request.type) {
    case "write":
      return `is asked to write command ${request.commands.map(decodeNumber).join(", ")}`;
    case "read":
      return `is asked for read ${request.readContext}`;
    case "change":
      return `is asked to change the members: ${request.changes.map(({ change, member }) => `${change} ${member}`).join(", ")}`;
    case "transfer":
      return `is asked to transfer leadership to n${request.to}`;
    case "connect":
      return `connects to n${request.to}`;
    case "sendSnapshot":
      return `begins a snapshot for n${request.to}`;
    case "compact":
      return "is asked to compact its log";
    default:
      return unreachable(request);
  }
}

function describeWrite({ writeId, change, backend }: DiskWrite): string {
  const head = `write ${writeId}:`;
  if (backend !== undefined) return `${head} backend up to index ${backend.state.index}`;
  if (change === undefined) return `${head} creation or repair of the log`;
  if (change.type !== "append") return `${head} ${change.type} log at ${change.base.term}/${change.base.index}`;
  const { hardState, entries } = change;
  const parts = entries.map(({ term, index }) => `entry ${term}/${index}`);
  if (hardState !== undefined) parts.push(`term ${hardState.term}, vote ${hardState.votedFor ?? "none"}`);
  return `${head} ${parts.join(", ")}`;
}
