/*
 * Describes what an instruction of x86-64 reads and writes.
 */
import type { Instruction, Register, UsedMemory, UsedRegister } from "iced-x86";
import type { Effect, Reference } from "../contract/effect.ts";
import { flagPlaces, furtherPlace, generalPlace, isInteger, type Place, vectorPlace } from "../contract/places.ts";
import { iced } from "./decoder.ts";

/** The instructions through which a counter can be followed, by iced's names. */
const operations = [
  ["move", /^(?:Mov|Movzx|Push|Pop|(?:M|Vm)ov(?:[au]p[sd]|dq[au]))$/],
  ["add", /^(?:Add|Inc|Dec)$/],
  ["subtract", /^Sub$/],
  ["address", /^Lea$/],
  ["exchange", /^Xchg$/],
  ["exchangeAdd", /^Xadd$/],
  ["compareExchange", /^Cmpxchg$/],
  ["compare", /^Cmp$/],
  ["mask", /^(?:And|Test)$/],
  ["nothing", /^Vzeroupper$/],
] as const;

const stackPointer = generalPlace(4);

/** The result stays valid after the instruction is freed. */
export function effectOf(instruction: Instruction): Effect<Place | Reference> {
  const { FlowControl, Mnemonic, OpAccess } = iced();
  const uses = usesOf(instruction);
  const memory = uses.flatMap(({ where }) => ("terms" in where ? where : []));
  // A conditional write may keep the old value, so it counts as a read too.
  const reads = uses
    .filter(({ where, access }) => access !== OpAccess.Write || where === furtherPlace)
    .map(({ where }) => where)
    .concat(flagPlaces(instruction.rflagsRead));
  // The stack pointer does not depend on the value that is pushed.
  const writes = uses
    .filter(({ access }) => access !== OpAccess.Read && access !== OpAccess.CondRead)
    .map(({ where }) => where)
    .filter((where) => !(instruction.isStackInstruction && "at" in where && where.at === stackPointer.at));
  const name = Mnemonic[instruction.mnemonic];
  const isOpaque = instruction.isVsib || /^(?:Rd|Xbegin|Syscall)/.test(name) || memory.some((it) => it.sizeBytes === 0);
  const steers = instruction.flowControl !== FlowControl.Next || instruction.isStringInstruction;
  const [operation] = operations.find(([, names]) => names.test(name)) ?? [];
  return {
    operation: isOpaque ? "opaque" : (operation ?? "other"),
    operands: operation === undefined ? [] : operandsOf(instruction, memory),
    reads,
    writes,
    writtenFlags: flagPlaces(instruction.rflagsModified),
    steering: steers ? reads : memory.flatMap(({ terms }) => terms),
    isAtomic: instruction.hasLockPrefix || (operation === "exchange" && memory.length > 0),
  };
}

function usesOf(instruction: Instruction): readonly { readonly where: Place | Reference; readonly access: number }[] {
  const { InstructionInfoFactory, MemorySizeExt, Register, RegisterExt } = iced();
  const factory = new InstructionInfoFactory();
  const info = factory.info(instruction);
  const [registers, memory]: [UsedRegister[], UsedMemory[]] = [info.usedRegisters(), info.usedMemory()];
  const referenceOf = (used: UsedMemory): Reference => ({
    terms: termsOf(used),
    displacement: used.displacement,
    isOfThread: used.segment === Register.FS,
    // A single step makes one repetition of an instruction for strings.
    sizeBytes: MemorySizeExt.size((instruction.isStringInstruction ? instruction : used).memorySize),
  });
  const uses = [
    ...registers
      .filter(({ register }) => !RegisterExt.isSegmentRegister(register))
      .map(({ register, access }) => ({ where: placeOf(register), access })),
    ...memory.map((used) => ({ where: referenceOf(used), access: used.access })),
  ];
  for (const each of [...registers, ...memory, info, factory]) each.free();
  return uses;
}

function operandsOf(instruction: Instruction, memory: readonly Reference[]): (Place | Reference | bigint)[] {
  const { Mnemonic, OpKind } = iced();
  const { mnemonic, memoryBase: base, memoryIndex: index, memoryIndexScale: scale } = instruction;
  // iced lists the memory that is read before the memory that is written.
  const [read, written] = [memory.slice(0, 1), memory.slice(-1)];
  const named = Array.from({ length: instruction.opCount }).flatMap<Place | Reference | bigint>((_, position) => {
    const kind = instruction.opKind(position);
    if (kind === OpKind.Register) return placeOf(instruction.opRegister(position));
    if (kind !== OpKind.Memory) return instruction.immediate(position);
    if (mnemonic === Mnemonic.Lea) return termsOf({ base, index, scale });
    return mnemonic === Mnemonic.Pop ? written : read;
  });
  if (mnemonic === Mnemonic.Push) return [...written, ...named];
  if (mnemonic === Mnemonic.Cmpxchg) return [...named, generalPlace(0)];
  return mnemonic === Mnemonic.Pop ? [...named, ...read] : named;
}

const termsOf = ({ base, index, scale }: Pick<UsedMemory, "base" | "index" | "scale">): Place[] =>
  [base, ...Array.from({ length: scale }, () => index)].map(placeOf).filter(isInteger);

function placeOf(register: Register): Place {
  const { Register, RegisterExt } = iced();
  const [number, sizeBytes] = [RegisterExt.number(RegisterExt.fullRegister(register)), RegisterExt.size(register)];
  const isSecondByte = register >= Register.AH && register <= Register.BH;
  if (RegisterExt.isGPR(register)) return { at: generalPlace(number).at + Number(isSecondByte), sizeBytes };
  if (!RegisterExt.isVectorRegister(register) || number > 15) return furtherPlace;
  const whole = vectorPlace(number);
  return { at: whole.at, sizeBytes: Math.min(sizeBytes, whole.sizeBytes) };
}
