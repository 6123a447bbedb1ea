/*
 * Puts the endpoints of a process into the lists of members that it receives. A client that refreshes its endpoints would
 * otherwise leave the recording.
 */
import { unaryCalls } from "../../../../core/wire/calls.ts";
import { withClientUrls } from "../../../../core/wire/member-urls.ts";
import type { Transport } from "./transport.ts";

/** @param own `urls` are in the order of `members` */
export function listingOwnUrls(
  transport: Transport,
  own: { readonly members: readonly string[]; readonly urls: readonly string[] },
): Transport {
  const urlsOf = (name: string): string[] => own.urls.filter((_url, at) => own.members[at] === name);
  return (head, listener) =>
    head.path === unaryCalls.memberList.path
      ? transport(head, {
          ...listener,
          message: (bytes, taken) => listener.message(withClientUrls(bytes, urlsOf), taken),
        })
      : transport(head, listener);
}
