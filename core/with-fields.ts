/*
 * Replaces `{ ...object, ...fields }` in code that runs often. In Node 20, an object literal that begins with a spread
 * and sets a field can get a new shape each time. Every later read of it then misses V8's caches.
 */

/** Returns a copy of the object with these fields replaced or added. The order of fields is that of a spread. */
export const withFields = <Shape extends object>(object: Shape, fields: NoInfer<Partial<Shape>>): Shape =>
  Object.assign({}, object, fields);
