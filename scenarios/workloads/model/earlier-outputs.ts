/*
 * Fills in the inputs that depend on a client's earlier outputs. A plan names only their source, so it stays valid when
 * shrinking removes calls, and when a drill gets other outputs. The history has the real inputs.
 */

/** A call of a model, as a plan has it. */
export interface PlannedInvoke {
  readonly name: string;
  readonly input: unknown;
  readonly writes: boolean;
  /** The call whose output it needs. A client that has none makes that call instead. */
  readonly from?: PlannedInvoke;
}

export interface InvokeRequest extends PlannedInvoke {
  readonly op: "invoke";
  readonly key: string;
  /** The model checks no output. */
  readonly unchecked?: true;
}

/** The outputs that one client has got. */
export class EarlierOutputs {
  /** By the name of the call. */
  readonly #latest = new Map<string, { readonly key: string; readonly output: unknown }>();

  /** An output belongs to its object, so the call goes to that key. */
  resolve(planned: InvokeRequest): InvokeRequest {
    if (planned.from === undefined) return planned;
    const { from, ...call } = planned;
    const source = this.#latest.get(from.name);
    if (source === undefined) return this.resolve({ ...call, ...from });
    return { ...call, key: source.key, input: [source.output, call.input] };
  }

  /** A refusal replaces no token, so that a client also tries one that has become stale. */
  learn({ name, key }: InvokeRequest, output: unknown): void {
    if (output !== null && output !== false) this.#latest.set(name, { key, output });
  }
}
