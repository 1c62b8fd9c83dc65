import type { Link } from '@plane3/link';
import { parseRecord } from '@plane3/protocol';
import type * as z from 'zod';

/** Nothing tells how many brokers will answer. */
const ALL_ANSWER_WITHIN_MS = 1_000;

/** The answers of that form to a question to `$SYS`, of the brokers that give one in time. Ends with the connection too. */
export async function* askAll<T>(
  { nc }: Link,
  subject: string,
  question: string,
  schema: z.ZodType<T>,
): AsyncGenerator<T> {
  try {
    const answers = await nc.requestMany(subject, question, { maxWait: ALL_ANSWER_WITHIN_MS });
    for await (const { data } of answers) {
      const answer = parseRecord(schema, data);
      if (answer !== undefined) yield answer;
    }
  } catch {} // other looks tell of a broker that is away
}
