/*
 * Fetches the key-values of a range from the index and the backend, within the room of its answer. range.ts decides how
 * many and which of them the answer needs. Source: etcd v3 API, KV.Range.
 */
import { assert } from "../assert.ts";
import { compareBytes, textOfBytes } from "../bytes/bytes.ts";
import type { KeyValue, RangeAnswer, RangeRequest } from "../request.ts";
import { costOf, finish, keysPerUnit, type Sliced } from "../sliced.ts";
import { type AnswerRoom, memoryOf, memoryOfOne, unlimitedRoom } from "./answer-memory.ts";
import type { KeyIndex } from "./key-index.ts";
import { answerRange, fetchLimit, hasSurplus, isAnsweredWhole, selected, sortRange, withoutSurplus } from "./range.ts";
import type { Excerpt, StoredValues } from "./stored-values.ts";
import { intervalOf, isSingleKey, type TreeIndex } from "./tree-index.ts";

export class RangeReader {
  readonly #index: TreeIndex;
  readonly #values: StoredValues;
  readonly #thresholdMax: number;

  constructor(index: TreeIndex, values: StoredValues, thresholdMax: number) {
    this.#index = index;
    this.#values = values;
    this.#thresholdMax = thresholdMax;
  }

  rangeOfKey(request: RangeRequest, at: number): RangeAnswer {
    const key = this.#index.get(textOfBytes(request.key));
    const position = key === undefined ? -1 : key.findAt(at);
    if (key === undefined || position < 0 || key.isTombstoneAt(position)) return answerRange(request, [], 0);
    if (request.countOnly) return answerRange(request, [], 1);
    if (isAnsweredWhole(request, 0)) return answerRange(request, [this.#values.read(key, position)], 1);
    const kept = selected(request, this.#values.lend(key, position), this.#values, this.#thresholdMax);
    return finish(this.#withWholeValues(answerRange(request, kept === undefined ? [] : [kept], 1), at, unlimitedRoom));
  }

  /** See `Store.rangeAt`. */
  *rangeAt(request: RangeRequest, at: number, room: AnswerRoom): Sliced<RangeAnswer> {
    if (room.isClosed) return answerRange(request, [], 0);
    if (isSingleKey(request)) {
      const answer = this.rangeOfKey(request, at);
      room.take(memoryOf(answer.keyValues));
      return answer;
    }
    const limit = fetchLimit(request);
    const thresholdMax = this.#thresholdMax;
    const sorting = { byValue: (a: Excerpt, b: Excerpt): number => this.#compareValues(a, b, at), thresholdMax };
    let fetched: Excerpt[] = [];
    let count = 0;
    let cost = 0;
    let bytes = 0;
    const scan = this.#index.scan(intervalOf(request));
    for (let key = scan.next(); key !== undefined; key = scan.next()) {
      cost += 1 / keysPerUnit;
      if (cost >= 1) {
        yield cost;
        cost = 0;
      }
      const position = key.findAt(at);
      if (position < 0 || key.isTombstoneAt(position)) continue;
      count += 1;
      if (request.pageBytesMax !== undefined && (count > request.limit || bytes >= request.pageBytesMax)) {
        const page: RangeAnswer = { type: "range", keyValues: fetched, more: true, count: fetched.length };
        return yield* this.#withWholeValues(page, at, room);
      }
      if (fetched.length >= limit) continue;
      const isWhole = isAnsweredWhole(request, fetched.length);
      const keyValue = isWhole ? this.#values.read(key, position) : this.#values.lend(key, position);
      cost += costOf(1, keyValue.key.length + keyValue.value.length);
      const kept = isWhole ? keyValue : selected(request, keyValue, this.#values, thresholdMax);
      if (kept === undefined) continue;
      if (!room.take(memoryOfOne(kept))) return answerRange(request, [], 0);
      fetched.push(kept);
      bytes += kept.key.length + kept.value.length;
      if (hasSurplus(request, { count: fetched.length, bytes }, thresholdMax)) {
        const bytesBefore = memoryOf(fetched);
        fetched = yield* withoutSurplus(request, fetched, sorting);
        room.take(memoryOf(fetched) - bytesBefore);
        bytes = 0;
      }
    }
    const answer = answerRange(request, yield* sortRange(request, fetched, sorting), count);
    return yield* this.#withWholeValues(answer, at, room);
  }

  /** Reads the values of which the answer has only an excerpt. */
  *#withWholeValues(answer: RangeAnswer, at: number, room: AnswerRoom): Sliced<RangeAnswer> {
    const excerpts: readonly Excerpt[] = answer.keyValues;
    if (!excerpts.some(({ isCut }) => isCut)) return answer;
    const keyValues = [...excerpts];
    for (const [place, excerpt] of excerpts.entries()) {
      if (!excerpt.isCut) continue;
      const key = this.#indexOf(excerpt);
      const whole = this.#values.read(key, key.findAt(at));
      if (!room.take(whole.value.length - excerpt.value.length)) break;
      keyValues[place] = whole;
      yield costOf(1, whole.key.length + whole.value.length);
    }
    return { type: "range", keyValues, more: answer.more, count: answer.count };
  }

  #compareValues(a: Excerpt, b: Excerpt, at: number): number {
    // All values of one sort are cut at the same length, so excerpts that differ have the order of their values.
    const difference = compareBytes(a.value, b.value);
    if (difference !== 0 || (!a.isCut && !b.isCut)) return difference;
    return this.#values.compare([this.#indexOf(a), this.#indexOf(b)], at);
  }

  #indexOf({ key }: KeyValue): KeyIndex {
    const found = this.#index.get(textOfBytes(key));
    assert(found !== undefined, "a key stays in the index while a read holds its revision");
    return found;
  }
}
