import { expect, it } from 'vitest';
import { parseTopology } from '../../../../store/topology/read.js';
import { etcdTuningOf } from '../../../../store/topology/schema/etcd-settings.js';
import { refuseDisjointCipherSuites } from './cipher-rollout.js';

const a = 'TLS_ECDHE_RSA_WITH_AES_128_GCM_SHA256';
const b = 'TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384';

/** The ECDSA suite satisfies HTTP/2, but members with RSA keys cannot negotiate it. */
function topology(...suites: string[]) {
  const options = { 'cipher-suites': [...suites, 'TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256'] };
  const nodes = [1, 2, 3].map((at) => ({ name: `n${at}`, address: `10.0.0.${at}` }));
  const file = { name: 'c', nodes, etcd: suites.length === 0 ? {} : { options } };
  return parseTopology(JSON.stringify(file), 'c.yaml', () => '').topology;
}

const pending = new Map([
  ['n1', { pending: { settings: ['ETCD_CIPHER_SUITES'], trust: false, program: false } }],
]);
const refused = expect.objectContaining({ parts: expect.objectContaining({ exit: 'refused' }) });

it('refuses a switch to cipher suites that share none with the current ones, but accepts adding first and removing later', () => {
  const change = (from: string[], to: string[]) => () =>
    refuseDisjointCipherSuites(topology(...from), topology(...to), {}, new Map());
  expect(change([a], [b])).toThrow(refused);
  for (const step of [change([], [a]), change([a], [a, b]), change([a, b], [b]), change([b], [])])
    expect(step).not.toThrow();
});

it('refuses to remove the old cipher suite if the members have not restarted since the new one was added', () => {
  expect(() => refuseDisjointCipherSuites(topology(a, b), topology(b), {}, pending)).toThrow(refused);
  expect(() => refuseDisjointCipherSuites(topology(a, b), topology(), {}, pending)).not.toThrow();
});

it('after an interrupted apply, refuses cipher suites that an already changed member lacks, but allows the stored ones', () => {
  const record = { rollout: [{ node: 'n1', settings: etcdTuningOf(topology(b)) }] } as never;
  expect(() => refuseDisjointCipherSuites(topology(a, b), topology(a), record, new Map())).toThrow(refused);
  expect(() => refuseDisjointCipherSuites(topology(a, b), topology(a, b), record, pending)).not.toThrow();
});
