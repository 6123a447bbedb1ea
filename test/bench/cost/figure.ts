/*
 * The output of the benchmarks in this folder: one JSON object for each figure.
 */

export interface Figure {
  readonly what: string;
  readonly unit: string;
  readonly value: number;
}

export function printFigure(figure: Figure): void {
  process.stdout.write(`${JSON.stringify({ ...figure, value: Number(figure.value.toPrecision(3)) })}\n`);
}
