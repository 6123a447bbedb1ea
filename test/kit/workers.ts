/** The largest number of test files that run at a time. Each worker has its own part of the ports. */
export const workersMax = 8;
