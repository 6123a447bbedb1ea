/*
 * Describes what an instruction of arm64 reads and writes. It knows integers, branches, loads and stores, and every other
 * instruction is opaque. That must include ldxr and stxr: a single step between them makes the store fail, so the code
 * that tries again would look like a loop that waits. Source: "A64 Instruction Set Encoding" in Arm's reference manual.
 */
import type { Effect, Where } from "../contract/effect.ts";
import { flag, flagPlaces, generalPlace, orderFlags, type Place } from "../contract/places.ts";
import { effect, type Form, field, Instruction, nothing, type Operand, opaque, placesIn } from "./instruction.ts";
import { memoryForms } from "./memory-effects.ts";
import { reg } from "./registers.ts";

const { zero, carry, sign, overflow } = flag;
/** The flags that eq, cs, mi, vs, hi, ge, gt and al read. The lowest bit of a condition only negates it. */
const conditions = [zero, carry, sign, overflow, carry | zero, sign | overflow, sign | overflow | zero, 0];
/** A larger shift would repeat a term of a sum too often. */
const shiftMax = 4;

/** The first form that fits describes an instruction. */
export const forms: readonly Form[] = [
  // The launcher has switched off the keys, so the hints that sign a pointer change nothing.
  [0xffff_fc1f, 0xd503_201f, () => nothing], // nop, yield, wfe, paciasp and the other hints below 32
  [0xffff_ff3f, 0xd503_241f, () => nothing], // bti
  [0xffff_f09f, 0xd503_309f, () => nothing], // dsb, dmb, isb, sb
  // A write to the thread pointer is opaque, so it is a constant in a loop.
  [0xffff_ffe0, 0xd53b_d040, (it) => effect("other", [it.d], [])], // mrs of tpidr_el0

  [0x7c00_0000, 0x1400_0000, (it) => branch([], it.bits(31))], // b, bl
  [0xff00_0000, 0x5400_0000, (it) => branch(conditionAt(it, 0))], // b.cond
  [0x7c00_0000, 0x3400_0000, (it) => branch([it.d])], // cbz, cbnz, tbz, tbnz
  [0xff9f_fc1f, 0xd61f_0000, (it) => branch([it.n], it.bits(21))], // br, blr, ret

  [0x1f00_0000, 0x1000_0000, (it) => effect("other", [it.d], [])], // adr, adrp
  [0x1f80_0000, 0x1100_0000, sumWithConstant],
  [0x1f80_0000, 0x1200_0000, logicWithConstant],
  [0x1f80_0000, 0x1280_0000, (it) => effect("other", [it.d], it.bits(29, 2) === 3 ? [it.d] : [])], // movn, movz, movk
  [0x1f80_0000, 0x1300_0000, bitField],
  [0x7f80_0000, 0x1380_0000, ofTwo], // extr

  [0x7fe0_ffe0, 0x2a00_03e0, (it) => effect("move", [it.d], [it.m])], // mov
  [0x1f00_0000, 0x0a00_0000, (it) => withFlags(ofTwo(it), it.bits(29, 2) === 3)], // and, orr, eor, bic
  [0x1f20_0000, 0x0b00_0000, sumWithShift],
  [0x1fe0_0000, 0x0b20_0000, sumWithExtension],
  [0x3fe0_0800, 0x1a80_0000, (it) => effect("other", [it.d], [it.n, it.m, ...conditionAt(it, 12)])], // csel, cset
  [0x3fe0_0410, 0x3a40_0000, conditionalComparison],
  [0x7fe0_f800, 0x1ac0_0800, ofTwo], // udiv, sdiv
  [0x7fe0_f000, 0x1ac0_2000, ofTwo], // lsl, lsr, asr, ror
  [0x7fff_e000, 0x5ac0_0000, (it) => effect("other", [it.d], [it.n])], // rbit, rev, clz
  [0x7f00_0000, 0x1b00_0000, (it) => effect("other", [it.d], [it.n, it.m, it.orZero(field.a)])], // madd, umulh
  ...memoryForms,
];

/** Code that cannot be read is opaque too. */
export function effectOf(code: Buffer, at: number): Effect<Where> {
  if (code.length < 4) return opaque;
  const word = code.readUInt32LE();
  const [, , describe] = forms.find(([mask, value]) => (word & mask) === (value | 0)) ?? [];
  return describe?.(new Instruction(word, at)) ?? opaque;
}

