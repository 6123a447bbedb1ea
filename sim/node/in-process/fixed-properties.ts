/*
 * Keeps each change of a shared object reversible. Packages such as reflect-metadata and core-js define properties that
 * cannot be removed, and the next process of the thread would inherit those. So they stay configurable.
 */

import { replace } from "../sandbox/replace.ts";
import type { ScriptProcess } from "./loop/process.ts";
import { watched } from "./shared-objects.ts";

type Descriptors = Record<PropertyKey, PropertyDescriptor>;

const { defineProperty, defineProperties, freeze, seal, preventExtensions } = Object;
const { defineProperty: reflectedDefine } = Reflect;

/**
 * Replaces the functions by plain properties, because packages read their descriptors.
 *
 * @returns a function that restores them
 */
export function keepReversible(running: () => ScriptProcess | undefined): () => void {
  const isShared = (host: object): boolean => watched.has(host) && running() !== undefined;
  const removable = (host: object, key: PropertyKey, descriptor: PropertyDescriptor): PropertyDescriptor =>
    isShared(host) && Reflect.getOwnPropertyDescriptor(host, key)?.configurable !== false
      ? Object.create(descriptor, { configurable: { value: true } })
      : descriptor;
  const unshared = (host: object): object => {
    if (watched.has(host)) running()?.refuse(`locks ${watched.get(host)} for all nodes`);
    return host;
  };
  const restorers = [
    replace(Object, {
      defineProperty: (host: object, key: PropertyKey, descriptor: PropertyDescriptor) =>
        defineProperty(host, key, removable(host, key, descriptor)),
      defineProperties(host: object, all: Descriptors) {
        if (!isShared(host)) return defineProperties(host, all);
        for (const key of Reflect.ownKeys(all)) defineProperty(host, key, removable(host, key, Object(all[key])));
        return host;
      },
      freeze: (host: object) => freeze(unshared(host)),
      seal: (host: object) => seal(unshared(host)),
      preventExtensions: (host: object) => preventExtensions(unshared(host)),
    }),
    replace(Reflect, {
      defineProperty: (host: object, key: PropertyKey, descriptor: PropertyDescriptor) =>
        reflectedDefine(host, key, removable(host, key, descriptor)),
    }),
  ];
  return () => {
    for (const restore of restorers) restore();
  };
}
