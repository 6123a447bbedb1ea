/*
 * Where the drill reaches a member. A node's endpoint stands for the URLs that its member advertises at the start, because
 * the two differ behind NAT or a proxy. Any other URL is called as it is.
 */
import type { MemberId, MemberRecord } from "../../../../core/index.ts";
import type { NodesFile } from "../file/nodes-file.ts";

/** A client URL that a member advertised when it answered at a node. */
export interface Address {
  readonly node: string;
  readonly memberId: MemberId;
  readonly url: string;
}

export interface AnsweringNode {
  readonly name: string;
  readonly endpoint: string;
  readonly answer: { readonly memberId: MemberId; readonly members: readonly MemberRecord[] };
}

export function addressesOf({ name: node, endpoint, answer }: AnsweringNode): Address[] {
  const { memberId, members } = answer;
  const advertised = members.find((it) => it.memberId === memberId)?.clientUrls ?? [];
  return [...new Set([endpoint, ...advertised])].map((url) => ({ node, memberId, url }));
}

/** Returns the name of the node at which the member must serve. Undefined for a new address, and for an unstarted member. */
export function nodeOf(addresses: readonly Address[], { memberId, clientUrls }: MemberRecord): string | undefined {
  const matches = addresses.filter(({ url }) => clientUrls.includes(url));
  const nodes = [...new Set(matches.map(({ node }) => node))];
  // Members on different hosts can all advertise localhost.
  return matches.find((it) => it.memberId === memberId)?.node ?? (nodes.length === 1 ? nodes[0] : undefined);
}

const localUrl = /^unix|^https?:\/\/(?:localhost|127\.[\d.]+|0\.0\.0\.0|\[::1?\]):/;

/** The password never leaves TLS, and `localhost` on another host is not the drill's machine. */
export function callableUrlsOf({ nodes, credentials }: NodesFile, { clientUrls }: MemberRecord): string[] {
  const endpoints = nodes.map(({ endpoint }) => endpoint);
  const { caFile, certFile } = credentials;
  const isSecure = (caFile ?? certFile) !== undefined || endpoints.some((it) => it.startsWith("https:"));
  const isLocal = endpoints.some((it) => localUrl.test(it.includes("//") ? it : `http://${it}`));
  return clientUrls.filter((url) => (!isSecure || url.startsWith("https:")) && (isLocal || !localUrl.test(url)));
}
