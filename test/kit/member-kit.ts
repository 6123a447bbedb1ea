/*
 * A state machine on a memory backend. It turns the requests of a test into log entries and applies them.
 */
import { type CommandRequest, encodeCommand } from "../../core/apply/command.ts";
import type { LongRequest } from "../../core/apply/long-read.ts";
import { type Applied, type Result, StateMachine } from "../../core/apply/state-machine.ts";
import { anonymous, type Identity } from "../../core/auth/identity.ts";
import { bytesOfText, textOfBytes } from "../../core/bytes/bytes.ts";
import { defaultMemberConfig, type MemberConfig } from "../../core/config.ts";
import { indexOf, memberIdOf, termOf } from "../../core/ids.ts";
import type { Entry } from "../../core/raft/message.ts";
import type { Answer, KeyValue, MemberRecord, RangeAnswer, RangeRequest } from "../../core/request.ts";
import { SimBackend } from "../../sim/scopes/backend/backend.ts";

export const bytes = bytesOfText;

/** Formats each pair as "key=value". */
export const texts = (keyValues: readonly KeyValue[]): string[] =>
  keyValues.map(({ key, value }) => `${textOfBytes(key)}=${textOfBytes(value)}`);

export const memberRecord = (id: bigint, more: Partial<MemberRecord> = {}): MemberRecord => ({
  memberId: memberIdOf(id),
  name: "",
  peerUrls: [`http://127.0.0.1:${id}`],
  clientUrls: [],
  isLearner: false,
  ...more,
});

/** Carries out a read that may be long in one go. */
export function readAtOnce(machine: StateMachine, request: LongRequest): Result<Answer> {
  const begun = machine.beginRead(request);
  if (!begun.ok) return begun;
  const { outcome } = begun.read.advance(Number.POSITIVE_INFINITY);
  if (outcome === undefined) throw new Error("a read without a limit is complete after one slice");
  return outcome.ok ? { ...outcome, revision: begun.read.revision } : outcome;
}

export class TestMachine {
  readonly backend: SimBackend;
  readonly config: MemberConfig;
  readonly log: Entry[] = [];
  machine: StateMachine;

  constructor(config: Partial<MemberConfig> = {}, backend = new SimBackend()) {
    this.backend = backend;
    this.config = { ...defaultMemberConfig, ...config };
    this.machine = this.open();
  }

  private open(): StateMachine {
    return new StateMachine({ backend: this.backend, config: this.config, bootstrapMembers: [memberRecord(1n)] });
  }

  /** Appends the request to the log and applies it. */
  do(request: CommandRequest, nowMs = 0, identity: Identity = anonymous): Applied {
    const id = { origin: memberIdOf(1n), incarnation: 1, sequence: this.log.length };
    const data = encodeCommand({ id, identity, request });
    const isConfiguration = request.type.startsWith("member") || request.type === "leaveJoint";
    const kind = isConfiguration ? "configuration" : "command";
    const entry: Entry = { index: indexOf(this.log.length + 1), term: termOf(1), kind, data };
    this.log.push(entry);
    return this.machine.apply(entry, nowMs);
  }

  /** Applies the request and returns its answer. Throws if it is refused. */
  answer(request: CommandRequest, nowMs = 0): Answer {
    const { result } = this.do(request, nowMs);
    if (!result?.ok) throw new Error(`refused: ${result?.refusal}`);
    return result.answer;
  }

  refusal(request: CommandRequest, identity: Identity = anonymous): string | undefined {
    const { result } = this.do(request, 0, identity);
    return result === undefined || result.ok ? undefined : result.refusal;
  }

  range(request: RangeRequest): RangeAnswer {
    const result = this.machine.range(request);
    if (!result.ok) throw new Error(`refused: ${result.refusal}`);
    return result.answer;
  }

  get revision(): number {
    return this.machine.store.currentRevision;
  }

  /** Runs the background work, for example of compactions, until it is complete. */
  settle(): void {
    for (let tick = 0; tick < 1_000; tick++) this.machine.store.compaction.advance(Number.POSITIVE_INFINITY);
  }

  /** Keeps `commitsKept` commits after the last sync, loses the others, reopens and applies the lost entries again. */
  crash(commitsKept: number): void {
    this.backend.crash(commitsKept);
    this.machine = this.open();
    for (const entry of this.log.slice(this.machine.appliedIndex)) this.machine.apply(entry, 0);
  }
}
