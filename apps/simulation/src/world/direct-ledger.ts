import type { Stored } from '../broker/shelf.ts';
import { broken, type Violation } from './violation.ts';

const textOf = (m: Stored): string =>
  (JSON.parse(m.body.toString()) as { parts: [{ text: string }] }).parts[0].text;

/**
 * Direct messages, each with a text of its own. No daemon stands between them and their member, so
 * these laws are our client's alone to keep (ADR 89).
 */
export class DirectLedger {
  /** Texts by sequence, of those that the broker has and was not told to be done with. */
  readonly #open = new Map<number, string>();
  /** When the broker last gave each to a pull. */
  readonly #pulledAtMs = new Map<string, number>();
  readonly #shown = new Set<string>();
  readonly #confirmed = new Set<string>();
  readonly #nowMs: () => number;

  constructor(nowMs: () => number) {
    this.#nowMs = nowMs;
  }

  stored(m: Stored): void {
    this.#open.set(m.seq, textOf(m));
  }

  /** A power loss took all behind that sequence. Nobody promises those. */
  wentBack(last: number): void {
    for (const seq of this.#open.keys()) if (seq > last) this.#open.delete(seq);
  }

  /** A host has got it. */
  shown(text: string): void {
    this.#shown.add(text);
  }
  pulled(m: Stored): void {
    this.#pulledAtMs.set(textOf(m), this.#nowMs());
  }
  /** Without those that the broker has given to a pull at a time when they may have gone astray. */
  unseen(mayStray: (pulledAtMs: number) => boolean): string[] {
    const isAway = (text: string): boolean => {
      const atMs = this.#pulledAtMs.get(text);
      return this.#shown.has(text) || (atMs !== undefined && mayStray(atMs));
    };
    return [...this.#open.values()].filter((text) => !isAway(text));
  }

  /** The host is about to confirm it. */
  confirming(text: string): void {
    this.#confirmed.add(text);
  }

  /** The broker gives it out no more. */
  acknowledged(m: Stored): Violation | undefined {
    this.#open.delete(m.seq);
    const text = textOf(m);
    if (this.#confirmed.has(text)) return undefined;
    return broken('no direct message goes unconfirmed', `"${text}" at ${m.seq}`);
  }

  missing(): string[] {
    return [...this.#open].map(([seq, text]) => `"${text}" at ${seq}`);
  }
}
