import { readFileSync } from 'node:fs';
import { decode, encodeUser, parseCreds, type User } from '@nats-io/jwt';
import { spacePaths } from '@plane3/space';
import type { World } from './world.ts';

/** The daemon's credential, but that it may publish anything except `deny`. */
export async function resigned(
  { root, space, trust }: World,
  deny: string[],
  account: 'space' | 'vault' = 'space',
): Promise<string> {
  const profile = account === 'space' ? 'delivery' : 'delivery-vault';
  const creds = readFileSync(spacePaths(root, space).credential(profile));
  const { jwt } = await parseCreds(creds);
  const { name, sub, nats, exp = 0 } = decode<User>(jwt);
  const rights = { ...nats, pub: { allow: ['>'], deny } };
  const signing = { signer: trust.signer(account), exp };
  const next = await encodeUser(name, sub, trust.accountKey(account), rights, signing);
  return creds.toString().replace(jwt, next);
}
