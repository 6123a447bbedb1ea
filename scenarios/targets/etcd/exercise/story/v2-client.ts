/*
 * Sends requests to the keys of API v2.
 */
import type { Work } from "../../../../run/work.ts";
import { decoded, type MemberApi } from "./member-api.ts";
import { CallFailed } from "./outcomes.ts";

/** A file or a directory. */
export interface Node {
  readonly key: string;
  readonly value?: string;
  readonly modifiedIndex: number;
  readonly expiration?: string;
  readonly nodes?: readonly Node[];
}
/** It has an action or an error code. */
export interface Answer {
  readonly action?: string;
  readonly node?: Node;
  readonly prevNode?: Node;
  readonly errorCode?: number;
}
/** The options of a request. */
export type Form = { readonly [field: string]: string | number | boolean };

/** The codes of refusals. */
export const errors = {
  notFound: 100,
  compareFailed: 101,
  notFile: 102,
  notDirectory: 104,
  exists: 105,
  notEmpty: 108,
};
/** The cluster did not answer, or a compaction has removed the index. */
const inconclusive = [300, 301, 401];

/** @throws CallFailed if the answer says nothing about the key */
export function* send(member: MemberApi, verb: string, path: string, form: Form = {}): Work<Answer> {
  const fields = Object.entries(form)
    .map(([name, value]) => `${name}=${encodeURIComponent(value).replaceAll("%20", "+")}`)
    .join("&");
  const route = `/v2/keys${path}`;
  const { status, text } = yield* verb === "PUT" || verb === "POST"
    ? member.http(verb, route, { body: fields, headers: { "content-type": "application/x-www-form-urlencoded" } })
    : member.http(verb, `${route}?${fields}`);
  // A watch that its member ends has an empty body.
  if (status >= 500 || text.trim() === "") throw new CallFailed(`${verb} ${route} at ${member.name}`, text);
  const answer: Answer = decoded(route, () => JSON.parse(text));
  if (inconclusive.includes(answer.errorCode ?? 0)) throw new CallFailed(`${verb} ${route} at ${member.name}`, text);
  return answer;
}
