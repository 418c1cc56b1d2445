import { expect, it } from 'vitest';
import { proxyRoute } from './https-proxy.js';

it.each([
  ['https://a.example.org', '', true],
  ['https://a.example.org', '*', false],
  ['https://a.example.org', 'localhost, Example.org', false],
  ['https://a.example.org', '.example.org', false],
  ['https://a.example.org', 'a.example.org:443', false],
  ['https://a.example.org', 'a.example.org:8443,ample.org,10.0.0.0/8', true],
  ['https://10.1.2.3', '10.0.0.0/8', false],
  ['https://10.1.2.3', '10.2.0.0/16,2.3,10.0.0.0/99,/', true],
  ['https://[fd00::1]', 'fd00::1', false],
  ['http://a.example.org', '', false],
])('%s with no_proxy=%j uses the proxy: %s', (url, exceptions, isUsed) => {
  const { proxy } = proxyRoute(new URL(url), { https_proxy: 'proxy:3128', no_proxy: exceptions });
  expect(proxy).toBe(isUsed ? 'http://proxy:3128' : undefined);
});

it('an unusable proxy is reported without its password', () => {
  const route = () =>
    proxyRoute(new URL('https://example.org'), { HTTPS_PROXY: 'socks5://ops:secret@proxy' });
  expect(route).toThrow(/^HTTPS_PROXY is not of the form http:\/\/HOST:PORT$/);
});
