/*
 * One grant of a lease. A server may grant more time than the request asks for, so the model learns the time from the
 * first answer that names it. Every later answer, and the expiry, must agree with that one.
 * Source: etcd v3 API, LeaseGrantResponse: "TTL is the server chosen lease time-to-live".
 */

/** Each grant has its own object, which distinguishes leases that have the same id one after the other. */
export class LeaseGrant {
  #ttlSeconds: number;
  #isAnswered = false;

  constructor(ttlSecondsMin: number) {
    this.#ttlSeconds = ttlSecondsMin;
  }

  /** Until an answer has named it: the least time that a member may grant. */
  get ttlSeconds(): number {
    return this.#ttlSeconds;
  }

  /**
   * Takes the granted time from an answer. Call it before the answer is checked: a wrong time changes nothing here.
   *
   * @param grants those that the answer can be about; the nearest one takes the time
   */
  static learn(grants: readonly (LeaseGrant | undefined)[], ttlSeconds: number): void {
    const [nearest] = grants
      .filter((grant) => grant !== undefined)
      .filter((grant) => (grant.#isAnswered ? grant.#ttlSeconds === ttlSeconds : grant.#ttlSeconds <= ttlSeconds))
      .sort((a, b) => b.#ttlSeconds - a.#ttlSeconds);
    if (nearest === undefined) return;
    nearest.#ttlSeconds = ttlSeconds;
    nearest.#isAnswered = true;
  }
}
