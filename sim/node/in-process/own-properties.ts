/*
 * Lets each process see its own globals, although all share one realm with the client. A realm for each would break
 * `instanceof` for the errors and buffers of Node's modules, and would start with cold code.
 *
 * The properties that the simulator replaces are accessors, which ask who is running. Those that a program adds or
 * changes are swapped in before each of its callbacks, and out after it.
 */

import { processView } from "./shared-methods.ts";
import { watched } from "./shared-objects.ts";

type Key = string | symbol;
type Descriptor = PropertyDescriptor | undefined;

/** What one process has in place of the shared properties. */
export interface View {
  /** By the number of the accessor. */
  readonly values: unknown[];
  /** `hidden` is the descriptor that is not in effect now. */
  readonly changes: { readonly host: object; readonly key: Key; hidden: Descriptor }[];
}

/** The shared properties during one run. */
export class OwnProperties {
  #current: View | undefined;
  readonly #numbers = new Map<object, Map<Key, number>>();
  readonly #restorers: (() => void)[] = [];
  /** The watched objects as the client sees them. */
  #shared: ReadonlyMap<object, ReadonlyMap<Key, Descriptor>> | undefined;

  /** Sets properties for one process. All processes must get the same ones. */
  define(view: View, host: object, values: object): void {
    const numbers = this.#numbers.get(host) ?? new Map<Key, number>();
    this.#numbers.set(host, numbers);
    for (const key of Reflect.ownKeys(values)) {
      const number = numbers.get(key) ?? this.#addAccessor(host, key);
      numbers.set(key, number);
      view.values[number] = Reflect.get(values, key);
    }
  }

  /** @param view undefined: that of the client and of the simulator */
  show(view: View | undefined): void {
    if (this.#current !== undefined) swap(this.#current);
    this.#current = view;
    processView.isShown = view !== undefined;
    if (view !== undefined) swap(view);
  }

  /** Runs the work with the view of the simulator. */
  readonly outside = <Result>(work: () => Result): Result => {
    const view = this.#current;
    this.show(undefined);
    try {
      return work();
    } finally {
      this.show(view);
    }
  };

  /** Call it before the running process changes that property. */
  claim(view: View, host: object, key: Key, hidden = Reflect.getOwnPropertyDescriptor(host, key)): void {
    if (!view.changes.some((it) => it.host === host && it.key === key)) view.changes.push({ host, key, hidden });
  }

  /**
   * Undoes the changes of the watched objects that no process has claimed. No process may be running.
   *
   * @param author the only process that has run since the last call. It keeps its changes
   * @returns the names of the properties that other processes have seen or will see
   */
  collect(author?: View): readonly string[] {
    this.#shared ??= new Map(Array.from(watched.keys(), (host) => [host, descriptorsOf(host)]));
    const leaked: string[] = [];
    for (const [host, before] of this.#shared) {
      for (const key of new Set([...before.keys(), ...Reflect.ownKeys(host)])) {
        const old = before.get(key);
        // Node loads many globals at their first use, and then replaces their accessors.
        if (old?.get !== undefined && !this.#numbers.get(host)?.has(key)) continue;
        const hidden = Reflect.getOwnPropertyDescriptor(host, key);
        if (Object.is(old?.value, hidden?.value) && old?.get === hidden?.get && !old === !hidden) continue;
        const isUndone = put(host, key, old);
        if (isUndone && author !== undefined) author.changes.push({ host, key, hidden });
        // A polyfill of a well-known symbol carries no state.
        else if (typeof hidden?.value !== "symbol") leaked.push(`${watched.get(host)}.${String(key)}`);
      }
    }
    return leaked;
  }

  /** Removes the accessors. */
  restore(): void {
    this.show(undefined);
    for (const restore of this.#restorers) restore();
  }

  #addAccessor(host: object, key: Key): number {
    const properties = this;
    let outside: unknown = Reflect.get(host, key);
    const before = Reflect.getOwnPropertyDescriptor(host, key);
    const number = this.#restorers.push(() => put(host, key, before)) - 1;
    Object.defineProperty(host, key, {
      configurable: true,
      enumerable: before?.enumerable ?? false,
      get: () => (this.#current === undefined ? outside : this.#current.values[number]),
      set(this: object, value: unknown) {
        if (this !== host) put(this, key, { value, writable: true, enumerable: true, configurable: true });
        else if (properties.#current === undefined) outside = value;
        else properties.#current.values[number] = value;
      },
    });
    return number;
  }
}

const descriptorsOf = (host: object): ReadonlyMap<Key, Descriptor> =>
  new Map(Reflect.ownKeys(host).map((key) => [key, Reflect.getOwnPropertyDescriptor(host, key)]));

const put = (host: object, key: Key, descriptor: Descriptor): boolean =>
  descriptor === undefined ? Reflect.deleteProperty(host, key) : Reflect.defineProperty(host, key, descriptor);

function swap({ changes }: View): void {
  for (const change of changes) {
    const shown = Reflect.getOwnPropertyDescriptor(change.host, change.key);
    put(change.host, change.key, change.hidden);
    change.hidden = shown;
  }
}

/**
 * Returns `globalThis` for a program. It claims each property that the program changes.
 *
 * @param beforeUse gets each key that is read or changed
 */
export function globalObjectOf(claim: (key: Key) => void, beforeUse: (key: Key) => void): object {
  const change = (key: Key, make: () => boolean): boolean => {
    beforeUse(key);
    claim(key);
    return make();
  };
  // A proxy may report a property as fixed only if its target has it.
  const fixed = {};
  const own: object = new Proxy(fixed, {
    get(_, key) {
      beforeUse(key);
      const value: unknown = Reflect.get(globalThis, key);
      return value === globalThis ? own : value;
    },
    has: (_, key) => key in globalThis,
    ownKeys: () => Reflect.ownKeys(globalThis),
    getOwnPropertyDescriptor(_, key) {
      const real = Reflect.getOwnPropertyDescriptor(globalThis, key);
      return Reflect.getOwnPropertyDescriptor(fixed, key) ?? (real && { ...real, configurable: true });
    },
    set(_, key, value) {
      // The setter of a global that Node loads late would keep the value for all processes.
      const hasSetter = Reflect.getOwnPropertyDescriptor(globalThis, key)?.set !== undefined;
      return change(key, () =>
        hasSetter ? put(globalThis, key, { value, writable: true }) : Reflect.set(globalThis, key, value),
      );
    },
    deleteProperty: (_, key) => change(key, () => Reflect.deleteProperty(globalThis, key)),
    defineProperty(_, key, descriptor) {
      const configurable = Reflect.getOwnPropertyDescriptor(globalThis, key)?.configurable ?? true;
      if (descriptor.configurable === false) put(fixed, key, descriptor);
      return change(key, () => put(globalThis, key, { ...descriptor, configurable }));
    },
  });
  return own;
}
