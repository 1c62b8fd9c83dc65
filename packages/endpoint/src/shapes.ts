import type { JsonSchema } from './schema.ts';

/**
 * JSON Schemas that carry the TypeScript type of what they admit, so that a command is written down
 * once: what is published, what is validated and what the compiler checks cannot differ.
 */
declare const admits: unique symbol;
export type Schema<T> = JsonSchema & { readonly [admits]?: T };
export type TypeOf<S> = S extends { readonly [admits]?: infer T } ? T : never;

type Shapes = Readonly<Record<string, JsonSchema>>;
type Required<P extends Shapes> = { readonly [K in keyof P]: TypeOf<P[K]> };
type Optional<P extends Shapes> = { readonly [K in keyof P]?: TypeOf<P[K]> };
type Flat<T> = { [K in keyof T]: T[K] };

/** A closed object: an unknown field is an error on either side. */
export const object = <const R extends Shapes, const O extends Shapes = Record<never, never>>(
  required: R,
  optional?: O,
): Schema<Flat<Required<R> & Optional<O>>> => ({
  type: 'object',
  additionalProperties: false,
  required: Object.keys(required),
  properties: { ...required, ...optional },
});

export const many = <T>(items: Schema<T>): Schema<readonly T[]> => ({ type: 'array', items });

export const mapOf = <T>(values: Schema<T>): Schema<Readonly<Record<string, T>>> => ({
  type: 'object',
  additionalProperties: values,
});

export const oneOf = <const T extends string>(...values: readonly T[]): Schema<T> => ({
  enum: values,
});

export const exactly = <const T extends string | number | boolean>(value: T): Schema<T> => ({
  const: value,
});

export const text = (charactersMax: number): Schema<string> => ({
  type: 'string',
  maxLength: charactersMax,
});

/** A value that may be missing, where its absence is itself an answer. */
export const orNull = <T>(value: Schema<T>): Schema<T | null> => ({
  anyOf: [value, { type: 'null' }],
});

export const either = <A, B>(a: Schema<A>, b: Schema<B>): Schema<A | B> => ({ anyOf: [a, b] });

/** A whole number; both ends are allowed. */
export const whole = (min: number, max?: number): Schema<number> => ({
  type: 'integer',
  minimum: min,
  ...(max === undefined ? {} : { maximum: max }),
});

/** Any JSON object. */
export const anyObject: Schema<Readonly<Record<string, unknown>>> = { type: 'object' };
export const flag: Schema<boolean> = { type: 'boolean' };
export const anyNumber: Schema<number> = { type: 'number' };
/** A short text that is there: a name, a state, a reason. */
export const name: Schema<string> = { type: 'string', minLength: 1, maxLength: 256 };
export const count: Schema<number> = whole(0);
/** A position in the channel stream. */
export const cursor: Schema<number> = whole(0);
/** A time, milliseconds since the epoch. */
export const instant: Schema<number> = { type: 'number', minimum: 0 };
export const durationMs: Schema<number> = { type: 'number', minimum: 0 };
export const generation: Schema<number> = whole(1);
/** Any text: what is no concrete channel gets its own code, not the schema's. */
export const channel: Schema<string> = { type: 'string', minLength: 1, maxLength: 4096 };
export const range = { from: cursor, to: cursor };
export interface SeqRange {
  readonly from: number;
  readonly to: number;
}

/** No value: `args` and `data` absent or null. */
export const VOID: Schema<null | undefined> = { type: 'null' };
export const EMPTY: Schema<Readonly<Record<string, never>>> = {
  type: 'object',
  additionalProperties: false,
};

/** Arguments and result of one command. */
interface CommandShape {
  readonly args: JsonSchema;
  readonly data: JsonSchema;
}
export type CommandShapes = Readonly<Record<string, CommandShape>>;
