/*
 * Finds the function at an address of a module. An optimizer splits and copies functions, and gives the pieces names such
 * as `put.cold` and `put.part.0`. Here they all belong to `put`.
 */
import type { ElfSymbol } from "../elf/elf-tables.ts";

/** A function, or a piece of one. */
export interface FunctionSymbol extends ElfSymbol {
  /** The symbol of the whole function. */
  readonly functionName: string;
}

const pieceSuffix = /(?:\.(?:cold|localalias|(?:cold|part|isra|constprop|lto_priv|llvm|__uniq)\.\d+))+$|@.*/;

/** The functions of one module. */
export class Symbols {
  readonly #all: readonly FunctionSymbol[];

  constructor(symbols: readonly ElfSymbol[]) {
    this.#all = symbols.map((symbol) => ({ functionName: symbol.name.replace(pieceSuffix, ""), ...symbol }));
  }

  /** Of several names for the same code, returns the shortest: `free` rather than `__libc_free`. */
  at(address: number): FunctionSymbol | undefined {
    const aliases = this.#all.filter(({ at, sizeBytes }) => address >= at && address < at + sizeBytes);
    return aliases.sort((a, b) => a.name.length - b.name.length)[0];
  }

  named(wanted: string): FunctionSymbol | undefined {
    return this.#all.find(({ name }) => name === wanted);
  }

  /** Where a piece would begin if the pieces of its function lay in a row. So no two of their instructions share an offset. */
  offsetOf(piece: FunctionSymbol): number {
    return this.#all
      .filter(({ functionName, name }) => functionName === piece.functionName && name < piece.name)
      .reduce((sum, { sizeBytes }) => sum + sizeBytes, 0);
  }
}
