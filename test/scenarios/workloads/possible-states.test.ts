/*
 * Models with `next`, which sees outputs and times and yields several states, and inputs that need earlier outputs.
 */
import { Readable } from "node:stream";
import { expect, test } from "vitest";
import { checkHistory, type HistoryModel, type RecordedCall, readHistory } from "../../../check.ts";
import { EarlierOutputs } from "../../../scenarios/workloads/model/earlier-outputs.ts";
import { model } from "../../../scenarios/workloads/model/model.ts";
import type { ModelCall, Rule } from "../../../scenarios/workloads/model/rules.ts";
import { searchOrder } from "../../../scenarios/workloads/model/search.ts";
import { repetitions } from "../../kit/repetitions.ts";
import { HistoryRandom } from "../check/generate.ts";

type Model<State> = { readonly initial: State; readonly calls: { readonly [name: string]: Rule<State> } };

/** `take` returns any item. Its states are arrays. */
const bag: Model<number[]> = {
  initial: [],
  calls: {
    put: { step: (items, item: number) => [...items, item].sort() },
    take: {
      *next(items, _, { output }) {
        if (items.length === 0 && !output) yield items;
        for (const [at, item] of items.entries())
          if ((output ?? item) === item && output !== 0) yield items.toSpliced(at, 1);
      },
    },
  },
};

/** A lease lasts 15, and each answer is exact. The state has the bounds of its end. */
const lease: Model<number[]> = {
  initial: [0, 0],
  calls: {
    acquire: {
      *next([earliest = 0, latest = 0], _, { output, start, end }) {
        if (output !== 1 && start <= latest) yield [earliest, latest];
        if (output !== 0 && end >= earliest) yield [start + 15, end + 15];
      },
    },
    isHeld: {
      *next([earliest = 0, latest = 0], _, { output, start, end }) {
        if (output === undefined || (output ? start <= latest : end >= earliest)) yield [earliest, latest];
      },
    },
  },
};

function hasOrder(rules: Model<number[]>["calls"], state: number[], left: readonly ModelCall[]): boolean {
  if (left.every(({ ret }) => ret === undefined)) return true;
  return left.some((call) => {
    if (left.some(({ ret = Infinity }) => ret < call.call)) return false;
    const [{ step, next } = {}, [start = 0, end = 0] = []] = [rules[call.name], call.interval];
    const states = step
      ? [step(state, call.input)]
      : [...(next?.(state, null, { output: call.output, start, end }) ?? [])];
    const others = left.filter((other) => other !== call);
    return states.some((after) => hasOrder(rules, after, others));
  });
}

test.each([
  ["a queue without order", bag, 3],
  ["a lease", lease, 2],
])("the search for %s agrees with a search over all orders and states", (_, { initial, calls: rules }, outputs) => {
  const verdicts = new Set<string>();
  for (let seed = 1; seed <= repetitions({ short: 1_000, full: 100_000 }); seed++) {
    const random = new HistoryRandom(seed);
    const calls = Array.from({ length: 2 + random.below(6) }, (_, id): ModelCall => {
      const call = { id, name: random.pick(Object.keys(rules)), input: 1 + random.below(2), call: 10 * id };
      if (random.percent(35)) return { ...call, interval: [call.call, 100] };
      const ret = call.call + 1 + 11 * random.below(3);
      return { ...call, ret, output: random.below(outputs), interval: [call.call, ret] };
    });
    const { verdict } = searchOrder(initial, rules, calls);
    expect(verdict, `seed ${seed}`).toBe(hasOrder(rules, initial, calls) ? "holds" : "violated");
    verdicts.add(verdict);
  }
  expect(verdicts.size).toBe(2);
});

const ok = (name: string, call: number, output: unknown, input: unknown = null): RecordedCall => ({
  ...{ client: 0, name, input, output },
  ...{ call, ret: call + 0.5, status: "ok" },
});
const lost = (name: string, call: number): RecordedCall => ({ client: 1, name, call, status: "unknown" });

test("equal calls with an unknown outcome differ in their times, also if no earlier call has read one", () => {
  const stamps: HistoryModel<number> = {
    initial: 0,
    calls: {
      touch: {
        *next(_, __, { start }) {
          yield start;
        },
      },
      get: { allows: (time, _, output) => output === time },
    },
  };
  const verdictOf = (time: number) =>
    checkHistory([lost("touch", 1), lost("touch", 2), ok("get", 3, time), ok("get", 4, 1)], { model: stamps }).verdict;
  expect([verdictOf(2), verdictOf(3)]).toEqual(["holds", "violated"]);
});

test("a queue with leases is decided after many claims with an unknown outcome", () => {
  type Jobs = { [job: string]: { claims: number; until: number } };
  const rules: Model<Jobs>["calls"] = {
    put: { step: (jobs, job: number) => ({ ...jobs, [job]: { claims: 0, until: 0 } }) },
    claim: {
      *next(jobs, _, { output, start, end }) {
        for (const [job, { claims, until }] of Object.entries(jobs))
          if (end >= until && (output === undefined || output === `${job}/${claims + 1}`))
            yield { ...jobs, [job]: { claims: claims + 1, until: start + 5 } };
      },
    },
  };
  const unanswered = Array.from({ length: 20 }, (_, id): ModelCall => {
    const call = id < 5 ? { name: "put", input: id } : { name: "claim", input: null, interval: [id, 100] };
    return { id, call: id, ...call };
  });
  const last = { id: 20, name: "claim", input: null, call: 99, ret: 100, output: "0/5", interval: [99, 100] };
  expect(searchOrder({}, rules, [...unanswered, last]).verdict).toBe("holds");
});

