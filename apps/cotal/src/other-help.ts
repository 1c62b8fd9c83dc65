import { type ErrorCode, isPlane3Error, Plane3Error } from '@plane3/protocol';

/** An error of that code with its own words and another repair; any other as it is. */
export function withHelp(e: unknown, code: ErrorCode, help: string): unknown {
  if (!isPlane3Error(e) || e.code !== code) return e;
  const told = new Plane3Error(code, { context: e.context, help, cause: e });
  return Object.assign(told, { message: e.message });
}
