/*
 * How often a test repeats its check. `npm run test:long` runs each file that imports this one again, with the full numbers.
 */

export const repetitions = (counts: { readonly short: number; readonly full: number }): number =>
  process.env["FAULTLINE_REPETITIONS"] === "full" ? counts.full : counts.short;
