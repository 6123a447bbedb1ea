/*
 * Reads the data that a page carries: compressed with gzip, in base64.
 */

export function unpack(packed: string): Response {
  const text = atob(packed.trim());
  const bytes = new Uint8Array(text.length);
  for (let position = 0; position < text.length; position++) bytes[position] = text.charCodeAt(position);
  return new Response(new Blob([bytes]).stream().pipeThrough(new DecompressionStream("gzip")));
}
