// A deterministic simulator for replica.ts. A seed fixes a whole run: some seconds of faults, then a calm period in
// which every client must finish its work.
//
// Usage: node simulator.ts BUG CPU_SECONDS [FIRST_SEED]     (BUG is b1 ... b12, or "none")

import type { Bug, DiskRecord, Entry, Env, Operation, Reply, Request, Result } from "./replica.ts";
import { itemAt, Replica } from "./replica.ts";

const FAULTS_END_MS = 5_000;
const CALM_MS = 5_000;
const CLIENT_TIMEOUT_MS = 100;
const CALM_CALLS = 5;
const KEYS = ["x", "y"];

type Event = { time: number; run: () => void };
type Machine = { replica?: Replica | undefined; disk: DiskRecord[]; synced: number; boots: number; checked: number };
type Call = { operation: Operation; start: number; end: number; result: Result };
type Client = { name: string; target: number; calls: Call[]; open?: Request | undefined; callsLeft: number };

let events = 0;

/** Mulberry32. */
function generator(seed: number): () => number {
  return () => {
    seed = (seed + 0x6d2b79f5) | 0;
    let t = Math.imul(seed ^ (seed >>> 15), seed | 1);
    t ^= t + Math.imul(t ^ (t >>> 7), t | 61);
    return ((t ^ (t >>> 14)) >>> 0) / 2 ** 32;
  };
}

/** Searches for a legal order of the finished calls on one key, given as one list for each client. */
function linearizable(lists: Call[][]): boolean {
  const visited = new Set<string>();
  function search(positions: number[], value: string | null): boolean {
    const state = `${positions}/${value}`;
    if (visited.has(state)) return false;
    visited.add(state);
    const next = lists.map((list, i): Call | undefined => list[itemAt(positions, i)]);
    const firstEnd = Math.min(...next.map((call) => call?.end ?? Infinity));
    if (firstEnd === Infinity) return true;
    return next.some((call, i) => {
      if (call === undefined || call.start > firstEnd) return false;
      const { operation, result } = call;
      const advanced = positions.with(i, itemAt(positions, i) + 1);
      if (operation.kind === "get") return result === value && search(advanced, value);
      const writes = operation.kind === "put" || operation.expected === value;
      return result === writes && search(advanced, writes ? operation.value : value);
    });
  }
  return search(new Array<number>(lists.length).fill(0), null);
}

