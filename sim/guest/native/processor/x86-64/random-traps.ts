/*
 * Gives rdrand and rdseed seeded values. No processor traps them for a process, and only some can hide them from cpuid. So
 * each becomes an invalid instruction in the private memory of the guest, and the supervisor carries it out. Bytes that
 * only may be such an instruction get a breakpoint of the processor, which changes nothing and fires only if they are.
 */
import { breakpointCode, type Fault, type Tracee } from "../../linux/tracee.ts";
import { nextCodeOf } from "./effects.ts";
import { randomSitesOf } from "./random-sites.ts";

/** A private mapping of a real file. */
export interface MappedCode {
  readonly path: string;
  readonly offset: number;
  readonly at: number;
  readonly sizeBytes: number;
}

/** Makes the instruction ud0, which no compiler emits. It keeps its prefixes and its register, so no table is needed. */
const invalidOpcode = 0xff;
const [sigill, sigtrap, carryFlag, arithmeticFlags] = [4, 5, 0x1, 0x8d5];

/** Replaces the certain instructions in a new mapping. Returns the addresses that need a breakpoint. */
export function trapRandomInstructions(tracee: Tracee, { path, offset, at, sizeBytes }: MappedCode): readonly number[] {
  const sites = randomSitesOf(path).filter((site) => site.offset >= offset && site.opcodeOffset < offset + sizeBytes);
  for (const site of sites) if (site.isCertain) tracee.patch(at + site.opcodeOffset - offset, invalidOpcode);
  return sites.filter(({ isCertain }) => !isCertain).map((site) => at + site.offset - offset);
}

/** Carries out the instruction, if the fault comes from one of these traps. Returns whether it does. */
export function answerRandomTrap(tracee: Tracee, fault: Fault, randomBytes: (length: number) => Buffer): boolean {
  const isBreakpoint = fault.signal === sigtrap && fault.code === breakpointCode;
  if (fault.signal !== sigill && !isBreakpoint) return false;
  const match = /^(66)?(?:4(.))?0f(?:ff|c7)f(.)/.exec(nextCodeOf(tracee).toString("hex"));
  // The guest has put other code under the breakpoint, and just goes on.
  if (match === null) return isBreakpoint;
  const [whole, isShort, rexDigit = "0", registerDigit] = match;
  const { registers } = tracee;
  const rex = Number(`0x${rexDigit}`);
  const target = registers.general(8 * (rex & 1) + (Number(`0x${registerDigit}`) & 7));
  const sizeBytes = rex & 8 ? 8 : isShort ? 2 : 4;
  if (sizeBytes === 4) target.fill(0);
  target.set(randomBytes(sizeBytes));
  registers.flags = (registers.flags & ~arithmeticFlags) | carryFlag;
  registers.skipInstruction(whole.length / 2);
  return true;
}
