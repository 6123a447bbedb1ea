/*
 * An instance of epoll(7).
 */
import { ints } from "../bytes.ts";
import { OpenFile, ready } from "./open-file.ts";

const [oneShot, edgeTriggered] = [1 << 30, 1 << 31];

interface Interest {
  readonly descriptor: number;
  readonly file: OpenFile;
  /** Undefined after the event of a one-shot interest. */
  events: number | undefined;
  readonly data: Buffer;
  readonly watcher: () => void;
}

/** POLLRDNORM and POLLWRNORM. */
const [normalIn, normalOut] = [0x40, 0x100];

/** Adds the events that mean the same as POLLIN and POLLOUT. */
export const withSynonyms = (events: number): number =>
  events | (events & ready.in ? normalIn : 0) | (events & ready.out ? normalOut : 0);

const readyOf = ({ file, events }: Interest): number =>
  events === undefined ? 0 : withSynonyms(file.poll()) & (events | ready.error | ready.hangUp);

/** It is readable while one of its files is ready. */
export class Epoll extends OpenFile {
  /** An interest belongs to a file and a descriptor. It outlives that descriptor if the file has a further one. */
  readonly #interests = new Map<OpenFile, readonly Interest[]>();
  /** The interests whose file may be ready, the oldest first. */
  readonly #candidates = new Set<Interest>();

  has(descriptor: number, file: OpenFile): boolean {
    return this.#on(file).some((each) => each.descriptor === descriptor);
  }

  /** Whether it watches that file, also through other instances. */
  reaches(file: OpenFile): boolean {
    return file === this || [...this.#interests.keys()].some((each) => each instanceof Epoll && each.reaches(file));
  }

  /** @param event a `struct epoll_event` */
  watch(descriptor: number, file: OpenFile, event: Buffer): void {
    const watcher = (events = -1): void => {
      if (file.references === 0) this.unwatch(descriptor, file);
      else if (readyOf(interest) & withSynonyms(events)) {
        this.#candidates.add(interest);
        this.notify();
      }
    };
    const interest: Interest = { descriptor, file, events: event.readInt32LE(), data: event.subarray(4), watcher };
    this.#interests.set(file, [...this.#on(file), interest]);
    file.watchers.add(watcher);
    watcher();
  }

  unwatch(descriptor: number, file: OpenFile): void {
    const interest = this.#on(file).find((each) => each.descriptor === descriptor);
    if (interest === undefined) return;
    file.watchers.delete(interest.watcher);
    this.#candidates.delete(interest);
    const rest = this.#on(file).filter((each) => each !== interest);
    if (rest.length > 0) this.#interests.set(file, rest);
    else this.#interests.delete(file);
  }

  override poll(): number {
    return [...this.#candidates].some((interest) => readyOf(interest) !== 0) ? ready.in : 0;
  }

  /** Returns at most this many events, each as a `struct epoll_event`. */
  take(countMax: number): readonly Buffer[] {
    const found: Buffer[] = [];
    for (const interest of [...this.#candidates]) {
      if (found.length === countMax) break;
      this.#candidates.delete(interest);
      const [events, wanted = 0] = [readyOf(interest), interest.events];
      if (events === 0) continue;
      found.push(Buffer.concat([ints(events), interest.data]));
      if (wanted & oneShot) interest.events = undefined;
      else if (!(wanted & edgeTriggered)) this.#candidates.add(interest);
    }
    return found;
  }

  protected override close(): void {
    for (const { descriptor, file } of [...this.#interests.values()].flat()) this.unwatch(descriptor, file);
  }

  #on(file: OpenFile): readonly Interest[] {
    return this.#interests.get(file) ?? [];
  }
}
