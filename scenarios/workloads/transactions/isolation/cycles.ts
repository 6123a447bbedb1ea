/*
 * Finds a short cycle of dependencies, in time that is linear in the size of the graph.
 *
 * Snapshot isolation allows a cycle only if it has two rw edges in a row. To find the others, the search gives each node
 * a second state, "reached by rw", which no rw edge leaves. State 2n is node n, and 2n + 1 is its second state.
 *
 * Sources: Cerone and Gotsman, "Analysing Snapshot Isolation" (2016); Tarjan's strongly connected components.
 */
import { type Dependency, type Graph, isMissedWrite, kinds, kindsOf } from "./graph.ts";
import type { Level } from "./levels.ts";
import { type Groups, groupsOf, itemAt } from "./table.ts";

/** The cycles that a search looks for. */
interface CycleClass {
  /** One bit for each kind of edge that it may have. */
  readonly binding: number;
  readonly withoutAdjacentRw: boolean;
}

const forbiddenAt = (level: Level): CycleClass => ({
  binding: kindsOf(level),
  withoutAdjacentRw: level.isolation === "snapshot-isolation",
});

const none = -1;
/** The search for a shorter cycle follows at most this many edges, and then takes the shortest so far. */
const shorteningEdgesMax = 1_000_000;

export class CycleSearch {
  readonly #graph: Graph;
  readonly #edges: Groups;

  constructor(graph: Graph) {
    this.#graph = graph;
    this.#edges = groupsOf(graph.froms, graph.nodes);
  }

  /** Whether the graph has a cycle that the level forbids. */
  has(level: Level): boolean {
    return this.#componentsOf(forbiddenAt(level)) !== undefined;
  }

  /** Returns undefined if the graph has no cycle that the level forbids. */
  find(level: Level): Dependency[] | undefined {
    const wanted = forbiddenAt(level);
    const components = this.#componentsOf(wanted);
    if (components === undefined) return undefined;
    const column = () => new Int32Array(components.length).fill(none);
    const walk: Walk = { wanted, components, starts: column(), parents: column(), edges: column(), followed: 0 };
    let best: Dependency[] | undefined;
    for (let start = 0; start < 2 * this.#graph.transactions; start += 2) {
      if (components[start] !== none) best = this.#cycleThrough(start, best?.length ?? Infinity, walk) ?? best;
      if (best !== undefined && (best.length === 2 || walk.followed > shorteningEdgesMax)) break;
    }
    return best && withoutDetour(best).map((dependency) => this.#strongest(dependency, wanted));
  }

  /** The state to which an edge leads, or `none` if the class forbids the edge there. */
  #next(state: number, edge: number, { binding, withoutAdjacentRw }: CycleClass): number {
    const kind = this.#graph.kinds[edge] ?? 0;
    const target = 2 * (this.#graph.tos[edge] ?? 0);
    if (kind === kinds.onward) return target + (state & 1);
    if ((binding & (1 << kind)) === 0) return none;
    if (!withoutAdjacentRw || !isMissedWrite(kind)) return target;
    return state & 1 ? none : target + 1;
  }

  /** By state: its component, or `none` if it lies on no cycle. Undefined if no state does. */
  #componentsOf(wanted: CycleClass): Int32Array | undefined {
    const { starts, positions } = this.#edges;
    const states = 2 * this.#graph.nodes;
    const components = new Int32Array(states).fill(none);
    /** 0: not visited. A state whose component is complete gets `finished`, which lowers no other. */
    const lows = new Int32Array(states);
    const [numbers, cursors] = [new Int32Array(states), new Int32Array(states)];
    const finished = states + 1;
    const [path, open]: [number[], number[]] = [[], []];
    let [count, hasCycle] = [0, false];
    const enter = (state: number): void => {
      numbers[state] = lows[state] = ++count;
      cursors[state] = starts[state >> 1] ?? 0;
      path.push(state);
      open.push(state);
    };
    // Most edges lead to later transactions, so the paths stay short if those are finished first.
    for (let root = 2 * this.#graph.transactions - 2; root >= 0; root -= 2) {
      if (lows[root] === 0) enter(root);
      for (let state = path.at(-1); state !== undefined; state = path.at(-1)) {
        const cursor = cursors[state] ?? 0;
        if (cursor < (starts[(state >> 1) + 1] ?? 0)) {
          const next = this.#next(state, positions[cursor] ?? 0, wanted);
          // The edge is looked at again when its target has been searched.
          if (next !== none && lows[next] === 0) enter(next);
          else {
            if (next !== none) lows[state] = Math.min(lows[state] ?? 0, lows[next] ?? 0);
            cursors[state] = cursor + 1;
          }
          continue;
        }
        path.pop();
        if (lows[state] !== numbers[state]) continue;
        const isCycle = open.at(-1) !== state;
        hasCycle ||= isCycle;
        for (let member = none; member !== state;) {
          member = open.pop() ?? state;
          lows[member] = finished;
          if (isCycle) components[member] = state;
        }
      }
    }
    return hasCycle ? components : undefined;
  }

