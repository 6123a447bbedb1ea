/*
 * Reads the data that a page carries: compressed with gzip, in base64.
 */

export function unpack(packed: string): Response {
  const bytes = Uint8Array.fromBase64(packed);
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")));
}
