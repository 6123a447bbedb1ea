/*
 * Describes the loads, the stores and the atomic instructions of arm64. Some also add a constant to their base register.
 * That needs no entry: the base decides an address, so a loop only waits if it is the same in each round.
 */
import type { Effect, Reference, Term, Where } from "../contract/effect.ts";
import { vectorPlace } from "../contract/places.ts";
import { effect, type Form, field, type Instruction, nothing, type Operand, opaque } from "./instruction.ts";

/** The first form that fits describes an instruction. */
export const memoryForms: readonly Form[] = [
  [0x3b00_0000, 0x3900_0000, (it) => single(it, it.bits(10, 12) * sizeOf(it))], // ldr, str
  [0x3b20_0400, 0x3800_0400, withUpdate],
  [0x3b20_0000, 0x3800_0000, (it) => single(it, it.signed(12, 9))], // ldur, stur
  [0x3b20_4c00, 0x3820_4800, indexed],
  [0x3f20_0c00, 0x1900_0000, (it) => single(it, it.signed(12, 9))], // ldapur, stlur
  [0xbf00_0000, 0x1800_0000, literal],
  [0x7e00_0000, 0x2800_0000, (it) => pair(it, it.widthBytes)], // ldp, stp
  [0x3e00_0000, 0x2c00_0000, (it) => (it.bits(30, 2) === 3 ? opaque : pair(it, 4 << it.bits(30, 2)))], // of vectors
  [0x3fff_7c00, 0x089f_7c00, (it) => effect("move", [cellOf(it)], [dataOf(it, field.d)])], // stlr
  [0x3fff_7c00, 0x08df_7c00, (it) => effect("move", [dataOf(it, field.d)], [cellOf(it)])], // ldar
  [0x3fff_fc00, 0x38bf_c000, (it) => effect("move", [dataOf(it, field.d)], [cellOf(it)])], // ldapr
  [0x3fa0_7c00, 0x08a0_7c00, compareAndSwap],
  [0x3f20_fc00, 0x3820_0000, (it) => update(it, "exchangeAdd")], // ldadd
  [0x3f20_fc00, 0x3820_8000, (it) => update(it, "exchange")], // swp
  [0x3f20_8c00, 0x3820_0000, (it) => update(it, "other")], // ldclr, ldeor, ldset, and the extremes
];

const isVector = (it: Instruction): boolean => it.bits(26) === 1;
const sizeOf = (it: Instruction): number => (isVector(it) && it.bits(23) ? 16 : 2 ** it.bits(30, 2));

/** The register in that field, which the instruction loads or stores. */
const dataOf = (it: Instruction, from: number, sizeBytes = sizeOf(it)): Operand =>
  isVector(it) ? { at: vectorPlace(it.bits(from, 5)).at, sizeBytes } : it.orZero(from, sizeBytes);

const cellOf = (it: Instruction, offset = 0, index: readonly Term[] = []): Reference => ({
  terms: [it.orStack(field.n, 8), ...index],
  displacement: BigInt(offset),
  isOfThread: false,
  sizeBytes: sizeOf(it),
});

function single(it: Instruction, offset: number, index: readonly Term[] = []): Effect<Where> {
  const [cell, data] = [cellOf(it, offset, index), dataOf(it, field.d)];
  if (isVector(it) || !it.bits(23))
    return it.bits(22) ? effect("move", [data], [cell]) : effect("move", [cell], [data]);
  // With 8 bytes, the code of a signed load means a prefetch.
  return cell.sizeBytes === 8 ? nothing : effect("extend", [it.orZero(field.d, it.bits(22) ? 4 : 8)], [cell]);
}

/** If such an instruction also updates its base, the result depends on the model. */
const movesBase = (it: Instruction, from: number): boolean =>
  !isVector(it) && it.bits(from, 5) === it.bits(field.n, 5) && it.orZero(from) !== 0n;

/** ldr and str that update their base, before or after the access. */
function withUpdate(it: Instruction): Effect<Where> {
  return movesBase(it, field.d) ? opaque : single(it, it.bits(11) ? it.signed(12, 9) : 0);
}

function indexed(it: Instruction): Effect<Where> {
  const index = it.orZero(field.m, it.bits(13) ? 8 : 4);
  if (typeof index === "bigint") return single(it, 0);
  const terms = Array.from({ length: it.bits(12) ? sizeOf(it) : 1 }, () => ({ ...index, isSigned: it.bits(15) === 1 }));
  return single(it, 0, terms);
}

/** Loads a constant near the code. */
function literal(it: Instruction): Effect<Where> {
  const [sizeBytes, displacement] = [4 << it.bits(30), BigInt(it.at + 4 * it.signed(5, 19))];
  return effect("move", [it.orZero(field.d, sizeBytes)], [{ terms: [], displacement, isOfThread: false, sizeBytes }]);
}

function pair(it: Instruction, sizeBytes: number): Effect<Where> {
  if (it.bits(23) && (movesBase(it, field.d) || movesBase(it, field.a))) return opaque;
  // The result of two loads into one register also depends on the model.
  if (it.bits(22) && it.bits(field.d, 5) === it.bits(field.a, 5)) return opaque;
  const updatesLater = it.bits(23, 2) === 1;
  const first = updatesLater ? 0 : it.signed(15, 7) * sizeBytes;
  const cells = [first, first + sizeBytes].map((offset) => ({ ...cellOf(it, offset), sizeBytes }));
  const data = [field.d, field.a].map((from) => dataOf(it, from, sizeBytes));
  return it.bits(22) ? effect("movePair", data, cells) : effect("movePair", cells, data);
}

function compareAndSwap(it: Instruction): Effect<Where> {
  const [cell, expected] = [cellOf(it), dataOf(it, field.m)];
  return { ...effect("compareExchange", [cell, expected], [cell, dataOf(it, field.d), expected]), isAtomic: true };
}

function update(it: Instruction, operation: Effect["operation"]): Effect<Where> {
  const cell = cellOf(it);
  return { ...effect(operation, [cell, dataOf(it, field.d)], [cell, dataOf(it, field.m)]), isAtomic: true };
}
