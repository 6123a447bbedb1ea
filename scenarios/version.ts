/*
 * The version of Faultline. Files and reports record it, but no digest, signature or file name may depend on it.
 */

/** `npm version` copies it from package.json, which neither this folder nor a page can read. */
export const faultlineVersion = "0.7.0";

/** The field `tool` of plans, verdicts, shards and JSON output. */
export const toolVersion = `faultline ${faultlineVersion}`;
