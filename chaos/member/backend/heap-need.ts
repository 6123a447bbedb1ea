/*
 * Tells before the keys of a backend are loaded whether they fit into V8's heap. Otherwise V8 would abort the process
 * after many futile garbage collections, and name no remedy.
 */
import { type BackendReader, type KeyCensus, keyCensus } from "../../../core/index.ts";
import { heapLimitBytes } from "../../../reports/host/heap-size.ts";
import { freeBelow } from "./heap-limit.ts";

const mib = 1024 * 1024;

/** Bytes of heap at the end of a load, measured with Node 20. A key's text takes its length in addition. */
const bytesPer = {
  key: 125,
  sortedKey: 16,
  olderRevision: 16,
  secondRevision: 48,
  thirdRevision: 110,
  leasedKey: 170,
  lease: 350,
} as const;
/** The program itself. */
const baseBytes = 20 * mib;
/** V8 gives up before the heap is completely full. */
const usableShare = 0.95;
/** No stored entry takes more heap than this multiple of its size. */
const heapPerStoredByteMax = 12;

/**
 * Returns an error with a remedy if the keys do not fit.
 *
 * @param storedBytes size of the backend. The keys are counted only if it is large enough to matter.
 */
export function heapProblem(
  backend: Pick<BackendReader, "scanLent">,
  storedBytes: number,
  limitBytes = heapLimitBytes(),
): string | undefined {
  if (baseBytes + heapPerStoredByteMax * storedBytes <= usableShare * limitBytes) return undefined;
  const census = keyCensus(backend);
  const neededBytes = heapBytesOf(census);
  if (neededBytes <= usableShare * limitBytes) return undefined;
  const [limit, needed, advised] = [limitBytes, neededBytes, neededBytes / freeBelow].map((bytes) =>
    Math.ceil(bytes / mib),
  );
  const content = `${census.keys} keys, ${census.revisions} revisions and ${census.leases} leases`;
  return `${content} need about ${needed} MiB of heap, and V8's heap limit of ${limit} MiB leaves too little room; set NODE_OPTIONS=--max-old-space-size=${advised}, and allow the process more memory than that; the data is intact`;
}

function heapBytesOf(census: KeyCensus): number {
  const keys = census.keys * (bytesPer.key + (census.isInOrder ? 0 : bytesPer.sortedKey)) + census.keyBytes;
  const history =
    (census.revisions - census.keys) * bytesPer.olderRevision +
    census.keysWithTwoRevisions * bytesPer.secondRevision +
    census.keysWithMoreRevisions * bytesPer.thirdRevision;
  return baseBytes + keys + history + census.leasedKeys * bytesPer.leasedKey + census.leases * bytesPer.lease;
}
