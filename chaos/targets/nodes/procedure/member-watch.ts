/*
 * Finds the times in which one member of etcd does not answer. It keeps one connection, and after its loss tries new ones,
 * because a client that waits to connect again proves nothing about the server.
 *
 * The caller supplies the time. The wait for an answer is counted in ticks, so a stall of the watcher is no silence.
 */
import type { Period } from "../observe/track.ts";
import type { Absences } from "./quorum-losses.ts";

/** It connects at its first question. */
export interface Connection {
  readonly isConnected: boolean;
  /** Whether the member answers. It has no time limit, and never rejects. */
  ask(): Promise<boolean>;
  close(): void;
}

interface Question {
  readonly connection: Connection;
  readonly askedMs: number;
  readonly isNew: boolean;
  ticks: number;
  isAnswered?: boolean;
}

interface Absence {
  /** The member may have left at any time after this one. */
  readonly earliestMs: number;
  readonly fromMs: number;
  provenMs: number;
  /** A connection has ended or was refused. If not, the member has only been silent. */
  hasFailed: boolean;
}

export const tickMs = 10;
/** The quickest restart that was measured, on etcd 3.7.5. A shorter absence is only a lost connection. */
const restartMsMin = 40;
/** A restarted member is possibly away for this long. The quickest measured rolling restart had 104 ms between two kills. */
const turnMsMin = 60;
/** The watcher is late if it has lost this much time in its last ticks. */
const stallMsMin = 100;
/** A new connection counts as silent after these ticks, plus twice those of the quickest one. */
const answerTicksMin = 25;
/** The first questions have new connections, to measure them. */
const measuredCount = 8;
/** The watcher can hear of a return this much later. Without this allowance, quick rolling restarts would be in doubt. */
const returnMsMax = 500;
/** An unanswered question is then given up, unless the member is so distant that it needs longer. */
const questionTicksMin = 300;
/** The end of a connection shows within these ticks. */
const noticeTicks = 3;
const pauseMsMax = 250;
/** A member that still starts only queues its connections, and may log each later. */
const silentPauseMsMin = 100;
/** A server needs longer than this from opening its port until it counts for the quorum. So one refusal is evidence too. */
export const joinMsMin = 10;
/** A shorter silence without a lost connection is one slow answer. */
const silenceMsMin = 1_500;
/** A punctual watcher proves a silence in less than this time between two answers. */
const unheardMsMin = 2_500;

/** Call `tick` every `tickMs`, with a chance for the network's events in between. */
export class MemberWatch {
  readonly #connect: () => Connection;
  readonly #proven: Period[] = [];
  readonly #possible: Period[] = [];
  #questions: Question[] = [];
  /** The connection of the last answer, until it is lost. */
  #kept: Connection | undefined;
  #absence: Absence | undefined;
  /** The wait for the quickest new connection. Undefined until the first answer. */
  #connectTicks: number | undefined;
  #answerCount = 0;
  #answeredMs: number | undefined;
  #askedMs = -Infinity;
  /** The times of the last ticks. */
  #ticksMs: readonly number[] = [];

  constructor(connect: () => Connection) {
    this.#connect = connect;
  }

  get hasAnswered(): boolean {
    return this.#answerCount > 0;
  }

