/*
 * Receives the signals that end a command. One request can arrive twice: `timeout` signals its child and then the whole
 * process group, and `npm run` passes on a Ctrl-C that the terminal has also sent. Such an echo is no second request.
 */

const echoWithinMs = 1_000;

/**
 * Calls `handle` for each of these signals, except for echoes.
 *
 * @returns a function that ends the calls. An echo of the last signal still cannot end the process
 */
export function onSignals(names: readonly NodeJS.Signals[], handle: (signal: NodeJS.Signals) => void): () => void {
  let expectsEcho = false;
  let isReleased = false;
  const removeIfUnused = (): void => {
    if (isReleased && !expectsEcho) for (const name of names) process.off(name, listener);
  };
  const endEcho = (): void => {
    expectsEcho = false;
    removeIfUnused();
  };
  const listener = (signal: NodeJS.Signals): void => {
    if (expectsEcho) return;
    expectsEcho = true;
    // After a long computation, Node runs its timers before it reads the signals that have waited.
    setTimeout(() => setImmediate(endEcho), echoWithinMs).unref();
    handle(signal);
  };
  for (const name of names) process.on(name, listener);
  return () => {
    isReleased = true;
    removeIfUnused();
  };
}

/** As {@link onSignals}, but only for the first SIGINT or SIGTERM. A second request ends the process. */
export function onFirstSignal(handle: () => void): () => void {
  const release = onSignals(["SIGINT", "SIGTERM"], () => {
    release();
    handle();
  });
  return release;
}
