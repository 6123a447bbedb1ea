/*
 * Drafts a nodes file for `faultline init --nodes`. It reads one host of the cluster, and changes nothing there.
 */
import { readClusterFacts } from "./cluster-facts.ts";
import { withHost } from "./host.ts";
import { type Draft, draftOf } from "./nodes-draft.ts";
import { findServer } from "./server-process.ts";
import { readSettings } from "./server-settings.ts";

interface Request {
  readonly login: string;
  /** The value of --unit. */
  readonly unit: string | undefined;
}

/** @throws OptionError that names the login and the remedy */
export const discoverNodes = ({ login, unit }: Request): Promise<Draft> =>
  withHost(login, async (host) => {
    const server = await findServer(host, unit);
    const settings = await readSettings(host, server);
    return draftOf({ host, server, settings, ...(await readClusterFacts(host, server, settings)) });
  });
