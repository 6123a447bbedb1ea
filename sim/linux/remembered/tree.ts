/*
 * The inputs that programs have got since their launch, and their answers. Programs with equal inputs share a path.
 * All steps lie in one buffer, so the tree has a fixed size and costs the garbage collector nothing.
 */

/** The kind of the input decides what the fields mean. */
export interface Values {
  readonly a: number;
  readonly b: number;
  readonly bytes: Uint8Array;
}

/** Something that the kernel does to a thread, or asks of it. */
export interface Input extends Values {
  readonly kind: number;
  /** The threads of a program count from 0, in the order of their creation. */
  readonly thread: number;
}

/** One input with its answer: the position of its first field. It stands for the state of a program after that input. */
export type Step = number;

/** The state before the launch. */
export const root: Step = 0;

/** Each field is a double. The input and the answer each have `a`, `b` and a length. Their bytes follow the fields. */
const field = {
  parent: 0,
  firstChild: 1,
  sizeMb: 2,
  core: 3,
  kind: 4,
  thread: 5,
  input: 6,
  answer: 9,
  count: 12,
} as const;
const fieldBytes = Float64Array.BYTES_PER_ELEMENT;
const branchesMax = 100_000;

/** It only grows, until `clear`. */
export class Tree {
  /** It has refused a step. */
  isFull = false;
  readonly #fields: Float64Array;
  readonly #bytes: Uint8Array;
  /** All children but the first of each step, by `hashOf`. A collision only loses the older branch. */
  readonly #branches = new Map<number, Step>();
  #end: number = field.count;

  /** Linux provides the pages only when they are used. */
  constructor(sizeBytes: number) {
    this.#bytes = new Uint8Array(sizeBytes);
    this.#fields = new Float64Array(this.#bytes.buffer);
  }

  /** Returns the child with exactly that input. */
  find(parent: Step, input: Input): Step | undefined {
    const first = this.#get(parent + field.firstChild);
    if (first === root) return undefined;
    if (this.#has(first, input)) return first;
    const other = this.#branches.get(hashOf(parent, input));
    return other !== undefined && this.parentOf(other) === parent && this.#has(other, input) ? other : undefined;
  }

  /** Returns undefined if the step does not fit. */
  add(parent: Step, input: Input, answer: Values, core: number): Step | undefined {
    const [step, fields] = [this.#end, this.#fields];
    const end = step + field.count + Math.ceil((input.bytes.length + answer.bytes.length) / fieldBytes);
    if (end > fields.length || this.#branches.size >= branchesMax) {
      this.isFull = true;
      return undefined;
    }
    this.#end = end;
    fields[step + field.parent] = parent;
    fields[step + field.firstChild] = root;
    fields[step + field.sizeMb] = this.sizeMbAt(parent);
    fields[step + field.core] = core;
    fields[step + field.kind] = input.kind;
    fields[step + field.thread] = input.thread;
    this.#store(step + field.input, bytesAt(step), input);
    this.#store(step + field.answer, bytesAt(step) + input.bytes.length, answer);
    if (this.isLeaf(parent)) fields[parent + field.firstChild] = step;
    else this.#branches.set(hashOf(parent, input), step);
    return step;
  }

  parentOf(step: Step): Step {
    return this.#get(step + field.parent);
  }

  /** The core on which the answer was computed. */
  coreOf(step: Step): number {
    return this.#get(step + field.core);
  }

  isLeaf(step: Step): boolean {
    return this.#get(step + field.firstChild) === root;
  }

  /** Its bytes are a view of the tree. */
  inputOf(step: Step): Input {
    const { a, b, bytes } = this.#load(step + field.input, bytesAt(step));
    return { kind: this.#get(step + field.kind), thread: this.#get(step + field.thread), a, b, bytes };
  }

  /** Its bytes are a view of the tree. */
  answerOf(step: Step): Values {
    return this.#load(step + field.answer, bytesAt(step) + this.#get(step + field.input + 2));
  }

  /** The program's memory at its last measurement before that step was added, or at that step. */
  sizeMbAt(step: Step): number {
    return this.#get(step + field.sizeMb);
  }

  noteSize(step: Step, sizeMb: number): void {
    this.#fields[step + field.sizeMb] = sizeMb;
  }

  clear(): void {
    this.#fields.fill(0, root, field.count);
    this.#branches.clear();
    this.#end = field.count;
    this.isFull = false;
  }

  #has(step: Step, input: Input): boolean {
    return (
      this.#get(step + field.kind) === input.kind &&
      this.#get(step + field.thread) === input.thread &&
      areEqual(this.#load(step + field.input, bytesAt(step)), input)
    );
  }

  #get(position: number): number {
    return this.#fields[position] ?? 0;
  }

  #load(position: number, at: number): Values {
    const bytes = this.#bytes.subarray(at, at + this.#get(position + 2));
    return { a: this.#get(position), b: this.#get(position + 1), bytes };
  }

  #store(position: number, at: number, { a, b, bytes }: Values): void {
    this.#fields[position] = a;
    this.#fields[position + 1] = b;
    this.#fields[position + 2] = bytes.length;
    this.#bytes.set(bytes, at);
  }
}

/** Compares all fields and bytes. */
export const areEqual = (one: Values, other: Values): boolean =>
  one.a === other.a && one.b === other.b && Buffer.compare(one.bytes, other.bytes) === 0;

const bytesAt = (step: Step): number => fieldBytes * (step + field.count);

/** FNV-1a. */
function hashOf(parent: Step, { kind, thread, a, b, bytes }: Input): number {
  const prime = 0x0100_0193;
  let hash = 0;
  for (const word of [parent, kind, thread, a, b]) hash = Math.imul(hash ^ word, prime);
  for (let at = 0; at < bytes.length; at++) hash = Math.imul(hash ^ (bytes[at] ?? 0), prime);
  return hash;
}
