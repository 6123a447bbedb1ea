/*
 * Counts the memory of answers between the core and the socket. The core builds no further large answer while these
 * fill its limit; see core/mvcc/answer-memory.ts.
 */

export class UnsentAnswers {
  bytes = 0;

  /** Counts the bytes until the returned function is called. Call it once. */
  hold(bytes: number): () => void {
    this.bytes += bytes;
    return () => {
      this.bytes -= bytes;
    };
  }
}
