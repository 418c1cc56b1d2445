import { describe, expect, it } from 'vitest';
import { parse } from 'yaml';
import type { NodeAddress } from '../../../../store/topology/node-addresses.js';
import { connectedClientNotes } from '../../../rolling/connected-clients.js';
import { clientConfigSnippet } from './settings.js';

describe.each([
  ['IPv4 addresses', ['10.0.0.1:2379', '10.0.0.2:2379']],
  ['IPv6 addresses', ['[fd00::1]:2379', '[fd00::2]:2379']],
  ['one IPv6 address', ['[fd00::1]:2379']],
  ['DNS names', ['db1.example.org:2379', 'no:2379']],
  ['mixed addresses', ['10.0.0.1:2379', '[fd00::2]:2379', 'db3:2379']],
  ['port 443', ['db1:443', '[fd00::2]:443']],
])('with %s', (_, hosts) => {
  const endpoints = hosts.map((host) => `https://${host}`);
  const parseYaml = (text: string) => parse(text, { version: '1.1' });

  it("Patroni's settings list every member", () => {
    expect(parseYaml(clientConfigSnippet('patroni', 'app', endpoints)).etcd3.hosts.split(',')).toEqual(hosts);
  });

  it("Prometheus's settings list every member", () => {
    const [job] = parseYaml(clientConfigSnippet('prometheus', 'app', endpoints)).scrape_configs;
    expect(job.static_configs).toEqual([{ targets: hosts }]);
  });

  it("kube-apiserver's options list every member", () => {
    const [servers] = clientConfigSnippet('kube-apiserver', 'app', endpoints).split('\n');
    expect(servers).toBe(`--etcd-servers=${endpoints.join(',')}`);
  });

  it("the note after a membership change has Patroni's new setting", () => {
    const notes = connectedClientNotes(
      [],
      endpoints.map((clientURL) => ({ clientURL }) as NodeAddress),
    );
    const setting = notes.at(-1)!.replace('endpoints for Patroni: ', '');
    expect(parseYaml(setting).hosts.split(',')).toEqual(hosts);
  });
});