/** Throws if the run fails. */
function simulate(seed: number, bug: Bug | undefined): void {
  const random = generator(seed);
  const between = (low: number, high: number): number => low + random() * (high - low);
  const pick = <T>(items: readonly T[]): T => itemAt(items, Math.floor(random() * items.length));

  const size = pick([3, 5] as const);
  const lossRate = pick([0, 0.02, 0.1, 0.2]);
  const repeatRate = pick([0, 0.02, 0.1]);
  const lateRate = pick([0, 0.01, 0.05]);
  const maxSyncMs = pick([2, 10, 50]);
  const faultGapMs = pick([200, 500, 1000]);

  let now = 0;
  const queue: Event[] = []; // Sorted, the next event last.
  const faulty = (): boolean => now < FAULTS_END_MS;
  function after(delayMs: number, run: () => void): void {
    const time = now + delayMs;
    queue.splice(queue.findLastIndex((event) => event.time > time) + 1, 0, { time, run });
  }

  // The network. Partitions separate replicas; clients can reach every side.
  let sides = new Array<boolean>(size).fill(false);
  function transmit(deliver: () => void): void {
    if (faulty() && random() < lossRate) return;
    const copies = faulty() && random() < repeatRate ? 2 : 1;
    for (let i = 0; i < copies; i++) {
      after(faulty() && random() < lateRate ? between(10, 1500) : between(1, 10), deliver);
    }
  }

  // The machines.
  const machines = Array.from({ length: size }, (): Machine => ({ disk: [], synced: 0, boots: 0, checked: 0 }));
  function boot(id: number): void {
    const machine = itemAt(machines, id);
    if (machine.replica) return;
    const life = ++machine.boots;
    const clockOffset = between(0, 1e6);
    const ifAlive = (action: () => void) => (): void => {
      if (machine.replica && machine.boots === life) step(id, action);
    };
    const env: Env = {
      send(to, message) {
        if (sides[id] === sides[to]) transmit(() => step(to, (replica) => replica.receive(message)));
      },
      reply: (name, reply) => transmit(() => onReply(itemAt(clients, Number(name)), reply)),
      setTimer: (delayMs, callback) => after(delayMs, ifAlive(callback)),
      now: () => now + clockOffset,
      random,
      append: (record) => void machine.disk.push(record),
      sync(done) {
        const length = machine.disk.length;
        const finish = (): void => {
          machine.synced = Math.max(machine.synced, length);
          done();
        };
        after(between(0.5, maxSyncMs), ifAlive(finish));
      },
    };
    machine.checked = 0;
    machine.replica = new Replica({ id, size, env, records: [...machine.disk], bug });
  }
  function crash(id: number): void {
    const machine = itemAt(machines, id);
    if (!machine.replica) return;
    machine.replica = undefined;
    machine.synced += Math.floor(random() * (machine.disk.length - machine.synced + 1));
    machine.disk.length = machine.synced;
    after(random() < 0.5 ? between(1, 100) : between(100, 1000), () => boot(id));
  }
  function injectFault(): void {
    if (!faulty()) return;
    const primary = machines.findIndex((machine) => machine.replica?.isPrimary());
    const victim = primary >= 0 && random() < 0.5 ? primary : Math.floor(random() * size);
    const kind = random();
    if (kind < 0.4) crash(victim);
    else if (kind < 0.45) for (const id of machines.keys()) crash(id);
    else if (kind < 0.6) sides = sides.map((_, id) => id === victim);
    else if (kind < 0.75) sides = sides.map(() => random() < 0.5);
    else sides.fill(false);
    after(between(0, 2 * faultGapMs), injectFault);
  }

  // The invariants, checked after every step: all replicas commit the same entries, and no request twice.
  let latestView = -1;
  const committed: Entry[] = [];
  const committedSeq = new Map<string, number>();
  function step(id: number, action: (replica: Replica) => void): void {
    const machine = itemAt(machines, id);
    if (!machine.replica) return;
    action(machine.replica);
    const { view, commit, log } = machine.replica.inspect();
    if (commit < machine.checked || commit > log.length) throw new Error("invariant: bad commit number");
    if (machine.replica.isPrimary() && view > latestView) {
      latestView = view;
      if (log.length < committed.length) throw new Error("invariant: a new primary lacks committed entries");
    }
    for (; machine.checked < commit; machine.checked++) {
      const entry = itemAt(log, machine.checked);
      const known: Entry | undefined = committed[machine.checked];
      if (known === undefined) {
        if (entry.seq <= (committedSeq.get(entry.client) ?? 0)) throw new Error("invariant: a request ran twice");
        committedSeq.set(entry.client, entry.seq);
        committed.push(entry);
      } else if (known.client !== entry.client || known.seq !== entry.seq) {
        throw new Error("invariant: replicas committed different entries");
      }
    }
  }

  // The clients. Each repeats its request until it is answered. Every written value is unique.
  const clients = ["0", "1", "2"].map((name): Client => ({ name, target: 0, calls: [], callsLeft: CALM_CALLS }));
  const lastSeen = new Map<string, string | null>();
  let finishedClients = 0;
  function startCall(client: Client): void {
    if (!faulty() && client.callsLeft-- === 0) return void finishedClients++;
    const seq = client.calls.length + 1;
    const key = pick(KEYS);
    const value = `${client.name}.${seq}`;
    const operation = pick<Operation>([
      { kind: "get", key },
      { kind: "put", key, value },
      { kind: "cas", key, expected: lastSeen.get(key) ?? null, value },
    ]);
    client.calls.push({ operation, start: now, end: Infinity, result: null });
    client.open = { client: client.name, seq, operation };
    attempt(client, client.open);
  }
  function submit(target: number, request: Request): void {
    transmit(() => step(target, (replica) => replica.request(request)));
  }
  function attempt(client: Client, request: Request): void {
    submit(client.target, request);
    after(CLIENT_TIMEOUT_MS, () => {
      if (client.open !== request) return;
      client.target = Math.floor(random() * size);
      attempt(client, request);
    });
  }
  function onReply(client: Client, reply: Reply): void {
    if (client.open?.seq !== reply.seq) return;
    if (reply.status === "refused") {
      if (reply.primary !== client.target) {
        client.target = reply.primary;
        submit(client.target, client.open);
      }
      return;
    }
    const { operation } = Object.assign(itemAt(client.calls, reply.seq - 1), { end: now, result: reply.result });
    if (operation.kind !== "get" && reply.result) lastSeen.set(operation.key, operation.value);
    client.open = undefined;
    after(between(1, 100), () => startCall(client));
  }

  for (const id of machines.keys()) boot(id);
  clients.forEach(startCall);
  after(between(0, 2 * faultGapMs), injectFault);
  after(FAULTS_END_MS, () => sides.fill(false));
  while (finishedClients < clients.length) {
    const event = queue.pop();
    if (!event || event.time > FAULTS_END_MS + CALM_MS) throw new Error("liveness: no progress after the faults");
    now = event.time;
    events++;
    event.run();
  }
  for (const key of KEYS) {
    const lists = clients.map((client) => client.calls.filter((call) => call.operation.key === key));
    if (!linearizable(lists)) throw new Error(`history: key ${key} is not linearizable`);
  }
}

function cpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6;
}

const [name = "", budgetText, seedText = "1"] = process.argv.slice(2);
const [budget, firstSeed] = [Number(budgetText), Number(seedText)];
if (!/^(none|b[1-9]|b1[0-2])$/.test(name) || !(budget > 0) || !Number.isSafeInteger(firstSeed)) {
  console.error("usage: node simulator.ts none|b1...b12 CPU_SECONDS [FIRST_SEED]");
  process.exit(2);
}
let runs = 0;
let outcome = "found nothing";
while (!process.exitCode && cpuSeconds() < budget) {
  const seed = firstSeed + runs++;
  try {
    simulate(seed, name === "none" ? undefined : (name as Bug));
  } catch (error) {
    outcome = `seed ${seed} failed (${error})`;
    process.exitCode = 1;
  }
}
const used = cpuSeconds();
console.log(`${name}: ${outcome}; ${runs} runs, ${used.toFixed(2)} CPU s, ${Math.round(events / used)} events/CPU s`);