  tick(nowMs: number): void {
    const answered = this.#questions.find(({ isAnswered }) => isAnswered);
    if (answered !== undefined) this.#noteAnswer(answered, nowMs);
    if (this.#kept?.isConnected === false) this.#noteFailure(this.#kept, nowMs);
    for (const question of this.#questions) this.#follow(question, nowMs);
    if (nowMs - this.#askedMs >= this.#pauseMsAt(nowMs)) this.#ask(nowMs);
    this.#ticksMs = [...this.#ticksMs, nowMs].slice(-noticeTicks);
  }

  close(nowMs: number): Absences {
    this.#endAbsence(nowMs);
    this.#keepOnly(undefined);
    return { proven: this.#proven, possible: this.#possible };
  }

  get #answerTicks(): number {
    return answerTicksMin + 2 * (this.#connectTicks ?? 0);
  }

  #noteAnswer({ connection, isNew, ticks }: Question, nowMs: number): void {
    this.#answerCount += 1;
    if (isNew) this.#connectTicks = Math.min(this.#connectTicks ?? ticks, ticks);
    this.#endAbsence(nowMs);
    this.#keepOnly(connection);
  }

  #noteFailure(connection: Connection, nowMs: number): Absence {
    const [oldestMs = nowMs] = this.#ticksMs;
    const earliestMs = nowMs - oldestMs >= noticeTicks * tickMs + stallMsMin ? oldestMs : nowMs;
    this.#absence ??= { earliestMs, fromMs: nowMs, provenMs: nowMs, hasFailed: true };
    this.#absence.hasFailed = true;
    if (connection === this.#kept) this.#askedMs = -Infinity;
    this.#drop(connection);
    return this.#absence;
  }

  /** A question shows the state of the member only at its start: a lost packet can delay its answer for seconds. */
  #follow(question: Question, nowMs: number): void {
    const { connection, askedMs, isAnswered } = question;
    question.ticks += 1;
    if (isAnswered === false) {
      const absence = this.#noteFailure(connection, nowMs);
      absence.provenMs = Math.max(absence.provenMs, askedMs + joinMsMin);
    } else if (question.ticks === this.#answerTicks) {
      this.#absence ??= { earliestMs: askedMs, fromMs: askedMs, provenMs: askedMs, hasFailed: false };
      this.#absence.provenMs = Math.max(this.#absence.provenMs, askedMs);
    } else if (question.ticks > Math.max(questionTicksMin, this.#answerTicks)) this.#drop(connection);
  }

  #pauseMsAt(nowMs: number): number {
    const isWaiting = this.#questions.length > 0;
    if (this.#absence === undefined) return isWaiting ? Infinity : pauseMsMax;
    return Math.min(pauseMsMax, Math.max(isWaiting ? silentPauseMsMin : 0, (nowMs - this.#absence.fromMs) / 10));
  }

  #ask(askedMs: number): void {
    const kept = this.#absence === undefined && this.#answerCount >= measuredCount ? this.#kept : undefined;
    const connection = kept ?? this.#connect();
    const question: Question = { connection, askedMs, isNew: kept === undefined, ticks: 0 };
    this.#askedMs = askedMs;
    this.#questions.push(question);
    void connection.ask().then((isAnswered) => Object.assign(question, { isAnswered }));
  }

  #endAbsence(nowMs: number): void {
    const [absence, answeredMs = nowMs] = [this.#absence, this.#answeredMs];
    [this.#absence, this.#answeredMs] = [undefined, nowMs];
    if (absence === undefined || (!absence.hasFailed && absence.provenMs - absence.fromMs < silenceMsMin)) {
      // A pause of the member ends no connection, so a slow watcher can fail to prove it.
      if (nowMs - answeredMs >= unheardMsMin) this.#possible.push({ fromMs: answeredMs, toMs: nowMs });
      return;
    }
    const { earliestMs, fromMs, provenMs } = absence;
    if (provenMs > fromMs) this.#proven.push({ fromMs, toMs: provenMs });
    const restartMs = nowMs - fromMs >= restartMsMin ? Math.min(nowMs, fromMs + turnMsMin) : fromMs;
    const toMs = Math.max(nowMs - returnMsMax, restartMs);
    if (toMs > earliestMs) this.#possible.push({ fromMs: earliestMs, toMs });
  }

  #keepOnly(kept: Connection | undefined): void {
    for (const connection of new Set([this.#kept, ...this.#questions.map((it) => it.connection)]))
      if (connection !== kept) connection?.close();
    [this.#kept, this.#questions] = [kept, []];
  }

  #drop(connection: Connection): void {
    connection.close();
    if (connection === this.#kept) this.#kept = undefined;
    this.#questions = this.#questions.filter((it) => it.connection !== connection);
  }
}
