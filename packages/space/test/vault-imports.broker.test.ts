import { encodeUser, fmtCreds } from '@nats-io/jwt';
import { createUser } from '@nats-io/nkeys';
import { openLink } from '@plane3/link';
import { expect, onTestFinished, test } from 'vitest';
import { PLAIN, SpaceBroker } from './support/broker.ts';

interface Border {
  readonly imports: readonly { account: string; subject: string; share?: boolean }[];
  readonly exports?: readonly unknown[];
}

test('as the broker sees it the vault is joined to the broker alone, and calls carry no token', async () => {
  const broker = await SpaceBroker.provisioned();
  onTestFinished(() => broker.stop());
  const { trust } = broker;
  const [user, system] = [createUser(), trust.accountKey('system')];
  const rights = {
    pub: { allow: ['$SYS.REQ.ACCOUNT.*.INFO'], deny: [] },
    sub: { allow: [`_INBOX_${user.getPublicKey()}.>`], deny: [] },
  };
  const jwt = await encodeUser('look', user, system, rights, { signer: trust.signer('system') });
  const credentials = () => fmtCreds(jwt, user);
  const link = await openLink({
    name: 'look',
    servers: [broker.nats.url],
    transport: PLAIN,
    credentials,
  });
  onTestFinished(() => link.close());
  const subject = `$SYS.REQ.ACCOUNT.${trust.accountKey('vault')}.INFO`;
  const answer = await link.nc.request(subject, '', { timeout: 10_000 });
  const { imports, exports = [] } = answer.json<{ data: Border }>().data;
  expect(exports).toEqual([]);
  expect(imports.filter((i) => i.account !== system)).toEqual([]);
  expect(imports.map((i) => [i.subject, i.share === true])).toEqual([['$JS.API.>', false]]);
});
