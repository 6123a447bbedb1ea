/*
 * CommonJS, JSON and the built-in modules, as `import` sees them.
 * Source: "Interoperability with CommonJS" in Node's documentation of ES modules.
 */

import { basename } from "node:path";

const { defineProperty, hasOwn } = Object;

export const newNamespace = (): object => defineProperty(Object.create(null), Symbol.toStringTag, { value: "Module" });

/** An earlier export of that name stays. */
export function addExport(namespace: object, name: string, get: () => unknown, enumerable = true): void {
  if (!hasOwn(namespace, name)) defineProperty(namespace, name, { get, enumerable, configurable: true });
}

/** @param isLenient JSON needs no attribute @throws Node's error unless these attributes fit that file */
export function checkAttributes(path: string, attributes: object, isLenient: boolean): void {
  const fail = (code: string, text: string): never => {
    throw Object.assign(new TypeError(text), { code: `ERR_IMPORT_ATTRIBUTE_${code}` });
  };
  for (const [key, value] of Object.entries(attributes))
    if (key !== "type" || value !== "json")
      fail("UNSUPPORTED", `Import attribute "${key}" with value "${value}" is not supported`);
  const [isJson, name] = [path.endsWith(".json"), basename(path)];
  if ("type" in attributes && !isJson) fail("TYPE_INCOMPATIBLE", `Module "${name}" is not of type "json"`);
  if (!("type" in attributes) && isJson && !isLenient)
    fail("MISSING", `Module "${name}" needs an import attribute of "type: json"`);
}

/** Returns the attributes in the second argument of `import()`. @throws TypeError as V8 does */
export function attributesIn(options: unknown = {}): object {
  if (Object(options) !== options) throw new TypeError("The second argument to import() must be an object");
  const { with: attributes = {} } = Object(options);
  if (Object(attributes) !== attributes) throw new TypeError("The 'with' option must be an object");
  if (Object.values(attributes).some((it) => typeof it !== "string"))
    throw new TypeError("Import attribute value must be a string");
  return attributes;
}

/** A module that is no ES module. */
export interface ForeignModule {
  readonly namespace: object;
  /** Whether it gets further names only when it runs. */
  readonly isOpen: boolean;
  evaluate(): undefined;
}

/** Node copies the functions of a built-in module before any code runs, so a later patch misses them. */
export function builtInModule(value: object): ForeignModule {
  const namespace = newNamespace();
  addExport(namespace, "default", () => value);
  for (const name of Object.getOwnPropertyNames(value)) {
    const { get, value: copy, enumerable } = { ...Object.getOwnPropertyDescriptor(value, name) };
    addExport(namespace, name, get ? () => Reflect.get(value, name) : () => copy, enumerable);
  }
  Object.setPrototypeOf(namespace, Object.getPrototypeOf(value));
  return { namespace, isOpen: false, evaluate() {} };
}

/** Node offers the names that it finds in the text of the file, and copies their values once. */
export function moduleOfNode(load: () => unknown, names: readonly string[]): ForeignModule {
  const [namespace, values] = [newNamespace(), new Map<string, unknown>()];
  for (const name of [...names, "default"].sort()) addExport(namespace, name, () => values.get(name));
  const evaluate = (): undefined => {
    if (values.has("default")) return;
    const value = load();
    for (const name of names) if (hasOwn(Object(value), name)) values.set(name, unlessThrown(Object(value), name));
    values.set("default", value);
  };
  return { namespace, isOpen: false, evaluate };
}

/** Node also ignores the error of a getter here. */
function unlessThrown(members: Record<string, unknown>, name: string): unknown {
  try {
    return members[name];
  } catch {
    return undefined;
  }
}

/**
 * A bundler offers each property with its present value.
 *
 * @param honoursMark with `__esModule`, the default export is the property `default`
 */
export function moduleOfBuild(load: () => unknown, honoursMark: boolean): ForeignModule {
  const namespace = newNamespace();
  let isLoaded = false;
  const evaluate = (): undefined => {
    if (isLoaded) return;
    const value = load();
    const members: Record<string, unknown> = Object(value);
    isLoaded = true;
    if (!honoursMark || !members["__esModule"]) addExport(namespace, "default", () => value);
    if (members !== value) return;
    Object.setPrototypeOf(namespace, Object.getPrototypeOf(value));
    for (const name of Object.getOwnPropertyNames(value))
      addExport(namespace, name, () => members[name], Object.getOwnPropertyDescriptor(value, name)?.enumerable);
  };
  return { namespace, isOpen: true, evaluate };
}
