/*
 * Rewrites a Go program in WebAssembly, so that V8 compiles it to faster code. It computes the same, so no digest changes.
 *
 * Its memory gets a fixed size. Otherwise V8 loads the address of the memory again after each call.
 *
 * Go can resume a function after each of its calls. So it gives all functions this form, and sends each jump through
 * the table (`cmd/internal/obj/wasm/wasmobj.go`):
 *
 *     loop
 *       block … block  local.get 0  br_table  end  PART 0  end  PART 1 … end  PART n
 *     end
 *
 * A jump is `i32.const PLACE  local.set 0  br LOOP`. If it leads to a later part, it can leave the block before that part.
 */

const op = {
  ...{ block: 0x02, loop: 0x03, if: 0x04, end: 0x0b, br: 0x0c, brIf: 0x0d, brTable: 0x0e },
  ...{ localGet: 0x20, localSet: 0x21, i32Const: 0x41, f32Const: 0x43, f64Const: 0x44, i32Eqz: 0x45, prefix: 0xfc },
} as const;
const headerBytes = 8;
const section = { memory: 5, code: 10 } as const;
const pageBytes = 65_536;
/** `global.get 0  local.set 1`: a function with Go's calling convention begins with a copy of the stack pointer. */
const prologue = [0x23, 0, op.localSet, 1];
const dispatch = [op.localGet, 0, op.brTable];
/** A call, in contrast to a resumption, begins with part 0 and needs no table. */
const shortcut = [op.localGet, 0, op.i32Eqz, op.brIf, 0];
/** Sizes are written before they are known, so each has the longest form. */
const sizeBytes = 5;

/** How many numbers follow each instruction. -1: another form, or an instruction that Go does not use. */
const operandCounts = new Int8Array(256).fill(-1);
for (const [first, last, count] of [
  [0x00, 0x01, 0], // unreachable, nop
  [0x05, 0x05, 0], // else
  [0x0c, 0x0d, 1], // br, br_if
  [0x0f, 0x0f, 0], // return
  [0x10, 0x10, 1], // call
  [0x11, 0x11, 2], // call_indirect
  [0x1a, 0x1b, 0], // drop, select
  [0x20, 0x24, 1], // variables
  [0x28, 0x3e, 2], // loads and stores
  [0x3f, 0x40, 1], // the size of the memory
  [0x42, 0x42, 1], // i64.const
  [0x45, 0xc4, 0], // arithmetic
] as const) {
  operandCounts.fill(count, first, last + 1);
}

/** @param module must be valid. A function of another form stays as it is */
export const tuned = (module: Uint8Array, memoryBytes: number): Uint8Array => new Rewriter(module).rewrite(memoryBytes);

class Rewriter {
  readonly #input: Uint8Array;
  readonly #output: Uint8Array;
  #at = headerBytes;
  /** The input before this position is in the output, or has been replaced. */
  #copied = 0;
  #length = 0;

  constructor(input: Uint8Array) {
    this.#input = input;
    // A function grows by at most 9 bytes, and has at least 4. Untouched pages cost nothing.
    this.#output = new Uint8Array(4 * input.length);
  }

  rewrite(memoryBytes: number): Uint8Array {
    while (this.#at < this.#input.length) {
      const kind = this.#byte();
      if (kind === section.code) this.#sized(() => this.#rewriteFunctions());
      else if (kind === section.memory) this.#sized((end) => this.#replaceMemory(end, memoryBytes / pageBytes));
      else this.#skip(this.#number());
    }
    this.#copyTo(this.#input.length);
    return this.#output.subarray(0, this.#length);
  }

