/*
 * Runs before each test file that shares its worker process.
 *
 * A timer of an earlier file may still fire, such as the backoff of a gRPC channel. During a simulated run, it would take
 * one of the client's seeded random numbers, and change the run. So a file that seeds them fails here with "Cannot
 * redefine property: random". List it as `isolated` in vitest.config.ts.
 */
const { configurable, value: random } = Object.getOwnPropertyDescriptor(Math, "random") ?? {};
// A constant would also forbid the proxy with which a scenario file sees `Math`.
if (configurable) Object.defineProperty(Math, "random", { get: () => random, configurable: false });