  /** A search by breadth, in which a hub adds no length. Returns only a cycle that is shorter than `limit`. */
  #cycleThrough(start: number, limit: number, walk: Walk): Dependency[] | undefined {
    const { starts, positions } = this.#edges;
    let layer = [start];
    for (let length = 1; length < limit && layer.length > 0; length++) {
      const nextLayer: number[] = [];
      for (const state of layer) {
        for (let at = starts[state >> 1] ?? 0; at < (starts[(state >> 1) + 1] ?? 0); at++) {
          const edge = positions[at] ?? 0;
          const next = this.#next(state, edge, walk.wanted);
          walk.followed++;
          if (next === none || walk.components[next] !== walk.components[start] || walk.starts[next] === start)
            continue;
          walk.starts[next] = start;
          walk.parents[next] = state;
          walk.edges[next] = edge;
          if (next === start) return this.#wayBackTo(start, walk);
          (next >> 1 < this.#graph.transactions ? nextLayer : layer).push(next);
        }
      }
      layer = nextLayer;
    }
    return undefined;
  }

  #wayBackTo(start: number, { parents, edges }: Walk): Dependency[] {
    const cycle: Dependency[] = [];
    let [state, last] = [start, none];
    do {
      const edge = edges[state] ?? 0;
      if (state >> 1 < this.#graph.transactions) last = edge;
      if (this.#graph.kinds[edge] !== kinds.onward) cycle.push(this.#graph.dependencyOf(edge, last));
      state = parents[state] ?? start;
    } while (state !== start);
    return cycle.reverse();
  }

  /** Two transactions can depend on each other in several ways. The earliest kind gives the anomaly its right name. */
  #strongest(dependency: Dependency, { binding, withoutAdjacentRw }: CycleClass): Dependency {
    const keepsClass = ({ kind }: Dependency): boolean =>
      (binding & (1 << kind)) !== 0 && !(withoutAdjacentRw && isMissedWrite(kind) && !isMissedWrite(dependency.kind));
    const { starts, positions } = this.#edges;
    return Array.from(positions.subarray(starts[dependency.from], starts[dependency.from + 1]))
      .map((edge) => this.#graph.dependencyOf(edge, edge))
      .filter(keepsClass)
      .reduce((best, other) => (other.to === best.to && other.kind < best.kind ? other : best), dependency);
  }
}

/** The searches by breadth of one class. By state: the last start that has reached it, and from where. */
interface Walk {
  readonly wanted: CycleClass;
  readonly components: Int32Array;
  readonly starts: Int32Array;
  readonly parents: Int32Array;
  readonly edges: Int32Array;
  followed: number;
}

/** A cycle can pass both states of a transaction. The part that leaves its second state has no adjacent rw edges either. */
function withoutDetour(cycle: Dependency[]): Dependency[] {
  const seen = new Map<number, number>();
  for (const [position, { from }] of cycle.entries()) {
    const earlier = seen.get(from);
    seen.set(from, position);
    if (earlier === undefined) continue;
    const isInner = isMissedWrite(itemAt(cycle, (earlier || cycle.length) - 1).kind);
    return withoutDetour(isInner ? cycle.slice(earlier, position) : cycle.toSpliced(earlier, position - earlier));
  }
  return cycle;
}
