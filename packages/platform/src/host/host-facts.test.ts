/** Tests for Linux distribution detection. */
import { expect, it } from 'vitest';
import { hostFacts, memoryFacts, parseOsRelease } from './host-facts.js';

it.each([
  [
    'NAME="Debian GNU/Linux"\nVERSION_ID="12"\nVERSION_CODENAME=bookworm\nID=debian\n',
    'Debian GNU/Linux',
    '12',
  ],
  [
    'NAME="Rocky Linux"\nVERSION="9.4 (Blue Onyx)"\nID_LIKE="rhel centos fedora"\nVERSION_ID="9.4"\n',
    'Rocky Linux',
    '9.4',
  ],
  ["# testing has no number\nNAME='Debian GNU/Linux'\nVERSION_CODENAME=forky\n", 'Debian GNU/Linux', 'forky'],
  ['NAME=Gentoo\n', 'Gentoo', 'unknown'],
  ['', 'unknown', 'unknown'],
])('os-release %j is parsed as %s %s', (text, distro, release) => {
  expect(parseOsRelease(text)).toEqual({ distro, release });
});

it('reports the OS, memory size and boot ID of this host', async () => {
  const { os, memoryBytes, bootId } = await hostFacts();
  expect(os).toMatchObject({
    platform: 'linux',
    arch: process.arch,
    kernel: expect.stringMatching(/^\d+\./),
  });
  expect(os.distro).not.toBe('unknown');
  expect(memoryBytes).toBeGreaterThan(process.memoryUsage.rss());
  expect(bootId).toMatch(/^[0-9a-f-]{36}$/);
});

it('reports available memory and swap usage', async () => {
  const { totalBytes, availableBytes, swapUsedBytes } = await memoryFacts();
  expect(availableBytes).toBeGreaterThan(0);
  expect(availableBytes).toBeLessThan(totalBytes);
  expect(swapUsedBytes).toBeGreaterThanOrEqual(0);
});
