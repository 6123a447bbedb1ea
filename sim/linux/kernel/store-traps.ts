/*
 * Finds the stores of one address space into mapped files. The real mappings are read-only, and the first store into a
 * page makes that page writable. Such a trap takes no virtual time, and depends on no feature of the real kernel.
 * /proc/self/maps can therefore show a writable shared mapping as read-only.
 */

import { pageBytes, roundUp } from "../bytes.ts";
import type { StoredPages } from "../files/stored-pages.ts";
import { processor } from "../processor/current.ts";
import { E, Refusal } from "../ptrace/errors.ts";
import { must } from "../ptrace/supervisor.ts";
import type { Fault, PageGuard, Tracee } from "../ptrace/tracee.ts";
import { signals } from "./signals.ts";

/** The rights of a mapping. */
export const protection = { none: 0, read: 1, write: 2, execute: 4 } as const;
/** SEGV_ACCERR, and also BUS_ADRERR. */
const refusedAccess = 2;
const instructionBytesMax = processor.instructions.bytesMax;

/** Whole pages that show one file. */
interface Region {
  readonly at: number;
  readonly end: number;
  readonly offset: number;
  /** As the guest has asked for it. */
  readonly protection: number;
  readonly pages: StoredPages;
}

/** One for each address space. */
export class StoreTraps implements PageGuard {
  isActive = false;
  #regions: readonly Region[] = [];
  /** The files with writable pages, each with its epoch at the first of them. */
  readonly #opened: Map<StoredPages, number>;

  /** @param original that of the space which a fork has copied */
  constructor(original?: StoreTraps) {
    this.#opened = new Map(original === undefined ? [] : original.#opened);
    if (original === undefined) return;
    this.isActive = original.isActive;
    this.#regions = original.#regions;
  }

  /** Takes each new mapping. Only one with `pages` gets traps. */
  noteMapping(tracee: Tracee, { pages, ...place }: Omit<Region, "pages"> & { pages: StoredPages | undefined }): void {
    this.#take(place.at, place.end);
    if (pages !== undefined) this.#add(tracee, { ...place, pages });
  }

  /** Returns the result of that real mremap(2), which needs equal rights in its whole range. */
  remap(tracee: Tracee, at: number, [oldBytes, sizeBytes]: readonly [number, number], call: () => number): number {
    const [region] = this.#within(at, at + pageBytes);
    if (region !== undefined) this.#close(tracee, region.pages);
    const to = call();
    if (to < 0) return to;
    const end = to + roundUp(sizeBytes);
    this.#take(at, at + roundUp(oldBytes));
    this.#take(to, end);
    if (region !== undefined) this.#add(tracee, { ...region, at: to, end });
    return to;
  }

  afterFreeCall(tracee: Tracee, name: string, [at = 0, length = 0, rights = 0]: readonly number[]): void {
    if (name === "madvise") return;
    for (const region of this.#take(at, at + roundUp(length)))
      if (name === "mprotect") this.#add(tracee, { ...region, protection: rights | 0 });
  }

  beforeRun(tracee: Tracee): void {
    for (const [pages, epoch] of this.#opened) if (pages.epoch !== epoch) this.#close(tracee, pages);
  }

  beforeWrite(tracee: Tracee, at: number, length: number): void {
    for (const part of this.#within(at - (at % pageBytes), roundUp(at + length)))
      if (part.protection & protection.write && !this.#open(tracee, part)) throw new Refusal(E.FAULT);
  }

  resolve(tracee: Tracee, fault: Fault): Fault | undefined {
    const { signal, code, address } = fault;
    const at = address - (address % pageBytes);
    const [page] = signal === signals.segv && code === refusedAccess ? this.#within(at, at + pageBytes) : [];
    if (page === undefined || !(page.protection & protection.write)) return fault;
    const distance = address - tracee.registers.instructionAt;
    const isFetch = distance >= 0 && distance < instructionBytesMax && !(page.protection & protection.execute);
    if (isFetch) return fault;
    return this.#open(tracee, page) ? undefined : { ...fault, signal: signals.bus };
  }

  /** Returns false if the file cannot take a store into one of these pages. */
  #open(tracee: Tracee, part: Region): boolean {
    const { pages } = part;
    for (let at = part.at; at < part.end; at += pageBytes) if (!pages.admit(part.offset + at - part.at)) return false;
    const around = pages.isComplete ? undefined : this.#regions.find(({ at, end }) => at <= part.at && part.at < end);
    const { at, end } = around ?? part;
    const allow = (): number => tracee.call("mprotect", at, end - at, part.protection);
    if (allow() < 0) {
      // Many files together have reached the limit of real mappings.
      for (const other of this.#opened.keys()) this.#close(tracee, other);
      must(allow(), "mprotect");
    }
    if (!this.#opened.has(pages)) this.#opened.set(pages, pages.epoch);
    return true;
  }

  #close(tracee: Tracee, pages: StoredPages): void {
    for (const region of this.#regions) if (region.pages === pages) protect(tracee, region);
    this.#opened.delete(pages);
  }

  #add(tracee: Tracee, region: Region): void {
    this.isActive = true;
    this.#regions = [...this.#regions, region];
    protect(tracee, region);
  }

  #within(at: number, end: number): Region[] {
    return this.#regions
      .filter((region) => Math.max(region.at, at) < Math.min(region.end, end))
      .map((region) => {
        const from = Math.max(region.at, at);
        return { ...region, at: from, end: Math.min(region.end, end), offset: region.offset + from - region.at };
      });
  }

  /** Removes the parts within that range, and returns them. */
  #take(at: number, end: number): readonly Region[] {
    const taken = this.#within(at, end);
    if (taken.length > 0) this.#regions = [...this.#within(0, at), ...this.#within(end, Number.POSITIVE_INFINITY)];
    return taken;
  }
}

function protect(tracee: Tracee, { at, end, protection: rights }: Region): void {
  if (!(rights & protection.write)) return;
  const result = tracee.call("mprotect", at, end - at, (rights & ~protection.write) | protection.read);
  // A child lacks the mappings that its parent has marked with MADV_DONTFORK.
  if (result !== E.NOMEM) must(result, "mprotect");
}
