/*
 * Gives rdrand and rdseed seeded values. No processor traps them for a process, and only some can hide them from cpuid. So
 * each becomes an invalid instruction in the private memory of the guest, and the supervisor carries it out. Bytes that
 * only may be such an instruction get a breakpoint of the processor, which changes nothing and fires only if they are.
 */
import type { MappedCode, RandomTraps, Trap } from "../contract/processor.ts";
import { randomSitesOf } from "./random-sites.ts";

/** Makes the instruction ud0, which no compiler emits. It keeps its prefixes and its register, so no table is needed. */
const invalidOpcode = 0xff;
const [carryFlag, arithmeticFlags] = [0x1, 0x8d5];
/** The registers for breakpoints: their number, and the offsets in `struct user` of the first and of their switches. */
const debugRegisters = { count: 4, first: 848, control: 904 } as const;

/** Only the first four breakpoints of a process take effect. */
export const randomTraps: RandomTraps = { place, breakpointWrites, answer };

function place({ path, offset, at, sizeBytes }: MappedCode, patch: (at: number, byte: number) => void): number[] {
  const sites = randomSitesOf(path).filter((site) => site.offset >= offset && site.opcodeOffset < offset + sizeBytes);
  for (const site of sites) if (site.isCertain) patch(at + site.opcodeOffset - offset, invalidOpcode);
  return sites.filter(({ isCertain }) => !isCertain).map((site) => at + site.offset - offset);
}

function breakpointWrites(addresses: readonly number[]): (readonly [number, number])[] {
  const { count, first, control } = debugRegisters;
  const writes = addresses.slice(0, count).map((at, position) => [first + 8 * position, at] as const);
  return [...writes, [control, writes.reduce((switches, _, position) => switches | (1 << (2 * position)), 0)]];
}

function answer({ registers, code, randomBytes }: Trap): boolean {
  const match = /^(66)?(?:4(.))?0f(?:ff|c7)f(.)/.exec(code.toString("hex"));
  if (match === null) return false;
  const [whole, isShort, rexDigit = "0", registerDigit] = match;
  const rex = Number(`0x${rexDigit}`);
  const target = registers.general(8 * (rex & 1) + (Number(`0x${registerDigit}`) & 7));
  const sizeBytes = rex & 8 ? 8 : isShort ? 2 : 4;
  if (sizeBytes === 4) target.fill(0);
  target.set(randomBytes(sizeBytes));
  registers.flags = (registers.flags & ~arithmeticFlags) | carryFlag;
  registers.skipInstruction(whole.length / 2);
  return true;
}
