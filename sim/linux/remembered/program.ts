/*
 * Follows one address space through the tree. While its inputs are known, it has no process. At its first new input, it is
 * forked from the nearest frozen copy, and gets the inputs since that copy again. It must repeat each recorded answer.
 *
 * Real time decides only where copies are made, which no guest can see. The core is the one input that cannot be fixed: a
 * program can ask the processor for it, and Go has it in an unused register at its first call.
 */
import { assert } from "../../../core/index.ts";
import { noBytes } from "../bytes.ts";
import { callName } from "../ptrace/call-numbers.ts";
import { Obstacle } from "../ptrace/errors.ts";
import { supervisor } from "../ptrace/supervisor.ts";
import type { Copies } from "./copies.ts";
import { Difference, hasVaryingAnswer, kinds, RecallFailure } from "./inputs.ts";
import { RealProgram } from "./real-program.ts";
import { areEqual, type Input, root, type Step, type Tree, type Values } from "./tree.ts";

/** What the programs of one run share. */
export interface RunContext {
  readonly tree: Tree;
  readonly copies: Copies;
  /** All programs are real from their launch on, and are recorded to their end. */
  readonly onlyRecords: boolean;
  /** Those that have not ended. */
  readonly live: Set<RealProgram>;
  /** The number of answers that the tree has given. */
  recalled: number;
  /** The first one. The kernel may catch it, or meet further errors while it cleans up. */
  failure: RecallFailure | undefined;
  /** Returns a text that changes with that real file. */
  versionOf(path: string): string;
  /** Returns one of those files that no longer has the version which this run has seen. */
  changedFile(): string | undefined;
}

/** Most new branches are never taken again. One that a run has followed to its end gets a long continuation. */
const recordedSteps = { branch: 100, continuation: 30_000 };

/** A copy must save this time, because the fork and the copying of changed pages have a cost. */
interface Price {
  readonly ms: number;
  readonly msPerMb: number;
}
/** Runs have parted at this step. */
const atBranch: Price = { ms: 1, msPerMb: 0.3 };
/** Runs may part here, because the program is about to hear from another one. */
const atWait: Price = { ms: 15, msPerMb: 1.5 };
const waitingCall = /^(?:connect|accept|recv|epoll_p?wait|p?poll|p?select|wait)/;

/** One for each launch and each fork. */
export class Program {
  readonly context: RunContext;
  readonly #name: string;
  /** Undefined after it has left the tree. */
  #step: Step | undefined = root;
  /** Undefined while the tree answers. */
  #real: RealProgram | undefined;
  #stepsLeft = Number.POSITIVE_INFINITY;
  /** The real time of its steps since the last copy on its path. */
  #unsavedMs = 0;
  #sizeMb = 0;
  /** That of its real threads. */
  #core = 0;

  constructor(context: RunContext, name: string) {
    this.#name = name;
    this.context = context;
  }

  get isInTree(): boolean {
    return this.#step !== undefined;
  }

