/*
 * The files through which a drill takes part in a campaign: the excused causes, and the result of a shard.
 */
import { rmSync } from "node:fs";
import { basename, join } from "node:path";
import { commitOf } from "../../../reports/cli/commit.ts";
import type { Shard } from "../../../reports/cli/shard.ts";
import type { JudgedCampaign } from "../../../reports/explain/campaign/campaign.ts";
import { blobVersion, writeBlob } from "../../../reports/files/blob.ts";
import { tellCi } from "../../../reports/files/ci.ts";
import { KnownCauses } from "../../../reports/files/known-causes.ts";
import type { KnownFailures } from "../../../reports/files/known-failures.ts";
import { toolVersion } from "../../../reports/files/run-directory.ts";

export interface CampaignParts {
  readonly known: KnownFailures | undefined;
  readonly shard: Shard | undefined;
}

export class CampaignFiles {
  readonly #parts: CampaignParts;
  readonly #out: string;
  readonly excused: KnownCauses | undefined;

  /** @throws UsageError */
  constructor({ known, shard }: CampaignParts, out: string) {
    this.#parts = { known, shard };
    this.#out = out;
    this.excused = known && new KnownCauses(known, out);
    // An interrupted shard writes no new file. The file of an earlier campaign would then be merged as its result.
    if (shard !== undefined) rmSync(this.#fileOf(shard), { force: true });
  }

  /** Does nothing without a shard. @param config equal for all shards of one campaign */
  writeShard({ runs, isSearch }: JudgedCampaign, config: string): void {
    const { shard } = this.#parts;
    if (shard === undefined) return;
    writeBlob(this.#fileOf(shard), {
      format: "faultline-shard",
      version: blobVersion,
      ...(isSearch && { isSearch }),
      tool: toolVersion,
      commit: commitOf(),
      config,
      shard: { index: shard.index, count: shard.count },
      runs: runs.map(({ summary, directory }) =>
        directory === undefined ? summary : { ...summary, directoryName: basename(directory) },
      ),
    });
  }

  /** Keeps the smallest plan of each cause, and tells the CI system. For shards, `faultline merge` does both. */
  finish(campaign: JudgedCampaign): void {
    if (this.#parts.shard !== undefined) return;
    this.#parts.known?.settle();
    for (const line of this.excused?.settleProposals() ?? []) process.stderr.write(`${line}\n`);
    tellCi(this.#out, campaign);
  }

  #fileOf({ index, count }: Shard): string {
    return join(this.#out, `shard-${index}-of-${count}.json`);
  }
}
