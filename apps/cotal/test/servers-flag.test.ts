import { describe, expect, it } from 'vitest';
import { servers } from '../src/commands/verb.ts';

describe('--server', () => {
  it('takes addresses with and without a scheme', () => {
    expect(servers('a:1,tls://[::1]:2')).toBe('nats://a:1,tls://[::1]:2');
    expect(servers('nats://a:1/,b:2/')).toBe('nats://a:1/,nats://b:2/');
  });

  // Commander repeats the whole value beside an error of its own kind.
  it.each([
    'nats://user:s3cret@a:1',
    's3cret@a:1',
    'nats://a:1?token=s3cret',
    'a:1,tls://user:s3cret@b:1',
    'nats://user:s3cret,more@a:1',
    'nats://user:s3cret/more@a:1',
    'nats://a:1/s3cret',
    'a:1/,b//s3cret',
  ])('refuses the secret in %s, and does not repeat it', (text) => {
    const message = expect.not.stringContaining('s3cret');
    expect(() => servers(text)).toThrow(expect.objectContaining({ code: 'usage', message }));
  });
});