  /** Returns the known answer, and moves on. Returns undefined if a real process must answer. */
  recall(input: Input): Values | undefined {
    const { context } = this;
    if (this.#real !== undefined || this.#step === undefined || context.onlyRecords) return undefined;
    const step = context.tree.find(this.#step, input);
    if (step === undefined) return undefined;
    this.#step = step;
    context.recalled += 1;
    return context.tree.answerOf(step);
  }

  /** The bytes of the answer are valid until the next input. @throws RecallFailure */
  ask(input: Input): Values {
    const known = this.recall(input);
    if (known !== undefined) return known;
    const answer = this.real().perform(input);
    this.#record(input, answer);
    return answer;
  }

  /** Takes a run that its real thread has made. */
  noteRun(input: Input, answer: Values, tookMs: number): void {
    this.#record(input, answer);
    this.#unsavedMs += tookMs;
    if (this.context.onlyRecords && this.#step !== undefined) this.#maybeFreezeAtWait(this.#step, input);
  }

  /** Creates its processes if it has none. @throws RecallFailure */
  real(): RealProgram {
    if (this.#real !== undefined) return this.#real;
    const [{ tree, live, onlyRecords }, here] = [this.context, this.#step];
    assert(here !== undefined, "a program without a process is in the tree");
    const clocks = Buffer.from(supervisor().clockBytes);
    this.#real = new RealProgram();
    this.#core = supervisor().core();
    live.add(this.#real);
    try {
      this.#step = undefined;
      if (!this.#catchUp(here, "fromCopy") && !this.#catchUp(here, "onRecordedCores")) this.#failByDifference();
      this.#step = here;
    } catch (error) {
      if (error instanceof Obstacle) this.fail(new RecallFailure(`the copy of ${this.#name} ${error.text}`));
      throw error;
    }
    supervisor().clockBytes.set(clocks);
    if (!onlyRecords) this.#stepsLeft = tree.isLeaf(here) ? recordedSteps.continuation : recordedSteps.branch;
    return this.#real;
  }

  /** From now on, its state depends on something that is no input. */
  leave(): void {
    this.real();
    this.#step = undefined;
  }

  /** The child continues the path of its parent. A fork changes nothing in the parent. */
  fork(thread: number): Program {
    const child = new Program(this.context, this.#name);
    const input = { kind: kinds.fork, thread, a: 0, b: 0, bytes: noBytes };
    child.#step = this.#step;
    if (child.recall(input) !== undefined) return child;
    child.#real = this.real().fork(thread);
    this.context.live.add(child.#real);
    child.#core = this.#core;
    child.#stepsLeft = this.#stepsLeft;
    child.#unsavedMs = this.#unsavedMs;
    child.#record(input, input);
    return child;
  }

  /** A measurement is no input, because the other programs of the node decide when it takes place. */
  residentMb(thread: number): number {
    const { tree } = this.context;
    if (this.#real === undefined && this.#step !== undefined) return tree.sizeMbAt(this.#step);
    const sizeMb = this.real().tracee(thread).residentMb();
    if (this.#step !== undefined) tree.noteSize(this.#step, sizeMb);
    return sizeMb;
  }

  fail(failure: RecallFailure): never {
    this.context.failure ??= failure;
    throw this.context.failure;
  }

  end(): void {
    this.#step = undefined;
    if (this.#real !== undefined && this.context.live.delete(this.#real)) this.#real.end();
  }

  #record(input: Input, answer: Values): void {
    if (this.#step === undefined) return;
    const { tree } = this.context;
    const known = tree.find(this.#step, input);
    if (known === undefined)
      this.#step = this.#stepsLeft-- > 0 ? tree.add(this.#step, input, answer, this.#core) : undefined;
    else if (this.#repeats(known, input, answer)) this.#step = known;
    else {
      // The run has the real answer, so it is valid in both cases.
      this.#step = undefined;
      if (tree.coreOf(known) === this.#core || !mayDifferByCore(answer, tree.answerOf(known))) this.#failByDifference();
    }
  }

  #repeats(step: Step, input: Input, answer: Values): boolean {
    return hasVaryingAnswer(input) || areEqual(answer, this.context.tree.answerOf(step));
  }

  /** A replay maps the present file. For example, each installation of a package replaces /etc/ld.so.cache. */
  #failByDifference(): never {
    const path = this.context.changedFile();
    if (path !== undefined) this.fail(new RecallFailure(`${path} has changed during a run`));
    this.fail(new Difference(`${this.#name} gives different answers to the same inputs`));
  }

  /** Returns false if an answer differs. The second way is slow, because it begins at the launch and disturbs other jobs. */
  #catchUp(here: Step, way: "fromCopy" | "onRecordedCores"): boolean {
    const [{ tree, copies }, real, isExact] = [this.context, this.real(), way === "onRecordedCores"];
    const path: Step[] = [];
    let from = here;
    for (; from !== root && (isExact || !copies.has(from)); from = tree.parentOf(from)) path.push(from);
    const copy = copies.use(from);
    real.end();
    if (copy !== undefined) real.thaw(copy);
    for (const step of path.reverse()) {
      const input = tree.inputOf(step);
      // A copy of the parent also serves its later children.
      if (input.kind === kinds.fork) this.#maybeFreeze(tree.parentOf(step), atBranch);
      if (isExact && input.kind === kinds.run)
        supervisor().moveToCore(real.tracee(input.thread).realId, tree.coreOf(step));
      const beganMs = performance.now();
      if (!this.#repeats(step, input, real.perform(input))) return false;
      this.#unsavedMs += performance.now() - beganMs;
      if (input.kind === kinds.run) this.#maybeFreezeAtWait(step, input);
    }
    if (isExact) real.moveToCore(this.#core);
    this.#maybeFreeze(here, atBranch);
    return true;
  }

  #maybeFreezeAtWait(step: Step, { thread }: Input): void {
    if (this.#repays(atWait) && waitingCall.test(callName(this.real().tracee(thread).registers.call)))
      this.#maybeFreeze(step, atWait);
  }

  #maybeFreeze(step: Step, price: Price): void {
    const [{ copies }, real] = [this.context, this.real()];
    if (!this.#repays(price) || !real.canFreeze) return;
    this.#sizeMb = real.tracee(0).residentMb();
    if (!this.#repays(price)) return;
    if (!copies.has(step)) copies.offer(step, real, { savedMs: this.#unsavedMs, sizeMb: this.#sizeMb });
    this.#unsavedMs = 0;
  }

  #repays({ ms, msPerMb }: Price): boolean {
    return this.#unsavedMs >= ms + msPerMb * this.#sizeMb;
  }
}

/** The number of a core changes only a few bytes. */
function mayDifferByCore(one: Values, other: Values): boolean {
  const bytesMax = 3;
  const hasSameShape = one.a === other.a && one.b === other.b && one.bytes.length === other.bytes.length;
  return hasSameShape && one.bytes.filter((byte, at) => byte !== other.bytes[at]).length <= bytesMax;
}
