/*
 * Compares the descriptions of arm64's instructions with the processor. Each random instruction runs in two states, as
 * in two rounds of a loop. All that the search for loops concludes about the difference of the results must be true.
 */
import { beforeEach, expect, onTestFinished, test } from "vitest";
import { ints, pageBytes } from "../../../sim/linux/bytes.ts";
import { DataFlow, risingMax, trendsOfCounter } from "../../../sim/linux/loops/data-flow.ts";
import { Effects } from "../../../sim/linux/loops/effects.ts";
import { integerOf, readInteger, snapshotOf, writeInteger } from "../../../sim/linux/loops/snapshots.ts";
import { forms } from "../../../sim/linux/processor/arm64/effects.ts";
import {
  bytesIn,
  flagPlaces,
  generalPlace,
  type Place,
  vectorPlace,
} from "../../../sim/linux/processor/contract/places.ts";
import { processor } from "../../../sim/linux/processor/current.ts";
import { addresses } from "../../../sim/linux/ptrace/addresses.ts";
import { RealTracee, type Tracee } from "../../../sim/linux/ptrace/tracee.ts";
import { SimRandom } from "../../../sim/machine/random.ts";
import { whyNotNative, whyNotOn } from "./native.ts";

const reason = whyNotOn("arm64") ?? whyNotNative();
beforeEach(({ skip }) => skip(reason !== undefined, reason));

const samplesPerForm = 40;
/** A load of a constant reaches a megabyte around the code. */
const [codeAt, aroundBytes] = [addresses.programAt, 2 << 20];
const data: Place = { at: addresses.heapAt, sizeBytes: 64 };
const integersIn = ({ at }: Place, count: number): Place[] =>
  Array.from({ length: count }, (_, position) => ({ at: at + 8 * position, sizeBytes: 8 }));
const vectorHalves = Array.from({ length: 32 }, (_, number) => integersIn(vectorPlace(number), 2)).flat();
/** In the order of `State.integers`. */
const places = [...integersIn(generalPlace(0), 32), ...integersIn(data, 8), ...vectorHalves];

interface State {
  readonly integers: BigUint64Array;
  readonly flags: number;
}

function launchWith(words: readonly number[]): Tracee {
  const tracee = RealTracee.launch();
  onTestFinished(() => tracee.kill([tracee]));
  const [readAndWrite, readAndExecute, fixedMemory] = [3, 5, 0x32];
  tracee.call("mmap", codeAt - aroundBytes, 2 * aroundBytes, readAndWrite, fixedMemory, -1);
  tracee.call("mmap", data.at, pageBytes, readAndWrite, fixedMemory, -1);
  tracee.write(codeAt, ints(...words));
  tracee.call("mprotect", codeAt, aroundBytes, readAndExecute);
  return tracee;
}

function enter(tracee: Tracee, entryAt: number, { integers, flags }: State): void {
  const bytes = Buffer.from(integers.buffer);
  tracee.registers.enterProgram({ entryAt, stackAt: 0 });
  tracee.registers.bytes.set(bytes.subarray(0, 256));
  tracee.registers.flags = (tracee.registers.flags | flags) >>> 0;
  tracee.write(data.at, bytes.subarray(256, 320));
  tracee.extended = Buffer.concat([bytes.subarray(320)], 528);
}

