/*
 * The recording proxy of one process under test: one endpoint for each member.
 */
import { listingOwnUrls } from "../../../../scenarios/targets/client/calls/own-urls.ts";
import type { Transport } from "../../../../scenarios/targets/client/calls/transport.ts";
import type { Certificates } from "../../../cluster/certificates.ts";
import { ProxyEndpoint } from "./proxy-endpoint.ts";

export interface ProxyOptions {
  readonly transport: Transport;
  readonly members: readonly string[];
  /** The members' own client URLs. Simulated members have none. */
  readonly memberUrls: readonly string[];
  /** Given: the endpoints speak TLS. */
  readonly certificates: Certificates | undefined;
  /** Whether nothing of that member reaches the process now. */
  readonly isSilent: (member: number) => boolean;
}

export interface RecordingProxy {
  /** In the order of the members. */
  readonly urls: readonly string[];
  close(): Promise<void>;
}

export async function openProxy(options: ProxyOptions): Promise<RecordingProxy> {
  const { transport, members, memberUrls, certificates, isSilent } = options;
  const urls: string[] = [];
  const withOwnUrls = (text: string): string =>
    text.replace(/http:\/\/[\d.]+:\d+/g, (url) => urls[memberUrls.indexOf(url)] ?? url);
  const served = listingOwnUrls(transport, { members, urls });
  const endpoints = members.map(
    (_name, member) =>
      new ProxyEndpoint({
        transport: served,
        member,
        memberUrl: memberUrls[member],
        certificates,
        withOwnUrls,
        isSilent: () => isSilent(member),
      }),
  );
  const close = async (): Promise<void> => void (await Promise.all(endpoints.map((endpoint) => endpoint.close())));
  try {
    for (const endpoint of endpoints) urls.push(await endpoint.listen());
  } catch (error) {
    await close();
    throw error;
  }
  return { urls, close };
}
