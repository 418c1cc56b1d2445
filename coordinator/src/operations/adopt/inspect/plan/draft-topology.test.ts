import { expect, test } from 'vitest';
import { draftClientCertificates } from './draft-topology.js';
import type { TlsPortFacts } from './facts.js';
import type { MatchedMember } from './match-members.js';

function member(probed: TlsPortFacts['clientCertificate'] | undefined, settings?: Record<string, string>) {
  return {
    clientPorts: probed === undefined ? [] : [{ clientCertificate: probed }],
    etcd: settings && {
      isComplete: true,
      settings: Object.entries(settings).map(([name, value]) => ({ name, value })),
    },
  } as unknown as MatchedMember;
}

const https = { ETCD_LISTEN_CLIENT_URLS: 'https://10.0.0.1:2379' };
const trusting = { ...https, ETCD_TRUSTED_CA_FILE: '/ca.crt' };
const identifying = member('required', { ...trusting, ETCD_CLIENT_CERT_AUTH: 'true' });

test.each([
  ['client-cert-auth', 'enabled', [identifying], undefined],
  ['only a trusted CA', 'enabled', [member('required', trusting)], 'require'],
  ['only a trusted CA', 'unknown', [member('unknown', trusting)], 'require'],
  ['only a trusted CA', 'disabled', [member('required', trusting)], undefined],
  ['a trusted CA that etcd 3.3 does not enforce', 'disabled', [member('notRequired', trusting)], 'ignore'],
  ['no trusted CA', 'disabled', [member(undefined, https)], 'ignore'],
  ['one weaker member', 'enabled', [identifying, member('required', trusting)], 'require'],
  [
    'no https',
    'enabled',
    [member(undefined, { ETCD_LISTEN_CLIENT_URLS: 'http://10.0.0.1:2379' })],
    undefined,
  ],
  ['no agent', 'enabled', [member('required')], undefined],
] as const)(
  'derives the client certificate mode for %s, with authentication %s',
  (_, authentication, members, expected) => {
    expect(draftClientCertificates({ authentication }, members)).toBe(expected);
  },
);