const conditionAt = (it: Instruction, from: number): Place[] =>
  flagPlaces(conditions[it.bits(from + 1, 3)] ?? orderFlags);

const withFlags = (plain: Effect<Where>, setsFlags: boolean): Effect<Where> =>
  setsFlags ? { ...plain, writtenFlags: flagPlaces(orderFlags) } : plain;

const branch = (deciding: readonly Operand[], links = 0): Effect<Where> => ({
  ...effect("other", links ? [generalPlace(reg.link)] : [], deciding),
  steering: placesIn(deciding),
});

function ofTwo(it: Instruction): Effect<Where> {
  return effect("other", [it.d], [it.n, it.m]);
}

/** adds, subs, cmn and cmp. */
function sumWithFlags(it: Instruction, inputs: readonly Operand[]): Effect<Where> {
  const difference = it.d === 0n ? "compare" : "subtract";
  return withFlags(effect(it.bits(30) ? difference : "add", [it.d], inputs), true);
}

function sumWithConstant(it: Instruction): Effect<Where> {
  const [input, constant] = [it.orStack(field.n), BigInt(it.bits(10, 12) << (12 * it.bits(22)))];
  return it.bits(29) ? sumWithFlags(it, [input, constant]) : effect("address", [it.orStack(field.d)], [input]);
}

function sumWithShift(it: Instruction): Effect<Where> {
  const [shift, isLeftShift] = [it.bits(10, 6), it.bits(22, 2) === 0];
  if (it.bits(29)) return shift === 0 ? sumWithFlags(it, [it.n, it.m]) : withFlags(ofTwo(it), true);
  if (it.bits(30)) return shift === 0 ? effect("subtract", [it.d], [it.n, it.m]) : ofTwo(it);
  if (!isLeftShift || shift > shiftMax) return ofTwo(it);
  return effect("address", [it.d], [it.n, ...Array.from({ length: 2 ** shift }, () => it.m)]);
}

function sumWithExtension(it: Instruction): Effect<Where> {
  const setsFlags = it.bits(29) === 1;
  const inputs = [it.orStack(field.n), it.orZero(field.m, 2 ** it.bits(13, 2))];
  return withFlags(effect("other", [setsFlags ? it.d : it.orStack(field.d)], inputs), setsFlags);
}

/** ccmp and ccmn. */
function conditionalComparison(it: Instruction): Effect<Where> {
  return withFlags(effect("other", [], [it.n, it.bits(11) ? 0n : it.m, ...conditionAt(it, 12)]), true);
}

/** and, orr, eor and ands. The constant repeats a rotated run of ones. */
function logicWithConstant(it: Instruction): Effect<Where> {
  const [isAnd, setsFlags, ones] = [it.bits(29, 2) === 0, it.bits(29, 2) === 3, it.bits(10, 6) + 1];
  const target = setsFlags ? it.d : it.orStack(field.d);
  const isLowRun = it.bits(16, 6) === 0 && (it.bits(31) ? it.bits(22) === 1 : ones < 32);
  if (!isLowRun || !(isAnd || setsFlags)) return withFlags(effect("other", [target], [it.n]), setsFlags);
  if (isAnd && isWidth(ones)) return effect("move", [target], [it.orZero(field.n, ones / 8)]);
  return withFlags(ofLowBits(it, target, ones), setsFlags);
}

/** sbfm, bfm and ubfm, which are also the shifts by a constant and the extensions. */
function bitField(it: Instruction): Effect<Where> {
  if (it.bits(29)) return effect("other", [it.d], [it.n, it.d]);
  const count = it.bits(10, 6) + 1;
  if (it.bits(16, 6) > 0 || !isWidth(count)) return ofLowBits(it, it.d, count);
  return effect(it.bits(30) ? "move" : "extend", [it.d], [it.orZero(field.n, count / 8)]);
}

const isWidth = (bits: number): boolean => bits === 8 || bits === 16 || bits === 32;

const ofLowBits = (it: Instruction, target: Operand, count: number): Effect<Where> =>
  effect("mask", [target], [it.n, 2n ** BigInt(count) - 1n]);
