/*
 * Allocates several arrays of numbers at once. V8 keeps each typed array of more than 64 bytes outside its heap, and
 * for a short history that allocation costs more than filling the array.
 */

/** Cuts arrays of equal length, filled with zeros, from one buffer. Take the widest type first, so that each array is aligned. */
export class ColumnBuffer {
  readonly #buffer: ArrayBuffer;
  readonly #rows: number;
  #usedBytes = 0;

  /** @param size.rowBytes the sum of the element sizes of all arrays */
  constructor(size: { readonly rows: number; readonly rowBytes: number }) {
    this.#buffer = new ArrayBuffer(size.rows * size.rowBytes);
    this.#rows = size.rows;
  }

  /** @throws RangeError if the buffer has no room for the array */
  take<Column extends ArrayBufferView>(
    Kind: new (buffer: ArrayBuffer, offset: number, length: number) => Column,
  ): Column {
    const column = new Kind(this.#buffer, this.#usedBytes, this.#rows);
    this.#usedBytes += column.byteLength;
    return column;
  }
}
