/*
 * Replaces properties of global objects for the duration of a run.
 */

/** Sets properties of an object. @returns a function that restores them */
export function replace(target: object, values: { readonly [name: string]: unknown }): () => void {
  const saved = Object.keys(values).map((name) => [name, Object.getOwnPropertyDescriptor(target, name)] as const);
  for (const [name, descriptor] of saved) {
    const enumerable = descriptor?.enumerable ?? true;
    Object.defineProperty(target, name, { value: values[name], writable: true, configurable: true, enumerable });
  }
  return () => {
    for (const [name, descriptor] of saved) {
      if (descriptor === undefined) Reflect.deleteProperty(target, name);
      else Object.defineProperty(target, name, descriptor);
    }
  };
}
