/*
 * A new member asks one other member for the member list, and ends if that list differs from its own. Either list may be
 * outdated, so an operator starts the member again. etcd also ends if the cluster has not decided its version yet.
 */

/** Matches the last log message of such a member. */
export const prematureJoin =
  /error validating peerURLs|cannot fetch cluster info from peer urls|incompatible with current running cluster$/;
