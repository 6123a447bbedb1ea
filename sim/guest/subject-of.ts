/*
 * Finds the description of the server that a target or a plan names.
 */

import { etcdSubject } from "./servers/etcd/subject.ts";
import { storeSubject } from "./servers/store/subject.ts";
import type { GuestSubject } from "./servers/subject.ts";
import type { GuestTarget } from "./world/target.ts";

export const subjectOf = ({ builds, store }: GuestTarget): GuestSubject =>
  store === undefined ? etcdSubject(builds) : storeSubject(store, builds);
