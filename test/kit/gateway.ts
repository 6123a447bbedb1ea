/*
 * Calls the JSON gateway of a member. It prepares and reads data much faster than one etcdctl process for each key.
 */

/** Keys and values are in base64. */
interface Answer {
  readonly kvs?: readonly { readonly key: string; readonly value?: string }[];
}

/** @throws if the member refuses the request */
export async function callGateway(endpoint: string, path: string, request: object): Promise<Answer> {
  const response = await fetch(`http://${endpoint}/v3/${path}`, { method: "POST", body: JSON.stringify(request) });
  const text = await response.text();
  if (!response.ok) throw new Error(`${path}: ${text}`);
  return JSON.parse(text);
}
