/*
 * Computes the registers of a function's caller from the description of its frame. Source: DWARF 5 §6.4 and §2.5.
 */

import type { FrameDescription } from "../elf/call-frames.ts";
import { type DwarfReader, UnreadableTable } from "../elf/dwarf-reader.ts";
import { processor } from "../processor/current.ts";

/** The registers in one frame, by their numbers in DWARF. A lost value is undefined. */
export type RegisterValues = readonly (number | undefined)[];

const { register } = processor.stacks;

/** The state of a running function. */
export interface Callee {
  readonly values: RegisterValues;
  /** Returns undefined for a bad address. */
  wordAt(address: number): number | undefined;
}

/** Returns the caller's value of one register. The CFA is the stack pointer from before the call. */
type Rule = (callee: Callee, cfa: number) => number | undefined;

/** The rules at one instruction. A register without a rule still has the caller's value. */
interface Row {
  cfaRegister: number;
  cfaOffset: number;
  cfaExpression: DwarfReader | undefined;
  readonly rules: Map<number, Rule | undefined>;
}

/** @param address of the current instruction, in the file @throws UnreadableTable */
export function describedCaller(description: FrameDescription, address: number, callee: Callee): RegisterValues {
  const { cfaRegister, cfaOffset, cfaExpression, rules } = new RowFinder(description).rowAt(address);
  const cfa = cfaExpression ? evaluate(cfaExpression, callee) : known(callee.values[cfaRegister]) + cfaOffset;
  const values = callee.values.with(register.stack, cfa).map((value, number) => {
    const rule = rules.get(number);
    return rule === undefined ? value : rule(callee, cfa);
  });
  return register.link === undefined ? values : values.with(register.instruction, values[register.link]);
}

/** Carries out the instructions of one description, once. */
class RowFinder {
  readonly #description: FrameDescription;
  readonly #remembered: Row[] = [];
  #row: Row = { cfaRegister: register.stack, cfaOffset: 0, cfaExpression: undefined, rules: new Map() };
  #initialRules: Row["rules"] = new Map();
  /** From the start of the function, in units of code. */
  #location = 0;

  constructor(description: FrameDescription) {
    this.#description = description;
  }

  rowAt(address: number): Row {
    const { common, at, instructions } = this.#description;
    for (const code = common.instructions.copy(); !code.isAtEnd;) this.#step(code);
    this.#initialRules = new Map(this.#row.rules);
    const wanted = (address - at) / common.codeUnit;
    for (const code = instructions.copy(); !code.isAtEnd && this.#location <= wanted;) this.#step(code);
    return this.#row;
  }

  #step(code: DwarfReader): void {
    const row = this.#row;
    const { dataUnit } = this.#description.common;
    const savedAt =
      (units: number): Rule =>
      (callee, cfa) =>
        callee.wordAt(cfa + units * dataUnit);
    const restore = (number: number) => row.rules.set(number, this.#initialRules.get(number));
    const defineCfa = (cfaRegister: number, cfaOffset: number): void => {
      this.#row = { cfaRegister, cfaOffset, cfaExpression: undefined, rules: row.rules };
    };
    const byte = code.fixed(1);
    // Three instructions have an operand in their lower six bits. The comments give the names after DW_CFA.
    switch (byte & 0xc0 || byte) {
      case 0x00: // nop
      case 0x2d: // AARCH64_negate_ra_state. The launcher has switched the signatures off.
        break;
      case 0x40: // advance_loc
        this.#location += byte & 63;
        break;
      case 0x02: // advance_loc1
        this.#location += code.fixed(1);
        break;
      case 0x03: // advance_loc2
        this.#location += code.fixed(2);
        break;
      case 0x04: // advance_loc4
        this.#location += code.fixed(4);
        break;
      case 0x80: // offset
        row.rules.set(byte & 63, savedAt(code.unsigned()));
        break;
      case 0x05: // offset_extended
        row.rules.set(code.unsigned(), savedAt(code.unsigned()));
        break;
      case 0x11: // offset_extended_sf
        row.rules.set(code.unsigned(), savedAt(code.signed()));
        break;
      case 0xc0: // restore
        restore(byte & 63);
        break;
      case 0x06: // restore_extended
        restore(code.unsigned());
        break;
      case 0x07: // undefined
        row.rules.set(code.unsigned(), () => undefined);
        break;
      case 0x08: // same_value
        row.rules.delete(code.unsigned());
        break;
      case 0x09: // register
        row.rules.set(code.unsigned(), savedInRegister(code.unsigned()));
        break;
      case 0x10: // expression
        row.rules.set(code.unsigned(), savedAtExpression(code.block()));
        break;
      case 0x0a: // remember_state
        this.#remembered.push({ ...row, rules: new Map(row.rules) });
        break;
      case 0x0b: // restore_state
        this.#row = known(this.#remembered.pop());
        break;
      case 0x0c: // def_cfa
        defineCfa(code.unsigned(), code.unsigned());
        break;
      case 0x0d: // def_cfa_register
        defineCfa(code.unsigned(), row.cfaOffset);
        break;
      case 0x0e: // def_cfa_offset
        row.cfaOffset = code.unsigned();
        break;
      case 0x0f: // def_cfa_expression
        row.cfaExpression = code.block();
        break;
      case 0x2e: // GNU_args_size
        code.unsigned();
        break;
      default:
        throw new UnreadableTable(`unknown instruction ${byte}`);
    }
  }
}

function savedInRegister(number: number): Rule {
  return ({ values }) => values[number];
}

function savedAtExpression(expression: DwarfReader): Rule {
  return (callee, cfa) => callee.wordAt(evaluate(expression, callee, cfa));
}

const operations = { dereference: 0x06, addConstant: 0x23, firstRegister: 0x70, lastRegister: 0x8f } as const;

/** Knows the operations with which a function describes a stack that it has aligned. They use only one value. */
function evaluate(expression: DwarfReader, { values, wordAt }: Callee, initial?: number): number {
  let value = initial;
  for (const code = expression.copy(); !code.isAtEnd;) {
    const operation = code.fixed(1);
    if (operation === operations.dereference) value = wordAt(known(value));
    else if (operation === operations.addConstant) value = known(value) + code.unsigned();
    else if (operation >= operations.firstRegister && operation <= operations.lastRegister) {
      value = known(values[operation - operations.firstRegister]) + code.signed();
    } else throw new UnreadableTable(`unknown operation ${operation}`);
  }
  return known(value);
}

function known<Value>(value: Value | undefined): Value {
  if (value === undefined) throw new UnreadableTable("a rule needs a value that is lost");
  return value;
}
