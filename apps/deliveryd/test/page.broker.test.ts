import { mkdirSync } from 'node:fs';
import { createRequire } from 'node:module';
import path from 'node:path';
import type { Browser, Page } from 'playwright-core';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import { browserPath, openBrowser } from './browser.ts';
import type { RunningDaemon } from './running-daemon.ts';
import { World } from './world.ts';

const AXE = createRequire(import.meta.url).resolve('axe-core/axe.min.js');
const TOKEN = 'let-me-look-at-it';
const PHONE = { width: 360, height: 740 };
const WITHIN_MS = 30_000;

// The only tests whose tool a machine may lack: docs/adr/0017.
describe.skipIf(browserPath === undefined && process.env['CI'] === undefined)(
  'the status page',
  () => {
    let world: World;
    let daemon: RunningDaemon;
    let browser: Browser;
    let page: Page;
    const faults: string[] = [];

    beforeAll(async () => {
      world = await World.start();
      daemon = await world.daemon({ http: '127.0.0.1:0', httpToken: TOKEN });
      browser = await openBrowser();
      page = await browser.newPage({ colorScheme: 'light' });
      page.on('pageerror', (e) => faults.push(e.message));
      page.on('console', (m) => m.type() === 'error' && faults.push(m.text()));
      page.on('request', (r) => {
        if (!r.url().startsWith(daemon.delivery.http?.url ?? '')) faults.push(`asked ${r.url()}`);
      });
    });
    afterAll(async () => {
      await browser?.close();
      await world?.stop();
    });

    const state = (text: string) =>
      page.locator('#state', { hasText: text }).waitFor({ timeout: WITHIN_MS });
    const keep = async (name: string): Promise<void> => {
      const folder = process.env['PLANE3_SCREENSHOTS'];
      if (folder === undefined) return;
      mkdirSync(folder, { recursive: true });
      await page.screenshot({ path: path.join(folder, `${name}.png`), fullPage: true });
    };
    /** What a checker of accessibility has against the page as it stands. */
    const barriers = async (): Promise<string[]> => {
      await page.evaluate(await import('node:fs').then((fs) => fs.readFileSync(AXE, 'utf8')));
      const found = (await page.evaluate('axe.run()')) as {
        violations: { id: string; nodes: { html: string }[] }[];
      };
      return found.violations.map((v) => `${v.id}: ${v.nodes[0]?.html}`);
    };

    test('asks for a token, by keyboard, and shows a healthy daemon', async () => {
      await page.goto(daemon.delivery.http?.url ?? '');
      await page.locator('#token').waitFor();
      expect(await barriers()).toEqual([]);
      await page.keyboard.type(TOKEN);
      await page.keyboard.press('Enter');
      await state('serving');
      await page.locator('#parts tbody tr', { hasText: 'fan_out' }).waitFor();
      await page.locator('#rate-chart canvas').waitFor({ timeout: WITHIN_MS });
      expect(await barriers()).toEqual([]);
      await keep('healthy');
    });

    test('names who has a backlog, in the dark and on a phone too', async () => {
      const poster = await world.foreign(await world.agent('poster', { read: ['team'] }));
      await world.joinAs(await world.agent('away', { read: ['team'] }), 'team');
      for (let i = 0; i < 30; i++) await poster.post('team', `post ${i}`);
      await page
        .locator('#members tbody tr', { hasText: 'local.away' })
        .waitFor({ timeout: WITHIN_MS });
      await page.locator('#numbers div', { hasText: /^Entries waiting30$/ }).waitFor();
      await page.locator('#numbers div', { hasText: /^Credentials end in24 h$/ }).waitFor();
      await world.ask('hold', { member: 'local.away' });
      await page
        .locator('#withheld tbody tr', { hasText: 'an operator holds it back' })
        .waitFor({ timeout: 2 * WITHIN_MS });
      await page.emulateMedia({ colorScheme: 'dark' });
      await page.setViewportSize(PHONE);
      await expect.poll(barriers).toEqual([]); // the charts follow at the next frame
      expect(await page.evaluate('document.documentElement.scrollWidth')).toBe(PHONE.width);
      await keep('backlog-dark-phone');
    });

    test('claims no state once its token is refused, and takes the next from a new address', async () => {
      const url = daemon.delivery.http?.url;
      const tab = await browser.newPage();
      const shown = async () => [await tab.locator('#state').textContent(), await tab.title()];
      await tab.goto(`${url}#${TOKEN}`);
      await expect.poll(shown).toContain('serving');
      await tab.route('**/statusz', (r) => r.fulfill({ status: 401 }), { times: 1 });
      await tab.locator('#token').waitFor();
      expect.soft(await shown()).toEqual(['unknown', 'unknown · delivery']);
      await tab.goto(`${url}#${TOKEN}`); // no browser loads the page anew for that
      await tab.locator('#facts').waitFor();
      expect(await tab.locator('#token').isVisible()).toBe(false);
      expect(tab.url()).not.toContain(TOKEN);
      await tab.close();
    });

    test('says so when the daemon is degraded, and when it does not answer at all', async () => {
      await page.setViewportSize({ width: 1_100, height: 900 });
      await page.emulateMedia({ colorScheme: 'light' });
      expect(faults).toEqual([]);
      daemon.relay.refuse(true);
      daemon.relay.cut();
      await page.locator('#state:not([data-state="serving"])').waitFor({ timeout: WITHIN_MS });
      await keep('degraded');
      await daemon.stop();
      await state('no answer');
      expect(await page.locator('#reason').textContent()).toMatch(/does not answer/);
      expect(await page.locator('#as-of').textContent()).toMatch(/last answer/);
      expect(await barriers()).toEqual([]);
      await keep('down');
    });
  },
);