/** Returns the addresses about which the search would be wrong, or undefined if the instruction proves nothing. */
function mistakesAt(tracee: Tracee, entryAt: number, random: SimRandom): number[] | undefined {
  const anyInteger = (): bigint => (BigInt(random.below(2 ** 32)) << 32n) | BigInt(random.below(2 ** 32));
  const first = { integers: BigUint64Array.from(places, anyInteger), flags: random.below(16) << 28 };
  const effects = new Effects(tracee);
  enter(tracee, entryAt, first);
  const { reads, writes, steering } = effects.next();
  const [base, cell] = [steering[0], [...reads, ...writes].find(({ at }) => at >= 0)];
  // A number rounds a large address, so a second pass removes the rest of the distance.
  for (let passes = 0; base && cell && passes < 2; passes++) {
    const next = effects.next();
    const { at } = [...next.reads, ...next.writes].find((place) => place.at >= 0) ?? cell;
    writeInteger(tracee, base, readInteger(tracee, base) + BigInt(data.at + 16) - BigInt(at));
    tracee.registers.bytes.copy(Buffer.from(first.integers.buffer), 0, 0, 256);
  }
  const effect = effects.next();
  const inputs = effect.operation === "compare" || effect.operation === "add" ? effect.operands : [];
  const values = inputs.map((it) => (typeof it === "bigint" ? it : readInteger(tracee, it)));

  const flow = new DataFlow(random.below(2) === 0);
  const isIn = (list: readonly Place[], { at, sizeBytes }: Place) =>
    list.some((it) => it.at >= at && it.at < at + sizeBytes);
  const keepsInputs = random.below(2) === 0;
  const varies = (place: Place): boolean =>
    !isIn(keepsInputs ? [...effect.reads, ...steering] : steering, place) && random.below(4) > 0;
  const commonStep = BigInt.asUintN(64, anyInteger() << BigInt(random.below(24)));
  const second = { integers: first.integers.slice(), flags: first.flags };
  for (const [position, place] of places.entries()) {
    if (!varies(place)) continue;
    second.integers[position] = (first.integers[position] ?? 0n) + commonStep;
    flow.set(place, trendsOfCounter(commonStep, 8));
  }
  for (const [position, bit] of processor.instructions.flagBits.entries()) {
    const [place] = flagPlaces(1 << position);
    if (bit === undefined || place === undefined || !varies(place)) continue;
    second.flags ^= 1 << bit;
    flow.set(place, ["derived"]);
  }
  flow.follow({ ...effect, values });
  if (!flow.keepsPath || flow.rising.some(({ value, step }) => value + step >= risingMax)) return undefined;

  const [one, other] = [first, second].map((state) => {
    enter(tracee, entryAt, state);
    let stop = tracee.run("step");
    while (stop === "alarm") stop = tracee.run("step");
    return stop === "step"
      ? new Map(snapshotOf(tracee, [data])).set(entryAt, tracee.registers.instructionAt)
      : undefined;
  });
  if (one === undefined || other === undefined) return undefined;
  // After a narrow store, the upper bytes of the old integer no longer have the lower ones whose carry they show.
  const written = new Set(effect.writes.flatMap(bytesIn));
  const isRest = (at: number): boolean =>
    at >= 0 && !written.has(at) && written.has(at - (at % 8)) && flow.trends.has(at);
  return [...one.keys()].filter((at) => !isRest(at) && !fits(flow, at, [one, other]));
}

/** Whether the byte at that address differs between the results as its trend says. */
function fits(flow: DataFlow, at: number, results: readonly ReadonlyMap<number, number>[]): boolean {
  const trend = flow.trends.get(at);
  if (typeof trend !== "object") return trend !== undefined || results[0]?.get(at) === results[1]?.get(at);
  const sizeBytes = trend.position + 1;
  const place = { at: at - trend.position, sizeBytes };
  if (![1, 4, 8].includes(sizeBytes) || flow.stepOf(place) === undefined) return true;
  const [one = 0n, other = 0n] = results.map((result) =>
    integerOf(bytesIn(place).flatMap((it) => result.get(it) ?? [])),
  );
  return BigInt.asUintN(8 * sizeBytes, other - one) === trend.step;
}

test("the processor confirms what the search for loops concludes from each form of instruction", () => {
  const random = new SimRandom(1);
  // Fields that are all zeros or all ones select the special cases.
  const field = (): number => [0, 0xffff_ffff][random.below(5)] ?? random.below(2 ** 32);
  const anyWord = (): number =>
    [0x1f, 0x3e0, 0x1c00, 0xe000, 0x3f_0000].reduce(
      (word, mask) => (word & ~mask) | (field() & mask),
      random.below(2 ** 32),
    );
  const words = forms.flatMap(([mask, value]) =>
    Array.from({ length: samplesPerForm }, () => ((anyWord() & ~mask) | value) >>> 0),
  );
  const tracee = launchWith(words);
  const results = words.map((word, position) => ({
    word: word.toString(16),
    mistakes: mistakesAt(tracee, codeAt + 4 * position, random),
  }));
  expect(results.filter(({ mistakes = [] }) => mistakes.length > 0)).toEqual([]);
  // Many words are invalid, and an older model lacks some forms.
  expect(results.filter(({ mistakes }) => mistakes !== undefined).length).toBeGreaterThan(words.length / 2);
});