  #replaceMemory(end: number, pages: number): void {
    const [count, hasMaximum] = [1, 1];
    this.#copied = end;
    for (const number of [count, hasMaximum, pages, pages]) this.#write(number);
  }

  #rewriteFunctions(): void {
    const rewriteFunction = (): void => this.#rewriteFunction();
    for (let count = this.#number(); count > 0; count--) this.#sized(rewriteFunction);
  }

  /** Reads a size and that many bytes, of which `rewrite` may replace some. */
  #sized(rewrite: (end: number) => void): void {
    this.#copyTo(this.#at);
    const size = this.#number();
    const [end, sizeAt] = [this.#at + size, this.#length];
    this.#copied = this.#at;
    this.#length += sizeBytes;
    rewrite(end);
    this.#at = end;
    this.#copyTo(end);
    const newSize = this.#length - sizeAt - sizeBytes;
    for (let digit = 0; digit < sizeBytes; digit++) {
      this.#output[sizeAt + digit] = ((newSize >>> (7 * digit)) & 0x7f) | (digit < sizeBytes - 1 ? 0x80 : 0);
    }
  }

  #rewriteFunction(): void {
    this.#skipNumbers(2 * this.#number());
    if (!this.#takes(prologue)) return;
    let loopAt: number | undefined;
    let blocks = 0;
    for (; this.#input[this.#at] === op.block || this.#input[this.#at] === op.loop; this.#skip(2)) {
      if (this.#input[this.#at] === op.loop) [loopAt, blocks] = [this.#length + this.#at - this.#copied, 0];
      else blocks += 1;
    }
    this.#copyTo(this.#at);
    if (!this.#takes(dispatch)) return;
    const partOfPlace: number[] = [];
    for (let count = this.#number(); count >= 0; count--) partOfPlace.push(this.#number());
    if (partOfPlace[0] === 0) for (const byte of shortcut) this.#output[this.#length++] = byte;
    // V8 checks for interrupts at the start of a loop, and keeps its variables in fewer registers.
    if (loopAt !== undefined && !this.#rewriteJumps(partOfPlace, blocks)) this.#output[loopAt] = op.block;
  }

  /** Reads up to the end of the loop. Returns false if no jump to its start remains. */
  #rewriteJumps(partOfPlace: readonly number[], blocks: number): boolean {
    const input = this.#input;
    let isLoopUsed = false;
    /** The open blocks inside the loop: those of the later parts, and in them those of the present part. */
    let [laterParts, depth] = [blocks, blocks];
    while (depth >= 0) {
      const start = this.#at;
      const code = this.#byte();
      if (code === op.i32Const) {
        const place = this.#number();
        if (input[this.#at] !== op.localSet || input[this.#at + 1] !== 0 || input[this.#at + 2] !== op.br) continue;
        this.#skip(3);
        if (this.#number() !== depth) continue;
        const blocksOutside = blocks - (partOfPlace[place] ?? 0);
        if (blocksOutside > laterParts) isLoopUsed = true;
        else this.#replaceWithBranch(start, depth - blocksOutside);
      } else if (code === op.end) laterParts = Math.min(laterParts, --depth);
      else if (code >= op.block && code <= op.if) {
        depth += 1;
        this.#skip(1);
      } else if (code === op.br || code === op.brIf) isLoopUsed = this.#number() === depth || isLoopUsed;
      else if (!this.#skipOperands(code)) return true;
    }
    return isLoopUsed;
  }

  /** Returns false for an unknown instruction. */
  #skipOperands(code: number): boolean {
    const count = operandCounts[code] ?? -1;
    if (count >= 0) this.#skipNumbers(count);
    else if (code === op.f32Const) this.#skip(4);
    else if (code === op.f64Const) this.#skip(8);
    else if (code === op.prefix) {
      // 0 to 7 are conversions, 10 is memory.copy, and 11 is memory.fill.
      const kind = this.#number();
      if (kind === 10 || kind === 11) this.#skip(12 - kind);
      else return kind < 8;
    } else return false;
    return true;
  }

  #replaceWithBranch(start: number, depth: number): void {
    this.#copyTo(start);
    this.#copied = this.#at;
    this.#output[this.#length++] = op.br;
    this.#write(depth);
  }

  #write(number: number): void {
    let rest = number;
    for (; rest > 0x7f; rest >>>= 7) this.#output[this.#length++] = (rest & 0x7f) | 0x80;
    this.#output[this.#length++] = rest;
  }

  #copyTo(end: number): void {
    this.#output.set(this.#input.subarray(this.#copied, end), this.#length);
    this.#length += end - this.#copied;
    this.#copied = end;
  }

  #takes(bytes: readonly number[]): boolean {
    return bytes.every((byte) => this.#byte() === byte);
  }

  #byte(): number {
    return this.#input[this.#at++] ?? 0;
  }

  /** LEB128 of at most 32 bits. */
  #number(): number {
    for (let value = 0, shift = 0; ; shift += 7) {
      const byte = this.#byte();
      value |= (byte & 0x7f) << shift;
      if (byte < 0x80) return value;
    }
  }

  #skipNumbers(count: number): void {
    for (let left = count; left > 0;) if (this.#byte() < 0x80) left -= 1;
  }

  #skip(bytes: number): void {
    this.#at += bytes;
  }
}
