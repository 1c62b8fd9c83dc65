import { artifactDigest, canonicalBytes } from '@plane3/endpoint';
import * as fc from 'fast-check';
import { describe, expect, test } from 'vitest';

const canonical = (x: unknown): string => new TextDecoder().decode(canonicalBytes(x));

/** IEEE 754 bits and the text that RFC 8785 appendix B demands. */
const NUMBERS = [
  ['0000000000000000', '0'],
  ['8000000000000000', '0'],
  ['0000000000000001', '5e-324'],
  ['8000000000000001', '-5e-324'],
  ['7fefffffffffffff', '1.7976931348623157e+308'],
  ['ffefffffffffffff', '-1.7976931348623157e+308'],
  ['4340000000000000', '9007199254740992'],
  ['c340000000000000', '-9007199254740992'],
  ['4430000000000000', '295147905179352830000'],
  ['44b52d02c7e14af5', '9.999999999999997e+22'],
  ['44b52d02c7e14af6', '1e+23'],
  ['44b52d02c7e14af7', '1.0000000000000001e+23'],
  ['444b1ae4d6e2ef4e', '999999999999999700000'],
  ['444b1ae4d6e2ef4f', '999999999999999900000'],
  ['444b1ae4d6e2ef50', '1e+21'],
  ['3eb0c6f7a0b5ed8c', '9.999999999999997e-7'],
  ['3eb0c6f7a0b5ed8d', '0.000001'],
  ['41b3de4355555553', '333333333.3333332'],
  ['41b3de4355555554', '333333333.33333325'],
  ['41b3de4355555555', '333333333.3333333'],
  ['41b3de4355555556', '333333333.3333334'],
  ['41b3de4355555557', '333333333.33333343'],
  ['becbf647612f3696', '-0.0000033333333333333333'],
  ['43143ff3c1cb0959', '1424953923781206.2'],
] as const;
const ofBits = (hex: string): number => Buffer.from(hex, 'hex').readDoubleBE();

describe('canonical JSON by the vectors of RFC 8785', () => {
  test.each(NUMBERS)('appendix B: the number %s is written %s', (bits, text) => {
    expect(canonical(ofBits(bits))).toBe(text);
    expect(canonical({ a: [ofBits(bits)] })).toBe(`{"a":[${text}]}`);
  });

  test.each(['7fffffffffffffff', '7ff0000000000000', 'fff0000000000000'])(
    'appendix B: %s is no JSON number and has no canonical form',
    (bits) => {
      expect(() => canonical(ofBits(bits))).toThrow();
      expect(() => canonical({ a: [ofBits(bits)] })).toThrow();
    },
  );

  test('3.2.4: the bytes of the example', () => {
    const bytes = canonicalBytes(
      JSON.parse(
        `{"numbers":[333333333.33333329,1E30,4.50,2e-3,0.000000000000000000000000001],` +
          String.raw`"string":"\u20ac$\u000F\u000aA'\u0042\u0022\u005c\\\"\/","literals":[null,true,false]}`,
      ),
    );
    expect(Buffer.from(bytes).toString('hex')).toBe(
      '7b226c69746572616c73223a5b6e756c6c2c747275652c66616c73655d2c226e756d62657273223a5b333333' +
        '3333333333332e333333333333332c31652b33302c342e352c302e3030322c31652d32375d2c22737472696e67' +
        '223a22e282ac245c75303030665c6e4127425c225c5c5c5c5c222f227d',
    );
  });

  test('3.2.2.2: a lone surrogate has no canonical form', () => {
    for (const text of ['\ud800', 'a\udead', '\udc00\ud800'])
      for (const document of [text, { a: text }, { [text]: 1 }])
        expect(() => canonicalBytes(document), JSON.stringify(document)).toThrow();
  });

  test('the order of keys changes no digest, and what is canonical stays as it is', async () => {
    await fc.assert(
      fc.property(fc.dictionary(fc.string(), fc.jsonValue(), { maxKeys: 6 }), (o) => {
        const turned = Object.fromEntries(Object.entries(o).reverse());
        expect(artifactDigest(turned)).toBe(artifactDigest(o));
        expect(canonical(JSON.parse(canonical(o)))).toBe(canonical(o));
      }),
      { numRuns: 200 },
    );
  });
});