test.each([
  ["is held in its time", [ok("acquire", 1, 1), ok("isHeld", 16, 1)], /^holds/],
  ["is held after its time", [ok("acquire", 1, 1), ok("isHeld", 17, 1)], /^violated.* between the times 17 and 17.5/],
  [
    "has begun long after its unanswered call",
    [lost("acquire", 1), ok("isHeld", 900, 1), ok("acquire", 901, 0)],
    /^holds/,
  ],
  ["has an answer without an output", [ok("acquire", 1, 1), ok("isHeld", 2, undefined)], /^unknown.*no output/],
])("a recorded lease that %s", (_, calls, expected) => {
  const { verdict, detail } = checkHistory(calls, { model: lease });
  expect(`${verdict}: ${detail}`).toMatch(expected);
});

test("a model gets the times of Jepsen in milliseconds, and never the numbers of its events", async () => {
  const check = async (...timesMs: number[]) => {
    const lines = [":invoke :f :acquire", ":ok :f :acquire", ":invoke :f :isHeld", ":ok :f :isHeld"].map(
      (event, at) => `{:process 0 :type ${event} :value 1 ${timesMs[at] ? `:time ${timesMs[at]}000000` : ""}}\n`,
    );
    return checkHistory(await readHistory(Readable.from(lines), { forModel: true }), { model: lease }).verdict;
  };
  expect([await check(1, 2, 17, 18), await check(1, 2, 18, 19)]).toEqual(["holds", "violated"]);
  await expect(check()).rejects.toThrow("acquire.next reads the times of a call, but this history has none");
});

const forgetful: HistoryModel<number> = {
  initial: 0,
  calls: {
    add: {
      *next(count, _, { output }) {
        if (output === true) yield count + 1;
      },
    },
    get: { allows: (count, _, output) => output === count },
  },
};

test("a model that forgets unknown outcomes is a mistake in each run, and in a history whose verdict it could change", () => {
  const answered = [ok("add", 1, true), ok("get", 2, 1)];
  const message =
    "add.next would reject a correct server: if its output true is lost, it yields no state in which a later get may return 1";
  const calls = answered.map((call, id) => ({ ...call, id, input: null }));
  expect(() => searchOrder(0, forgetful.calls, calls)).toThrow(message);
  expect(checkHistory(answered, { model: forgetful }).verdict).toBe("holds");
  expect(() => checkHistory([...answered, lost("add", 3), ok("get", 4, 2)], { model: forgetful })).toThrow(message);
});

test.each<[object, string]>([
  [{ next: (items: unknown) => items }, "take.next returned a list; write *next"],
  [
    { next: () => ({ next: () => ({ done: true, value: 1 }) }) },
    "take.next returned a value for take(null) with the output 1",
  ],
  [{ next: () => [undefined].values() }, "take.next yielded nothing"],
  [{ next: () => [Infinity].values() }, "take.next yielded Infinity"],
  [{ next: () => ({ next: () => ({ value: 1 }) }) }, "take.next yields 100000 states for one call"],
  [{ next: () => JSON.parse("{") }, "take.next threw"],
  [{ next: () => JSON.parse("{") }, "it must handle take("],
  [{ ...bag.calls["take"], step: () => [] }, "take has next, which replaces step and allows"],
])("a wrong next is a mistake of its file: %$", (take, message) => {
  expect(() => checkHistory([ok("take", 1, 1)], { model: { initial: [], calls: { take } } })).toThrow(message);
});

test("a client uses its latest output at the key of that output, and first makes the calls that it needs", () => {
  const outputs = new EarlierOutputs();
  const claim = { name: "claim", input: 1, writes: true };
  const begin = { name: "begin", input: 2, writes: true, from: claim };
  const send = (key: string, output: unknown, planned = { ...begin, name: "complete", input: 3, from: begin }) => {
    const request = outputs.resolve({ op: "invoke", key, ...planned });
    outputs.learn(request, output);
    return model.requestText(request);
  };
  expect([send("a", null), send("b", 0), send("c", false), send("c", "job"), send("d", true)]).toEqual([
    'claim(1) on "a"',
    'claim(1) on "b"',
    'begin([0,2]) on "b"',
    'begin([0,2]) on "b"',
    'complete(["job",3]) on "b"',
  ]);
});

const withSources = (put?: string, take?: string) => {
  const call = (name: string, inputFrom?: string) => ({
    ...bag.calls[name],
    run() {},
    ...(inputFrom && { inputFrom }),
  });
  return model.expand({ model: { initial: [], calls: { put: call("put", put), take: call("take", take) } } });
};

test("a source of inputs must exist, must not need its own output, and must be that of the plan", () => {
  expect(() => withSources("get")).toThrow('put.inputFrom: the model has no call "get"; name one of put, take');
  expect(() => withSources("take", "put")).toThrow("so no client could begin");
  const request = { op: "invoke", name: "put", key: "m0", input: 1, writes: true } as const;
  const store = { has: ["model"], promises: [], ...withSources("take") };
  expect(model.misfitOf(request, store)).toBe('the call "put" of the model has another inputFrom');
});
