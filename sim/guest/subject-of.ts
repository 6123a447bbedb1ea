/*
 * Finds the description of the server that a target or a plan names.
 */
import { etcdSubject } from "./servers/etcd/subject.ts";
import type { GuestSubject } from "./servers/subject.ts";
import type { GuestTarget } from "./world/target.ts";

export const subjectOf = ({ builds }: GuestTarget): GuestSubject => etcdSubject(builds);
